/**
 * Decides which peers to dial, and when. A destination is a target (a name or address of the user's, until it is
 * forgotten), a peer of the topology, a referral or a spare address. A destination whose peer is connected, by whatever connection,
 * rests. A failed one is tried again after a back-off (destination.ts).
 *
 * Names are resolved again at each attempt. If two peers discover each other, the one with the lower key dials first.
 * At most `dialsMax` dials are under way, and only targets are dialled beyond the connection limit. A member can invent
 * peers, so dials to peers that never answered have a limit of their own (unknown-peer-dials.ts).
 *
 * A peer that returns answers at whichever address has its turn. But the kernel's paths follow the connection, and may be allowed in one
 * IP family only. So after an answer in the other family, the first address is dialled once more, and that connection wins. The first
 * address is the peer's first target, or else that of the last connection.
 */
import type { Endpoint } from "../../base/address.ts";
import { formatEndpoint } from "../../base/address.ts";
import { type DialTarget, isTunnel, parseTarget } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { familyOf } from "../../base/ip.ts";
import { type Random, randomFraction } from "../../base/random.ts";
import { type Millis, never } from "../../base/time.ts";
import type { ConnectionId, SpareAddress } from "../mesh-types.ts";
import { targetsMax } from "../wire.ts";
import type { ConnectionEnd } from "./connection.ts";
import {
  type Destination,
  destination,
  isLiteral,
  isPeerFull,
  needsUserAction,
  restsWhileReached,
  retryDelayMs,
} from "./destination.ts";
import { DialHistory } from "./dial-history.ts";
import { Referrals } from "./referrals.ts";
import { SpareAddresses } from "./spare-addresses.ts";
import { TokenTargets } from "./token-targets.ts";
import { UnknownPeerDials } from "./unknown-peer-dials.ts";

export const dialsMax = 16;
const endpointsPerTargetMax = 8;
const resolveMs = 10_000;
/** A peer that answers at none of its addresses for this time is replaced by another one until it answers. */
const unavailableAfterMs = 8_000;
/** A connection that lasted this long does not count as a failure. */
const steadyMs = 10_000;
/** How long the peer with the higher key waits for the other one to dial. */
const deferenceMs = 1_000;
/** How often a token's resting target checks whether its host is still reached. */
const restMs = 2_000;

export type MakerOutput =
  | { readonly kind: "resolve"; readonly target: string }
  | {
      readonly kind: "dial";
      readonly endpoint: DialTarget;
      readonly destination: Destination;
      readonly isLearned: boolean;
    };

export interface PeerLocator {
  /** The endpoints at which the peer listens, according to the topology. */
  locate(peer: PeerKey): readonly Endpoint[];
  /** The peer is, or was at our last launch, a neighbour. */
  wasLinked(peer: PeerKey): boolean;
  /** A route leads to the peer. */
  reaches(peer: PeerKey): boolean;
}

export class ConnectionMaker {
  readonly tokenTargets: TokenTargets;
  readonly #random: Random;
  readonly #known: PeerLocator;
  readonly #self: PeerKey;
  readonly #defaultPort: number;
  readonly #discovery: boolean;
  readonly #hasProxy: boolean;
  readonly #targets = new Map<string, Destination>();
  readonly #discovered = new Map<PeerKey, Destination>();
  readonly #referrals: Referrals;
  readonly #dials = new Map<ConnectionId, Destination>();
  /** Where each neighbour can be dialled again. It may report this before its destinations exist. */
  readonly #connected = new Map<PeerKey, readonly Endpoint[]>();
  /** The first addresses of peers that were met in the other IP family. Each is dialled once, beyond `dialsMax`. */
  readonly #secondTries: Destination[] = [];
  readonly #spares = new SpareAddresses();
  readonly #history = new DialHistory();
  readonly #unknownPeerDials: UnknownPeerDials;

  constructor(
    deps: { readonly random: Random; readonly known: PeerLocator },
    options: {
      readonly self: PeerKey;
      readonly defaultPort: number;
      readonly discovery: boolean;
      readonly hasProxy?: boolean | undefined;
    },
  ) {
    this.#random = deps.random;
    this.#unknownPeerDials = new UnknownPeerDials(deps.random);
    this.#known = deps.known;
    this.#referrals = new Referrals(options.defaultPort);
    this.#self = options.self;
    this.tokenTargets = new TokenTargets(
      options.self,
      (host) => this.#isReachedAtAll(host),
      () => this.#connected.size > 0,
    );
    this.#defaultPort = options.defaultPort;
    this.#discovery = options.discovery;
    this.#hasProxy = options.hasProxy ?? false;
  }

