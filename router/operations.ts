/** The API's operations on a running router. */

import { cpus, release, totalmem } from "node:os";
import type { FloodFilterView, StatusView } from "../api/status.ts";
import { version } from "../api/version.ts";
import { cidrContains, formatEndpoint, type Ipv4 } from "../base/address.ts";
import { cached } from "../base/cached.ts";
import { keyBytes } from "../base/peer-name.ts";
import { Delegations } from "../cni/delegations.ts";
import { realCrypto, systemRandom } from "../crypto/primitives.ts";
import type { FastPathCounters } from "../datapath/kernel/fast-path-entries.ts";
import type { Containers } from "../features/containers/attach.ts";
import type { Entrances } from "../features/containers/entrances.ts";
import type { Exposure } from "../features/containers/exposure.ts";
import type { Machines } from "../features/containers/machines.ts";
import { overlayOfRouter } from "../features/containers/overlay.ts";
import type { RefusedSenders } from "../features/containers/refused-senders.ts";
import type { HostNames } from "../features/dns/host-names.ts";
import { besideDocker } from "../features/docker/docker.ts";
import type { DockerNetworkNames } from "../features/docker/network-names.ts";
import type { HostFlows } from "../features/flows/host-flows.ts";
import type { HostMulticast } from "../features/multicast/host-multicast.ts";
import type { Networks } from "../features/networks/host-networks.ts";
import type { HostPolicy } from "../features/policy/host-policy.ts";
import type { SurveyStatus } from "../gossip/survey/survey-types.ts";
import { overlayBridge } from "../host/bridge.ts";
import { missingProtections } from "../host/protections.ts";
import { readPortDrops } from "../host/spoof.ts";
import type { RouterConfig } from "./config/config.ts";
import type { Drive } from "./drive.ts";
import type { Operations } from "./handlers.ts";
import { MeshMap } from "./map/mesh-map.ts";
import { storeRecoveryPhrase } from "./recovery-phrase-file.ts";
import type { Ends } from "./shutdown.ts";
import { explainView } from "./status/explain-view.ts";
import { endsKnown } from "./status/flow-ends.ts";
import { knownHosts, peerKeyOf } from "./status/peer-lookup.ts";
import { bridgeTrouble, readiness } from "./status/readiness.ts";
import type { RouterStatus } from "./status/router-status.ts";
import { type ShellFacts, statusView } from "./status/status-view.ts";
import { traceView } from "./status/trace.ts";
import { awaitAnswer, traceEndOf } from "./status/trace-end.ts";

const portDropsFreshMs = 1_000;

export interface OperationsParts {
  readonly config: RouterConfig;
  /** Of the overlay. */
  readonly mtu: number;
  readonly drive: Drive<RouterStatus>;
  /** A part of the drive's status, for frequent callers. */
  ipam(): RouterStatus["ipam"];
  readonly containers: Containers;
  readonly machines: Machines;
  readonly exposure: Exposure;
  readonly entrances: Entrances;
  readonly networks: Networks;
  /** As `drive.request`, and allocations avoid the subnets of separate networks. */
  readonly request: Drive<RouterStatus>["request"];
  readonly policy: HostPolicy;
  readonly lan: Operations["lan"];
  readonly names: HostNames;
  readonly dockerNetworks: DockerNetworkNames;
  readonly flows: HostFlows;
  readonly multicast: HostMulticast;
  readonly refusedSenders: RefusedSenders;
  readonly routes: Operations["routes"];
  survey(): SurveyStatus;
  readonly ends: Ends;
  /** The clock that the machines are driven by. */
  now(): number;
  warnings(): readonly string[];
  /** Of the interfaces that lead to other hosts. */
  underlayAddresses(): readonly string[];
  datapathStarts(): number;
  /** Adds exceptions to other programs' firewalls now. */
  assurePassage(): Promise<void>;
  /** Of the kernel's own path; undefined without a guard. */
  fastPath(): Promise<FastPathCounters | undefined>;
  floodFilter(): Promise<FloodFilterView>;
  /** Of the last ten minutes. */
  longestStallMs(): number;
  eventCounters(): Readonly<Record<string, number>>;
  events: Operations["events"];
  mapLink: Operations["mapLink"];
  pastEvents: Operations["pastEvents"];
  setLogLevel: Operations["setLogLevel"];
}

