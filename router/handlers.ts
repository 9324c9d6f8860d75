/** The handlers for the router itself: status, diagnosis, peers and members. Features have their own. */

import { cpus, release, totalmem } from "node:os";
import { changing } from "../api/changes.ts";
import { apiError } from "../api/error.ts";
import type { Handlers } from "../api/routes.ts";
import type { StatusView } from "../api/status.ts";
import { version } from "../api/version.ts";
import { type Endpoint, formatCidr } from "../base/address.ts";
import { cached } from "../base/cached.ts";
import type { Controllers } from "../base/controller.ts";
import { keyBytes } from "../base/host-id.ts";
import { warningsOfKind } from "../base/warning-kinds.ts";
import { realCrypto } from "../crypto/primitives.ts";
import { nodeRoleOf } from "../features/cluster/node-roles.ts";
import { gatewayAddressIn, hostAddressIn, isHostExposed } from "../features/containers/owners.ts";
import type { FeatureContext } from "../features/feature.ts";
import type { HostAddresses } from "../features/host-addresses/feature.ts";
import { announcedLevel } from "../features/levels/announcement.ts";
import { reportedLimit } from "../features/networks/limit-report.ts";
import type { Uplinks } from "../features/uplinks/feature.ts";
import { flowsMax } from "../gossip/survey/description.ts";
import type { SurveyStatus } from "../gossip/survey/survey-types.ts";
import { overlayBridge } from "../host/devices/bridge.ts";
import { DropCounts } from "../host/filter/drop-counts.ts";
import { membersHandlers } from "../mesh/members/handlers.ts";
import { protocolVersion, targetsMax } from "../mesh/wire.ts";
import type { RouterConfig } from "./config/config.ts";
import { checkTarget } from "./config/config.ts";
import { optionsShown } from "./config/options-shown.ts";
import { runsAs } from "./config/same-options.ts";
import type { Drive } from "./drive.ts";
import type { FeatureList } from "./feature-list.ts";
import type { Features } from "./features.ts";
import { storeRecoveryPhrase } from "./joining/recovery-phrase-file.ts";
import { tokenAddressesOf } from "./joining/token-addresses.ts";
import { foldedFlows } from "./map/folded-flows.ts";
import { hostsHandlers } from "./map/hosts-handlers.ts";
import { meshMap } from "./map/mesh-map.ts";
import type { SelfFacts } from "./map/self-description.ts";
import { assertOutsideOverlay } from "./network/own-traffic.ts";
import type { createPacketPath } from "./network/packet-path.ts";
import type { RouterLog } from "./process/log.ts";
import type { ShutdownActions } from "./process/shutdown.ts";
import { explainView } from "./status/explain-view.ts";
import { lostRingText } from "./status/ipam-text.ts";
import { isConnected, resolvePeerKey } from "./status/peer-lookup.ts";
import { bridgeProblem } from "./status/readiness.ts";
import type { RouterStatus } from "./status/router-status.ts";
import { statusView, type WarningFacts, warningsView } from "./status/status-view.ts";
import { awaitAnswer, traceView } from "./status/trace.ts";

const dropsFreshMs = 1_000;
const flowsFreshMs = 5_000;
/** How many of the busiest flows are read. The flows that the map shows are chosen among them. */
const flowsReadMax = 8_192;
const done = { done: true } as const;

interface HandlersParts {
  readonly config: RouterConfig;
  readonly log: RouterLog;
  readonly drive: Drive<RouterStatus>;
  readonly context: FeatureContext;
  readonly list: FeatureList;
  readonly controllers: Controllers;
  readonly features: Features;
  readonly ends: ShutdownActions;
  readonly addresses: HostAddresses;
  readonly uplinks: Uplinks;
  /** The external endpoint of the port mapping. */
  mapped(): Promise<Endpoint | undefined>;
  survey(): SurveyStatus;
  readonly path: ReturnType<typeof createPacketPath>;
  /** Returns the longest stall of the event loop in the last ten minutes. */
  longestStallMs(): number;
}

