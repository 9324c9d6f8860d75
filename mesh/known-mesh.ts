/**
 * This host's knowledge of the mesh: all peers' records, the link graph, and the routes and view derived from them. It
 * merges records from gossip, and publishes our own record after persisting it. At a limited rate (pacing.ts) it
 * derives routes and view again, and removes unreachable peers.
 *
 * Records of reachable peers are persisted, at most once in `rememberMs`. So a restarted router starts with its
 * previous view, and its tables do not change while it reconnects.
 */

import { type Endpoint, formatEndpoint, parseHostPort } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { datagramLink, isDatagramLink, linkAddress } from "../base/link-address.ts";
import { type DurableWrite, event } from "../base/machine.ts";
import { Pacing } from "../base/pacing.ts";
import { randomFraction } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import { authorOf } from "../gossip/signed-record.ts";
import type { Connection } from "./connections/connection.ts";
import { isLowerLimit, isSelective } from "./connections/connection-choice.ts";
import type { Fence } from "./fence.ts";
import type { MeshDeps, MeshOptions, MeshOutput, TopologyView } from "./mesh-types.ts";
import { OwnRecord } from "./own-record.ts";
import { candidateEndpoints } from "./peer-endpoints.ts";
import type { PeerRecord } from "./peer-record.ts";
import type { RecordPatch } from "./record-patch.ts";
import { RejectedRecords } from "./rejected-records.ts";
import { LinkGraph } from "./routes/link-graph.ts";
import { Routes } from "./routes/routes.ts";
import { deltasOf, type MergeOutcome, type News, peersMax, Topology, unverifiedPerDeltaMax } from "./topology.ts";
import { createTopologyView } from "./topology-view.ts";
import { decodeTopologyDelta } from "./wire.ts";

/** The prefix of the store keys under which peers' topology records are persisted. The peer's key follows it. */
export const rememberedPrefix = "mesh/peer/";
/** Paces the derivation of routes and view. */
const derivePacing = { leastMs: 50, mostMs: 200, mostPerPeerMs: 2 };
/** The store adds its own delay (router/state/write-cache.ts). */
const rememberMs = 5_000;
/** Bounds of the delay before we announce a new neighbour that was unreachable until now. */
const tellWithinMostMs = 500;
const tellWithinPerPeerMs = 5;
const introduceMs = 100;

export interface KnownMeshDeps extends MeshDeps {
  readonly emit: (output: MeshOutput) => void;
  readonly count: (what: string) => void;
  /** Called when newer versions of our own record keep arriving: another host uses our identity. */
  readonly twinHeard: () => void;
  readonly fence: Fence;
}

export class KnownMesh {
  readonly own: OwnRecord;
  readonly rejected = new RejectedRecords();
  readonly topology: Topology;
  /** The members whose datapath answers ours directly, each with the UDP endpoint at which it answers. */
  readonly answering = new Map<PeerKey, Endpoint>();
  readonly #deps: KnownMeshDeps;
  readonly #self: PeerKey;
  readonly #defaultPort: number;
  readonly #connectionLimit: number;
  readonly #active: ReadonlyMap<PeerKey, Connection>;
  /** Routes avoid confined hosts, which could drop the handshakes and records of networks that they are not in. */
  readonly #graph = new LinkGraph((peer) => this.isConfined(peer));
  /** New neighbours whose record we publish with ours, because no other host can have it yet. */
  readonly #introduce = new Set<PeerKey>();
  /** For each peer whose datapath still answers: when its router was last known to be gone (see `routerAway`). */
  readonly #awayAt = new Map<PeerKey, Millis>();
  readonly #restartWindowMs: Millis;
  readonly #toPublish = new Set<PeerKey>();
  readonly #remembered = new Map<PeerKey, PeerRecord>();
  #routes: Routes;
  #view: TopologyView;
  #reachable: readonly PeerRecord[] | undefined;
  /** Caches the results of `reachesWithoutConfined` until the routes change. */
  #reachedWithoutConfined: ReadonlySet<PeerKey> | undefined;
  #changed = true;
  /** The patch for our record that awaits publication. */
  #ownPatch: RecordPatch | undefined;
  readonly #pacing = new Pacing(derivePacing);
  /** A deadline that overrides the pacing, so that a new neighbour is announced soon. */
  #deriveBy: Millis = never;
  #rememberAt: Millis = never;

