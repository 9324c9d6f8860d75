/**
 * Anti-spoofing: a container sends only with the MAC and the addresses it was given (IPv4, ARP, IPv6 with the link-local
 * address of its MAC, duplicate address detection; DHCP asks without an address) or was allowed besides
 * (allowed-address.ts), and nothing but IPv4, ARP, IPv6 and broadcasts of RARP. The rules are in spoof-rules.ts, nftables' table `bridge weave`.
 *
 * Storm protection starts here: broadcast and multicast frames of one port beyond 10,000 a second (bursts of 20,000)
 * are dropped before they can fill the TAP device's queue, which all containers share, and counted in `stormed`. The
 * packet thread limits the sum of all containers of a host.
 *
 * A port with hairpin gets back the frames that it sends to itself, and also its own broadcasts and its frames for
 * unknown MACs. Those copies are dropped (chain `returning`), because a container's stack would take them for another
 * host's frames (duplicate address detection without RFC 7527; multicast received twice).
 *
 * Each port is an interface of the host with an IP stack. The bridge hands it frames for the addresses that no bridge forwards
 * (IEEE 802.1Q, 8.6.3), some before any hook of the family `bridge`, and everything once the bridge is gone. The table `inet
 * weave` drops those packets. Bridged ones come there as the bridge's.
 *
 * Only the router writes these tables, so it knows what they hold of each port, and a change names only what changes. When the
 * kernel refuses one, because another program changed the table, the router writes the whole table again.
 */
import { formatIpv4, type Ipv4 } from "../base/address.ts";
import { formatIpv6Groups, ipv6Groups, linkLocalOfMac } from "../base/ipv6.ts";
import { isAllowed, parseAllowedAddress } from "./allowed-address.ts";
import { commit } from "./nftables/kernel.ts";
import { type ListedElement, listCounters, listElements, listRules } from "./nftables/listing.ts";
import type { Value } from "./nftables/rules.ts";
import { Transaction } from "./nftables/transaction.ts";
import {
  identitySets,
  newPortTable,
  newSpoofTable,
  portTable,
  refusedMaps,
  ruleCounts,
  spoofTable,
} from "./spoof-rules.ts";
import { oneAtATime } from "./turns.ts";

/** What a port may send with. */
export interface PortIdentity {
  readonly mac: string;
  readonly addresses: readonly Ipv4[];
  /** Without prefix length. */
  readonly ipv6: readonly string[];
  /** As `parseAllowedAddress` takes them. */
  readonly allowed: readonly string[];
}

type SetName = keyof typeof identitySets;
const setNames = Object.keys(identitySets) as readonly SetName[];
/** What each set has of a port. */
type PortElements = Readonly<Record<SetName, readonly Value[]>>;

/** What we wrote into the tables of one network namespace. */
interface Written {
  readonly ports: Map<string, PortElements>;
  readonly inTurn: <T>(work: () => Promise<T>) => Promise<T>;
}

const writtenByNetns = new Map<string, Written>();

function writtenIn(netns = ""): Written {
  const known = writtenByNetns.get(netns) ?? { ports: new Map(), inTurn: oneAtATime() };
  writtenByNetns.set(netns, known);
  return known;
}

/** Makes the tables anew: these ports and no others. For a router that starts. */
export async function restorePorts(identities: ReadonlyMap<string, PortIdentity>, netns?: string): Promise<void> {
  const { ports, inTurn } = writtenIn(netns);
  await inTurn(async () => {
    ports.clear();
    for (const [port, identity] of identities) ports.set(port, elementsOf(identity));
    await writeAll(ports, netns);
  });
}

/** From now on the port sends with exactly this identity. Whatever was allowed before and is not named is withdrawn. */
export async function allowPort(port: string, identity: PortIdentity, netns?: string): Promise<void> {
  await changePort(port, elementsOf(identity), netns);
}

/** The port sends nothing from now on. */
export async function forgetPort(port: string, netns?: string): Promise<void> {
  await changePort(port, undefined, netns);
}

/** Whether the port may send something. */
export function isPortAllowed(port: string, netns?: string): boolean {
  return writtenIn(netns).ports.has(port);
}

/**
 * Looks whether all that we wrote is still there, and writes it again when another program flushed it; false when that was
 * necessary. What another program added stays unnoticed.
 */
export async function assureAntiSpoofing(netns?: string): Promise<boolean> {
  const { ports, inTurn } = writtenIn(netns);
  return inTurn(async () => {
    if (await isAllThere(ports, netns)) return true;
    await writeAll(ports, netns);
    return false;
  });
}

export async function removeSpoofTable(netns?: string): Promise<void> {
  const { ports, inTurn } = writtenIn(netns);
  await inTurn(async () => {
    ports.clear();
    for (const { family, name } of [spoofTable, portTable]) {
      const to = new Transaction(family, name);
      to.deleteTable();
      await commit(to, netns);
    }
  });
}