/** The handlers of the router and of all features. */
export function apiHandlers(parts: HandlersParts): Partial<Handlers> {
  const { config, log, drive, context, list, ends } = parts;
  const { containers, names, networks, policy, refusals, overview, ready } = parts.features;
  const now = () => context.clock.now();
  const dropCounts = new DropCounts();
  const kernelDrops = cached(dropsFreshMs, now, () => dropCounts.read());
  const warningFacts = async (): Promise<WarningFacts> => ({
    warnings: [
      ...warningsOfKind("protection", context.kernel.protections.missing()),
      ...parts.controllers.warnings(),
      ...list.warnings(),
      ...(await refusals()).map(({ text }) => ({ kind: "containers" as const, text })),
    ],
    longestStallMs: parts.longestStallMs(),
  });
  const status = async (): Promise<StatusView> => {
    await context.datapath.refreshCounters();
    return statusView(drive.status(), {
      now: now(),
      pid: process.pid,
      uptimeMs: Math.round(process.uptime() * 1_000),
      mtu: context.mtu,
      bridge: overlayBridge,
      stateDirectory: config.stateDirectory,
      logFile: config.logFile ?? null,
      configuredRange: formatCidr(config.range),
      policy: policy.summary(),
      ...(await warningFacts()),
      sharedAddresses: parts.addresses.view(),
      uplinks: parts.uplinks.view(),
      features: await list.statusLines(),
      datapathStarts: parts.path.process.starts(),
      kernelDrops: await kernelDrops(),
      floodFilter: await parts.path.floodFilter.view(),
      fastPath: (await parts.path.kernelPath.counters()) ?? null,
    });
  };
  const assertDiallable = async (target: string) => {
    checkTarget(target);
    await assertOutsideOverlay(context, target);
  };
  const configInEffect = (): RouterConfig => ({ ...config, logLevel: log.level() });
  const dialled = () => new Set(drive.status().mesh.targets);
  const map = meshMapOf(parts, warningFacts);
  drive.on("describe", () => void map.describe());
  return {
    "GET /v1/version": () => ({ version, protocol: { min: protocolVersion, max: protocolVersion } }),
    "GET /v1/status": status,
    "GET /v1/ready": ready,
    "GET /v1/report": async () => ({
      status: await status(),
      containers: await containers.list(),
      names: names.status(),
      events: log.counters(),
      options: optionsShown(configInEffect()),
      internals: plain(withoutRecoveryKey(drive.status())),
      host: { kernel: release(), node: process.version, cpus: cpus().length, memoryBytes: totalmem() },
    }),
    "POST /v1/options/compare": (orders) => ({
      same: runsAs(orders, configInEffect(), drive.status().mesh.name, context.store),
    }),
    "PUT /v1/log-level": ({ level }) => {
      log.setLevel(level);
      return done;
    },
    "POST /v1/connect": async ({ targets, replace }) => {
      if (new Set([...(replace ? [] : dialled()), ...targets]).size > targetsMax) {
        const text = `this host cannot have more than ${targetsMax} peer addresses. Remove some with weave forget. A few are enough, because hosts discover the rest from their peers`;
        throw apiError("API_REQUEST_INVALID", text, { field: "targets" });
      }
      await Promise.all(targets.map(assertDiallable));
      return changing(dialled, async () => {
        await drive.request({ kind: "connect", targets, replace });
        return undefined;
      });
    },
    "POST /v1/forget": async ({ targets }) => {
      const wasShared = parts.addresses.forget(targets);
      const { changed } = await changing(dialled, () => drive.request({ kind: "forget", targets }));
      return { changed: changed || wasShared };
    },
    "POST /v1/found": async () => {
      const { founding, preparedWait, ipam } = drive.status();
      if (!founding && !ipam.range)
        throw apiError(
          "NOT_A_MEMBER",
          "this host is still waiting to join the mesh that issued its token. Run `weave status` to see why. If all other hosts are lost, run weave admin add first",
        );
      if (founding?.isLost && founding.missing.length > 0)
        throw apiError("NOT_A_MEMBER", lostRingText(founding.missing));
      await drive.request({ kind: "found" });
      await drive.request({ kind: "prime" });
      return { changed: founding !== undefined || preparedWait !== undefined };
    },
    "POST /v1/stop": () => ends.stop().then(() => done),
    "POST /v1/leave": ({ force }) => ends.leave(force).then(() => done),

    "GET /v1/trace": async ({ to }) => {
      const host = context.peerKeyOf(to);
      await context.datapath.refreshCounters();
      if (host !== context.self) await awaitAnswer(drive, host, now);
      return traceView(drive.status(), { now: now(), host, bridgeProblem: await bridgeProblem() });
    },
    ...hostsHandlers({
      drive,
      now,
      survey: () => parts.survey(),
      describeSelf: () => map.describeSelf(),
      overview,
    }),
    "GET /v1/map": (request) => map.view(request),
    "GET /v1/events": () => (take) => log.subscribe(take),

    "GET /v1/ring": async (_request, signal) => {
      await context.awaitRing(signal);
      return { done: true };
    },
    "GET /v1/ipam/explain": ({ about }) => explainView(drive.status(), about),

    ...membersHandlers({
      crypto: context.crypto,
      random: context.random,
      self: context.self,
      isRunByCluster: config.isNode,
      range: () => context.ipam().range,
      status: context.members,
      request: drive.request.bind(drive),
      isReachable: (peer) => isConnected(drive.status(), peer),
      peerKeyOf: (text, isEjected) => resolvePeerKey(drive.status(), text, isEjected),
      network: (name) => networks.get(name),
      limitOf: (peer) => reportedLimit(context, peer),
      levelOf: (peer) => announcedLevel(context.values, peer),
      nodeRoleOf: (peer) => nodeRoleOf(context.values, peer),
      share: (targets) => parts.addresses.invited(targets),
      addresses: async () =>
        tokenAddressesOf(
          parts.path.announcedAddresses(),
          config.port,
          drive.status().mesh.connections,
          await parts.mapped(),
        ),
      checkTarget: assertDiallable,
      connect: (target) => drive.request({ kind: "connect", targets: [target], replace: false }),
      storePhrase: (phrase) => storeRecoveryPhrase(config.stateDirectory, phrase),
      seconds: () => Math.floor(Date.now() / 1_000),
    }),
    ...list.handlers(),
  };
}