  /** The external endpoints of hosts with a port mapping. */
  mapped: ReadonlyMap<PeerKey, Endpoint> = new Map();

  /** `active` is the live map of neighbours and their connections, which neighbours.ts maintains. */
  constructor(deps: KnownMeshDeps, options: MeshOptions, active: ReadonlyMap<PeerKey, Connection>) {
    this.#deps = deps;
    this.#self = options.identity.key;
    this.#defaultPort = options.port;
    this.#connectionLimit = options.connectionLimit;
    this.#active = active;
    this.#restartWindowMs = options.restartWindowMs;
    this.own = new OwnRecord(deps, options);
    const collectAfterMs = 2 * options.restartWindowMs;
    this.topology = new Topology(
      deps.crypto,
      { self: this.#self, collectAfterMs, isMember: (peer) => this.#isMember(peer) },
      deps.decodeCache,
    );
    this.#routes = this.#deriveRoutes();
    this.#view = this.#deriveView();
  }

  get view(): TopologyView {
    return this.#view;
  }

  start(now: Millis): void {
    this.own.started(now);
    for (const key of this.#deps.durable.keys(rememberedPrefix).slice(0, peersMax)) {
      const outcome = this.topology.merge(this.#deps.durable.get(key) ?? new Uint8Array());
      if (outcome.kind !== "news") continue;
      this.#enterGraph(outcome);
      this.topology.prove(outcome.record.key);
      this.#remembered.set(outcome.record.key, outcome.record);
    }
    this.dropStrangers();
  }

  useMapped(mapped: ReadonlyMap<PeerKey, Endpoint>): void {
    this.#changed ||= mapped.size + this.mapped.size > 0;
    this.mapped = mapped;
  }

  reaches(peer: PeerKey): boolean {
    return this.#routes.reaches(peer);
  }

  /** Whether the peer would still be reachable without this host's own link to it. */
  reachesWithout(peer: PeerKey): boolean {
    return this.#graph.hasDetour(this.#self, peer, (neighbour) => this.#active.has(neighbour));
  }

  /**
   * Returns those `peers` that need a control connection over datagrams, because no chain of TCP connections reaches
   * them. A chain must not pass a neighbour that is late with an answer or is stale (its connection was lost, but its
   * link is still listed). Peers with a stale link over datagrams need a connection too, because routes use that link
   * and nothing else would restore it.
   */
  needingDatagrams(peers: readonly PeerKey[]): ReadonlySet<PeerKey> {
    const isTcp = (peer: PeerKey) => this.#active.get(peer)?.isTcp === true;
    const isSilent = (peer: PeerKey) => this.#active.get(peer)?.heartbeat.isOverdue ?? this.own.isStale(peer);
    const others = peers.filter((peer) => !isTcp(peer));
    const stale = others.filter((peer) => this.own.isStale(peer) && !this.wasLinkedByTcp(peer));
    return new Set([...this.#graph.withoutTcpChain(this.#self, others, { isTcp, isSilent }), ...stale]);
  }

  /** Returns the records of all reachable peers. They are cached until the routes change: each handshake needs them. */
  reachableRecords(): readonly PeerRecord[] {
    this.#reachable ??= Array.from(this.#routes.reachable()).flatMap((peer) => this.topology.records.get(peer) ?? []);
    return this.#reachable;
  }

  /**
   * The peers that may be dialled: those that were reachable once, or were linked to us at the last launch. A record
   * alone is not enough, because a member can sign a thousand records of invented peers a second.
   */
  others(): ReadonlySet<PeerKey> {
    const known = new Set<PeerKey>([...this.own.linkedPeers, ...this.topology.proven]);
    for (const record of this.topology.records.values()) if (record.withdrawn) known.delete(record.key);
    for (const peer of known) if (!this.#isMember(peer)) known.delete(peer);
    known.delete(this.#self);
    return known;
  }

  /** The number of links in the peer's topology record, or 0 if it has no record. */
  degreeOf(peer: PeerKey): number {
    return this.topology.records.get(peer)?.linked.length ?? 0;
  }

  isConfined(peer: PeerKey): boolean {
    return this.#deps.isConfined?.(peer) === true;
  }

  /** Whether a path leads to the peer on which no confined host could withhold gossip or handshakes. */
  reachesWithoutConfined(peer: PeerKey): boolean {
    this.#reachedWithoutConfined ??= this.#graph.reachedWithoutAvoided(this.#self);
    return this.#reachedWithoutConfined.has(peer);
  }

  /**
   * Whether the peer chooses its own neighbours, so that this host should not dial it. A peer to which only confined
   * hosts lead is still dialled, because all other hosts may be behind NATs, where it cannot dial them.
   */
  isSelective(peer: PeerKey): boolean {
    const hasLowLimit = isSelective(this.#limitOf(peer), this.#connectionLimit, this.#routes.reached);
    return hasLowLimit && this.reachesWithoutConfined(peer);
  }

  /** Whether the peer is reachable and has a higher connection limit than this host. */
  hasHigherLimit(peer: PeerKey): boolean {
    return this.reaches(peer) && isLowerLimit(this.#connectionLimit, this.#limitOf(peer));
  }

  #limitOf(peer: PeerKey): number {
    return this.topology.records.get(peer)?.connectionLimit ?? 0;
  }

  /** Whether our own topology record lists a link to the peer. The link may date from before our restart. */
  wasLinked(peer: PeerKey): boolean {
    return this.own.remoteOf(peer) !== undefined;
  }

  wasLinkedByTcp(peer: PeerKey): boolean {
    return this.wasLinked(peer) && !isDatagramLink(this.own.remoteOf(peer) ?? "");
  }

  /**
   * Records a report of our datapath. `endpoint` is where the peer's datapath answers, or undefined if it is silent.
   */
  datapath(now: Millis, peer: PeerKey, endpoint: Endpoint | undefined): void {
    if (endpoint && this.#isMember(peer)) this.answering.set(peer, endpoint);
    else this.answering.delete(peer);
    if (!endpoint) this.#awayAt.delete(peer);
    this.own.datapath(now, peer, endpoint !== undefined);
  }

  /**
   * Records that the peer's router has stopped, or has not returned within the time allowed for a restart. When other
   * hosts drop the peer too, `#keepAnswering` must not give it a new stale link just because its datapath still
   * answers.
   */
  routerAway(now: Millis, peer: PeerKey): void {
    if (this.answering.has(peer)) this.#awayAt.set(peer, now);
  }

  /** Returns the endpoints at which `peer` may listen: first where this host saw it, then where other hosts see it. */
  locate(peer: PeerKey): readonly Endpoint[] {
    const record = this.topology.records.get(peer);
    const own = this.own.remoteOf(peer);
    const ownSight = own === undefined ? undefined : parseHostPort(linkAddress(own), record?.port ?? this.#defaultPort);
    const sighted = record ? candidateEndpoints(this.topology.records, record, this.#self) : [];
    return ownSight ? [ownSight, ...sighted] : sighted;
  }

  /** Endpoints of some reachable peers other than `except`, drawn at random. */
  someEndpoints(count: number, except: PeerKey): readonly string[] {
    const reachable = this.reachableRecords();
    const endpoints = new Set<string>();
    for (let draws = 0; draws < 2 * count && endpoints.size < count && reachable.length > 0; draws++) {
      const record = reachable[this.#deps.random.uint32() % reachable.length] as PeerRecord;
      const [endpoint] = record.key === except ? [] : this.locate(record.key);
      if (endpoint) endpoints.add(formatEndpoint(endpoint));
    }
    return [...endpoints];
  }

  neighbourUp(now: Millis, peer: PeerKey, remote: string, outbound: boolean): void {
    const isReached = this.reaches(peer);
    // A connection over datagrams replaces a chain of links that has fallen silent, so it is no mere shortcut.
    if (isReached && this.reachesWithoutConfined(peer) && !isDatagramLink(remote))
      this.own.shortcutUp(now, peer, remote, outbound);
    else this.own.linkUp(peer, remote, outbound, isReached ? never : now + this.#tellWithin());
    if (!isReached) this.#introduce.add(peer);
    this.#changed = true;
  }

  /**
   * Returns a random delay before a new neighbour is announced.
   * A new host connects to several peers, and only one of them needs to announce it at once.
   */
  #tellWithin(): Millis {
    return randomFraction(this.#deps.random) * Math.min(tellWithinMostMs, tellWithinPerPeerMs * this.#routes.reached);
  }

  neighbourDown(now: Millis, peer: PeerKey, becomesStale: boolean): void {
    if (becomesStale) this.own.linkStale(now, peer);
    else this.own.linkDown(peer);
    this.#introduce.delete(peer);
    this.#changed = true;
  }

  /**
   * Removes a stale link whose connection will not return, because one end has no room or need for the other.
   * The link stays if the topology shows no other path to the peer.
   */
  dropStaleLink(peer: PeerKey): void {
    if (!this.own.isStale(peer) || !this.reachesWithout(peer)) return;
    this.own.linkDown(peer);
    this.#changed = true;
  }

  mergeDelta(now: Millis, source: PeerKey | undefined, payload: Uint8Array): void {
    const delta = decodeTopologyDelta(payload);
    if (!delta.ok) {
      this.#complain("topology-malformed", source, delta.error);
      return;
    }
    for (const bytes of delta.value.records) this.mergeRecord(now, source, bytes);
    let unverified = 0;
    for (const bytes of delta.value.patches) {
      if (unverified >= unverifiedPerDeltaMax) return;
      const outcome = this.topology.mergePatch(bytes);
      if (outcome.kind === "gap" && outcome.unverified) unverified++;
      this.#take(now, source, outcome);
    }
  }

  mergeRecord(now: Millis, source: PeerKey | undefined, bytes: Uint8Array): void {
    // The author may be a new member whose admission has not arrived yet. Gossip then delivers the record again later.
    if (!this.#isMember(authorOf(bytes))) this.#deps.count("record-of-stranger");
    else this.#take(now, source, this.topology.merge(bytes));
  }

  /** Updates the routes if hosts were confined, or are confined no longer. */
  reviewConfinements(): void {
    if (this.#graph.reviewStubs()) this.#changed = true;
  }

  /** Forgets the records of, and our links to, hosts that are not members any more. */
  dropStrangers(): void {
    for (const peer of new Set([...this.topology.records.keys(), ...this.own.linkedPeers, ...this.answering.keys()])) {
      if (peer === this.#self || this.#isMember(peer)) continue;
      this.answering.delete(peer);
      this.own.linkDown(peer);
      this.topology.drop(peer);
      this.#graph.remove(peer);
      this.#changed = true;
    }
  }

  #isMember(peer: PeerKey): boolean {
    return this.#deps.members.mayConnect(peer);
  }

  #take(now: Millis, source: PeerKey | undefined, outcome: MergeOutcome): void {
    switch (outcome.kind) {
      case "known":
      case "delayed":
        return;
      case "news":
        this.#enterGraph(outcome);
        this.#changed = true;
        return;
      case "gap":
        this.#deps.count(outcome.unverified ? "patch-unverified" : "record-gap");
        this.#deps.emit({ kind: "lacking" });
        return;
      case "own":
        this.#deps.count("own-record-heard");
        if (this.own.heardOwn(now, outcome.record)) this.#deps.twinHeard();
        return;
      case "refused":
        this.#complain("record-refused", source, outcome.reason);
        return;
    }
  }

  #enterGraph({ record, completed, evicted }: News): void {
    if (evicted !== undefined) this.#graph.remove(evicted);
    const resolved = completed.map((peer) => this.topology.records.get(peer) as PeerRecord);
    this.#graph.set(record, resolved);
  }

  #complain(what: string, peer: PeerKey | undefined, reason: string): void {
    this.#deps.count(what);
    if (reason !== "peers-limit") this.rejected.note(peer, reason);
    this.#deps.emit(event("warn", what, { peer: peer ?? "unknown", reason }));
  }

  /** Runs all timers that are due. Returns true if the set of peers or routes may have changed. */
  runTimers(now: Millis): boolean {
    for (const peer of this.own.expire(now)) {
      this.#deps.emit(event("info", "restart-window-over", { peer }));
      this.routerAway(now, peer);
      this.#changed = true;
    }
    if (this.own.mayPublish(now)) this.publishOwn(now);
    const derives = this.#deriveAt() <= now;
    if (derives) this.#derive(now);
    if (now >= this.#rememberAt) this.#remember();
    return derives;
  }

  wakeAt(): Millis {
    return Math.min(this.own.wakeAt(), this.#deriveAt(), this.#rememberAt);
  }

  /**
   * Signs and persists our record now, and returns it. The record is published only after the routes are updated,
   * because the old routes may use a link that is gone.
   */
  publishOwn(now: Millis): Uint8Array {
    const { record, patch, writes } = this.own.publish(now, this.#routes.reached);
    this.topology.setOwn(record);
    this.#ownPatch = patch;
    this.#graph.set(record);
    this.#changed = true;
    this.#deps.emit({ kind: "persist", writes });
    this.#toPublish.add(this.#self);
    if (this.#introduce.size > 0) this.#deriveBy = now + introduceMs;
    return record.bytes;
  }

  #deriveAt(): Millis {
    return this.#changed ? Math.min(this.#pacing.notBefore, this.#deriveBy) : this.topology.collectAt();
  }

  #derive(now: Millis): void {
    this.#changed = false;
    this.#deriveBy = never;
    this.#pacing.took(now, this.#routes.reached);
    const routes = this.#deriveRoutes();
    this.#keepAnswering(now, routes);
    this.#routes = routes;
    this.#reachable = undefined;
    this.#reachedWithoutConfined = undefined;
    for (const peer of this.topology.collect(now, (peer) => routes.reaches(peer))) {
      this.#graph.remove(peer);
      this.#deps.emit(event("info", "peer-collected", { peer }));
    }
    if (Array.from(this.#introduce).every((peer) => this.reachesWithout(peer))) this.own.othersLeadThere();
    this.own.reviewShortcuts((peer) => this.reachesWithoutConfined(peer));
    this.#view = this.#deriveView();
    this.#deps.emit({ kind: "topology-changed", view: this.#view });
    this.#publish();
    if (this.#rememberAt === never) this.#rememberAt = now + rememberMs;
  }

  /**
   * Adds a stale link (a link without a control connection) to each peer that the new routes no longer reach but whose
   * datapath answers. The peer then stays in the routes, and its frames keep flowing, until a control connection over
   * datagrams is up.
   */
  #keepAnswering(now: Millis, routes: Routes): void {
    for (const [peer, { host }] of this.answering) {
      if (routes.reaches(peer) || !this.reaches(peer) || this.wasLinked(peer)) continue;
      const wasJustAway = now - (this.#awayAt.get(peer) ?? -never) < this.#restartWindowMs;
      if (wasJustAway || this.topology.records.get(peer)?.withdrawn !== false) continue;
      this.own.linkUp(peer, datagramLink(host), this.#self < peer);
      this.own.linkStale(now, peer);
      this.#deps.emit({ kind: "neighbour-overdue", peer });
    }
  }

  /**
   * Publishes our record if it changed, and the records of new neighbours that are reachable only through this host.
   * Their own broadcasts cannot reach other hosts yet, so we send their records together with ours, which links them.
   */
  #publish(): void {
    const patch = this.#ownPatch;
    this.#ownPatch = undefined;
    for (const peer of this.#introduce) {
      if (!this.reaches(peer)) continue;
      this.#introduce.delete(peer);
      if (this.reachesWithout(peer)) continue;
      this.#toPublish.add(this.#self).add(peer);
    }
    if (patch && this.#toPublish.size === 1 && this.#toPublish.delete(this.#self))
      for (const payload of deltasOf([], [patch.bytes])) this.#deps.emit({ kind: "publish", payload });
    const records = [...this.#toPublish].flatMap((peer) => this.topology.records.get(peer)?.bytes ?? []);
    this.#toPublish.clear();
    for (const payload of deltasOf(records)) this.#deps.emit({ kind: "publish", payload });
  }

  #remember(): void {
    this.#rememberAt = never;
    const writes: DurableWrite[] = [];
    for (const key of this.#remembered.keys())
      if (!this.reaches(key)) {
        this.#remembered.delete(key);
        writes.push({ key: rememberedPrefix + key, value: undefined, isCache: true });
      }
    for (const key of this.#routes.reachable()) {
      const record = this.topology.records.get(key);
      if (!record) continue;
      const known = this.#remembered.get(key);
      if (known?.bytes === record.bytes || (!known && this.#remembered.size >= peersMax)) continue;
      this.#remembered.set(key, record);
      writes.push({ key: rememberedPrefix + key, value: record.bytes, isCache: true });
    }
    if (writes.length > 0) this.#deps.emit({ kind: "persist", writes });
  }

  #deriveRoutes(): Routes {
    return new Routes(this.#graph, this.#self, (peer) => this.#active.has(peer));
  }

  #deriveView(): TopologyView {
    return createTopologyView({
      self: this.#self,
      connectionLimit: this.#connectionLimit,
      nameOf: this.#deps.nameOf,
      isConfined: (peer) => this.isConfined(peer),
      records: this.topology.records,
      routes: this.#routes,
      own: this.own,
      active: this.#active,
      mapped: this.mapped,
    });
  }
}
