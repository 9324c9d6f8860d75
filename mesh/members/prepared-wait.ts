/**
 * The wait of a prepared admin whose disk is empty (docs/design/protocol-members.md#prepared-admins).
 *
 * An earlier machine may have had the same key. Its records are then only on other hosts, and a new record would replace them. So the
 * admin signs no membership records and assigns no addresses until one of these holds:
 *
 * - The mesh has run, and every member has sent its records. At least one of them took part, so it is no other new admin.
 * - Nothing shows that the mesh has run, the data is less than a day old, and another new machine has arrived.
 * - The user ends the wait with `weave found`.
 *
 * Meanwhile it tells the members that it waits, so that another admin admits and ejects hosts in its place.
 *
 * A first start looks exactly like a second one that reaches no host of the mesh. The second rule accepts this risk for one day.
 */

import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import {
  type DurableState,
  type DurableWrite,
  type EventOutput,
  event,
  type Machine,
  type PersistOutput,
  type Wake,
} from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { decodeCredentials } from "./credentials.ts";
import { isInvited } from "./invitation.ts";
import type { MembersStatus, NamedPeer } from "./members-types.ts";

export interface PreparedWaitDeps {
  readonly crypto: Crypto;
  readonly durable: DurableState;
  isAdmin(host: PeerKey): boolean;
  members(): Pick<MembersStatus, "recoveryKey" | "hosts" | "invitations">;
  /** Whether a host was ejected or has left. `members` omits those that have left. */
  hasFormerMembers(): boolean;
  /** Whether the host has ever written a record of its addresses, which each host does before it assigns one. */
  hasRun(host: PeerKey): boolean;
  /** Whether the host is reachable now, and has sent its records of the ring since this launch. */
  hasAnswered(host: PeerKey): boolean;
  /** The neighbours whose membership records differed from ours at the last comparison. */
  differingNeighbours(): readonly PeerKey[];
}

export type PreparedWaitInput =
  | Wake
  | ({ readonly kind: "credentials"; readonly credentials: Uint8Array } & NamedPeer)
  /** The source is an admin that waits. The payload is empty. */
  | { readonly kind: "unicast"; readonly source: PeerKey; readonly payload: Uint8Array }
  | { readonly kind: "unix-time"; readonly unixMs: number }
  /** The user ends the wait. */
  | { readonly kind: "found" };

export type PreparedWaitOutput =
  | PersistOutput
  | EventOutput
  | { readonly kind: "unicast"; readonly to: PeerKey; readonly payload: Uint8Array }
  /** The wait of this host is over. */
  | { readonly kind: "caught-up" }
  /** `isWaitingAdmin` answers differently for some host. */
  | { readonly kind: "waiting-changed" };

/** Undefined: this host does not wait. */
export type PreparedWaitStatus =
  | {
      /**
       * `members`: the mesh has run. `machine`: it may begin when another machine has arrived. `user`: this admin knows no member that
       * could have the records, and may not assume a first start.
       */
      readonly awaits: "members" | "machine" | "user";
      /** Names of the members that have not sent their records. */
      readonly missing: readonly string[];
    }
  | undefined;

interface Survey {
  readonly meshHasRun: boolean;
  /** Names of the members that have not sent their records. */
  readonly missing: readonly string[];
  /** Another member has sent its records. */
  readonly hasAnswer: boolean;
  /** A member that took part in the running mesh has sent its records. A former member shows only the record about itself. */
  readonly hasWitness: boolean;
}

/** Its value is the time of the preparation, in decimal milliseconds since 1970. */
const waitKey = "members/prepared-wait";
const firstDayMs = 86_400_000;
/** Longer than the longest pause between two dials of a running member (mesh/connections/destination.ts). */
export const firstStartMs: Millis = 75_000;
/** Time for the membership records of the last host that answered to be compared, also through other hosts. */
const settleMs: Millis = 3_000;
const checkEveryMs: Millis = 500;
const tellEveryMs: Millis = 2_000;
/** Two messages may be lost. */
const toldForMs: Millis = 3 * tellEveryMs + checkEveryMs;

/** The write that makes a router wait. `preparedAt`: milliseconds since 1970. */
export function preparedWaitWrite(preparedAt: number): DurableWrite {
  return { key: waitKey, value: utf8Encode(String(preparedAt)) };
}

export class PreparedWait implements Machine<PreparedWaitInput, PreparedWaitOutput, PreparedWaitStatus> {
  readonly #deps: PreparedWaitDeps;
  readonly #self: PeerKey;
  /** Undefined: the wait is over, or this host was not prepared. */
  #preparedAt: number | undefined;
  #unixMs: number | undefined;
  #launchedAt: Millis | undefined;
  /** Since when no member has been missing. */
  #completeSince: Millis | undefined;
  #hasMetNewHost = false;
  #checksAt: Millis = 0;
  #tellsAt: Millis = 0;
  /** The other admins that wait, each with the time at which its last message expires. */
  readonly #others = new Map<PeerKey, Millis>();

  constructor(deps: PreparedWaitDeps, self: PeerKey) {
    this.#deps = deps;
    this.#self = self;
    const stored = deps.durable.get(waitKey);
    this.#preparedAt = stored && Number(String.fromCharCode(...stored));
  }