function meshMapOf(parts: HandlersParts, warningFacts: () => Promise<WarningFacts>): ReturnType<typeof meshMap> {
  const { drive, context, features } = parts;
  const flows = cached(
    flowsFreshMs,
    () => context.clock.now(),
    async () => foldedFlows((await features.flows.busiest(flowsReadMax)).flows, flowsMax),
  );
  return meshMap({
    status: () => drive.status(),
    survey: () => parts.survey(),
    feed: (input) => drive.feed(input),
    now: () => context.clock.now(),
    overview: features.overview,
    directory: features.directory,
    protections: () => features.policy.protections(),
    facts: async () => {
      await context.datapath.refreshCounters();
      return {
        fastPath: (await parts.path.kernelPath.counters()) ?? null,
        ...warningsView(drive.status(), await warningFacts()),
        ...(await features.ownReport()),
        ...ownAddressOf(parts),
        ready: (await features.ready()).ready,
        published: features.published(),
        flows: (await flows()) ?? [],
      };
    },
  });
}

/** A Kubernetes node uses its pods' gateway as its address, and accepts connections there. */
function ownAddressOf({ config, context }: HandlersParts): Pick<SelfFacts, "address" | "exposed"> {
  const gateway = config.expectPolicy ? gatewayAddressIn(context.ipam()) : undefined;
  if (gateway !== undefined) return { address: gateway.address, exposed: true };
  return { address: hostAddressIn(context.ipam())?.address ?? null, exposed: isHostExposed(context.store) };
}

/**
 * Replaces the recovery key in a report with its hash, because the secret for handshakes is derived from the key. The
 * hash still shows whether two hosts have the same key.
 */
function withoutRecoveryKey(status: RouterStatus): unknown {
  const { recoveryKey, ...members } = status.members;
  const recoveryKeyHash = recoveryKey && realCrypto.sha256(keyBytes(recoveryKey)).subarray(0, 8);
  return { ...status, members: { ...members, recoveryKeyHash } };
}

/** Converts a value to plain JSON data: maps become objects, sets become arrays, and bytes become hex. */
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
