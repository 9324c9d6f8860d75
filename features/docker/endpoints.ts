/**
 * The router as Docker's network plugin (libnetwork's remote network driver). An endpoint is a container's interface.
 * Docker has the plugin create it before the container has a network namespace. Later Docker itself moves the interface
 * there, and adds the addresses. This file keeps no state: an interface's row names its endpoint, and has what a
 * repeated call needs (features/docker/README.md#repeated-and-late-calls). A network has the same name in Docker and in
 * the mesh (features/docker/README.md#networks-by-name).
 */

import { type Cidr, formatCidr, type Ipv4, parseAddressWithPrefix, parseIpv4, subnetOf } from "../../base/address.ts";
import { ipOf } from "../../base/ip.ts";
import { wrongValue } from "../../base/json/read.ts";
import type { Fields } from "../../base/json/values.ts";
import { dockerPartOf, type Sandbox, sandboxOf } from "../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { assertNetworkLabelIsValid, assertNoOtherNetworks, egressLabel } from "../containers/allowlist.ts";
import { routesNeedDefaultNetwork } from "../containers/container-routes.ts";
import { effectiveSettings } from "../containers/descriptions.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import { isPinned, mainRoutesOf } from "../containers/host-routes.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import { type AddressOwner, ownerBy } from "../containers/owners.ts";
import { assertLabelsTakeEffect } from "../containers/weave-labels.ts";
import { defaultNetworkName } from "../networks/network.ts";
import type { StartingContainer } from "./adapter.ts";
import { inAddressOrder, positionAmong } from "./address-order.ts";
import { derivedIpv6, interfacePrefix, isOnDefaultNetwork, ownerFor, syntheticOwnerOf } from "./addresses.ts";
import { dockerRefusal, unsupportedInDocker } from "./error.ts";
import { groupDestinations } from "./multicast-routes.ts";
import type { DockerOverlay } from "./plugin.ts";
import type { PluginRequest } from "./plugin-request.ts";
import { leaseKeyOfStarting } from "./starting.ts";

/**
 * Each weave interface of a container has a different rank, which selects the prefix length of its route to the DNS
 * server (`routeToServer`). There are only 16 ranks, /32 to /17, because a shorter prefix would contain the clouds'
 * metadata service at 169.254.169.254.
 */
const ranks = Array.from({ length: 16 }, (_, rank) => rank);
const hostsNetns = "/proc/self/ns/net";
const interfaceNameOption = "com.docker.network.endpoint.ifname";

type Handler = (request: PluginRequest, overlay: DockerOverlay, signal: AbortSignal) => Promise<object>;

/** Makes a handler wait for the earlier calls that concern the same endpoint or the same address. */
export function serializedByEndpoint(handler: Handler): Handler {
  return (request, overlay, signal) =>
    overlay.calls.forEndpoint(request.EndpointID ?? "", () => {
      const address =
        addressOf(request.Interface) ?? (rowOf(request, overlay) ?? rivalOf(request, overlay)?.row)?.addresses[0];
      return overlay.calls.forAddress(address?.address, () => handler(request, overlay, signal));
    });
}

/**
 * Handles `CreateEndpoint`: creates the container's veth pair, with both ends in the host's namespace.
 * @throws FIELD_INVALID, DOCKER_REFUSED, NETWORK_REFUSED
 */
