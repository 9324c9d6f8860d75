/** The router as podman's network plugin: creates networks, and connects and disconnects containers. */

import type { AddressRequest } from "../../api/address-notation.ts";
import type { NetavarkRequest } from "../../api/containers.ts";
import { pluginDone, printed } from "../../api/plugin-reply.ts";
import type { HttpReply } from "../../api/routes.ts";
import { version } from "../../api/version.ts";
import { type Cidr, cidrContains, formatCidr, formatIpv4 } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { read, wrongValue } from "../../base/json/read.ts";
import { optionalObject } from "../../base/json/schema.ts";
import type { Fields } from "../../base/json/values.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { isWeaveLabel } from "../../host/runtimes/container-labels.ts";
import { assertEnforceable, assertNoOtherNetworks, egressLabel } from "../containers/allowlist.ts";
import { interfaceTable } from "../containers/allowlist-guards.ts";
import { effectiveSettings, type Reported } from "../containers/descriptions.ts";
import { checkedAddress } from "../containers/dns-name.ts";
import type { Gateways } from "../containers/dual-address.ts";
import type { LabelWarnings } from "../containers/label-warnings.ts";
import type { Joining } from "../containers/life-cycle/requests.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import type { RuntimeFollower } from "../containers/runtime-follower.ts";
import { settingsOf } from "../containers/settings.ts";
import type { Feature } from "../feature.ts";
import { defaultNetworkName, numberOf } from "../networks/network.ts";
import { PodmanAdapter } from "./adapter.ts";
import {
  inputOf,
  NetworkJson,
  type PodmanNetwork,
  parsePodmanNetwork,
  parsePodmanOwner,
  type Setup,
  setupOf,
  storedNetwork,
  unsupportedInPodman,
} from "./call.ts";
import { LabelWatch } from "./label-watch.ts";
import type { PodmanPlatform } from "./platform.ts";
import { StoppingReplicas } from "./stopping-replicas.ts";

interface Parts {
  readonly overlay: ContainerOverlay;
  /** The mesh's DNS domain, or undefined if this host has no DNS server. */
  readonly domain: string | undefined;
  readonly adapter: PodmanAdapter;
  readonly follower: RuntimeFollower;
  readonly labelWatch: LabelWatch;
  readonly platform: PodmanPlatform;
}

/** @param domain the mesh's DNS domain, or undefined if this host has no DNS server */
export function podmanFeature(
  overlay: ContainerOverlay,
  domain: string | undefined,
  labelWarnings: LabelWarnings,
  platform: PodmanPlatform,
): Feature {
  const adapter = new PodmanAdapter(platform.program, overlay.containers.allowlists);
  const follower = overlay.containers.follow(adapter, {
    swept: () => {},
    async running({ resolvConf, networks }) {
      const hasDns = domain !== undefined && networks.some(({ names }) => names.length > 0);
      if (hasDns && resolvConf !== undefined) await platform.restoreNameServer(resolvConf);
    },
  });
  const labelWatch = new LabelWatch(platform.program, adapter, labelWarnings, platform.unixMs);
  const parts = { overlay, domain, adapter, follower, labelWatch, platform };
  const stopping = new StoppingReplicas({
    program: platform.program,
    endpoints: overlay.endpoints,
    clock: overlay.clock,
    stopping: (id) => follower.markStopping(id),
  });
  return {
    name: "podman",
    tasks: [...follower.tasks, labelWatch.task],
    handlers: { "POST /v1/netavark": (call, signal) => answerNetavark(parts, call, signal) },
    begin() {
      // Ask podman what happened, because netavark's `teardown` does not say whether a container has stopped, has left
      // the network or is removed.
      overlay.endpoints.watch(({ removed }) => {
        for (const row of removed) if (row.runtime?.kind === "podman") void follower.refresh(row.containerId);
      });
      stopping.begin();
    },
    close() {
      follower.close();
      stopping.close();
    },
    warningKind: "containers",
    warnings: () => [...follower.warnings(), ...adapter.warnings(), ...twoServersWarnings(parts)],
  };
}

/**
 * Warns of containers that have both weave's and podman's DNS server. podman lists the two servers in random order, and
 * neither knows the other's names (features/dns/README.md#the-owner-of-a-name).
 */
function twoServersWarnings({ overlay, adapter }: Parts): ReadonlySet<string> {
  const warnings = overlay.endpoints.all().flatMap(({ name, runtime, names, ownNetworks }) => {
    const network = ownNetworks?.findLast((own) => adapter.hasOwnDns(own.name))?.name;
    // Skip a weave network with --disable-dns, which gives the container neither names nor a DNS server.
    if (network === undefined || runtime?.kind !== "podman" || !names.some(({ source }) => source === "runtime"))
      return [];
    return `container ${name} may fail to resolve mesh DNS names, or may resolve them on podman network ${network} instead, because podman orders the two DNS servers randomly. Recreate ${network} with -d weave, or with --disable-dns if that network is used to publish ports`;
  });
  return new Set(warnings);
}

