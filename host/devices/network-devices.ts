/**
 * The names of a network's devices on a host. A network is known by its number, which travels in each frame between
 * hosts (docs/design/protocol-sleeve.md). Rules match the prefixes: `weave-*` are ports that lead to other hosts, and
 * `weavenet*` are the bridges of separate networks.
 */
import type { IpFamily } from "../../base/ip.ts";
import { listLinks } from "../netlink/link.ts";
import { overlayBridge } from "./bridge.ts";
import { overlayTap } from "./tap.ts";

/** The network `weave`, which every mesh has. Separate networks have the numbers 1 to 65,535. */
export const defaultNetwork = 0;

/**
 * The maximum number of separate networks on one host. Each costs the datapath process 31 file descriptors
 * (datapath/native/io/tap_device.h).
 */
export const networksPerHostMax = 64;

export const separateBridgePrefix = "weavenet";

/** A name pattern for IP rules that matches all weave bridges. The ports `weave-*` match too, but have no IP stack. */
export const anyBridge = `${overlayBridge}*`;

/** Docker gives the containers of all our networks a second interface on this bridge, as their egress interface. */
export const egressBridge = "docker_gwbridge";
/** The nftables table that hides a container's address on that bridge. It is in the container's namespace. */
export const egressNatTable = "weave_egress_nat";

/**
 * On a Kubernetes node that offers Services to the mesh: the interface of the anonymous client, the one address under
 * which the cluster sees all connections from other hosts. Unlike the other `weave-*` interfaces, it has an IP stack.
 */
export const clientDevice = "weave-client";

/** The tunnel devices that connect hosts on different layer-2 segments in a routed mesh. */
export const tunnelDevices = { ipip: "weave-rt-ipip", vxlan: "weave-rt-vxlan" } as const;

const hex = (network: number) => network.toString(16).padStart(4, "0");

export function bridgeOf(network: number): string {
  return network === defaultNetwork ? overlayBridge : `${separateBridgePrefix}${hex(network)}`;
}

export function tapOf(network: number): string {
  return network === defaultNetwork ? overlayTap : `${overlayTap}${hex(network)}`;
}

/** Returns the names of a network's two VXLAN devices, by the IP family of the underlay. */
export function vxlanDevicesOf(network: number): Readonly<Record<IpFamily, string>> {
  if (network === defaultNetwork) return { IPv4: "weave-vxlan", IPv6: "weave-vxlan6" };
  return { IPv4: `weave-vx4-${hex(network)}`, IPv6: `weave-vx6-${hex(network)}` };
}

/** The ports of the bridge `weave` by which frames come from other hosts. */
export const meshPorts: readonly string[] = [overlayTap, ...Object.values(vxlanDevicesOf(defaultNetwork))];

/** Returns the number of the network that a VXLAN device belongs to, or undefined if the device is not weave's. */
export function networkOfVxlanDevice(name: string): number | undefined {
  return [defaultNetwork, numberIn(name)].find((network) => Object.values(vxlanDevicesOf(network)).includes(name));
}

/** The separate networks that have a bridge or a TAP device in the kernel. */
export async function separateNetworks(netns?: string): Promise<readonly number[]> {
  const links = await Promise.all(["bridge", "tun"].map((kind) => listLinks(kind, netns)));
  const networks = links.flat().flatMap(({ name }) => {
    const network = numberIn(name);
    return network !== defaultNetwork && [bridgeOf(network), tapOf(network)].includes(name) ? [network] : [];
  });
  return [...new Set(networks)];
}

/** Parses the four hex digits at the end of a device's name. Returns the default network's number if there are none. */
function numberIn(name: string): number {
  return Number.parseInt(/[0-9a-f]{4}$/.exec(name)?.[0] ?? "0", 16);
}

/** The inverse of `bridgeOf`; undefined for an interface that is not one of our bridges. */
export function networkOfBridge(name: string): number | undefined {
  const network =
    name === overlayBridge ? defaultNetwork : Number.parseInt(name.slice(separateBridgePrefix.length), 16);
  return network >= 0 && network <= 0xffff && bridgeOf(network) === name ? network : undefined;
}

/** Whether an interface name, or an address label, belongs to weave. */
export const isOverlayDevice = (name: string): boolean => name.startsWith(overlayBridge);

/** Returns the UDP port of the VXLAN devices, next to the control port: 6784 for 6783, as in the original Weave Net. */
export const vxlanPortOf = (controlPort: number): number => (controlPort < 65_535 ? controlPort + 1 : controlPort - 1);
