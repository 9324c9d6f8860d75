/**
 * The table of control connections. A peer is a neighbour while one of its connections is active, which takes three steps:
 * it is authenticated, the mesh does not refuse the peer, and it is not a duplicate (duplicate-connections.ts).
 *
 * Bounds: handshake-limit.ts limits unauthenticated connections, the connection limit neighbours, and the shell sockets.
 */
import type { Endpoint } from "../../base/address.ts";
import { type DialTarget, isTunnel } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Random } from "../../base/random.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { RefusalCode } from "../../crypto/refusal.ts";
import type { ConnectionId, MeshOutput, TunnelCode } from "../mesh-types.ts";
import type { Need } from "../wire.ts";
import {
  Connection,
  type ConnectionEnd,
  type ConnectionEvent,
  type ConnectionLimits,
  type EndCode,
} from "./connection.ts";
import { compareNonces, DuplicateConnections, sameLaunch } from "./duplicate-connections.ts";
import { Fronts, readProxyLine } from "./fronts.ts";
import type { HandshakeLimit } from "./handshake-limit.ts";
import type { PeerAdmission } from "./peer-admission.ts";
import { RollCall, rollCallHopsMax, type Suspicion } from "./roll-call.ts";
import { WallClock } from "./wall-clock.ts";

/** Limits how long a neighbour that lies can make this host wait. */
const roundTripMsMax: Millis = 15_000;

export interface NeighbourDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly handshakeLimit: HandshakeLimit;
  /** For the clients of fronts. It is separate, so that invented clients cannot lock out hosts that connect directly. */
  readonly forwardedLimit: HandshakeLimit;
  readonly admission: Pick<PeerAdmission, "handshake" | "bootNonces">;
  readonly listener: NeighbourListener;
}

export interface NeighbourListener {
  /** For the shell, gossip or the datapath; nothing in the mesh depends on it. */
  output(output: MeshOutput): void;
  count(what: string): void;
  /** Why an authenticated peer may not become a neighbour. */
  whyRefuse(connection: Connection): Refusal | undefined;
  authenticated(connection: Connection, peer: PeerKey): void;
  /** `restarted`: the peer was a neighbour until now, in its earlier launch. */
  up(connection: Connection, peer: PeerKey, restarted: boolean): void;
  down(peer: PeerKey, end: ConnectionEnd): void;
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

export interface Refusal {
  readonly code: RefusalCode;
  /** In place of the usual text of the code. */
  readonly message?: string | undefined;
  /** Where the peer may try instead. */
  readonly alternatives?: readonly string[];
  /** Signed records that prove the reason. */
  readonly proof?: Uint8Array;
}

export class Neighbours {
  readonly #deps: NeighbourDeps;
  readonly #listener: NeighbourListener;
  readonly #limits: ConnectionLimits;
  readonly #connections = new Map<ConnectionId, Connection>();
  readonly #active = new Map<PeerKey, Connection>();
  readonly #duplicates: DuplicateConnections;
  readonly #rollCall = new RollCall();
  /** Accepted, and not yet authenticated; with the limit and the source that count it. */
  readonly #halfOpen = new Map<ConnectionId, { readonly limit: HandshakeLimit; readonly host: string }>();
  readonly #fronts = new Fronts();
  #nextDial: ConnectionId = 1;
  #ownAddresses: readonly string[] = [];
  readonly clock: WallClock = new WallClock();
  /** A lower bound of the earliest deadline. Most are extended before they pass, so the exact one is computed lazily. */
  #earliest: Millis = never;