export async function createEndpoint(
  request: PluginRequest,
  overlay: DockerOverlay,
  signal: AbortSignal,
): Promise<object> {
  const wanted = request.Interface;
  const given = addressOf(wanted);
  // A /32 means an address on the network `weave` (network-routes.ts), so restore that network's prefix length.
  const isSingle = given?.prefixLength === 32;
  const address = isSingle ? { ...given, prefixLength: overlay.subnet().prefixLength } : given;
  const owner = address === undefined ? ownerByEndpoint(request) : syntheticOwnerOf(address.address, overlay);
  if (owner === undefined) {
    const text = wanted.Address;
    throw dockerRefusal(`address ${text} is not allocated on this host. Start the container again`);
  }
  overlay.calls.endPending(owner);
  if (request.Options[interfaceNameOption] !== undefined)
    throw unsupportedInDocker(
      "weave interfaces cannot be renamed",
      `--driver-opt ${interfaceNameOption}`,
      "`interface_name`",
    );
  const { network, mtu, asksIpv6 } = await networkOf(request, address && subnetOf(address), overlay, signal);
  const givenIpv6 = wanted.AddressIPv6;
  const hasIpv6 = givenIpv6 !== undefined;
  if (hasIpv6 && address !== undefined && ipOf(givenIpv6) !== ipOf(derivedIpv6(address, overlay))) {
    throw dockerRefusal(
      "Docker created this network at the same time as another one and mixed up their IPv6 pools. Recreate the network",
    );
  }
  // Open the firewall now: Docker may have started after the router, and drops forwarded traffic that no rule accepts.
  await overlay.assureForwarding();
  const mac = wanted.MacAddress;
  // If the address has an interface already, this returns it unchanged.
  const row = await overlay.containers.join(
    {
      id: owner.container,
      netns: hostsNetns,
      interface: owner.interface,
      network,
      mtu,
      addressRequests: [address === undefined ? { kind: "default" } : { kind: "exact", address }],
      leaseKey: address === undefined ? await leaseKeyOfStarting(overlay, network) : undefined,
      ipv6: hasIpv6 || asksIpv6 || overlay.networks.hasIpv6(network) ? undefined : [],
      extras: { waitsAs: waitingName(owner), mac: mac?.toLowerCase() },
      runtime: { kind: "docker", endpoint: endpointOf(request) },
    },
    signal,
  );
  if (dockerPartOf(row)?.endpoint !== endpointOf(request)) await addRival(row, request, overlay);
  const [ipv4] = row.addresses;
  const [ipv6] = row.ipv6;
  // Return only the addresses that Docker did not supply, and never the MAC. Tools that recreate containers copy a MAC
  // from `docker inspect` into the next container's settings, and Docker then sets it on an interface that may have
  // another address (features/containers/README.md#copied-macs).
  return {
    Interface: {
      ...(address === undefined && ipv4 !== undefined && { Address: formatCidr(ipv4) }),
      ...(ipv6 !== undefined && !hasIpv6 && { AddressIPv6: isSingle ? `${ipOf(ipv6)}/128` : ipv6 }),
    },
  };
}

/**
 * Records an endpoint whose address already has the interface of another endpoint. One of the two is left from an
 * abandoned start, but only `Join` shows which.
 * @throws DOCKER_REFUSED if a container has joined the interface
 */
async function addRival(row: EndpointRow, request: PluginRequest, overlay: ContainerOverlay): Promise<void> {
  const { NetworkID, EndpointID, Interface } = request;
  if (sandboxOf(row) !== undefined)
    throw dockerRefusal(
      `address ${Interface.Address} is in use by another container. Stop that container, or choose a different address`,
    );
  if (rivalOf(request, overlay) !== undefined) return;
  const rivals = [...(dockerPartOf(row)?.rivals ?? []), { NetworkID, EndpointID, Interface }];
  await overlay.containers.lifeCycle.run({ kind: "report", ports: { [row.hostInterface]: { rivals } } });
}

/** If the request's endpoint is a rival, creates the interface anew with that endpoint's own settings, such as its MAC. */
async function promoteRival(request: PluginRequest, overlay: DockerOverlay, signal: AbortSignal): Promise<void> {
  const rival = rivalOf(request, overlay);
  if (rival === undefined) return;
  await overlay.containers.leave(ownerBy(rival.row), { keepsAddresses: true });
  await createEndpoint({ ...request, ...rival.created }, overlay, signal);
}

/**
 * Returns the address in Docker's request. Undefined with `--ipam-driver null`, where this driver assigns the address.
 * @throws FIELD_INVALID
 */
function addressOf(wanted: PluginRequest["Interface"]): Cidr | undefined {
  const text = wanted.Address;
  const address = text === undefined ? undefined : parseAddressWithPrefix(text);
  if (text !== undefined && address === undefined)
    throw wrongValue("Interface.Address", text, "an address with a prefix length");
  return address;
}

