/**
 * Chooses the founder of a mesh whose hosts admit themselves with a password
 * (docs/design/protocol-members.md#founding).
 *
 * The founder creates the address ring, the record of which host owns which addresses. Hosts that meet learn each
 * other's admissions, so the members are all hosts that have each other as targets, directly or indirectly. Each host
 * without a ring reports the members that it knows to the reachable member with the lowest id. That member founds the
 * mesh when all members have reported the same members as it knows, and a member has answered at each of their targets.
 * A host that knows no other host founds a mesh when it needs an address.
 *
 * Two hosts that know a common member never both found a mesh. Each would need a report from that member, which stores
 * admissions before it reports them, so the later report lists both hosts. Its receiver founds only if the other host
 * has reported the same list, and of the hosts on one list only the one with the lowest id founds.
 *
 * A mesh with invitations has a ring from its first launch, but can lose every copy of it. Then only the user founds
 * again, on an admin that reaches all ordinary members, because an absent member may still have the ring. A lost admin
 * is not awaited, because only a host with a ring can dismiss it.
 */

import { type Cidr, networkOf } from "../../base/address.ts";
import { bytesEqual, decodeSafely, joinBytes, plain } from "../../base/bytes.ts";
import { members as wire } from "../../base/generated/members.js";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { Machine, Wake } from "../../base/machine.ts";
import { isPrintable } from "../../base/printable.ts";
import { type Millis, never } from "../../base/time.ts";
import { encodeAs } from "../../base/wire-fields.ts";
import type { Crypto } from "../../crypto/crypto.ts";

export interface FoundingDeps {
  readonly crypto: Crypto;
  /** All members that this host knows, itself included. */
  members(): readonly { readonly key: PeerKey; readonly id: string; readonly name: string }[];
  /** Each target of this host, and whether a host of this mesh has answered there. */
  targets(): readonly (readonly [target: string, hasAnswered: boolean])[];
  isAdmin(host: PeerKey): boolean;
  /** Whether the host is reachable now, and not merely remembered from before a restart. */
  isLive(host: PeerKey): boolean;
  hasRing(): boolean;
  /** Whether a request is waiting for the first address ring to be created. */
  needsRing(): boolean;
}

export interface FoundingOptions {
  readonly self: PeerKey;
  /** False if the mesh uses invitations, in which case its first host founded it at launch. */
  readonly hasPassword: boolean;
  readonly range: Cidr;
  /** Whether the user set the range. Such a range takes precedence over the founder's default. */
  readonly rangeExplicit: boolean;
}

export type FoundingInput =
  | Wake
  | { readonly kind: "unicast"; readonly source: PeerKey; readonly payload: Uint8Array }
  /** The peers that are now reachable or stale. */
  | { readonly kind: "peers"; readonly present: ReadonlySet<PeerKey> }
  /** The user asks to found the mesh now, without waiting for the missing hosts. */
  | { readonly kind: "found" };

export type FoundingOutput =
  | { readonly kind: "unicast"; readonly to: PeerKey; readonly payload: Uint8Array }
  /** Tells this host to become an admin and create the address ring. It is repeated until there is a ring. */
  | { readonly kind: "found"; readonly range: Cidr };

/** What the founding of the mesh waits for. Undefined if this host has an address ring, or cannot found a mesh. */
export type FoundingStatus =
  | {
      /** True if this host knows no other host, and every address that it was told to dial has answered. */
      readonly isAlone: boolean;
      /** Names of members that are not reachable, and silent targets of any host; at most `missingMax`. */
      readonly missing: readonly string[];
      /** Set if the mesh uses invitations, which means that it had an address ring and has lost it. */
      readonly isLost?: true;
    }
  | undefined;

interface Report {
  /** SHA-256 of the sorted keys of the members that the sender knows. */
  readonly members: Uint8Array;
  /**
   * The targets at which no member has answered. The member with the lowest id sends those of all hosts, so that each
   * host can show them.
   */
  readonly silent: readonly string[];
  readonly answered: readonly string[];
  /** The range, if the sender's user set it. */
  readonly range: Cidr | undefined;
}

const reconcileEveryMs: Millis = 250;
/** How often an unchanged report is sent again, because a unicast may be lost. */
const repeatEveryMs: Millis = 2_000;
const missingMax = 16;
const targetsMax = 1_024;
const targetBytesMax = 512;

export class Founding implements Machine<FoundingInput, FoundingOutput, FoundingStatus> {
  readonly #deps: FoundingDeps;
  readonly #options: FoundingOptions;
  #present: ReadonlySet<PeerKey> = new Set();
  /** The last report of each present member. */
  readonly #reports = new Map<PeerKey, Report>();
  readonly #sent = new Map<PeerKey, { readonly payload: Uint8Array; readonly at: Millis }>();
  #reconcilesAt: Millis = 0;

