/** The control machine's status, for API, CLI and metrics: each peer's path with its reason, session and counters. */

import type { Millis } from "../base/time.ts";
import type { ControlPeer } from "./control-peer.ts";
import type {
  DatapathOptions,
  DatapathPath,
  DatapathPeerStatus,
  DatapathStatus,
  FlappingMac,
  PeerTraffic,
} from "./datapath-types.ts";
import type { FastPath } from "./fast-path.ts";
import { answersDirectly, type CandidateSources, pathCandidates, tcpFallbackWhy } from "./path-candidates.ts";
import { detourReason, directReason } from "./path-verdict.ts";
import type { FromProcess } from "./process-messages.ts";
import type { ProcessTables } from "./process-tables.ts";
import { noCommonSuite } from "./session-refusal.ts";

interface StatusSources extends CandidateSources {
  readonly tables: ProcessTables;
  readonly fastPath: FastPath;
  readonly options: DatapathOptions;
  readonly peersByShortId: ReadonlyMap<number, ControlPeer>;
  readonly counters: Extract<FromProcess, { readonly kind: "counters" }> | undefined;
  readonly countersAt: Millis;
  readonly flapping: readonly FlappingMac[];
}

const noFrames = { framesOut: 0, bytesOut: 0, framesIn: 0, bytesIn: 0 };
const nothingRelayed = { relayed: 0, relayedBytes: 0, relayedFor: 0 };
const noTraffic: PeerTraffic = { ...noFrames, ...nothingRelayed, probes: 0, probesLost: 0, drops: {} };

export function controlStatus(sources: StatusSources): DatapathStatus {
  const { now, tables, options, peers, counters } = sources;
  const facts = tables.facts;
  return {
    asOf: now,
    process: facts && {
      pid: facts.pid,
      port: facts.port,
      underlayMtu: facts.underlayMtu,
      cryptoLibrary: facts.cryptoLibrary,
      answeredMs: counters && now - sources.countersAt,
    },
    encrypted: options.encrypted,
    suites: options.suites,
    relayKbits: options.relayKbits,
    peers: [...peers.values()].map((peer) => peerStatus(sources, peer)),
    totals: counters?.totals ?? {},
    macs: counters?.macs ?? 0,
    flapping: sources.flapping,
  };
}

function peerStatus(sources: StatusSources, control: ControlPeer): DatapathPeerStatus {
  const { peer, counters, liveness } = control;
  const echoMs = counters && counters.echoMs >= 0 ? counters.echoMs + sources.now - sources.countersAt : undefined;
  const { path, why } = pathOf(sources, control);
  const firstHop = path.kind === "relay" ? sources.peers.get(path.via)?.counters : counters;
  const { heardAt } = liveness;
  const session = control.sessions.current;
  return {
    ...(counters ?? noTraffic),
    key: peer.key,
    id: peer.id,
    underlay: peer.underlay,
    path,
    why,
    mtu: firstHop && { bytes: firstHop.mtu, state: firstHop.mtuState },
    rttMicros: counters && counters.rttMicros >= 0 ? counters.rttMicros : undefined,
    heardMs: heardAt === undefined ? undefined : sources.now - heardAt,
    echoMs,
    candidates: pathCandidates(sources, control, echoMs),
    session: session && { suite: session.suite, confirmed: session.confirmed },
    refusal: control.refusal === undefined ? undefined : { code: noCommonSuite, why: control.refusal },
    handshaking: control.isHandshaking,
    fast: sources.fastPath.probesOf(peer.key),
  };
}

function pathOf(
  sources: StatusSources,
  { peer, counters, sessions, refusal, isHandshaking, liveness }: ControlPeer,
): { readonly path: DatapathPath; readonly why: string } {
  const none = (why: string) => ({ path: { kind: "none" } as const, why });
  const fast = sources.fastPath.reasonOf(peer.key);
  if (fast.state === "in-use")
    return { path: { kind: "fast", ...(fast.carrier && { carrier: fast.carrier }) }, why: fast.why };
  if (!sources.tables.facts) return none("the datapath process is not running");
  if (peer.hops.length === 0) return none("the peer is not reachable over any established connection");
  if (!sessions.current && refusal) return none(refusal);
  if (!sessions.current)
    return none(isHandshaking ? "the session is being negotiated" : "no session because there is no traffic");
  if (!counters) return none("nothing has been sent or received yet");
  // The datapath process reports a next hop only once it has sent a frame. Until then the hop is 0, and the path counts
  // as direct if the peer answers heartbeats on it.
  const isFirst = counters.hop === peer.shortId || counters.hop === 0;
  if (isFirst && answersDirectly({ counters, liveness }))
    return {
      path: { kind: "direct" },
      why: counters.isTcpFallback
        ? tcpFallbackWhy(counters, true)
        : (directReason(counters) ?? "the direct path is responding"),
    };
  if (counters.hop === peer.shortId) return none("the direct path is not responding");
  if (counters.hop === 0) return none(counters.framesOut > 0 ? "no path is responding" : "nothing has been sent yet");
  const via = sources.peersByShortId.get(counters.hop)?.peer.key;
  if (via === undefined) return none("the relay in use has left the mesh");
  const failure = peer.underlay ? "the direct path is not responding" : "no direct address is known";
  const isAvoided = counters.isDetour === true && answersDirectly({ counters, liveness });
  return { path: { kind: "relay", via }, why: isAvoided ? detourReason(counters) : failure };
}
