/**
 * A small twin of the datapath process: it takes the same messages, keeps the same tables (peers, sessions, floods),
 * and moves frames over the simulated underlay, one call a frame instead of packets. It is strict where the real
 * process is: a datagram counts only when both ends hold the two halves of one session, a path is in use only while the
 * peer answers, a relay forwards frames for other hosts. It outlives its router, as the real one does.
 *
 * It follows a peer to another endpoint (`peer-endpoints.ts`), punches holes, and falls back to the control connection. Only the
 * heartbeats of that fallback pass through the routers; frames take it while the heartbeats are answered.
 */
import type { Endpoint } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import { concatBytes, utf8Encode } from "../../base/bytes.ts";
import type { Random } from "../../base/random.ts";
import type { EventQueue } from "../../base/testing/event-queue.ts";
import { type Millis, never } from "../../base/time.ts";
import type { OwnershipMessage } from "../../datapath/ownership-table.ts";
import type {
  FromProcess,
  PeerCounters,
  PeerEntry,
  ProbeMessage,
  SessionEntry,
  ToProcess,
} from "../../datapath/process-messages.ts";
import { processProtocol } from "../../datapath/process-messages.ts";
import { nothingElse } from "../../datapath/testing/toy-process.ts";
import { routerPort } from "./addressing.ts";
import { datagramCopies } from "./link.ts";
import type { Network } from "./network.ts";
import { PeerEndpoints } from "./peer-endpoints.ts";

const tickMs: Millis = 1000;
/** Heartbeats in one tick; a path lives as long as one of them is answered in time. */
const probesInTick = 3;
const pathDeadMs: Millis = 1500;
/** An echo over TCP takes time, so the fallback is given two ticks more. */
const fallbackDeadMs: Millis = 3500;
const observedMax = 4;
const hopLimit = 16;
const broadcastsRemembered = 64;

interface Session {
  readonly entry: SessionEntry;
  readonly expiresAt: Millis;
  /** The peer's session with the highest number sends; 0 only receives. */
  sendingOrder: number;
  /** The remote used it. */
  confirmed: boolean;
  readonly installedOrder: number;
}

interface Path {
  alive: boolean;
  /** When `alive` last changed. */
  changedAt: Millis;
  heardAt: Millis;
  /** When a heartbeat of ours was last answered by UDP. */
  answeredAt: Millis;
  /** The last answer over the control connection, and the process that sent it. Undefined: the path is not the TCP fallback. */
  fallback: { readonly answeredAt: Millis; readonly remote: DatapathTwin } | undefined;
  endpoints: PeerEndpoints;
  wantedAt: Millis;
  probing: boolean;
}

export interface Broadcast {
  readonly source: number;
  readonly id: number;
  readonly received: Set<DatapathTwin>;
  /** Every copy that arrived, also those that the window of the receiver dropped. */
  readonly copies: { readonly from: DatapathTwin; readonly to: DatapathTwin }[];
}

/** The fields by which a receiver finds its half of a session. */
type Seal = Pick<SessionEntry, "remoteIndex" | "sendKey" | "suite">;

/** The content of a datagram in the TCP fallback. */
interface FallbackHeartbeat extends Seal {
  readonly host: number;
  readonly isEcho: boolean;
}

/** A datagram at the process that received it. */
interface Received {
  readonly remote: DatapathTwin;
  readonly source: Endpoint;
}

/** Finds the process of a host. */
export type TwinLookup = (host: number) => DatapathTwin;

export class DatapathTwin {
  running = false;
  /** Its host is suspended. */
  asleep = false;
  shortId = 0;
  readonly host: number;
  readonly #time: EventQueue;
  readonly #network: Network;
  readonly #random: Random;
  readonly #lookup: TwinLookup;
  #router: ((message: FromProcess) => void) | undefined;
  #peers = new Map<number, PeerEntry>();
  #sessions = new Map<number, Session>();
  #sessionsOfPeer = new Map<number, Session[]>();
  #floods = new Map<number, readonly number[]>();
  #paths = new Map<number, Path>();
  #seen: Broadcast[] = [];
  /** The keys of all sessions since the start: a hostile host would keep them. */
  readonly #sendKeys = new Set<SessionEntry["sendKey"]>();
  #ownership: OwnershipMessage | undefined;
  #life = 0;
  #order = 0;

