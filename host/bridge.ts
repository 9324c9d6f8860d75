/**
 * The bridge `weave`: one layer-2 network of the host's containers and of the ports that lead to other hosts. Its MAC
 * is fixed by the router, so that it does not change as ports come and go; no spanning tree, no forward delay,
 * multicast snooping with the datapath process as querier (decision 0044), and no IPv6 address that the kernel chose,
 * so that no container reaches the host through it unasked: the addresses of a gateway come from the router
 * (gateway.ts). All functions are idempotent.
 */
import { familyOf } from "../base/ip.ts";
import { gateDevice } from "./gate.ts";
import { sectionOf } from "./kernel/state.ts";
import { listAddresses } from "./netlink/address.ts";
import { addLink, deleteLink, getLink, getLinkOfKind, type Link, setLink } from "./netlink/link.ts";
import { replaceMacEntries } from "./netlink/neighbour.ts";
import { localTable, type Route } from "./netlink/route.ts";
import { hasChain } from "./nftables/listing.ts";
import { carriesIpv6, releaseSysctlsOf, switchOffIpv6, writeSysctls } from "./sysctl.ts";

export const overlayBridge = "weave";

/**
 * The host as its containers see it, the same on every host: their DNS server, and in a routed mesh their gateway. It is
 * link-local (RFC 3927), so that it conflicts with no network and uses no address of the range.
 */
export const linkLocalAddress = "169.254.67.83";

/** Makes the host answer at `linkLocalAddress`, although the bridge does not have the address. */
export const linkLocalRoute: Route = {
  table: localTable,
  type: "local",
  destination: `${linkLocalAddress}/32`,
  device: overlayBridge,
};

/**
 * A frame with this mark never takes VXLAN (fast-path-rules.ts). It came from outside the mesh: it may be too large, and only the
 * datapath process checks its offloaded checksum. The router's hellos on a LAN port have it too. It is one bit, because other
 * programs add theirs to bridged packets: kube-proxy 0xc000, Calico 0xffff0000, the CNI plugin portmap 0x2000.
 */
export const sleeveMark = 0x40;

/** All rules have accepted the frame, so the gate lets it leave the bridge (gate.ts). No other program sees this bit. */
export const acceptedMark = 0x20;

/**
 * The packet priority that stands for a bit of the mark. In the hook `prerouting`, at -150, wg-quick overwrites the whole mark of all UDP.
 * The priority lasts until the host forwards the packet. Linux clears one that a container sets.
 */
export const priorityFor = (mark: number): number => 0x6783_0000 + mark;

/**
 * The host must not get its copy of this flooded frame (spoof-rules.ts). One case is a packet for one receiver in a frame for all:
 * br_netfilter would take the copy for the beginning of a connection, although a policy has dropped the others, and the rules accept the answers.
 */
export const misaddressedPriority = priorityFor(0x01);

/** A node has translated this frame from another host, and sends it on to another host (features/containers/u-turn-rules.ts). */
export const uTurnPriority = priorityFor(0x02);

/**
 * The largest super-frame that a container may hand to the overlay, in bytes. For the sleeve: it leaves, with tunnel
 * headers and seals, in one segmented send of at most 65,507 bytes. For the kernel's own path: as everywhere; the kernel
 * works by the frame, so that these 5 % are as many of throughput.
 */
export const gsoMaxSizes = { sleeve: 62_400, kernel: 65_536 } as const;

export interface BridgeOptions {
  readonly name: string;
  /** `aa:bb:cc:dd:ee:ff`, unicast. */
  readonly mac: string;
  readonly mtu: number;
  /** Applies to the bridge, and to ports that are attached later. */
  readonly gsoMaxSize: number;
}

const bridgeOptions = {
  IFLA_BR_STP_STATE: 0,
  IFLA_BR_FORWARD_DELAY: 0,
  IFLA_BR_MCAST_SNOOPING: 1,
  IFLA_BR_MCAST_QUERIER: 0,
  // The bridge does not learn from link-local frames, because some of them pass no rule of ours (spoof.ts).
  IFLA_BR_MULTI_BOOLOPT: 1,
};

