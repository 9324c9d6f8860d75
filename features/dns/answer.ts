/**
 * Answers a query from the names of the mesh, or decides to forward it. The mesh alone answers for names of its domain
 * and for addresses of its range. A container may also have a name outside the domain. Everything else is forwarded, and so is a name without a dot that the mesh
 * does not have.
 */

import type { Answer, Question, SrvAnswer, StringAnswer } from "dns-packet";
import { familyOf, type Ip, parseIp } from "../../base/ip.ts";
import { type Random, shuffled } from "../../base/random.ts";
import { type NameRecord, type Names, recordsMax } from "./name-index.ts";

export interface Zone {
  /** In lower case, without a dot at the end. */
  readonly domain: string;
  /** Seconds for which others may cache a response, also a negative one. */
  readonly ttl: number;
}

export interface OwnAnswer {
  /** False: NXDOMAIN. */
  readonly isName: boolean;
  readonly answers: readonly Answer[];
  /** The addresses of the names in the answers. */
  readonly additionals: readonly Answer[];
  /** Other servers may have the name. */
  readonly mayBeElsewhere?: boolean;
}

/** Undefined: forward the query. Records are shuffled, to spread clients that take the first one. */
export function answerTo(
  { name: asked, type }: Question,
  index: Names,
  zone: Zone,
  random: Random,
): OwnAnswer | undefined {
  const name = asked.toLowerCase();
  const address = reversedAddress(name);
  // systemd-resolved would send the query back, as one of the host, which sees other names than this client.
  if (address !== undefined && index.isOwn(address)) {
    const names = index.at(address);
    const answers = names.map((data): Answer => ({ type: "PTR", name: asked, ttl: zone.ttl, data }));
    return { isName: names.length > 0, answers: type === "PTR" ? answers : [], additionals: [] };
  }
  // A resolver without a search list sends the short name as typed.
  const isForAddress = type === "A" || type === "AAAA";
  const isShort = !name.includes(".") && name !== "" && isForAddress;
  const whole = isShort ? `${name}.${zone.domain}` : name;
  const found = (records: readonly NameRecord[]) =>
    shuffled(random, addressRecords(asked, records, zone)).filter((answer) => answer.type === type);
  if (whole !== zone.domain && !whole.endsWith(`.${zone.domain}`)) {
    const records = isForAddress ? index.outside(name, zone.domain) : [];
    return records.length === 0 ? undefined : { isName: true, answers: found(records), additionals: [] };
  }
  if (type === "SRV") return serviceAnswer(asked, whole, index, zone, random);
  const records = whole === zone.domain ? (index.named(whole) ?? []) : index.named(whole);
  if (records === undefined) return { isName: false, answers: [], additionals: [], mayBeElsewhere: isShort };
  const isStart = whole === zone.domain && type === "SOA";
  return { isName: true, answers: isStart ? [authorityOf(zone)] : found(records), additionals: [] };
}

/** For a name that has these addresses, and nothing else. */
export function answerWith({ name, type }: Question, addresses: readonly string[], zone: Zone): OwnAnswer {
  const answers = addressRecords(name, [{ addresses }], zone).filter((answer) => answer.type === type);
  return { isName: true, answers, additionals: [] };
}

/** A resolver with a search list adds the domain to a name. */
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

/** `_http._tcp.web.weave.internal`: the port, and the addresses of `web.weave.internal` with it. */
function serviceAnswer(asked: string, whole: string, index: Names, zone: Zone, random: Random): OwnAnswer {
  const [first = "", second = "", ...rest] = whole.split(".");
  const [service, target] = [`${first}.${second}`, rest.join(".")];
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

/** `1.0.32.10.in-addr.arpa` is 10.32.0.1; and the same of `ip6.arpa`, which has digits. */
export function reversedAddress(name: string): Ip | undefined {
  const labels = name.split(".").toReversed();
  if (labels[0] !== "arpa") return undefined;
  const parts = labels.slice(2);
  if (labels[1] === "in-addr") return familyOf(name) === "IPv4" ? parseIp(parts.join(".")) : undefined;
  if (labels[1] !== "ip6" || parts.length !== 32 || !parts.every((digit) => /^[0-9a-f]$/.test(digit))) return undefined;
  return parseIp(parts.join("").replace(/.{4}(?!$)/g, "$&:"));
}
