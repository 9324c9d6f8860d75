/**
 * Docker's network plugin (libnetwork's remote network driver). An endpoint is a container's interface: Docker has it
 * made before the container has a network namespace, and takes it there itself, with the addresses, when that is there.
 * Nothing is remembered here: an interface's row names its endpoint. A network has the same name in Docker and in
 * the mesh (decision 0043).
 */

import { type Cidr, formatCidr, type Ipv4, parseAddressWithPrefix, parseIpv4, subnetOf } from "../../base/address.ts";
import { type Fields, fieldsAt, textAt, wrong } from "../../base/fields.ts";
import { ipOf } from "../../base/ip.ts";
import { type Attachment, recordTag } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { halvesOfDefault } from "../../host/container-route.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { routesNeedDefaultNetwork } from "../containers/container-routes.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { Overlay } from "../containers/overlay.ts";
import { type AddressOwner, isDockers, ownerBy } from "../containers/owners.ts";
import { interfacePrefix, ipv6For, isDefault, ownerFor, ownerOf } from "./addresses.ts";
import { ensureEgressBridge } from "./egress-bridge.ts";
import { refusal, unsupported } from "./error.ts";
import { changeHostsFile } from "./hosts-file.ts";
import { containerOfEndpoint, type Joining } from "./labels.ts";
import type { DockerOverlay } from "./network-names.ts";
import { firstRoutes, groupDestinations, reconcileRoutes } from "./network-routes.ts";
import { leaseKeyOfStarting } from "./starting.ts";
import { serversAskedInside, serversOfStarting } from "./upstream-servers.ts";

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
    throw refusal(`${text} was not asked for, or is given back`);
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
  const attachment = await overlay.containers.join(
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
      row: { tag: recordTag(endpointOf(request)), isPending: true },
    },
    signal,
  );
  const [[ipv4], [ipv6]] = [attachment.addresses, attachment.ipv6];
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
  const { name, ipv6, mtu = overlay.mtu } = await overlay.dockerNetworks.get(textAt(request, "NetworkID") ?? "");
  await overlay.ensureNetwork(name, subnet, signal);
  // Larger frames would not reach other hosts.
  return { network: name, mtu: Math.min(mtu, overlay.mtu), asksIpv6: ipv6 };
}

/** @throws DOCKER_REFUSED */
export async function joinEndpoint(request: Fields, overlay: DockerOverlay): Promise<object> {
  const attached = overlay.endpoints.all();
  const attachment = attachmentOf(request, attached);
  if (attachment === undefined) {
    const endpoint = endpointOf(request);
    throw refusal(`there is no interface for endpoint ${endpoint}`);
  }
  const sandbox = recordTag(textAt(request, "SandboxKey") ?? "");
  const siblings = () => overlay.endpoints.all().filter((one) => one.sandbox === sandbox && one.tag !== attachment.tag);
  // Rank 0 has the most specific route to the host, and only `weave` has routes through the host.
  const preferred = attachment.network === defaultNetwork ? ranks : [...ranks.slice(1), 0];
  const rank = preferred.find((free) => !siblings().some((one) => one.rank === free));
  if (rank === undefined) throw refusal(`a container can be on at most ${ranks.length} networks of weave`);
  overlay.containers.note(attachment.hostInterface, { sandbox, rank });
  if (siblings().length > 0) await reconcileRoutes(sandbox, textAt(request, "SandboxKey") ?? "", overlay);
  const network = textAt(request, "NetworkID") ?? "";
  const container = await containerOfEndpoint(network, endpointOf(request), overlay.isDockerUp());
  if (container !== undefined && !container.isInternal && container.egressNetwork === undefined)
    await ensureEgressBridge();
  // Programs join their groups at once. `reconcileMulticast` corrects a guess after the start.
  const isFirst = container === undefined || (!container.isForeign && container.firstNetwork === network);
  const hasMulticast = isFirst && !siblings().some((one) => one.hasMulticast);
  const resolvers = await serversAskedInside(container === undefined ? [] : serversOfStarting(container.id));
  overlay.containers.note(attachment.hostInterface, { hasMulticast, resolvers });
  const destinations = await openIfKnown(container, attachment, overlay);
  const throughHost = destinations.filter((one) => !halvesOfDefault.includes(one));
  const offered = overlay.containers.offered.wantedBy(attachment);
  // Docker may give the container its egress interface as soon as it has this answer.
  overlay.containers.note(attachment.hostInterface, { awaitsEgressInterface: true, offered });
  const shared = siblings().find(({ egressInterface }) => egressInterface?.addresses.length)?.egressInterface;
  if (shared !== undefined) await overlay.containers.noteEgressInterface(attachment, shared);
  await overlay.holdNewPorts();
  return {
    // With a gateway, Docker does not connect the container to its own bridge.
    ...(throughHost.length < destinations.length && { Gateway: linkLocalAddress }),
    InterfaceName: { SrcName: waitingName(ownerBy(attachment)), DstPrefix: interfacePrefix },
    StaticRoutes: [
      ...[routeToServer(rank), ...(hasMulticast ? groupDestinations : []), ...firstRoutes(attachment, overlay)].map(
        (Destination) => ({
          Destination,
          RouteType: 1,
        }),
      ),
      ...[...new Set([...throughHost, ...offered])].map((Destination) => ({
        Destination,
        RouteType: 0,
        NextHop: linkLocalAddress,
      })),
    ],
  };
}

