/**
 * The wait of a prepared admin, one whose key and appointment come from `weave prepare`, when it starts with an empty
 * disk (docs/design/protocol-members.md#prepared-admins).
 *
 * An earlier machine may have had the same key. Its records are then only on other hosts, and a new record would
 * replace them. So the admin signs no membership records and assigns no addresses until one of these holds:
 *
 * - The mesh has run before, and every member has sent its records. At least one of these members took part in the
 *   running mesh, and so is not just another newly prepared admin.
 * - Nothing shows that the mesh has run, the preparation is less than a day old, and another new machine has arrived.
 * - The user ends the wait with `weave bootstrap`.
 *
 * Meanwhile the admin tells the members that it waits, so that another admin admits and ejects hosts in its place.
 *
 * The first start of a mesh looks exactly like a later start that reaches no host of the mesh. The second rule accepts
 * this risk for one day.
 */

import { latin1Decode, utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { minOf } from "../../base/lists.ts";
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
  /** Whether the host has ever written a record of its addresses, which each host does before it assigns an address. */
  hasRun(host: PeerKey): boolean;
  /** Whether the host is reachable now, and has sent its records of the ring since this launch. */
  hasAnswered(host: PeerKey): boolean;
  /** The neighbours whose membership records differed from ours at the last comparison. */
  differingNeighbours(): readonly PeerKey[];
}

export type PreparedWaitInput =
  | Wake
  | ({ readonly kind: "credentials"; readonly credentials: Uint8Array } & NamedPeer)
  /** A message by which the admin `source` announces that it still waits. The payload is empty. */
  | { readonly kind: "unicast"; readonly source: PeerKey; readonly payload: Uint8Array }
  | { readonly kind: "unix-time"; readonly unixMs: number }
  /** The user ends the wait with `weave bootstrap`. */
  | { readonly kind: "found" };

export type PreparedWaitOutput =
  | PersistOutput
  | EventOutput
  | { readonly kind: "unicast"; readonly to: PeerKey; readonly payload: Uint8Array }
  /** The wait of this host is over. */
  | { readonly kind: "caught-up" }
  /** The result of `isWaitingAdmin` has changed for some host. */
  | { readonly kind: "waiting-changed" };

/** What this prepared admin waits for. Undefined if this host does not wait. */
export type PreparedWaitStatus =
  | {
      /**
       * `members`: the mesh has run before, so the members' records must arrive. `machine`: this looks like a first
       * start, which may proceed when another machine has arrived. `user`: this admin knows no member that could have
       * the records and may not assume a first start, so the user must decide.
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
  /** Whether at least one other member has sent its records. */
  readonly hasAnswer: boolean;
  /**
   * Whether a member that took part in the running mesh has sent its records.
   * A former member does not count, because it shows only the record about itself.
   */
  readonly hasWitness: boolean;
}

/** The store key that makes this admin wait. Its value is the preparation's Unix time, in decimal milliseconds. */
const waitKey = "members/prepared-wait";
const firstDayMs = 86_400_000;
/**
 * How long an admin waits before it assumes the mesh's first start. It exceeds the longest back-off between two dials
 * of a running member (mesh/connections/destination.ts), so that such a member has time to connect.
 */
export const firstStartMs: Millis = 75_000;
/**
 * The extra wait after the last host has answered. It lets gossip compare that host's membership records with ours,
 * also through other hosts.
 */
const settleMs: Millis = 3_000;
const checkEveryMs: Millis = 500;
const tellEveryMs: Millis = 2_000;
/** How long another admin counts as waiting after its last message. It allows for two lost messages. */
const toldForMs: Millis = 3 * tellEveryMs + checkEveryMs;

/** Returns the write that makes a prepared admin's router wait. `preparedAt` is a Unix time in milliseconds. */
export function preparedWaitWrite(preparedAt: number): DurableWrite {
  return { key: waitKey, value: utf8Encode(String(preparedAt)) };
}

export class PreparedWait implements Machine<PreparedWaitInput, PreparedWaitOutput, PreparedWaitStatus> {
  readonly #deps: PreparedWaitDeps;
  readonly #self: PeerKey;
  /** The Unix time of the preparation in milliseconds. Undefined if the wait is over, or this host was not prepared. */
  #preparedAt: number | undefined;
  #unixMs: number | undefined;
  #launchedAt: Millis | undefined;
  /** The time since which all awaited members have sent their records. Undefined while any is missing. */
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
    this.#preparedAt = stored && Number(latin1Decode(stored));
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
    return minOf(this.#others.values(), this.isWaiting ? this.#checksAt : never);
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
    const others = hosts.filter(({ peer, state }) => peer !== this.#self && state !== "removed");
    const differing = new Set(deps.differingNeighbours());
    const hasSentAll = (peer: PeerKey) => deps.hasAnswered(peer) && !differing.has(peer);
    const tookPart = ({ peer, state }: (typeof hosts)[number]) => state !== "admin" || deps.hasRun(peer);
    // After the first day, admins without address records are awaited too. Such an admin may have run after all, while
    // the members that have answered were powered off.
    const awaited = others.filter((host) => tookPart(host) || !this.#isFirstDay);
    return {
      meshHasRun: hosts.some(tookPart) || deps.hasFormerMembers(),
      missing: awaited.filter(({ peer }) => !hasSentAll(peer)).map(({ name }) => name),
      hasAnswer: others.some(({ peer }) => hasSentAll(peer)),
      hasWitness: others.some((host) => tookPart(host) && hasSentAll(host.peer)),
    };
  }

  /** Whether the preparation was within a day of now. A clock far behind, as before its first sync, gives false. */
  get #isFirstDay(): boolean {
    if (this.#unixMs === undefined || this.#preparedAt === undefined) return false;
    return Math.abs(this.#unixMs - this.#preparedAt) < firstDayMs;
  }

  /**
   * Whether the peer proves that it has the token of an open invitation, which is a sign of a new machine. A host that
   * returns after a power-off presents an invitation too, but its records then show that the mesh has run.
   */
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
