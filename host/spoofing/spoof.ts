/**
 * Anti-spoofing. A container may send only IPv4, ARP and IPv6, and only from its own MAC and addresses: those that it
 * was given, the IPv6 link-local address of its MAC, and any that it was additionally allowed (allowed-address.ts).
 * Duplicate address detection and DHCP requests may have no source address. A container also receives no unicast for
 * other addresses. The rules are in spoof-rules.ts, and form the section `spoofing` of the shared tables. They also
 * allow only listed IP options and extension headers (header-rules.ts).
 *
 * Storm protection starts here: broadcast and multicast frames of one port beyond 10,000 a second (bursts of 20,000)
 * are dropped before they can fill the TAP device's queue, which all containers share. The datapath's packet thread
 * limits the total of all containers on a host.
 *
 * A port in hairpin mode gets back the frames that it sends to itself, and also its own broadcasts and its frames for
 * unknown MACs. The flooded copies are dropped (chain `received`), because a container's stack would take them for
 * another host's frames. Duplicate address detection without RFC 7527 would then fail, and multicast would arrive
 * twice.
 *
 * Each port is also an interface of the host, with an IP stack. That stack gets the frames for the reserved MACs that
 * no bridge forwards (IEEE 802.1Q, 8.6.3), some before any hook of the family `bridge`. It gets all frames if the
 * bridge is deleted. The rules of the family `inet` drop packets whose input interface is a port. Normally bridged
 * packets are not affected, because their input interface is the bridge.
 */

import { type Cidr, cidrSize, formatIpv4, networkOf, parseAddressWithPrefix } from "../../base/address.ts";
import { familyOf, type IpFamily, parseIp } from "../../base/ip.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Attachment, EgressInterface } from "../containers/attachment.ts";
import { kernelOf } from "../kernel/reconciler.ts";
import { listElements } from "../nftables/listing.ts";
import type { Element, Value } from "../nftables/rules.ts";
import { isAllowed, parseAllowedAddress } from "./allowed-address.ts";
import type { EgressPorts } from "./egress-rules.ts";
import type { Sources } from "./source-rules.ts";
import { type identitySets, refusedMaps, spoofTable, spoofTables } from "./spoof-rules.ts";

/** The source addresses that a port may use. */
export interface PortIdentity {
  readonly mac: string;
  readonly addresses: readonly Cidr[];
  /** The IPv6 addresses, without prefix lengths. */
  readonly ipv6: readonly string[];
  /** Additional allowed MACs, IP addresses and networks, in the format of `parseAllowedAddress`. */
  readonly allowed: readonly string[];
}

/** The elements that each set has for one port. */
type PortElements = Readonly<Record<keyof typeof identitySets, readonly Element[]>>;

const portsByNetns = new Map<string, Map<string, PortElements>>();
const egressPortsByNetns = new Map<string, EgressPorts>();
const sourcesByNetns = new Map<string, Sources>();
const elementsByEgressInterface = new WeakMap<EgressInterface, PortElements>();
let countsDnsShares = false;

function portsIn(netns = ""): Map<string, PortElements> {
  return getOrCreate(portsByNetns, netns, () => new Map<string, PortElements>());
}

/** Replaces all allowed ports with these. The router calls it when it starts. @throws HOST_NFTABLES_REFUSED */
export function restorePorts(
  identities: ReadonlyMap<string, PortIdentity>,
  netns?: string,
  egressInterfaces: readonly EgressInterface[] = [],
): Promise<void> {
  egressPortsByNetns.set(netns ?? "", { ours: egressInterfaces, foreign: [] });
  const ports = portsIn(netns);
  ports.clear();
  for (const [port, identity] of identities) ports.set(port, elementsOf(port, identity));
  return declare(netns);
}

/** Lets the port send from exactly this MAC and these addresses. @throws HOST_NFTABLES_REFUSED */
export function allowPort(port: string, identity: PortIdentity, netns?: string): Promise<void> {
  portsIn(netns).set(port, elementsOf(port, identity));
  return declare(netns);
}

/**
 * Removes the ports from the anti-spoofing sets, so that all their frames are dropped.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function forgetPorts(ports: readonly string[], netns?: string): Promise<void> {
  const known = ports.filter((port) => portsIn(netns).delete(port));
  if (known.length > 0) await declare(netns);
}

/**
 * Updates the rules for the ports of Docker's bridge docker_gwbridge. An egress interface without addresses is blocked.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function guardEgressPorts(ports: EgressPorts): Promise<void> {
  egressPortsByNetns.set("", ports);
  await declare(undefined);
  await kernelOf().gate.update(ports.ours.flatMap(({ port, addresses }) => (addresses.length > 0 ? port : [])));
}

/**
 * Sets the address lists against which the sources of packets from the mesh are checked.
 * @throws HOST_NFTABLES_REFUSED
 */
export function guardSources(sources: Sources, netns?: string): Promise<void> {
  sourcesByNetns.set(netns ?? "", sources);
  return declare(netns);
}

/**
 * Enables the rules that send DNS queries above a client's fair share to a separate socket. They need conntrack zones.
 * @throws HOST_NFTABLES_REFUSED
 */
