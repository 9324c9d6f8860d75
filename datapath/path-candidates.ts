/**
 * Lists all paths to a peer, each with its state and the reason in one sentence, for `weave trace`. The list is a pure
 * function of the router's state for the peer, computed on request in O(hops). The packet thread selects the path
 * (native/paths/path_choice.h); this module explains its choice.
 *
 * The order is: the fast path (the kernel's VXLAN), the sleeve (weave's UDP tunnel) to the peer's endpoint, the peer's
 * other addresses, then the relays by preference.
 */

import { type Endpoint, formatEndpoint } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { familyOf } from "../base/ip.ts";
import { replaceRange } from "../base/lists.ts";
import type { Millis } from "../base/time.ts";
import type { ControlPeer } from "./control-peer.ts";
import type { BlockedUdp, PathCandidate } from "./datapath-types.ts";
import type { FastPath } from "./fast-path.ts";
import { detourReason, directReason, probeLossOf, verdictText } from "./path-verdict.ts";
import type { PathCounters, PeerCounters } from "./process-messages.ts";
import type { ProcessTables } from "./process-tables.ts";

export interface CandidateSources {
  readonly now: Millis;
  readonly tables: Pick<ProcessTables, "isUp">;
  readonly peers: ReadonlyMap<PeerKey, ControlPeer>;
  readonly fastPath: Pick<FastPath, "reasonOf">;
  /** The names of this host's interfaces, by their addresses. */
  readonly devices: ReadonlyMap<string, string>;
}

/** Lists all paths to a peer. `echoMs` is the time since it answered a heartbeat directly, or undefined if never. */
export function pathCandidates(
  sources: CandidateSources,
  control: ControlPeer,
  echoMs: number | undefined,
): readonly PathCandidate[] {
  const { peer } = control;
  const relays = peer.hops.filter((hop) => hop !== peer.key);
  const candidates: PathCandidate[] = [
    { kind: "fast", via: undefined, ...fast(sources, control) },
    { kind: "sleeve", via: undefined, ...measuredDirect(sources, control), ...direct(sources, control, echoMs) },
    ...relays.map(
      (via): PathCandidate => ({
        kind: "relay",
        via,
        ...firstHop(sources, sources.peers.get(via)),
        ...relay(sources, control, via),
      }),
    ),
  ];
  const listed = [...withPathInUse(candidates, control)];
  replaceRange(listed, 2, 0, otherAddresses(sources, control));
  return listed;
}

/**
 * Corrects which path is shown as in use. The packet thread reports the path of its last frame, which misleads if the
 * fast path is active, or if the paths have changed since that frame.
 */
function withPathInUse(candidates: readonly PathCandidate[], { sessions }: ControlPeer): readonly PathCandidate[] {
  if (candidates[0]?.state === "in-use") return candidates.map(besideTheFastPath);
  if (candidates[1]?.state === "ready" && candidates[1].blocked === undefined)
    return candidates.map(untilTheNextPacket);
  if (candidates.some(({ state }) => state === "in-use") || !sessions.current) return candidates;
  // No frame was sent yet, so the packet thread has not reported a hop. It will take the first path that works.
  const first = candidates.findIndex(({ state }) => state === "ready");
  return candidates.map((candidate, at) =>
    at === first && candidate.kind === "relay"
      ? { ...candidate, state: "in-use", why: sessions.current?.confirmed ? relayInUse(undefined) : relayNext }
      : candidate,
  );
}

/**
 * Marks a path that seems in use as only ready, because unicast takes the fast path. Floods still take the UDP tunnel.
 */
function besideTheFastPath(candidate: PathCandidate): PathCandidate {
  if (candidate.kind === "fast" || candidate.state !== "in-use") return candidate;
  return { ...candidate, state: "ready", why: `${candidate.why}; the fast path is preferred` };
}

/** Rewords the reason of a relay that took the last packet, although the direct path works again. */
function untilTheNextPacket(candidate: PathCandidate): PathCandidate {
  if (candidate.kind !== "relay" || candidate.state !== "in-use") return candidate;
  return {
    ...candidate,
    why: "used for the most recent packets; the direct path has recovered and will be used from now on",
  };
}

/** Describes the fast path. It crosses the same network as the direct path, so it is avoided whenever that path is. */
function fast(sources: CandidateSources, control: ControlPeer): Omit<PathCandidate, "kind" | "via"> {
  const { counters, peer } = control;
  const reason = sources.fastPath.reasonOf(peer.key);
  if (counters?.isDetour && counters.fast?.state === "alive") return { state: "avoided", why: detourReason(counters) };
  return reason.state === "in-use" ? { ...measuredDirect(sources, control), rttMicros: undefined, ...reason } : reason;
}

/** Returns the UDP endpoint and the egress interface of the datagrams to a next hop. */
function firstHop(
  { devices }: CandidateSources,
  hop: ControlPeer | undefined,
): Pick<PathCandidate, "endpoint" | "device"> {
  if (!hop?.counters || hop.counters.isTcpFallback) return {};
  return { endpoint: hop.endpoint, device: devices.get(hop.counters.source ?? "") };
}

