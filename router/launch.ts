/**
 * Launches a router in this process. The order is a safety property: each step establishes what the next relies on.
 *
 * 1. Requirements, the host's role, the state directory's lock, identity and store: two routers never use one identity.
 * 2. The host's network, rules before interfaces: no packet passes unfiltered.
 * 3. The router's own parts and the features (`features.ts`), in the order of the list below.
 * 4. The API, whose first answer means *ready*.
 *
 * A failure at any point ends the launch with its reason.
 */

import { existsSync, mkdirSync } from "node:fs";
import { defaultPort } from "../api/defaults.ts";
import { assertUnanswered } from "../api/server/http.ts";
import { parseTarget } from "../base/dial-target.ts";
import { Variable } from "../base/input.ts";
import { type EventOutput, event } from "../base/machine.ts";
import { SqliteStore } from "../base/store.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { realCrypto, systemRandom } from "../crypto/primitives.ts";
import { kernelSettingsOf } from "../datapath/kernel/settings.ts";
import { EndpointTable, rowFilesIn } from "../features/containers/endpoint-table.ts";
import { HostAddresses } from "../features/host-addresses/feature.ts";
import { LanDiscovery, realLanDiscoveryPlatform } from "../features/host-addresses/lan-discovery.ts";
import { Uplinks } from "../features/uplinks/feature.ts";
import { realUplinksPlatform } from "../features/uplinks/platform.ts";
import { lackText } from "../host/kernel/options.ts";
import { Reconciler } from "../host/kernel/reconciler.ts";
import { announceUnknownChanges, watchKernel } from "../host/kernel/watch.ts";
import { AntiSpoofing } from "../host/spoofing/spoof.ts";
import { systemClock } from "../host/system/clock.ts";
import { assertRequirements } from "../host/system/preflight.ts";
import { underlayDevices, usableAddresses } from "../host/underlay/underlay-devices.ts";
import type { Egress } from "../mesh/egress.ts";
import { defaultAcceptedMax, TcpTransport } from "../mesh/tcp.ts";
import type { HostTlsOptions } from "../mesh/tls.ts";
import { Composition } from "./composition.ts";
import type { RouterConfig } from "./config/config.ts";
import { coreOptions } from "./config/core-options.ts";
import {
  assertRangeFree,
  assertRoutingChosen,
  firstBootIgnored,
  rangeOverlapFeature,
} from "./config/first-boot-options.ts";
import { isWithinNetworks, kindOf, validateValue } from "./core/shared-values.ts";
import { createRouterCore } from "./core.ts";
import { Drive, transportKinds } from "./drive.ts";
import { apiHandlers } from "./handlers.ts";
import { membershipOf, storePreparedMesh } from "./joining/membership.ts";
import { recoveryPhraseWarnings } from "./joining/recovery-phrase-file.ts";
import { realTokenFilePlatform, tokenFileFeature } from "./joining/token-file.ts";
import { scrapedHosts } from "./map/scraped-hosts.ts";
import { bridgePresenceFeature } from "./network/bridge-presence.ts";
import { containerPortsFeature } from "./network/container-ports.ts";
import type { ProcessEnvironment } from "./network/datapath-process.ts";
import { gateFeature } from "./network/gate.ts";
import { Nat64 } from "./network/nat64.ts";
import { bringUpNetwork } from "./network/network.ts";
import { dialRefusal, proxyAddressesFeature } from "./network/own-traffic.ts";
import { createPacketPath } from "./network/packet-path.ts";
import { PortGuard } from "./network/port-guard.ts";
import { PrivateAddresses } from "./network/private-addresses.ts";
import { overlayMtuFor, underlayOf } from "./network/underlay.ts";
import { realPlatform } from "./platform.ts";
import { openCpuWait } from "./process/cpu-wait.ts";
import { keepHeapSmall } from "./process/heap.ts";
import { leaveAtPowerOff } from "./process/power-off.ts";
import { endsOf, type ShutdownActions } from "./process/shutdown.ts";
import { watchStalls } from "./process/stalls.ts";
import { Servers } from "./servers.ts";
import { FullDisk } from "./state/full-disk.ts";
import { JournalFile } from "./state/journal-file.ts";
import { assertSameRole, recordRole, roleOf } from "./state/role.ts";
import { announceStep } from "./state/run-directory.ts";
import { openStateDirectory, readHardwareFacts } from "./state/state-dir.ts";
import { copyValues, exchangeValues, valueFilesIn } from "./state/value-copies.ts";
import { WriteCache } from "./state/write-cache.ts";

