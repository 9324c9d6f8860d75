/**
 * The table of control connections. A peer is a neighbour while one of its connections is active, which takes three
 * steps: it is authenticated, the mesh does not refuse the peer (introductions.ts), and it is not a duplicate
 * (duplicate-connections.ts).
 *
 * Bounds: handshake-limit.ts limits the unauthenticated connections, connection-limit.ts the neighbours, and tcp.ts
 * the sockets.
 */

import type { Endpoint } from "../../base/address.ts";
import type { DialTarget } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { areSameItems, maxOf } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Random } from "../../base/random.ts";
import { type Millis, never } from "../../base/time.ts";
import type { ConnectionId, MeshMembers, MeshOutput, TransportInput } from "../mesh-types.ts";
import {
  Connection,
  type ConnectionDeps,
  type ConnectionEnd,
  type Received,
  type RemoteIdentity,
} from "./connection.ts";
import { compareDuplicates, DuplicateConnections, sameLaunch } from "./duplicate-connections.ts";
import { Fronts } from "./fronts.ts";
import { type HandshakeLimit, HandshakeSlots } from "./handshake-limit.ts";
import { evaluate, introduce } from "./introductions.ts";
import type { OwnLaunch } from "./launch-proof.ts";
import { NeighbourBudgets } from "./neighbour-budgets.ts";
import type { AdmissionRefusal, PeerAdmission } from "./peer-admission.ts";
import { isRollCallCostly, RollCall, rollCallHopsMax, type Suspicion } from "./roll-call.ts";

/** The cap on the estimated round trip. It limits how long a neighbour that reports a false time can make us wait. */
const roundTripMsMax: Millis = 15_000;

export interface NeighbourDeps extends Pick<ConnectionDeps, "crypto" | "secrets" | "hosts"> {
  readonly random: Random;
  readonly members: Pick<MeshMembers, "mayConnect">;
  readonly admission: PeerAdmission;
  launch(): OwnLaunch;
  /** Emits an output for the socket layer, gossip or the datapath. The mesh itself does not react to these outputs. */
  output(output: MeshOutput): void;
  count(what: string): void;
  /** Called when the peer's hello has arrived. */
  introduced(connection: Connection): void;
  /** Why a peer whose hello has arrived may not become a neighbour. */
  readonly whyRefuse: (connection: Connection) => AdmissionRefusal | undefined;
  /** Called when the peer has proved its key and the mesh's secret. */
  proved(connection: Connection, peer: PeerKey): void;
  /** Called when a connection becomes active. `restarted` is true if it replaces one to the peer's earlier launch. */
  up(connection: Connection, peer: PeerKey, restarted: boolean): void;
  down(connection: Connection, peer: PeerKey, end: ConnectionEnd): void;
  /** Called when any connection ends. For a neighbour's active connection, `down` is called as well. */
  ended(connection: Connection, end: ConnectionEnd): void;
  /** Called when a neighbour reports a change in how much it needs its connection (`theirNeed`). */
  needChanged(): void;
  /** Called with the endpoints at which a neighbour can be redialled, best first, when it announces its addresses. */
  endpointsChanged(peer: PeerKey, endpoints: readonly Endpoint[]): void;
  /** Called when two running hosts turn out to have the identity `peer`. */
  readonly twinsFound: (peer: PeerKey, addresses: readonly string[]) => void;
  /** Called when a neighbour has proved that another running host has our identity. */
  fenced(addresses: readonly string[]): void;
}

interface DialOptions {
  readonly dialMs: Millis;
  /** The first byte of the connection's nonce. Among duplicate connections the lower rank wins (see `rankOf`). */
  readonly rank: number;
  /** True if the address was learned from other hosts. False if this host's user gave it. */
  readonly isLearned: boolean;
}

/** During a flood of handshakes, the log gets the address of one refused connection this often. */
const limitWarningEveryMs: Millis = 10_000;

