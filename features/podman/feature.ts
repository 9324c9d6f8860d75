/** The router as podman's network plugin: creates networks, and connects and disconnects containers. */

import type { AddressRequest } from "../../api/address-notation.ts";
import type { NetavarkRequest } from "../../api/containers.ts";
import { done, printed } from "../../api/plugin-reply.ts";
import type { HttpReply } from "../../api/routes.ts";
import { version } from "../../api/version.ts";
import { type Cidr, cidrContains, formatCidr, formatIpv4 } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { type Fields, fieldsAt, textAt, wrong } from "../../base/fields.ts";
import type { Attachment } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { weavePrefix } from "../../host/container-labels.ts";
import { podmanProgram } from "../../host/podman.ts";
import { allowlistOf, assertNoOtherNetworks, egressLabel } from "../containers/allowlist.ts";
import { interfaceTable } from "../containers/allowlist-guards.ts";
import type { Reported } from "../containers/descriptions.ts";
import { checkedAddress } from "../containers/dns-name.ts";
import type { Gateways } from "../containers/gateway.ts";
import type { Joining } from "../containers/life-cycle/requests.ts";
import type { Overlay } from "../containers/overlay.ts";
import { namespaceOf } from "../containers/plugin-namespace.ts";
import type { RuntimeFollower } from "../containers/runtime-follower.ts";
import { leaseKeyOn } from "../containers/stored-containers.ts";
import type { Feature } from "../feature.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { PodmanAdapter } from "./adapter.ts";
import {
  inputOf,
  networkOf,
  ownerOf,
  type PodmanNetwork,
  type Setup,
  setupOf,
  storedNetwork,
  unsupported,
} from "./call.ts";
import { restoreNameServer } from "./name-server.ts";
import { StrayLabels } from "./stray-labels.ts";

interface Parts {
  readonly overlay: Overlay;
  /** Undefined: this host has no DNS server. */
  readonly domain: string | undefined;
  readonly adapter: PodmanAdapter;
  readonly follower: RuntimeFollower;
  readonly namespaceOf: typeof namespaceOf;
}

/** `machine`: the access to podman and to its containers' namespaces. A simulator has its own. */
export function podmanFeature(
  overlay: Overlay,
  domain: string | undefined,
  machine = { podmanProgram, namespaceOf },
): Feature {
  const adapter = new PodmanAdapter(machine.podmanProgram);
  const follower = overlay.containers.follow(adapter);
  follower.onRunning = async ({ resolvConf, networks }) => {
    const hasDns = domain !== undefined && networks.some(({ names }) => names.length > 0);
    if (hasDns && resolvConf !== undefined) await restoreNameServer(resolvConf);
  };
  const parts = { overlay, domain, adapter, follower, namespaceOf: machine.namespaceOf };
  const strayLabels = new StrayLabels(machine.podmanProgram, overlay.endpoints);
  return {
    name: "podman",
    tasks: [...follower.tasks, strayLabels.task],
    handlers: { "POST /v1/netavark": (call, signal) => answerNetavark(parts, call, signal) },
    begin() {
      // netavark's `teardown` does not say whether a container has stopped, has left the network or is removed.
      overlay.endpoints.watch(({ removed }) => {
        for (const row of removed) if (row.runtime?.kind === "podman") void follower.refresh(row.containerId);
      });
    },
    close: () => follower.close(),
    warningKind: "containers",
    warnings: () => [
      ...follower.warnings(),
      ...adapter.warnings(),
      ...twoServersWarnings(parts),
      ...strayLabels.warnings(),
    ],
  };
}