function changePort(port: string, wanted: PortElements | undefined, netns: string | undefined): Promise<void> {
  const { ports, inTurn } = writtenIn(netns);
  return inTurn(async () => {
    const present = ports.get(port);
    const to = new Transaction(spoofTable.family, spoofTable.name);
    // First what goes: a network may take the place of one that lies in it.
    for (const name of setNames)
      to.deleteElements(identitySets[name], keysOf(port, missingIn(present?.[name], wanted?.[name])));
    for (const name of setNames)
      to.addElements(identitySets[name], keysOf(port, missingIn(wanted?.[name], present?.[name])));
    if (wanted === undefined) ports.delete(port);
    else ports.set(port, wanted);
    await commit(to, netns).catch(() => writeAll(ports, netns));
  });
}

async function writeAll(ports: Written["ports"], netns: string | undefined): Promise<void> {
  await commit(newPortTable(), netns);
  const to = newSpoofTable();
  for (const name of setNames)
    to.addElements(
      identitySets[name],
      [...ports].flatMap(([port, elements]) => keysOf(port, elements[name])),
    );
  await commit(to, netns);
}

async function isAllThere(ports: Written["ports"], netns: string | undefined): Promise<boolean> {
  for (const { table, count } of ruleCounts) if ((await listRules(table, netns)).length !== count) return false;
  for (const name of setNames) {
    const listed = await listElements(spoofTable, identitySets[name], netns);
    const present = new Set(listed?.map(textOfListed));
    for (const [port, elements] of ports)
      if (!elements[name].every((value) => present.has(textOf(port, value)))) return false;
  }
  return true;
}

function keysOf(port: string, values: readonly Value[]): readonly { readonly key: readonly Value[] }[] {
  return values.map((value) => ({ key: [port, value] }));
}

function missingIn(values: readonly Value[] = [], others: readonly Value[] = []): readonly Value[] {
  const known = new Set(others.map((value) => textOf("", value)));
  return values.filter((value) => !known.has(textOf("", value)));
}

function textOf(port: string, value: Value): string {
  return typeof value === "object" ? `${port} ${value.from} ${value.to}` : `${port} ${value}`;
}

function textOfListed({ key: [port, value], last }: ListedElement): string {
  return last === undefined ? `${port} ${value}` : `${port} ${value} ${last[1]}`;
}

const linkLocal6 = { from: "fe80::", to: "febf:ffff:ffff:ffff:ffff:ffff:ffff:ffff" };

function elementsOf({ mac, addresses, ipv6, allowed }: PortIdentity): PortElements {
  // A record on an interface may be damaged.
  const valid = [mac, ...allowed].filter((text) => parseAllowedAddress(text) !== undefined);
  const given = withoutNested(valid).flatMap((text) => parseAllowedAddress(text) ?? []);
  const macs = given.flatMap((one) => (one.kind === "mac" ? one.mac : []));
  const networks = (kind: "ipv4" | "ipv6") =>
    given.flatMap((one) => (one.kind === kind ? { from: one.from, to: one.to } : []));
  // As the kernel's listing has them, however they were written.
  const addresses6 = [...macs.map(linkLocalOfMac), ...ipv6].flatMap((text) => {
    const groups = ipv6Groups(text);
    return groups === undefined ? [] : formatIpv6Groups(groups);
  });
  return {
    macs: once(macs),
    addresses4: once(addresses.map(formatIpv4)),
    addresses6: once(addresses6),
    networks4: networks("ipv4"),
    networks6: networks("ipv6"),
    // Other containers could not use the addresses that a router offers.
    routers6: networks("ipv6").length > 0 ? [linkLocal6] : [],
  };
}

function once(values: readonly string[]): readonly string[] {
  return [...new Set(values)];
}

/** The kernel refuses intervals that overlap, so networks that lie in others are left out. */
function withoutNested(allowed: readonly string[]): readonly string[] {
  const contains = (outer: string, inner: string) => {
    const network = parseAllowedAddress(inner);
    if (network === undefined || network.kind === "mac") return false;
    return isAllowed([outer], network.from) && isAllowed([outer], network.to);
  };
  return allowed.reduce<readonly string[]>((kept, one) => {
    if (kept.some((other) => contains(other, one))) return kept;
    return [...kept.filter((other) => !contains(one, other)), one];
  }, []);
}

/** What containers sent in vain. */
export interface PortDrops {
  /** Frames since the table was made. */
  readonly spoofed: number;
  readonly stormed: number;
  /** Of each port that sent such frames within the last two minutes, the first one of each family. */
  readonly refused: readonly RefusedSender[];
}

export interface RefusedSender {
  readonly port: string;
  readonly mac: string;
  readonly address: string;
}

export async function readPortDrops(netns?: string): Promise<PortDrops> {
  const counters = await listCounters(spoofTable, netns);
  const packets = (name: string) => counters?.get(name)?.packets ?? 0;
  const refused: RefusedSender[] = [];
  for (const map of Object.values(refusedMaps))
    for (const { key, data } of (await listElements(spoofTable, map, netns)) ?? []) {
      const [mac, address] = data as readonly string[];
      refused.push({ port: String(key[0]), mac: String(mac), address: String(address) });
    }
  return { spoofed: packets("spoofed"), stormed: packets("stormed"), refused };
}
