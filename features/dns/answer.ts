/**
 * Answers a DNS query from the mesh's names, or decides to forward it. The mesh is authoritative for names in its
 * domain and for reverse look-ups in its address range. A container may also have a name outside the domain. All other
 * queries are forwarded, and so is a query for a name without a dot that the mesh does not have.
 */

import type { Answer, Question, SrvAnswer, StringAnswer } from "dns-packet";
import { familyOf, type Ip, parseIp } from "../../base/ip.ts";
import { type Random, shuffled } from "../../base/random.ts";
import { type NameRecord, recordsMax, type VisibleNames } from "./name-index.ts";
import { isShortTasksName } from "./tasks-name.ts";

export interface Zone {
  /** The mesh's DNS domain, in lower case and without a trailing dot. */
  readonly domain: string;
  /** The time in seconds for which clients may cache a response, including a negative response. */
  readonly ttl: number;
}

export interface OwnAnswer {
  /** Whether the queried name exists. If it does not, the response code is NXDOMAIN. */
  readonly isName: boolean;
  readonly answers: readonly Answer[];
  /** The additional section: the address records of the names that the answers point to. */
  readonly additionals: readonly Answer[];
  /** Whether an upstream server may know the name, so that the query is forwarded before this answer is used. */
  readonly mayBeElsewhere?: boolean;
}

/**
 * Answers a query from the mesh's names, or returns undefined if the query must be forwarded. The records are
 * shuffled, to balance the load of clients that always use the first record.
 */
export function answerTo(
  { name: asked, type }: Question,
  index: VisibleNames,
  zone: Zone,
  random: Random,
): OwnAnswer | undefined {
  const name = asked.toLowerCase();
  const address = reversedAddress(name);
  // Reverse queries for the mesh's range are never forwarded: systemd-resolved would send the query back to this
  // server with the host as the client, and the host sees other names than the original client.
  if (address !== undefined && index.isOwn(address)) {
    const names = index.at(address);
    const answers = names.map((data): Answer => ({ type: "PTR", name: asked, ttl: zone.ttl, data }));
    return { isName: names.length > 0, answers: type === "PTR" ? answers : [], additionals: [] };
  }
  // Append the mesh's domain to a name without a dot, because a resolver without a search list sends it as typed.
  const isForAddress = type === "A" || type === "AAAA";
  const isShort = !name.includes(".") && name !== "" && isForAddress;
  const whole = isShort ? `${name}.${zone.domain}` : name;
  const found = (records: readonly NameRecord[]) =>
    shuffled(random, addressRecords(asked, records, zone)).filter((answer) => answer.type === type);
  if (whole !== zone.domain && !whole.endsWith(`.${zone.domain}`)) {
    const records = isForAddress || isShortTasksName(name) ? index.outside(name, zone.domain) : [];
    return records.length === 0 ? undefined : { isName: true, answers: found(records), additionals: [] };
  }
  if (type === "SRV") return serviceAnswer(asked, whole, index, zone, random);
  const records = whole === zone.domain ? (index.named(whole) ?? []) : index.named(whole);
  if (records === undefined) return { isName: false, answers: [], additionals: [], mayBeElsewhere: isShort };
  const isStart = whole === zone.domain && type === "SOA";
  return { isName: true, answers: isStart ? [authorityOf(zone)] : found(records), additionals: [] };
}

/** Builds the answer for a name that has exactly these addresses and no other records. */
export function answerWith({ name, type }: Question, addresses: readonly string[], zone: Zone): OwnAnswer {
  const answers = addressRecords(name, [{ addresses }], zone).filter((answer) => answer.type === type);
  return { isName: true, answers, additionals: [] };
}

/** Removes the mesh's domain from the end of a name. A resolver with a search list appends that domain. */
export function withoutDomain(name: string, { domain }: Pick<Zone, "domain">): string {
  return name.endsWith(`.${domain}`) ? name.slice(0, -domain.length - 1) : name;
}

/** The SOA record, which sets how long a negative response may be cached (RFC 2308). */
export function authorityOf({ domain, ttl }: Zone): Answer {
  const data = {
    mname: `ns.${domain}`,
    rname: `hostmaster.${domain}`,
    serial: 1,
    refresh: 3_600,
    retry: 600,
    expire: 86_400,
    minimum: ttl,
  };
  return { type: "SOA", name: domain, ttl, data };
}

/**
 * Answers an SRV query. For `_http._tcp.web.weave.internal` the answer has the service's port, and the additional
 * section has the addresses of `web.weave.internal`.
 */
function serviceAnswer(asked: string, whole: string, index: VisibleNames, zone: Zone, random: Random): OwnAnswer {
  const [first = "", second = "", ...rest] = whole.split(".");
  const service = `${first}.${second}`;
  const target = rest.join(".");
  const records = index.named(target)?.filter(({ services }) => services?.[service] !== undefined) ?? [];
  if (records.length === 0) return { isName: index.named(whole) !== undefined, answers: [], additionals: [] };
  const ports = new Set(records.map(({ services }) => services?.[service] as number));
  const answers = [...ports].map((port): SrvAnswer => {
    return { type: "SRV", name: asked, ttl: zone.ttl, data: { priority: 0, weight: 0, port, target } };
  });
  return { isName: true, answers, additionals: shuffled(random, addressRecords(target, records, zone)) };
}

function addressRecords(
  name: string,
  records: readonly Pick<NameRecord, "addresses">[],
  { ttl }: Zone,
): readonly StringAnswer[] {
  const addresses = new Set<string>();
  for (const record of records) {
    if (addresses.size >= recordsMax) break;
    for (const address of record.addresses) addresses.add(address);
  }
  return [...addresses].map((data) => ({ type: familyOf(data) === "IPv6" ? "AAAA" : "A", name, ttl, data }));
}

/**
 * Parses the name of a reverse query below `in-addr.arpa` or `ip6.arpa`: `1.0.32.10.in-addr.arpa` gives 10.32.0.1.
 * Returns undefined for any other name.
 */
export function reversedAddress(name: string): Ip | undefined {
  const labels = name.split(".").toReversed();
  if (labels[0] !== "arpa") return undefined;
  const parts = labels.slice(2);
  if (labels[1] === "in-addr") return familyOf(name) === "IPv4" ? parseIp(parts.join(".")) : undefined;
  if (labels[1] !== "ip6" || parts.length !== 32 || !parts.every((digit) => /^[0-9a-f]$/.test(digit))) return undefined;
  return parseIp(parts.join("").replace(/.{4}(?!$)/g, "$&:"));
}
