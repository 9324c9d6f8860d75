/**
 * The table of control connections. A peer is a neighbour while one of its connections is active, which takes three steps:
 * it is authenticated, the mesh does not refuse the peer (introductions.ts), and it is not a duplicate (duplicate-connections.ts).
 *
 * Bounds: handshake-limit.ts limits unauthenticated connections, the connection limit neighbours, and the shell sockets.
 */
import type { Endpoint } from "../../base/address.ts";
import type { DialTarget } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Random } from "../../base/random.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { ConnectionId, MeshOutput, SecureChannel, TunnelCode } from "../mesh-types.ts";
import type { Need } from "../wire.ts";
import { Connection, type ConnectionEnd, type ConnectionEvent, type EndCode } from "./connection.ts";
import { compareDuplicates, DuplicateConnections, sameLaunch } from "./duplicate-connections.ts";
import { Fronts } from "./fronts.ts";
import { type HandshakeLimit, HandshakeSlots } from "./handshake-limit.ts";
import { type IntroductionDeps, Introductions } from "./introductions.ts";
import type { OwnLaunch } from "./launch-proof.ts";
import type { Refusal } from "./peer-admission.ts";
import { RollCall, rollCallHopsMax, type Suspicion } from "./roll-call.ts";
import { WallClock } from "./wall-clock.ts";

/** Limits how long a neighbour that lies can make this host wait. */
const roundTripMsMax: Millis = 15_000;

export interface NeighbourDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly secrets: () => readonly Uint8Array[];
  readonly admission: IntroductionDeps["admission"];
  readonly launch: Pick<OwnLaunch, "proof" | "acceptTwin">;
  readonly listener: NeighbourListener;
}

export interface NeighbourListener {
  /** For the shell, gossip or the datapath; nothing in the mesh depends on it. */
  output(output: MeshOutput): void;
  count(what: string): void;
  /** The peer's hello has arrived. */
  introduced(connection: Connection): void;
  /** Why a peer whose hello has arrived may not become a neighbour. */
  whyRefuse(connection: Connection): Refusal | undefined;
  /** The peer has proved its key and the mesh's secret. */
  proved(connection: Connection, peer: PeerKey): void;
  /** `restarted`: the peer was a neighbour until now, in its earlier launch. */
  up(connection: Connection, peer: PeerKey, restarted: boolean): void;
  down(connection: Connection, peer: PeerKey, end: ConnectionEnd): void;
  /** Called for every connection, also after `down`. */
  ended(connection: Connection, end: ConnectionEnd): void;
  /** `theirNeed` of a neighbour changed. */
  needChanged(): void;
  /** Where a neighbour can be dialled again, best first. */
  endpointsChanged(peer: PeerKey, endpoints: readonly Endpoint[]): void;
  /** Two living hosts have the identity `peer`. */
  twinsFound(peer: PeerKey, addresses: readonly string[]): void;
  /** A neighbour proved that another living host has our identity. */
  fenced(addresses: readonly string[]): void;
}

export class Neighbours {
  readonly #deps: NeighbourDeps;
  readonly #listener: NeighbourListener;
  readonly #connections = new Map<ConnectionId, Connection>();
  readonly #active = new Map<PeerKey, Connection>();
  readonly #duplicates: DuplicateConnections;
  readonly #introductions: Introductions;
  readonly #directSlots = new HandshakeSlots();
  /** For the clients of fronts. They are separate, so that invented clients cannot lock out hosts that connect directly. */
  readonly #forwardedSlots = new HandshakeSlots();
  readonly #rollCall = new RollCall();
  /** Accepted, and not yet authenticated; with the limit and the source that count it. */
  readonly #halfOpen = new Map<ConnectionId, { readonly limit: HandshakeLimit; readonly host: string }>();
  readonly #fronts = new Fronts();
  #lastId: ConnectionId = -1;
  #ownAddresses: readonly string[] = [];
  readonly clock: WallClock = new WallClock();
  /** A lower bound of the earliest deadline. Most are extended before they pass, so the exact one is computed lazily. */
  #earliest: Millis = never;

