/**
 * Launches a router in this process. The order is a safety property: nothing is promised before it holds.
 *
 * 1. Requirements, the lock on the state directory, identity and store: two routers never use one identity.
 * 2. The host's network, rules before interfaces: no packet passes unfiltered.
 * 3. The modules, in the order of the list below.
 * 4. The API, whose first answer means *ready*.
 *
 * A failure at any point ends the launch with its reason.
 */

import { mkdirSync } from "node:fs";
import { defaultPort } from "../api/defaults.ts";
import type { RunPaths } from "../api/paths.ts";
import { assertUnanswered } from "../api/server/http.ts";
import { type Cidr, parseHostPort } from "../base/address.ts";
import { type EventOutput, event } from "../base/machine.ts";
import { SqliteStore } from "../base/store.ts";
import { identityOf } from "../crypto/identity.ts";
import { realCrypto, systemRandom } from "../crypto/primitives.ts";
import { FloodFilter } from "../datapath/flood-filter/flood-filter.ts";
import { KernelPath, routedSettingsOf } from "../datapath/kernel/kernel-path.ts";
import { fastPathOf } from "../datapath/kernel/vxlan-path.ts";
import { handOverTap } from "../datapath/process-client.ts";
import { addressOwner } from "../features/containers/owners.ts";
import { HostMulticast } from "../features/multicast/host-multicast.ts";
import type { HostNetworks } from "../features/networks/host-networks.ts";
import { kernelOf } from "../host/kernel/reconciler.ts";
import { watchKernel } from "../host/kernel/watch.ts";
import { startTasks } from "../host/periodic.ts";
import { assertRequirements } from "../host/preflight.ts";
import { sharedTurns, sparingly } from "../host/turns.ts";
import {
  addressesOf,
  possibleUnderlayAddresses,
  type UnderlayDevice,
  underlayDevices,
} from "../host/underlay-devices.ts";
import { defaultAcceptedMax, TcpTransport } from "../mesh/tcp.ts";
import type { RouterConfig } from "./config/config.ts";
import { coreOptions } from "./config/core-options.ts";
import { assertRoutingChosen, checkRange, firstBootIgnored } from "./config/first-boot-options.ts";
import { MeshPasswords } from "./config/mesh-passwords.ts";
import { isWithinNetworks } from "./confined-values.ts";
import { containerModules } from "./container-modules.ts";
import { createRouterCore } from "./core.ts";
import { controlEndpoints } from "./core-overlay.ts";
import { superviseProcess } from "./datapath-process.ts";
import { type Drive, drive, type RememberedInput } from "./drive.ts";
import { keepHeapSmall } from "./heap.ts";
import { lanOf } from "./lan-module.ts";
import type { RouterLog } from "./log.ts";
import { membershipOf } from "./membership.ts";
import { Times } from "./metrics/times.ts";
import { beginModules, type RouterModule } from "./module.ts";
import { bringUpNetwork, HostNetwork } from "./network.ts";
import { NetworkPorts } from "./network-ports.ts";
import { operationsOf } from "./operations.ts";
import { recoveryPhraseWarnings } from "./recovery-phrase-file.ts";
import { requestUnlessRefused } from "./refused-allocations.ts";
import { avoidingSubnets, networksOf } from "./separate-networks.ts";
import { Servers } from "./servers.ts";
import { validateValue } from "./shared-value-validation.ts";
import { type Ends, endsOf } from "./shutdown.ts";
import { watchStalls } from "./stalls.ts";
import { noteTwin, openStateDirectory, readMachineFacts } from "./state-dir.ts";
import type { RouterStatus } from "./status/router-status.ts";
import { TokenFile } from "./token-file.ts";
import { overlayMtuFor, probeCeilingFor, underlayOf } from "./underlay.ts";