  constructor(deps: NeighbourDeps, limits: ConnectionLimits) {
    this.#deps = deps;
    this.#listener = deps.listener;
    this.#limits = limits;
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

  accepted(now: Millis, id: ConnectionId, remote: Endpoint, local: Endpoint): void {
    if (!this.#admit(now, id, this.#deps.handshakeLimit, remote.host)) {
      this.#listener.output({ kind: "close", connection: id });
      return;
    }
    const connection = this.#add(now, id, false, remote);
    this.#run(now, connection, connection.opened(now, local));
    this.#mind(connection.wakeAt());
  }

  /** `secret`: see `Destination`. */
  dial(now: Millis, endpoint: DialTarget, secret: number, dialMs: Millis): ConnectionId {
    const id = this.#nextDial;
    this.#nextDial += 2;
    this.#mind(this.#add(now, id, true, endpoint, secret, dialMs).wakeAt());
    this.#listener.output({ kind: "dial", connection: id, endpoint });
    return id;
  }

  dialed(now: Millis, id: ConnectionId, remote: Endpoint, local: Endpoint): void {
    const connection = this.#connections.get(id);
    if (connection?.state !== "connecting") return;
    connection.remoteEndpoint = remote;
    this.#run(now, connection, connection.opened(now, local));
  }

  received(now: Millis, id: ConnectionId, bytes: Uint8Array): void {
    const connection = this.#connections.get(id);
    if (!connection) return;
    const isFirst = !connection.outbound && connection.bytesIn === 0 && connection.forwardedFor === undefined;
    const line = isFirst ? readProxyLine(bytes) : undefined;
    if (line) this.#forwarded(now, connection, line.client);
    this.#run(now, connection, connection.received(now, line?.rest ?? bytes));
    this.#mind(connection.wakeAt());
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
    this.#mind(connection.wakeAt());
    return connection.state === "active" ? connection.remote?.key : undefined;
  }

  /** False when the peer is not a neighbour, or when its connection is too busy for records. */
  send(now: Millis, peer: PeerKey, kind: "gossip" | "records", bytes: Uint8Array): boolean {
    const connection = this.#active.get(peer);
    if (!connection) return false;
    const events = kind === "gossip" ? [connection.send({ kind, bytes })] : connection.sendRecords(now, bytes);
    this.#run(now, connection, events);
    connection.messageSent(now);
    this.#mind(connection.wakeAt());
    return events.length > 0;
  }

  /** Ends the connection to the peer within seconds unless the peer answers. */
  check(now: Millis, peer: PeerKey): void {
    const connection = this.#active.get(peer);
    connection?.check(now);
    this.#mind(connection?.wakeAt() ?? never);
  }

  /** A host may be dead. Starts a roll call, unless there were too many. */
  suspect(now: Millis, suspicion: Suspicion): void {
    if (this.#rollCall.hasBudgetFor(now, suspicion)) this.#callRoll(now);
  }

  /** Starts a roll call, or passes on the one that came over `from`. */
  #callRoll(now: Millis, hops = rollCallHopsMax, from?: Connection): void {
    if (!this.#rollCall.begin(now)) return;
    this.#listener.count("roll-call");
    this.#mind(this.#rollCall.wakeAt());
    for (const connection of this.#active.values()) {
      if (connection === from) continue;
      this.#run(now, connection, [connection.callRoll(now, Math.min(hops, rollCallHopsMax))]);
      this.#mind(connection.wakeAt());
    }
  }

  ping(now: Millis, connection: Connection): void {
    if (connection.state === "active") this.#run(now, connection, [connection.ping(now)]);
  }

  drop(now: Millis, connection: Connection, code: EndCode, proof?: Uint8Array): void {
    this.#run(now, connection, connection.close(code, undefined, proof));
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

  closeAll(now: Millis, code: EndCode, message?: string, record?: Uint8Array): void {
    for (const connection of Array.from(this.#connections.values()))
      this.#run(now, connection, connection.close(code, message, record));
  }

  wake(now: Millis): void {
    if (now < this.#earliest) return;
    if (this.#rollCall.wake(now)) for (const connection of this.#active.values()) connection.check(now);
    for (const connection of Array.from(this.#connections.values()))
      if (connection.wakeAt() <= now) this.#run(now, connection, connection.wake(now));
    this.#duplicates.wake(now);
    this.#earliest = Math.min(this.#duplicates.wakeAt(), this.#rollCall.wakeAt());
    for (const connection of this.#connections.values()) this.#mind(connection.wakeAt());
  }

  /** Called after every input. */
  wakeAt(): Millis {
    return this.#earliest;
  }

  #mind(deadline: Millis): void {
    this.#earliest = Math.min(this.#earliest, deadline);
  }

  /** Our own wake-up was late by this much. */
  extendDeadlines(byMs: number): void {
    for (const connection of this.#connections.values()) connection.extendDeadline(byMs);
    this.#duplicates.extendDeadlines(byMs);
  }

  #admit(now: Millis, id: ConnectionId, limit: HandshakeLimit, host: string): boolean {
    const admitted = limit.admit(now, host);
    if (admitted === "admitted") this.#halfOpen.set(id, { limit, host });
    else this.#listener.count(`admission ${admitted}`);
    return admitted === "admitted";
  }

  /** Counts the handshake against the front's client, and no longer against the front. */
  #forwarded(now: Millis, connection: Connection, client: string | undefined): void {
    const front = connection.remoteEndpoint.host;
    const isBelieved = client !== undefined && this.#fronts.has(front, connection.localEndpoint?.host);
    connection.forwardedFor = isBelieved ? client : front;
    if (!isBelieved) return;
    this.#finishHalfOpen(connection);
    this.#deps.handshakeLimit.refund(front);
    if (!this.#admit(now, connection.id, this.#deps.forwardedLimit, client)) this.drop(now, connection, "lost");
  }

  #add(now: Millis, id: ConnectionId, outbound: boolean, remote: DialTarget, secret = 0, dialMs = 0): Connection {
    const ownNonce = this.#deps.random.bytes(8);
    const [address] = this.#ownAddresses;
    const facts = {
      connectionNonce: ownNonce,
      ...(isTunnel(remote) && { tunnelled: true }),
      ...(address && { address }),
    };
    const handshake = this.#deps.admission.handshake(outbound, facts, secret);
    const deps = { crypto: this.#deps.crypto, handshake, clock: this.clock, slowestMs: this.#slowestMs };
    const connection = new Connection(deps, { id, outbound, remote, ownNonce, dialMs }, this.#limits, now);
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
      case "authenticated":
        this.#authenticated(now, connection, event.remote.key);
        return;
      case "remote-accepted":
        if (connection.weAccepted) this.#activate(now, connection);
        else this.#duplicates.remoteAccepted(now, connection);
        return;
      case "gossip":
        if (connection.state === "active" && peer !== undefined)
          this.#listener.output({ kind: "received", from: peer, bytes: event.bytes });
        return;
      case "records":
        if (connection.state === "active" && peer !== undefined)
          this.#listener.output({ kind: "tcp-fallback", peer, records: event.bytes });
        return;
      case "fence":
        if (this.#deps.admission.bootNonces.provesTwin(event.twin))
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
        this.#duplicates.ponged(now, connection, event.number);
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

  #authenticated(now: Millis, connection: Connection, peer: PeerKey): void {
    this.#finishHalfOpen(connection);
    this.#listener.authenticated(connection, peer);
    const refusal = this.#listener.whyRefuse(connection);
    if (refusal) {
      this.#run(now, connection, connection.close(refusal.code, refusal.message, refusal.proof, refusal.alternatives));
      return;
    }
    this.#duplicates.authenticated(now, connection, this.#othersOf(connection));
    this.#mind(this.#duplicates.wakeAt());
  }

  #accept(now: Millis, connection: Connection): void {
    this.#run(now, connection, [connection.accept()]);
    if (connection.remoteAccepted) this.#activate(now, connection);
  }

  #activate(now: Millis, connection: Connection): void {
    const peer = connection.remote?.key;
    if (peer === undefined || connection.state !== "authenticated") return;
    connection.becomeActive(now);
    if (connection.forwardedFor !== undefined) this.#fronts.add(connection.remoteEndpoint.host);
    const before = this.#active.get(peer);
    this.#active.set(peer, connection);
    this.#duplicates.activated(peer);
    this.#mind(connection.wakeAt());
    const restarted = before !== undefined && !sameLaunch(before, connection);
    for (const other of this.#othersOf(connection))
      if (!sameLaunch(other, connection) || compareNonces(other, connection) > 0)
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
      this.#listener.down(peer, end);
      if (end.code === "timeout" && !end.byRemote && connection.heardAt >= this.#rollCall.begunAt) this.#callRoll(now);
    }
    this.#duplicates.ended(now, connection);
  }

  #finishHalfOpen(connection: Connection): void {
    const counted = this.#halfOpen.get(connection.id);
    counted?.limit.finished(counted.host);
    this.#halfOpen.delete(connection.id);
  }

  /** Further open connections that proved the same key. */
  #othersOf(connection: Connection): readonly Connection[] {
    return [...this.#connections.values()].filter(
      (other) => other !== connection && other.remote?.key === connection.remote?.key && other.state !== "ended",
    );
  }
}