  constructor(deps: NeighbourDeps) {
    this.#deps = deps;
    this.#listener = deps.listener;
    this.#introductions = new Introductions({
      admission: deps.admission,
      run: (now, connection, events) => this.#run(now, connection, events),
      ownAddress: () => this.#ownAddresses[0],
      whyRefuse: (connection) => this.#listener.whyRefuse(connection),
      admitted: (now, connection) => this.#admitted(now, connection),
    });
    this.#duplicates = new DuplicateConnections({
      run: (now, connection, events) => this.#run(now, connection, events),
      accept: (now, connection) => this.#accept(now, connection),
      twinsFound: (peer, addresses) => this.#listener.twinsFound(peer, addresses),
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

  /** Connections that are, or may become, neighbours. */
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

  readonly #slowestMs = (): Millis => {
    let most = 0;
    for (const { expectedRttMs } of this.#active.values()) most = Math.max(most, expectedRttMs);
    return Math.round(most);
  };

  /** How many peers other than `peer` have a connection that we accepted. */
  acceptedPeersBut(peer: PeerKey): number {
    const peers = new Set<PeerKey>();
    for (const { remote, weAccepted } of this.#connections.values()) if (remote && weAccepted) peers.add(remote.key);
    peers.delete(peer);
    return peers.size;
  }

  /** A member was connected at this address, so its handshakes do not compete with those of strangers. */
  expectMemberAt(host: string): void {
    this.#directSlots.addMember(host);
  }

  accepted(now: Millis, id: ConnectionId, remote: Endpoint, local: Endpoint): void {
    if (!this.#admit(now, id, this.#directSlots, remote.host)) {
      this.#listener.output({ kind: "close", connection: id });
      return;
    }
    const connection = this.#add(now, id, false, remote);
    connection.opened(now, local);
    this.#wakeBy(connection.wakeAt());
  }

  dial(now: Millis, endpoint: DialTarget, dialMs: Millis): ConnectionId {
    const id = this.#newId();
    this.#wakeBy(this.#add(now, id, true, endpoint, { dialMs }).wakeAt());
    this.#listener.output({ kind: "dial", connection: id, endpoint });
    return id;
  }

  /** A connection in the datapath's session with a member, so the limits for strangers do not apply. */
  openedByDatagrams(now: Millis, sessionPeer: PeerKey, remote: Endpoint, outbound: boolean): ConnectionId {
    const connection = this.#add(now, this.#newId(), outbound, remote, { sessionPeer });
    connection.opened(now);
    this.#wakeBy(connection.wakeAt());
    return connection.id;
  }

  dialed(now: Millis, id: ConnectionId, remote: Endpoint, local: Endpoint): void {
    const connection = this.#connections.get(id);
    if (connection?.state !== "connecting") return;
    connection.remoteEndpoint = remote;
    connection.opened(now, local);
  }

  /** A front named its client. The handshake counts against that client from now on, and no longer against the front. */
  forwarded(now: Millis, id: ConnectionId, client: string | undefined): void {
    const connection = this.#connections.get(id);
    const counted = this.#halfOpen.get(id);
    if (!connection || !counted) return;
    const front = connection.remoteEndpoint.host;
    const isBelieved = client !== undefined && this.#fronts.has(front, connection.localEndpoint?.host);
    connection.forwardedFor = isBelieved ? client : front;
    if (!isBelieved) return;
    this.#finishHalfOpen(connection);
    counted.limit.refund(front);
    if (!this.#admit(now, id, this.#forwardedSlots, client)) this.drop(now, connection, "lost");
  }

  secured(now: Millis, id: ConnectionId, channel: SecureChannel): void {
    const connection = this.#connections.get(id);
    if (connection) this.#run(now, connection, connection.secured(channel));
  }

  received(now: Millis, id: ConnectionId, bytes: Uint8Array): void {
    const connection = this.#connections.get(id);
    if (!connection) return;
    this.#run(now, connection, connection.received(now, bytes));
    this.#wakeBy(connection.wakeAt());
  }

  /** The socket closed, or could not be opened. */
  closed(now: Millis, id: ConnectionId, reason: string, code?: TunnelCode): void {
    const connection = this.#connections.get(id);
    if (connection) this.#run(now, connection, connection.socketClosed(reason, code));
  }

  /** Returns the neighbour whose connection it is. */
  backlog(now: Millis, id: ConnectionId, bytes: number): PeerKey | undefined {
    const connection = this.#connections.get(id);
    if (!connection) return undefined;
    connection.backlog(now, bytes);
    this.#wakeBy(connection.wakeAt());
    return connection.state === "active" ? connection.remote?.key : undefined;
  }

  /** False when the peer is not a neighbour, or when its connection is too busy for datagrams. */
  send(now: Millis, peer: PeerKey, kind: "gossip" | "datagrams", bytes: Uint8Array): boolean {
    const connection = this.#active.get(peer);
    if (!connection) return false;
    const events = kind === "gossip" ? [connection.send({ kind, bytes })] : connection.sendDatagrams(now, bytes);
    this.#run(now, connection, events);
    connection.messageSent(now);
    this.#wakeBy(connection.wakeAt());
    return events.length > 0;
  }

  /** Ends the connection to the peer within seconds unless the peer answers. */
  check(now: Millis, peer: PeerKey): void {
    const connection = this.#active.get(peer);
    connection?.check(now);
    this.#wakeBy(connection?.wakeAt() ?? never);
  }

  /** A host may be dead. Starts a roll call, unless there were too many. */
  suspect(now: Millis, suspicion: Suspicion): void {
    if (this.#rollCall.hasBudgetFor(now, suspicion)) this.#callRoll(now);
  }

  /** Starts a roll call, or passes on the one that came over `from`. */
  #callRoll(now: Millis, hops = rollCallHopsMax, from?: Connection): void {
    if (!this.#rollCall.begin(now)) return;
    this.#listener.count("roll-call");
    this.#wakeBy(this.#rollCall.wakeAt());
    for (const connection of this.#active.values()) {
      if (connection === from) continue;
      this.#run(now, connection, [connection.callRoll(now, Math.min(hops, rollCallHopsMax))]);
      this.#wakeBy(connection.wakeAt());
    }
  }

  ping(now: Millis, connection: Connection): void {
    if (connection.state === "active") this.#run(now, connection, [connection.ping(now)]);
  }

  drop(now: Millis, connection: Connection, code: EndCode, proof?: Uint8Array): void {
    this.#run(now, connection, connection.close(code, undefined, { record: proof }));
  }

  /** Members changed, so a peer that waits for its admission may have it now. */
  judgeWaiting(now: Millis): void {
    for (const connection of Array.from(this.#connections.values()))
      if (connection.waitsUntil !== never) this.#introductions.judge(now, connection);
  }

  /** Sends our addresses to all neighbours if they changed. */
  sendAddresses(now: Millis, addresses: readonly string[]): void {
    if (addresses.join() === this.#ownAddresses.join()) return;
    this.#ownAddresses = addresses;
    for (const one of this.#active.values()) this.#run(now, one, one.sendAddresses(addresses));
  }

  sendNeed(now: Millis, connection: Connection, need: Need): void {
    this.#run(now, connection, [connection.sendNeed(need)]);
  }

  /** `record` goes only to members. */
  closeAll(now: Millis, code: EndCode, message?: string, record?: Uint8Array): void {
    for (const connection of Array.from(this.#connections.values()))
      this.#run(now, connection, connection.close(code, message, connection.isAdmitted ? { record } : {}));
  }

  wake(now: Millis): void {
    if (now < this.#earliest) return;
    if (this.#rollCall.wake(now)) for (const connection of this.#active.values()) connection.check(now);
    for (const connection of Array.from(this.#connections.values()))
      if (connection.wakeAt() <= now) this.#run(now, connection, connection.wake(now));
    this.#duplicates.wake(now);
    this.#earliest = Math.min(this.#duplicates.wakeAt(), this.#rollCall.wakeAt());
    for (const connection of this.#connections.values()) this.#wakeBy(connection.wakeAt());
  }

  /** Called after every input. */
  wakeAt(): Millis {
    return this.#earliest;
  }

  #wakeBy(deadline: Millis): void {
    this.#earliest = Math.min(this.#earliest, deadline);
  }

  /** Our own wake-up was late by this much. */
  extendDeadlines(byMs: number): void {
    for (const connection of this.#connections.values()) {
      connection.extendDeadline(byMs);
      this.#wakeBy(connection.wakeAt());
    }
    this.#duplicates.extendDeadlines(byMs);
  }

  #admit(now: Millis, id: ConnectionId, slots: HandshakeSlots, host: string): boolean {
    const limit = slots.limitFor(host);
    const admitted = limit.admit(now, host);
    if (admitted === "admitted") this.#halfOpen.set(id, { limit, host });
    else this.#listener.count(`admission ${admitted}`);
    return admitted === "admitted";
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
    { dialMs = 0, sessionPeer }: { readonly dialMs?: Millis; readonly sessionPeer?: PeerKey } = {},
  ): Connection {
    const ownNonce = this.#deps.random.bytes(8);
    const { crypto, secrets, launch } = this.#deps;
    const deps = { crypto, secrets, launchProof: () => launch.proof(), clock: this.clock, slowestMs: this.#slowestMs };
    const connection = new Connection(deps, { id, outbound, remote, ownNonce, dialMs, sessionPeer }, now);
    this.#connections.set(id, connection);
    return connection;
  }

  #run(now: Millis, connection: Connection, events: Iterable<ConnectionEvent>): void {
    for (const event of events) this.#event(now, connection, event);
  }

  #event(now: Millis, connection: Connection, event: ConnectionEvent): void {
    const peer = connection.remote?.key;
    switch (event.kind) {
      case "write":
        this.#listener.output({ kind: "write", connection: connection.id, bytes: event.bytes });
        return;
      case "proved":
        this.#listener.proved(connection, event.peer);
        this.#introductions.proved(now, connection, event.peer, event.helloFollows);
        return;
      case "hello":
        this.#listener.introduced(connection);
        this.#introductions.judge(now, connection);
        return;
      case "waited":
        this.#introductions.judge(now, connection);
        return;
      case "remote-accepted":
        if (connection.weAccepted) this.#activate(now, connection);
        else this.#duplicates.remoteAccepted(now, connection);
        return;
      case "gossip":
        if (connection.state === "active" && peer !== undefined)
          this.#listener.output({ kind: "received", from: peer, bytes: event.bytes });
        return;
      case "datagrams":
        if (connection.state === "active" && peer !== undefined)
          this.#listener.output({ kind: "tcp-fallback", peer, datagrams: event.bytes });
        return;
      case "fence":
        if (connection.isAdmitted && this.#deps.launch.acceptTwin(event.twin))
          this.#listener.fenced([event.firstAddress, event.secondAddress]);
        else this.#listener.count("fence-without-proof");
        return;
      case "need":
        if (peer !== undefined) this.#listener.needChanged();
        return;
      case "addresses":
        if (peer !== undefined) this.#listener.endpointsChanged(peer, connection.endpoints);
        return;
      case "pong":
        this.#duplicates.ponged(now, connection, event.number, event.launch);
        return;
      case "overdue":
        if (peer !== undefined) this.#listener.output({ kind: "neighbour-overdue", peer });
        this.suspect(now, "overdue");
        return;
      case "roll-call":
        if (connection.state === "active") this.#callRoll(now, event.hops, connection);
        return;
      case "skipped":
        this.#listener.count("newer-message-skipped");
        return;
      case "ended":
        this.#ended(now, connection, event.end);
    }
  }

  #admitted(now: Millis, connection: Connection): void {
    this.#finishHalfOpen(connection);
    this.#duplicates.authenticated(now, connection, this.#othersOf(connection));
    this.#wakeBy(this.#duplicates.wakeAt());
  }

  #accept(now: Millis, connection: Connection): void {
    this.#run(now, connection, [connection.accept()]);
    if (connection.remoteAccepted) this.#activate(now, connection);
  }

  #activate(now: Millis, connection: Connection): void {
    const peer = connection.remote?.key;
    if (peer === undefined || connection.state !== "authenticated") return;
    connection.becomeActive(now);
    this.expectMemberAt(connection.remoteEndpoint.host);
    if (connection.forwardedFor !== undefined) {
      this.#fronts.add(connection.remoteEndpoint.host);
      this.#forwardedSlots.addMember(connection.forwardedFor);
    }
    const before = this.#active.get(peer);
    this.#active.set(peer, connection);
    this.#duplicates.activated(peer);
    this.#wakeBy(connection.wakeAt());
    const restarted = before !== undefined && !sameLaunch(before, connection);
    for (const other of this.#othersOf(connection))
      if (!sameLaunch(other, connection) || compareDuplicates(other, connection) > 0)
        this.#run(now, other, other.close("duplicate-connection"));
    this.#listener.up(connection, peer, restarted);
    this.#run(now, connection, connection.sendAddresses(this.#ownAddresses));
  }

  #ended(now: Millis, connection: Connection, end: ConnectionEnd): void {
    this.#connections.delete(connection.id);
    this.#finishHalfOpen(connection);
    this.#listener.output({ kind: "close", connection: connection.id });
    this.#listener.ended(connection, end);
    const peer = connection.remote?.key;
    if (peer === undefined) return;
    if (this.#active.get(peer) === connection) {
      this.#active.delete(peer);
      this.#listener.down(connection, peer, end);
      if (end.code === "timeout" && !end.byRemote && connection.heardAt >= this.#rollCall.begunAt) this.#callRoll(now);
    }
    this.#duplicates.ended(now, connection);
  }

  #finishHalfOpen(connection: Connection): void {
    const counted = this.#halfOpen.get(connection.id);
    counted?.limit.finished(counted.host);
    this.#halfOpen.delete(connection.id);
  }

  /** Further admitted connections of the same key. */
  #othersOf(connection: Connection): readonly Connection[] {
    return [...this.#connections.values()].filter(
      (other) => other !== connection && other.remote?.key === connection.remote?.key && other.isAdmitted,
    );
  }
}
