/** The address sets of nftables rules, as facts. */
import * as v from "valibot";
import { formatIpv4 } from "../../base/address.ts";
import { familyOf, type Ip, ipValue } from "../../base/ip.ts";
import { type Addresses, IpSet } from "../../base/ip-set.ts";
import type { Interval } from "../../host/nftables/rules.ts";
import { factFields } from "./interface-facts.ts";

/** Each interval includes both of its ends. */
export type Intervals = readonly { readonly from: string; readonly to: string }[];
export const intervalsSchema = factFields.list(v.object({ from: factFields.address, to: factFields.address }));

export function intervalsOf(set: readonly Interval[]): Intervals {
  const textOf = (end: Interval["from"]) => (typeof end === "number" ? formatIpv4(end) : String(end));
  return set.map(({ from, to }) => ({ from: textOf(from), to: textOf(to) }));
}

export function isInIntervals(set: Intervals, address: string): boolean {
  const value = ipValue(address as Ip);
  return set.some(
    ({ from, to }) =>
      familyOf(from) === familyOf(address) && ipValue(from as Ip) <= value && value <= ipValue(to as Ip),
  );
}

export function intervalsWithout(set: Intervals, removed: Addresses): Intervals {
  const ranges = set.map(({ from, to }) => ({
    family: familyOf(from),
    first: ipValue(from as Ip),
    last: ipValue(to as Ip),
  }));
  return IpSet.of(ranges).without(removed).intervals();
}
