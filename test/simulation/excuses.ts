/**
 * Exceptions from the rules, where the product promises nothing. An excuse names one host and the addresses that it may wrongly
 * take for its own. It passes to each host that receives such addresses, and ends when the mesh has healed (`healing.ts`).
 *
 *   clone      a copy owns the addresses of its original, which may never learn what the copy did with them
 *   restore    a host has forgotten which addresses it gave, and no host that knows is within reach
 *   takeover   an admin takes the addresses of an ejected host, with those that the host gave away without its knowledge,
 *              or takes back addresses that a confined host may not use, or those of a host that only a dismissed admin knew
 */
import type { Ipv4 } from "../../base/address.ts";
import { isWithinAny, mergeRanges, type Range, within, without } from "../../ipam-crdt/range.ts";
import type { Host } from "./host.ts";

type Reason = "clone" | "restore" | "takeover";

interface Excuse {
  readonly reason: Reason;
  readonly host: Host;
  /** Sorted and apart. */
  readonly ranges: readonly Range[];
}

export class Excuses {
  /** How often a rule was broken and excused, by reason and rule. */
  readonly counts = new Map<string, number>();
  #excuses: readonly Excuse[] = [];

  get isEmpty(): boolean {
    return this.#excuses.length === 0;
  }

  add(reason: Reason, host: Host, ranges: readonly Range[]): void {
    if (ranges.length === 0) return;
    const known = this.#excuses.find((one) => one.reason === reason && one.host === host);
    const others = this.#excuses.filter((one) => one !== known);
    this.#excuses = [...others, { reason, host, ranges: mergeRanges([...ranges, ...(known?.ranges ?? [])]) }];
  }

  /** The host has become the owner of `gained`. */
  passOn(host: Host, gained: readonly Range[]): void {
    for (const { reason, ranges } of this.#excuses) this.add(reason, host, common(ranges, gained));
  }

  /** The machine is switched off and wiped. */
  endFor(host: Host): void {
    this.#excuses = this.#excuses.filter((one) => one.host !== host);
  }

  /** Ends all excuses, except for these addresses. */
  narrow(kept: readonly Range[]): void {
    this.#excuses = this.#excuses
      .map((one) => ({ ...one, ranges: mergeRanges(common(one.ranges, kept)) }))
      .filter(({ ranges }) => ranges.length > 0);
  }

  /** Call it when `rule` is broken between these hosts. Counts it if it is excused. */
  covers(rule: string, hosts: readonly Host[], address: Ipv4): boolean {
    const excuse = this.#excuses.find(({ host, ranges }) => hosts.includes(host) && isWithinAny(ranges, address));
    if (excuse) this.count(`${excuse.reason}: ${rule}`);
    return excuse !== undefined;
  }

  /** As `covers`, for ranges. Returns the first address that is not excused. */
  firstUncovered(rule: string, hosts: readonly Host[], ranges: readonly Range[]): Ipv4 | undefined {
    const excused = mergeRanges(this.#excuses.flatMap((one) => (hosts.includes(one.host) ? one.ranges : [])));
    const first = ranges.flatMap((range) => without(range, excused))[0] ?? ranges[0];
    return first === undefined || this.covers(rule, hosts, first.start) ? undefined : first.start;
  }

  /** Also for exceptions that concern no addresses. */
  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }
}

/** The addresses that are in both; `sorted` is sorted and apart. */
export function common(sorted: readonly Range[], others: readonly Range[]): readonly Range[] {
  return others.flatMap((range) => within(sorted, range));
}

export function singles(addresses: readonly Ipv4[]): readonly Range[] {
  return addresses.map((start) => ({ start, end: start + 1 }));
}
