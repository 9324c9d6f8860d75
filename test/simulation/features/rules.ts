/**
 * The rules for features once the mesh has settled. The truth is the containers in the kernels' models and the shared values, on which
 * the hosts agree (`shared-values-checker.ts`). The rules do not use the features' own logic to compute what they expect.
 */
import { type Cidr, formatCidr, formatIpv4 } from "../../../base/address.ts";
import { type Millis, never } from "../../../base/time.ts";
import { numberOf } from "../../../features/networks/network.ts";
import { wholeOf } from "../../../features/policy/compiler/rule-set.ts";
import { retentionMs, ServiceAddresses } from "../../../features/services/addresses.ts";
import { announcements } from "../../../features/subnet-routes/announcement.ts";
import { routeApprovals } from "../../../features/subnet-routes/approval.ts";
import { bridgeOf, defaultNetwork } from "../../../host/devices/network-devices.ts";
import { overlaps, rangeOfCidr } from "../../../ipam-crdt/range.ts";
import { pick } from "../draw.ts";
import { shownOn } from "../operator.ts";
import { componentsOf } from "../topology-checker.ts";
import type { World } from "../world.ts";
import { hostIsHidden, portsLead, sendersAreKnown } from "./access-rules.ts";
import { unixMsOf } from "./platform.ts";
import { domain, type FeatureRouter } from "./router.ts";
import { servicesLead, translationsIn } from "./service-rules.ts";
import type { Site } from "./site.ts";
import { addressOf, containersOf, type Placed, passes, policiesOf, withOwnAddress } from "./truth.ts";
import { containerNames, destinations, networkNames } from "./work.ts";

/** A host whose features have begun. */
type Running = Site & { readonly router: FeatureRouter };
/** Yields what is wrong on one host. `all`: the hosts that it reaches, with itself. */
type Rule = (site: Running, all: readonly Running[]) => Iterable<string>;

/** The slowest task of a feature runs every 20 s. */
const timeoutMs: Millis = 25_000;
const checkEveryMs: Millis = 500;
/** Down for less than the silence after which another LAN port takes over. */
const restart = { downMs: 500, watchedMs: 3_000 };
/** Long enough for all connections to time out. */
const absence = { watchedMs: 100_000, bootMs: 2_000 };

export function checkFeatures(world: World, sites: readonly Site[]): void {
  const rules = [
    addressesAreOwn,
    networksAgree,
    bridgesMatch,
    namesResolve,
    servicesLead,
    policiesHold,
    routesLead,
    lanHasForwarder,
    hostIsHidden,
    portsLead,
    sendersAreKnown,
    hasSettled,
  ];
  const end = world.time.now + timeoutMs;
  while (world.time.now < end && brokenRules(world, sites, rules).length > 0)
    world.time.runUntil(world.time.now + checkEveryMs);
  for (const rule of brokenRules(world, sites, rules)) world.violate(rule);
  checkBarriersReturn(world, sites);
}

/** At rest the barrier reports neither pending work nor a failure. */
export function checkBarriersReturn(world: World, sites: readonly Site[]): void {
  const waiting = new Set(
    world.violations.length > 0 ? [] : sites.filter(({ router, host }) => router && !host.ejected),
  );
  const callBarrier = async (site: (typeof sites)[number]) => {
    const result = await site.router?.barrierChecker.call();
    waiting.delete(site);
    if (result?.pending.length !== 0 || result.failed.length > 0)
      world.violate(`at rest the barrier of ${site.host.name} reports ${JSON.stringify(result)}`);
  };
  for (const site of waiting) site.host.run(() => void callBarrier(site));
  world.runUntil(() => waiting.size === 0, timeoutMs);
}

