/** `weave-net`: gives a container an interface on the mesh. Everything that it creates is keyed by (container id, interface). */

import type { AddressRequest } from "../api/address-notation.ts";
import type { CniRequest } from "../api/containers.ts";
import { pluginDone } from "../api/plugin-reply.ts";
import type { HttpReply } from "../api/routes.ts";
import { type Cidr, formatCidr, parseAddressWithPrefix, subnetOf } from "../base/address.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { familyOf, ipOf, parseIpOrPrefix } from "../base/ip.ts";
import { routesNeedDefaultNetwork } from "../features/containers/container-routes.ts";
import type { Gateways } from "../features/containers/dual-address.ts";
import type { Joining } from "../features/containers/life-cycle/requests.ts";
import { type AddressOwner, portOf } from "../features/containers/owners.ts";
import { displayName } from "../features/containers/record-entry.ts";
import { defaultNetworkName } from "../features/networks/network.ts";
import { recordTag } from "../host/containers/attachment.ts";
import { bridgeOf, defaultNetwork } from "../host/devices/network-devices.ts";
import { assertAvailable, checkInterface } from "./check.ts";
import { collectInterfaces } from "./collect.ts";
import { alsoDelegated, type CniOverlay, delegatedResult, runDelegate, throwCarried, toCarry } from "./delegate.ts";
import { cniError } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import {
  type CniNetwork,
  delegateOf,
  meshNetworkOf,
  previousResultOf,
  readCniNetwork,
  refuseUnsupported,
  requestsOf,
} from "./network.ts";
import { addedTo, type CniRoute, type PluginResult, renderResult } from "./result.ts";

/** Runs one CNI command of the plugin `weave-net`, and returns the reply for the plugin executable. */
export async function answerInterface(
  invocation: Invocation,
  call: CniRequest,
  overlay: CniOverlay,
  signal: AbortSignal,
): Promise<HttpReply> {
  const owner = ownerOf(invocation);
  switch (invocation.command) {
    case "ADD":
      return add(invocation, call, overlay, signal);
    case "DEL": {
      const answer = await alsoDelegated(invocation, call, () => overlay.containers.leave(owner));
      if (answer === pluginDone) overlay.delegations(invocation.network).delete(portOf(owner));
      return answer;
    }
    case "CHECK":
      return alsoDelegated(invocation, call, () => checkInterface(invocation, call, overlay));
    case "GC":
      return collectInterfaces(invocation, call, overlay);
    case "STATUS":
      return alsoDelegated(invocation, call, () => assertAvailable(overlay, ["datapath", "bridge", "addresses"]));
  }
}

function ownerOf({ containerId, interface: name }: Invocation): AddressOwner {
  return { container: containerId, interface: name };
}

interface InterfaceConfig extends CniNetwork {
  /** The name of the mesh network to attach to. Undefined for the default network. */
  readonly name: string | undefined;
}

/** A container's addresses, gateways, routes and DNS settings, from weave's own IPAM or from a delegated plugin. */
interface Source {
  readonly addressRequests: readonly AddressRequest[];
  /** The container's IPv6 addresses. Undefined if weave's own IPAM assigns them. */
  readonly ipv6: readonly string[] | undefined;
  /** The gateways that the delegated IPAM plugin returned, each with the prefix length of the container's address. */
  readonly gateways: readonly string[];
  readonly routes: readonly CniRoute[];
  readonly dns: PluginResult["dns"];
}