export class Neighbours {
  readonly budgets = new NeighbourBudgets();
  readonly #deps: NeighbourDeps;
  readonly #connectionDeps: ConnectionDeps;
  readonly #connections = new Map<ConnectionId, Connection>();
  readonly #active = new Map<PeerKey, Connection>();
  readonly #duplicates: DuplicateConnections;
  readonly #directSlots = new HandshakeSlots((peer) => this.#deps.members.mayConnect(peer));
  /**
   * The handshake limits for clients that a front (a reverse proxy) forwards. They are separate, so that invented
   * client addresses cannot lock out hosts that connect directly.
   */
  readonly #forwardedSlots = new HandshakeSlots((peer) => this.#deps.members.mayConnect(peer));
  #nextLimitWarningAt: Millis = Number.NEGATIVE_INFINITY;
  readonly #rollCall = new RollCall();
  /** The inbound connections that are not yet authenticated, each with the limit and source that it counts against. */
  readonly #halfOpen = new Map<ConnectionId, { readonly limit: HandshakeLimit; readonly host: string }>();
  readonly #fronts = new Fronts((peer) => this.#deps.members.mayConnect(peer));
  #lastId: ConnectionId = -1;
  #ownAddresses: readonly string[] = [];
  /**
   * Unix time minus monotonic time. It serves to compare our clock with the neighbours' clocks,
   * which matters because an invitation expires by the clock of its issuer.
   */
  unixOffsetMs: number | undefined;
  /**
   * A lower bound of the earliest deadline. Most deadlines move before they pass, so the exact value is found lazily.
   */
  #earliest: Millis = never;