/** A host keeps the names and labels of the others while it reaches none of them, also over its own reboot. */
export function checkAbsence(world: World, sites: readonly Site[]): void {
  const reader = sites[pick(world.random("absence"), world.runningHosts).index] as Running;
  const component = componentsOf(world).get(reader.host) ?? [];
  const others = sites.filter((site): site is Running => site !== reader && component.includes(site.host));
  if (!reader.router?.isReady) return;
  const containers = withOwnAddress(containersOf(reader, [reader, ...others])).filter(({ site }) => site !== reader);
  const serviceAddresses = () => reader.router.features.services.table.get().all.map(({ address }) => address);
  const before = serviceAddresses();
  const stored = Array.from(
    new ServiceAddresses(reader.router.context.store, reader.router.features.services.block).all.values(),
  );
  // A service without containers keeps its address only for `retentionMs`, and an outage can last longer.
  const hasExpired = (address: string | undefined) =>
    stored.some((own) => own.address === address && unixMsOf(world) - (own.retiredAt ?? never) >= retentionMs);
  const check = (when: string) => {
    for (const address of before)
      if (!serviceAddresses().includes(address) && !hasExpired(address))
        world.violate(`${when} ${reader.host.name} lost the service address ${address}`);
    for (const text of containers.flatMap((container) => [...forgotten(reader, container)]))
      world.violate(`${when} ${reader.host.name} ${text}`);
  };
  for (const { host } of others) host.powerCut(false);
  world.time.runUntil(world.time.now + absence.watchedMs);
  check("without the other hosts");
  reader.host.powerCut(false);
  reader.host.start();
  world.time.runUntil(world.time.now + absence.bootMs);
  check("after a reboot without the other hosts");
}

function* forgotten({ router }: Running, { name, app, address, attachment }: Placed): Iterable<string> {
  const records = router.features.names.server.index.seenFrom([attachment.network]).named(`${name}.${domain}`) ?? [];
  // The reader's own replica may come first.
  if (records.length === 0) yield `does not resolve ${name}`;
  if (router.features.directory.at(address)?.labelled?.labels["app"] !== app) yield `lacks the label of ${address}`;
  if (router.features.policy.ends(address, address).from.name === null) yield `does not let policies select ${address}`;
}

/** While a router restarts in a mesh that is at rest, the state in its kernel does not change. */
export function checkRestart(world: World, sites: readonly Site[]): void {
  const site = sites[pick(world.random("restart"), world.runningHosts).index] as Site;
  const before = kernelStateOf(site, sites);
  const { time } = world;
  const { afterEach } = time;
  let seen = site.machine.calls;
  time.afterEach = () => {
    afterEach();
    if (seen === site.machine.calls || world.violations.length > 0) return;
    seen = site.machine.calls;
    for (const [part, text] of Object.entries(kernelStateOf(site, sites)))
      if (text !== before[part])
        world.violate(`a restart of ${site.host.name} changes its ${part}\n  from ${before[part]}\n  to ${text}`);
  };
  site.host.kill();
  time.runUntil(time.now + restart.downMs);
  site.host.start();
  time.runUntil(time.now + restart.watchedMs);
  time.afterEach = afterEach;
}

function kernelStateOf(site: Site, all: readonly Site[]): Readonly<Record<string, string>> {
  const { machine } = site;
  const addressesOf = (one: Site) => one.machine.attached().map(addressOf);
  const rules = wholeOf(machine.policyRules.values());
  const dropped = addressesOf(site).flatMap((to) =>
    all.flatMap(addressesOf).flatMap((from) => (passes(rules, from, to) ? [] : `${from}>${to}`)),
  );
  // A router starts to count flows with empty counters, so it replaces those rules.
  const tables = [...machine.tables].filter(([, { section }]) => section !== "flows");
  return {
    bridges: [...machine.bridges].join(),
    ...Object.fromEntries(tables.map(([id, table]) => [`table ${id}`, JSON.stringify(table, withSortedElements)])),
    tables: tables
      .map(([id]) => id)
      .toSorted()
      .join(),
    addresses: JSON.stringify(machine.addresses()),
    services: JSON.stringify(Array.from(machine.containers.keys(), (id) => translationsIn(machine, id))),
    "dropped connections": dropped.join(),
    routes: JSON.stringify([machine.routes?.address, machine.routes?.hostRoutes]),
    "forwarding ports": site.lan
      .forwardersOf(site)
      .map(({ name }) => name)
      .join(),
  };
}

/** A replacer for `JSON.stringify`. The order of a set's elements means nothing to the kernel. */
function withSortedElements(key: string, value: unknown): unknown {
  return key === "elements" && Array.isArray(value)
    ? value.map((element) => JSON.stringify(element)).toSorted()
    : value;
}