  get isWaiting(): boolean {
    return this.#preparedAt !== undefined;
  }

  isWaitingAdmin(host: PeerKey): boolean {
    return host === this.#self ? this.isWaiting : this.#others.has(host);
  }

  step(now: Millis, input: PreparedWaitInput): readonly PreparedWaitOutput[] {
    const before = this.#others.size;
    if (input.kind === "unicast" && this.#deps.isAdmin(input.source)) this.#others.set(input.source, now + toldForMs);
    if (input.kind === "wake")
      for (const [admin, endsAt] of this.#others) if (endsAt <= now) this.#others.delete(admin);
    const outputs = this.isWaiting ? this.#stepOwnWait(now, input) : [];
    return this.#others.size === before ? outputs : [...outputs, { kind: "waiting-changed" }];
  }

  #stepOwnWait(now: Millis, input: PreparedWaitInput): readonly PreparedWaitOutput[] {
    switch (input.kind) {
      case "wake":
        this.#checksAt = now + checkEveryMs;
        return [...this.#check(now), ...this.#tellMembers(now)];
      case "unicast":
        return [];
      case "credentials":
        this.#hasMetNewHost ||= this.#provesInvitation(input.peer, input.credentials);
        return [];
      case "unix-time":
        this.#unixMs = input.unixMs;
        return [];
      case "found":
        return this.#end("user");
    }
  }

  wakeAt(): Millis {
    return Math.min(this.isWaiting ? this.#checksAt : never, ...this.#others.values());
  }

  status(): PreparedWaitStatus {
    if (!this.isWaiting) return undefined;
    const { meshHasRun, missing, hasWitness } = this.#survey();
    if (meshHasRun && (hasWitness || missing.length > 0)) return { awaits: "members", missing };
    return { awaits: !meshHasRun && this.#isFirstDay ? "machine" : "user", missing: [] };
  }

  #check(now: Millis): readonly PreparedWaitOutput[] {
    this.#launchedAt ??= now;
    const { meshHasRun, missing, hasAnswer, hasWitness } = this.#survey();
    const isComplete = hasWitness && missing.length === 0;
    this.#completeSince = isComplete ? (this.#completeSince ?? now) : undefined;
    if (now >= (this.#completeSince ?? never) + settleMs) return this.#end("members");
    const mayBegin = !meshHasRun && this.#isFirstDay && (hasAnswer || this.#hasMetNewHost);
    return mayBegin && now >= this.#launchedAt + firstStartMs ? this.#end("first-start") : [];
  }

  #tellMembers(now: Millis): readonly PreparedWaitOutput[] {
    if (!this.isWaiting || now < this.#tellsAt) return [];
    this.#tellsAt = now + tellEveryMs;
    const members = this.#deps.members().hosts.filter(({ peer }) => this.#deps.hasAnswered(peer));
    return members.map(({ peer }) => ({ kind: "unicast", to: peer, payload: new Uint8Array(0) }));
  }

  #survey(): Survey {
    const deps = this.#deps;
    const { hosts } = deps.members();
    const others = hosts.filter(({ peer, state }) => peer !== this.#self && state !== "ejected");
    const differing = new Set(deps.differingNeighbours());
    const hasSentAll = (peer: PeerKey) => deps.hasAnswered(peer) && !differing.has(peer);
    const tookPart = ({ peer, state }: (typeof hosts)[number]) => state !== "admin" || deps.hasRun(peer);
    // Later, an admin without records may have run after all, while the members that have answered were off.
    const awaited = others.filter((host) => tookPart(host) || !this.#isFirstDay);
    return {
      meshHasRun: hosts.some(tookPart) || deps.hasFormerMembers(),
      missing: awaited.filter(({ peer }) => !hasSentAll(peer)).map(({ name }) => name),
      hasAnswer: others.some(({ peer }) => hasSentAll(peer)),
      hasWitness: others.some((host) => tookPart(host) && hasSentAll(host.peer)),
    };
  }

  /** A clock that is far behind, as before its first synchronization, does not count as the first day. */
  get #isFirstDay(): boolean {
    if (this.#unixMs === undefined || this.#preparedAt === undefined) return false;
    return Math.abs(this.#unixMs - this.#preparedAt) < firstDayMs;
  }

  /** A host that returns after a power-off shows an invitation too, but its records then show that the mesh has run. */
  #provesInvitation(peer: PeerKey, credentials: Uint8Array): boolean {
    const shown = decodeCredentials(credentials).invitation;
    const { recoveryKey, invitations } = this.#deps.members();
    if (!shown || !recoveryKey || !invitations.some(({ invitation }) => invitation === shown.invitation)) return false;
    return isInvited(this.#deps.crypto, recoveryKey, peer, shown);
  }

  #end(reason: "members" | "first-start" | "user"): readonly PreparedWaitOutput[] {
    this.#preparedAt = undefined;
    return [
      { kind: "persist", writes: [{ key: waitKey, value: undefined }] },
      event("info", "admin-caught-up", { reason }),
      { kind: "caught-up" },
      { kind: "waiting-changed" },
    ];
  }
}