  constructor(deps: FoundingDeps, options: FoundingOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  step(now: Millis, input: FoundingInput): readonly FoundingOutput[] {
    if (input.kind === "found" && this.#isLost && this.#awaitedMembers().length === 0) return [this.#found()];
    if (!this.#isActive) return [];
    switch (input.kind) {
      case "wake":
        this.#reconcilesAt = now + reconcileEveryMs;
        return this.#reconcile(now);
      case "unicast": {
        const report = decodeReport(input.payload);
        if (report) this.#reports.set(input.source, report);
        return [];
      }
      case "peers":
        this.#present = input.present;
        // Discard the reports of absent hosts. While it is away, a host may get an address ring from a mesh that we
        // have not met, and its report that it has no ring would then be false.
        for (const peer of this.#reports.keys()) if (!input.present.has(peer)) this.#reports.delete(peer);
        return [];
      case "found":
        return [this.#found()];
    }
  }

  wakeAt(): Millis {
    return this.#isActive ? this.#reconcilesAt : never;
  }

  status(): FoundingStatus {
    if (this.#isLost) return { isAlone: false, missing: this.#awaitedMembers().slice(0, missingMax), isLost: true };
    if (!this.#isActive) return undefined;
    const members = this.#deps.members();
    const reachable = this.#reachable(members);
    const away = members.filter(({ key }) => !reachable.includes(key)).map(({ name }) => name);
    const [lowest = this.#options.self] = reachable;
    const silent = this.#reports.get(lowest)?.silent ?? this.#silentTargets(reachable);
    return { isAlone: members.length <= 1 && silent.length === 0, missing: [...away, ...silent].slice(0, missingMax) };
  }

  get #isActive(): boolean {
    return this.#options.hasPassword && !this.#deps.hasRing();
  }

  get #isLost(): boolean {
    return !this.#options.hasPassword && !this.#deps.hasRing() && this.#deps.isAdmin(this.#options.self);
  }

  /** Names of the members that may still have the lost ring. */
  #awaitedMembers(): readonly string[] {
    const deps = this.#deps;
    return deps.members().flatMap(({ key, name }) => (deps.isAdmin(key) || deps.isLive(key) ? [] : [name]));
  }

  #reconcile(now: Millis): readonly FoundingOutput[] {
    const { self, range, rangeExplicit } = this.#options;
    const members = this.#deps.members();
    const reachable = this.#reachable(members);
    if (!reachable.includes(self)) return [];
    const isLowest = reachable[0] === self;
    const others = isLowest ? reachable.slice(1) : reachable.slice(0, 1);
    const keys = members.map(({ key }) => key).toSorted();
    const own: Report = {
      members: this.#deps.crypto.sha256(joinBytes(keys.map(keyBytes))),
      silent: this.#silentTargets(isLowest ? others : []),
      answered: isLowest ? [] : this.#ownTargets(true),
      range: rangeExplicit ? range : undefined,
    };
    const agrees = (peer: PeerKey) => bytesEqual(this.#reports.get(peer)?.members ?? new Uint8Array(0), own.members);
    const isComplete = reachable.length === members.length && own.silent.length === 0 && others.every(agrees);
    if (isLowest && isComplete && (others.length > 0 || this.#deps.needsRing())) return [this.#found()];
    const payload = encodeAs(wire.FoundingReport, { ...own, ...own.range });
    return others.flatMap((to) => this.#send(now, to, payload));
  }

  /** Returns the keys of this host and the present members, sorted by host id. */
  #reachable(members: ReturnType<FoundingDeps["members"]>): readonly PeerKey[] {
    return members
      .filter(({ key }) => key === this.#options.self || this.#present.has(key))
      .toSorted((a, b) => (a.id + a.key < b.id + b.key ? -1 : 1))
      .map(({ key }) => key);
  }

  /**
   * Returns the unanswered targets of this host and of `hosts`. A target counts as answered if any host got an answer
   * there, because a host behind a NAT may not reach its own public address.
   */
  #silentTargets(hosts: readonly PeerKey[]): readonly string[] {
    const reports = hosts.flatMap((peer) => this.#reports.get(peer) ?? []);
    const silent = new Set([...this.#ownTargets(false), ...reports.flatMap((report) => report.silent)]);
    for (const target of [...this.#ownTargets(true), ...reports.flatMap(({ answered }) => answered)])
      silent.delete(target);
    return [...silent].toSorted().slice(0, targetsMax);
  }

  #ownTargets(haveAnswered: boolean): readonly string[] {
    return this.#deps.targets().flatMap(([target, hasAnswered]) => (hasAnswered === haveAnswered ? [target] : []));
  }

  #send(now: Millis, to: PeerKey, payload: Uint8Array): readonly FoundingOutput[] {
    const last = this.#sent.get(to);
    if (last && bytesEqual(last.payload, payload) && now < last.at + repeatEveryMs) return [];
    this.#sent.set(to, { payload, at: now });
    return [{ kind: "unicast", to, payload }];
  }

  #found(): FoundingOutput {
    const { range, rangeExplicit } = this.#options;
    const chosen = rangeExplicit ? range : [...this.#reports.values()].find((report) => report.range)?.range;
    return { kind: "found", range: chosen ?? range };
  }
}

/** Returns undefined if the bytes are not a valid report. */
function decodeReport(bytes: Uint8Array): Report | undefined {
  const decoded = decodeSafely(bytes, (input) => wire.FoundingReport.decode(input));
  if (!decoded.ok) return undefined;
  const { members, silent, answered, address, prefixLength } = decoded.value;
  if (members.length !== 32 || silent.length + answered.length > targetsMax) return undefined;
  if (![...silent, ...answered].every((target) => isPrintable(target, targetBytesMax))) return undefined;
  const range = { address, prefixLength };
  const isRange = prefixLength >= 8 && prefixLength <= 29 && networkOf(range) === address;
  return { members: plain(members), silent: [...silent], answered: [...answered], range: isRange ? range : undefined };
}
