/**
 * The bridge `weave`: one layer-2 network of the host's containers and of the ports that lead to other hosts. The
 * router sets the bridge's MAC, so that the MAC does not change as ports come and go. The bridge has no spanning tree
 * and no forward delay. It does multicast snooping, with the datapath process as the querier
 * (features/multicast/README.md#the-multicast-querier).
 *
 * The kernel must not generate an IPv6 address for the bridge, because containers could reach the host at that address.
 * If the host is a gateway, the router adds the addresses (gateway.ts). All functions are idempotent.
 */
import { familyOf } from "../../base/ip.ts";
import { gateDevice } from "../filter/gate.ts";
import { type Kernel, sectionOf } from "../kernel/state.ts";
import { listAddresses } from "../netlink/address.ts";
import { addLink, deleteLink, getLink, getLinkOfKind, type Link, setLink } from "../netlink/link.ts";
import { replaceMacEntries } from "../netlink/neighbour.ts";
import { localTable, type Route } from "../netlink/route.ts";
import { hasChain } from "../nftables/listing.ts";
import { carriesIpv6, switchOffIpv6 } from "./sysctl.ts";

export const overlayBridge = "weave";

/**
 * The address at which containers reach their host: their DNS server, and in a routed mesh their gateway. It is the
 * same on every host. It is link-local (RFC 3927), so it conflicts with no network and uses no address of the mesh.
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
 * A frame with this packet mark never takes the VXLAN fast path (fast-path-rules.ts). Frames from outside the mesh get
 * the mark, because they may be too large and only the datapath process checks their offloaded checksums. The router's
 * hello frames on a LAN port have it too. The mark is a single bit, because other programs set their own bits on
 * bridged packets: kube-proxy 0xc000, Calico 0xffff0000, the CNI plugin portmap 0x2000.
 */
export const sleeveMark = 0x40;

/**
 * The packet mark of a frame that all rules have accepted. The gate's BPF programs (gate.ts) let only such frames leave
 * the bridge. No other program sees this bit.
 */
export const acceptedMark = 0x20;

/**
 * Returns the packet priority (`meta priority`) that rules use as a tag in place of a bit of the packet mark. The mark
 * is unreliable, because wg-quick overwrites it for all UDP packets, in the hook `prerouting` at hook priority -150.
 * The packet priority lasts until the host forwards the packet. A container cannot forge it, because Linux clears a
 * priority that a container has set.
 */
export const priorityFor = (mark: number): number => 0x6783_0000 + mark;

/**
 * The packet priority of a flooded frame whose copy for the host must be dropped (spoof-rules.ts). An example is a
 * unicast IP packet in a broadcast frame. br_netfilter would track the host's copy as a new connection, even if a
 * policy has dropped the other copies, and the rules would then accept the replies.
 */
export const misaddressedPriority = priorityFor(0x01);

/**
 * The packet priority of a frame that came from another host, was translated (NAT) by this Kubernetes node, and goes
 * back into the mesh (features/host-access/u-turn-rules.ts).
 */
export const uTurnPriority = priorityFor(0x02);

/**
 * The largest GSO super-frame that a container may hand to the overlay, in bytes. With the sleeve (the UDP tunnel), the
 * frame with its tunnel headers and authentication tags must fit into one segmented send of at most 65,507 bytes. When
 * the kernel forwards the frames itself, Linux's default applies: the kernel's cost is per frame, so 5 % smaller frames
 * would cost 5 % of the throughput.
 */
export const gsoMaxSizes = { sleeve: 62_400, kernel: 65_536 } as const;

export interface BridgeOptions {
  readonly name: string;
  /** The bridge's unicast MAC, in the form `aa:bb:cc:dd:ee:ff`. */
  readonly mac: string;
  readonly mtu: number;
  /** The largest GSO super-frame in bytes. It applies to the bridge, and to ports that are attached later. */
  readonly gsoMaxSize: number;
}

const bridgeOptions = {
  IFLA_BR_STP_STATE: 0,
  IFLA_BR_FORWARD_DELAY: 0,
  IFLA_BR_MCAST_SNOOPING: 1,
  IFLA_BR_MCAST_QUERIER: 0,
  // BR_BOOLOPT_NO_LL_LEARN: do not learn MACs from link-local frames, because some bypass weave's rules (spoof.ts).
  IFLA_BR_MULTI_BOOLOPT: 1,
};

/**
 * Creates the bridge, or corrects an existing one.
 * @throws HOST_INTERFACE_TAKEN if another kind of interface has the name
 */
