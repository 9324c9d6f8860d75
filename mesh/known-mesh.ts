/**
 * This host's knowledge of the mesh: all peers' records, the link graph, and the routes and view derived from them. It
 * merges records from gossip and publishes our own, after persisting it. At a limited pace (pacing.ts) it settles: it
 * derives routes and view again, removes unreachable peers, and redraws a colliding short id.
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
import type { Fence } from "./fence.ts";
import type { MeshDeps, MeshOptions, MeshOutput, TopologyView } from "./mesh-types.ts";
import { OwnRecord } from "./own-record.ts";
import { candidateEndpoints } from "./peer-endpoints.ts";
import type { PeerRecord } from "./peer-record.ts";
import type { RecordPatch } from "./record-patch.ts";
import { RejectedRecords } from "./rejected-records.ts";
import { LinkGraph } from "./routes/link-graph.ts";
import { Routes } from "./routes/routes.ts";
import { deltasOf, type MergeOutcome, type News, peersMax, Topology } from "./topology.ts";
import { topologyViewOf } from "./topology-view.ts";
import { decodeTopologyDelta } from "./wire.ts";

/** Durable: the record of a peer, by its key. */
export const rememberedPrefix = "mesh/peer/";
/** Paces the derivation of routes and view. */
const derivePacing = { leastMs: 50, mostMs: 200, mostPerPeerMs: 2 };
const rememberMs = 5_000;
/** Bounds of the delay before we announce a new neighbour that was unreachable until now. */
const tellWithinMostMs = 500;
const tellWithinPerPeerMs = 5;
const introduceMs = 100;
/** Patches of one delta that cost a signature's check for nothing; the rest of it is left unread. */
const unverifiedPerDeltaMax = 4;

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
  /** The members whose datapath answers ours directly, and where. */
  readonly answering = new Map<PeerKey, Endpoint>();
  readonly #deps: KnownMeshDeps;
  readonly #self: PeerKey;
  readonly #defaultPort: number;
  readonly #active: ReadonlyMap<PeerKey, Connection>;
  readonly #graph = new LinkGraph();
  /** New neighbours whose record we publish with ours, because no other host can have it yet. */
  readonly #introduce = new Set<PeerKey>();
  /** See `routerAway`. */
  readonly #awayAt = new Map<PeerKey, Millis>();
  readonly #restartWindowMs: Millis;
  readonly #toPublish = new Set<PeerKey>();
  readonly #remembered = new Map<PeerKey, PeerRecord>();
  #routes: Routes;
  #view: TopologyView;
  #reachable: readonly PeerRecord[] | undefined;
  #changed = true;
  /** The patch for our record that awaits publication. */
  #ownPatch: RecordPatch | undefined;
  readonly #pacing = new Pacing(derivePacing);
  /** A deadline that overrides the pacing, so that a new neighbour is announced soon. */
  #deriveBy: Millis = never;
  #rememberAt: Millis = never;

  /** The external endpoints of hosts with a port mapping. */
  mapped: ReadonlyMap<PeerKey, Endpoint> = new Map();

  /** `active`: the neighbours, as neighbours.ts keeps them. */
  constructor(deps: KnownMeshDeps, options: MeshOptions, active: ReadonlyMap<PeerKey, Connection>) {
    this.#deps = deps;
    this.#self = options.identity.key;
    this.#defaultPort = options.port;
    this.#active = active;
    this.#restartWindowMs = options.restartWindowMs;
    this.own = new OwnRecord(deps, options);
    const collectAfterMs = 2 * options.restartWindowMs;
    this.topology = new Topology(deps.crypto, { self: this.#self, collectAfterMs }, deps.decodeCache);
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

  /** Whether other links than ours lead there, too. */
  reachesWithout(peer: PeerKey): boolean {
    return this.#graph.hasDetour(this.#self, peer, (neighbour) => this.#active.has(neighbour));
  }

  /**
   * Returns the `peers` that need a connection by datagrams: no chain of TCP connections reaches them, without late and stale
   * neighbours. So do those with a stale link by datagrams: routes use it, and nothing else would bring it back.
   */
  needingDatagrams(peers: readonly PeerKey[]): ReadonlySet<PeerKey> {
    const isTcp = (peer: PeerKey) => this.#active.get(peer)?.isTcp === true;
    const isSilent = (peer: PeerKey) => this.#active.get(peer)?.heartbeat.isOverdue ?? this.own.isStale(peer);
    const others = peers.filter((peer) => !isTcp(peer));
    const stale = others.filter((peer) => this.own.isStale(peer) && !this.wasLinkedByTcp(peer));
    return new Set([...this.#graph.withoutTcpChain(this.#self, others, { isTcp, isSilent }), ...stale]);
  }

  /** Cached since the routes were last derived, because every handshake needs it. */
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

  /** We list it, perhaps from our last launch. */
  wasLinked(peer: PeerKey): boolean {
    return this.own.remoteOf(peer) !== undefined;
  }

  wasLinkedByTcp(peer: PeerKey): boolean {
    return this.wasLinked(peer) && !isDatagramLink(this.own.remoteOf(peer) ?? "");
  }

  /** A report of our datapath. `endpoint`: where the peer's datapath answers; undefined: it does not. */
  datapath(now: Millis, peer: PeerKey, endpoint: Endpoint | undefined): void {
    if (endpoint && this.#isMember(peer)) this.answering.set(peer, endpoint);
    else this.answering.delete(peer);
    if (!endpoint) this.#awayAt.delete(peer);
    this.own.datapath(now, peer, endpoint !== undefined);
  }

  /** The peer's router stopped, or its restart window is over. It must not become stale again when other hosts drop it too. */
  routerAway(now: Millis, peer: PeerKey): void {
    if (this.answering.has(peer)) this.#awayAt.set(peer, now);
  }

  /** Where `peer` may listen: where we saw it ourselves, then where others see it. */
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
    this.own.linkUp(peer, remote, outbound, isReached ? never : now + this.#tellWithin());
    if (!isReached) this.#introduce.add(peer);
    this.#changed = true;
  }

  /** A random delay: a new host connects to several peers, and only one of them needs to announce it at once. */
  #tellWithin(): Millis {
    return randomFraction(this.#deps.random) * Math.min(tellWithinMostMs, tellWithinPerPeerMs * this.#routes.reached);
  }

  neighbourDown(now: Millis, peer: PeerKey, becomesStale: boolean): void {
    if (becomesStale) this.own.linkStale(now, peer);
    else this.own.linkDown(peer);
    this.#introduce.delete(peer);
    this.#changed = true;
  }

  mergeDelta(now: Millis, source: PeerKey, payload: Uint8Array): void {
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

  mergeRecord(now: Millis, source: PeerKey, bytes: Uint8Array): void {
    // It may be a new member whose admission is still on its way: then gossip brings the record again.
    if (!this.#isMember(authorOf(bytes))) this.#deps.count("record-of-stranger");
    else this.#take(now, source, this.topology.merge(bytes));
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
    return this.#deps.members.isMember(peer);
  }

  #take(now: Millis, source: PeerKey, outcome: MergeOutcome): void {
    switch (outcome.kind) {
      case "known":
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
    this.#graph.set(record);
    for (const peer of completed) this.#graph.set(this.topology.records.get(peer) as PeerRecord);
  }

  #complain(what: string, peer: PeerKey, reason: string): void {
    this.#deps.count(what);
    if (reason !== "peers-limit") this.rejected.note(peer, reason);
    this.#deps.emit(event("warn", what, { peer, reason }));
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

  /** Persists our record now, and publishes it after the routes are updated: the old ones may use the link that is gone. */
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
    for (const peer of this.topology.collect(now, (peer) => routes.reaches(peer))) {
      this.#graph.remove(peer);
      this.#deps.emit(event("info", "peer-collected", { peer }));
    }
    if (Array.from(this.#introduce).every((peer) => this.reachesWithout(peer))) this.own.othersLeadThere();
    if (this.own.resolveShortIdConflict(this.topology.records)) this.#deps.count("short-id-changed");
    this.#view = this.#deriveView();
    this.#deps.emit({ kind: "topology-changed", view: this.#view });
    this.#publish();
    if (this.#rememberAt === never) this.#rememberAt = now + rememberMs;
  }

  /**
   * A peer that the new routes no longer reach becomes stale if its datapath answers. So it stays present, and its frames pass, until
   * the connection by datagrams is up.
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
   * Our record if it is new, and those of neighbours that are reachable through us alone: they cannot reach others by
   * their own broadcasts, so we introduce them, with our record, to which they are linked.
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
        writes.push({ key: rememberedPrefix + key, value: undefined, mayWait: true });
      }
    for (const key of this.#routes.reachable()) {
      const record = this.topology.records.get(key);
      if (!record) continue;
      const known = this.#remembered.get(key);
      if (known?.bytes === record.bytes || (!known && this.#remembered.size >= peersMax)) continue;
      this.#remembered.set(key, record);
      writes.push({ key: rememberedPrefix + key, value: record.bytes, mayWait: true });
    }
    if (writes.length > 0) this.#deps.emit({ kind: "persist", writes });
  }

  #deriveRoutes(): Routes {
    return new Routes(this.#graph, this.#self, (peer) => this.#active.has(peer));
  }

  #deriveView(): TopologyView {
    return topologyViewOf({
      self: this.#self,
      nameOf: this.#deps.nameOf,
      records: this.topology.records,
      routes: this.#routes,
      own: this.own,
      active: this.#active,
      mapped: this.mapped,
    });
  }
}
