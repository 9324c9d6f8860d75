/** The router as podman's network plugin: creates networks, and connects and disconnects containers. */

import type { AddressRequest } from "../../api/address-notation.ts";
import type { NetavarkRequest } from "../../api/containers.ts";
import type { HttpReply } from "../../api/routes.ts";
import { version } from "../../api/version.ts";
import { type Cidr, cidrContains, formatCidr, formatIpv4, type Ipv4 } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { type Fields, textAt, wrong } from "../../base/fields.ts";
import type { Reported } from "../../features/containers/descriptions.ts";
import { checkedAddress } from "../../features/containers/dns-name.ts";
import type { Gateways } from "../../features/containers/gateway.ts";
import type { Overlay } from "../../features/containers/overlay.ts";
import { leaseKeyOn } from "../../features/containers/stored-containers.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import { defaultNetworkName } from "../../features/networks/network.ts";
import type { Attachment } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { weavePrefix } from "../../host/container-labels.ts";
import { createdInPodman, mayBeKnownToPodman } from "../../host/podman.ts";
import { namespaceOf } from "../namespace.ts";
import { done, printed } from "../result.ts";
import { inputOf, networkOf, ownerOf, type Setup, setupOf, storedNetwork, unsupported } from "./call.ts";
import { PodmanContainers, podmanTag, speedUpArp } from "./containers.ts";

interface Parts {
  readonly overlay: Overlay;
  /** Undefined: this host has no DNS server. */
  readonly domain: string | undefined;
  readonly containers: PodmanContainers;
}

export function podmanFeature({ event }: FeatureContext, parts: Omit<Parts, "containers">): Feature {
  const containers = new PodmanContainers({ overlay: parts.overlay, event });
  const handlers: Feature["handlers"] = {
    "POST /v1/netavark": (call, signal) => answerNetavark({ ...parts, containers }, call, signal),
  };
  return Object.assign(containers, { handlers });
}

/** The executable prints the text. Errors that have a code become an answer; others are faults and pass. */
async function answerNetavark(parts: Parts, call: NetavarkRequest, signal: AbortSignal): Promise<HttpReply> {
  try {
    const answer = await carryOut(parts, call, signal);
    return answer === undefined ? done : printed(answer);
  } catch (error) {
    if (!(error instanceof WeaveError)) throw error;
    return printed({ error: error.message }, 422);
  }
}

async function carryOut(parts: Parts, call: NetavarkRequest, signal: AbortSignal): Promise<Fields | undefined> {
  switch (call.command) {
    case "info":
      return { version, api_version: "1.0.0" };
    case "create":
      return create(parts, inputOf(call.input), signal);
    case "setup":
      return setUp(parts, setupOf(inputOf(call.input)), await namespaceOf(call), signal);
    case "teardown":
      await parts.overlay.containers.leave(ownerOf(inputOf(call.input)));
      return undefined;
  }
}

/** podman stores the answer, and repeats it in each call. */
async function create({ overlay }: Parts, input: Fields, signal: AbortSignal): Promise<Fields> {
  const asked = networkOf(input);
  const network = { ...asked, name: asked.name ?? textAt(input, "name") };
  const { subnet } = network;
  const range = overlay.range();
  if (subnet !== undefined && (subnet.prefixLength < range.prefixLength || !cidrContains(range, subnet.address)))
    throw wrong("--subnet", formatCidr(subnet), `a part of the mesh's range ${formatCidr(range)}`);
  await overlay.ensureNetwork(network.name, subnet, signal);
  return storedNetwork(input, network);
}