/**
 * Returns the name of the mesh's network, together with the options that Docker has for it. Creates the network if it
 * is missing. For the default network the result is empty.
 */
async function networkOf(
  request: PluginRequest,
  subnet: Cidr | undefined,
  overlay: DockerOverlay,
  signal: AbortSignal,
): Promise<{ readonly network?: string; readonly mtu?: number; readonly asksIpv6?: boolean }> {
  if (subnet !== undefined && isOnDefaultNetwork(subnet, overlay)) return {};
  const { name, ipv6, mtu = overlay.mtu } = await overlay.adapter.networks.get(request.NetworkID ?? "");
  await overlay.ensureNetwork(name, subnet, signal);
  // Limit the MTU to the mesh's, because larger frames would not reach other hosts.
  return { network: name, mtu: Math.min(mtu, overlay.mtu), asksIpv6: ipv6 };
}

/**
 * Handles `Join`, Docker's last call before the container starts. A repeated call gets the first response and changes
 * nothing, because the router cannot know which of the responses Docker uses.
 * @throws DOCKER_REFUSED, and the errors of wrong labels
 */
export async function joinEndpoint(
  request: PluginRequest,
  overlay: DockerOverlay,
  signal: AbortSignal,
): Promise<object> {
  const { lifeCycle } = overlay.containers;
  const known = rivalOf(request, overlay)?.row ?? existingRowOf(request, overlay);
  // Docker can also move an interface back to the host and join it again. The sweep then erases the first response.
  if (known.inside) await lifeCycle.run({ kind: "sweep", owners: [ownerBy(known)], releasesAddresses: false });
  const answered = dockerPartOf(rowOf(request, overlay) ?? {})?.sandbox;
  if (answered?.response !== undefined && answered.key === request.SandboxKey) {
    await overlay.egressPorts.hold();
    return answered.response;
  }
  overlay.oneAddress.joining(known);
  const { row, sandbox } = await prepareStart(request, overlay, signal);
  const response = answerToJoin(row, sandbox, overlay);
  await lifeCycle.run({ kind: "report", ports: { [row.hostInterface]: { sandbox: { ...sandbox, response } } } });
  return response;
}

/**
 * Applies the container's labels, and so opens the port. While dockerd itself starts, its API does not report labels,
 * and the port stays closed until it does.
 */
async function prepareStart(
  request: PluginRequest,
  overlay: DockerOverlay,
  signal: AbortSignal,
): Promise<{ readonly row: EndpointRow; readonly sandbox: Sandbox }> {
  const { adapter, containers, egressPorts } = overlay;
  const wasUp = adapter.isUp;
  const container = await adapter.containerOfEndpoint(request.NetworkID ?? "", endpointOf(request));
  // Refuse the start if the labels are unknown, because they may name routes that the container must have.
  if (container === undefined && wasUp)
    throw dockerRefusal("Docker did not report the container's labels in time. Start the container again");
  await promoteRival(request, overlay, signal);
  const before = existingRowOf(request, overlay);
  const port = before.hostInterface;
  if (container !== undefined) assertListsTakeEffect(before, container, overlay);
  if (container !== undefined && !container.isInternal && egressNetworkOf(container) === undefined)
    await egressPorts.ensureBridge();
  if (container !== undefined) await assertNotAttached(before, container, request.SandboxKey ?? "", overlay);
  const id = container?.id ?? (await containerIn(request.SandboxKey ?? "", overlay));
  const sandbox = await sandboxFor(request, before, { id, container }, overlay);
  const resolvers = container?.resolvers ?? (await adapter.resolversFor([]));
  const inspected = container && adapter.containers.get(container.id);
  const networkStack = inspected?.networkStack ?? (id === undefined ? undefined : adapter.files.networkStackOf(id));
  const priority = container?.networks.find(({ network }) => network === before.network)?.priority;
  const resolvConf = id === undefined ? undefined : adapter.files.resolvConfOf(id);
  await containers.lifeCycle.run({
    kind: "report",
    ports: { [port]: { sandbox, resolvers, dnsServers: container?.dnsServers, resolvConf, networkStack, priority } },
    container,
  });
  // Inspect a known container again, because Docker sends no event when it joins an endpoint a second time.
  if (before.description) void overlay.follower.refresh(visibleContainerId(before));
  const row = existingRowOf(request, overlay);
  if (container !== undefined) assertRoutesTakeEffect(row, container);
  await overlay.firstQueries.beforeStart(row, sandbox, waitingName(ownerBy(row)));
  await Promise.all([
    // Write the state inside the container now: the DNS redirection, and the routes of its other interfaces.
    overlay.routes.whileDockerWaits(sandbox.key, () => containers.lifeCycle.run({ kind: "configure", port })),
    // Block new ports first, because Docker may give the container its egress interface as soon as it has this
    // response.
    egressPorts.hold(),
  ]);
  return { row, sandbox: dockerPartOf(row)?.sandbox ?? sandbox };
}