/** And what the router does when another host asks for its part of the map. */
export function operationsOf(parts: OperationsParts): Operations & Pick<MeshMap, "describe"> {
  const { config, drive, ends } = parts;
  const containers = besideDocker(parts.containers);
  const portDrops = cached(portDropsFreshMs, () => performance.now(), readPortDrops);
  const refusals = async () => parts.refusedSenders.refusals((await portDrops())?.refused ?? []);
  const status = async (): Promise<StatusView> =>
    statusView(drive.status(), {
      now: parts.now(),
      pid: process.pid,
      uptimeMs: Math.round(process.uptime() * 1_000),
      mtu: parts.mtu,
      bridge: overlayBridge,
      stateDirectory: config.stateDirectory,
      logFile: config.logFile ?? null,
      policy: parts.policy.state(),
      warnings: [...missingProtections(), ...parts.warnings(), ...(await refusals()).map(({ text }) => text)],
      datapathStarts: parts.datapathStarts(),
      longestStallMs: parts.longestStallMs(),
      portDrops: await portDrops(),
      floodFilter: await parts.floodFilter(),
      fastPath: (await parts.fastPath()) ?? null,
    });
  const ready = async () =>
    readiness(drive.status(), parts.now(), {
      bridge: await bridgeTrouble(),
      protection: missingProtections().join("; ") || undefined,
      policy: parts.policy.state().trouble ?? undefined,
    });
  const map = new MeshMap({
    status: () => drive.status(),
    survey: () => parts.survey(),
    feed: (input) => drive.feed(input),
    now: () => parts.now(),
    names: () => parts.names.status().names,
    facts: async () => ({
      mtu: parts.mtu,
      fastPath: (await parts.fastPath()) ?? null,
      warnings: (await status()).router.warnings,
      containers: await containers.list(),
      events: parts.pastEvents(),
      time: Date.now(),
      routed: parts.ipam().mode === "routed" ? await parts.flows.exchanged(parts.ipam().parts()) : undefined,
    }),
  });
  const sources = {
    status: () => drive.status(),
    containers: () => containers.list(),
    networkAt: (address: Ipv4) => parts.networks.separate().find(({ subnet }) => cidrContains(subnet, address))?.name,
  };
  return {
    status,
    async trace(from, to) {
      const [start, end] = [await traceEndOf(from, sources), await traceEndOf(to, sources)];
      const other = [end, start].find(({ host }) => host !== drive.status().mesh.key);
      const isOurs = [end, start].some(({ host }) => host === drive.status().mesh.key);
      if (other !== undefined && isOurs) await awaitAnswer(drive, other.host, () => parts.now());
      const facts = { bridgeTrouble: await bridgeTrouble(), refusals: await refusals() };
      return traceView(drive.status(), { now: parts.now(), from: start, to: end, ...facts });
    },
    explain: (about) => explainView(drive.status(), about),
    ready,
    events: (take) => parts.events(take),
    mapLink: () => parts.mapLink(),
    pastEvents: () => parts.pastEvents(),
    flows: async () => {
      const endOf = endsKnown(drive.status(), parts.names.status().names, await containers.list());
      return parts.flows.view({ endOf, judge: parts.policy.judge() });
    },
    multicast: () => parts.multicast.view((network) => parts.networks.find(network)?.name ?? String(network)),
    map: () => map.view(),
    describe: () => map.describe(),
    setLogLevel: (level) => parts.setLogLevel(level),
    version: () => {
      const { mesh } = drive.status();
      return { version, protocol: { min: mesh.protocolMin, max: mesh.protocolMax } };
    },
    async report() {
      return {
        status: await status(),
        containers: await containers.list(),
        names: parts.names.status(),
        events: parts.eventCounters(),
        options: optionsShown(config),
        internals: plain(withoutRecoveryKey(drive.status())),
        host: { kernel: release(), node: process.version, cpus: cpus().length, memoryBytes: totalmem() },
      };
    },
    ring: () => {
      const shown = statusView(drive.status(), noShellFacts).ipam;
      return { state: shown.state, range: shown.range, meshId: shown.meshId };
    },
    request: parts.request,
    networks: parts.networks,
    containers,
    exposure: parts.exposure,
    policy: parts.policy,
    lan: parts.lan,
    names: parts.names,
    routes: parts.routes,
    members: {
      crypto: realCrypto,
      random: systemRandom,
      self: drive.status().mesh.key,
      hasPassword: config.password !== undefined,
      status: () => drive.status().members,
      request: drive.request.bind(drive),
      known: () => Array.from(knownHosts(drive.status()), ([peer, { nickname }]) => ({ peer, nickname })),
      isReachable: (peer) => drive.status().mesh.peers.get(peer)?.reachable ?? false,
      peerKeyOf: (peer) => peerKeyOf(drive.status(), peer),
      network: (name) => parts.networks.get(name),
      addresses: () =>
        parts
          .underlayAddresses()
          .slice(0, 2)
          .map((host) => formatEndpoint({ host, port: config.port })),
      storePhrase: (phrase) => storeRecoveryPhrase(config.stateDirectory, phrase),
      seconds: () => Math.floor(Date.now() / 1_000),
    },
    overlay: {
      ...overlayOfRouter({
        containers,
        machines: parts.machines,
        exposure: parts.exposure,
        networks: parts.networks,
        request: parts.request,
        ipam: () => parts.ipam(),
        ready,
        mtu: parts.mtu,
        mac: drive.status().mesh.name,
        subnet: config.defaultSubnet ?? config.range,
        range: config.range,
        recordsChanged: () => parts.names.readClients(),
        assurePassage: () => parts.assurePassage(),
        delegationsChanged: () => parts.entrances.apply(),
      }),
      dockerNetworks: parts.dockerNetworks,
      delegations: new Delegations(),
    },
    peerKeyOf: (peer) => peerKeyOf(drive.status(), peer),
    stop: () => ends.stop(),
    leave: (force) => ends.leave(force),
  };
}

