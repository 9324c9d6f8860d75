/**
 * The interfaces that lead to other hosts: the addresses at which this host may be reached, and the MTUs of the default
 * routes and of the routes to given addresses.
 */

import { networkInterfaces } from "node:os";
import {
  familyOf,
  type Ip,
  ipFamilies,
  ipOf,
  isIp,
  lengthOf,
  linkLocalIpv6,
  type Prefix,
  parsePrefix,
  prefixContains,
} from "../../base/ip.ts";
import { isOverlayDevice } from "../devices/network-devices.ts";
import { linkSummaries } from "../kernel/watch.ts";
import { listAddresses } from "../netlink/address.ts";
import { getLink } from "../netlink/link.ts";
import { type ListedRoute, listRoutes, mainTable, routeTo } from "../netlink/route.ts";

export interface UnderlayDevice {
  readonly name: string;
  readonly index: number;
  readonly mtu: number;
  /** The interface is a VPN or another tunnel. */
  readonly isTunnel: boolean;
}

/** An address at which other hosts may reach this one. */
export interface UsableAddress {
  readonly address: Ip;
  readonly prefixLength: number;
  /** The name and the index of its interface. */
  readonly device: string;
  readonly index: number;
  /** The interface is a VPN or another tunnel, so a private address on it does not imply a cheap, local path. */
  readonly isTunnel: boolean;
}

/** The link kinds of tunnels. `tun` includes TAP devices. Modems (`ppp`, `wwan`, `rmnet` or no kind) do not count. */
const tunnelKinds =
  /^(wireguard|amneziawg|tun|ovpn(-dco)?|(ip6)?(gre|gretap|erspan)|ipip|ip6tnl|sit|vti6?|xfrm|vxlan|geneve|bareudp)$/;

/** Whether the interface belongs to a VPN or another tunnel. */
export const isTunnelLink = ({ kind }: { readonly kind: string }): boolean => tunnelKinds.test(kind);

/**
 * Matches the interfaces of container runtimes and CNI plugins. It uses their names, because real uplinks can have the
 * same link kinds.
 */
const containerDevices = new RegExp(
  `^(${[
    "docker(\\d+|_gwbridge)|br-[0-9a-f]{12}|(cni-)?podman\\d+|nerdctl\\d+|(lxc|lxd|incus)br\\d+",
    "cni\\d+|cbr\\d+|kube-.+|nodelocaldns|flannel.+|cilium_.+|antrea-.+|ovn-k8s-.+",
    "cali[0-9a-f]{11}|.+\\.cali(co)?|tunl0|veth[0-9a-f]{7,8}",
  ].join("|")})$`,
);

const linkLocalIpv4 = "169.254.0.0/16" as Prefix;

/** Whether the interface is loopback, one of ours, or leads only to containers. */
export const isInternalDevice = (name: string): boolean =>
  name === "lo" || isOverlayDevice(name) || containerDevices.test(name);

const isLinkLocal = (address: string) =>
  [linkLocalIpv4, linkLocalIpv6].some((prefix) => prefixContains(prefix, address));

/**
 * Returns the addresses at which other hosts may reach this host, on all interfaces that are up, best first. The
 * interfaces of default routes come first, by metric, and tunnels come last. On each interface, IPv4 comes first and
 * temporary IPv6 addresses come last.
 * @throws HOST_NETLINK_REFUSED
 */
export async function usableAddresses(netns?: string): Promise<readonly UsableAddress[]> {
  const [listed, defaults] = await Promise.all([listAddresses(undefined, netns), defaultRoutes(netns)]);
  const links = new Map(Array.from((await linkSummaries(netns)).values(), (link) => [link.name, link]));
  const uplinks = defaults.flatMap(({ nextHops }) => nextHops.map(({ device }) => device));
  const ranked = listed.flatMap(({ device, address: text, isLocal, isPreferred, isTemporary }) => {
    const link = links.get(device);
    const prefix = parsePrefix(text);
    if (!link?.isUp || !link.hasCarrier || isInternalDevice(device)) return [];
    if (prefix === undefined || isLocal || !isPreferred || isLinkLocal(ipOf(prefix))) return [];
    const { index } = link;
    const isTunnel = isTunnelLink(link);
    const uplink = uplinks.includes(device) ? uplinks.indexOf(device) : uplinks.length;
    // Ranks are compared element by element, and the lower value wins.
    const rank = [isTunnel ? 1 : 0, uplink, index, familyOf(prefix) === "IPv6" ? 1 : 0, isTemporary ? 1 : 0];
    return { rank, usable: { address: ipOf(prefix), prefixLength: lengthOf(prefix), device, index, isTunnel } };
  });
  return ranked
    .toSorted((a, b) => a.rank.map((value, at) => value - (b.rank[at] as number)).find(Boolean) ?? 0)
    .map(({ usable }) => usable);
}

/** A synchronous approximation of `usableAddresses`. The addresses are unranked, and include deprecated ones. */
export function possibleUnderlayAddresses(): readonly string[] {
  return Object.entries(networkInterfaces())
    .filter(([name]) => !isInternalDevice(name) && !name.startsWith("virbr"))
    .flatMap(([, rows = []]) => rows.map(({ address }) => address))
    .filter((address) => !isLinkLocal(address));
}

/** Lists the default routes of the main table: IPv4 first, and within each family by ascending metric. */
async function defaultRoutes(netns?: string): Promise<readonly ListedRoute[]> {
  const byFamily = await Promise.all(
    ipFamilies.map((family) => listRoutes({ family, table: mainTable, prefixLength: 0 }, netns)),
  );
  return byFamily.flatMap((routes) => routes.toSorted((a, b) => (a.metric ?? 0) - (b.metric ?? 0)));
}

/** The addresses of all interfaces that are up. */
export function ownAddresses(): readonly string[] {
  return Object.values(networkInterfaces()).flatMap((rows) => (rows ?? []).map(({ address }) => address));
}

/** Whether `address` is one of this host's own addresses on the mesh. */
export function isOwnOverlayAddress(address: string): boolean {
  return Object.entries(networkInterfaces()).some(
    ([name, rows = []]) => isOverlayDevice(name) && rows.some((row) => row.address === address),
  );
}

/** The most addresses whose routes are looked up. Further hosts are assumed to be behind the same interfaces. */
const addressesMax = 32;

/**
 * Returns the interfaces of the default routes and of the routes to `addresses`. It skips invalid addresses, and
 * addresses that have no route outside the overlay.
 */
export async function underlayDevices(addresses: readonly string[]): Promise<readonly UnderlayDevice[]> {
  const asked = addresses.slice(0, addressesMax).filter(isIp);
  const routes = [...(await defaultRoutes()), ...(await Promise.all(asked.map((address) => routeTo(address))))];
  const names = new Set(
    routes.flatMap((route) => route?.device ?? []).filter((name) => name !== "lo" && !isOverlayDevice(name)),
  );
  const links = await Promise.all([...names].map((name) => getLink(name)));
  return links
    .filter((link) => link !== undefined)
    .map((link) => ({ name: link.name, index: link.index, mtu: link.mtu, isTunnel: isTunnelLink(link) }))
    .toSorted((a, b) => a.index - b.index);
}