/**
 * Applies the container's labels before it starts, and returns the networks that it must send to its host. While Docker itself
 * starts, the port stays closed.
 * @throws DOCKER_REFUSED, and the errors of wrong labels
 */
async function openIfKnown(
  container: Joining | undefined,
  attachment: Attachment,
  overlay: DockerOverlay,
): Promise<readonly string[]> {
  if (container === undefined) {
    // A new container may have routes that this host does not know yet.
    if (overlay.isDockerUp()) throw refusal("Docker did not report the container's labels in time. Start it again");
    return [];
  }
  const { destinations, hasRoutes } = await overlay.containers.describe(ownerBy(attachment), container);
  if (hasRoutes && attachment.network !== defaultNetwork && !container.isOnWeave)
    throw routesNeedDefaultNetwork(container.name);
  const other = destinations.some((one) => halvesOfDefault.includes(one)) && container.egressNetwork;
  if (!other) return destinations;
  throw refusal(
    `${container.name} has the route default, but its packets could leave by Docker's network ${other}. Take it off that network, or make that network internal`,
  );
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
  const attachment = attachmentOf(request, overlay.endpoints.all());
  const own = ownerByEndpoint(request);
  if (attachment === undefined || attachment.containerId === own.container) await overlay.containers.leave(own);
  else await overlay.containers.unplug(ownerBy(attachment));
  return {};
}

/** Docker brings the interface back to the host, and has the endpoint deleted. */
export async function leaveEndpoint(request: Fields, overlay: Overlay): Promise<object> {
  const attachment = attachmentOf(request, overlay.endpoints.all());
  if (attachment !== undefined) await changeHostsFile("restore", attachment);
  return {};
}

/** Additional fields of an endpoint for `docker network inspect`. Docker also asks between `Join` and the container's start. */
export async function endpointInfo(request: Fields, overlay: Overlay): Promise<object> {
  const attachment = attachmentOf(request, overlay.endpoints.all());
  if (attachment !== undefined) await changeHostsFile("correct", attachment);
  const addresses = attachment?.addresses.map(formatCidr).join(" ");
  return { Value: attachment === undefined ? {} : { "works.weave.interface": attachment.hostInterface, addresses } };
}

function attachmentOf(request: Fields, attached: readonly EndpointRow[]): EndpointRow | undefined {
  const tag = recordTag(endpointOf(request));
  return attached.find((one) => one.tag === tag && isDockers(ownerBy(one)));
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