  constructor(deps: NeighbourDeps) {
    this.#deps = deps;
    this.#connectionDeps = {
      ...deps,
      launchProof: () => deps.launch().proof(),
      unixTime: (at) => (this.unixOffsetMs === undefined ? undefined : (at + this.unixOffsetMs) / 1_000),
      ownAddresses: () => this.#ownAddresses,
      slowestMs: () =>
        Math.round(
          maxOf(
            Array.from(this.#active.values(), (neighbour) => neighbour.expectedRttMs),
            0,
          ),
        ),
      budgets: this.budgets,
      setPaused: ({ id, isTcp }, isPaused) => {
        if (isTcp) deps.output({ kind: "reading", connection: id, isPaused });
      },
      write: ({ id }, bytes) => deps.output({ kind: "write", connection: id, bytes }),
      received: (now, connection, message) => this.#received(now, connection, message),
      ended: (now, connection, end) => this.#ended(now, connection, end),
    };
    this.#duplicates = new DuplicateConnections({
      accept: (now, connection) => this.#accept(now, connection),
      twinsFound: deps.twinsFound,
    });
  }

  get ownAddresses(): readonly string[] {
    return this.#ownAddresses;
  }

  get active(): ReadonlyMap<PeerKey, Connection> {
    return this.#active;
  }

  get connections(): Iterable<Connection> {
    return this.#connections.values();
  }

  /** The number of connections that are active or may become so. Unauthenticated inbound connections do not count. */
  get count(): number {
    return this.#connections.size - this.#halfOpen.size;
  }

  /** The time for an answer from any host, estimated from our connections and those of our neighbours. */
  get roundTripMs(): Millis {
    let most = 0;
    for (const { expectedRttMs, theirSlowestMs } of this.#connections.values())
      most = Math.max(most, expectedRttMs + Math.max(expectedRttMs, theirSlowestMs));
    return Math.min(roundTripMsMax, most);
  }

  /** How many peers other than `peer` have a connection that this end has agreed to keep, whichever end dialled. */
  acceptedPeersBut(peer: PeerKey): number {
    const peers = new Set<PeerKey>();
    for (const { remote, weAccepted } of this.#connections.values()) if (remote && weAccepted) peers.add(remote.key);
    peers.delete(peer);
    return peers.size;
  }

  /** Records that a member was connected at `host`, so that handshakes from there do not compete with strangers'. */
  expectMemberAt(peer: PeerKey, host: string): void {
    this.#directSlots.addMember(peer, host);
  }

  accepted(now: Millis, id: ConnectionId, remote: Endpoint, local: Endpoint): void {
    if (this.#admit(now, id, this.#directSlots, remote.host)) this.#open(now, this.#add(now, id, false, remote), local);
    else this.#deps.output({ kind: "close", connection: id });
  }

  dial(now: Millis, endpoint: DialTarget, options: DialOptions): ConnectionId {
    const id = this.#newId();
    this.#wakeBy(this.#add(now, id, true, endpoint, options).wakeAt());
    this.#deps.output({ kind: "dial", connection: id, endpoint, ...(options.isLearned && { isLearned: true }) });
    return id;
  }

  /** Adds a connection inside the datapath's session with a member. The handshake limits do not apply to it. */
  openedByDatagrams(now: Millis, sessionPeer: PeerKey, remote: Endpoint, outbound: boolean): ConnectionId {
    const connection = this.#add(now, this.#newId(), outbound, remote, { sessionPeer });
    this.#open(now, connection);
    return connection.id;
  }

  #open(now: Millis, connection: Connection, local?: Endpoint): void {
    connection.opened(now, local);
    this.#wakeBy(connection.wakeAt());
  }

  /** Passes an event of the socket layer to the connection that it concerns. */
  reported(now: Millis, input: Exclude<TransportInput, { readonly kind: "accepted" | "resolved" }>): void {
    const connection = this.#connections.get(input.connection);
    if (!connection) return;
    switch (input.kind) {
      case "dialed":
        if (connection.state !== "connecting") return;
        connection.remoteEndpoint = input.remote;
        connection.opened(now, input.local);
        break;
      case "forwarded":
        this.#forwarded(now, connection, input.client);
        break;
      case "secured":
        connection.secured(input.channel);
        break;
      case "bytes":
        connection.received(now, input.bytes);
        break;
      case "dial-failed":
        connection.socketClosed(now, input.reason, input.code);
        break;
      case "closed":
        if (input.refusal) connection.handshakeRefused(now, input.refusal, input.reason);
        else connection.socketClosed(now, input.reason);
        break;
      case "backlog":
        connection.backlog(now, input.bytes);
        if (connection.state === "active" && connection.remote)
          this.#deps.output({ kind: "neighbour-backlog", peer: connection.remote.key, bytes: input.bytes });
    }
    this.#wakeBy(connection.wakeAt());
  }

  /** Handles a PROXY protocol line. If it is believed, the handshake counts against the client instead of the front. */
  #forwarded(now: Millis, connection: Connection, client: string | undefined): void {
    const counted = this.#halfOpen.get(connection.id);
    if (!counted) return;
    const front = connection.remoteEndpoint.host;
    const isBelieved = client !== undefined && this.#fronts.has(front, connection.localEndpoint?.host);
    connection.forwardedFor = isBelieved ? client : front;
    if (!isBelieved) return;
    this.#finishHalfOpen(connection);
    counted.limit.refund(front);
    if (!this.#admit(now, connection.id, this.#forwardedSlots, client)) connection.close(now, "lost");
  }

  /** Returns false if the peer is no neighbour. A liveness check follows, unless the message `isRepairable`. */
  sendGossip(now: Millis, peer: PeerKey, bytes: Uint8Array, isRepairable: boolean): boolean {
    const connection = this.#active.get(peer);
    if (!connection) return false;
    connection.send({ kind: "gossip", bytes });
    if (isRepairable) connection.heartbeat.answered(now);
    else connection.heartbeat.messageSent(now);
    this.#wakeBy(connection.wakeAt());
    return true;
  }

  /** Returns false if the peer is no neighbour, or its connection is too busy. */
  sendDatagrams(now: Millis, peer: PeerKey, bytes: Uint8Array): boolean {
    const connection = this.#active.get(peer);
    if (!connection) return false;
    const isSent = connection.sendDatagrams(now, bytes);
    connection.heartbeat.messageSent(now);
    this.#wakeBy(connection.wakeAt());
    return isSent;
  }

  /** Schedules a liveness check, which ends the connection to the peer within seconds unless the peer answers. */
  check(now: Millis, peer: PeerKey): void {
    const connection = this.#active.get(peer);
    connection?.heartbeat.checkSoon(now);
    this.#wakeBy(connection?.wakeAt() ?? never);
  }

  /**
   * Starts a roll call (a mesh-wide liveness check) because `peer` may be dead, unless there were too many roll calls
   * lately. A host with many neighbours checks only that peer, if it is one of them.
   */
  suspect(now: Millis, peer: PeerKey, suspicion: Suspicion): void {
    if (isRollCallCostly(this.#active.size) && this.#active.has(peer)) this.check(now, peer);
    else if (this.#rollCall.hasBudgetFor(now, suspicion)) this.#callRoll(now);
  }

  /** Starts a roll call (a mesh-wide liveness check), or forwards the call that arrived on the connection `from`. */
  #callRoll(now: Millis, hops = rollCallHopsMax, from?: Connection): void {
    if (!this.#rollCall.begin(now, this.#active.size)) return;
    this.#deps.count("roll-call");
    this.#wakeBy(this.#rollCall.wakeAt());
    for (const connection of this.#active.values()) {
      if (connection === from) continue;
      connection.heartbeat.beginCheck(now);
      connection.ping(now, { rollCallHops: Math.min(hops, rollCallHopsMax) });
      this.#wakeBy(connection.wakeAt());
    }
  }

  /** Decides again on the peers that wait for their admission. Call it when the members changed. */
  reevaluateWaiting(now: Millis): void {
    for (const connection of Array.from(this.#connections.values()))
      if (connection.waitsUntil !== never) this.#evaluate(now, connection);
  }

  /** Sends our addresses to all neighbours if they changed. */
  sendAddresses(addresses: readonly string[]): void {
    if (areSameItems(addresses, this.#ownAddresses)) return;
    this.#ownAddresses = addresses;
    for (const connection of this.#active.values()) connection.sendAddresses();
  }

  wake(now: Millis): void {
    if (now < this.#earliest) return;
    if (this.#rollCall.wake(now)) for (const connection of this.#active.values()) connection.heartbeat.checkSoon(now);
    for (const connection of Array.from(this.#connections.values())) {
      connection.resumeIfDue(now);
      if (connection.waitsUntil <= now) this.#evaluate(now, connection);
      else if (connection.wakeAt() <= now && connection.wake(now)) {
        const peer = (connection.remote as RemoteIdentity).key;
        this.#deps.output({ kind: "neighbour-overdue", peer });
        this.suspect(now, peer, "overdue");
      }
    }
    this.#duplicates.wake(now);
    this.#earliest = Math.min(this.#duplicates.wakeAt(), this.#rollCall.wakeAt());
    for (const connection of this.#connections.values()) this.#wakeBy(connection.wakeAt());
  }

  /** Returns when `wake` is due. It only reads a cached value, because it is called after every input. */
  wakeAt(): Millis {
    return this.#earliest;
  }

  #wakeBy(deadline: Millis): void {
    this.#earliest = Math.min(this.#earliest, deadline);
  }

  /** Postpones all deadlines by the time that this router has lost, so that no peer is blamed for the delay. */
  extendDeadlines(byMs: number): void {
    for (const connection of this.#connections.values()) {
      connection.extendDeadline(byMs);
      this.#wakeBy(connection.wakeAt());
    }
    this.#duplicates.extendDeadlines(byMs);
  }

  #admit(now: Millis, id: ConnectionId, slots: HandshakeSlots, host: string): boolean {
    const { limit, trust } = slots.limitFor(host);
    const admitted = limit.admit(now, host);
    if (admitted !== "admitted") {
      this.#deps.count(`admission ${admitted}`);
      if (now >= this.#nextLimitWarningAt) {
        this.#nextLimitWarningAt = now + limitWarningEveryMs;
        this.#deps.output(event("warn", "handshakes-limited", { address: host, limit: admitted }));
      }
      return false;
    }
    this.#halfOpen.set(id, { limit, host });
    this.#deps.output({ kind: "trust", connection: id, trust });
    return true;
  }

  #newId(): ConnectionId {
    this.#lastId += 2;
    return this.#lastId;
  }

  #add(
    now: Millis,
    id: ConnectionId,
    outbound: boolean,
    remote: DialTarget,
    { dialMs = 0, rank, sessionPeer }: Partial<DialOptions> & { readonly sessionPeer?: PeerKey } = {},
  ): Connection {
    const ownNonce = this.#deps.random.bytes(8);
    if (rank !== undefined) ownNonce[0] = rank;
    const connection = new Connection(
      this.#connectionDeps,
      { id, outbound, remote, ownNonce, dialMs, sessionPeer },
      now,
    );
    this.#connections.set(id, connection);
    return connection;
  }

  #received(now: Millis, connection: Connection, message: Received): void {
    // `remote` is set, because a connection delivers no message before the peer's proof was verified.
    const peer = (connection.remote as RemoteIdentity).key;
    const isActive = connection.state === "active";
    switch (message.kind) {
      case "proof":
        this.#deps.proved(connection, peer);
        introduce(now, this.#deps.admission, connection, message.helloFollows);
        return;
      case "hello":
        connection.hello = message.hello;
        this.#deps.introduced(connection);
        this.#evaluate(now, connection);
        return;
      case "accept":
        connection.remoteAccepted = true;
        if (connection.weAccepted) this.#activate(now, connection);
        else this.#duplicates.remoteAccepted(now, connection);
        return;
      case "gossip":
        connection.heartbeat.gossipReceived(now, message.bytes.length);
        if (isActive) this.#deps.output({ kind: "received", from: peer, bytes: message.bytes });
        return;
      case "batch":
        if (isActive) this.#deps.output({ kind: "tcp-fallback", peer, datagrams: message.bytes });
        return;
      case "fence":
        if (connection.isAdmitted && this.#deps.launch().acceptTwin(message.twin))
          this.#deps.fenced([message.firstAddress, message.secondAddress]);
        else this.#deps.count("fence-without-proof");
        return;
      case "need":
        connection.theirNeed = message.need;
        this.#deps.needChanged();
        return;
      case "addresses":
        connection.theirAddresses = message.addresses;
        this.#deps.endpointsChanged(peer, connection.endpoints);
        return;
      case "ping":
        if (isActive && message.rollCallHops) this.#callRoll(now, message.rollCallHops - 1, connection);
        return;
      case "pong":
        this.#duplicates.ponged(now, connection, message.number, message.launch);
        return;
      case "unknown":
        this.#deps.count("newer-message-skipped");
    }
  }

  #evaluate(now: Millis, connection: Connection): void {
    if (!evaluate(now, this.#deps.admission, connection, this.#deps.whyRefuse)) return;
    this.#finishHalfOpen(connection);
    if (connection.isTcp) this.#deps.output({ kind: "trust", connection: connection.id, trust: "authenticated" });
    this.#duplicates.authenticated(now, connection, this.#othersOf(connection));
    this.#wakeBy(this.#duplicates.wakeAt());
  }

  /** Accepts the connection at this end. The connection becomes active once both ends have accepted it. */
  #accept(now: Millis, connection: Connection): void {
    connection.weAccepted = true;
    connection.send({ kind: "accept" });
    if (connection.remoteAccepted) this.#activate(now, connection);
  }

  #activate(now: Millis, connection: Connection): void {
    const peer = connection.remote?.key;
    if (peer === undefined || connection.state !== "authenticated") return;
    connection.becomeActive(now);
    this.expectMemberAt(peer, connection.remoteEndpoint.host);
    if (connection.forwardedFor !== undefined) {
      this.#fronts.add(peer, connection.remoteEndpoint.host);
      this.#forwardedSlots.addMember(peer, connection.forwardedFor);
    }
    const before = this.#active.get(peer);
    this.#active.set(peer, connection);
    this.#duplicates.activated(peer);
    this.#wakeBy(connection.wakeAt());
    const restarted = before !== undefined && !sameLaunch(before, connection);
    for (const duplicate of this.#othersOf(connection))
      if (!sameLaunch(duplicate, connection) || compareDuplicates(duplicate, connection) > 0)
        duplicate.close(now, "duplicate-connection");
    this.#deps.up(connection, peer, restarted);
    connection.sendAddresses();
  }

  #ended(now: Millis, connection: Connection, end: ConnectionEnd): void {
    this.#connections.delete(connection.id);
    this.#finishHalfOpen(connection);
    this.#deps.output({ kind: "close", connection: connection.id });
    this.#deps.ended(connection, end);
    const peer = connection.remote?.key;
    if (peer === undefined) return;
    if (this.#active.get(peer) === connection) {
      this.#active.delete(peer);
      this.#deps.down(connection, peer, end);
      if (end.code === "timeout" && !end.byRemote && connection.heartbeat.heardAt >= this.#rollCall.begunAt)
        this.#callRoll(now);
    }
    this.#duplicates.ended(now, connection);
  }

  #finishHalfOpen(connection: Connection): void {
    const counted = this.#halfOpen.get(connection.id);
    counted?.limit.finished(counted.host);
    this.#halfOpen.delete(connection.id);
  }

  /** Returns the other authenticated or active connections to the same peer. */
  #othersOf(connection: Connection): readonly Connection[] {
    return [...this.#connections.values()].filter(
      (candidate) =>
        candidate !== connection && candidate.remote?.key === connection.remote?.key && candidate.isAdmitted,
    );
  }
}