async function add(
  invocation: Invocation,
  call: CniRequest,
  overlay: CniOverlay,
  signal: AbortSignal,
): Promise<HttpReply> {
  const owner = ownerOf(invocation);
  const program = delegateOf(invocation);
  throwCarried(call);
  const configured = readCniNetwork(invocation);
  refuseUnsupported(invocation, configured);
  const netns = await overlay.platform.namespaceOf(call);
  // For a delegated IPAM plugin, `ipam.subnet` is only this host's share of the network, not the network's subnet.
  const wantedSubnet = program === undefined ? configured.subnet : undefined;
  const name = meshNetworkOf(invocation);
  const subnet = name === undefined ? configured.subnet : await overlay.ensureNetwork(name, wantedSubnet, signal);
  // The Kubernetes agent sets `ipFamily` in a single-stack cluster. So a pod without it is dual-stack, and gets IPv6.
  const hasIpv6 = overlay.networks.hasIpv6(name) || (isForPod(invocation) && overlay.hasNodeRole());
  const ipFamily = configured.ipFamily ?? (hasIpv6 ? undefined : "IPv4");
  // A delegated IPAM plugin chooses the address families itself.
  const network = { ...configured, name, subnet, ipFamily: program === undefined ? ipFamily : undefined };
  const finish = async (source: Source): Promise<HttpReply> => {
    const ours = await attach(invocation, { network, netns, source }, overlay, signal);
    return renderResult(addedTo(previousResultOf(invocation), ours), invocation.version);
  };
  if (program === undefined) return finish(ownSource(network, overlay));
  if (call.delegated === undefined) {
    if (program === asksThroughInterface)
      await overlay.containers.join(joiningOf(invocation, network, netns, nothing, []), signal);
    overlay.delegations(invocation.network).set(portOf(owner), owner);
    return runDelegate(call, program, "ADD");
  }
  try {
    return await finish(delegatedSource(delegatedResult(call.delegated, program)));
  } catch (error) {
    // Remove the interface that was created for DHCP, unless the plugin executable was killed (`signal.aborted`): then
    // the interface may already belong to the next call.
    if (program === asksThroughInterface && !signal.aborted) await overlay.containers.leave(owner);
    // Return the addresses to the delegated plugin.
    return runDelegate(call, program, "DEL", { failure: toCarry(error) });
  }
}

/** The IPAM plugin that needs the container's interface to exist before it can obtain an address. */
const asksThroughInterface = "dhcp";
const nothing: Source = { addressRequests: [], ipv6: [], gateways: [], routes: [], dns: undefined };

function ownSource(network: InterfaceConfig, overlay: CniOverlay): Source {
  const { subnet } = network;
  const any: AddressRequest = subnet === undefined ? { kind: "default" } : { kind: "subnet", subnet };
  return { ...nothing, addressRequests: requestsOf(network, subnet ?? overlay.subnet(), any), ipv6: undefined };
}

function delegatedSource({ ips, routes, dns }: PluginResult): Source {
  const ipv4 = ips.flatMap(({ address }) => parseAddressWithPrefix(address) ?? []);
  return {
    addressRequests: ipv4.map((address) => ({ kind: "exact", address })),
    ipv6: ips.map(({ address }) => address).filter((address) => familyOf(address) === "IPv6"),
    gateways: ips.flatMap(({ address, gateway }) =>
      gateway === undefined ? [] : [`${gateway}/${address.split("/")[1]}`],
    ),
    routes,
    dns,
  };
}

async function attach(
  invocation: Invocation,
  { network, netns, source }: { readonly network: InterfaceConfig; readonly netns: string; readonly source: Source },
  overlay: CniOverlay,
  signal: AbortSignal,
): Promise<PluginResult> {
  const gateways = inFamily(await gatewaysFor(network, source, overlay), network);
  // The host, as the gateway, does NAT for Services and mapped ports. A reply from a container on the same bridge is
  // bridged and not routed, so netfilter must see bridged frames too in order to undo the NAT.
  if (gateways.ipv4 !== undefined || gateways.ipv6 !== undefined) await overlay.platform.filterBridgedFrames();
  const routes = routesBy(gateways, network, source);
  const joining = joiningOf(invocation, network, netns, source, routes);
  const podRoutes = await podRoutesFor(joining, overlay, signal);
  const attachment = await overlay.containers.join({ ...joining, spec: { ...joining.spec, podRoutes } }, signal);
  void takeMacOfChain(invocation, overlay).catch(() => ignoreError("mac-of-cni-chain-is-optional"));
  const { hostInterface, hostMac, mac, ipv6 } = attachment;
  const addresses = network.ipFamily === "IPv6" ? [] : attachment.addresses;
  const mtu = network.mtu ?? overlay.mtu;
  const ip = (address: string, gateway: string | undefined) => ({ address, gateway, interface: 2 });
  return {
    interfaces: [
      { name: bridgeOf(attachment.network), mac: overlay.mac, mtu: overlay.mtu },
      { name: hostInterface, mac: hostMac, mtu },
      { name: invocation.interface, mac, mtu, sandbox: invocation.netns },
    ],
    ips: [
      ...addresses.map((cidr) => ip(formatCidr(cidr), gateways.ipv4)),
      ...ipv6.map((address) => ip(address, gateways.ipv6)),
    ],
    routes,
    dns: network.dns ?? source.dns,
  };
}