function measuredDirect(sources: CandidateSources, control: ControlPeer): Partial<PathCandidate> {
  const hop = firstHop(sources, control);
  const measured = control.counters?.paths.find(({ endpoint }) => isSame(endpoint, hop.endpoint));
  return { ...hop, ...(measured && answersDirectly(control) && numbersOf(measured)) };
}

function otherAddresses({ devices }: CandidateSources, control: ControlPeer): readonly PathCandidate[] {
  const { counters, endpoint: inUse } = control;
  if (!counters) return [];
  // While the endpoint is silent, all other addresses are probed, and the first that answers replaces it.
  const isEndpointSilent = !answersDirectly(control) || counters.isTcpFallback;
  const stateOf = (path: PathCounters): Reasoned => {
    if (path.state === "dead" || isEndpointSilent)
      return { state: "down", why: "the peer has stopped responding on this path" };
    const why = verdictText(path, counters);
    return path.verdict === "unmeasured" ? { state: "idle", why } : { state: "ready", why, ...numbersOf(path) };
  };
  const direct = { kind: "sleeve", via: undefined } as const;
  const measured = counters.paths.filter(({ endpoint }) => endpoint !== undefined && !isSame(endpoint, inUse));
  const silent = (counters.silentAddresses ?? []).filter(
    ({ endpoint }) => !measured.some((path) => isSame(path.endpoint, endpoint)),
  );
  return [
    ...measured.map(
      (path): PathCandidate => ({
        ...direct,
        endpoint: path.endpoint,
        device: devices.get(path.source ?? ""),
        ...stateOf(path),
      }),
    ),
    ...silent.map(
      ({ endpoint, isUnroutable }): PathCandidate => ({
        ...direct,
        endpoint,
        ...(isUnroutable
          ? {
              state: "unavailable",
              why: "the address is private, but this host cannot reach it from a private source address",
            }
          : {
              state: "down",
              why: "the peer is not responding at this address; it may be on a different network or behind a firewall",
            }),
      }),
    ),
  ];
}

function isSame(a: Endpoint | undefined, b: Endpoint | undefined): boolean {
  return a !== undefined && a.host === b?.host && a.port === b.port;
}

function numbersOf(path: PathCounters): Pick<PathCandidate, "rttMicros" | "loss"> {
  return { rttMicros: path.rttMicros < 0 ? undefined : path.rttMicros, loss: probeLossOf(path) };
}

function relayInUse(measured: PathCounters | undefined): string {
  return `the direct path is down, and ${measured === undefined ? "the relay is responding" : `this is the best relay: ${measure(measured)}`}`;
}
const relayUnproven =
  "the direct path is down; the relays are responding, but the peer is not reachable through any of them";
const relayNext =
  "the direct path is down; the relay is responding and a session is established, but nothing has been sent yet";

type Reasoned = Pick<PathCandidate, "state" | "why" | "blocked" | "rttMicros" | "loss" | "isSilent">;

function direct(
  sources: CandidateSources,
  { peer, counters, sessions, refusal, handshake, liveness }: ControlPeer,
  echoMs: number | undefined,
): Reasoned {
  if (!sources.tables.isUp) return { state: "down", why: "the datapath process is not running on this host" };
  if (!peer.hops.includes(peer.key)) return { state: "unavailable", why: "the peer's underlay address is unknown" };
  if (!peer.underlay) return { state: "unavailable", why: "no underlay address is known for the peer" };
  if (!sessions.current) {
    if (refusal) return { state: "down", why: refusal };
    if (handshake.inProgress)
      return { state: "down", why: "the session is being negotiated over the control connections" };
    return { state: "idle", why: `no session because there is no traffic; ${lastGood(sources.now, liveness.heardAt)}` };
  }
  if (answersDirectly({ counters, liveness })) {
    if (counters?.isDetour && !counters.isTcpFallback) return { state: "avoided", why: detourReason(counters) };
    const inUse = counters === undefined || counters.hop === 0 || counters.hop === peer.shortId;
    const why = counters?.isTcpFallback
      ? tcpFallbackWhy(counters, inUse)
      : `${directReason(counters) ?? "the peer responds to direct probes"}${mtuFound(counters)}${familyFound(peer.underlay, counters)}`;
    return {
      state: inUse ? "in-use" : "ready",
      why,
      blocked: counters?.isTcpFallback ? blockedIn(counters) : undefined,
    };
  }
  return {
    state: "down",
    why: silence(sources.now, liveness.heardAt, counters, echoMs),
    blocked: blockedIn(counters),
  };
}

/** Why packets take the TCP fallback, or could take it. */
export function tcpFallbackWhy(counters: PeerCounters, inUse: boolean): string {
  const direction = oneWay[blockedIn(counters)];
  return `two-way UDP is not working between the two hosts${direction && ` (${direction})`}, so the control connection (TCP) ${inUse ? "carries" : "would carry"} the packets, which is slow`;
}

/**
 * For each blocked direction, the text that says which datagrams pass. It is empty if none pass, or that is unknown.
 */
