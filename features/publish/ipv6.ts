/** The conditions under which a published port serves IPv6 clients (decision 0163). */
import { type Cidr, cidrContains, parseIpv4 } from "../../base/address.ts";
import { ipOf } from "../../base/ip.ts";
import { ipv6Of, linkLocalOfMac } from "../../base/ipv6.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { carriesIpv6 } from "../../host/sysctl.ts";
import { canForwardIpv6, outsideInterfaces } from "../containers/forwarding-interfaces.ts";
import { gatewayState } from "../containers/gateway.ts";

/** The metric that Linux gives an IPv6 route without one. A declared route must name it to equal the listed route. */
export const ipv6Metric = 1024;

/** A container that gets IPv6 clients, and this host's IPv4 address on its network. */
export interface Ipv6Target {
  readonly bridge: string;
  readonly own: Cidr;
  /** The container's IPv4 address. */
  readonly target: string;
}

/** The mesh's IPv6 address that corresponds to an IPv4 address. Undefined: the mesh has no prefix yet, or the text is not IPv4. */
export function ipv6Beside(meshPrefix: Uint8Array | undefined, ipv4: string | undefined): string | undefined {
  const address = parseIpv4(ipv4 ?? "");
  return meshPrefix && address !== undefined ? ipOf(ipv6Of(meshPrefix, { address, prefixLength: 32 })) : undefined;
}

/** Why this host cannot forward IPv6 clients, and what to do about it. Undefined: it can. `mtu`: the mesh's. */
export async function ipv6ObstacleOfHost(mtu: number): Promise<string | undefined> {
  if ((await outsideInterfaces("IPv6")).length === 0) return "this host has no IPv6 address";
  if (!carriesIpv6(mtu)) return `the mesh's MTU is ${mtu} bytes, and IPv6 needs 1280`;
  if (await canForwardIpv6()) return undefined;
  return "this host does not forward IPv6, and before Linux 6.17 that is a setting for all interfaces. Set net.ipv6.conf.all.forwarding=1, and accept_ra=2 on an uplink that the kernel configures from router advertisements";
}

/** The host's IPv6 addresses on the targets' bridges. The targets use them as their next hop. `mac`: the bridges'. */
export function ipv6NextHops(meshPrefix: Uint8Array, mac: string, targets: readonly Ipv6Target[]): KernelState {
  const ownByBridge = new Map(targets.map(({ bridge, own }) => [bridge, own]));
  // For a packet that it forwards, Linux sends neighbour solicitations from a link-local address or not at all.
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