  constructor(host: number, time: EventQueue, network: Network, random: Random, lookup: TwinLookup) {
    this.host = host;
    this.#time = time;
    this.#network = network;
    this.#random = random;
    this.#lookup = lookup;
  }

  start(): void {
    this.running = true;
    this.asleep = false;
    this.shortId = 0;
    this.#peers = new Map();
    this.#sessions = new Map();
    this.#sessionsOfPeer = new Map();
    this.#floods = new Map();
    this.#paths = new Map();
    this.#seen = [];
    this.#ownership = undefined;
    this.#sendKeys.clear();
    const life = ++this.#life;
    const tick = () => {
      if (!this.running || this.#life !== life) return;
      if (!this.asleep) {
        this.#heartbeat();
        this.#report(this.#counters());
      }
      this.#time.after(tickMs, tick);
    };
    this.#time.after(tickMs * (1 + this.host / 97), tick);
  }

  stop(): void {
    this.running = false;
    this.#router = undefined;
  }

  /** A router connects to the process's socket, or is gone. */
  attach(router: ((message: FromProcess) => void) | undefined): void {
    this.#router = router;
  }

  take(message: ToProcess): void {
    switch (message.kind) {
      case "query":
        this.#report(this.#state());
        return;
      case "configure":
        this.shortId = message.shortId;
        return;
      case "peers":
        for (const entry of message.set) {
          if (this.#peers.get(entry.shortId)?.key !== entry.key) this.#removePeer(entry.shortId);
          this.#peers.set(entry.shortId, entry);
          const path = this.#paths.get(entry.shortId);
          path?.endpoints.configure(entry.endpoint, path.alive && !path.fallback);
        }
        for (const peer of message.remove) this.#removePeer(peer);
        return;
      case "sessions":
        for (const entry of message.set) this.#install(entry);
        for (const index of message.remove) this.#uninstall(index);
        return;
      case "floods":
        for (const entry of message.set) this.#floods.set(entry.source, entry.hops);
        for (const source of message.remove) this.#floods.delete(source);
        return;
      case "ownership":
        this.#ownership = message;
        return;
      case "probe":
        this.#probe(message);
        return;
      case "probe-indexes": // the router ignores other probes, too
      case "underlay":
      case "uplinks":
        return; // frames have no length here
      case "fast-paths":
      case "take-taps":
      case "start-multicast":
      case "groups":
      case "keep-alive":
      case "measure-nat-timeout":
      case "probe-path":
      case "report":
        break;
      case "tcp-fallback":
        this.#receiveByTcp(message.datagrams);
        return;
      case "segment":
        this.#sendSegment(message.peer, message.payload);
        return;
      case "stop":
        this.stop();
    }
  }

  /** The keys of the hosts from which it accepts frames with this source, and to which it sends frames for it. */
  usersOf(address: number): readonly string[] {
    const table = this.#ownership;
    const block = table?.blocks.find(([first = 0, last = 0]) => first <= address && address <= last);
    return block?.slice(2).flatMap((index) => table?.hosts[index] ?? []) ?? [];
  }

  /** Sends a frame to the peer with this short id along the tables' hops. Returns whether it arrives now. */
  send(destination: number): boolean {
    if (!this.running || this.asleep || this.shortId === 0) return false;
    if (!this.#sendingSession(destination)) {
      this.#want(destination);
      return false;
    }
    return this.#forward(destination, hopLimit) !== undefined;
  }

  flood(id: number): Broadcast {
    const broadcast: Broadcast = { source: this.shortId, id, received: new Set(), copies: [] };
    this.#remember(broadcast);
    this.#floodOn(broadcast);
    return broadcast;
  }

  /** Whether a session here would open a datagram that `sender` can seal. */
  accepts(sender: DatapathTwin): boolean {
    return this.running && [...this.#sessions.values()].some(({ entry }) => sender.#sendKeys.has(entry.receiveKey));
  }

  /** The networks to which the table confines the peer; undefined: all. */
  networksOf(peer: number): PeerEntry["networks"] {
    return this.#peers.get(peer)?.networks;
  }

  /** Whether the direct UDP path to the peer has been alive since this time. */
  isAnsweredSince(peer: number, at: Millis): boolean {
    const path = this.#paths.get(peer);
    return this.#peers.has(peer) && path?.alive === true && !path.fallback && path.changedAt <= at;
  }

  /** Sizes, for the checkers. */
  tableSizes(): { readonly peers: number; readonly sessions: number; readonly floods: number } {
    return { peers: this.#peers.size, sessions: this.#sessions.size, floods: this.#floods.size };
  }

  /** On the direct path alone. Unlike a frame it takes time, so segments overtake each other. */
  #sendSegment(peer: number, payload: string): void {
    const session = this.#sendingSession(peer);
    const remote = this.#datagram(this.#path(peer).endpoints.inUse, session)?.remote;
    const from = remote && session && remote.#sessions.get(session.entry.remoteIndex)?.entry.peer;
    if (!remote || !from) return;
    for (const delayMs of datagramCopies(this.#network.link(this.host, remote.host), this.#random))
      this.#time.after(delayMs, () => {
        if (!remote.asleep) remote.#report({ kind: "segment", peer: from, payload });
      });
  }

  /** Returns the process of the destination, if the frame arrives there. */
  #forward(destination: number, hopsLeft: number): DatapathTwin | undefined {
    if (destination === this.shortId) return this;
    const entry = this.#peers.get(destination);
    if (!entry || hopsLeft === 0) return undefined;
    const hop = entry.hops.find((candidate) => this.#usable(candidate));
    const next = hop === undefined ? undefined : this.#frame(hop);
    return next ? next.#forward(destination, hopsLeft - 1) : undefined;
  }

  #floodOn(broadcast: Broadcast): void {
    for (const hop of this.#floods.get(broadcast.source) ?? []) {
      if (!this.#usable(hop)) continue;
      const next = this.#frame(hop);
      if (!next) continue;
      broadcast.copies.push({ from: this, to: next });
      if (next.#seen.includes(broadcast)) continue;
      next.#remember(broadcast);
      broadcast.received.add(next);
      next.#floodOn(broadcast);
    }
  }

  #remember(broadcast: Broadcast): void {
    this.#seen.push(broadcast);
    if (this.#seen.length > broadcastsRemembered) this.#seen.shift();
  }

  /** The hop has a session of ours and is not known to be dead; asks for a session where there is none. */
  #usable(hop: number): boolean {
    if (!this.#peers.has(hop) || !this.#path(hop).endpoints.inUse) return false;
    if (!this.#sendingSession(hop)) {
      this.#want(hop);
      return false;
    }
    const path = this.#path(hop);
    return path.alive || !path.probing;
  }

  /** One frame straight to the peer: the process that took it, if it arrived and opened there. */
  #frame(peer: number): DatapathTwin | undefined {
    const [session, { fallback, endpoints }] = [this.#sendingSession(peer), this.#path(peer)];
    if (!fallback) return this.#datagram(endpoints.inUse, session)?.remote;
    const { remote } = fallback;
    const passes = this.#router && remote.#router && !this.#network.link(this.host, remote.host).blocked;
    return passes && session && remote.#open(session.entry) ? remote : undefined;
  }

  /** One sealed datagram. Undefined: it did not arrive, or did not open. */
  #datagram(to: Endpoint | undefined, session: Session | undefined): Received | undefined {
    if (!to || !session) return undefined;
    const received = this.#reach(to);
    if (!received) return undefined;
    const opened = received.remote.#open(session.entry);
    if (!opened) return undefined;
    received.remote.#path(opened.entry.peer).endpoints.learn(received.source);
    return received;
  }

  /** Sends one datagram. Undefined: it arrives at no process. */
  #reach(to: Endpoint): Received | undefined {
    const arrival = this.#network.addressing.sendDatagram(this.#time.now, this.host, to);
    const remote = arrival && this.#lookup(arrival.host);
    if (!arrival || !remote?.running || remote.asleep) return undefined;
    const link = this.#network.link(this.host, remote.host);
    return datagramCopies(link, this.#random).length > 0 ? { remote, source: arrival.source } : undefined;
  }

  #probe({ endpoint, datagram }: ProbeMessage): void {
    const received = this.#reach(endpoint);
    if (received) received.remote.#report({ kind: "probe", endpoint: received.source, datagram });
  }

  /** The session that opens a datagram which came without a relay. */
  #open(sealed: Seal): Session | undefined {
    const session = this.#otherHalfOf(sealed);
    if (session) this.#path(session.entry.peer).heardAt = this.#time.now;
    return session;
  }

  /** Our half of the session that a datagram was sealed with. The datagram confirms it. */
  #otherHalfOf(sealed: Seal): Session | undefined {
    const session = this.#sessions.get(sealed.remoteIndex);
    if (!session || session.expiresAt <= this.#time.now || session.entry.receiveKey !== sealed.sendKey)
      return undefined;
    assert(session.entry.suite === sealed.suite, "one session has one suite at both ends");
    if (!session.confirmed) this.#confirm(session);
    return session;
  }

  /** The remote used it for the first time: we send on it, unless a newer one sends already. */
  #confirm(session: Session): void {
    session.confirmed = true;
    const { peer, localIndex } = session.entry;
    const newest = this.#sendingSession(peer);
    if (session.sendingOrder === 0 && (!newest || newest.installedOrder < session.installedOrder)) {
      session.sendingOrder = ++this.#order;
    }
    this.#report({ kind: "session-confirmed", localIndex });
  }

