/**
 * Forwards connections from other hosts to the Kubernetes Services that this node offers
 * (features/subnet-routes/README.md#routes-to-services). kube-proxy chooses the pod. The node then routes the packet
 * out of a veth pair, masquerades it, and receives it again at a port of the bridge. So every pod, also on this node,
 * sees the same source address, the *anonymous client*. That address is not the node's own, and network policies are
 * applied to it.
 */

import { type Cidr, formatCidr, formatIpv4 } from "../../base/address.ts";
import { randomMac } from "../../host/containers/attach.ts";
import { addBridgePort, overlayBridge, priorityFor } from "../../host/devices/bridge.ts";
import { clientDevice } from "../../host/devices/network-devices.ts";
import { switchOffIpv6 } from "../../host/devices/sysctl.ts";
import { gateDevice } from "../../host/filter/gate.ts";
import { type KernelState, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { addLink, deleteLink, getLink, setLink } from "../../host/netlink/link.ts";
import { addToMark, assign, drop, match } from "../../host/nftables/rules.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import { macFor } from "../containers/container-mac.ts";
import { hostsPrefix } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";

type ClientDeps = Pick<FeatureContext, "kernel" | "request" | "ipam" | "settings" | "mtu">;

const name = "anonymous client";
const owner: AddressOwner = { container: `${hostsPrefix}services`, interface: clientDevice };
/** The bridge port of the veth pair whose other end is `clientDevice`. */
const port = "weave-client-br";
/**
 * Marks a packet that came from another host and is addressed to a Service. The comment on `sleeveMark` lists the mark
 * bits that other programs use.
 */
const visitorMark = 0x80;
/**
 * The number of the routing table, and also the priority of its rule, which comes before those of gateway-routes.ts.
 */
const table = 6789;
const claims = { routingNumbers: [table] };

/**
 * Returns the source address that pods see for other hosts' connections to Services, or undefined if none is allocated.
 */
export function clientAddress({ ipam }: Pick<ClientDeps, "ipam">): Cidr | undefined {
  return ipam().allocations.find((allocation) => allocation.owner.container === owner.container)?.addresses[0];
}

/**
 * Sets up the veth pair, routes and rules for the offered Service ranges, or removes them if `services` is empty.
 * @throws HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED, the errors of an allocation
 */
export async function setAnonymousClient(deps: ClientDeps, services: readonly Cidr[]): Promise<void> {
  if (services.length === 0) return removeClient(deps);
  const { range, defaultSubnet: subnet } = deps.settings();
  const client = clientAddress(deps) ?? (await deps.request({ kind: "allocate", owner, subnet })).addresses[0];
  await ensurePair(deps.kernel, macFor(deps.ipam(), [client as Cidr]) ?? randomMac(), deps.mtu);
  await deps.kernel.set(name, stateOf(formatIpv4((client as Cidr).address), formatCidr(range), services));
}

async function removeClient(deps: ClientDeps): Promise<void> {
  if (clientAddress(deps) === undefined) return;
  await deps.kernel.set(name, { claims, tables: clientTables("", []).map((spec) => ({ ...spec, chains: [] })) });
  await deleteLink(clientDevice);
  await deps.request({ kind: "release", owner, address: undefined });
}

async function ensurePair(kernel: ClientDeps["kernel"], mac: string, mtu: number): Promise<void> {
  const inner = await getLink(clientDevice);
  const outer = await getLink(port);
  if (inner?.isUp && inner.mac === mac && inner.mtu === mtu && outer?.isUp && outer.master === overlayBridge) return;
  await deleteLink(clientDevice);
  await addLink(clientDevice, { kind: "veth", mac, mtu, peer: port });
  await setLink(port, { mtu });
  await gateDevice(kernel, port, "port");
  await addBridgePort(overlayBridge, port, { isolated: false, learning: true });
  await switchOffIpv6([clientDevice]);
  await setLink(clientDevice, { isUp: true });
}

function stateOf(address: string, range: string, services: readonly Cidr[]): KernelState {
  const settings = `net/ipv4/conf/${clientDevice}`;
  return {
    claims,
    tables: clientTables(address, services.map(formatCidr)),
    // The device answers ARP only for its own address. Its reverse-path filter is loose, because the routes back to
    // pods lead through the bridge.
    sysctls: { [`${settings}/arp_ignore`]: "1", [`${settings}/rp_filter`]: "2", [`${settings}/forwarding`]: "1" },
    addresses: [{ device: clientDevice, address: `${address}/32` }],
    routes: [
      { table, destination: range, device: clientDevice },
      // A packet that still has a Service address was not translated by kube-proxy, and is refused.
      ...services.map((service) => ({ table, destination: formatCidr(service), type: "unreachable" as const })),
    ],
    routingRules: [{ priority: table, table, inputDevice: overlayBridge, markBits: visitorMark }],
  };
}

/**
 * Returns the nftables tables that mark packets for Services and protect the client's address. The masquerading rule is
 * in route-guard.ts, where it runs before kube-proxy's.
 */
export function clientTables(address: string, services: readonly string[]): readonly TableSpec[] {
  const visitor = priorityFor(visitorMark);
  const fromClient = match("iifname", "==", clientDevice);
  const frames = {
    frame_access: [
      // Clear the marks, including kube-proxy's masquerade mark: a veth pair within one namespace would keep them.
      [match("iifname", "==", port), assign("meta mark", 0)],
      ...services.map((service) => [
        match("iifname", "==", "weave-*"),
        match("ip daddr", "==", service),
        assign("meta priority", visitor),
      ]),
    ],
    // Do not let the bridge device see ARP requests for the client's address. It would answer them, as it does for
    // every address of the host.
    frame_to_host: [[match("arp daddr ip", "==", address), drop("local_only")]],
  };
  const packets = {
    route_marks: [[match("meta priority", "==", visitor), addToMark(visitorMark)]],
    forward_isolation: [[fromClient, match("ct state", "!=", ["established", "related"]), drop("no_gateway")]],
    input_access: [
      [fromClient, drop("no_gateway")],
      [match("ip daddr", "==", address), drop("not_exposed")],
    ],
  };
  return [
    { ...sectionOf("bridge", "anonymous_client"), chains: stageChains(frames) },
    { ...sectionOf("inet", "anonymous_client"), chains: stageChains(packets) },
  ];
}
