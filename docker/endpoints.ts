/**
 * Docker's network plugin (libnetwork's remote network driver). An endpoint is a container's interface: Docker has it made
 * before the container has a network namespace, and takes it there itself, with the addresses, when that is there.
 * Nothing is remembered here: an interface's record tells whose endpoint it is.
 */
import { formatCidr, parseAddressWithPrefix, subnetOf } from "../base/address.ts";
import { type Fields, fieldsAt, isFields, textAt, wrong } from "../base/fields.ts";
import type { Overlay } from "../containers/overlay.ts";
import type { AddressOwner } from "../containers/owners.ts";
import { isDockers } from "../containers/owners.ts";
import { type Attachment, recordTag } from "../host/attachment.ts";
import { linkLocalAddress } from "../host/bridge.ts";
import { addressSpace, interfacePrefix, ownerOf } from "./addresses.ts";
import { dockerError, unsupported } from "./error.ts";

/** Also Weave Net's. */
const multicastOption = "works.weave.multicast";
/** Multicast, and the DNS server. */
const onLink = ["224.0.0.0/4", `${linkLocalAddress}/32`];
const hostsNetns = "/proc/self/ns/net";

/** @throws DOCKER_MESH_ROUTED, DOCKER_OPTION_UNSUPPORTED */
export function createNetwork(request: Fields, overlay: Overlay): object {
  if (overlay.isRouted()) {
    const text = "this mesh routes, and Docker's networks are segments: attach containers by weave attach";
    throw dockerError("DOCKER_MESH_ROUTED", text);
  }
  const [pool] = Array.isArray(request["IPv4Data"]) ? request["IPv4Data"].filter(isFields) : [];
  if (pool === undefined || textAt(pool, "AddressSpace") !== addressSpace) {
    const text = "Docker on each host would give the same addresses: let weave give them, with --ipam-driver weave";
    throw dockerError("DOCKER_OPTION_UNSUPPORTED", text, { option: "--ipam-driver" });
  }
  const main = formatCidr(overlay.subnet());
  const generic = fieldsAt(fieldsAt(request, "Options"), "com.docker.network.generic");
  for (const [option, value] of Object.entries(generic)) {
    if (option !== multicastOption || !["", "true", "1"].includes(String(value)))
      throw unsupported(`--opt ${option}`, "a network of the mesh has no such option");
    if (textAt(pool, "Pool") !== main) throw unsupported(`--opt ${option}`, `multicast is for containers of ${main}`);
  }
  return {};
}

/** @throws CNI_CONFIG_INVALID, DOCKER_ENDPOINT_UNKNOWN */
export async function createEndpoint(request: Fields, overlay: Overlay, signal: AbortSignal): Promise<object> {
  const wanted = fieldsAt(request, "Interface");
  const text = textAt(wanted, "Address") ?? "";
  const address = parseAddressWithPrefix(text);
  if (address === undefined) throw wrong("Interface.Address", text, "an address with its prefix");
  const owner = ownerOf(address.address, overlay);
  if (owner === undefined)
    throw dockerError("DOCKER_ENDPOINT_UNKNOWN", `${text} was not asked for, or is given back`, { address: text });
  // Docker may have started after us, and drops traffic that no rule accepts.
  await overlay.assurePassage();
  const mac = textAt(wanted, "MacAddress");
  const attachment = await overlay.join(
    {
      id: owner.container,
      netns: hostsNetns,
      interface: owner.interface,
      addressRequests: [{ kind: "exact", address }],
      extras: {
        tag: recordTag(endpointOf(request)),
        waitsAs: waitingName(owner),
        mac: mac?.toLowerCase(),
      },
    },
    signal,
  );
  const [ipv6] = attachment.ipv6;
  // Only what it did not say itself.
  return {
    Interface: {
      ...(mac === undefined && { MacAddress: attachment.mac }),
      ...(ipv6 !== undefined && { AddressIPv6: ipv6 }),
    },
  };
}

/** @throws DOCKER_ENDPOINT_UNKNOWN */
export async function joinEndpoint(request: Fields, overlay: Overlay): Promise<object> {
  const attachment = await attachmentOf(request, overlay);
  if (attachment === undefined) {
    const endpoint = endpointOf(request);
    throw dockerError("DOCKER_ENDPOINT_UNKNOWN", `there is no interface for endpoint ${endpoint}`, { endpoint });
  }
  // Two networks of a container cannot both have a route.
  const main = formatCidr(overlay.subnet());
  const isMain = attachment.addresses.some((address) => formatCidr(subnetOf(address)) === main);
  return {
    InterfaceName: { SrcName: waitingName(ownerBy(attachment)), DstPrefix: interfacePrefix },
    StaticRoutes: isMain ? onLink.map((Destination) => ({ Destination, RouteType: 1 })) : [],
  };
}

/** The address stays until Docker gives it back. That nothing is there is no error: it went with the container. */
export async function deleteEndpoint(request: Fields, overlay: Overlay): Promise<object> {
  const attachment = await attachmentOf(request, overlay);
  if (attachment !== undefined) await overlay.unplug(ownerBy(attachment));
  return {};
}

/** What `docker network inspect` shows of an endpoint beside its own. */
export async function endpointInfo(request: Fields, overlay: Overlay): Promise<object> {
  const attachment = await attachmentOf(request, overlay);
  const addresses = attachment?.addresses.map(formatCidr).join(" ");
  return { Value: attachment === undefined ? {} : { "works.weave.interface": attachment.hostInterface, addresses } };
}

async function attachmentOf(request: Fields, overlay: Overlay): Promise<Attachment | undefined> {
  const tag = recordTag(endpointOf(request));
  return (await overlay.attachments()).find((one) => one.tag === tag && isDockers(ownerBy(one)));
}

/** Docker may repeat a call that failed without its body, which must not look done. @throws CNI_CONFIG_INVALID */
function endpointOf(request: Fields): string {
  const endpoint = textAt(request, "EndpointID");
  if (endpoint === undefined) throw wrong("EndpointID", "", "an endpoint's id");
  return endpoint;
}

const ownerBy = ({ containerId, interface: name }: Attachment): AddressOwner => ({
  container: containerId,
  interface: name,
});

/** In the host's namespace, until Docker takes it: 15 characters at most, not like those of interfaces on the bridge. */
function waitingName({ container }: AddressOwner): string {
  return `we${container.slice(-12)}`;
}