interface LaunchParts extends ProcessEnvironment {
  /** Ends the process, after everything is closed. */
  exit(): void;
  /** Logs a broken invariant and ends the process. */
  crash(error: unknown): void;
}

/**
 * Launches the router. When it is ready, returns the functions that end it.
 * @throws STATE_OTHER_ROLE, KUBE_CONFIG_INVALID, MESH_LISTEN_FAILED, DATAPATH_NOT_STARTED, ROUTER_ALREADY_RUNNING, and
 * the codes of `state-dir.ts` and of the module `host`
 */
export async function launchRouter(parts: LaunchParts): Promise<ShutdownActions> {
  const { config, paths, log } = parts;
  for (const option of await assertRequirements()) log.logger.info(lackText(option));
  // Check the role before `assertUnanswered`, whose advice to stop the other router would not help here.
  assertSameRole(config, paths);
  const kube = config.kubernetes && (await import("./kubernetes.ts"));
  // Check this before the role is stored: a launch outside a pod must not turn the host into a Kubernetes node.
  kube?.assertInPod();
  await assertUnanswered(paths.socket);
  mkdirSync(paths.directory, { recursive: true, mode: 0o755 });
  announceStep(paths, "reading its state");
  await assertRangeFree(config);
  const state = openStateDirectory({
    path: config.stateDirectory,
    machine: readHardwareFacts(parts.environment),
    identity: config.identity,
    role: roleOf(config),
    seed: config.preparedAdmin?.seed,
  });
  const isStoreNew = !existsSync(state.store);
  const store = SqliteStore.open(state.store);
  const identity = deriveIdentity(realCrypto, state.identitySeed);
  const { key, id } = identity;
  storePreparedMesh(config, store, key);
  const copies = valueFilesIn(`${paths.values}/${key}`);
  const clock = systemClock;
  const journal = new JournalFile(`${paths.values}/${key}.journal`);
  // The journal of a deleted store may hold the records of another mesh.
  if (isStoreNew) journal.clear();
  const cache = new WriteCache(store, journal, clock);
  exchangeValues(store, copies);
  const targets = [...hostsIn(config.targets), ...(config.proxy ? [config.proxy.server.host] : [])];
  const devices = await underlayDevices(targets);
  const ownAddresses = await usableAddresses();
  const mtu = overlayMtuFor(config.mtu, devices);
  const settings = kernelSettingsOf(config, mtu, id);
  const core = createRouterCore(
    {
      crypto: realCrypto,
      random: systemRandom,
      durable: store,
      cpuWaitMs: openCpuWait(),
      validateValue,
      isWithinNetworks,
      kindOf,
    },
    { ...coreOptions(config, state.identitySeed, mtu, membershipOf(config, store)), fastPath: settings },
  );
  const { members, mesh, ipam, survey, datapath } = core.machines;
  assertRoutingChosen(config, ipam.status());

  const report = (output: EventOutput) => log.event(clock.now(), output);
  const kernel = Reconciler.real();
  kernel.start(report);
  const spoofing = new AntiSpoofing(kernel);
  const rowFiles = rowFilesIn(paths.endpoints);
  const isRouted = ipam.ownership() !== undefined;
  recordRole(config, paths);
  announceStep(paths, "setting up the host's network");
  const network = await bringUpNetwork({ kernel, spoofing }, settings, rowFiles.read(), {
    isRouted,
    isNode: config.expectPolicy,
  });
  const endpoints = new EndpointTable(rowFiles, network.endedPorts);
  for (const warning of config.warnings) log.logger.warn(warning);

  const stalls = watchStalls(() => clock.now());
  const driver = new Drive(core, {
    now: () => clock.now(),
    persist: (writes) => {
      cache.write(writes);
      copyValues(writes, copies);
    },
    took: (ms) => stalls.took(ms),
    crash: (error) => parts.crash(error),
  });
  driver.on("event", report);
  const disk = new FullDisk(store, cache, core.values, report);
  const composition = new Composition({
    config,
    paths,
    core,
    drive: driver,
    kernel,
    disk,
    store,
    cache,
    clock,
    report,
    platform: realPlatform,
  });
  const { list, controllers, request } = composition;

  const addressesKnown = Promise.withResolvers<void>();
  const tls = { crypto: realCrypto, identitySeed: state.identitySeed, secrets: () => members.secrets() };
  const nat64 = new Nat64({ kernel, controllers }, report);
  nat64.watch(() => {
    // A connection from before the prefix was known has a translated address, which other hosts must not learn.
    transport.closeWhere((remote) => nat64.incoming(remote) !== remote, false, "this host has a new NAT64 prefix");
    driver.feed({ kind: "redial" });
  });
  const egress: Egress = {
    socketFor: (address) => uplinks.socketFor(address),
    lookup: (host) => uplinks.lookup(host),
    translation: nat64,
  };
  const privateAddresses = new PrivateAddresses();
  const transport = createTransport(
    driver,
    config,
    { ...tls, egress },
    addressesKnown.promise,
    privateAddresses,
    report,
  );
  const path = createPacketPath({
    ...parts,
    kernel,
    controllers,
    barrier: composition.barrier,
    core,
    driver,
    request,
    list,
    report,
    settings,
    network,
    endpoints,
    devices,
    addresses: ownAddresses,
    privateAddresses,
    nat64,
  });
  const proxy = config.proxy && proxyAddressesFeature(config.proxy.server.host);
  const context = composition.createContext({
    proxyAddresses: () => proxy?.addresses() ?? [],
    identity,
    mac: id,
    mtu,
    port: config.port,
    spoofing,
    endpoints,
    random: systemRandom,
    crypto: realCrypto,
    datapath: path.context,
    allowForwarding: () => path.hostNetwork.allowForwarding(),
    assureForwarding: () => path.hostNetwork.assureForwarding(),
  });
  const features = composition.createFeatures(context);
  const mapper = config.mapsPort ? await import("../features/port-mapping/feature.ts") : undefined;
  const portMapping =
    mapper && new mapper.PortMapping(context, () => driver.status().mesh.connections, mapper.realPortMappingPlatform);
  const discovery = new LanDiscovery(
    context,
    {
      secrets: () => (config.discovery && members.isMember(key) && !mesh.isFenced ? members.secrets() : []),
      members: () => members.members().map(({ peer }) => peer),
      isEjected: (host) => members.formerMembers().includes(host),
      addresses: path.usableAddresses,
    },
    realLanDiscoveryPlatform,
  );
  const addresses = new HostAddresses(context, {
    heard: discovery.heard,
    targets: () => mesh.targets(),
    ownAddresses: path.underlayAddresses,
    mapped: portMapping?.external ?? new Variable(undefined),
    isMember: (host) => members.isMember(host),
    feed: (input) => driver.feed(input),
  });
  const uplinks = new Uplinks(
    context,
    {
      transport,
      proxyHost: config.proxy?.server.host,
      discovery: config.discovery,
      isMember: (host) => members.isMember(host),
      neighbours: () => mesh.tcpNeighbours(),
      watchNeighbours: (kind, listener) => driver.on(kind, listener),
      targets: () => mesh.targets().keys(),
      echoes: () => datapath.echoes(),
      redial: () => driver.feed({ kind: "redial" }),
      withhold: path.withhold,
    },
    realUplinksPlatform,
  );
  const servers = new Servers({ ...parts, guard: new PortGuard(context, config) });
  const tellTime = () => driver.feed({ kind: "unix-time", unixMs: Date.now() });

  composition.arrange([
    {
      name: "configuration",
      warningKind: "configuration",
      warnings: () => [
        ...config.warnings,
        ...recoveryPhraseWarnings(config.stateDirectory),
        ...firstBootIgnored(config, core.ipamStatus()),
      ],
    },
    rangeOverlapFeature(context, config),
    // Tells the datapath whether the kernel's fast path is available, before the first peer connects.
    { name: "kernel path's devices", begin: () => path.kernelPath.start(network) },
    path.ports,
    path.floodFilter,
    nat64,
    {
      name: "control port",
      begin() {
        for (const feature of list.all) feature.beforeConnect?.();
        return transport.listen();
      },
    },
    {
      name: "datapath process",
      begin: () => path.process.start(),
      warningKind: "connections",
      warnings: () => path.process.warnings(),
    },
    {
      name: "protocols",
      begin() {
        path.useUnderlay(devices);
        path.useAddresses(ownAddresses);
        addressesKnown.resolve();
        tellTime();
        driver.start();
      },
      tasks: [{ everyMs: tellTimeEveryMs, run: async () => tellTime() }],
    },
    uplinks,
    ...(proxy ? [proxy] : []),
    ...features.list,
    // The kernel path allocates this host's own address, so it begins after the containers have claimed theirs.
    path.kernelPath,
    path.hostNetwork,
    underlayOf({
      kernel,
      controllers,
      overlay: path.overlay,
      targets,
      peers: () => datapath.peerAddresses(),
      changed: path.useUnderlay,
      addressesChanged: path.useAddresses,
    }),
    ...(portMapping ? [portMapping] : []),
    // The gate blocks containers' packets while the firewall rules are missing. This feature opens it, so it begins
    // after all features that declare firewall rules.
    gateFeature(context, kernel, () => features.policy.rewrite()),
    bridgePresenceFeature(context),
    containerPortsFeature(context, endpoints),
    addresses,
    discovery,
    disk,
    tokenFileFeature({ config, paths, isMember: () => members.isMember(key), request, report }, realTokenFilePlatform),
    ...(kube ? [kube.kubernetesFeature(config, driver, servers, context)] : []),
    servers,
  ]);

  const powerOff = { ...parts, drive: driver, leavesAtPowerOff: () => members.leavesAtPowerOff(), report };
  const ends = endsOf(
    {
      drive: driver,
      datapath: path.process,
      leaveAtPowerOff: (signal) => leaveAtPowerOff(powerOff, signal),
      leaveDocker: () => features.docker.leave(),
      unmapPort: async () => portMapping?.end(),
      saveFlows: () => features.flows.end(),
      closeFastPath: () => path.kernelPath.end(),
      closeTransport: () => transport.stop(),
      closeApi: () => servers.end(),
      closeState: async (isFinal) => {
        composition.close(isFinal);
        const written = kernel.close();
        cache.flush();
        store.close();
        // The lock is held until the writes have finished, so that the next router does not write at the same time.
        await written;
        state[Symbol.dispose]();
      },
      stateDirectory: config.stateDirectory,
      paths,
    },
    () => parts.exit(),
  );
  const handlers = apiHandlers({
    config,
    log,
    drive: driver,
    context,
    list,
    controllers,
    features,
    ends,
    addresses,
    uplinks,
    mapped: async () => portMapping?.current(),
    survey: () => survey.status(),
    path,
    longestStallMs: () => stalls.longestMs(),
  });

  await composition.begin((name) => announceStep(paths, `starting "${name}"`));
  // Other programs may have changed the kernel before a feature began to watch it.
  announceUnknownChanges();
  keepHeapSmall();
  const surveyParts = {
    drive: driver,
    now: () => context.clock.now(),
    survey: () => survey.status(),
    overview: features.overview,
  };
  await servers.open(handlers, async ({ router: { version, warningCounts } }) => {
    const own = { version, warningCounts, published: features.published(), ...(await features.ownReport()) };
    return { hosts: await scrapedHosts(surveyParts, config.metricsScope, own), features: await list.metrics() };
  });
  stalls.begin();
  log.logger.info(
    {
      id,
      name: config.name,
      port: config.port,
      encrypted: !config.open,
      fresh: state.fresh,
    },
    "ready",
  );
  return ends;
}