/**
 * Returns the id of a sandbox's container while dockerd starts, from the first process in its namespace. Docker's files
 * then have the container's settings. If this fails, the inspection after the start reports them.
 */
async function containerIn(
  key: string,
  { adapter, containers: { kernel } }: DockerOverlay,
): Promise<string | undefined> {
  const namespace = await kernel.namespaceOfSandbox(key);
  const path = namespace && (await kernel.namespacesByIdentity()).get(namespace.identity);
  return path === undefined ? undefined : adapter.files.containerOf(path);
}

/**
 * Refuses a container that has a conflicting interface from `weave attach`. Docker would otherwise fail on that
 * interface's routes, with an error that names no remedy.
 * @throws DOCKER_REFUSED
 */
async function assertNotAttached(
  row: EndpointRow,
  { id, name }: StartingContainer,
  sandbox: string,
  { endpoints, containers: { kernel } }: DockerOverlay,
): Promise<void> {
  const conflicts = ({ network }: EndpointRow) =>
    [defaultNetwork, row.network].includes(network) || row.network === defaultNetwork;
  for (const attached of endpoints.all().filter((candidate) => candidate.containerId === id && conflicts(candidate))) {
    // Skip a row in another namespace, which is left from before the container's restart.
    if ((await kernel.namespaceOfSandbox(sandbox))?.identity !== attached.inside?.identity) continue;
    if ((await kernel.locatePort(attached.hostInterface)) !== "gone")
      throw dockerRefusal(
        `${name} already has interface ${attached.interface}, which was added by weave attach. Use weave attach to add this network too, or run weave detach ${name} first`,
      );
  }
}

/**
 * Decides the new interface's rank (see `ranks`), the position of its addresses, its first routes, and whether it carries multicast.
 * @throws DOCKER_REFUSED
 */
async function sandboxFor(
  request: PluginRequest,
  row: EndpointRow,
  { id, container }: { readonly id: string | undefined; readonly container: StartingContainer | undefined },
  { adapter, endpoints, containers }: DockerOverlay,
): Promise<Sandbox> {
  const key = request.SandboxKey ?? "";
  const siblings = endpoints
    .all()
    .filter((sibling) => sandboxOf(sibling) === key && sibling.hostInterface !== row.hostInterface);
  const answered = siblings.flatMap((sibling) => dockerPartOf(sibling)?.sandbox ?? []);
  // Reserve rank 0, which gives the most specific route to the host, for the network `weave`, because only that network
  // has routes through the host.
  const preferred = row.network === defaultNetwork ? ranks : [...ranks.slice(1), 0];
  const rank = preferred.find((free) => !answered.some((taken) => taken.rank === free));
  if (rank === undefined) throw dockerRefusal(`a container can be on at most ${ranks.length} weave networks`);
  // Choose the multicast interface now, because programs join their groups as soon as they start. multicast-routes.ts
  // corrects a wrong guess later.
  const isFirst = container === undefined || container.multicastNetwork === request.NetworkID;
  const isTaken = answered.some(({ hasMulticast }) => hasMulticast) || siblings.some(({ inside }) => inside);
  const isDnsLate = (await containers.kernel.namespaceOfSandbox(key)) === undefined;
  const { name = "", isInternal = false } = adapter.networks.find(request.NetworkID ?? "") ?? {};
  const priority =
    container === undefined && id !== undefined
      ? adapter.files.priorityOf(id, name)
      : container?.networks.find(({ network }) => network === row.network)?.priority;
  const position = positionAmong(
    answered,
    { priority: priority ?? 0, isInternal, network: name },
    { release: await adapter.release(), isRunning: container?.isRunning ?? siblings.some(({ inside }) => inside) },
  );
  const routes = containers.hostRoutes.firstRoutesOf(row);
  return { key, rank, ...position, routes, hasMulticast: isFirst && !isTaken, isDnsLate };
}