/** Returns netavark's status block. */
async function setUp(parts: Parts, setup: Setup, netns: string, signal: AbortSignal): Promise<Fields> {
  const { overlay } = parts;
  const { owner, network, mac } = setup;
  const [isKnown, created] = await Promise.all([mayBeKnownToPodman(owner.container), createdOf(overlay, setup)]);
  if (!isKnown)
    throw unsupported(
      "the router cannot read this container's labels, because `podman ps --all` does not list it for root. " +
        "Run the router on podman's host, and choose podman's storage in /etc/containers/storage.conf, not with --root",
    );
  // Only now can the start still fail. Without the event, a wrong label keeps the port closed (containers.ts).
  if (created && Object.keys(created.labels ?? {}).some((key) => key.startsWith(weavePrefix)))
    await overlay.containers.stored.describe(created).catch(unlessImageIsUnknown);
  // Also here: the network may have been removed from the mesh since podman stored it.
  const subnet = await overlay.ensureNetwork(network.name, network.subnet, signal);
  const addressRequests = addressRequestsFor(subnet, setup.ipv4);
  const gateways = network.isInternal ? {} : await gatewaysOf(overlay, network.name, subnet);
  const hasIpv6 = network.hasIpv6 || overlay.networks.hasIpv6(network.name);
  const routes = [
    { destination: "0.0.0.0/0", gateway: gateways.ipv4 },
    { destination: "::/0", gateway: hasIpv6 ? gateways.ipv6 : undefined },
  ].filter(({ gateway }) => gateway !== undefined);
  const names = network.hasDns ? overlay.containers.names.ofRuntime(setup.names) : [];
  const joining = {
    id: owner.container,
    interface: owner.interface,
    netns,
    network: network.name,
    addressRequests,
    leaseKey: await leaseKeyOfStarting(overlay, setup, created),
    ipv6: hasIpv6 ? undefined : [],
    extras: { mac, routes },
    // Unhealthy until its port is open.
    row: { masquerade: !network.isInternal, tag: podmanTag, isPending: true, isUnhealthy: true, names },
  };
  const attachment = await overlay.containers.join(joining, signal);
  try {
    assertHasIpv6(attachment, setup);
    await speedUpArp(netns, owner.interface);
  } catch (error) {
    // netavark does not tear down the network that failed.
    await overlay.containers.leave(owner);
    throw error;
  }
  parts.containers.reconcile(owner.container);
  const subnets = [
    ...attachment.addresses.map((cidr) => ({ ipnet: formatCidr(cidr), gateway: gateways.ipv4 })),
    ...attachment.ipv6.map((ipnet) => ({ ipnet, gateway: gateways.ipv6 })),
  ];
  const domain = network.hasDns ? parts.domain : undefined;
  return {
    interfaces: { [owner.interface]: { mac_address: attachment.mac, subnets } },
    ...(domain !== undefined && { dns_server_ips: [linkLocalAddress], dns_search_domains: [domain] }),
  };
}

/** The starting container, with labels unless this host has stored them. Undefined: podman does not report them yet. */
async function createdOf({ containers: { stored } }: Overlay, setup: Setup): Promise<Reported | undefined> {
  const [id, [name = ""]] = [setup.owner.container, setup.names];
  const created = stored.get(id)?.leaseKey ? {} : await createdInPodman(id);
  return created && { id, name, runtime: "podman", ...created };
}

/** The event names the image by its tag, which may be gone. The router later asks for the image by its id. */
function unlessImageIsUnknown(error: unknown): void {
  if (!(error instanceof WeaveError && error.code === "HOST_IMAGE_UNKNOWN")) throw error;
}

/** As in `Joining`. Undefined: the container has no lease, or its labels are unknown. */
async function leaseKeyOfStarting(
  { containers: { stored }, networks }: Overlay,
  setup: Setup,
  created: Reported | undefined,
): Promise<string | undefined> {
  const leaseKey = created && stored.mayHaveLease(created) ? await stored.leaseKeyFor(created) : undefined;
  return leaseKey && leaseKeyOn(networks.get(setup.network.name ?? defaultNetworkName).number, leaseKey);
}

/** The host's own addresses in the subnet, without prefix length. The host masquerades traffic that leaves the mesh. */
async function gatewaysOf(overlay: Overlay, network: string | undefined, subnet: Cidr): Promise<Gateways> {
  if (overlay.isRouted())
    throw unsupported(
      "a routed mesh has no default route. Create the network with --internal, and add --network podman for the internet",
    );
  return overlay.gateway({ kind: "subnet", subnet }, true, network);
}

function addressRequestsFor(subnet: Cidr, wanted: readonly Ipv4[]): readonly AddressRequest[] {
  if (wanted.length === 0) return [{ kind: "subnet", subnet }];
  const outside = wanted.find((address) => !cidrContains(subnet, address));
  if (outside !== undefined) throw wrong("--ip", formatIpv4(outside), `in the network's subnet ${formatCidr(subnet)}`);
  return wanted.map((address) => ({ kind: "exact", address: { address, prefixLength: subnet.prefixLength } }));
}

/** `podman network reload` asks for the IPv6 address that the container had. */
function assertHasIpv6({ ipv6 }: Attachment, { network, ipv6: wanted }: Setup): void {
  if (network.hasIpv6 && ipv6.length === 0)
    throw unsupported("IPv6 needs a bridged mesh and an MTU of at least 1280. Create the network without --ipv6");
  const other = wanted.find((address) => !ipv6.map(checkedAddress).includes(address));
  if (other !== undefined)
    throw unsupported(`cannot assign ${other}: the IPv6 address follows from the IPv4 address. Omit --ip6`);
}
