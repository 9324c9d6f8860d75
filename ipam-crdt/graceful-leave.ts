/**
 * A host leaves the mesh permanently (`weave reset`): all its addresses go to one present peer, the heir. The host asks
 * that peer first, because several hosts may leave at once and would hand their addresses to each other. A host that
 * agreed to be an heir and then leaves as well waits `promisedMs` for the addresses, and hands them on.
 *
 * The request to leave is answered when the heir has merged the records of the hand-over, or after `leavingMs`. If no
 * peer takes the addresses, this host keeps them until `weave host rm` removes it. After leaving, this host assigns no
 * addresses.
 */
import type { PeerKey } from "../base/host-id.ts";
import { type Millis, never } from "../base/time.ts";
import { mayOwn } from "./address-rights.ts";
import type { AssignedAddresses } from "./assigned-addresses.ts";
import type { IpamOutbox } from "./outbox.ts";
import { sizeOf } from "./range.ts";
import type { Replica } from "./replica.ts";

const leavingMs: Millis = 5_000;
const promisedMs: Millis = 1_000;
/** If a candidate for heir does not answer within this time, the next peer is asked. A late answer still counts. */
const candidateTimeoutMs: Millis = 500;
const requestsMax = 16;
/** The number of the request that asks a peer to be the heir. The peer's answer repeats the number. */
const queryNumber = 0;
const handOverNumber = 1;

export class GracefulLeave {
  readonly #replica: Replica;
  readonly #assigned: AssignedAddresses;
  readonly #outbox: IpamOutbox;
  #requests: number[] = [];
  /** Peers that were asked to be the heir, and their answers. */
  readonly #asked = new Map<PeerKey, "silent" | "leaves">();
  #askAgainAt: Millis = 0;
  #heir: PeerKey | undefined;
  /** Whether the addresses were handed over, and the heir has not confirmed that yet. */
  #awaitsMerge = false;
  /** Until this time another leaving host may hand its addresses to this host, so this host delays its own leaving. */
  #inheritsUntil: Millis = 0;
  /** The deadline at which the request to leave is answered, even without the heir's confirmation. */
  #until: Millis = never;
  #wakeAt: Millis = never;
  left = false;

  constructor(replica: Replica, assigned: AssignedAddresses, outbox: IpamOutbox) {
    this.#replica = replica;
    this.#assigned = assigned;
    this.#outbox = outbox;
  }

  /** Whether this host has left or is about to leave, so that it cannot be the heir of another host. */
  get leaves(): boolean {
    return this.left || this.#requests.length > 0;
  }

  wakeAt(): Millis {
    return this.#requests.length > 0 ? this.#wakeAt : never;
  }

  pending(): readonly number[] {
    return this.#requests;
  }