/**
 * Refuses a container if the labels of its network are wrong, or if it could evade an allowlist by one of Docker's own
 * networks.
 * @throws API_REQUEST_INVALID, NETWORK_REFUSED
 */
function assertListsTakeEffect(row: EndpointRow, container: StartingContainer, { containers }: ContainerOverlay): void {
  const { name, labels, joining, networks, ownNetworks } = container;
  assertLabelsTakeEffect(joining.labels, "network");
  // A Docker network with the subnet of `weave` is that network, whatever its name.
  assertNetworkLabelIsValid(
    row.network === defaultNetwork ? defaultNetworkName : joining.name,
    joining.labels[egressLabel],
  );
  const [ofNetwork] = containers.allowlists.of([row, ...networks]);
  const list = labels?.[egressLabel] === undefined ? ofNetwork : ({ scope: "container", name } as const);
  const others = ownNetworks.map((network) => `network ${network.name}`);
  if (list !== undefined) assertNoOtherNetworks(name, list, others);
}

/** Refuses a container whose label `weave.route` would have no effect. @throws ROUTE_REFUSED, DOCKER_REFUSED */
function assertRoutesTakeEffect(row: EndpointRow, container: StartingContainer): void {
  const isOnWeave = [row, ...container.networks].some(({ network }) => network === defaultNetwork);
  if (row.description && effectiveSettings(row.description).routes?.length && !isOnWeave)
    throw routesNeedDefaultNetwork(container.name);
  const egressNetwork = egressNetworkOf(container);
  if (!isPinned(row) || egressNetwork === undefined) return;
  throw dockerRefusal(
    `${container.name} has weave.route=default, but its packets could leave through Docker network ${egressNetwork}. Disconnect it from that network, or make the network internal`,
  );
}

/**
 * Returns the name of a network of the container by which packets can leave the host without weave, if there is one.
 */
function egressNetworkOf({ ownNetworks }: StartingContainer): string | undefined {
  return ownNetworks.find(({ hasEgress }) => hasEgress)?.name;
}

/**
 * Builds the response to `Join`. It tells Docker which interface to move into the container, and which routes to add.
 */
function answerToJoin(row: EndpointRow, { rank, routes, hasMulticast }: Sandbox, overlay: DockerOverlay): Fields {
  const onLink = [
    routeToServer(rank),
    ...(hasMulticast ? groupDestinations : []),
    ...overlay.routes.firstRoutesOf(row),
  ];
  return {
    // If the response names a gateway, Docker does not connect the container to docker_gwbridge.
    ...(isPinned(row) && { Gateway: linkLocalAddress }),
    InterfaceName: { SrcName: waitingName(ownerBy(row)), DstPrefix: interfacePrefix },
    StaticRoutes: [
      ...onLink.map((Destination) => ({ Destination, RouteType: 1 })),
      ...mainRoutesOf(row, routes).map((Destination) => ({ Destination, RouteType: 0, NextHop: linkLocalAddress })),
    ],
  };
}

/**
 * Returns the destination of an interface's route to the DNS server. Docker fails if a container has two routes to one
 * destination. So each rank has a different prefix around the server's address, and the container keeps a route
 * whichever network it leaves.
 */