/**
 * Handles a call from netavark; the plugin's executable prints the reply. A `WeaveError` becomes an error reply, and
 * other errors are thrown.
 */
async function answerNetavark(parts: Parts, call: NetavarkRequest, signal: AbortSignal): Promise<HttpReply> {
  try {
    const answer = await carryOut(parts, call, signal);
    return answer === undefined ? pluginDone : printed(answer);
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
      parts.labelWatch.noteCall();
      return create(parts, inputOf(call.input), signal);
    case "setup": {
      const input = inputOf(call.input);
      const setup = setupOf(input);
      parts.labelWatch.noteCall(setup.owner.container);
      parts.adapter.noteNetwork(read(optionalObject, input["network"]));
      return setUp(parts, setup, await parts.platform.namespaceOf(call), signal);
    }
    case "teardown":
      await parts.overlay.containers.leave(parsePodmanOwner(inputOf(call.input)));
      return undefined;
  }
}

/** Handles `podman network create`. podman stores the returned network, and passes it back in each later call. */
async function create(parts: Parts, input: Fields, signal: AbortSignal): Promise<Fields> {
  const { overlay } = parts;
  const asked = parsePodmanNetwork(input);
  const network = { ...asked, name: asked.name ?? read(NetworkJson, input).name };
  const { subnet } = network;
  const range = overlay.range();
  if (subnet !== undefined && (subnet.prefixLength < range.prefixLength || !cidrContains(range, subnet.address)))
    throw wrongValue("--subnet", formatCidr(subnet), `within the mesh range ${formatCidr(range)}`);
  await overlay.ensureNetwork(network.name, subnet, signal);
  const stored = storedNetwork(input, network);
  // An earlier network of this name may have left its list behind. podman answers when it has stored the new network.
  void parts.adapter.refreshNetworks().catch(() => ignoreError("podman-networks-are-read-again"));
  parts.adapter.noteNetwork(stored);
  return stored;
}

/** Handles `setup`: connects a container to the network, and returns netavark's status block. */
async function setUp(parts: Parts, setup: Setup, netns: string, signal: AbortSignal): Promise<Fields> {
  const { overlay } = parts;
  const { owner, network, mac } = setup;
  const [isKnown, created] = await Promise.all([parts.adapter.mayExist(owner.container), createdOf(parts, setup)]);
  if (!isKnown)
    throw unsupportedInPodman(
      "the router cannot read this container's labels, because `podman ps --all` does not list it for root. " +
        "Run the router on the same host as podman, and configure podman's storage in /etc/containers/storage.conf instead of with --root",
    );
  await checkLabels(parts, setup, created);
  // Create the network again if necessary, because it may have been removed from the mesh since podman stored it.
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
    // Remove the interface here, because netavark does not tear down a network whose setup failed.
    await overlay.containers.leave(owner);
    throw error;
  }
  // Do not await the inspection, which podman answers only after the start. Its result unblocks the container's port.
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
 * Validates weave's labels during `setup`, which is the last chance to fail the start. If podman's log lacks the
 * `create` event, the labels are read after the start, and an invalid one leaves the container's bridge port blocked.
 * @throws as `describe`, `ContainerNames.ofSettings` and `assertEnforceable`
 */
async function checkLabels({ overlay, domain }: Parts, setup: Setup, created: Reported | undefined): Promise<void> {
  const { stored, names, allowlists } = overlay.containers;
  const labels = created?.labels ?? {};
  const description =
    created && Object.keys(labels).some(isWeaveLabel)
      ? await stored.describe(created).catch(unlessImageIsUnknown)
      : stored.get(setup.owner.container)?.description;
  const settings = description ? effectiveSettings(description) : settingsOf(labels);
  names.ofSettings(settings);
  const [name = ""] = setup.names;
  const own = settings.allowlist && ({ scope: "container", name, entries: settings.allowlist } as const);
  const ofNetwork = allowlists.ofNetwork(numberOf(setup.network.name ?? defaultNetworkName));
  for (const list of [own ?? [], ofNetwork].flat())
    assertEnforceable(name, list, { allowed: settings.allowed, hasDns: domain !== undefined });
}

