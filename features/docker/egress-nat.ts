/**
 * The state inside a container that shows its mesh address on Docker's egress interface, and translates between the two
 * addresses (features/docker/README.md#one-address). Pure.
 */
import {
  familyOf,
  type Ip,
  type IpFamily,
  ipFamilies,
  ipOf,
  lengthOf,
  linkLocalIpv6,
  masked,
  type Prefix,
  prefixContains,
  prefixOf,
} from "../../base/ip.ts";
import { egressNatTable } from "../../host/devices/network-devices.ts";
import { chainsFrom, type KernelState, type TableSpec } from "../../host/kernel/state.ts";
import type { InterfaceAddress } from "../../host/netlink/address.ts";
import { localTable, mainTable, type Route } from "../../host/netlink/route.ts";
import { accept, drop, match, type Rule, translateSource, translateTo } from "../../host/nftables/rules.ts";

/** The current addresses and routes in a container's network namespace. */
export interface Addressing {
  readonly addresses: readonly InterfaceAddress[];
  /** The IPv4 routes of the main table, and those that weave has added to the local table. */
  readonly routes: readonly Route[];
}

/** A container's interface on docker_gwbridge. */
export interface EgressLink {
  readonly device: string;
  readonly index: number;
  /** The addresses that Docker gave the interface, with their prefix lengths: IPv4 first, and perhaps IPv6. */
  readonly own: readonly Prefix[];
  /** The mesh addresses that the interface has now. */
  readonly copies: readonly InterfaceAddress[];
}

/** An address that Docker gave the egress interface, and the container's mesh address of the same family. */
interface Pair {
  readonly own: Prefix;
  readonly mesh: InterfaceAddress;
}

const headerOf = { IPv4: "ip", IPv6: "ip6" } as const;
const hooks = {
  arriving: { type: "nat", hook: "prerouting", priority: -102 },
  // A connection gets source NAT only once. So run before any masquerading in the container, which would choose the
  // mesh address.
  leaving: { type: "nat", hook: "postrouting", priority: 98 },
  untranslated: { type: "filter", hook: "postrouting", priority: 101 },
} as const;

const isSingle = (address: string) => address === prefixOf(ipOf(address) as Ip);

/** Whether an egress interface depends on the NAT. The route that shows this disappears with the interface. */
export function hasHiddenAddress({ routes }: Addressing): boolean {
  return routes.some(({ table }) => table === localTable);
}

/**
 * Reads an egress interface's addresses, whether they are hidden or not. So the router stores nothing, and can finish
 * a change that was interrupted at any point. Returns undefined if Docker has not given the interface an address yet.
 */
export function egressLinkIn({ addresses, routes }: Addressing, device: string, index: number): EgressLink | undefined {
  const global = addresses.filter((address) => address.device === device && !address.isLocal);
  const shown = (family: IpFamily) =>
    global.findLast(({ address }) => familyOf(address) === family && !isSingle(address))?.address as Prefix | undefined;
  const onLink = routes.filter((route) => route.device === device && route.gateway === undefined);
  const hidden = onLink.find(({ table }) => table === localTable)?.destination;
  const subnet = onLink.find(
    ({ table, destination }) => table === mainTable && hidden && prefixContains(destination as Prefix, ipOf(hidden)),
  );
  const ipv4 =
    shown("IPv4") ?? (hidden && subnet && prefixOf(ipOf(hidden) as Ip, lengthOf(subnet.destination as Prefix)));
  if (!ipv4) return undefined;
  const ipv6 = shown("IPv6");
  return {
    device,
    index,
    own: ipv6 ? [ipv4, ipv6] : [ipv4],
    copies: global.filter(({ address }) => isSingle(address)),
  };
}

/** Removes the rules. */
export const withoutNat: KernelState = { tables: tablesOf(undefined) };

/** Gives the interface the addresses that Docker gave it, and no others. It leaves the rules as they are. */
export function dockersAddresses({ device, own, copies }: EgressLink): KernelState {
  return { claims: { addresses: copies }, addresses: own.map((address) => ({ device, address, isDeprecated: false })) };
}

/**
 * Returns the state that hides the interface's own addresses behind `mesh`, and a fallback for kernels without
 * CONFIG_NFT_SOCKET. The reconciler writes the rules first, and removes Docker's IPv4 address last.
 * @param mesh the addresses of the container's interface on the mesh
 * @param options.renewsOriginal keeps multicast on that interface; see `InterfaceAddress.original`
 */