/**
 * Returns the routes of the pod's annotation `weave.route` if the interface is on the default network, which alone has
 * routes.
 * @throws ROUTE_REFUSED if the pod has the annotation and is not on that network, and as `ContainerOverlay.podRoutes`
 */
async function podRoutesFor(
  { id, network = defaultNetworkName, spec = {} }: Joining,
  overlay: CniOverlay,
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  const routes = spec.pod === undefined ? undefined : await overlay.podRoutes(spec.pod, signal);
  if (routes === undefined || network === defaultNetworkName) return routes;
  if (overlay.endpoints.all().some((row) => row.containerId === id && row.network === defaultNetwork)) return undefined;
  throw routesNeedDefaultNetwork(spec.name ?? id, "annotation");
}

function joiningOf(
  { containerId, interface: name, network: networkName, arguments: given }: Invocation,
  network: InterfaceConfig,
  netns: string,
  { addressRequests, ipv6 }: Source,
  routes: readonly CniRoute[],
): Joining {
  const namespace = given.get("K8S_POD_NAMESPACE") ?? "default";
  const podName = given.get("K8S_POD_NAME") ?? containerId.slice(0, 12);
  const extras = {
    mac: network.mac,
    allowed: network.allowAddresses,
    hairpin: network.hairpinMode,
    chain: network.isShaped ? ("shaped" as const) : ("chained" as const),
    withoutIpv4: network.ipFamily === "IPv6",
    routes: routes.map(({ dst, gw, mtu }) => ({ destination: dst, gateway: gw, mtu })),
  };
  const isPod = isForPod({ arguments: given });
  const pod = podTag(given.get("K8S_POD_UID"));
  // For a static pod, `podTag` returns undefined. Such a pod gets no name either, because a named container would get
  // a lease, which reserves its address for its next start.
  const known = isPod ? pod && `${namespace}/${podName}` : given.get("K8S_POD_NAME");
  return {
    id: containerId,
    netns,
    interface: name,
    network: network.name,
    addressRequests,
    ipv6: network.ipFamily === "IPv4" ? [] : ipv6,
    mtu: network.mtu,
    extras,
    runtime: {
      kind: "cni",
      networkName,
      configuredRoutes: routes.map(({ dst }) => parseIpOrPrefix(dst) ?? dst),
      ...(!network.hairpinMode && { isHairpinOff: true }),
    },
    spec: {
      ...(known && { name: displayName(known) }),
      pod,
      ...(isPod && { isPod }),
      masquerade: network.ipMasq,
    },
    labelled: network.labels && { namespace, name: podName, labels: network.labels },
  };
}

/** Whether the call is for a Kubernetes pod. K8S_POD_NAME does not tell: podman sets it too, but sets no namespace. */
function isForPod({ arguments: given }: Pick<Invocation, "arguments">): boolean {
  return given.has("K8S_POD_NAMESPACE") || given.has("K8S_POD_UID");
}

/**
 * Returns a short hash (tag) of a pod's UID. The Kubernetes agent uses it to detach containers whose pods are gone.
 * Returns undefined for a static pod: its UID is not a UUID, and the API server need not know that pod.
 */
function podTag(uid = ""): string | undefined {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(uid) ? recordTag(uid) : undefined;
}