export async function ensureBridge(kernel: Kernel, options: BridgeOptions): Promise<Link> {
  const { netns } = kernel;
  const { name, mac, mtu, gsoMaxSize } = options;
  const found = await getLinkOfKind(name, "bridge", "a bridge", netns);
  const bridge = { kind: "bridge", options: bridgeOptions };
  if (found === undefined) await addLink(name, { ...bridge, mac, mtu }, netns);
  // Take the bridge down first: while it is up, it would get a link-local address as soon as its MTU allows IPv6.
  else if (carriesIpv6(mtu) && !carriesIpv6(found.mtu)) await setLink(name, { isUp: false }, netns);
  // Set the MTU explicitly. Otherwise the bridge would follow the smallest MTU of its ports.
  await setLink(name, { ...bridge, mac, mtu, gsoMaxSize }, netns);
  if (carriesIpv6(mtu)) await setLink(name, { withoutLinkLocal: true }, netns);
  // Make the bridge ignore router advertisements from containers before it comes up.
  if (carriesIpv6(mtu)) await kernel.sysctls.write({ [`net/ipv6/conf/${name}/accept_ra`]: "0" });
  await gateDevice(kernel, name, "bridge");
  await setLink(name, { isUp: true }, netns);
  return (await getLink(name, netns)) as Link;
}

/**
 * The nftables section that blocks IPv6 from the bridges to the host (features/networks/reverse-path.ts). Where it
 * exists, IPv6 need not be disabled on a bridge without an address.
 */
export const ipv6GuardTable = sectionOf("inet", "reverse_path");

export const hasIpv6Guard = (netns?: string): Promise<boolean> => hasChain(ipv6GuardTable, "input_access", netns);

/**
 * Keeps containers from reaching any address of the host through a bridge that has no address. In IPv4, strict reverse
 * path filtering drops their packets, because no route leads back through the bridge. IPv6 has no such filter, so it is
 * disabled on the bridge. A routed mesh has its own rules for this, and needs a loose filter (routed.ts).
 */
export async function closeWithoutAddress(kernel: Kernel, name: string): Promise<void> {
  const { netns } = kernel;
  await kernel.sysctls.write({ [`net/ipv4/conf/${name}/rp_filter`]: "1" });
  if (await hasIpv6Guard(netns)) return;
  const { mtu } = (await getLink(name, netns)) as Link;
  const hasIpv6Address = (await listAddresses(name, netns)).some(({ address }) => familyOf(address) === "IPv6");
  if (carriesIpv6(mtu) && !hasIpv6Address) await kernel.sysctls.write({ [`net/ipv6/conf/${name}/disable_ipv6`]: "1" });
}

export interface BridgePortOptions {
  /** Frames do not pass between two isolated ports. */
  readonly isolated: boolean;
  /** Frames may leave by the port at which they arrived. If absent, the port keeps its current setting. */
  readonly hairpin?: boolean;
  /** The bridge learns MACs from the port's frames. */
  readonly learning: boolean;
}

/** Adds an interface to the bridge and brings it up. ARP and IPv6 are disabled on the interface itself. */
export async function addBridgePort(
  bridge: string,
  port: string,
  options: BridgePortOptions,
  netns?: string,
): Promise<void> {
  await switchOffIpv6([port], netns);
  await setLink(port, { hasArp: false, master: bridge }, netns);
  const settings = {
    IFLA_BRPORT_ISOLATED: options.isolated ? 1 : 0,
    ...(options.hairpin !== undefined && { IFLA_BRPORT_MODE: options.hairpin ? 1 : 0 }),
    IFLA_BRPORT_LEARNING: options.learning ? 1 : 0,
    // Make a TAP device a permanent multicast router port, so that it gets the frames of all groups and all IGMP and
    // MLD reports. The bridge cannot filter them, because only the datapath process knows the listeners on other hosts.
    ...(port.startsWith(`${overlayBridge}-tap`) && { IFLA_BRPORT_MULTICAST_ROUTER: 2 }),
  };
  await setLink(port, { port: settings, isUp: true }, netns);
}

/** Removes the bridge; its ports stay, outside any bridge. */
export async function removeBridge(kernel: Kernel, name: string): Promise<void> {
  await deleteLink(name, kernel.netns);
  kernel.sysctls.releaseDevice(name);
}

export interface ForwardingEntry {
  readonly mac: string;
  readonly port: string;
}

/**
 * Binds MACs to ports such that no frame from another port moves them: a remote host cannot draw a local container's
 * traffic to itself by sending from its MAC. Ports whose container has ended are skipped.
 */
export function pinForwardingEntries(entries: readonly ForwardingEntry[], netns?: string): Promise<void> {
  return replaceMacEntries(
    entries.map(({ mac, port }) => ({ kind: "pinned", mac, device: port })),
    netns,
  );
}
