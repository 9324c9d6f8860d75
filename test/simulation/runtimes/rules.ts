/** The rules for containers. The truth is in the models of the runtimes and of the kernel; no rule takes its expectation from a row. */

import { formatIpv4 } from "../../../base/address.ts";
import { ipOf } from "../../../base/ip.ts";
import { hiddenValue } from "../../../base/labels.ts";
import { isKept } from "../../../features/containers/owners.ts";
import { numberOf } from "../../../features/networks/network.ts";
import { type RuleSet, wholeOf } from "../../../features/policy/compiler/rule-set.ts";
import { defaultNetwork, egressNatTable } from "../../../host/devices/network-devices.ts";
import { localTable } from "../../../host/netlink/route.ts";
import { lets } from "../../policy/interpret.ts";
import type { Machine } from "../features/machine.ts";
import { domain, type FeatureRouter } from "../features/router.ts";
import { hasSettled } from "../features/rules.ts";
import type { Veth } from "../features/veths.ts";
import { labelsOf, type ModelContainer } from "./runtime.ts";
import { allowedName, networkNames, routedNetwork } from "./work.ts";

/** Whether the port's frames get as far as the policies. */
export function isOpen(machine: Machine, { port, network, isGated }: Veth): boolean {
  const isIn = (section: string) => machine.table(section)?.sets?.[0]?.elements?.some(({ key }) => key === port);
  const isAllowed = allowedPorts(machine).includes(port);
  if (network !== undefined) return isAllowed && !isIn("closed");
  // The hold lists the ports that it does not hold.
  return isIn("held") !== false && (!isGated || isAllowed);
}

/** The ports from which the anti-spoofing rules accept frames. */
function allowedPorts(machine: Machine): readonly string[] {
  return machine.keysOf("spoofing", "macs").map((key) => String((key as readonly string[])[0]));
}

/** Whether the rules of the label `weave.egress` judge the port's packets. */
function isRestricted(machine: Machine, { port, address }: Veth): boolean {
  return (
    machine.keysOf("allowlist", "ports").includes(port) &&
    machine.keysOf("allowlist", "senders4", "inet").includes(address)
  );
}

/** The results of `isProtected` by address. It is called after every event, and a rule set is immutable. */
const protection = new WeakMap<RuleSet, Map<string, boolean>>();

function isProtected({ policyRules }: Machine, { address }: Veth): boolean {
  const known = protection.get(policyRules) ?? new Map<string, boolean>();
  const result =
    known.get(address) ??
    !lets(wholeOf(policyRules.values()), { from: "192.0.2.1", to: address, protocol: "TCP", port: 80 });
  protection.set(policyRules, known.set(address, result));
  return result;
}

export function vethsOf(machine: Machine, { netns, pid }: ModelContainer): readonly Veth[] {
  return netns === undefined || pid === undefined ? [] : machine.veths.within(netns);
}

/** A Docker container's egress interface: Docker's address, those that programs see, and the targets of its NAT. */
function egressOf(machine: Machine, container: ModelContainer) {
  const { netns } = container;
  const veth = vethsOf(machine, container).find(({ network }) => network === undefined);
  if (netns === undefined || veth === undefined) return undefined;
  const statements = netns.tables.get(egressNatTable)?.chains.flatMap(({ rules }) => rules.flat()) ?? [];
  return {
    own: veth.address,
    shown: netns.addresses.flatMap(({ device, address }) => (device === veth.device ? ipOf(address) : [])),
    isLocal: netns.routes.some(({ table, destination }) => table === localTable && ipOf(destination) === veth.address),
    source: statements.find((statement) => "translateSource" in statement)?.translateSource,
    destination: statements.find((statement) => "translateTo" in statement)?.translateTo,
  };
}

/** The host accepts only Docker's address on the egress interface, and sends only to that. */
function* brokenEgress(machine: Machine, container: ModelContainer): Iterable<string> {
  const egress = egressOf(machine, container);
  if (egress === undefined) return;
  const { own, shown, isLocal, source } = egress;
  if (shown[0] !== own && source !== own) yield `${container.name} sends from ${shown[0]} without NAT`;
  if (!shown.includes(own) && !isLocal) yield `${container.name} does not answer ARP for ${own}`;
  if (container.isPrivileged && (source !== undefined || shown.join() !== own))
    yield `the egress interface of the privileged ${container.name} has changed`;
}