  request(request: number): void {
    if (this.#requests.length < requestsMax) this.#requests.push(request);
    else
      this.#outbox.reply(request, { ok: false, code: "IPAM_BUSY", message: "this host is already leaving the mesh" });
  }

  cancel(request: number): void {
    this.#requests = this.#requests.filter((waiting) => waiting !== request);
    if (!this.leaves) this.#until = never;
  }

  /** Continues the hand-over. Call this at each step while a request to leave is pending. */
  advance(now: Millis, mayWrite: boolean, present: ReadonlySet<PeerKey>): void {
    this.#wakeAt = never;
    if (!this.left && (mayWrite || !this.#replica.ring)) this.#leave(now, present);
    if (!this.left) return;
    this.#wakeAt = this.#until;
    if (!this.#awaitsMerge || now >= this.#until) this.#reply();
  }

  /** Records that a leaving host has handed its addresses to this host, or has asked whether it may. */
  inherits(now: Millis): void {
    this.#inheritsUntil = now + promisedMs + this.#outbox.roundTripMs;
  }

  /** Handles a `merged` message: a peer's answer whether it can be the heir, or the heir's receipt of the addresses. */
  merged(from: PeerKey, number: number, leaves: boolean): void {
    if (number !== queryNumber) {
      if (from === this.#heir && number === handOverNumber) this.#awaitsMerge = false;
    } else if (this.#asked.has(from) && !this.left) {
      if (!leaves) this.#heir ??= from;
      else {
        this.#asked.set(from, "leaves");
        this.#askAgainAt = 0;
      }
    }
  }

  #leave(now: Millis, present: ReadonlySet<PeerKey>): void {
    if (this.#until === never) this.#begin(now);
    const mayWait = now < this.#until;
    if (mayWait && now < this.#inheritsUntil) {
      this.#wakeAt = this.#inheritsUntil;
      return;
    }
    const gives = this.#replica.owned().length > 0;
    if (gives && mayWait && !this.#heir && this.#isAsking(now, present)) {
      this.#wakeAt = Math.min(this.#askAgainAt, this.#until);
      return;
    }
    this.left = true;
    for (const { addresses } of this.#assigned.allocations()) {
      for (const { address } of addresses) this.#assigned.release(address, now);
    }
    if (gives && this.#heir) this.#handOver(this.#heir);
  }

  #begin(now: Millis): void {
    this.#until = now + leavingMs + 2 * this.#outbox.roundTripMs;
    this.#asked.clear();
    this.#askAgainAt = 0;
    this.#heir = undefined;
  }

  /** Asks the next candidate for heir if that is due. Returns false if there is no answer left to wait for. */
  #isAsking(now: Millis, present: ReadonlySet<PeerKey>): boolean {
    if (now < this.#askAgainAt) return true;
    this.#askAgainAt = now + candidateTimeoutMs;
    const heir = heirAmong(
      this.#replica,
      [...present].filter((key) => !this.#asked.has(key)),
    );
    if (!heir) return [...this.#asked].some(([key, answer]) => answer === "silent" && present.has(key));
    this.#asked.set(heir, "silent");
    this.#outbox.message(heir, this.#replica.meshId, {
      kind: "hand-over",
      number: queryNumber,
      records: new Uint8Array(0),
    });
    return true;
  }

  #handOver(heir: PeerKey): void {
    const owned = this.#replica.owned();
    this.#awaitsMerge = true;
    const records = this.#replica.assign(owned, heir);
    this.#outbox.message(heir, this.#replica.meshId, { kind: "hand-over", number: handOverNumber, records });
    this.#outbox.event("info", "space-handed-over", { to: heir, addresses: sizeOf(owned) });
  }

  #reply(): void {
    for (const request of this.#requests) this.#outbox.reply(request, { ok: true, done: true });
    this.#requests = [];
    this.#awaitsMerge = false;
  }
}

/**
 * Picks the peer that inherits this host's addresses, among the peers that may own them. Prefers permanent hosts, then
 * the owners of adjacent addresses, then other owners. Adjacent ranges merge into few blocks. If all hosts chose the
 * same heir, it would collect a block from each host, and would need a record for each block when it hands them on.
 */
export function heirAmong(replica: Replica, peers: readonly PeerKey[]): PeerKey | undefined {
  const { identity, authority, ownership } = replica;
  const ours = replica.owned();
  const mayInherit = (key: PeerKey) => {
    const usable = replica.usableBy(key);
    return ours.every((range) => mayOwn(usable, range));
  };
  const others = peers.filter((key) => key !== identity.key && mayInherit(key)).toSorted();
  const permanent = others.filter((key) => authority.termsOf(key).ephemeralSeconds === undefined);
  const lasting = permanent.length > 0 ? permanent : others;
  // A confined heir would get the addresses that this host has kept for future networks (future-subnets.ts).
  const unconfined = lasting.filter((key) => authority.termsOf(key).networks === undefined);
  const isConfined = authority.termsOf(identity.key).networks !== undefined;
  const preferred = unconfined.length > 0 && !isConfined ? unconfined : lasting;
  const edges = new Set(ours.flatMap(({ start, end }) => [start, end]));
  const isAdjacent = (key: PeerKey) =>
    ownership?.owned.get(key)?.some(({ start, end }) => edges.has(start) || edges.has(end));
  return preferred.find(isAdjacent) ?? preferred.find((key) => ownership?.owned.has(key)) ?? preferred[0];
}