export function hiddenBehind(
  link: EgressLink,
  mesh: readonly InterfaceAddress[],
  { renewsOriginal }: { readonly renewsOriginal: boolean },
): readonly KernelState[] {
  const { device, own, copies } = link;
  const pairs = own.flatMap((address) => {
    const partner = mesh.find((candidate) => familyOf(candidate.address) === familyOf(address));
    return partner === undefined ? [] : { own: address, mesh: partner };
  });
  const ipv4 = own[0] as Prefix;
  const routing: KernelState = {
    claims: { addresses: [...copies, { device, address: ipv4 }] },
    sysctls: sysctlsOf(device),
    addresses: [
      ...pairs.map(({ mesh: original }) => ({
        device,
        address: prefixOf(ipOf(original.address) as Ip),
        ...(renewsOriginal && { original }),
      })),
      // The kernel answers neighbour solicitations only for an interface's addresses, so the IPv6 address must stay.
      // It is never chosen as a source while it is deprecated (RFC 6724, 5, rule 3).
      ...own.slice(1).map((address) => ({ device, address, isDeprecated: pairs.length > 1 })),
    ],
    // These replace the kernel's routes, which would disappear with the address. With the first, the kernel still
    // answers ARP for that address, and sockets that are bound to it keep working.
    routes: [
      { table: localTable, type: "local", destination: prefixOf(ipOf(ipv4)), device },
      { table: mainTable, destination: masked(ipv4), device },
    ],
  };
  return [true, false].map((checksSockets) => ({ ...routing, tables: tablesOf(natTable(link, pairs, checksSockets)) }));
}

function sysctlsOf(device: string): Readonly<Record<string, string>> {
  // A namespace inherits the host's settings, and the stricter ones for ARP accept only an interface's addresses.
  const arp = ["all", device].flatMap((name) =>
    ["arp_ignore", "arp_announce"].map((setting) => [`net/ipv4/conf/${name}/${setting}`, "0"]),
  );
  return {
    ...Object.fromEntries(arp),
    // The kernel would send its periodic probes of the gateway from the mesh address, which the host drops as forged.
    // Without probes it sends an ordinary request instead, from the source address of the translated packet.
    [`net/ipv4/neigh/${device}/ucast_solicit`]: "0",
    [`net/ipv4/neigh/${device}/mcast_resolicit`]: "0",
    // A segment that conntrack takes to be outside the window would skip the NAT, and be answered with a reset.
    "net/netfilter/nf_conntrack_tcp_be_liberal": "1",
  };
}

/** Returns `wanted`, and the removal of the table in any other family. */
function tablesOf(wanted: TableSpec | undefined): readonly TableSpec[] {
  return (["ip", "inet"] as const).map((family) =>
    family === wanted?.family ? wanted : { family, name: egressNatTable, chains: [] },
  );
}

/** The rules match the interface's index, because Docker gives the name of a removed interface to the next one. */
function natTable({ index }: EgressLink, pairs: readonly Pair[], checksSockets: boolean): TableSpec {
  const arriving: Rule[] = [];
  const leaving: Rule[] = [];
  const untranslated: Rule[] = [];
  const isLeaving = match("meta oif", "==", index);
  for (const pair of pairs) {
    const [own, mesh] = [ipOf(pair.own), ipOf(pair.mesh.address)];
    const header = headerOf[familyOf(own)];
    const toOwn = [match("meta iif", "==", index), match(`${header} daddr`, "==", own)];
    // A program may have bound Docker's address before it was hidden.
    if (checksSockets) arriving.push([...toOwn, match("socket wildcard", "==", 0), accept]);
    arriving.push([...toOwn, translateTo(mesh)]);
    const isGlobal = header === "ip" ? [] : [match("ip6 saddr", "!=", linkLocalIpv6)];
    leaving.push([isLeaving, ...isGlobal, translateSource(own)]);
    // NAT skips a packet that belongs to no connection, such as a late FIN. The host would count it as forged.
    const isInvalid = match("ct state", "==", "invalid");
    untranslated.push([isLeaving, isInvalid, match(`${header} saddr`, "==", mesh), drop("forged_source")]);
  }
  // A table of the family `inet` switches on connection tracking for IPv6, so use one only if IPv6 is translated.
  const family = pairs.length === ipFamilies.length ? "inet" : "ip";
  return { family, name: egressNatTable, chains: chainsFrom({ arriving, leaving, untranslated }, hooks) };
}