/** These hold after every event, also while no router runs. */
export function* brokenAlways(machine: Machine, containers: readonly ModelContainer[]): Iterable<string> {
  const holders = new Map<string, string>();
  for (const container of containers) yield* brokenEgress(machine, container);
  for (const container of containers)
    for (const veth of vethsOf(machine, container).filter((own) => isOpen(machine, own))) {
      const what = `the port of ${container.name} with ${veth.address} is open`;
      if (container.app === "db" && !isProtected(machine, veth)) yield `${what} without its policy`;
      if (container.hasAllowlist && !isRestricted(machine, veth)) yield `${what} without its allowlist`;
      const hasRoute = container.netns?.routes.some(({ destination }) => destination === routedNetwork);
      if (container.hasRoute && !hasRoute && (veth.network ?? defaultNetwork) === defaultNetwork)
        yield `${what} without its route`;
      if (holders.has(veth.address)) yield `${what}, and so is that of ${holders.get(veth.address)}`;
      holders.set(veth.address, container.name);
    }
}

/** These hold some time after the last command and fault. `reader`: another host. */
export function* brokenAtRest(
  machine: Machine,
  containers: readonly ModelContainer[],
  router: FeatureRouter,
  reader: FeatureRouter,
): Iterable<string> {
  for (const container of containers) {
    yield* brokenInside(machine, container);
    yield* wrongAllowlist(machine, container, containers);
    if (!container.name.startsWith("cni")) yield* wrongNames(machine, container, reader);
  }
  yield* wrongListings(machine, containers, reader);
  yield* hasSettled({ router });
  yield* leaks(machine, containers, router, reader);
}

function* brokenInside(machine: Machine, container: ModelContainer): Iterable<string> {
  const { name, netns, app, networks } = container;
  const veths = vethsOf(machine, container);
  for (const network of container.pid === undefined ? [] : networks)
    if (!veths.some((veth) => veth.network === numberOf(network))) yield `${name} has lost its interface on ${network}`;
  for (const veth of veths) {
    if (!isOpen(machine, veth)) yield `the port of ${name} with ${veth.address} stays closed`;
    if (app !== "db" && isProtected(machine, veth)) yield `${name} has the policy of another container`;
    if (netns?.sysctls[`net/ipv4/neigh/${veth.device}/retrans_time_ms`] === "50")
      yield `${name} keeps repeating ARP fast`;
  }
  const egress = container.isPrivileged ? undefined : egressOf(machine, container);
  // The model keeps the networks in the order of their addresses: those of the start, and then the later ones.
  const meshAddress = veths.find(({ network }) => network === numberOf(networks[0] ?? ""))?.address;
  if (egress && (egress.shown.join() !== meshAddress || egress.destination !== meshAddress))
    yield `${name} shows [${egress.shown.join()}] and gets its ports at ${egress.destination}, and not ${meshAddress}`;
  if (!hasRightMulticast(container)) yield `${name} sends multicast by [${multicastDevices(container)}]`;
}

function multicastDevices({ netns }: ModelContainer): string | undefined {
  return netns?.routes.flatMap(({ destination, device }) => (destination === "224.0.0.0/4" ? device : [])).join();
}

function hasRightMulticast(container: ModelContainer): boolean {
  const first = container.networks.includes("back") ? "eth-back" : "eth-weave";
  return !container.name.startsWith("docker") || (multicastDevices(container) ?? first) === first;
}

/** These hold when the barrier returns, if the container's runtime has reported everything before the call. */
export function* factsAbout(machine: Machine, container: ModelContainer): Iterable<readonly [string, () => boolean]> {
  // The egress port is left out, because the router polls Docker for its addresses.
  for (const veth of vethsOf(machine, container).filter(({ network }) => network !== undefined))
    yield [`opens the port of ${container.name} with ${veth.address}`, () => isOpen(machine, veth)];
  if (container.pid !== undefined)
    yield [`routes the multicast of ${container.name}`, () => hasRightMulticast(container)];
}

/** An allowlist permits the named container on a network that they share, and nothing else by name. */
function* wrongAllowlist(
  machine: Machine,
  container: ModelContainer,
  all: readonly ModelContainer[],
): Iterable<string> {
  const { name, hasAllowlist = false, netns } = container;
  const veths = vethsOf(machine, container);
  if (veths.some((veth) => isRestricted(machine, veth)) && !hasAllowlist)
    yield `${name} has the allowlist of another container`;
  if (veths.length === 0 || !hasAllowlist) return;
  if (!netns?.tables.has("weave_interfaces")) yield `${name} lacks the rules of its allowlist in its namespace`;
  const permitted = veths
    .flatMap(({ port }) => machine.keysOf("allowlist", `${port}_addresses4`, "inet"))
    .map((key) => (typeof key === "string" ? key : JSON.stringify(key)));
  const expected = all
    .flatMap((other) => (other.name === allowedName ? vethsOf(machine, other) : []))
    .flatMap(({ network, address }) => (veths.some((own) => own.network === network) ? address : []));
  if (permitted.some((address) => !expected.includes(address)) || (expected.length > 0 && permitted.length === 0))
    yield `the allowlist of ${name} permits [${permitted.join()}], and not [${expected.join()}]`;
}

