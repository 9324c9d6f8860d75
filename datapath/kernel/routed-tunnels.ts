/**
 * The tunnels of a routed mesh, for peers that no plain route reaches: one IPIP device (RFC 2003) and one VXLAN
 * device (RFC 7348). Each serves all peers; a route's next hop is the underlay address of the peer.
 *
 * nftables rules (the guard) let tunnel traffic pass only with agreed peers. The rules for the inner packets are in
 * routed-rules.ts. The rules for the outer packets are here, because they cover only the tunnels that this host has.
 * Install them before a device comes up. All functions are idempotent.
 */

import { isDeepStrictEqual } from "node:util";
import { type Cidr, formatCidr } from "../../base/address.ts";
import { tunnelDevices } from "../../host/devices/network-devices.ts";
import { switchOffIpv6 } from "../../host/devices/sysctl.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import { type ChainSpec, stageChains } from "../../host/kernel/state.ts";
import { addLink, deleteLink, getLink, getLinkOfKind, type Link, listLinks, setLink } from "../../host/netlink/link.ts";
import type { LinkOptions } from "../../host/netlink/link-options.ts";
import { accept, drop, goto, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";
import { overlayVni, vxlanOptions } from "./fast-path.ts";
import { isMasqueraded } from "./fast-path-rules.ts";
import { agreed } from "./routed-rules.ts";
import type { KernelSettings } from "./settings.ts";

/** The tunnel types in order of preference: IPIP adds 20 bytes to a packet, and VXLAN 50. */
export const tunnels = ["ipip", "vxlan"] as const;
export type Tunnel = (typeof tunnels)[number];

/** IP protocol numbers of the outer packets. */
export const tunnelProtocols = { ipip: 4, vxlan: 17 } as const;

/**
 * Returns the chains that let outer packets of the `present` tunnels pass only between this host and the peers that
 * agreed on that tunnel. `port` is the UDP port of VXLAN.
 */
export function tunnelChains(present: readonly Tunnel[], range: Cidr, port: number): readonly ChainSpec[] {
  if (present.length === 0) return [];
  const selected = {
    ipip: [match("meta l4proto", "==", tunnelProtocols.ipip)],
    vxlan: [match("th dport", "==", port), match("meta l4proto", "==", "udp")],
  };
  const ofTunnels = (...rest: Rule) =>
    present.map((tunnel) => [match("meta nfproto", "==", "ipv4"), ...selected[tunnel], ...rest]);
  const isPeer = (end: "ip saddr" | "ip daddr", { name }: NamedSet) => match([end, "meta l4proto"], "==", set(name));
  const refused = drop("stranger");
  return [
    {
      name: "tunnel_senders",
      rules: [
        // Refuse tunnel packets whose outer destination is in the mesh's range. Containers can reach the host at those
        // addresses, and some containers may use any source address, so they could pose as a peer.
        [match("ip daddr", "==", formatCidr(range)), refused],
        [isPeer("ip saddr", agreed.tunnelPeers), accept],
        [isPeer("ip saddr", agreed.formerTunnelPeers), accept],
        [refused],
      ],
    },
    ...stageChains({
      // Check the reverse path, because a container in another network of this host can forge a peer's address. Before
      // Linux 5.19 only the hook `prerouting` can make this check.
      source_check: ofTunnels(match("fib saddr . iif oif", "==", 0), match("fib daddr type", "==", "local"), refused),
      input_tunnels: ofTunnels(goto("tunnel_senders")),
      output_tunnels: [
        // Drop tunnel packets from sockets of users other than root, since any user could forge VXLAN over UDP.
        // Legitimate packets pass: forwarded packets have no socket, and the router's probes belong to root.
        ...ofTunnels(match("meta skuid", "!=", 0), drop("unconsented")),
        ...ofTunnels(isPeer("ip daddr", agreed.tunnelPeers), accept),
        ...ofTunnels(drop("unconsented")),
      ],
      // Drop masqueraded tunnel packets: Docker gives its containers' packets the host's address, which peers trust.
      after_snat: ofTunnels().map((rule) => [...rule, ...isMasqueraded, drop("unconsented")]),
    }),
  ];
}

/** Returns the guard's chains for the tunnel devices that exist on the host now. */
export async function presentTunnelChains(range: Cidr, netns?: string): Promise<readonly ChainSpec[]> {
  const links = await Promise.all(tunnels.map((tunnel) => getLink(tunnelDevices[tunnel], netns)));
  const present = tunnels.filter((tunnel, at) => links[at]?.kind === tunnel);
  return tunnelChains(present, range, Number(links[tunnels.indexOf("vxlan")]?.options.IFLA_VXLAN_PORT ?? 0));
}

export interface IpipDevices {
  /** The local underlay address of weave's IPIP device. Undefined if the device does not exist. */
  readonly local: string | undefined;
  /** The name of another program's IPIP device that is up, if there is one. Our guard would drop its packets. */
  readonly foreign: string | undefined;
}

export async function findIpipDevices(): Promise<IpipDevices> {
  const links = await listLinks("ipip");
  const isOurs = ({ name }: Link) => name === tunnelDevices.ipip;
  return {
    local: links.find(isOurs)?.options.IFLA_IPTUN_LOCAL as string | undefined,
    foreign: links.find((link) => !isOurs(link) && link.isUp)?.name,
  };
}

/**
 * Creates a tunnel device, or replaces one with other settings. `local` is this host's underlay address. An IPIP device
 * needs a local address, because the kernel allows only one IPIP device without addresses, and that is its own `tunl0`.
 * @throws HOST_INTERFACE_TAKEN; HOST_NETLINK_REFUSED if the kernel lacks the device or the UDP port is taken
 */
export async function ensureTunnel(
  kernel: Kernel,
  tunnel: Tunnel,
  settings: KernelSettings,
  local: string | undefined,
): Promise<void> {
  const { mac, mtu, tunnelPort } = settings;
  const name = tunnelDevices[tunnel];
  const options: LinkOptions =
    tunnel === "ipip"
      ? { IFLA_IPTUN_LOCAL: local ?? "", IFLA_IPTUN_PMTUDISC: 1, IFLA_IPTUN_TTL: 64 }
      : vxlanOptions(overlayVni, tunnelPort);
  const hasOptions = (link: Link) => isDeepStrictEqual(link.options, { ...link.options, ...options });
  const found = await getLinkOfKind(name, tunnel, "a tunnel");
  const isRight =
    found !== undefined && hasOptions(found) && found.mtu === mtu && (tunnel === "ipip" || found.mac === mac);
  if (!isRight) {
    if (found !== undefined) await deleteLink(name);
    await addLink(name, { kind: tunnel, mtu, options, ...(tunnel === "vxlan" && { mac }) });
  }
  await switchOffIpv6([name]);
  await kernel.sysctls.write(forwardingOn(name));
  if (!isRight || !found.isUp) await setLink(name, { isUp: true });
}

/**
 * Returns the sysctls that enable forwarding on a device, independently of `net.ipv4.ip_forward`.
 * The reverse-path filter is loose (RFC 3704), because a peer may briefly use another path.
 */
export function forwardingOn(device: string): Readonly<Record<string, string>> {
  return { [`net/ipv4/conf/${device}/forwarding`]: "1", [`net/ipv4/conf/${device}/rp_filter`]: "2" };
}