/**
 * How often the state machines get the wall-clock time. It is short, so that neighbours soon learn of a clock change.
 */
const tellTimeEveryMs = 5_000;

function createTransport(
  driver: Drive<unknown>,
  { port, tlsPort, proxy }: RouterConfig,
  dialing: HostTlsOptions & { readonly egress: Egress },
  addressesKnown: Promise<void>,
  privateAddresses: PrivateAddresses,
  report: (event: EventOutput) => void,
): TcpTransport {
  const options = {
    ...dialing,
    host: undefined,
    port,
    tlsPort,
    defaultPort: port,
    acceptedMax: defaultAcceptedMax,
    proxy,
    onHandshakesDelayed: (queue: string) => report(event("warn", "handshakes-delayed", { queue })),
  };
  const transport = new TcpTransport(options, (input) => {
    const reason = input.kind === "dialed" ? dialRefusal(input.local.host) : undefined;
    if (input.kind === "dialed" && reason !== undefined) {
      transport.execute({ kind: "close", connection: input.connection });
      driver.feed({ kind: "dial-failed", connection: input.connection, reason });
    } else driver.feed(input);
  });
  const changes = watchKernel(() => changes.take().host && transport.checkAddresses());
  const execute = privateAddresses.guardDials(
    (output) => transport.execute(output),
    (input) => driver.feed(input),
  );
  driver.on(transportKinds, (output) => {
    // Delay `resolve` until this host's addresses are known. Each dial through a tunnel begins with `resolve`, and the
    // hello message on such a connection must carry one of these addresses.
    if (output.kind === "resolve") void addressesKnown.then(() => transport.execute(output));
    else execute(output);
  });
  return transport;
}

function hostsIn(targets: readonly string[]): readonly string[] {
  return targets.flatMap((target) => parseTarget(target, defaultPort)?.host ?? []);
}
