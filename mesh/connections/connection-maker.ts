/**
 * Decides which peers to dial, and when. A destination is a target (a name or address that the user gave and has not
 * removed), a peer of the topology, an address to which a peer at its connection limit referred this host, or a spare
 * address (spare-addresses.ts). A destination is not dialled while its peer has any connection to this host. After a
 * failure it is tried again with back-off (destination.ts).
 *
 * Names are resolved again at each attempt. If two peers discover each other, the one with the lower key dials first,
 * unless it has many more neighbours (mesh/README.md#large-full-meshes).
 * At most `dialsMax` dials are under way, and only targets are dialled beyond the connection limit. A member can invent
 * peers, so dials to peers that never answered have a limit of their own (unknown-peer-dials.ts).
 *
 * A peer that comes back answers at whichever of its addresses is being dialled just then. But the kernel's data paths
 * use the address of the control connection, and may be allowed in one IP family only. So after an answer in the other
 * family, the peer's first address is dialled once more (the "second try"), and that connection wins. The first address
 * is the peer's first target, or else the address of the last connection.
 */
import type { Endpoint } from "../../base/address.ts";
import { formatEndpoint } from "../../base/address.ts";
import { type DialTarget, isTunnel, parseTarget } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { familyOf } from "../../base/ip.ts";
import { allPairsWaitMs } from "../../base/pacing.ts";
import { type Random, randomFraction } from "../../base/random.ts";
import { type Millis, never } from "../../base/time.ts";
import type { ConnectionId, SpareAddress } from "../mesh-types.ts";
import { targetsMax } from "../wire.ts";
import type { ConnectionEnd } from "./connection.ts";
import {
  type DialDestination,
  destination,
  dialBackoffMs,
  forFullPeer,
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
/** A peer that answers at none of its addresses for this long is replaced by another neighbour until it answers. */
const unavailableAfterMs = 8_000;
/** If a connection ends after it lasted this long, its end does not count as a failure for the back-off. */
const steadyMs = 10_000;
/** How long the peer with the higher key waits for the other one to dial. */
const higherKeyDelayMs = 1_000;
/** The longest wait before the first dial to an unreachable peer. It leaves room for the usual patience and deference. */
const firstDialWaitMsMax = 2_500;
/**
 * How often a suspended target is checked. A failing address from a join token is suspended while its host is reached
 * at another address, and is dialled again once that host is lost.
 */
const restMs = 2_000;

export type MakerOutput =
  | { readonly kind: "resolve"; readonly target: string }
  | {
      readonly kind: "dial";
      readonly endpoint: DialTarget;
      readonly destination: DialDestination;
      readonly isLearned: boolean;
    };

export interface PeerLocator {
  /** The endpoints at which the peer listens, according to the topology. */
  locate(peer: PeerKey): readonly Endpoint[];
  /** Whether the peer is a neighbour, or was one before this router restarted. */
  wasLinked(peer: PeerKey): boolean;
  /** Whether the topology has a route to the peer. */
  reaches(peer: PeerKey): boolean;
  /** Whether the peer would be reachable without this host's own link to it. */
  reachesWithout(peer: PeerKey): boolean;
  /** The number of links in the peer's topology record. */
  degreeOf(peer: PeerKey): number;
  /** Whether a route to the peer passes no confined host. */
  reachesWithoutConfined(peer: PeerKey): boolean;
}

export class ConnectionMaker {
  readonly tokenTargets: TokenTargets;
  readonly #random: Random;
  readonly #known: PeerLocator;
  readonly #self: PeerKey;
  readonly #defaultPort: number;
  readonly #discovery: boolean;
  readonly #hasProxy: boolean;
  readonly #targets = new Map<string, DialDestination>();
  readonly #discovered = new Map<PeerKey, DialDestination>();
  readonly #referrals: Referrals;
  readonly #dials = new Map<ConnectionId, DialDestination>();
  /**
   * The endpoints at which each neighbour can be redialled. A neighbour may be listed here before it has a
   * `DialDestination`.
   */
  readonly #connected = new Map<PeerKey, readonly Endpoint[]>();
  /**
   * Pending dials to the preferred address of peers that connected in the other IP family.
   * Each is made once, and regardless of `dialsMax`.
   */
  readonly #secondTries: DialDestination[] = [];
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

  get destinations(): readonly DialDestination[] {
    return [...this.#targets.values(), ...this.#referrals.destinations, ...this.#discovered.values()];
  }

  /** For each neighbour with a TCP connection, the endpoints at which it can be redialled, best first. */
  get neighbours(): ReadonlyMap<PeerKey, readonly Endpoint[]> {
    return this.#connected;
  }

  /**
   * The failing `tls://` addresses that other members shared; empty while this host has a neighbour.
   * A host without neighbours may depend on such an address, so its user must see why the dials fail.
   */
  get failingFronts(): readonly DialDestination[] {
    if (this.#connected.size > 0) return [];
    return this.#spares.destinations.filter(({ target = "", lastEnd }) => lastEnd && parseTarget(target, 1)?.tls);
  }

  /** The number of dials that were delayed by the rate limit for peers that never answered. */
  get unknownPeersDelayed(): number {
    return this.#unknownPeerDials.delayed;
  }

  /** Whether the peer has answered at one of the addresses that the user gave (the targets). */
  isTarget(peer: PeerKey): boolean {
    for (const target of this.#targets.values()) if (target.peer === peer) return true;
    return false;
  }

  /**
   * Whether dialling the discovered peer is in vain: it is at its connection limit, or has not answered for some time.
   */
  isUnavailable(now: Millis, peer: PeerKey): boolean {
    const destination = this.#discovered.get(peer);
    if (!destination || this.#connected.has(peer)) return false;
    return (
      isPeerFull(destination.lastEnd) ||
      (destination.failures >= 2 && now - destination.eagerSince >= unavailableAfterMs)
    );
  }

  /** Whether the last dial to the peer failed. */
  hasFailed(peer: PeerKey): boolean {
    const destination = this.#discovered.get(peer);
    return destination !== undefined && destination.state !== "connected" && destination.failures > 0;
  }

  /** The destination for which the connection was dialled. */
  destinationOf(connection: ConnectionId): DialDestination | undefined {
    return this.#dials.get(connection);
  }

  /**
   * Adds a target and returns true. Returns false if the target is invalid, exceeds `targetsMax`, or is already known.
   * A known target that is in back-off is dialled at once.
   */
  addTarget(now: Millis, target: string): boolean {
    const known = this.#targets.get(target);
    if (known) {
      if (known.state === "waiting")
        Object.assign(known, { dueAt: now, failures: 0, refusals: 0, userErrors: 0, eagerSince: now });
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
    // An address without a peer is a former address of this host. Dial it if an earlier dial has led back to this host.
    // This host then has an address that a peer used to have, so the peer may have received this host's old one.
    if (peer === undefined) return this.#connected.size === 0 && this.#history.hasLedToUs;
    const destination = this.#discovered.get(peer);
    return destination ? this.hasFailed(peer) && !isPeerFull(destination.lastEnd) : !this.#known.reaches(peer);
  }

  /** Removes a target, but leaves its connection open. Returns false if the target is unknown. */
  forget(target: string): boolean {
    return this.#targets.delete(target);
  }

  /** Sets the discovered peers to dial, which must not include this host. New peers are dialled after `dialDelayMs`. */
  discover(now: Millis, peers: ReadonlySet<PeerKey>, dialDelayMs: Millis = 0): void {
    for (const peer of this.#discovered.keys()) if (!peers.has(peer)) this.#discovered.delete(peer);
    for (const peer of peers) {
      if (this.#discovered.has(peer)) continue;
      const added = destination(now, undefined, peer, now + dialDelayMs + this.#deference(peer));
      if (this.#connected.has(peer)) added.state = "connected";
      this.#discovered.set(peer, added);
    }
  }

  /** Stops dialling the discovered peers that are no longer members. The next `discover` may be many seconds away. */
  dropStrangers(isMember: (peer: PeerKey) => boolean): void {
    for (const peer of this.#discovered.keys()) if (!isMember(peer)) this.#discovered.delete(peer);
  }

  /**
   * Makes destinations due at once that had a long back-off because their peer was reachable through other peers, if
   * that peer is now unreachable. Its first dial no longer waits as a shortcut either.
   */
  tryUnreached(now: Millis): void {
    for (const [peer, destination] of this.#discovered)
      if (destination.state === "waiting" && destination.failures === 0 && !this.#known.reaches(peer))
        destination.dueAt = Math.min(destination.dueAt, now + firstDialWaitMsMax);
    for (const destination of [...this.destinations, ...this.#spares.destinations])
      if (
        restsWhileReached(now, destination) &&
        destination.peer !== undefined &&
        !this.#known.reaches(destination.peer)
      )
        Object.assign(destination, { dueAt: now, failures: 0, eagerSince: now, lastEnd: undefined });
  }

  /**
   * Shortens the back-off for each discovered peer that was at its connection limit, and has just lost a link.
   * All refused hosts see the vacancy at the same time, so the delay has jitter.
   */
  noticeVacancies(now: Millis): void {
    for (const [peer, destination] of this.#discovered) {
      if (destination.refusals === 0 || destination.state !== "waiting") continue;
      const degree = this.#known.degreeOf(peer);
      if (degree < destination.lastDegree)
        destination.dueAt = Math.min(
          destination.dueAt,
          now + dialBackoffMs(1, randomFraction(this.#random), forFullPeer),
        );
      destination.lastDegree = degree;
    }
  }

  /**
   * Restarts at once each destination that did not answer or whose name is being resolved.
   * Destinations that refused this host keep their back-off, because they would only refuse again.
   */
  redial(now: Millis): void {
    for (const destination of [...this.destinations, ...this.#spares.destinations]) {
      const isRefused = destination.userErrors > 0 || isPeerFull(destination.lastEnd);
      if ((destination.state !== "waiting" && destination.state !== "resolving") || isRefused) continue;
      Object.assign(destination, { state: "waiting", dueAt: now, failures: 0, eagerSince: now, nextCandidate: 0 });
      if (destination.target !== undefined) destination.candidates = [];
    }
  }

  resolved(now: Millis, target: string, endpoints: readonly DialTarget[]): void {
    const resolving = [this.#targets.get(target), this.#spares.get(target)].find(
      (destination) => destination?.state === "resolving",
    );
    if (!resolving) return;
    // If a candidate leads through a proxy or a front (a reverse proxy), the peer's earlier addresses are not appended.
    // The status shows only the last failure, which must be that of the proxy or front.
    const resolved = endpoints.slice(0, endpointsPerTargetMax);
    resolving.candidates = resolved.some(isTunnel) ? resolved : distinct([...resolved, ...resolving.metAt]);
    resolving.ownCandidates = resolved.length;
    resolving.nextCandidate = 0;
    if (endpoints.length === 0) {
      this.#failed(now, resolving, { code: "unreachable", message: "the name does not resolve", byRemote: false });
      return;
    }
    resolving.state = "waiting";
    resolving.dueAt = now;
  }

  /** Records the id of the connection that was opened for a `dial` output. */
  dialing(connection: ConnectionId, dialed: DialDestination): void {
    this.#dials.set(connection, dialed);
  }

  /** Records that `peer` proved its key and the mesh's secret on `connection`. */
  authenticated(connection: ConnectionId, peer: PeerKey): void {
    const dialed = this.#dials.get(connection);
    if (dialed?.target !== undefined) dialed.peer = peer;
    if (dialed?.peer === peer) dialed.hasAnswered = true;
    if (dialed?.dialing) this.#history.answered(dialed.dialing, peer);
  }

  /** Records that the peer is a neighbour now, whoever dialled. `metAt` lists where it can be redialled, best first. */
  connected(now: Millis, peer: PeerKey, metAt: readonly Endpoint[]): void {
    this.#connected.set(peer, metAt);
    this.#referrals.clear();
    this.#returnToFirstAddress(now, peer, metAt[0]);
    for (const destination of this.#destinationsOf(peer)) {
      destination.state = "connected";
      destination.connectedAt = now;
      destination.hasAnswered = true;
      destination.lastEnd = undefined;
      destination.dialing = undefined;
    }
  }

  /**
   * Schedules a second try at the peer's first address if the peer connected in the other IP family. This happens only
   * while a regular dial to the peer is under way, so that a second try by either host never causes another.
   */
  #returnToFirstAddress(now: Millis, peer: PeerKey, met: Endpoint | undefined): void {
    const all = [...this.#destinationsOf(peer)];
    const dialed = all.find(({ dialing }) => dialing !== undefined && !isTunnel(dialing));
    if (dialed === undefined || met === undefined) return;
    const { target, candidates } =
      all.find((destination) => destination.target !== undefined && this.#targets.has(destination.target)) ?? dialed;
    // A target in back-off has no candidate addresses, so its text is parsed instead.
    const first = candidates[0] ?? parseTarget(target ?? "", this.#defaultPort);
    if (!first || isTunnel(first) || !isLiteral(first.host) || familyOf(first.host) === familyOf(met.host)) return;
    this.#secondTries.push({
      ...destination(now, target, peer, now),
      dialing: first,
      hasAnswered: true,
      isPreferred: true,
    });
  }

  metAt(peer: PeerKey, endpoints: readonly Endpoint[]): void {
    if (this.#connected.has(peer)) this.#connected.set(peer, endpoints);
  }

  /** Schedules the redial of a lost neighbour. Does nothing for a peer that had no TCP connection. */
  disconnected(now: Millis, peer: PeerKey, end: ConnectionEnd): void {
    const metAt = this.#connected.get(peer);
    if (!metAt) return;
    this.#connected.delete(peer);
    if (this.#connected.size === 0) this.#spares.lostAllNeighbours(now);
    for (const destination of this.#destinationsOf(peer)) {
      destination.metAt = metAt;
      if (now - destination.connectedAt < steadyMs || isPeerFull(end)) {
        this.#failed(now, destination, end);
        continue;
      }
      const dueAt = now + this.#deference(peer) * 0.5;
      Object.assign(destination, {
        state: "waiting",
        failures: 0,
        dueAt,
        eagerSince: now,
        lastEnd: end,
        nextCandidate: 0,
      });
      destination.userErrors = 0;
      destination.lastEndAt = now;
    }
  }

  /** Handles the end of a connection that this host dialled, including a dial that failed. */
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

  /** Returns the dials and name lookups that are due. `room` is how many more non-target connections are allowed. */
  wake(now: Millis, room: number): readonly MakerOutput[] {
    const outputs: MakerOutput[] = this.#secondTries.splice(0).map((destination) => ({
      kind: "dial",
      endpoint: destination.dialing as DialTarget,
      destination,
      isLearned: !this.#isNamed(destination),
    }));
    let free = dialsMax - this.#dialsInProgress();
    let unknown = this.#dialsInProgress((destination) => this.#isUnknown(destination));
    let left = room;
    for (const due of [
      ...this.destinations,
      ...this.#spares.due(now, this.#connected.size > 0, (spare) => this.#needsSpare(spare)),
    ]) {
      if (due.dueAt > now || due.state === "connected" || due.state === "dialing") continue;
      if (due.state === "resolving") {
        this.#failed(now, due, { code: "unreachable", message: "the DNS lookup timed out", byRemote: false });
        continue;
      }
      if (this.tokenTargets.rests(due)) {
        due.dueAt = now + restMs;
        continue;
      }
      if (this.wasTurnedAway(due)) {
        due.dueAt = now + forFullPeer.maxMs;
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

  /**
   * Whether the destination is a target that had no room for this host, and is reachable through other hosts. It is not
   * dialled meanwhile, because it would pay for the retries of all hosts that joined through it. Discovery still dials
   * it if this host needs it as a neighbour.
   */
  wasTurnedAway({ target, peer, refusals, lastEnd }: DialDestination): boolean {
    if (!this.#discovery || target === undefined || peer === undefined) return false;
    return refusals > 0 && isPeerFull(lastEnd) && this.#known.reachesWithoutConfined(peer);
  }

  #attempt(now: Millis, due: DialDestination): MakerOutput | undefined {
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
    // Without this rank, a simultaneous dial in the other IP family could replace the connection, and no second try follows.
    const isRedial = due.metAt.length > 0 && !isLearned && !isTunnel(endpoint) && due.nextCandidate === 0;
    due.isPreferred = isRedial && [...this.#targets.values()].find(({ peer }) => peer === due.peer) === due;
    due.nextCandidate++;
    due.state = "dialing";
    due.dialing = endpoint;
    return { kind: "dial", endpoint, destination: due, isLearned };
  }

  /** Whether the destination is a target that this host's user gave. The only address of a join token counts too. */
  #isNamed({ target }: DialDestination): boolean {
    return target !== undefined && this.#targets.has(target) && !this.tokenTargets.isOneOfSeveral(target);
  }

  /**
   * Whether `host` is a neighbour. Also true if this host has a route to it, and `host` refused a dial to a target
   * because it is at its connection limit or does not need the connection.
   */
  #isReachedAtAll(host: PeerKey): boolean {
    const isFull = ({ peer, lastEnd }: DialDestination) => peer === host && isPeerFull(lastEnd);
    return this.#connected.has(host) || ([...this.#targets.values()].some(isFull) && this.#known.reaches(host));
  }

  /** Fills in the addresses to dial for a destination. Returns false if its name must be resolved first. */
  #locateCandidates(now: Millis, due: DialDestination): boolean {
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
    due.candidates = distinct([...due.metAt.slice(0, 1), ...located, ...due.metAt.slice(1)]).filter((candidate) => {
      const endpoint = formatEndpoint(candidate);
      return !this.#history.isOurs(now, endpoint) && !this.#isAnothers(endpoint, due.peer);
    });
    return true;
  }

  /** Whether a neighbour other than `wanted` answered at the endpoint. Dialling it would duplicate that connection. */
  #isAnothers(endpoint: string, wanted: PeerKey | undefined): boolean {
    const peer = this.#history.peerAt(endpoint);
    return peer !== undefined && peer !== wanted && this.#connected.has(peer);
  }

  #tryNext(now: Millis, dialed: DialDestination, end: ConnectionEnd): void {
    dialed.lastEnd = end;
    dialed.lastEndAt = now;
    dialed.dialing = undefined;
    // A peer at its connection limit would refuse at its other addresses as well, so they are skipped.
    const isFull = isPeerFull(end) && dialed.hasAnswered;
    // Skip a next candidate that leads through a proxy: a router that refused this host would refuse it there too.
    const isRefused = needsUserAction(end) && dialed.candidates[dialed.nextCandidate]?.proxied;
    if (isFull || isRefused || dialed.nextCandidate >= dialed.candidates.length) {
      this.#failed(now, dialed, end);
      return;
    }
    dialed.state = "waiting";
    dialed.dueAt = now;
  }

  #failed(now: Millis, destination: DialDestination, end: ConnectionEnd): void {
    if (destination.target === undefined && destination.peer === undefined) this.#referrals.forget(destination);
    this.tokenTargets.failed(destination);
    destination.state = "waiting";
    destination.failures++;
    destination.lastEnd = end;
    destination.lastEndAt = now;
    destination.dialing = undefined;
    destination.nextCandidate = 0;
    if (destination.target !== undefined) destination.candidates = [];
    destination.refusals = isPeerFull(end) && this.#connected.size > 0 ? destination.refusals + 1 : 0;
    if (destination.peer !== undefined) destination.lastDegree = this.#known.degreeOf(destination.peer);
    destination.userErrors = needsUserAction(end) ? destination.userErrors + 1 : 0;
    const peer = {
      isUnknown: this.#isUnknown(destination),
      isReached: destination.peer !== undefined && this.#known.reaches(destination.peer),
    };
    destination.dueAt = now + retryDelayMs(now, destination, peer, randomFraction(this.#random));
  }

  /** Whether the destination is a peer of the topology that never answered this host and was never its neighbour. */
  #isUnknown({ target, peer, hasAnswered }: DialDestination): boolean {
    return target === undefined && peer !== undefined && !hasAnswered && !this.#known.wasLinked(peer);
  }

  #dialsInProgress(counts: (destination: DialDestination) => boolean = () => true): number {
    let count = 0;
    for (const destination of this.#dials.values()) if (destination.state === "dialing" && counts(destination)) count++;
    return count;
  }

  *#destinationsOf(peer: PeerKey): Generator<DialDestination> {
    const discovered = this.#discovered.get(peer);
    if (discovered) yield discovered;
    for (const target of this.#targets.values()) if (target.peer === peer) yield target;
    for (const spare of this.#spares.destinations) if (spare.peer === peer) yield spare;
  }

  #deference(peer: PeerKey): number {
    const isShortcut = this.#known.reachesWithoutConfined(peer) && this.#known.reachesWithout(peer);
    const shortcutMs = isShortcut ? allPairsWaitMs(this.#connected.size) : 0;
    return shortcutMs + randomFraction(this.#random) * (200 + shortcutMs) + (this.#self < peer ? 0 : higherKeyDelayMs);
  }
}

function distinct(endpoints: readonly Endpoint[]): readonly Endpoint[] {
  return [...new Map(endpoints.map((candidate) => [formatEndpoint(candidate), candidate])).values()];
}