  get targets(): readonly string[] {
    return [...this.#targets.keys()];
  }

  get destinations(): readonly Destination[] {
    return [...this.#targets.values(), ...this.#referrals.destinations, ...this.#discovered.values()];
  }

  /** Where each neighbour by TCP can be dialled again, best first. */
  get neighbours(): ReadonlyMap<PeerKey, readonly Endpoint[]> {
    return this.#connected;
  }

  /** A host without neighbours may depend on a shared `tls://` address, so its user must see why that fails. */
  get failingFronts(): readonly Destination[] {
    if (this.#connected.size > 0) return [];
    return this.#spares.destinations.filter(({ target = "", lastEnd }) => lastEnd && parseTarget(target, 1)?.tls);
  }

  /** How many dials the limit for unknown peers delayed. */
  get unknownPeersDelayed(): number {
    return this.#unknownPeerDials.delayed;
  }

  /** Whether the peer answered at a target. */
  isTarget(peer: PeerKey): boolean {
    for (const target of this.#targets.values()) if (target.peer === peer) return true;
    return false;
  }

  /** Whether the peer is tried, and cannot be connected to for now. */
  isUnavailable(now: Millis, peer: PeerKey): boolean {
    const at = this.#discovered.get(peer);
    if (!at || this.#connected.has(peer)) return false;
    return isPeerFull(at.lastEnd) || (at.failures >= 2 && now - at.eagerSince >= unavailableAfterMs);
  }

  /** Whether the last dial to the peer failed. */
  hasFailed(peer: PeerKey): boolean {
    const at = this.#discovered.get(peer);
    return at !== undefined && at.state !== "connected" && at.failures > 0;
  }

  /** The destination for which the connection was dialled. */
  destinationOf(connection: ConnectionId): Destination | undefined {
    return this.#dials.get(connection);
  }

  /** True for a new target. A known one is tried at once. */
  addTarget(now: Millis, target: string): boolean {
    const known = this.#targets.get(target);
    if (known) {
      if (known.state === "waiting") Object.assign(known, { dueAt: now, failures: 0, userErrors: 0, eagerSince: now });
      return false;
    }
    if (this.#targets.size >= targetsMax || !parseTarget(target, this.#defaultPort)) return false;
    this.#targets.set(target, destination(now, target, undefined, now));
    return true;
  }

  useSpares(now: Millis, addresses: readonly SpareAddress[]): void {
    this.#spares.replace(now, this.#discovery ? addresses : [], (peer) => this.#connected.has(peer));
  }

  #needsSpare({ peer }: SpareAddress): boolean {
    // This host has the address of a peer, so the peer may have ours.
    if (peer === undefined) return this.#connected.size === 0 && this.#history.hasLedToUs;
    const at = this.#discovered.get(peer);
    return at ? this.hasFailed(peer) && !isPeerFull(at.lastEnd) : !this.#known.reaches(peer);
  }

  /** Does not end the target's connection. */
  forget(target: string): boolean {
    return this.#targets.delete(target);
  }

  /** `peers` are the ones to try from now on, without ourselves. New ones are not dialled within `patienceMs`. */
  discover(now: Millis, peers: ReadonlySet<PeerKey>, patienceMs: Millis = 0): void {
    for (const peer of this.#discovered.keys()) if (!peers.has(peer)) this.#discovered.delete(peer);
    for (const peer of peers) {
      if (this.#discovered.has(peer)) continue;
      const added = destination(now, undefined, peer, now + patienceMs + this.#deference(peer));
      if (this.#connected.has(peer)) added.state = "connected";
      this.#discovered.set(peer, added);
    }
  }

  /** Stops dialling the discovered peers that are no longer members. The next `discover` may be many seconds away. */
  dropStrangers(isMember: (peer: PeerKey) => boolean): void {
    for (const peer of this.#discovered.keys()) if (!isMember(peer)) this.#discovered.delete(peer);
  }

  /** Ends the long pause of a destination when no other peer leads to it any more. */
  tryUnreached(now: Millis): void {
    for (const at of [...this.destinations, ...this.#spares.destinations])
      if (restsWhileReached(now, at) && at.peer !== undefined && !this.#known.reaches(at.peer))
        Object.assign(at, { dueAt: now, failures: 0, eagerSince: now, lastEnd: undefined });
  }

  /** Ends the pause of each destination that did not answer, and the wait for each name. A refusal would only be repeated. */
  redial(now: Millis): void {
    for (const destination of [...this.destinations, ...this.#spares.destinations]) {
      const isRefused = destination.userErrors > 0 || isPeerFull(destination.lastEnd);
      if ((destination.state !== "waiting" && destination.state !== "resolving") || isRefused) continue;
      Object.assign(destination, { state: "waiting", dueAt: now, failures: 0, eagerSince: now, nextCandidate: 0 });
      if (destination.target !== undefined) destination.candidates = [];
    }
  }

  resolved(now: Millis, target: string, endpoints: readonly DialTarget[]): void {
    const resolving = [this.#targets.get(target), this.#spares.get(target)].find((at) => at?.state === "resolving");
    if (!resolving) return;
    // The status shows the last failure, so no other address may follow a tunnel.
    const ways = endpoints.slice(0, endpointsPerTargetMax);
    resolving.candidates = ways.some(isTunnel) ? ways : distinct([...ways, ...resolving.metAt]);
    resolving.ownCandidates = ways.length;
    resolving.nextCandidate = 0;
    if (endpoints.length === 0) {
      this.#failed(now, resolving, { code: "unreachable", message: "the name has no address", byRemote: false });
      return;
    }
    resolving.state = "waiting";
    resolving.dueAt = now;
  }

  /** `connection` was opened for a `dial` output. */
  dialing(connection: ConnectionId, dialed: Destination): void {
    this.#dials.set(connection, dialed);
  }

  /** `peer` proved its key and the mesh's secret on `connection`. */
  authenticated(connection: ConnectionId, peer: PeerKey): void {
    const dialed = this.#dials.get(connection);
    if (dialed?.target !== undefined) dialed.peer = peer;
    if (dialed?.peer === peer) dialed.hasAnswered = true;
    if (dialed?.dialing) this.#history.answered(dialed.dialing, peer);
  }

  /** The peer is a neighbour now, by whatever connection; `metAt` is where it can be dialled again, best first. */
  connected(now: Millis, peer: PeerKey, metAt: readonly Endpoint[]): void {
    this.#connected.set(peer, metAt);
    this.#referrals.clear();
    this.#returnToFirstAddress(now, peer, metAt[0]);
    for (const at of this.#destinationsOf(peer)) {
      at.state = "connected";
      at.connectedAt = now;
      at.hasAnswered = true;
      at.lastEnd = undefined;
      at.dialing = undefined;
    }
  }

  /** Only while we dial the peer, so that a second try, ours or the peer's, never causes another one. */
  #returnToFirstAddress(now: Millis, peer: PeerKey, met: Endpoint | undefined): void {
    const all = [...this.#destinationsOf(peer)];
    const dialed = all.find(({ dialing }) => dialing !== undefined && !isTunnel(dialing));
    if (dialed === undefined || met === undefined) return;
    const { target, candidates } = all.find((at) => at.target !== undefined && this.#targets.has(at.target)) ?? dialed;
    // A target that waits has no candidates.
    const first = candidates[0] ?? parseTarget(target ?? "", this.#defaultPort);
    if (!first || isTunnel(first) || !isLiteral(first.host) || familyOf(first.host) === familyOf(met.host)) return;
    this.#secondTries.push({
      ...destination(now, target, peer, now),
      dialing: first,
      hasAnswered: true,
      isSecondTry: true,
    });
  }

  metAt(peer: PeerKey, endpoints: readonly Endpoint[]): void {
    if (this.#connected.has(peer)) this.#connected.set(peer, endpoints);
  }

  /** Does nothing for a peer that had no TCP connection. */
  disconnected(now: Millis, peer: PeerKey, end: ConnectionEnd): void {
    const metAt = this.#connected.get(peer);
    if (!metAt) return;
    this.#connected.delete(peer);
    for (const at of this.#destinationsOf(peer)) {
      at.metAt = metAt;
      if (now - at.connectedAt < steadyMs || isPeerFull(end)) {
        this.#failed(now, at, end);
        continue;
      }
      const dueAt = now + this.#deference(peer) * 0.5;
      Object.assign(at, { state: "waiting", failures: 0, dueAt, eagerSince: now, lastEnd: end, nextCandidate: 0 });
      at.userErrors = 0;
      at.lastEndAt = now;
    }
  }

  /** A connection that we dialled ended, or could not be opened. */
  ended(now: Millis, connection: ConnectionId, end: ConnectionEnd): void {
    const dialed = this.#dials.get(connection);
    if (!dialed) return;
    this.#dials.delete(connection);
    if (this.#isUnknown(dialed)) this.#unknownPeerDials.failed(now);
    if (end.alternatives && this.#connected.size === 0 && this.#discovery)
      this.#referrals.add(now, end.alternatives, (endpoint) => this.#history.isOurs(now, endpoint));
    if (end.code === "self" && dialed.dialing) this.#history.ledToUs(now, dialed.dialing);
    if (dialed.peer !== undefined && this.#connected.has(dialed.peer)) {
      dialed.state = "connected";
      dialed.dialing = undefined;
    } else if (dialed.state === "dialing") this.#tryNext(now, dialed, end);
  }

  /** `room`: how many more connections there may be to peers that are not targets. */
  wake(now: Millis, room: number): readonly MakerOutput[] {
    const outputs: MakerOutput[] = this.#secondTries.splice(0).map((at) => ({
      kind: "dial",
      endpoint: at.dialing as DialTarget,
      destination: at,
      isLearned: !this.#isNamed(at),
    }));
    let free = dialsMax - this.#dialsUnderWay();
    let unknown = this.#dialsUnderWay((at) => this.#isUnknown(at));
    let left = room;
    for (const due of [...this.destinations, ...this.#spares.due(now, (spare) => this.#needsSpare(spare))]) {
      if (due.dueAt > now || due.state === "connected" || due.state === "dialing") continue;
      if (due.state === "resolving") {
        this.#failed(now, due, { code: "unreachable", message: "the name did not resolve in time", byRemote: false });
        continue;
      }
      if (this.tokenTargets.rests(due)) {
        due.dueAt = now + restMs;
        continue;
      }
      const counts = due.target === undefined;
      if (free <= 0 || (counts && left <= 0)) {
        due.dueAt = now + 250;
        continue;
      }
      const isUnknown = this.#isUnknown(due);
      const waitsUntil = isUnknown ? this.#unknownPeerDials.waitsUntil(now, unknown, due.failures) : undefined;
      if (waitsUntil !== undefined) {
        due.dueAt = waitsUntil;
        continue;
      }
      const attempt = this.#attempt(now, due);
      if (attempt?.kind === "dial") {
        free--;
        if (isUnknown) unknown++;
        if (counts) left--;
      }
      if (attempt) outputs.push(attempt);
    }
    return outputs;
  }

  wakeAt(): Millis {
    let earliest = this.#secondTries[0]?.dueAt ?? never;
    for (const { state, dueAt } of [...this.#targets.values(), ...this.#spares.destinations])
      if (state === "waiting" || state === "resolving") earliest = Math.min(earliest, dueAt);
    for (const { state, dueAt } of this.#referrals.destinations)
      if (state === "waiting") earliest = Math.min(earliest, dueAt);
    for (const { state, dueAt } of this.#discovered.values())
      if (state === "waiting") earliest = Math.min(earliest, dueAt);
    return earliest;
  }

  #attempt(now: Millis, due: Destination): MakerOutput | undefined {
    if (due.nextCandidate === 0 && !this.#locateCandidates(now, due)) {
      due.state = "resolving";
      due.dueAt = now + resolveMs;
      return { kind: "resolve", target: due.target as string };
    }
    const endpoint = due.candidates[due.nextCandidate];
    if (!endpoint) {
      this.#failed(now, due, { code: "unreachable", message: "no address is known", byRemote: false });
      return undefined;
    }
    const isLearned = !this.#isNamed(due) || due.nextCandidate >= due.ownCandidates;
    due.nextCandidate++;
    due.state = "dialing";
    due.dialing = endpoint;
    return { kind: "dial", endpoint, destination: due, isLearned };
  }

  /** Whether this host's user named the destination. */
  #isNamed({ target }: Destination): boolean {
    return target !== undefined && this.#targets.has(target) && !this.tokenTargets.isOneOfSeveral(target);
  }

  /** The host is a neighbour, or it answered at a target and needs no connection to us. */
  #isReachedAtAll(host: PeerKey): boolean {
    const isFull = ({ peer, lastEnd }: Destination) => peer === host && isPeerFull(lastEnd);
    return this.#connected.has(host) || ([...this.#targets.values()].some(isFull) && this.#known.reaches(host));
  }

  /** False when a name must be resolved first. */
  #locateCandidates(now: Millis, due: Destination): boolean {
    if (due.target !== undefined) {
      if (due.candidates.length > 0) return true;
      const parsed = parseTarget(due.target, this.#defaultPort) as DialTarget;
      if (!isLiteral(parsed.host) || parsed.tls || this.#hasProxy) return false;
      due.candidates = distinct([parsed, ...due.metAt]);
      due.ownCandidates = 1;
      return true;
    }
    if (due.peer === undefined) return true; // a referral has its address
    const located = this.#known.locate(due.peer);
    due.candidates = distinct([...due.metAt.slice(0, 1), ...located, ...due.metAt.slice(1)]).filter((at) => {
      const endpoint = formatEndpoint(at);
      return !this.#history.isOurs(now, endpoint) && !this.#isAnothers(endpoint, due.peer);
    });
    return true;
  }

  /** Another neighbour answered there: a new connection would only be its duplicate. */
  #isAnothers(endpoint: string, wanted: PeerKey | undefined): boolean {
    const peer = this.#history.peerAt(endpoint);
    return peer !== undefined && peer !== wanted && this.#connected.has(peer);
  }

  #tryNext(now: Millis, dialed: Destination, end: ConnectionEnd): void {
    dialed.lastEnd = end;
    dialed.lastEndAt = now;
    dialed.dialing = undefined;
    // A full peer is full at its other addresses as well.
    const isFull = isPeerFull(end) && dialed.hasAnswered;
    // A router that refused us would do the same through the proxy.
    const isRefused = needsUserAction(end) && dialed.candidates[dialed.nextCandidate]?.proxied;
    if (isFull || isRefused || dialed.nextCandidate >= dialed.candidates.length) {
      this.#failed(now, dialed, end);
      return;
    }
    dialed.state = "waiting";
    dialed.dueAt = now;
  }

  #failed(now: Millis, at: Destination, end: ConnectionEnd): void {
    if (at.target === undefined && at.peer === undefined) this.#referrals.forget(at);
    this.tokenTargets.failed(at);
    at.state = "waiting";
    at.failures++;
    at.lastEnd = end;
    at.lastEndAt = now;
    at.dialing = undefined;
    at.nextCandidate = 0;
    if (at.target !== undefined) at.candidates = [];
    at.refusals = isPeerFull(end) && this.#connected.size > 0 ? at.refusals + 1 : 0;
    at.userErrors = needsUserAction(end) ? at.userErrors + 1 : 0;
    const peer = { isUnknown: this.#isUnknown(at), isReached: at.peer !== undefined && this.#known.reaches(at.peer) };
    at.dueAt = now + retryDelayMs(now, at, peer, randomFraction(this.#random));
  }

  /** A peer of the topology that never answered here, and was never a neighbour. */
  #isUnknown({ target, peer, hasAnswered }: Destination): boolean {
    return target === undefined && peer !== undefined && !hasAnswered && !this.#known.wasLinked(peer);
  }

  #dialsUnderWay(counts: (at: Destination) => boolean = () => true): number {
    let count = 0;
    for (const at of this.#dials.values()) if (at.state === "dialing" && counts(at)) count++;
    return count;
  }

  *#destinationsOf(peer: PeerKey): Generator<Destination> {
    const discovered = this.#discovered.get(peer);
    if (discovered) yield discovered;
    for (const target of this.#targets.values()) if (target.peer === peer) yield target;
    for (const spare of this.#spares.destinations) if (spare.peer === peer) yield spare;
  }

  #deference(peer: PeerKey): number {
    return randomFraction(this.#random) * 200 + (this.#self < peer ? 0 : deferenceMs);
  }
}

function distinct(endpoints: readonly Endpoint[]): readonly Endpoint[] {
  return [...new Map(endpoints.map((at) => [formatEndpoint(at), at])).values()];
}
