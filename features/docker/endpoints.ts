/**
 * Docker's network plugin (libnetwork's remote network driver). An endpoint is a container's interface: Docker has it
 * made before the container has a network namespace, and takes it there itself, with the addresses, when that is there.
 * Nothing is remembered here: an interface's row names its endpoint. A network has the same name in Docker and in
 * the mesh (decision 0043).
 */

import { type Cidr, formatCidr, type Ipv4, parseAddressWithPrefix, parseIpv4, subnetOf } from "../../base/address.ts";
import { type Fields, fieldsAt, textAt, wrong } from "../../base/fields.ts";
import { ipOf } from "../../base/ip.ts";
import { dockerPartOf, type Sandbox, sandboxOf } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { assertNoOtherNetworks, egressLabel } from "../containers/allowlist.ts";
import { routesNeedDefaultNetwork } from "../containers/container-routes.ts";
import { settingsIn } from "../containers/descriptions.ts";
import { type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import { isPinned, mainRoutesOf } from "../containers/host-routes.ts";
import type { Overlay } from "../containers/overlay.ts";
import { type AddressOwner, ownerBy } from "../containers/owners.ts";
import type { StartingContainer } from "./adapter.ts";
import { interfacePrefix, ipv6For, isDefault, ownerFor, ownerOf } from "./addresses.ts";
import { refusal, unsupported } from "./error.ts";
import { changeHostsFile } from "./hosts-file.ts";
import { groupDestinations } from "./multicast-routes.ts";
import type { DockerOverlay } from "./plugin.ts";
import { leaseKeyOfStarting } from "./starting.ts";

/** The shortest prefix of `routeToServer`, /17, does not contain the metadata service of clouds at 169.254.169.254. */
const ranks = Array.from({ length: 16 }, (_, rank) => rank);
const hostsNetns = "/proc/self/ns/net";
const interfaceNameOption = "com.docker.network.endpoint.ifname";

/** @throws FIELD_INVALID, DOCKER_REFUSED, NETWORK_REFUSED */
export async function createEndpoint(request: Fields, overlay: DockerOverlay, signal: AbortSignal): Promise<object> {
  if (interfaceNameOption in fieldsAt(request, "Options"))
    throw unsupported(
      "interfaces of weave cannot be renamed",
      `--driver-opt ${interfaceNameOption}`,
      "`interface_name`",
    );
  const wanted = fieldsAt(request, "Interface");
  const given = addressOf(wanted);
  // Only addresses on `weave` have this prefix (network-routes.ts).
  const isSingle = given?.prefixLength === 32;
  const address = isSingle ? { ...given, prefixLength: overlay.subnet().prefixLength } : given;
  const owner = address === undefined ? ownerByEndpoint(request) : ownerOf(address.address, overlay);
  if (owner === undefined) {
    const text = textAt(wanted, "Address");
    throw refusal(`the address ${text} is not allocated on this host. Start the container again`);
  }
  const { network, mtu, asksIpv6 } = await networkOf(request, address && subnetOf(address), overlay, signal);
  const givenIpv6 = textAt(wanted, "AddressIPv6");
  const hasIpv6 = givenIpv6 !== undefined;
  if (hasIpv6 && address !== undefined && ipOf(givenIpv6) !== ipOf(ipv6For(address, overlay))) {
    throw refusal(
      "Docker created this network at the same time as another one, and mixed up their IPv6 pools. Create it again",
    );
  }
  // Docker may have started after us, and drops traffic that no rule accepts.
  await overlay.assureForwarding();
  const mac = textAt(wanted, "MacAddress");
  // A repeated call must not replace an interface that Docker has moved already.
  const row =
    rowOf(request, overlay) ??
    (await overlay.containers.join(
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
    ));
  const [[ipv4], [ipv6]] = [row.addresses, row.ipv6];
  // Return only the addresses that Docker did not supply, and never the MAC. Updaters copy a MAC from `docker inspect` into
  // the next container's settings, and Docker then sets it on an interface that may have another address (decision 0144).
  return {
    Interface: {
      ...(address === undefined && ipv4 !== undefined && { Address: formatCidr(ipv4) }),
      ...(ipv6 !== undefined && !hasIpv6 && { AddressIPv6: isSingle ? `${ipOf(ipv6)}/128` : ipv6 }),
    },
  };
}

/** Undefined: the network has `--ipam-driver null`, and the driver assigns the address. @throws FIELD_INVALID */
function addressOf(wanted: Fields): Cidr | undefined {
  const text = textAt(wanted, "Address");
  const address = text === undefined ? undefined : parseAddressWithPrefix(text);
  if (text !== undefined && address === undefined) throw wrong("Interface.Address", text, "an address with its prefix");
  return address;
}

/** The name of the mesh's network, which is created if it is missing, and Docker's options. All are absent for the default network. */
async function networkOf(
  request: Fields,
  subnet: Cidr | undefined,
  overlay: DockerOverlay,
  signal: AbortSignal,
): Promise<{ readonly network?: string; readonly mtu?: number; readonly asksIpv6?: boolean }> {
  if (subnet !== undefined && isDefault(subnet, overlay)) return {};
  const { name, ipv6, mtu = overlay.mtu } = await overlay.adapter.networks.get(textAt(request, "NetworkID") ?? "");
  await overlay.ensureNetwork(name, subnet, signal);
  // Larger frames would not reach other hosts.
  return { network: name, mtu: Math.min(mtu, overlay.mtu), asksIpv6: ipv6 };
}

/**
 * Docker's last call before the container starts. It applies the container's labels, and so opens the port. While Docker itself starts,
 * its API does not answer, and the port stays closed until it does.
 * @throws DOCKER_REFUSED, and the errors of wrong labels
 */
export async function joinEndpoint(request: Fields, overlay: DockerOverlay): Promise<object> {
  const { adapter, containers, egressPorts } = overlay;
  const before = existingRowOf(request, overlay);
  const port = before.hostInterface;
  const wasUp = adapter.isUp;
  const container = await adapter.containerOfEndpoint(textAt(request, "NetworkID") ?? "", endpointOf(request));
  // A new container may have routes that this host does not know yet.
  if (container === undefined && wasUp)
    throw refusal("Docker did not report the container's labels in time. Start it again");
  if (container?.labels?.[egressLabel] !== undefined)
    assertNoOtherNetworks(
      container.name,
      container.ownNetworks.map(({ name }) => `the network ${name}`),
    );
  if (container !== undefined && !container.isInternal && egressNetworkOf(container) === undefined)
    await egressPorts.ensureBridge();
  if (container !== undefined) await assertNotAttached(before, container, textAt(request, "SandboxKey") ?? "", overlay);
  const sandbox = await sandboxFor(request, before, container, overlay);
  const resolvers = container?.resolvers ?? (await adapter.resolversFor([]));
  await containers.lifeCycle.run({
    kind: "report",
    ports: { [port]: { sandbox, resolvers, dnsServers: container?.dnsServers } },
    container,
  });
  // Docker sends no event when it joins an endpoint again.
  if (before.description) void overlay.follower.refresh(idOf(before));
  const row = existingRowOf(request, overlay);
  if (container !== undefined) assertRoutesTakeEffect(row, container);
  await overlay.firstQueries.beforeStart(row, sandbox, waitingName(ownerBy(row)));
  await Promise.all([
    // For the DNS server, and for the routes of the container's other interfaces.
    overlay.routes.whileDockerWaits(sandbox.key, () => containers.lifeCycle.run({ kind: "configure", port })),
    // Docker may give the container its egress interface as soon as it has the answer.
    egressPorts.hold(),
  ]);
  return answerToJoin(row, dockerPartOf(row)?.sandbox ?? sandbox, overlay);
}

/** Docker would fail at the routes of an interface that `weave attach` made, and would name no remedy. @throws DOCKER_REFUSED */
async function assertNotAttached(
  row: EndpointRow,
  { id, name }: StartingContainer,
  sandbox: string,
  { endpoints, containers: { kernel } }: DockerOverlay,
): Promise<void> {
  const conflicts = ({ network }: EndpointRow) =>
    [defaultNetwork, row.network].includes(network) || row.network === defaultNetwork;
  for (const other of endpoints.all().filter((candidate) => candidate.containerId === id && conflicts(candidate))) {
    // The row may be from before the container's restart.
    if ((await kernel.namespaceOfSandbox(sandbox))?.identity !== other.inside?.identity) continue;
    if ((await kernel.locatePort(other.hostInterface)) !== "gone")
      throw refusal(
        `${name} has the interface ${other.interface} from weave attach. Add this network with weave attach too, or run weave detach ${name} first`,
      );
  }
}

/** @throws DOCKER_REFUSED */
async function sandboxFor(
  request: Fields,
  row: EndpointRow,
  container: StartingContainer | undefined,
  { endpoints, containers }: DockerOverlay,
): Promise<Sandbox> {
  const key = textAt(request, "SandboxKey") ?? "";
  const siblings = endpoints
    .all()
    .filter((other) => sandboxOf(other) === key && other.hostInterface !== row.hostInterface);
  const answered = siblings.flatMap((other) => dockerPartOf(other)?.sandbox ?? []);
  // Rank 0 has the most specific route to the host, and only `weave` has routes through the host.
  const preferred = row.network === defaultNetwork ? ranks : [...ranks.slice(1), 0];
  const rank = preferred.find((free) => !answered.some((other) => other.rank === free));
  if (rank === undefined) throw refusal(`a container can be on at most ${ranks.length} networks of weave`);
  // Programs join their groups at once. multicast-routes.ts corrects a guess after the start.
  const isFirst = container === undefined || container.multicastNetwork === textAt(request, "NetworkID");
  const isTaken = answered.some(({ hasMulticast }) => hasMulticast) || siblings.some(({ inside }) => inside);
  const isDnsLate = (await containers.kernel.namespaceOfSandbox(key)) === undefined;
  return { key, rank, routes: containers.hostRoutes.firstRoutesOf(row), hasMulticast: isFirst && !isTaken, isDnsLate };
}

/** Refuses a container whose label `weave.route` would have no effect. @throws ROUTE_REFUSED, DOCKER_REFUSED */
function assertRoutesTakeEffect(row: EndpointRow, container: StartingContainer): void {
  const isOnWeave = [row, ...container.networks].some(({ network }) => network === defaultNetwork);
  if (row.description && settingsIn(row.description).routes?.length && !isOnWeave)
    throw routesNeedDefaultNetwork(container.name);
  const other = egressNetworkOf(container);
  if (!isPinned(row) || other === undefined) return;
  throw refusal(
    `${container.name} has the route default, but its packets could leave by Docker's network ${other}. Take it off that network, or make that network internal`,
  );
}

/** One of the container's networks by which packets can leave the host without weave. */
function egressNetworkOf({ ownNetworks }: StartingContainer): string | undefined {
  return ownNetworks.find(({ hasEgress }) => hasEgress)?.name;
}

/** Docker moves the interface, and adds these routes. */
function answerToJoin(row: EndpointRow, { rank, routes, hasMulticast }: Sandbox, overlay: DockerOverlay): object {
  const onLink = [
    routeToServer(rank),
    ...(hasMulticast ? groupDestinations : []),
    ...overlay.routes.firstRoutesOf(row),
  ];
  return {
    // With a gateway, Docker does not connect the container to its own bridge.
    ...(isPinned(row) && { Gateway: linkLocalAddress }),
    InterfaceName: { SrcName: waitingName(ownerBy(row)), DstPrefix: interfacePrefix },
    StaticRoutes: [
      ...onLink.map((Destination) => ({ Destination, RouteType: 1 })),
      ...mainRoutesOf(row, routes).map((Destination) => ({ Destination, RouteType: 0, NextHop: linkLocalAddress })),
    ],
  };
}

/**
 * To the DNS server. Docker fails if a container has two routes to one destination. So each rank has another prefix around the
 * server's address, and the container keeps a route whichever network it leaves.
 */
function routeToServer(rank: number): string {
  return formatCidr(subnetOf({ address: parseIpv4(linkLocalAddress) as Ipv4, prefixLength: 32 - rank }));
}

/** An address of the address plugin stays until Docker releases it. The interface may have ended with its container. */
export async function deleteEndpoint(request: Fields, overlay: Overlay): Promise<object> {
  const row = rowOf(request, overlay);
  const own = ownerByEndpoint(request);
  if (row === undefined || row.containerId === own.container) await overlay.containers.leave(own);
  else await overlay.containers.leave(ownerBy(row), { keepsAddresses: true });
  return {};
}

/** Docker brings the interface back to the host, and has the endpoint deleted. */
export async function leaveEndpoint(request: Fields, overlay: DockerOverlay): Promise<object> {
  const row = rowOf(request, overlay);
  if (row !== undefined) await changeHostsFile(overlay.adapter.files, "restore", row);
  return {};
}

/** Additional fields of an endpoint for `docker network inspect`. Docker also asks between `Join` and the container's start. */
export async function endpointInfo(request: Fields, overlay: DockerOverlay): Promise<object> {
  const row = rowOf(request, overlay);
  if (row !== undefined) await changeHostsFile(overlay.adapter.files, "correct", row);
  const addresses = row?.addresses.map(formatCidr).join(" ");
  return { Value: row === undefined ? {} : { "works.weave.interface": row.hostInterface, addresses } };
}

function rowOf(request: Fields, { endpoints }: Overlay): EndpointRow | undefined {
  const endpoint = endpointOf(request);
  return endpoints.all().find((row) => dockerPartOf(row)?.endpoint === endpoint);
}

/** @throws DOCKER_REFUSED */
function existingRowOf(request: Fields, overlay: Overlay): EndpointRow {
  const row = rowOf(request, overlay);
  if (row === undefined) throw refusal(`there is no interface for endpoint ${endpointOf(request)}`);
  return row;
}

/** Docker may repeat a call that failed without its body, which must not look done. @throws FIELD_INVALID */
function endpointOf(request: Fields): string {
  const endpoint = textAt(request, "EndpointID");
  if (endpoint === undefined) throw wrong("EndpointID", "", "an endpoint's id");
  return endpoint;
}

/** The owner of an address that the network driver assigns. */
const ownerByEndpoint = (request: Fields) => ownerFor(endpointOf(request).slice(0, 12));

/** The interface's name in the host's namespace until Docker moves it: at most 15 characters, unlike those of bridge ports. */
function waitingName({ container }: AddressOwner): string {
  return `we${container.slice(-12)}`;
}