function brokenRules(world: World, sites: readonly Site[], rules: readonly Rule[]): readonly string[] {
  return [...componentsOf(world)].flatMap(([host, component]) => {
    const all = sites.filter((site) => component.includes(site.host));
    if (!all.every((site): site is Running => site.router?.isReady === true))
      return ["a router's features never begin"];
    const site = sites[host.index] as Running;
    return rules.flatMap((rule) => [...rule(site, all)].map((text) => `${host.name}: ${text}`));
  });
}

/**
 * All hosts list the same networks with their true users. Hosts that were apart can give a network two subnets, or two networks one
 * subnet (features/networks/README.md#declaring-networks). Then a host must warn of it.
 */
function* networksAgree({ router }: Running, all: readonly Running[]): Iterable<string> {
  const [first] = all as readonly [Running];
  const listed = router.features.networks.list();
  for (const name of networkNames) {
    const [here, there] = [listed, first.router.features.networks.list()].map((list) =>
      list.find((one) => one.name === name),
    );
    const users = all.filter((site) => usedNetworks(site).has(numberOf(name))).map(signedNameOf);
    if ((here === undefined) !== (there === undefined))
      yield `only one of it and ${first.host.name} has the network ${name}`;
    if (String(here?.hosts ?? []) !== String(users.toSorted()))
      yield `network ${name} is used on [${users.join()}], and listed with [${here?.hosts?.join() ?? ""}]`;
    if (here === undefined || here.warnings.length > 0) continue;
    if (there !== undefined && here.subnet !== there.subnet)
      yield `network ${name} has another subnet on ${first.host.name}, without a warning`;
    const { subnet } = router.features.networks.get(name);
    for (const other of router.features.networks.separate())
      if (
        other.name !== name &&
        (other.number === here.number || overlaps(rangeOfCidr(other.subnet), rangeOfCidr(subnet)))
      )
        yield `network ${name} at ${formatCidr(subnet)} collides with ${other.name}, without a warning`;
  }
}

/**
 * Differs from the machine's name if the admitting host knew another member of that name
 * (mesh/members/README.md#host-names).
 */
function signedNameOf({ host }: Running): string {
  return shownOn(host, host.identity.key)?.name ?? "";
}

function usedNetworks({ machine, router }: Running): ReadonlySet<number> {
  const numbers = [
    ...machine.attached().map(({ network }) => network),
    ...usablePorts(router).map(({ network }) => numberOf(network)),
  ];
  return new Set(numbers.filter((network) => network !== defaultNetwork));
}

/** A host has the bridges of the networks that it uses, and rules that separate exactly these. */
function* bridgesMatch(site: Running): Iterable<string> {
  const textOf = (networks: Iterable<number>) => Array.from(networks, bridgeOf).toSorted().join();
  const { machine } = site;
  const used = usedNetworks(site);
  if (textOf(machine.bridges) !== textOf(used))
    yield `it has the bridges [${textOf(machine.bridges)}], and uses [${textOf(used)}]`;
  const elements = machine.table("networks")?.sets?.[0]?.elements ?? [];
  const separated = elements.map(({ key }) => (key as readonly string[])[0] as string).toSorted();
  if (separated.join() !== (used.size === 0 ? "" : textOf([defaultNetwork, ...used])))
    yield `its rules separate [${separated.join()}], and it uses [${textOf(used)}]`;
}

/** The other rules leave out the containers that break this one. */
function* addressesAreOwn(site: Running, all: readonly Running[]): Iterable<string> {
  const containers = containersOf(site, all);
  const own = withOwnAddress(containers);
  for (const { address, attachment } of containers.filter((one) => one.site === site && !own.includes(one))) {
    const { addressOwners } = site.router.context.ipam();
    const sharers = containers.filter((one) => one.address === address).map((one) => one.site.host);
    const owners = site.world.hosts.filter(({ identity }) => addressOwners?.isOwner(identity.key, address));
    const number = (attachment.addresses[0] as Cidr).address;
    if (!site.world.excuses.covers("name and label", [...sharers, ...owners], number))
      yield `the address ${address} of its container belongs to another host or container`;
  }
}

