/**
 * A small twin of the datapath process: it takes the same messages, keeps the same tables (peers, sessions, floods),
 * and moves frames over the simulated underlay, one call a frame instead of packets. It is strict where the real
 * process is: a datagram counts only when both ends hold the two halves of one session, a path is in use only while the
 * peer answers, a relay forwards frames for other hosts. It outlives its router, as the real one does.
 */
import { assert } from "../../base/assert.ts";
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
import { datagramCopies } from "./link.ts";
import { addressOf, type Network, routerPort } from "./network.ts";

const tickMs: Millis = 1000;
/** Heartbeats in one tick; a path lives as long as one of them is answered in time. */
const probesInTick = 3;
const pathDeadMs: Millis = 1500;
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
  /** When a heartbeat of ours was last answered. */
  answeredAt: Millis;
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

/** Finds the process that listens at an underlay address. */
export type TwinLookup = (address: string) => DatapathTwin | undefined;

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
        return; // frames have no length here
      case "fast-paths":
      case "take-taps":
      case "start-multicast":
      case "groups":
      case "keep-alive":
      case "measure-nat-timeout":
      case "probe-path":
      case "tcp-fallback":
        break;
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
    return this.#forward(destination, hopLimit);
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

  /** Whether the direct path to the peer has been alive since this time. */
  isAnsweredSince(peer: number, at: Millis): boolean {
    const path = this.#paths.get(peer);
    return this.#peers.has(peer) && path?.alive === true && path.changedAt <= at;
  }

  /** Sizes, for the checkers. */
  tableSizes(): { readonly peers: number; readonly sessions: number; readonly floods: number } {
    return { peers: this.#peers.size, sessions: this.#sessions.size, floods: this.#floods.size };
  }

  /** On the direct path alone. Unlike a frame it takes time, so segments overtake each other. */
  #sendSegment(peer: number, payload: string): void {
    const session = this.#sendingSession(peer);
    const remote = this.#datagram(peer, session);
    const from = remote && session && remote.#sessions.get(session.entry.remoteIndex)?.entry.peer;
    if (!remote || !from) return;
    for (const delayMs of datagramCopies(this.#network.link(this.host, remote.host), this.#random))
      this.#time.after(delayMs, () => {
        if (!remote.asleep) remote.#report({ kind: "segment", peer: from, payload });
      });
  }

  #forward(destination: number, hopsLeft: number): boolean {
    if (destination === this.shortId) return true;
    const entry = this.#peers.get(destination);
    if (!entry || hopsLeft === 0) return false;
    const hop = entry.hops.find((candidate) => this.#usable(candidate));
    const next = hop === undefined ? undefined : this.#datagram(hop);
    if (!next) return false;
    return next.#forward(destination, hopsLeft - 1);
  }

  #floodOn(broadcast: Broadcast): void {
    for (const hop of this.#floods.get(broadcast.source) ?? []) {
      if (!this.#usable(hop)) continue;
      const next = this.#datagram(hop);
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
    if (!this.#peers.get(hop)?.endpoint) return false;
    if (!this.#sendingSession(hop)) {
      this.#want(hop);
      return false;
    }
    const path = this.#path(hop);
    return path.alive || !path.probing;
  }

  /** One datagram straight to the peer: the process that took it, if it arrived and opened there. */
  #datagram(peer: number, session = this.#sendingSession(peer)): DatapathTwin | undefined {
    if (!session) return undefined;
    const remote = this.#reach(this.#peers.get(peer)?.endpoint);
    if (!remote) return undefined;
    return remote.#open(session.entry) ? remote : undefined;
  }

  /** Sends one datagram, and returns the process at which it arrives. */
  #reach(endpoint: PeerEntry["endpoint"]): DatapathTwin | undefined {
    const remote = endpoint?.port === routerPort ? this.#lookup(endpoint.host) : undefined;
    if (!remote || !this.#network.carries(this.host, remote.host) || !remote.running || remote.asleep) return undefined;
    const link = this.#network.link(this.host, remote.host);
    return datagramCopies(link, this.#random).length > 0 ? remote : undefined;
  }

  #probe({ endpoint, datagram }: ProbeMessage): void {
    const remote = this.#reach(endpoint);
    const from = { host: addressOf(this.host), port: routerPort };
    if (remote) remote.#report({ kind: "probe", endpoint: from, datagram });
  }

  /** Whether a datagram that came on the direct path opens. */
  #open(sealed: SessionEntry): boolean {
    const session = this.#otherHalfOf(sealed);
    if (session) this.#path(session.entry.peer).heardAt = this.#time.now;
    return session !== undefined;
  }

  /** Our half of the session that a datagram was sealed with. The datagram confirms it. */
  #otherHalfOf(sealed: SessionEntry): Session | undefined {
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
    for (const [peer, entry] of this.#peers) {
      const path = this.#path(peer);
      path.probing = entry.endpoint !== undefined && this.#sendingSession(peer) !== undefined;
      if (!path.probing) continue;
      if (!path.alive) this.#punch(entry);
      for (let probe = 0; probe < probesInTick && path.answeredAt < this.#time.now; probe++) {
        const session = this.#sendingSession(peer);
        const remote = this.#datagram(peer, session);
        if (remote && session && remote.#echo(this, session)) path.answeredAt = this.#time.now;
      }
      const alive = this.#time.now - path.answeredAt < (path.alive ? pathDeadMs : 1);
      if (alive === path.alive) continue;
      path.alive = alive;
      path.changedAt = this.#time.now;
      this.#report({ kind: "path", peer, alive });
    }
  }

  /** A hole punch goes through a relay. It confirms the session, so that the peer sends too, which opens its NAT. */
  #punch({ shortId, hops, endpoint }: PeerEntry): void {
    const relay = hops.find((hop) => hop !== shortId && this.#path(hop).alive);
    const next = relay === undefined ? undefined : this.#datagram(relay);
    const [remote, sealed] = [endpoint && this.#lookup(endpoint.host), this.#sendingSession(shortId)];
    if (next && remote && sealed && next.#forward(shortId, hopLimit)) remote.#otherHalfOf(sealed.entry);
  }

  /** The answer to a heartbeat, on the session that it came on. */
  #echo(requester: DatapathTwin, { entry }: Session): boolean {
    return this.#datagram(requester.shortId, this.#sessions.get(entry.remoteIndex)) === requester;
  }

  #path(peer: number): Path {
    let path = this.#paths.get(peer);
    if (!path) {
      path = { alive: false, changedAt: 0, heardAt: -never, answeredAt: -never, wantedAt: -never, probing: false };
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
      const isBehindNat = path.alive && this.#network.isBehindNat(this.host);
      const state = path.alive ? "alive" : hasDied ? "dead" : "unknown";
      peers.push({ peer, ...counts, ...nothingElse, hop, rttMicros: -1, heardMs, path: state, isBehindNat });
    }
    return { kind: "counters", totals: {}, peers, macs: 0 };
  }
}