const oneWay: Readonly<Record<BlockedUdp, string>> = {
  out: "the peer's datagrams arrive here, but ours do not reach the peer",
  in: "our datagrams reach the peer, but the peer's do not arrive here",
  both: "",
};

/** Returns the direction in which UDP is blocked, as far as the two hosts know. */
function blockedIn({ isHeard = false, hearsUsMs = -1 }: Partial<PeerCounters> = {}): BlockedUdp {
  // The peer reports that it hears us with each attempt at hole punching, and these attempts may be minutes apart.
  const hearsUs = hearsUsMs >= 0 && hearsUsMs < 300_000;
  if (isHeard === hearsUs) return "both";
  return isHeard ? "out" : "in";
}

function mtuFound(counters: PeerCounters | undefined): string {
  return counters?.mtuState === "complete" ? `, with packets of up to ${counters.mtu} bytes` : "";
}

/** Returns a note for users if both hosts have IPv4 and IPv6, but UDP passes over only one of the two families. */
function familyFound(told: Endpoint, counters: PeerCounters | undefined): string {
  const { endpoint, configuredAnswers } = counters ?? {};
  if (!endpoint || configuredAnswers || isIpv6(endpoint) === isIpv6(told)) return "";
  const [works, fails] = isIpv6(told) ? ["IPv4", "IPv6"] : ["IPv6", "IPv4"];
  return `, over ${works} only, because UDP over ${fails} is not getting through (no response from ${formatEndpoint(told)})`;
}

const isIpv6 = ({ host }: Endpoint) => familyOf(host) === "IPv6";

/**
 * Whether the direct path works, by the packet thread's rule: the peer was heard on it, and it is not declared dead.
 */
export function answersDirectly({ counters, liveness }: Pick<ControlPeer, "counters" | "liveness">): boolean {
  return liveness.alive && counters?.path !== "dead";
}

function silence(
  now: Millis,
  heardAt: Millis | undefined,
  counters: PeerCounters | undefined,
  echoMs: number | undefined,
): string {
  const direction = oneWay[blockedIn(counters)];
  if (direction !== "") return `UDP works in only one direction: ${direction} (${lastAnswer(echoMs)})`;
  return `no datagrams are arriving from the peer (${lastGood(now, heardAt)}): UDP is blocked between the two hosts, or the peer's datapath is down`;
}

function relay(sources: CandidateSources, control: ControlPeer, via: PeerKey): Reasoned {
  const { peer, counters, sessions, refusal } = control;
  if (!sources.tables.isUp) return { state: "down", why: "the datapath process is not running on this host" };
  const hop = sources.peers.get(via);
  if (!hop) return { state: "unavailable", why: "the relay has left the mesh" };
  if (hop.relays === false) return { state: "unavailable", why: "the host does not relay (launched with --relay off)" };
  if (!hop.liveness.alive)
    return {
      state: "down",
      why: `the relay is not responding to probes (${lastGood(sources.now, hop.liveness.heardAt)})`,
    };
  if (!sessions.current && refusal) return { state: "down", why: refusal };
  if (!sessions.current)
    return { state: "idle", why: "the relay is responding, but there is no session with the peer yet" };
  const relays = counters?.paths.filter(({ kind }) => kind === "relay") ?? [];
  const path = relays.find(({ relay }) => relay === hop.peer.shortId);
  // Measurements from before a failure are out of date.
  const measured = path?.state === "alive" ? path : undefined;
  const isCut = path?.state === "dead";
  const numbers = isCut ? { isSilent: true } : measured && numbersOf(measured);
  if (counters?.hop === hop.peer.shortId) {
    const isChosen = counters.isDetour === true && answersDirectly(control);
    let why = relayInUse(measured);
    if (isChosen) why = detourReason(counters);
    else if (isCut) why = relayUnproven;
    return { state: "in-use", why, ...numbers };
  }
  // Blame this relay only if another relay works, because the peer may be unreachable through all relays.
  if (isCut && relays.some(({ state }) => state === "alive"))
    return { state: "down", why: "the relay is responding, but the peer is not reachable through it" };
  const preferred = counters?.hop === peer.shortId ? "the direct path" : "another path";
  if (!counters || !measured)
    return { state: "ready", why: `the relay is responding; ${preferred} is preferred`, ...numbers };
  const why = `the peer is reachable through it, ${measure(measured)}; ${verdictText(measured, counters)}`;
  return { state: "ready", why, ...numbers };
}

function measure({ rttMicros, load }: PathCounters): string {
  return `round trip ${(rttMicros / 1_000).toFixed(1)} ms, relay load ${Math.round((100 * load) / 255)} %`;
}

function lastGood(now: Millis, heardAt: Millis | undefined): string {
  return heardAt === undefined ? "never seen" : `last seen ${Math.round((now - heardAt) / 1_000)} s ago`;
}

function lastAnswer(echoMs: number | undefined): string {
  return echoMs === undefined ? "no reply so far" : `last reply ${Math.round(echoMs / 1_000)} s ago`;
}
