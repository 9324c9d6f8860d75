/**
 * A host leaves the mesh permanently (`weave reset`): all its addresses go to one present peer. It asks that peer
 * first, because several hosts may leave at once and would give to each other. A host that agreed to take addresses and
 * leaves as well waits `promisedMs` for them, and hands them on.
 *
 * The request is answered when the heir has merged the records, or after `leavingMs`. If no peer takes the addresses,
 * they stay ours until `weave host rm` removes us. Afterwards this host gives no addresses.
 */
import type { PeerKey } from "../base/host-id.ts";
import { type Millis, never } from "../base/time.ts";
import { mayOwn } from "./address-checks.ts";
import type { AssignedAddresses } from "./assigned-addresses.ts";
import type { Outbox } from "./outbox.ts";
import { sizeOf } from "./range.ts";
import type { Replica } from "./replica.ts";

const leavingMs: Millis = 5_000;
const promisedMs: Millis = 1_000;
/** After this silence the next peer is asked. A later answer still counts. */
const hesitationMs: Millis = 500;
const requestsMax = 16;
/** The number of the request that asks a peer to be the heir. */
const questionNumber = 0;
const handOverNumber = 1;

export class GracefulLeave {
  readonly #replica: Replica;
  readonly #assigned: AssignedAddresses;
  readonly #outbox: Outbox;
  #requests: number[] = [];
  /** Peers that were asked to be the heir, and their answers. */
  readonly #asked = new Map<PeerKey, "silent" | "leaves">();
  #askAgainAt: Millis = 0;
  #heir: PeerKey | undefined;
  /** The heir has not confirmed the hand-over yet. */
  #awaitsMerge = false;
  /** Until then another host may hand its space to us. */
  #inheritsUntil: Millis = 0;
  /** When the answer leaves at the latest. */
  #until: Millis = never;
  #wakeAt: Millis = never;
  left = false;

  constructor(replica: Replica, assigned: AssignedAddresses, outbox: Outbox) {
    this.#replica = replica;
    this.#assigned = assigned;
    this.#outbox = outbox;
  }

  /** We left or are about to: no heir for others. */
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
    else this.#outbox.reply(request, { ok: false, code: "IPAM_BUSY", message: "leaving is under way already" });
  }

  cancel(request: number): void {
    this.#requests = this.#requests.filter((waiting) => waiting !== request);
    if (!this.leaves) this.#until = never;
  }

  /** Call it while requests are pending. */
  advance(now: Millis, mayWrite: boolean, present: ReadonlySet<PeerKey>): void {
    this.#wakeAt = never;
    if (!this.left && (mayWrite || !this.#replica.ring)) this.#leave(now, present);
    if (!this.left) return;
    this.#wakeAt = this.#until;
    if (!this.#awaitsMerge || now >= this.#until) this.#reply();
  }

  /** A host that leaves gives us its space, or asks whether we would take it. */
  inherits(now: Millis): void {
    this.#inheritsUntil = now + promisedMs + this.#outbox.roundTripMs;
  }

  /** An answer of the heir, or of a peer that may become the heir. */
  merged(from: PeerKey, number: number, leaves: boolean): void {
    if (number !== questionNumber) {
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

  /** Asks the next peer when it is time. False when no answer is left to wait for. */
  #isAsking(now: Millis, present: ReadonlySet<PeerKey>): boolean {
    if (now < this.#askAgainAt) return true;
    this.#askAgainAt = now + hesitationMs;
    const heir = heirAmong(
      this.#replica,
      [...present].filter((key) => !this.#asked.has(key)),
    );
    if (!heir) return [...this.#asked].some(([key, answer]) => answer === "silent" && present.has(key));
    this.#asked.set(heir, "silent");
    this.#outbox.message(heir, this.#replica.meshId, {
      kind: "hand-over",
      number: questionNumber,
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
 * Picks a peer that may own our addresses. Prefers permanent hosts, then the owners of adjacent addresses, then other
 * owners. Adjacent ranges join into few blocks. One heir for all would collect a block of each host, and would need a
 * record for each when it gives them on.
 */
export function heirAmong(replica: Replica, peers: readonly PeerKey[]): PeerKey | undefined {
  const { identity, authority, ownership } = replica;
  const ours = replica.owned();
  const mayInherit = (key: PeerKey) => ours.every((range) => mayOwn(authority.termsOf(key), range));
  const others = peers.filter((key) => key !== identity.key && mayInherit(key)).toSorted();
  const permanent = others.filter((key) => authority.termsOf(key).ephemeralSeconds === undefined);
  const preferred = permanent.length > 0 ? permanent : others;
  const edges = new Set(ours.flatMap(({ start, end }) => [start, end]));
  const isAdjacent = (key: PeerKey) =>
    ownership?.owned.get(key)?.some(({ start, end }) => edges.has(start) || edges.has(end));
  return preferred.find(isAdjacent) ?? preferred.find((key) => ownership?.owned.has(key)) ?? preferred[0];
}