/** In each network a name resolves to exactly the containers that have it. Only without any, those of absent hosts may remain. */
function* namesResolve(site: Running, all: readonly Running[]): Iterable<string> {
  const containers = containersOf(site, all);
  for (const network of [defaultNetwork, ...networkNames.map(numberOf)])
    for (const name of containerNames) {
      const records = site.router.features.names.server.index.seenFrom([network]).named(`${name}.${domain}`) ?? [];
      const found = records.flatMap(({ addresses, isAway }) => (isAway ? [] : addresses));
      const named = containers.filter((one) => one.name === name && one.attachment.network === network);
      for (const { address, isUncertain } of named)
        if (!isUncertain && !found.includes(address)) yield `the name ${name} does not resolve to ${address}`;
      for (const address of found)
        if (!named.some((one) => one.address === address))
          yield `the name ${name} resolves to ${address}, which no such container has`;
    }
}

/** The rules in the kernel pass a connection to a container of this host exactly if the policies allow it. */
function* policiesHold(site: Running, all: readonly Running[]): Iterable<string> {
  const policies = policiesOf(site.router);
  const rules = wholeOf(site.machine.policyRules.values());
  const containers = withOwnAddress(containersOf(site, all));
  for (const to of containers.filter((one) => one.site === site)) {
    const selecting = policies.filter((policy) => policy.to === to.app);
    for (const from of containers.filter((one) => one !== to)) {
      const isAllowed = selecting.length === 0 || selecting.some((policy) => policy.from === from.app);
      if (passes(rules, from.address, to.address) !== isAllowed)
        yield `its rules ${isAllowed ? "drop" : "pass"} a connection from ${from.address} to ${to.address}, against the policies`;
    }
  }
}

/** All hosts use the same gateway for a destination: a running, approved one, if there is any. They never use another kind. */
function* routesLead(site: Running, all: readonly Running[]): Iterable<string> {
  const { values } = site.router.context;
  for (const destination of destinations) {
    const announcers = [...values.all()].flatMap(([name, value]) => {
      const host = announcements.keyOf(name)?.host;
      const { address, routes = [] } = (host && announcements.read(value)) ?? {};
      if (host === undefined || !routes.some(({ network }) => formatCidr(network) === destination)) return [];
      const isApproved = values.get(routeApprovals.nameOf({ host, id: destination })) !== undefined;
      const running = all.find((one) => one.host.identity.key === host);
      return { isApproved, running, address: address === undefined ? undefined : formatIpv4(address) };
    });
    // A host that announces the destination reaches it directly.
    const [first, ...users] = all.filter((one) => !announcers.some(({ running }) => running === one));
    if (first !== site && !users.includes(site)) continue;
    const [hop, firstHop] = [site, first].map((one) => one?.machine.routes?.hostRoutes[destination]);
    const approved = announcers.filter(({ isApproved }) => isApproved);
    const live = approved.flatMap(({ running }) => running ?? []);
    if (hop !== undefined && !approved.some(({ address }) => address === hop))
      yield `its route to ${destination} leads to ${hop}, which is not an approved gateway`;
    if (live.length > 0 && !live.some(({ machine }) => hop !== undefined && machine.routes?.address === hop))
      yield `its route to ${destination} leads to ${hop ?? "nothing"}, and not to a gateway that runs`;
    if (hop !== firstHop) yield `it has another gateway to ${destination} than ${first?.host.name}`;
  }
}

/** Exactly one of the hosts' ports forwards, and its router knows that. */
function* lanHasForwarder(site: Running, all: readonly Running[]): Iterable<string> {
  const forwarding = site.lan.forwardersOf(site).map(({ name }) => name);
  const shown = usablePorts(site.router).flatMap(({ port, state }) => (state === "forwarding" ? port : []));
  if (forwarding.join() !== shown.join())
    yield `the ports [${forwarding.join()}] forward, and it shows [${shown.join()}]`;
  const count = all.flatMap((one) => site.lan.forwardersOf(one)).length;
  if (usablePorts(site.router).length > 0 && count !== 1) yield `its LAN has ${count} ports that forward`;
}

function usablePorts({ api }: FeatureRouter) {
  const ports = api["GET /v1/lan-ports"]({}, new AbortController().signal);
  return (ports as Awaited<typeof ports>).filter(({ state }) => state !== "unusable");
}

/** At rest no controller keeps failing. This does not call the barrier, which would do the work that a router forgot. */
export function* hasSettled({ router }: Pick<Running, "router">): Iterable<string> {
  for (const { name, reason } of router.context.barrier.failures()) yield `it still cannot update ${name}: ${reason}`;
}
