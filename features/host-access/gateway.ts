/**
 * Gives the host addresses on the bridge. With them the host reaches containers, containers reach the host, and the
 * host can be their gateway to other networks. There are two kinds of source NAT, whose rules are replaced in one
 * transaction:
 *
 *   leaving    packets from these subnets that leave the mesh get the address of the outgoing interface
 *   entering   packets from outside to these subnets get the bridge's address, so that replies come back
 *              through this host, whatever routes the container has
 *
 * Traffic within the mesh is never translated, also where it is routed and not switched.
 */

import { formatCidr } from "../../base/address.ts";
import { familyOf } from "../../base/ip.ts";
import { carriesIpv6, readSysctl } from "../../host/devices/sysctl.ts";
import { type KernelState, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import type { InterfaceAddress } from "../../host/netlink/address.ts";
import { getLink, setLink } from "../../host/netlink/link.ts";
import { isFromProgram, masquerade, match, type Rule } from "../../host/nftables/rules.ts";
import type { DualAddress } from "../containers/dual-address.ts";

export interface SourceNat {
  /** The address range of the whole mesh. */
  readonly range: DualAddress;
  readonly leaving: readonly DualAddress[];
  readonly entering: readonly DualAddress[];
  /**
   * Whether the host is a Kubernetes node. Then its own connections to Services are also masqueraded when they enter
   * the mesh.
   */
  readonly isNode: boolean;
}

const table = sectionOf("inet", "gateway");

/**
 * Returns the kernel state that adds these addresses to bridges. The bridges in `gateways` forward IPv4, and ingress.ts
 * lets the host's other interfaces forward the replies. Only a Kubernetes node forwards between all its interfaces,
 * because kube-proxy needs that. IPv6 forwarding is left to the host's administrator, because it makes the host ignore
 * the router advertisements of its own network (accept_ra).
 */
export function gatewayState(
  addresses: readonly InterfaceAddress[],
  gateways: readonly string[] = [],
  isNode = false,
): KernelState {
  const sysctls: Record<string, string> = {};
  for (const bridge of gateways) sysctls[isNode ? "net/ipv4/ip_forward" : `net/ipv4/conf/${bridge}/forwarding`] = "1";
  for (const { device, address } of addresses) {
    sysctls[`net/ipv4/conf/${device}/arp_notify`] = "1";
    // A host that disables IPv6 on new interfaces would otherwise refuse the address.
    if (familyOf(address) === "IPv6") sysctls[`net/ipv6/conf/${device}/disable_ipv6`] = "0";
  }
  return { sysctls, addresses };
}

/**
 * Announces the bridge's addresses to its neighbours, because another host may have had them before. Setting the MAC,
 * even to the same value, makes the kernel send the announcement.
 */
export async function announceAddresses(bridge: string): Promise<void> {
  const link = await getLink(bridge);
  if (link !== undefined) await setLink(bridge, { mac: link.mac });
}

/** Whether containers may be given this host as their default gateway in IPv6. */
export async function forwardsIpv6(mtu: number): Promise<boolean> {
  return carriesIpv6(mtu) && (await readSysctl("net/ipv6/conf/all/forwarding")) === "1";
}

/** Returns the source NAT rules for the bridge. If no rule is needed, the section is left out of the ruleset. */
export function sourceNatTable(bridge: string, wanted: SourceNat): TableSpec {
  return { ...table, chains: stageChains({ snat_gateway: rulesOf(bridge, wanted) }) };
}

function rulesOf(bridge: string, { range, leaving, entering, isNode }: SourceNat): readonly Rule[] {
  const translate = masquerade({ isRandom: true });
  const rules: Rule[] = [];
  const mesh = formatCidr(range.ipv4);
  for (const { ipv4, ipv6 } of leaving) {
    const isLeaving = match("oifname", "!=", bridge);
    rules.push([
      match("ip saddr", "==", formatCidr(ipv4)),
      match("ip daddr", "!=", [mesh, "224.0.0.0/4"]),
      isLeaving,
      translate,
    ]);
    if (ipv6 !== undefined && range.ipv6 !== undefined)
      rules.push([
        match("ip6 saddr", "==", ipv6),
        match("ip6 daddr", "!=", [range.ipv6, "ff00::/8"]),
        isLeaving,
        translate,
      ]);
  }
  const enter = ({ ipv4, ipv6 }: DualAddress, origin: Rule) => {
    const rest = [...origin, match("oifname", "==", bridge), translate];
    rules.push([match("ip saddr", "!=", mesh), match("ip daddr", "==", formatCidr(ipv4)), ...rest]);
    if (ipv6 !== undefined && range.ipv6 !== undefined)
      rules.push([match("ip6 saddr", "!=", range.ipv6), match("ip6 daddr", "==", ipv6), ...rest]);
  };
  // Masquerade only packets that are routed in from outside the mesh, or that the host itself sends. Otherwise any
  // member could forge a source outside the range, and its packets would get this host's address as their source. A
  // bridged frame matches neither case, because at this hook it has no incoming interface and no socket.
  const isRouted = [match("meta iif", "!=", 0), match("iifname", "!=", bridge)];
  const isOwn = [isFromProgram];
  for (const subnet of entering) for (const origin of [isRouted, isOwn]) enter(subnet, origin);
  // Masquerade a node's own connections to Services. The kernel chooses their source by the route to the Service's
  // address, so it is not a mesh address, and kube-proxy keeps that source unless it has a `clusterCIDR`. The pod's
  // reply would then return outside the mesh, where the host's firewall drops it.
  if (isNode) enter(range, [...isOwn, match("ct status", "==", "dnat")]);
  return rules;
}
