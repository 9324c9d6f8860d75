/**
 * Times the quarantine of the addresses of each host that this admin ejected. Only the router's running time counts,
 * because a wall clock may be days off, or jump. A restart loses the running time since it was last stored, so it can
 * only lengthen a quarantine.
 */
import { latin1Decode, utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Membership } from "./membership.ts";
import { isDeferred } from "./statement.ts";

const runningKey = "members/running-ms";
const endPrefix = "members/grace-end/";
const writeEveryMs: Millis = 600_000;

export class GracePeriods {
  readonly #self: PeerKey;
  /** The router's total running time over all launches: its current value, and its value at the last checkpoint. */
  #runningMs: Millis;
  #storedMs: Millis;
  #countedAt: Millis | undefined;
  /** The running time at which each quarantine ends, by the id of the ejection's record. */
  #ends: ReadonlyMap<string, Millis>;

  constructor(durable: DurableState, self: PeerKey) {
    const read = (key: string) => Number(latin1Decode(durable.get(key) ?? new Uint8Array()));
    this.#self = self;
    this.#runningMs = read(runningKey);
    this.#storedMs = this.#runningMs;
    this.#ends = new Map(durable.keys(endPrefix).map((key) => [key.slice(endPrefix.length), read(key)]));
  }

  /** Advances the running time, and returns a write when it must be stored. Call it at the start of each step. */
  count(now: Millis): readonly DurableWrite[] {
    this.#runningMs += Math.max(0, now - (this.#countedAt ?? now));
    this.#countedAt = Math.max(now, this.#countedAt ?? now);
    if (this.#runningMs - this.#storedMs < writeEveryMs) return [];
    const isNeeded = [...this.#ends.values()].some((end) => end > this.#storedMs);
    this.#storedMs = this.#runningMs;
    return isNeeded ? [writeOf(runningKey, this.#runningMs)] : [];
  }

  /** Starts a quarantine for each new ejection by this admin. Call it at launch and when members change. O(hosts). */
  update(membership: Membership): readonly DurableWrite[] {
    const ends = new Map<string, Millis>();
    for (const peer of membership.isAdmin(this.#self) ? membership.hosts() : []) {
      const ejection = membership.ejectionOf(peer);
      if (ejection?.author !== this.#self || ejection.value.releaseSeconds === 0) continue;
      if (isDeferred(ejection.value)) continue;
      ends.set(ejection.id, this.#ends.get(ejection.id) ?? this.#runningMs + 1_000 * ejection.value.releaseSeconds);
    }
    const changed = [...this.#ends.keys(), ...ends.keys()].filter((id) => ends.has(id) !== this.#ends.has(id));
    this.#ends = ends;
    if (changed.length === 0) return [];
    return [writeOf(runningKey, this.#runningMs), ...changed.map((id) => writeOf(endPrefix + id, ends.get(id)))];
  }

  /**
   * Whether the quarantine of an ejected host's addresses is over. This is true only on the admin that ejected the
   * host. If any admin could reclaim the addresses, two admins would do so in a partition.
   */
  isOver(membership: Membership, peer: PeerKey): boolean {
    const ejection = membership.ejectionOf(peer);
    if (ejection?.author !== this.#self) return false;
    return ejection.value.releaseSeconds === 0 || (this.#ends.get(ejection.id) ?? never) <= this.#runningMs;
  }
}

function writeOf(key: string, ms: Millis | undefined): DurableWrite {
  return { key, value: ms === undefined ? undefined : utf8Encode(String(ms)) };
}
