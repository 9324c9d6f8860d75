/**
 * Decides who pays for a neighbour's message, and whether this router forwards it (gossip/README.md#budgets). An author
 * pays only for what is new and carries its signature, because any member can forge or replay messages. The neighbour
 * pays for everything else.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import { Budgets, rates, signatureCost } from "./budgets.ts";
import type { Screened } from "./gossip-types.ts";
import type { GossipOutbox } from "./outbox.ts";
import type { Unicast } from "./wire.ts";

/** The cost of skipping a record without decoding it. */
const skipCost = 64;
/** The cost of decoding a record, besides its bytes. */
const decodeCost = 512;
/** The bytes that a broadcast may have besides its records and their lengths, such as the ring's genesis. */
const headerBytesMax = 1_024;
const lengthBytes = 4;
/** What forwarding an unverified item costs besides its bytes. The next router may have to check a signature for it. */
const unverifiedItemCost = signatureCost / 4;
/** The minimum cost of a unicast: its destination checks a signature, and usually signs an answer. */
const unicastCostMin = 2 * signatureCost;

export class Accounting {
  readonly #self: PeerKey;
  readonly #outbox: GossipOutbox;
  readonly #unverified = new Budgets<PeerKey | "all">();
  /** Keyed by `unicastKeyOf`. */
  readonly #unicasts = new Budgets<string>();

  constructor(self: PeerKey, outbox: GossipOutbox) {
    this.#self = self;
    this.#outbox = outbox;
  }

  chargeNeighbour(peer: PeerKey, cost: number): void {
    if (cost > 0) this.#outbox.push({ kind: "charge", peer, cost });
  }

  /** Charges the neighbour for the records of a payload that are not new, and reports the delayed authors. */
  chargeRecords(from: PeerKey, records: readonly Screened[]): void {
    const delayed = new Set<PeerKey>();
    let cost = 0;
    for (const record of records) {
      cost += costToNeighbour(record);
      if (record.verdict === "delayed") delayed.add(record.author);
    }
    this.chargeNeighbour(from, cost);
    for (const peer of delayed) this.#outbox.push({ kind: "over-budget", peer });
  }

  /** Whether to forward a broadcast with these records. One that has only new records is always forwarded. */
  mayForwardBroadcast(now: Millis, from: PeerKey, message: Uint8Array, records: readonly Screened[]): boolean {
    if (records.some(({ verdict }) => verdict === "forged" || verdict === "delayed")) return false;
    const fresh = records.filter(({ verdict }) => verdict === "new");
    const otherItems = records.length - fresh.length;
    const otherBytes = fresh.reduce((left, { bytes }) => left - bytes - lengthBytes, message.length);
    if (fresh.length > 0 && otherItems === 0 && otherBytes <= headerBytesMax) return true;
    return this.mayForwardUnverified(now, from, Math.max(1, otherItems), otherBytes);
  }

  /** Whether to forward a message for which no author pays. If so, it is charged. */
  mayForwardUnverified(now: Millis, from: PeerKey, items: number, bytes: number): boolean {
    if (this.#unverified.isExceeded(now, from) || this.#unverified.isExceeded(now, "all")) {
      this.#outbox.counts.unverifiedDropped++;
      return false;
    }
    const cost = items * unverifiedItemCost + bytes;
    this.#unverified.charge(now, from, cost, rates.unverified);
    this.#unverified.charge(now, "all", cost, rates.allUnverified);
    return true;
  }

  /** Whether the unicast's claimed source is within its budget. */
  admitsUnicast(now: Millis, from: PeerKey, unicast: Unicast): boolean {
    if (!this.#unicasts.isExceeded(now, unicastKeyOf(from, unicast))) return true;
    this.#outbox.counts.unicastsOverBudget++;
    // In the other cases the source may be innocent: it may be answering requests, or a relay may be replaying.
    if (unicast.destination === this.#self && unicast.source === from)
      this.#outbox.push({ kind: "over-budget", peer: from });
    return false;
  }

  /** Charges the source of a unicast. Call this only if the unicast is verified and is not a replay. */
  chargeUnicast(now: Millis, from: PeerKey, unicast: Unicast, bytes: number): void {
    this.#unicasts.charge(now, unicastKeyOf(from, unicast), Math.max(bytes, unicastCostMin), rates.unicasts);
  }
}

/**
 * A source has a budget for each destination, so that no host can use it up by requesting large answers. Relayed
 * unicasts have their own, because a relay can replay old ones that this router has forgotten.
 */
function unicastKeyOf(from: PeerKey, { source, destination }: Unicast): string {
  return `${source} ${destination} ${from === source ? "direct" : "relayed"}`;
}

function costToNeighbour({ verdict, bytes }: Screened): number {
  switch (verdict) {
    case "new":
      return 0;
    case "known":
    case "delayed":
      return skipCost;
    case "unverified":
      return decodeCost + bytes;
    case "malformed":
      return signatureCost + 4 * bytes;
    case "forged":
    case "mismatched":
      return signatureCost + bytes;
  }
}