/**
 * Keeps a container with an allowlist (`weave.egress`) off the networks of podman's own drivers. netavark connects
 * networks in random order, and tells a plugin only about its own. So if such a network is connected already, the start
 * fails. If it is connected later, rules inside the container block it
 * (features/allowlists/README.md#blocking-dockers-resolver).
 * @throws NETWORK_REFUSED, HOST_NFTABLES_REFUSED
 */
async function guardInterfaces(
  { containers: { kernel, stored, allowlists }, endpoints }: ContainerOverlay,
  { owner, names: [name = ""] }: Setup,
  created: Reported | undefined,
  netns: string,
): Promise<void> {
  const rows = endpoints.all().filter(({ containerId }) => containerId === owner.container);
  const hasLabel =
    allowlists.ofContainer(stored.get(owner.container)?.description) ||
    Object.hasOwn(created?.labels ?? {}, egressLabel);
  const list = hasLabel ? ({ scope: "container", name } as const) : allowlists.of(rows)[0];
  if (list === undefined) return;
  const others = (await kernel.ethernetsIn(netns)).filter(
    (device) => !rows.some(({ inside }) => inside?.name === device),
  );
  assertNoOtherNetworks(
    name,
    list,
    others.map((device) => `the podman network on interface ${device}`),
  );
  const indexes = await kernel.peerIndexesOf(rows.map(({ hostInterface }) => hostInterface));
  await kernel.writeInside(netns, egressLabel, { tables: [interfaceTable(indexes)] });
}

/**
 * Describes the starting container. The labels come from podman's event log, and are left out if this host has stored
 * them already. Returns undefined if the labels are needed and the log does not have them.
 */
async function createdOf({ overlay, adapter }: Parts, setup: Setup): Promise<Reported | undefined> {
  const id = setup.owner.container;
  const name = setup.names[0] ?? "";
  const created = overlay.containers.stored.get(id)?.leaseKey ? {} : await adapter.created(id);
  return created && { id, name, runtime: "podman", ...created };
}

/**
 * Ignores HOST_IMAGE_UNKNOWN. The `create` event names the image by its tag, which may be gone; the router later asks
 * for the image by its id.
 */
function unlessImageIsUnknown(error: unknown): undefined {
  if (!(error instanceof WeaveError && error.code === "HOST_IMAGE_UNKNOWN")) throw error;
}

/**
 * Returns the starting container's lease key, by which it gets its own or its predecessor's address
 * again (`Joining.leaseKey`). Returns undefined if the container has no lease, or if its labels are unknown.
 */
async function leaseKeyOfStarting(
  { containers: { stored }, networks }: ContainerOverlay,
  setup: Setup,
  created: Reported | undefined,
): Promise<string | undefined> {
  const { number } = networks.get(setup.network.name ?? defaultNetworkName);
  return created && stored.mayHaveLease(created) ? stored.leaseKeyFor(created, number) : undefined;
}

/**
 * Assigns this host addresses in the subnet, which containers use as their default gateway, and returns them without
 * prefix length. The host masquerades traffic that leaves the mesh.
 */
async function gatewaysOf(
  overlay: ContainerOverlay,
  { name, ipRange }: PodmanNetwork,
  subnet: Cidr,
): Promise<Gateways> {
  if (overlay.isRouted())
    throw unsupportedInPodman(
      "a routed mesh has no default route. Create the network with --internal, and add --network podman for internet access",
    );
  return overlay.gateway({ kind: "subnet", subnet, ipRange }, true, name);
}

function addressRequestsFor(subnet: Cidr, { network, ipv4: wanted }: Setup): readonly AddressRequest[] {
  if (wanted.length === 0) return [{ kind: "subnet", subnet, ipRange: network.ipRange }];
  const outside = wanted.find((address) => !cidrContains(subnet, address));
  if (outside !== undefined)
    throw wrongValue("--ip", formatIpv4(outside), `in the network's subnet ${formatCidr(subnet)}`);
  return wanted.map((address) => ({ kind: "exact", address: { address, prefixLength: subnet.prefixLength } }));
}

/**
 * Refuses a request for IPv6 that weave cannot meet. A fixed IPv6 address is accepted only if it is the one that weave
 * derives from the container's IPv4 address. `podman network reload` asks for that address.
 */
function assertHasIpv6({ ipv6 }: Attachment, { network, ipv6: wanted }: Setup): void {
  if (network.hasIpv6 && ipv6.length === 0)
    throw unsupportedInPodman(
      "IPv6 requires a bridged mesh and an MTU of at least 1280. Create the network without --ipv6",
    );
  const foreign = wanted.find((address) => !ipv6.map(checkedAddress).includes(address));
  if (foreign !== undefined)
    throw unsupportedInPodman(
      `cannot assign ${foreign}: the IPv6 address is derived from the IPv4 address. Omit --ip6`,
    );
}
