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
import type { Attachment, EgressInterface } from "../containers/attachment.ts";
import type { Kernel } from "../kernel/state.ts";
import { listElements } from "../nftables/listing.ts";
import type { Element, Value } from "../nftables/rules.ts";
import { isAllowed, parseAllowedAddress } from "./allowed-address.ts";
import type { GuardedEgressPorts } from "./egress-rules.ts";
import type { SourceLists } from "./source-rules.ts";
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

const elementsByEgressInterface = new WeakMap<EgressInterface, PortElements>();

/**
 * The anti-spoofing rules of one host. Several features contribute to them, and each change declares the whole section
 * again. The methods that change something resolve when the rules are in force, and throw what `Kernel.set` throws.
 */
export class AntiSpoofing {
  /** The host's network namespace, as in `Kernel.netns`. */
  readonly netns: string | undefined;
  readonly #kernel: Pick<Kernel, "set" | "gate">;
  readonly #ports = new Map<string, PortElements>();
  #egressPorts: GuardedEgressPorts = { ours: [], foreign: [] };
  #sources: SourceLists | undefined;
  #countsDnsShares = false;

  constructor(kernel: Pick<Kernel, "netns" | "set" | "gate">) {
    this.netns = kernel.netns;
    this.#kernel = kernel;
  }

  /** Replaces all allowed ports with these. The router calls it when it starts. */
  restorePorts(
    identities: ReadonlyMap<string, PortIdentity>,
    egressInterfaces: readonly EgressInterface[] = [],
  ): Promise<void> {
    this.#egressPorts = { ours: egressInterfaces, foreign: [] };
    this.#ports.clear();
    for (const [port, identity] of identities) this.#ports.set(port, elementsOf(port, identity));
    return this.#declare();
  }

  /** Lets the port send from exactly this MAC and these addresses. */
  allowPort(port: string, identity: PortIdentity): Promise<void> {
    this.#ports.set(port, elementsOf(port, identity));
    return this.#declare();
  }

  /** Removes the ports from the anti-spoofing sets, so that all their frames are dropped. */
  async forgetPorts(ports: readonly string[]): Promise<void> {
    const known = ports.filter((port) => this.#ports.delete(port));
    if (known.length > 0) await this.#declare();
  }

  /** Whether the port is in the anti-spoofing sets, and so may send from its own addresses. */
  isPortAllowed(port: string): boolean {
    return this.#ports.has(port);
  }

  /** Updates the rules for the ports of Docker's docker_gwbridge. An egress interface without addresses is blocked. */
  async guardEgressPorts(ports: GuardedEgressPorts): Promise<void> {
    this.#egressPorts = ports;
    await this.#declare();
    await this.#kernel.gate.update(ports.ours.flatMap(({ port, addresses }) => (addresses.length > 0 ? port : [])));
  }

  /** Sets the address lists against which the sources of packets from the mesh are checked. */
  guardSources(sources: SourceLists): Promise<void> {
    this.#sources = sources;
    return this.#declare();
  }

  /** Enables the rules that send DNS queries above a client's fair share to a separate socket. Needs conntrack zones. */
  countDnsShares(): Promise<void> {
    this.#countsDnsShares = true;
    return this.#declare();
  }

  #declare(): Promise<void> {
    const open = this.#egressPorts.ours.filter(({ addresses }) => addresses.length > 0);
    const ports = [...this.#ports.values(), ...open.map(elementsOfEgressInterface)];
    const tables = spoofTables(
      (set) => ports.flatMap((port) => port[set]),
      this.#egressPorts,
      this.#sources,
      this.#countsDnsShares,
    );
    return this.#kernel.set("anti-spoofing", { protection: "the anti-spoofing rules", tables });
  }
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

function elementsOfEgressInterface(egressInterface: EgressInterface): PortElements {
  const { port, mac, addresses } = egressInterface;
  const ipv6 = addresses.filter((address) => familyOf(address) === "IPv6");
  const ipv4 = addresses.flatMap((address) => parseAddressWithPrefix(`${address}/32`) ?? []);
  return elementsByEgressInterface.getOrInsertComputed(egressInterface, () =>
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