/** podman lists the servers of a container's networks in random order, and neither knows the other's names (decision 0116). */
function twoServersWarnings({ overlay, adapter }: Parts): ReadonlySet<string> {
  const warnings = overlay.endpoints.all().flatMap(({ name, runtime, names, ownNetworks }) => {
    const network = ownNetworks?.findLast((own) => adapter.hasOwnDns(own.name))?.name;
    // A network with --disable-dns gives neither names nor a server.
    if (network === undefined || runtime?.kind !== "podman" || !names.some(({ source }) => source === "runtime"))
      return [];
    return `the container ${name} may miss the mesh's names, or take them for those of podman's network ${network}, because podman orders its two DNS servers at random. Create ${network} again with -d weave, or with --disable-dns if it publishes ports`;
  });
  return new Set(warnings);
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
    case "setup": {
      const input = inputOf(call.input);
      const setup = setupOf(input);
      parts.adapter.noteNetwork(fieldsAt(input, "network"));
      return setUp(parts, setup, await parts.namespaceOf(call), signal);
    }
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
  const [isKnown, created] = await Promise.all([parts.adapter.mayExist(owner.container), createdOf(parts, setup)]);
  if (!isKnown)
    throw unsupported(
      "the router cannot read this container's labels, because `podman ps --all` does not list it for root. " +
        "Run the router on podman's host, and choose podman's storage in /etc/containers/storage.conf, not with --root",
    );
  // Only now can the start still fail. Without the event, a wrong label keeps the port closed.
  if (created && Object.keys(created.labels ?? {}).some((key) => key.startsWith(weavePrefix)))
    await overlay.containers.stored.describe(created).catch(unlessImageIsUnknown);
  // Also here: the network may have been removed from the mesh since podman stored it.
  const subnet = await overlay.ensureNetwork(network.name, network.subnet, signal);
  const addressRequests = addressRequestsFor(subnet, setup);
  const gateways = network.isInternal ? {} : await gatewaysOf(overlay, network, subnet);
  const hasIpv6 = network.hasIpv6 || overlay.networks.hasIpv6(network.name);
  const routes = [
    { destination: "0.0.0.0/0", gateway: gateways.ipv4 },
    { destination: "::/0", gateway: hasIpv6 ? gateways.ipv6 : undefined },
  ].filter(({ gateway }) => gateway !== undefined);
  const names = network.hasDns ? overlay.containers.names.ofRuntime(setup.names) : [];
  const joining: Joining = {
    id: owner.container,
    interface: owner.interface,
    netns,
    network: network.name,
    addressRequests,
    leaseKey: await leaseKeyOfStarting(overlay, setup, created),
    ipv6: hasIpv6 ? undefined : [],
    extras: { mac, routes },
    runtime: { kind: "podman" },
    spec: { masquerade: !network.isInternal, names },
  };
  const attachment = await overlay.containers.join(joining, signal);
  try {
    assertHasIpv6(attachment, setup);
    await guardInterfaces(overlay, setup, created, netns);
  } catch (error) {
    // netavark does not tear down the network that failed.
    await overlay.containers.leave(owner);
    throw error;
  }
  // podman answers when the container has started, and then its port opens.
  void parts.follower.refresh(owner.container);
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

/**
 * For a container with an allowlist. netavark connects networks in random order, and tells a plugin only about its own. So a network of
 * podman's own fails the start if it came first, and is blocked inside the container if it comes later (decision 0175).
 * @throws NETWORK_REFUSED, HOST_NFTABLES_REFUSED
 */
async function guardInterfaces(
  { containers: { kernel, stored }, endpoints }: Overlay,
  { owner, names: [name = ""] }: Setup,
  created: Reported | undefined,
  netns: string,
): Promise<void> {
  if (!allowlistOf(stored.get(owner.container)) && !Object.hasOwn(created?.labels ?? {}, egressLabel)) return;
  const rows = endpoints.all().filter(({ containerId }) => containerId === owner.container);
  const others = (await kernel.ethernetsIn(netns)).filter(
    (other) => !rows.some(({ inside }) => inside?.name === other),
  );
  assertNoOtherNetworks(
    name,
    others.map((other) => `podman's network at its interface ${other}`),
  );
  const indexes = await kernel.peerIndexesOf(rows.map(({ hostInterface }) => hostInterface));
  await kernel.writeInside(netns, egressLabel, { tables: [interfaceTable(indexes)] });
}

/** The starting container, with labels unless this host has stored them. Undefined: podman does not report them yet. */
async function createdOf({ overlay, adapter }: Parts, setup: Setup): Promise<Reported | undefined> {
  const [id, [name = ""]] = [setup.owner.container, setup.names];
  const created = overlay.containers.stored.get(id)?.leaseKey ? {} : await adapter.created(id);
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
async function gatewaysOf(overlay: Overlay, { name, ipRange }: PodmanNetwork, subnet: Cidr): Promise<Gateways> {
  if (overlay.isRouted())
    throw unsupported(
      "a routed mesh has no default route. Create the network with --internal, and add --network podman for the internet",
    );
  return overlay.gateway({ kind: "subnet", subnet, ipRange }, true, name);
}

function addressRequestsFor(subnet: Cidr, { network, ipv4: wanted }: Setup): readonly AddressRequest[] {
  if (wanted.length === 0) return [{ kind: "subnet", subnet, ipRange: network.ipRange }];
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