  /** For a known entry only `sending` changes. */
  #install(entry: SessionEntry): void {
    const known = this.#sessions.get(entry.localIndex);
    if (known) {
      if (entry.sending && known.sendingOrder === 0) known.sendingOrder = ++this.#order;
      return;
    }
    this.#sendKeys.add(entry.sendKey);
    const expiresAt = this.#time.now + entry.lifetimeMs;
    const installedOrder = ++this.#order;
    const sendingOrder = entry.sending ? installedOrder : 0;
    const session = { entry, expiresAt, sendingOrder, confirmed: false, installedOrder };
    this.#sessions.set(entry.localIndex, session);
    const ofPeer = this.#sessionsOfPeer.get(entry.peer);
    if (ofPeer) ofPeer.push(session);
    else this.#sessionsOfPeer.set(entry.peer, [session]);
  }

  #removePeer(peer: number): void {
    this.#peers.delete(peer);
    this.#paths.delete(peer);
    for (const { entry } of this.#sessionsOfPeer.get(peer) ?? []) this.#uninstall(entry.localIndex);
  }

  #uninstall(localIndex: number): void {
    const session = this.#sessions.get(localIndex);
    if (!session) return;
    this.#sessions.delete(localIndex);
    const { peer } = session.entry;
    const left = (this.#sessionsOfPeer.get(peer) ?? []).filter((other) => other !== session);
    if (left.length > 0) this.#sessionsOfPeer.set(peer, left);
    else this.#sessionsOfPeer.delete(peer);
  }

  /** The session of the peer that is used for sending now. */
  #sendingSession(peer: number): Session | undefined {
    let newest: Session | undefined;
    for (const session of this.#sessionsOfPeer.get(peer) ?? []) {
      if (session.sendingOrder === 0 || session.expiresAt <= this.#time.now) continue;
      if (!newest || session.sendingOrder > newest.sendingOrder) newest = session;
    }
    return newest;
  }

  #want(peer: number): void {
    const path = this.#path(peer);
    if (!this.#peers.has(peer) || this.#time.now - path.wantedAt < 1000) return;
    path.wantedAt = this.#time.now;
    this.#report({ kind: "session-wanted", peer });
  }

  #heartbeat(): void {
    const { now } = this.#time;
    for (const [peer, entry] of this.#peers) {
      const path = this.#path(peer);
      const session = this.#sendingSession(peer);
      path.probing = path.endpoints.inUse !== undefined && session !== undefined;
      if (!path.probing || !session) continue;
      if (!path.alive || path.fallback) this.#punch(entry, path, session);
      this.#probeEndpoints(peer, path);
      if (path.answeredAt === now || now - (path.fallback?.answeredAt ?? now) >= fallbackDeadMs)
        path.fallback = undefined;
      const isAnswered = now - path.answeredAt < (path.alive ? pathDeadMs : 1);
      if (!isAnswered && this.#isLinked(peer)) this.#sendByTcp(session, false);
      this.#setAlive(peer, path, isAnswered || path.fallback !== undefined);
    }
  }

  #setAlive(peer: number, path: Path, alive: boolean): void {
    if (alive === path.alive) return;
    path.alive = alive;
    path.changedAt = this.#time.now;
    this.#report({ kind: "path", peer, alive });
  }

  #probeEndpoints(peer: number, path: Path): void {
    const { endpoints } = path;
    for (let probe = 0; probe < probesInTick; probe++) if (this.#isAnswered(peer, path, endpoints.inUse)) return;
    const endpoint = endpoints.candidates.find((candidate) => this.#isAnswered(peer, path, candidate));
    if (!endpoint) return;
    endpoints.use(endpoint);
    this.#report({ kind: "endpoint-changed", peer, endpoint });
  }

  /** Sends one heartbeat. Its echo goes to the heartbeat's source, on the session that the heartbeat came on. */
  #isAnswered(peer: number, path: Path, endpoint: Endpoint | undefined): boolean {
    const session = this.#sendingSession(peer);
    const request = this.#datagram(endpoint, session);
    if (!request || !session) return false;
    const { remote, source } = request;
    if (remote.#datagram(source, remote.#sessions.get(session.entry.remoteIndex))?.remote !== this) return false;
    path.answeredAt = this.#time.now;
    path.endpoints.observed = source;
    return true;
  }

  /**
   * A hole punch goes through a relay or the TCP fallback, and both ends list their endpoints. It also confirms the session, so
   * that the peer sends too, which opens its NAT.
   */
  #punch({ shortId, hops }: PeerEntry, path: Path, session: Session): void {
    const relay = hops.find((hop) => this.#path(hop).alive);
    const next = relay === undefined ? undefined : this.#frame(relay);
    const remote = next ? next.#forward(shortId, hopLimit) : undefined;
    const otherHalf = remote ? remote.#otherHalfOf(session.entry) : undefined;
    if (!remote || !otherHalf) return;
    for (const endpoint of this.#ownEndpoints()) remote.#path(otherHalf.entry.peer).endpoints.learn(endpoint);
    for (const endpoint of remote.#ownEndpoints()) path.endpoints.learn(endpoint);
  }

  /** The endpoint of our interface, and the first few at which peers see us. */
  #ownEndpoints(): readonly Endpoint[] {
    const direct = [...this.#paths.values()].filter(({ alive, fallback }) => alive && !fallback);
    const observed = direct.flatMap(({ endpoints }) => endpoints.observed ?? []).slice(0, observedMax);
    return [{ host: this.#network.addressing.ownAddress(this.host), port: routerPort }, ...observed];
  }

  /** As in native/tables/peers.cc: our own floods go to the peers with which the router has a control connection. */
  #isLinked(peer: number): boolean {
    return this.#floods.get(this.shortId)?.includes(peer) ?? false;
  }

  /** Hands a heartbeat to the router, as a batch of one datagram. */
  #sendByTcp({ entry: { peer, remoteIndex, sendKey, suite } }: Session, isEcho: boolean): void {
    const heartbeat: FallbackHeartbeat = { host: this.host, isEcho, remoteIndex, sendKey, suite };
    const bytes = utf8Encode(JSON.stringify(heartbeat));
    this.#report({ kind: "tcp-fallback", peer, datagrams: concatBytes(Uint8Array.of(0, bytes.length), bytes) });
  }

  #receiveByTcp(batch: Uint8Array): void {
    const heartbeat = JSON.parse(String.fromCharCode(...batch.subarray(2))) as FallbackHeartbeat;
    const session = this.#open(heartbeat);
    if (!session) return;
    const { peer } = session.entry;
    const path = this.#path(peer);
    if (!heartbeat.isEcho) this.#sendByTcp(session, true);
    else if (this.#time.now - path.answeredAt >= pathDeadMs) {
      if (!path.fallback) this.#report({ kind: "endpoint-changed", peer });
      path.fallback = { answeredAt: this.#time.now, remote: this.#lookup(heartbeat.host) };
      this.#setAlive(peer, path, true);
    }
  }

  #path(peer: number): Path {
    let path = this.#paths.get(peer);
    if (!path) {
      const times = { changedAt: 0, heardAt: -never, answeredAt: -never, wantedAt: -never };
      path = { ...times, alive: false, probing: false, fallback: undefined, endpoints: new PeerEndpoints() };
      path.endpoints.configure(this.#peers.get(peer)?.endpoint, false);
      this.#paths.set(peer, path);
    }
    return path;
  }

  #report(message: FromProcess): void {
    const router = this.#router;
    if (!router || !this.running) return;
    this.#time.after(0, () => {
      if (this.#router === router && this.running) router(message);
    });
  }

  #state(): FromProcess {
    return {
      kind: "state",
      networks: [],
      cryptoLibrary: "OpenSSL",
      protocol: processProtocol,
      shortId: this.shortId,
      pid: 1000 + this.host,
      tap: "weave-tap",
      port: routerPort,
      underlayMtu: 1_500,
      fastPath: false,
      sessions: [...this.#sessions.values()].map(({ entry, sendingOrder }) => ({
        localIndex: entry.localIndex,
        peer: entry.peer,
        sending: sendingOrder > 0,
      })),
      peers: [...this.#peers.values()],
      floods: [...this.#floods].map(([source, hops]) => ({ source, hops })),
    };
  }

  #counters(): FromProcess {
    const peers: PeerCounters[] = [];
    for (const [peer, path] of this.#paths) {
      if (!this.#peers.has(peer)) continue;
      const heardMs = path.heardAt === -never ? -1 : this.#time.now - path.heardAt;
      const hop = path.alive ? peer : 0;
      const counts = { framesOut: 0, bytesOut: 0, framesIn: 0, bytesIn: 0, relayed: 0 };
      const hasDied = !path.alive && path.answeredAt !== -never;
      const isBehindNat = path.alive && this.#network.addressing.natOf(this.host) !== undefined;
      const state = path.alive ? "alive" : hasDied ? "dead" : "unknown";
      const isTcpFallback = path.fallback !== undefined;
      const way = { hop, isBehindNat, isTcpFallback, endpoint: isTcpFallback ? undefined : path.endpoints.discovered };
      peers.push({ peer, ...counts, ...nothingElse, ...way, rttMicros: -1, heardMs, path: state });
    }
    return { kind: "counters", totals: {}, peers, macs: 0 };
  }
}