function* wrongNames(machine: Machine, container: ModelContainer, reader: FeatureRouter): Iterable<string> {
  const { name, id, isHealthy, app } = container;
  for (const network of networkNames.map(numberOf)) {
    const records = reader.features.names.server.index.seenFrom([network]).named(`${name}.${domain}`) ?? [];
    const found = records.flatMap(({ addresses }) => addresses);
    const own = vethsOf(machine, container).flatMap((veth) => (veth.network === network ? veth.address : []));
    if (found.join() !== own.join()) yield `the name ${name} resolves to [${found.join()}], and not to [${own.join()}]`;
    for (const entry of own.map((address) => reader.features.directory.at(address)))
      if (entry?.id !== id || entry.labelled?.labels["app"] !== app || Boolean(entry.isUnhealthy) === isHealthy)
        yield `another host has the wrong labels or health of ${name}`;
  }
}

/** Another host lists a running container exactly if it has opted in, with all its labels. It gets no secret by gossip. */
function* wrongListings(
  machine: Machine,
  containers: readonly ModelContainer[],
  reader: FeatureRouter,
): Iterable<string> {
  for (const network of networkNames) {
    const expected = containers.flatMap((container) => {
      const { id, shared, startedAt } = container;
      const veths = shared ? vethsOf(machine, container).filter((veth) => veth.network === numberOf(network)) : [];
      return veths.map(({ address }) => JSON.stringify([id, address, startedAt, labelsOf(container)]));
    });
    const listed = (reader.features.discovery.listings.get().get(network)?.containers ?? []).map(
      ({ id, addresses, startedAt, labels }) => JSON.stringify([id, addresses[0], startedAt, labels]),
    );
    if (listed.toSorted().join() !== expected.toSorted().join())
      yield `discovery lists [${listed.join()}] on ${network}, and not [${expected.join()}]`;
  }
  for (const { name, labelled } of reader.features.directory.all())
    if ((labelled?.labels["token"] ?? hiddenValue) !== hiddenValue) yield `the directory has a secret label of ${name}`;
}

function* leaks(
  machine: Machine,
  containers: readonly ModelContainer[],
  router: FeatureRouter,
  reader: FeatureRouter,
): Iterable<string> {
  const veths = containers.flatMap((container) => vethsOf(machine, container));
  const inUse = new Set([...veths.flatMap(({ port, address }) => [port, address]), ...containers.map(({ id }) => id)]);
  const allocated: readonly string[] = router.context
    .ipam()
    .allocations.flatMap(({ owner, addresses }) =>
      isKept(owner) ? [] : addresses.map(({ address }) => formatIpv4(address)),
    );
  const egressPorts = ["egress_ports", "foreign"].flatMap((set) => machine.keysOf("spoofing", set).map(String));
  const present = {
    address: allocated,
    veth: [...machine.veths.pairs.keys()],
    row: [...router.table.all(), ...machine.rowFiles.read()].map(({ hostInterface }) => hostInterface),
    "anti-spoofing rule": [...allowedPorts(machine), ...egressPorts],
    "allowlist rule": machine.keysOf("allowlist", "ports").map(String),
    name: reader.features.directory
      .of(router.context.self)
      .flatMap(({ kind, id, addresses }) => (kind === "host" ? [] : [id, ...addresses])),
    "stored container": (["docker", "podman"] as const).flatMap((runtime) =>
      router.features.containers.stored.idsOf(runtime),
    ),
    table: ["closed", "held"].filter((section) => machine.table(section)),
    "policy rule": veths.length === 0 && machine.policyRules.size > 0 ? ["of a removed container"] : [],
  };
  for (const [kind, items] of Object.entries(present))
    for (const item of items) if (!inUse.has(item)) yield `the ${kind} ${item} has leaked`;
  for (const { network, address } of veths)
    if (network !== undefined && !allocated.includes(address)) yield `the address ${address} is in use, and is free`;
  const { operations, retries } = router.features.containers.lifeCycle.status();
  if (operations + retries > 0) yield `the endpoint machine keeps ${operations} operations and ${retries} retries`;
  for (const warning of router.features.containers.warnings()) yield `a warning stays: ${warning}`;
}