function routeToServer(rank: number): string {
  return formatCidr(subnetOf({ address: parseIpv4(linkLocalAddress) as Ipv4, prefixLength: 32 - rank }));
}

/**
 * Handles `DeleteEndpoint`. An address from the address plugin stays allocated until Docker releases it. The interface
 * may already have disappeared with its container.
 */
export async function deleteEndpoint(request: PluginRequest, overlay: ContainerOverlay): Promise<object> {
  const row = rowOf(request, overlay);
  // Leave a contested interface to `Join` or to the sweep, because the rival may be the endpoint that is starting.
  if (row && dockerPartOf(row)?.rivals) return {};
  const own = ownerByEndpoint(request);
  if (row === undefined || row.containerId === own.container) await overlay.containers.leave(own);
  else await overlay.containers.leave(ownerBy(row), { keepsAddresses: true });
  return {};
}

/**
 * Handles `Leave`, which undoes what `endpointInfo` did. Docker itself moves the interface back to the host, and then
 * calls `DeleteEndpoint`.
 */
export async function leaveEndpoint(request: PluginRequest, overlay: DockerOverlay): Promise<object> {
  const row = rowOf(request, overlay);
  if (row === undefined) return {};
  await overlay.platform.changeHostsFile(overlay.adapter.files, "restore", row);
  await overlay.oneAddress.leaving(row);
  return {};
}

/**
 * Returns additional fields of an endpoint for `docker network inspect`. Docker also makes this call between `Join` and
 * the container's start, so /etc/hosts is corrected here, and the egress address is hidden.
 */
export async function endpointInfo(request: PluginRequest, overlay: DockerOverlay): Promise<object> {
  const row = rowOf(request, overlay);
  if (row === undefined) return { Value: {} };
  const siblings = overlay.endpoints.all().filter((other) => sandboxOf(other) && sandboxOf(other) === sandboxOf(row));
  await overlay.platform.changeHostsFile(overlay.adapter.files, "correct", row, inAddressOrder(siblings));
  await overlay.oneAddress.connected(row);
  return { Value: { "works.weave.interface": row.hostInterface, addresses: row.addresses.map(formatCidr).join(" ") } };
}

function rowOf(request: PluginRequest, { endpoints }: ContainerOverlay): EndpointRow | undefined {
  const endpoint = endpointOf(request);
  return endpoints.all().find((row) => dockerPartOf(row)?.endpoint === endpoint);
}

/** Finds the row that lists the request's endpoint as a rival, and the fields of that endpoint's `CreateEndpoint`. */
function rivalOf(request: PluginRequest, { endpoints }: ContainerOverlay) {
  for (const row of endpoints.all()) {
    const created = dockerPartOf(row)?.rivals?.find(({ EndpointID }) => EndpointID === request.EndpointID);
    if (created !== undefined) return { row, created };
  }
  return undefined;
}

/** Returns the row of the request's endpoint. @throws DOCKER_REFUSED if there is none */
function existingRowOf(request: PluginRequest, overlay: ContainerOverlay): EndpointRow {
  const row = rowOf(request, overlay);
  if (row === undefined) throw dockerRefusal(`there is no interface for endpoint ${endpointOf(request)}`);
  return row;
}

/**
 * Returns the request's endpoint id. Docker may repeat a failed call without its body, and that must not look like a
 * success.
 * @throws FIELD_INVALID
 */
function endpointOf(request: PluginRequest): string {
  const endpoint = request.EndpointID;
  if (endpoint === undefined) throw wrongValue("EndpointID", "", "an endpoint's id");
  return endpoint;
}

/** Returns the synthetic owner of an address that the network driver assigns, with `--ipam-driver null`. */
const ownerByEndpoint = (request: PluginRequest) => ownerFor(endpointOf(request).slice(0, 12));

/**
 * Returns the interface's name in the host's namespace until Docker moves it. It has at most 15 characters, and differs
 * from the names of bridge ports.
 */
function waitingName({ container }: AddressOwner): string {
  return `we${container.slice(-12)}`;
}