/**
 * Records the MAC that later plugins of the CNI chain gave the interface. If the router refuses that MAC, the container
 * is later reported for sending from a MAC that it was not given.
 */
async function takeMacOfChain(invocation: Invocation, overlay: CniOverlay): Promise<void> {
  const mac = await overlay.platform.macLeftByChain(invocation);
  if (mac !== undefined) await overlay.containers.takeMac(ownerOf(invocation), mac);
}

/** Returns the container's gateways. If this host must be the gateway, it is given the gateway address first. */
async function gatewaysFor(network: InterfaceConfig, source: Source, overlay: CniOverlay): Promise<Gateways> {
  const given = (isMeant: (text: string) => boolean) => source.gateways.map(ipOf).find(isMeant);
  const known = {
    ipv4: network.gateway ?? given((text) => familyOf(text) === "IPv4"),
    ipv6: given((text) => familyOf(text) === "IPv6"),
  };
  const isOwn = source.ipv6 === undefined;
  if (isOwn && network.gateway === undefined) {
    const isNeeded = network.isGateway || network.ipMasq || network.routes.some(({ gw }) => gw === undefined);
    if (!isNeeded) return known;
    const subnet = gatewaySubnet(source, network, overlay);
    return overlay.gateway({ kind: "subnet", subnet }, network.ipMasq, network.name);
  }
  const address = parseAddressWithPrefix(source.gateways.find((text) => familyOf(text) === "IPv4") ?? "");
  if (!isOwn && (network.isGateway || network.ipMasq) && address !== undefined)
    await overlay.gateway({ kind: "exact", address }, network.ipMasq, network.name);
  return known;
}

/**
 * Keeps only the gateways of the network's address family.
 * @throws CNI_CONFIG_INVALID if IPv6-only containers need a gateway, and the host does not forward IPv6
 */
function inFamily({ ipv4, ipv6 }: Gateways, { ipFamily }: InterfaceConfig): Gateways {
  if (ipFamily !== "IPv6") return { ipv4, ipv6: ipFamily === "IPv4" ? undefined : ipv6 };
  if (ipv6 !== undefined || ipv4 === undefined) return { ipv4: undefined, ipv6 };
  const text =
    "ipFamily is IPv6, but this host does not forward IPv6. Set net.ipv6.conf.all.forwarding=1, and use an MTU of at least 1280";
  throw cniError("CNI_CONFIG_INVALID", text);
}

function gatewaySubnet({ addressRequests }: Source, { subnet }: InterfaceConfig, overlay: CniOverlay): Cidr {
  const [first] = addressRequests;
  return first?.kind === "exact" ? subnetOf(first.address) : (subnet ?? overlay.subnet());
}

/**
 * Returns the container's routes, each with its gateway. Of several routes to one destination, the first is kept.
 * @throws CNI_CONFIG_INVALID for a route that has no gateway
 */
function routesBy(gateways: Gateways, network: InterfaceConfig, source: Source): readonly CniRoute[] {
  const everywhere = [
    ...(gateways.ipv4 === undefined ? [] : [{ dst: "0.0.0.0/0", gw: gateways.ipv4 }]),
    ...(gateways.ipv6 === undefined ? [] : [{ dst: "::/0", gw: gateways.ipv6 }]),
  ];
  if (network.isDefaultGateway && everywhere.length === 0)
    throw cniError("CNI_CONFIG_INVALID", "isDefaultGateway is set, but the IPAM plugin did not return a gateway");
  const named = [...network.routes, ...source.routes].map((route) => {
    const gw = route.gw ?? (familyOf(route.dst) === "IPv6" ? gateways.ipv6 : gateways.ipv4);
    if (gw === undefined) throw cniError("CNI_CONFIG_INVALID", `the route to ${route.dst} has no gateway`);
    return { ...route, gw };
  });
  const all = [...named, ...(network.isDefaultGateway ? everywhere : [])];
  return [...new Map(all.toReversed().map((route) => [route.dst, route])).values()].toReversed();
}