export function countDnsShares(): Promise<void> {
  countsDnsShares = true;
  return declare(undefined);
}

/**
 * Returns the attachments' egress interfaces without duplicates; a container's attachments share the same interface.
 * An interface that is not in the phase `open` is returned without addresses, so that it stays blocked.
 */
export function egressInterfacesOf(attached: readonly Attachment[]): readonly EgressInterface[] {
  const all = attached.flatMap(({ egressInterface }) => egressInterface ?? []);
  return [...Map.groupBy(all, ({ port }) => port).values()].map(
    (same) => same.find(({ phase }) => phase === "open") ?? { ...(same[0] as EgressInterface), addresses: [] },
  );
}

/** Whether the port is in the anti-spoofing sets, and so may send from its own addresses. */
export function isPortAllowed(port: string, netns?: string): boolean {
  return portsIn(netns).has(port);
}

function declare(netns: string | undefined): Promise<void> {
  const egressPorts = egressPortsByNetns.get(netns ?? "") ?? { ours: [], foreign: [] };
  const open = egressPorts.ours.filter(({ addresses }) => addresses.length > 0);
  const ports = [...portsIn(netns).values(), ...open.map(elementsOfEgressInterface)];
  const tables = spoofTables(
    (set) => ports.flatMap((port) => port[set]),
    egressPorts,
    sourcesByNetns.get(netns ?? ""),
    countsDnsShares,
  );
  return kernelOf(netns).set("anti-spoofing", { protection: "the anti-spoofing rules", tables });
}

function elementsOfEgressInterface(egressInterface: EgressInterface): PortElements {
  const { port, mac, addresses } = egressInterface;
  const ipv6 = addresses.filter((address) => familyOf(address) === "IPv6");
  const ipv4 = addresses.flatMap((address) => parseAddressWithPrefix(`${address}/32`) ?? []);
  return getOrCreate(elementsByEgressInterface, egressInterface, () =>
    elementsOf(port, { mac, addresses: ipv4, ipv6, allowed: [] }),
  );
}

const linkLocal6 = { from: "fe80::", to: "febf:ffff:ffff:ffff:ffff:ffff:ffff:ffff" };

function elementsOf(port: string, { mac, addresses, ipv6, allowed }: PortIdentity): PortElements {
  // Skip invalid entries, because a row of the endpoint table may be damaged.
  const valid = [mac, ...allowed].filter((text) => parseAllowedAddress(text) !== undefined);
  const given = withoutNested(valid).flatMap((text) => parseAllowedAddress(text) ?? []);
  const macs = given.flatMap((entry) => (entry.kind === "mac" ? entry.mac : []));
  const networks = (kind: IpFamily) =>
    given.flatMap((entry) => (entry.kind === kind ? { from: entry.from, to: entry.to } : []));
  // Normalize the addresses, so that two spellings of the same address do not become two elements.
  const addresses6 = [...macs.map(linkLocalOfMac), ...ipv6].flatMap((text) => parseIp(text) ?? []);
  const ofPort = (values: readonly Value[]) => values.map((value) => ({ key: [port, value] }));
  return {
    macs: ofPort(macs),
    senders4: macs.includes(mac) ? addresses.map(({ address }) => ({ key: [port, mac, formatIpv4(address)] })) : [],
    addresses4: ofPort(addresses.map(({ address }) => formatIpv4(address))),
    broadcasts4: ofPort(addresses.map((cidr) => formatIpv4(networkOf(cidr) + cidrSize(cidr.prefixLength) - 1))),
    floating4: networks("IPv4").length > 0 ? [{ key: port }] : [],
    addresses6: ofPort(addresses6),
    networks4: ofPort(networks("IPv4")),
    networks6: ofPort(networks("IPv6")),
    // Only a port with allowed IPv6 networks gets router advertisements. Others could not use the offered addresses.
    routers6: ofPort(networks("IPv6").length > 0 ? [linkLocal6] : []),
  };
}

/**
 * Removes the networks that lie within other networks of the list, because the kernel refuses overlapping intervals.
 */
function withoutNested(allowed: readonly string[]): readonly string[] {
  const contains = (outer: string, inner: string) => {
    const network = parseAllowedAddress(inner);
    if (network === undefined || network.kind === "mac") return false;
    return isAllowed([outer], network.from) && isAllowed([outer], network.to);
  };
  let kept: readonly string[] = [];
  for (const candidate of allowed) {
    if (kept.some((earlier) => contains(earlier, candidate))) continue;
    kept = [...kept.filter((earlier) => !contains(candidate, earlier)), candidate];
  }
  return kept;
}

export interface RefusedSender {
  readonly port: string;
  readonly mac: string;
  readonly address: string;
}

/** Lists the ports that sent from a wrong address in the last two minutes, with the first such frame per IP family. */
export async function readRefusedSenders(netns?: string): Promise<readonly RefusedSender[]> {
  const refused: RefusedSender[] = [];
  for (const map of Object.values(refusedMaps))
    for (const { key, data } of (await listElements(spoofTable, map, netns)) ?? []) {
      const [mac, address] = data as readonly string[];
      refused.push({ port: String(key[0]), mac: String(mac), address: String(address) });
    }
  return refused;
}