/** Creates the bridge, or corrects an existing one. @throws HOST_INTERFACE_TAKEN if another kind of interface has the name */
export async function ensureBridge(options: BridgeOptions, netns?: string): Promise<Link> {
  const { name, mac, mtu, gsoMaxSize } = options;
  const found = await getLinkOfKind(name, "bridge", "a bridge", netns);
  const bridge = { kind: "bridge", options: bridgeOptions };
  if (found === undefined) await addLink(name, { ...bridge, mac, mtu }, netns);
  // A link that is up gets a link-local address as soon as its MTU allows IPv6.
  else if (carriesIpv6(mtu) && !carriesIpv6(found.mtu)) await setLink(name, { isUp: false }, netns);
  // The MTU set by hand stays; one that was not would follow the smallest port's.
  await setLink(name, { ...bridge, mac, mtu, gsoMaxSize }, netns);
  if (carriesIpv6(mtu)) await setLink(name, { withoutLinkLocal: true }, netns);
  // Before it comes up: ignore router advertisements from containers.
  if (carriesIpv6(mtu)) await writeSysctls({ [`net/ipv6/conf/${name}/accept_ra`]: "0" }, netns);
  await gateDevice(name, "bridge", netns);
  await setLink(name, { isUp: true }, netns);
  return (await getLink(name, netns)) as Link;
}

/** On a host with this section, its rules close the bridges, and IPv6 stays on (features/networks/reverse-path.ts). */
export const ipv6GuardTable = sectionOf("inet", "reverse_path");

export const hasIpv6Guard = (netns?: string): Promise<boolean> => hasChain(ipv6GuardTable, "input_access", netns);

/**
 * Where the bridge has no address, the host takes nothing from containers, whichever of its addresses they send to: in IPv4
 * because no route leads back by the bridge, in IPv6, where the kernel does not look for one, because it is switched off.
 * A mesh that routes has its own guard, and needs a loose filter (routed.ts).
 */
export async function closeWithoutAddress(name: string, netns?: string): Promise<void> {
  await writeSysctls({ [`net/ipv4/conf/${name}/rp_filter`]: "1" }, netns);
  if (await hasIpv6Guard(netns)) return;
  const { mtu } = (await getLink(name, netns)) as Link;
  const hasIpv6Address = (await listAddresses(name, netns)).some(({ address }) => familyOf(address) === "IPv6");
  if (carriesIpv6(mtu) && !hasIpv6Address) await writeSysctls({ [`net/ipv6/conf/${name}/disable_ipv6`]: "1" }, netns);
}

export interface BridgePortOptions {
  /** Frames do not pass between two isolated ports. */
  readonly isolated: boolean;
  /** Frames may leave by the port at which they arrived. Absent: as it is. */
  readonly hairpin?: boolean;
  /** The bridge learns MACs from the port's frames. */
  readonly learning: boolean;
}

/** Puts an interface into the bridge and brings it up, without an IP stack of its own. */
export async function addBridgePort(
  bridge: string,
  port: string,
  options: BridgePortOptions,
  netns?: string,
): Promise<void> {
  await switchOffIpv6([port], netns);
  await setLink(port, { hasArp: false, master: bridge }, netns);
  const settings = {
    IFLA_BRPORT_ISOLATED: Number(options.isolated),
    ...(options.hairpin !== undefined && { IFLA_BRPORT_MODE: Number(options.hairpin) }),
    IFLA_BRPORT_LEARNING: Number(options.learning),
    // A TAP device gets every group's frames and all reports: only the datapath process knows the listeners on other hosts.
    ...(port.startsWith(`${overlayBridge}-tap`) && { IFLA_BRPORT_MULTICAST_ROUTER: 2 }),
  };
  await setLink(port, { port: settings, isUp: true }, netns);
}

/** Removes the bridge; its ports stay, outside any bridge. */
export async function removeBridge(name: string, netns?: string): Promise<void> {
  await deleteLink(name, netns);
  if (netns === undefined) releaseSysctlsOf(name);
}

export interface ForwardingEntry {
  readonly mac: string;
  readonly port: string;
}

/**
 * Binds MACs to ports such that no frame from another port moves them: a remote host cannot draw a local container's traffic to
 * itself by sending from its MAC. Ports whose container has ended are skipped.
 */
export function pinForwardingEntries(entries: readonly ForwardingEntry[], netns?: string): Promise<void> {
  return replaceMacEntries(
    entries.map(({ mac, port }) => ({ kind: "pinned", mac, device: port })),
    netns,
  );
}
