/**
 * The conditions under which a published port serves IPv6 clients (features/publish/README.md#ipv6-and-hairpinning).
 */
import { type Cidr, cidrContains, parseIpv4 } from "../../base/address.ts";
import { ipOf } from "../../base/ip.ts";
import { ipv6Of, linkLocalOfMac } from "../../base/ipv6.ts";
import { carriesIpv6 } from "../../host/devices/sysctl.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { canForwardIpv6, outsideInterfaces } from "../host-access/forwarding-interfaces.ts";
import { gatewayState } from "../host-access/gateway.ts";

/**
 * The metric that Linux gives an IPv6 route by default. A declared route must state it, or it would not compare equal
 * to the route that the kernel lists.
 */
export const ipv6Metric = 1024;

/** A container that gets IPv6 clients, and this host's IPv4 address on its network. */
export interface Ipv6Target {
  readonly bridge: string;
  readonly own: Cidr;
  /** The container's IPv4 address. */
  readonly target: string;
}

/**
 * Returns the mesh's IPv6 address that corresponds to an IPv4 address. Returns undefined if the mesh has no IPv6 prefix
 * yet, or if `ipv4` is not an IPv4 address.
 */
export function ipv6Beside(meshPrefix: Uint8Array | undefined, ipv4: string | undefined): string | undefined {
  const address = parseIpv4(ipv4 ?? "");
  return meshPrefix && address !== undefined ? ipOf(ipv6Of(meshPrefix, { address, prefixLength: 32 })) : undefined;
}

/**
 * Returns why this host cannot forward IPv6 clients and what to do about it, or undefined if it can. `mtu` is the
 * mesh's MTU in bytes.
 */
export async function ipv6ObstacleOfHost(mtu: number): Promise<string | undefined> {
  if ((await outsideInterfaces("IPv6")).length === 0) return "this host has no IPv6 address";
  if (!carriesIpv6(mtu)) return `the mesh MTU is ${mtu} bytes, but IPv6 requires at least 1280`;
  if (await canForwardIpv6()) return undefined;
  return "IPv6 forwarding is disabled on this host, and before Linux 6.17 it can only be enabled for all interfaces at once. Set net.ipv6.conf.all.forwarding=1, and set accept_ra=2 on any uplink that the kernel configures from router advertisements";
}

/**
 * Returns the IPv6 addresses and routes that this host needs on the targets' bridges. The targets use these addresses
 * as their next hop. `mac` is the MAC of this host's bridges.
 */
export function ipv6NextHops(meshPrefix: Uint8Array, mac: string, targets: readonly Ipv6Target[]): KernelState {
  const ownByBridge = new Map(targets.map(({ bridge, own }) => [bridge, own]));
  // Each bridge also gets a link-local address. Without one, Linux sends no neighbour solicitations for forwarded
  // packets.
  const addresses = [...ownByBridge].flatMap(([device, own]) =>
    [`${linkLocalOfMac(mac)}/64`, ipv6Of(meshPrefix, own)].map((address) => ({ device, address })),
  );
  const routes = targets
    .filter(({ own, target }) => !cidrContains(own, parseIpv4(target) ?? own.address))
    .map(({ bridge, target }) => ({
      table: mainTable,
      destination: `${ipv6Beside(meshPrefix, target)}/128`,
      device: bridge,
      metric: ipv6Metric,
    }));
  return { ...gatewayState(addresses), routes };
}