const noShellFacts: ShellFacts = {
  now: 0,
  pid: 0,
  uptimeMs: 0,
  mtu: 0,
  bridge: "",
  stateDirectory: "",
  logFile: null,
  policy: { state: "unused", trouble: null },
  warnings: [],
  datapathStarts: 0,
  longestStallMs: 0,
  portDrops: undefined,
  floodFilter: { mode: "off", xdpInterfaces: [], trouble: null, flooded: [], dropped: 0 },
  fastPath: null,
};

function optionsShown(config: RouterConfig): Readonly<Record<string, string | number | boolean>> {
  const shown: Record<string, string | number | boolean> = {};
  for (const [name, value] of Object.entries(config)) {
    if (["password", "join", "joinSetting"].includes(name)) shown[name] = value !== undefined;
    else if (typeof value === "number" || typeof value === "boolean" || typeof value === "string") shown[name] = value;
    else if (value !== undefined) shown[name] = JSON.stringify(value);
  }
  return shown;
}

/** The secret of handshakes follows from the key. Its hash still shows whether two hosts have the same one. */
function withoutRecoveryKey(status: RouterStatus): unknown {
  const { recoveryKey, ...members } = status.members;
  const recoveryKeyHash = recoveryKey && realCrypto.sha256(keyBytes(recoveryKey)).subarray(0, 8);
  return { ...status, members: { ...members, recoveryKeyHash } };
}

/** Maps, sets and bytes as JSON shows them best. */
function plain(value: unknown): unknown {
  return JSON.parse(
    JSON.stringify(value, (_key, inner: unknown) => {
      if (inner instanceof Uint8Array) return Buffer.from(inner).toString("hex");
      if (inner instanceof Map) return Object.fromEntries(inner);
      if (inner instanceof Set) return [...inner];
      return inner;
    }),
  );
}