export interface LaunchParts {
  readonly config: RouterConfig;
  readonly paths: RunPaths;
  readonly log: RouterLog;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Ends the process; what must be closed is closed. */
  exit(): void;
  /** A broken invariant: dumps and ends the process. */
  crash(error: unknown, lastInputs: readonly RememberedInput[]): void;
}

/**
 * Returns when the router is ready.
 * @throws the codes of `state-dir.ts`, host's, MESH_LISTEN_FAILED, DATAPATH_NOT_STARTED, ROUTER_ALREADY_RUNNING
 */
export async function launchRouter(parts: LaunchParts): Promise<Ends> {
  const { config, paths, log } = parts;
  await assertRequirements();
  await assertUnanswered(paths.socket);
  mkdirSync(paths.directory, { recursive: true, mode: 0o755 });
  const configWarnings = [...config.warnings, ...(await checkRange(config))];
  const state = openStateDirectory({
    path: config.stateDirectory,
    machine: readMachineFacts(parts.environment),
    identity: config.identity,
  });
  const store = SqliteStore.open(state.store);
  const identity = identityOf(realCrypto, state.identitySeed);
  const { key, name } = identity;
  const targets = hostsIn(config.targets);
  const devices = await underlayDevices(targets);
  const mtu = overlayMtuFor(config.mtu, devices);
  const fastPath = fastPathOf(config, mtu);
  const passwords = new MeshPasswords(config, (event) => log.event(performance.now(), event));
  const core = createRouterCore(
    {
      crypto: realCrypto,
      random: systemRandom,
      durable: store,
      secrets: () => passwords.secrets(),
      validateValue,
      isWithinNetworks,
    },
    { ...coreOptions(config, state.identitySeed, mtu, membershipOf(config, store)), fastPath: fastPath.options },
  );
  assertRoutingChosen(config, core.ipamStatus());

  const now = () => performance.now();
  const report = (event: EventOutput) => log.event(now(), event);
  const kernel = kernelOf();
  kernel.start(report);
  const routed = routedSettingsOf(config, fastPath, name);
  const network = await bringUpNetwork({
    mac: name,
    mtu,
    fastPath: fastPath.settings,
    routed: core.ownership() && routed,
  });
  for (const warning of [...configWarnings, ...network.warnings]) log.logger.warn(warning);

  const stalls = watchStalls(now);
  const times = new Times();
  const floodFilter = new FloodFilter(config.floodFilter, fastPath.settings, report);

  const ownersChanged = sparingly(() => updateAll(modules, (module) => module.ownersChanged?.(), report));
  // The driver feeds all modules, and they feed it: its ports name some that are declared further down.
  const driver: Drive<RouterStatus> = drive(core, {
    now,
    transport: (output) => transport.execute(output),
    process: (message) => {
      datapath.send(message);
      floodFilter.message(message);
    },
    fastPath: (kernel) => {
      kernelPath.want(kernel);
      floodFilter.fastPath(kernel);
    },
    valuesChanged: (names) => updateAll(modules, (module) => module.update?.(names), report),
    ownersChanged,
    membersChanged: () => updateAll(modules, (module) => module.membersChanged?.(), report),
    describe: () => void operations.describe(),
    persist: (writes) => store.write(writes),
    allocated: (ms) => times.allocated(ms),
    took: (ms) => stalls.took(ms),
    event: (event) => {
      report(event);
      floodFilter.event(event);
      if (event.name === "fenced") noteTwin(state.path);
      if (event.name === "ring-known") kernelPath.ringKnown();
      if (event.name === "fast-path-left") void mendFastPath();
    },
    crash: (error, lastInputs) => parts.crash(error, lastInputs),
  });
  const request = avoidingSubnets(requestUnlessRefused(driver), () => networks);
  const ipam = () => core.ipamStatus();
  const addresses = watchKernel();
  const transport = new TcpTransport(
    {
      host: undefined,
      port: config.port,
      defaultPort: config.port,
      acceptedMax: defaultAcceptedMax,
      mayHaveMoved: () => addresses.take().host,
    },
    (input) => driver.feed(input),
  );
  const datapath = superviseProcess(parts, probeCeilingFor(devices, mtu), fastPath.settings.mode, (input) => {
    if (input.kind === "process") times.take(input.message);
    if (input.kind === "process") floodFilter.message(input.message);
    driver.feed(input);
    ports.heard(input);
    if (input.kind === "process") multicast.take(input.message);
  });
  const multicast = new HostMulticast({
    self: key,
    values: core.values,
    share: (name, value) => request({ kind: "share", name, value }),
    peers: () => core.topology()?.peers,
    isRouted: () => kernelPath.isRouted,
    ownNetworks: () => core.confinementOf(key),
    send: (message) => datapath.send(message),
    event: report,
  });
  let underlayAddresses: readonly string[] = [];
  const useUnderlay = (found: readonly UnderlayDevice[]) => {
    underlayAddresses = addressesOf(found);
    floodFilter.underlay(found);
    datapath.setUnderlay(probeCeilingFor(found, mtu), underlayAddresses);
    driver.feed({ kind: "own-addresses", addresses: underlayAddresses });
  };
  const tellTime = () => driver.feed({ kind: "unix-time", unixMs: Date.now() });

  const kernelPath = new KernelPath({
    settings: fastPath.settings,
    routed,
    mac: name,
    encrypted: !config.open,
    event: report,
    feed: (input) => driver.feed(input),
    async allocateHostAddress(device) {
      const owner = addressOwner("this-host", device);
      const given = await request({ kind: "allocate", owner, subnet: undefined });
      return (given.addresses[0] as Cidr).address;
    },
    ownership: () => core.ownership(),
  });
  const ports = new NetworkPorts({
    bridge: network.bridge,
    kernelPath,
    send: (message) => datapath.send(message),
    handOver: (tap, number) => handOverTap(paths.datapathSocket, tap, number),
    event: report,
  });
  const hostNetwork = new HostNetwork({
    mac: name,
    warnings: network.warnings,
    log,
    isRouted: () => kernelPath.isRouted,
    hasSeparateNetworks: () => ports.present().length > 0,
    foreignControlPorts() {
      const topology = core.topology();
      // The rules close this host's own port at every address.
      return topology ? controlEndpoints(topology).filter(({ port }) => port !== config.port) : [];
    },
  });
  /** Another program may have flushed the rules or changed the bridge's MAC; the next sweep would be late. */
  const mendFastPath = sharedTurns(async () => {
    try {
      await hostNetwork.restoreBridge();
      await kernelPath.mend();
    } catch (error) {
      report(event("warn", "fast-path-not-mended", { reason: (error as Error).message }));
    }
  });
  const networks: HostNetworks = networksOf({ config, core, key, request, devices: ports, report });
  networks.watch(() => hostNetwork.allowForwarding());
  const { policy, dnsAddress, names, docker, containers, exposure, flows, refusedSenders, ...more } = containerModules({
    config,
    paths,
    core,
    store,
    key,
    name,
    mtu,
    now,
    report,
    request,
    networks,
    kernelPath,
    allowForwarding: () => hostNetwork.allowForwarding(),
  });
  const lan = lanOf({ config, core, driver, identity, networks, event: report });

  const modules: readonly RouterModule[] = [
    // Tells the datapath which kernel path there is, before the first peer connects.
    { name: "kernel path's devices", begin: () => kernelPath.start(network) },
    ports,
    { name: "MTU of LAN ports", begin: () => lan.announceMtu() },
    floodFilter,
    { name: "control port", begin: () => transport.listen() },
    { name: "datapath process", begin: () => datapath.start() },
    {
      name: "protocols",
      begin() {
        useUnderlay(devices);
        tellTime();
        driver.start();
      },
      tasks: [{ everyMs: tellTimeEveryMs, run: async () => tellTime() }],
    },
    networks,
    // In force before a container is attached. Those that are here have had their rules all along.
    policy,
    lan,
    flows,
    more.machines,
    // Claims the addresses that containers have, before the API can give them to others.
    containers,
    more.floating,
    dnsAddress,
    names,
    more.entrances,
    exposure,
    // Allocates this host's own address, so it comes after the claims.
    kernelPath,
    more.routes,
    hostNetwork,
    underlayOf({
      targets,
      peers: () => core.peerAddresses(),
      changed: useUnderlay,
    }),
    docker,
    multicast,
    refusedSenders,
    passwords,
    new TokenFile({ config, paths, isMember: () => core.isMember(key), request, report }),
  ];

  const servers = new Servers(parts);
  const tasksEnd = new AbortController();
  const ends = endsOf(
    {
      drive: driver,
      datapath,
      leaveDocker: () => docker.leave(),
      closeFastPath: () => kernelPath.end(),
      closeTransport: () => transport.stop(),
      closeApi: () => servers.close(),
      closeState: () => {
        // A task would restore the rules that `weave reset` removes next.
        tasksEnd.abort();
        kernel.close();
        for (const module of modules) module.close?.();
        store.close();
        state[Symbol.dispose]();
      },
      stateDirectory: config.stateDirectory,
      paths,
    },
    () => parts.exit(),
  );
  const operations = operationsOf({
    config,
    mtu,
    drive: driver,
    request,
    networks,
    ipam,
    now,
    containers,
    machines: more.machines,
    entrances: more.entrances,
    exposure,
    policy,
    lan,
    names,
    dockerNetworks: docker.networks,
    flows,
    multicast,
    refusedSenders,
    routes: more.routesApi,
    survey: () => core.survey(),
    ends,
    warnings: () => [
      ...configWarnings,
      ...recoveryPhraseWarnings(config.stateDirectory),
      ...firstBootIgnored(config, ipam()),
      ...modules.flatMap((module) => module.warnings?.() ?? []),
      ...servers.warnings(),
    ],
    underlayAddresses: () => (underlayAddresses.length > 0 ? underlayAddresses : possibleUnderlayAddresses()),
    datapathStarts: () => datapath.starts(),
    eventCounters: () => log.counters(),
    events: (take) => log.subscribe(take),
    mapLink: () => servers.mapLink(),
    pastEvents: () => log.past(),
    setLogLevel: (level) => log.setLevel(level),
    assurePassage: () => hostNetwork.allowForwarding(),
    fastPath: () => kernelPath.counters(),
    floodFilter: () => floodFilter.view(),
    longestStallMs: () => stalls.longestMs(),
  });

  await beginModules(modules, network.attached, report);
  const tasks = modules.flatMap((module) => module.tasks ?? []);
  startTasks(tasks, report, tasksEnd.signal);
  keepHeapSmall();
  await servers.open(operations, async () => ({
    policy: await policy.status(),
    names: names.status(),
    times: times.read(driver.status().gossip),
  }));
  stalls.begin();
  log.logger.info(
    {
      name,
      nickname: config.nickname,
      port: config.port,
      encrypted: !config.open,
      fresh: state.fresh,
    },
    "ready",
  );
  return ends;
}

/** Neighbours learn soon when this host's clock is set. */
const tellTimeEveryMs = 5_000;

/** Other hosts wrote what the modules read, and it is stored: an exception here would end this router at each start. */
function updateAll(
  modules: readonly RouterModule[],
  update: (module: RouterModule) => void,
  report: (event: EventOutput) => void,
): void {
  for (const module of modules)
    try {
      update(module);
    } catch (error) {
      report(event("warn", "values-not-read", { module: module.name, reason: (error as Error).message }));
    }
}

function hostsIn(targets: readonly string[]): readonly string[] {
  return targets.flatMap((target) => parseHostPort(target, defaultPort)?.host ?? []);
}
