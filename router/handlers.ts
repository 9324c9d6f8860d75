/** The handlers of the API's routes, which `api/routes.ts` describes. */

import type { ExplainView, TraceView } from "../api/diagnosis.ts";
import type { EventView, FlowsView, MapLinkView, MapView } from "../api/mesh-map.ts";
import type { MulticastView } from "../api/multicast.ts";
import type { ReportView } from "../api/report.ts";
import type { AnswerOf, Handlers, Subscribe } from "../api/routes.ts";
import type { ReadyView, StatusView, VersionView } from "../api/status.ts";
import { WeaveError } from "../base/error.ts";
import type { PeerKey } from "../base/peer-name.ts";
import { answerPlugin } from "../cni/answer.ts";
import type { CniOverlay } from "../cni/delegations.ts";
import { answerNetavark } from "../cni/netavark/answer.ts";
import { type ContainersOperations, containersHandlers, ringTimeoutMs } from "../features/containers/handlers.ts";
import { namesHandlers } from "../features/dns/handlers.ts";
import { answerDockersCall } from "../features/docker/docker.ts";
import type { DockerOverlay } from "../features/docker/network-names.ts";
import type { HostLan } from "../features/lan/host-lan.ts";
import { networksHandlers } from "../features/networks/handlers.ts";
import type { Networks } from "../features/networks/host-networks.ts";
import { type PolicyOperations, policyHandlers } from "../features/policy/handlers.ts";
import type { RoutesHandlers } from "../features/subnet-routes/handlers.ts";
import { type MembersOperations, membersHandlers } from "../mesh/members/handlers.ts";
import { checkTarget, type LogLevel } from "./config/config.ts";
import type { Drive } from "./drive.ts";

/** What the handlers need of the router. */
export interface Operations extends Omit<ContainersOperations, "request" | "overlay"> {
  status(): Promise<StatusView>;
  report(): Promise<ReportView>;
  ready(): Promise<ReadyView>;
  /** From now on. */
  readonly events: Subscribe<EventView>;
  /** Of the last hour, oldest first. */
  pastEvents(): readonly EventView[];
  /** @throws FLOWS_NOT_COUNTED */
  flows(): Promise<FlowsView>;
  multicast(): Promise<MulticastView>;
  /** The whole mesh; other hosts are asked from now on for a while. */
  map(): Promise<MapView>;
  setLogLevel(level: LogLevel): void;
  /** `from` empty: this host. @throws TRACE_END_UNKNOWN, PEER_AMBIGUOUS */
  trace(from: string, to: string): Promise<TraceView>;
  /** @throws PEER_UNKNOWN, PEER_AMBIGUOUS */
  explain(about: string): ExplainView;
  /** @throws MAP_NOT_SERVED */
  mapLink(): MapLinkView;
  version(): VersionView;
  ring(): AnswerOf<"GET /v1/ring">;
  readonly request: Drive<unknown>["request"];
  readonly networks: Networks;
  readonly members: MembersOperations;
  readonly policy: PolicyOperations;
  readonly routes: RoutesHandlers;
  readonly lan: Pick<HostLan, "list" | "bridge" | "unbridge">;
  /** What the runtimes' plugins see of the router. */
  readonly overlay: CniOverlay & DockerOverlay;
  /** @throws PEER_UNKNOWN, PEER_AMBIGUOUS */
  peerKeyOf(peer: string): PeerKey;
  /** Ends the router after the answer left. */
  stop(): Promise<void>;
  /** Hands the addresses over, removes everything, and ends the router; `force`: also when no host can take the addresses. */
  leave(force: boolean): Promise<void>;
}

const done = { done: true } as const;

export function apiHandlers(operations: Operations): Handlers {
  return {
    "GET /v1/version": () => operations.version(),
    "GET /v1/status": () => operations.status(),
    "GET /v1/ready": () => operations.ready(),
    "GET /v1/report": () => operations.report(),
    "PUT /v1/log-level": ({ level }) => {
      operations.setLogLevel(level);
      return done;
    },
    "POST /v1/connect": async ({ targets, replace }) => {
      for (const target of targets) checkTarget(target);
      await operations.request({ kind: "connect", targets, replace });
      return done;
    },
    "POST /v1/forget": async ({ targets }) => {
      await operations.request({ kind: "forget", targets });
      return done;
    },
    "DELETE /v1/peers/{peer}": ({ peer, force }, signal) =>
      removePeer(operations, operations.peerKeyOf(peer), force, signal),
    "POST /v1/stop": () => operations.stop().then(() => done),
    "POST /v1/leave": ({ force }) => operations.leave(force).then(() => done),

    "GET /v1/lan-ports": () => operations.lan.list(),
    "PUT /v1/lan-ports/{port}": (request) => operations.lan.bridge(request),
    "DELETE /v1/lan-ports/{port}": ({ port }) => operations.lan.unbridge(port).then(() => done),

    "GET /v1/trace": ({ from, to }) => operations.trace(from, to),
    "GET /v1/map": () => operations.map(),
    "POST /v1/map/link": () => operations.mapLink(),
    "GET /v1/flows": () => operations.flows(),
    "GET /v1/multicast": () => operations.multicast(),
    "GET /v1/events": () => operations.events,
    "GET /v1/events/past": () => operations.pastEvents(),

    "GET /v1/ring": async (_request, signal) => {
      await operations.request({ kind: "prime" }, ringTimeoutMs, signal);
      return operations.ring();
    },
    "GET /v1/ipam/explain": ({ about }) => operations.explain(about),

    ...containersHandlers(operations),
    ...networksHandlers(operations.networks),
    ...membersHandlers(operations.members),
    ...namesHandlers(operations),
    ...policyHandlers(operations.policy),
    ...operations.routes,
    "POST /v1/cni": (request, signal) => answerPlugin(operations.overlay, request, signal),
    "POST /v1/netavark": (request, signal) => answerNetavark(operations, request, signal),
    "POST /{call}": (request, signal) => answerDockersCall(operations.overlay, request, signal),
  };
}

async function removePeer(
  operations: Operations,
  peer: PeerKey,
  force: boolean,
  signal: AbortSignal,
): Promise<{ readonly takenOver: number }> {
  try {
    const { takenOver } = await operations.request({ kind: "remove-peer", peer, force }, undefined, signal);
    return { takenOver };
  } catch (error) {
    if (!(error instanceof WeaveError) || error.code !== "IPAM_PEER_SEEN") throw error;
    throw new WeaveError(error.code, `${await lastHeard(operations, peer)}${error.message}`, error.facts, error);
  }
}

/** Empty: unknown. */
async function lastHeard(operations: Operations, key: PeerKey): Promise<string> {
  const { peers, datapath } = await operations.status();
  const peer = peers.find((one) => one.key === key);
  const heardMs = datapath.peers.find(({ name }) => name === peer?.name)?.heardMs ?? null;
  return heardMs === null
    ? ""
    : `${peer?.nickname || peer?.name} was last heard ${Math.round(heardMs / 1_000)} s ago: `;
}
