/**
 * The way from other hosts to the Services that this node offers (decision 0128). kube-proxy chooses the pod. The node then routes the
 * packet out of a veth pair, masquerades it, and gets it back at a port of the bridge. So every pod, also on this node, sees one
 * address that is not the node's, and policies judge that.
 */
import { type Cidr, formatCidr, formatIpv4 } from "../../base/address.ts";
import { addBridgePort, overlayBridge, priorityFor } from "../../host/bridge.ts";
import { gateDevice } from "../../host/gate.ts";
import { type KernelState, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { addLink, deleteLink, getLink, setLink } from "../../host/netlink/link.ts";
import { clientDevice } from "../../host/network-devices.ts";
import { addToMark, assign, drop, match } from "../../host/nftables/rules.ts";
import { switchOffIpv6 } from "../../host/sysctl.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import { macFor } from "../containers/container-mac.ts";
import { hostsPrefix } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";

type ClientDeps = Pick<FeatureContext, "kernel" | "request" | "ipam" | "settings" | "mtu">;

const name = "anonymous client";
const owner: AddressOwner = { container: `${hostsPrefix}services`, interface: clientDevice };
/** The other end of `clientDevice`. */
const port = "weave-client-br";
/** The packet came from another host for a Service. `sleeveMark` lists other programs' bits. */
const visitorMark = 0x80;
/** Also the preference of its rule, which comes before those of gateway-routes.ts. */
const table = 6789;
const claims = { routingNumbers: [table] };

export function clientAddress({ ipam }: Pick<ClientDeps, "ipam">): Cidr | undefined {
  return ipam().allocations.find((one) => one.owner.container === owner.container)?.addresses[0];
}

/** `services`: the offered ranges; none removes the client. @throws HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED, the errors of an allocation */
export async function setAnonymousClient(deps: ClientDeps, services: readonly Cidr[]): Promise<void> {
  if (services.length === 0) return removeClient(deps);
  const { range, defaultSubnet: subnet } = deps.settings();
  const client = clientAddress(deps) ?? (await deps.request({ kind: "allocate", owner, subnet })).addresses[0];
  await ensurePair(macFor(deps.ipam(), [client as Cidr]), deps.mtu);
  await deps.kernel.set(name, stateOf(formatIpv4((client as Cidr).address), formatCidr(range), services));
}

async function removeClient(deps: ClientDeps): Promise<void> {
  if (clientAddress(deps) === undefined) return;
  await deps.kernel.set(name, { claims, tables: clientTables("", []).map((one) => ({ ...one, chains: [] })) });
  await deleteLink(clientDevice);
  await deps.request({ kind: "release", owner, address: undefined });
}

async function ensurePair(mac: string, mtu: number): Promise<void> {
  const [inner, outer] = [await getLink(clientDevice), await getLink(port)];
  if (inner?.isUp && inner.mac === mac && inner.mtu === mtu && outer?.isUp && outer.master === overlayBridge) return;
  await deleteLink(clientDevice);
  await addLink(clientDevice, { kind: "veth", mac, mtu, peer: port });
  await setLink(port, { mtu });
  await gateDevice(port, "port");
  await addBridgePort(overlayBridge, port, { isolated: false, learning: true });
  await switchOffIpv6([clientDevice]);
  await setLink(clientDevice, { isUp: true });
}

function stateOf(address: string, range: string, services: readonly Cidr[]): KernelState {
  const settings = `net/ipv4/conf/${clientDevice}`;
  return {
    claims,
    tables: clientTables(address, services.map(formatCidr)),
    // The device answers ARP only for its own address. The routes back to pods lead through the bridge.
    sysctls: { [`${settings}/arp_ignore`]: "1", [`${settings}/rp_filter`]: "2", [`${settings}/forwarding`]: "1" },
    addresses: [{ device: clientDevice, address: `${address}/32` }],
    routes: [
      { table, destination: range, device: clientDevice },
      // Addresses that kube-proxy has not translated.
      ...services.map((one) => ({ table, destination: formatCidr(one), type: "unreachable" as const })),
    ],
    routingRules: [{ priority: table, table, inputDevice: overlayBridge, markBits: visitorMark }],
  };
}

/** route-guard.ts masquerades, before kube-proxy could. */
export function clientTables(address: string, services: readonly string[]): readonly TableSpec[] {
  const visitor = priorityFor(visitorMark);
  const fromClient = match("iifname", "==", clientDevice);
  const frames = {
    frame_access: [
      // A veth pair within one namespace keeps the marks, also kube-proxy's for its masquerade.
      [match("iifname", "==", port), assign("meta mark", 0)],
      ...services.map((one) => [
        match("iifname", "==", "weave-*"),
        match("ip daddr", "==", one),
        assign("meta priority", visitor),
      ]),
    ],
    // The bridge would answer for every address of the host.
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
