/**
 * The mesh of one router, as a state machine without I/O: control connections, topology and routes.
 *
 * It composes `Neighbours` (connections), `ConnectionMaker` (which peers to dial), `KnownMesh` (the topology, routes
 * and view), `ConnectionLimit` (which connections to keep) and `ReachabilityCheck`; and for connections over datagrams,
 * `DatagramDialer` and `DatagramTransport`. Each input goes to one of these parts. Then all work that is due runs:
 * heartbeats and deadlines, the publication of our record, the computation of routes, and dials.
 */

import { type Endpoint, formatEndpoint, parseHostPort } from "../base/address.ts";
import { assert, unreachable } from "../base/assert.ts";
import { toHex } from "../base/bytes.ts";
import { parseTarget } from "../base/dial-target.ts";
import type { PeerKey } from "../base/host-id.ts";
import { pushAll } from "../base/lists.ts";
import { event, type Machine } from "../base/machine.ts";
import { type Millis, never } from "../base/time.ts";
import type { ChannelState } from "../gossip/gossip-types.ts";
import { type Connection, type ConnectionEnd, dummyAddress } from "./connections/connection.ts";
import { ConnectionLimit } from "./connections/connection-limit.ts";
import { ConnectionMaker } from "./connections/connection-maker.ts";
import { DatagramDialer } from "./connections/datagram-dialer.ts";
import { DatagramTransport } from "./connections/datagram-transport.ts";
import { dialLimitMs, isPeerFull, rankOf } from "./connections/destination.ts";
import { FailedConnections, isUneventful } from "./connections/failed-connections.ts";
import { OwnLaunch } from "./connections/launch-proof.ts";
import { type NeighbourDeps, Neighbours } from "./connections/neighbours.ts";
import { type AdmissionRefusal, PeerAdmission } from "./connections/peer-admission.ts";
import { ReachabilityCheck } from "./connections/reachability-check.ts";
import { stalenessAfter } from "./connections/stale-neighbours.ts";
import { StoredTargets } from "./connections/stored-targets.ts";
import { Fence } from "./fence.ts";
import { KnownMesh } from "./known-mesh.ts";
import { connectionStatuses } from "./mesh-status.ts";
import type {
  MeshDeps,
  MeshInput,
  MeshOptions,
  MeshOutput,
  MeshStatus,
  TcpNeighbour,
  TopologyView,
} from "./mesh-types.ts";
import { throughMapping } from "./peer-endpoints.ts";
import { Starvation, stalledMs } from "./starvation.ts";
import { alternativesMax, gossipBytesMax } from "./wire.ts";

export class Mesh implements Machine<MeshInput, MeshOutput, MeshStatus> {
  readonly #deps: MeshDeps;
  readonly #options: MeshOptions;
  readonly #admission: PeerAdmission;
  readonly #neighbours: Neighbours;
  readonly #known: KnownMesh;
  readonly #launch: OwnLaunch;
  readonly #maker: ConnectionMaker;
  readonly #targets: StoredTargets;
  readonly #limit: ConnectionLimit;
  readonly #reachability: ReachabilityCheck;
  readonly #datagramDialer: DatagramDialer;
  readonly #datagrams: DatagramTransport;
  readonly #counters = new Map<string, number>();
  readonly #failures = new FailedConnections();
  readonly #fence = new Fence();
  readonly #starvation: Starvation;
  #outputs: MeshOutput[] = [];
  #lifetime: "new" | "running" | "stopped" = "new";
  #wakeAt: Millis = 0;
  /**
   * The cached wake-up times of the topology and of the dials; undefined when they must be computed again.
   * They are cached because most bytes from neighbours change neither.
   */
  #knownWakeAt: Millis | undefined;
  #makerWakeAt: Millis | undefined;
  #now: Millis = 0;

  constructor(deps: MeshDeps, options: MeshOptions) {
    assert(options.bootNonce.length === 8, "the boot nonce has 8 bytes");
    this.#deps = deps;
    this.#options = options;
    this.#starvation = new Starvation(deps.cpuWaitMs);
    this.#admission = new PeerAdmission(deps, options, () => this.#known.reachableRecords());
    this.#neighbours = new Neighbours(this.#neighbourDeps());
    this.#known = this.#makeKnownMesh();
    this.#launch = new OwnLaunch(deps.crypto, this.#known.own, options);
    this.#maker = new ConnectionMaker(
      { random: deps.random, known: this.#known },
      { ...options, self: options.identity.key, defaultPort: options.port },
    );
    this.#targets = new StoredTargets(deps, this.#maker, options.port);
    this.#limit = new ConnectionLimit(
      { neighbours: this.#neighbours, maker: this.#maker, known: this.#known },
      { self: options.identity.key, connectionLimit: options.connectionLimit, discovery: options.discovery },
    );
    this.#reachability = new ReachabilityCheck(this.#neighbours.active, (peer, seen) =>
      throughMapping(seen, this.#known.mapped.get(peer)),
    );
    this.#datagrams = new DatagramTransport({
      crypto: deps.crypto,
      random: deps.random,
      self: options.identity.key,
      send: (to, bytes) => void this.#outputs.push({ kind: "segment", to, bytes }),
      report: (input) => this.#neighbours.reported(this.#now, input),
    });
    this.#datagramDialer = new DatagramDialer({
      self: options.identity.key,
      random: deps.random,
      connectionLimit: options.connectionLimit,
      neighbours: this.#neighbours,
      known: this.#known,
      open: (peer) => {
        const endpoint = this.#endpointOr(this.#known.answering.get(peer));
        this.#datagrams.open(this.#neighbours.openedByDatagrams(this.#now, peer, endpoint, true), peer);
      },
    });
  }

  /** The state of gossip's channel `topology`. */
  get channelState(): ChannelState {
    return this.#known.topology;
  }

  /** The latest snapshot of the topology. Each change is also emitted as a `topology-changed` output. */
  get view(): TopologyView {
    return this.#known.view;
  }

  /** Returns a neighbour's wall clock minus ours, or undefined if that is unknown. */
  clockAheadMs(peer: PeerKey): number | undefined {
    return this.#neighbours.active.get(peer)?.clockAheadMs;
  }

  /** An estimate of the time for an answer from any host. Protocols add it to their time limits. */
  roundTripMs(): Millis {
    return this.#neighbours.roundTripMs;
  }

  /** Each target, with the host that answered there since the launch. */
  targets(): ReadonlyMap<string, PeerKey | undefined> {
    return new Map(
      this.#maker.destinations.flatMap(({ target, peer }) => (target === undefined ? [] : [[target, peer]])),
    );
  }

  /** Describes the neighbours whose control connection runs over TCP. Cost: O(neighbours). */
  tcpNeighbours(): readonly TcpNeighbour[] {
    return [...this.#neighbours.active]
      .filter(([, { isTcp }]) => isTcp)
      .map(([peer, connection]) => ({
        peer,
        outbound: connection.outbound,
        remote: connection.remoteEndpoint,
        tunnel: connection.tunnel,
        target: this.#maker.destinationOf(connection.id)?.target,
        heardAt: connection.heartbeat.heardAt,
      }));
  }

  /**
   * Whether the target is an address or the name of a neighbour. That can be so even if dials to the target fail,
   * because the neighbour may have dialled us and be unable to accept connections.
   */
  isNeighbourAt(target: string): boolean {
    const wanted = parseTarget(target, this.#options.port);
    return [...this.#neighbours.active].some(
      ([peer, { endpoints }]) =>
        this.#deps.nameOf(peer).toLowerCase() === wanted?.host.toLowerCase() ||
        endpoints.some(({ host, port }) => host === wanted?.host && port === wanted.port),
    );
  }

  /** Whether the peer has withdrawn its record with `weave reset`. That is remembered for only a few minutes. */
  hasLeft(peer: PeerKey): boolean {
    return this.#known.topology.records.get(peer)?.withdrawn === true;
  }

  get isFenced(): boolean {
    return this.#fence.cause !== undefined;
  }

  isNeighbour(peer: PeerKey): boolean {
    return this.#neighbours.active.has(peer);
  }

  step(now: Millis, input: MeshInput): readonly MeshOutput[] {
    this.#now = now;
    this.#outputs = [];
    if (input.kind === "charge" || input.kind === "over-budget") {
      if (input.kind === "charge") this.#neighbours.budgets.charge(now, input.peer, input.cost);
      else this.#neighbours.budgets.noteDelayed(now, input.peer);
      return this.#outputs;
    }
    // A fast path for the most frequent inputs. They run no timers, and can at most schedule a liveness check.
    if (input.kind === "send" || input.kind === "tcp-fallback") {
      if (input.kind === "send") this.#send(input);
      else if (!this.#neighbours.sendDatagrams(now, input.to, input.datagrams)) this.#count("datagrams-dropped");
      this.#datagrams.flush(now);
      this.#wakeAt = Math.min(
        this.#wakeAt,
        Math.max(now, Math.min(this.#neighbours.wakeAt(), this.#datagrams.wakeAt())),
      );
      return this.#outputs;
    }
    if (this.#lifetime === "new") this.#start(now);
    else if (now >= this.#wakeAt) this.#allowForStarvation(now, now - this.#wakeAt);
    if (input.kind === "topology") this.#knownWakeAt = undefined;
    else if (input.kind !== "bytes" && input.kind !== "segment") this.#forgetWakeAts();
    if ("connection" in input) this.#socketReported(now, input);
    else this.#take(now, input);
    if (this.#earliestWake() <= now) this.#runTimers(now);
    this.#datagrams.flush(now);
    // A new deadline may lie in the past. It is raised to `now`, so that the next wake-up does not count as late.
    this.#wakeAt = Math.max(now, this.#earliestWake());
    return this.#outputs;
  }

  wakeAt(): Millis {
    return this.#wakeAt;
  }

  status(): MeshStatus {
    const { identity, port, connectionLimit } = this.#options;
    const { meshId } = this.#admission;
    return {
      id: identity.id,
      key: identity.key,
      port,
      connectionLimit,
      meshId: meshId.length > 0 ? toHex(meshId) : undefined,
      name: this.#deps.nameOf(identity.key),
      roundTripMs: this.roundTripMs(),
      sparse: this.#limit.isSparse,
      fenced: this.#fence.cause,
      refusedAs: this.#failures.refusedAs,
      targets: this.#targets.all,
      ejectedTargets: this.#targets.ejected,
      connections: [
        ...connectionStatuses(this.#now, this.#neighbours, this.#maker, this.view, (peer) =>
          this.#limit.isOptional(peer),
        ),
        ...this.#failures.refusals(this.#now),
        // Hide the targets of ejected hosts. An established connection is shown, because a dial that began before the
        // ejection may have reached a new host at that address.
      ].filter(
        ({ target, state }) => target === undefined || state === "established" || !this.#targets.ejected.has(target),
      ),
      overBudget: this.#neighbours.budgets
        .delayedHosts(this.#now)
        .filter((peer) => this.#deps.members.mayConnect(peer)),
      refusedRecords: this.#known.rejected.all(),
      otherMeshes: this.#failures.foreignMeshes(this.#now, meshId),
      peers: this.view.peers,
      counters: Object.fromEntries([...this.#counters, ["unknown-peer-dial-delayed", this.#maker.unknownPeersDelayed]]),
    };
  }

  #neighbourDeps(): NeighbourDeps {
    return {
      ...this.#deps,
      admission: this.#admission,
      launch: () => this.#launch,
      hosts: () => this.view.peers.size,
      output: (output) => this.#fromNeighbours(output),
      count: (what) => this.#count(what),
      whyRefuse: (connection) => this.#whyRefuse(connection),
      introduced: (connection) => this.#introduced(connection),
      proved: (connection, peer) => {
        this.#forgetWakeAts();
        this.#maker.authenticated(connection.id, peer);
        const target = this.#maker.destinationOf(connection.id)?.target;
        if (target !== undefined) pushAll(this.#outputs, this.#targets.answered(this.#now, target, peer));
      },
      up: (connection, peer, restarted) => this.#neighbourUp(connection, peer, restarted),
      down: (connection, peer, end) => this.#neighbourDown(connection, peer, end),
      ended: (connection, end) => this.#connectionEnded(connection, end),
      needChanged: () => {
        this.#forgetWakeAts();
        this.#limit.neighboursChanged(this.#now);
      },
      endpointsChanged: (peer, endpoints) => {
        this.#maker.metAt(peer, endpoints);
        pushAll(this.#outputs, this.#targets.announced(peer, endpoints));
      },
      twinsFound: (peer, addresses) => {
        this.#outputs.push(event("error", "twin-seen", { peer, addresses: addresses.join(" ") }));
        this.#count("twin-seen");
      },
      fenced: (addresses) => this.#twinSeen(addresses, "a neighbour saw both hosts"),
    };
  }

  #fromNeighbours(output: MeshOutput): void {
    if (output.kind === "neighbour-overdue") this.#datagramDialer.changed(this.#now);
    if (output.kind === "write" && this.#datagrams.has(output.connection))
      this.#datagrams.write(output.connection, output.bytes);
    else if (output.kind === "close" && this.#datagrams.has(output.connection))
      this.#datagrams.close(this.#now, output.connection);
    else this.#outputs.push(output);
  }

  #makeKnownMesh(): KnownMesh {
    const deps = {
      ...this.#deps,
      emit: (output: MeshOutput) => void this.#outputs.push(output),
      count: (what: string) => this.#count(what),
      fence: this.#fence,
      twinHeard: () => this.#twinSeen([], "the other host keeps overwriting this host's record"),
    };
    return new KnownMesh(deps, this.#options, this.#neighbours.active);
  }

  #start(now: Millis): void {
    this.#lifetime = "running";
    this.#known.start(now);
    // Handshakes from the addresses of our neighbours before the restart count against the members' limit, so that a
    // flood from strangers cannot block them. Links through tunnels are skipped: they do not parse as addresses.
    for (const peer of this.#known.own.linkedPeers) {
      const seen = parseHostPort(this.#known.own.remoteOf(peer) ?? "", this.#options.port);
      if (seen) this.#neighbours.expectMemberAt(peer, seen.host);
    }
    this.#targets.start(now, this.#options.targets, this.#options.tokenTargets ?? []);
  }

  #allowForStarvation(now: Millis, lateMs: Millis): void {
    const lostMs = this.#starvation.take(now, lateMs);
    if (lostMs > 0) this.#neighbours.extendDeadlines(lostMs);
    // After a stall, signs of a host with our identity may be unread. The fence must not lift yet.
    if (lateMs > stalledMs && this.#fence.wakeAt() <= now) this.#fence.renew(now);
  }

  #socketReported(now: Millis, input: Extract<MeshInput, { readonly connection: unknown }>): void {
    const { connection } = input;
    // The dials of the reachability check have negative numbers.
    if (connection < 0) {
      this.#reachability.ended(now, connection, input.kind === "dialed");
      if (input.kind === "dialed") this.#outputs.push({ kind: "close", connection });
    } else if (input.kind !== "accepted") this.#neighbours.reported(now, input);
    else if (this.#lifetime === "stopped") this.#outputs.push({ kind: "close", connection });
    else this.#neighbours.accepted(now, connection, input.remote, input.local);
  }

  #take(
    now: Millis,
    input: Exclude<MeshInput, { kind: "send" | "tcp-fallback" | "charge" | "over-budget" } | { connection: unknown }>,
  ): void {
    switch (input.kind) {
      case "wake":
        return;
      case "segment":
        this.#segmentReceived(now, input);
        return;
      case "resolved":
        this.#maker.resolved(now, input.target, input.endpoints);
        pushAll(this.#outputs, this.#targets.resolved(input.target, input.endpoints));
        return;
      case "connect":
        pushAll(this.#outputs, this.#targets.connect(now, input));
        return;
      case "forget":
        pushAll(this.#outputs, this.#targets.forget(input.targets));
        return;
      case "spare-addresses":
        this.#maker.useSpares(now, input.addresses);
        this.#known.useMapped(input.mapped);
        return;
      case "topology":
        this.#known.mergeDelta(now, input.source, input.payload);
        return;
      case "mesh-id":
        this.#admission.found(input.meshId, input.mode);
        return;
      case "members-changed":
        this.#dropStrangers();
        this.#known.reviewConfinements();
        this.#neighbours.reevaluateWaiting(now);
        return;
      case "own-addresses":
        this.#neighbours.sendAddresses(input.addresses);
        return;
      case "unix-time":
        this.#neighbours.unixOffsetMs = input.unixMs - now;
        return;
      case "datapath":
        this.#known.datapath(now, input.peer, input.alive ? this.#endpointOr(input.endpoint) : undefined);
        this.#datagramDialer.changed(now);
        if (!input.alive && this.#known.reaches(input.peer)) this.#neighbours.suspect(now, input.peer, "path-died");
        return;
      case "check":
        this.#neighbours.check(now, input.peer);
        return;
      case "redial":
        this.#maker.redial(now);
        return;
      case "stop":
        this.#stop(now, input.leave);
        return;
      default:
        unreachable(input);
    }
  }

  #segmentReceived(now: Millis, { peer, endpoint, bytes }: Extract<MeshInput, { kind: "segment" }>): void {
    if (this.#lifetime === "stopped") return;
    this.#datagrams.received(now, peer, bytes, () =>
      this.#neighbours.openedByDatagrams(now, peer, this.#endpointOr(endpoint), false),
    );
  }

  /**
   * Returns the endpoint that our datapath reported for a peer, or a dummy. The peer's datapath may answer before ours
   * has reported the endpoint.
   */
  #endpointOr(reported: Endpoint | undefined): Endpoint {
    return reported ?? { host: dummyAddress, port: this.#options.port };
  }

  #send({ to, bytes, isRepairable = false }: Extract<MeshInput, { kind: "send" }>): void {
    assert(bytes.length <= gossipBytesMax, "gossip sends no more than fits a frame");
    if (!this.#neighbours.sendGossip(this.#now, to, bytes, isRepairable)) this.#count("send-without-connection");
  }

  #stop(now: Millis, leave: boolean): void {
    if (this.#lifetime === "stopped") return;
    let record: Uint8Array | undefined;
    if (leave && this.#fence.cause === undefined) {
      this.#known.own.withdraw();
      record = this.#known.publishOwn(now);
    }
    this.#lifetime = "stopped";
    // The withdrawn record is sent only on authenticated connections, so only members get it.
    for (const connection of Array.from(this.#neighbours.connections))
      connection.close(now, "stopping", undefined, connection.isAdmitted ? { record } : {});
  }

  /** Passes the credentials of a peer that is not a member yet to the membership machine, which may admit the peer. */
  #introduced(connection: Connection): void {
    const { remote, hello } = connection;
    if (!remote || !hello || this.#admission.isOfOtherMesh(hello)) return;
    this.#admission.introduced(connection, hello);
    if (!this.#deps.members.mayConnect(remote.key)) this.#credentialsShown(connection, hello.credentials);
  }

  #whyRefuse(connection: Connection): AdmissionRefusal | undefined {
    const { remote, hello } = connection;
    assert(remote && hello, "the hello has arrived");
    if (this.#lifetime === "stopped") return { code: "stopping" };
    const refusal = this.#admission.whyRefuse(remote, hello);
    if (refusal?.code === "cloned-identity") {
      const ends = [connection.localEndpoint, connection.remoteEndpoint].filter((end) => end !== undefined);
      this.#twinSeen(ends.map(formatEndpoint), "the two hosts connected to each other");
    }
    if (refusal) return refusal;
    if (!this.#limit.isFullFor(connection, remote.key)) return undefined;
    return { code: "connection-limit", alternatives: this.#known.someEndpoints(alternativesMax, remote.key) };
  }

  #credentialsShown({ remote, hello }: Connection, credentials: Uint8Array | undefined): void {
    if (remote && credentials)
      this.#outputs.push({ kind: "credentials", peer: remote.key, name: hello?.name ?? "", credentials });
  }

  /** Disconnects and forgets hosts that are no longer members, and asks gossip for the records of any new members. */
  #dropStrangers(): void {
    const isMember = (peer: PeerKey) => this.#deps.members.mayConnect(peer);
    for (const connection of Array.from(this.#neighbours.connections)) {
      const refusal =
        connection.remote && connection.isAdmitted && this.#admission.refusalOfMembers(connection.remote.key);
      if (refusal) connection.close(this.#now, refusal.code, undefined, refusal);
    }
    this.#known.dropStrangers();
    this.#maker.dropStrangers(isMember);
    this.#targets.reconcile(this.#now);
    this.#outputs.push({ kind: "lacking" });
  }

  #neighbourUp(connection: Connection, peer: PeerKey, restarted: boolean): void {
    const { remoteEndpoint, forwardedFor, address, outbound } = connection;
    this.#forgetWakeAts();
    if (this.#neighbours.active.size === 1) this.#fence.renew(this.#now);
    if (restarted) this.#outputs.push({ kind: "neighbour-down", peer });
    this.#limit.neighboursChanged(this.#now);
    this.#known.neighbourUp(this.#now, peer, connection.link, outbound);
    this.#failures.connected(peer, [
      forwardedFor ?? remoteEndpoint.host,
      ...connection.endpoints.map(({ host }) => host),
    ]);
    this.#datagramDialer.changed(this.#now);
    if (connection.isTcp) {
      this.#maker.connected(this.#now, peer, connection.endpoints);
      pushAll(this.#outputs, this.#targets.announced(peer, connection.endpoints));
    } else {
      // The peer counts as disconnected so that TCP is still dialled: this connection over datagrams may have replaced
      // a dead TCP connection.
      this.#maker.disconnected(this.#now, peer, { code: "lost", message: "no response over TCP", byRemote: false });
    }
    this.#outputs.push({ kind: "neighbour-up", peer, endpoint: remoteEndpoint });
    const facts = { peer, name: this.#deps.nameOf(peer), address, outbound };
    this.#outputs.push(event("info", "connection-up", facts));
  }

  #neighbourDown({ activeSince }: Connection, peer: PeerKey, end: ConnectionEnd): void {
    this.#forgetWakeAts();
    const { stale, unconfirmed } = stalenessAfter(end, this.#now - activeSince, this.#known.answering.has(peer));
    this.#limit.neighboursChanged(this.#now);
    this.#known.neighbourDown(this.#now, peer, stale);
    if (stale && unconfirmed) this.#known.own.datapath(this.#now, peer, false);
    if (end.code === "stopping") this.#known.routerAway(this.#now, peer);
    this.#datagramDialer.changed(this.#now);
    if (end.record) this.#known.mergeRecord(this.#now, peer, end.record);
    this.#maker.disconnected(this.#now, peer, end);
    this.#outputs.push({ kind: "neighbour-down", peer });
    const facts = { peer, code: end.code, message: end.message, byRemote: end.byRemote, stale };
    this.#outputs.push(event("info", "connection-down", facts));
  }

  #connectionEnded(connection: Connection, end: ConnectionEnd): void {
    this.#forgetWakeAts();
    this.#maker.ended(this.#now, connection.id, end);
    if (connection.outbound) this.#limit.neighboursChanged(this.#now);
    if (connection.remote && isPeerFull(end)) this.#known.dropStaleLink(connection.remote.key);
    if (!isUneventful(end)) this.#count(`ended ${end.code}`);
    // A refusal may carry signed records. A host that returns with a token that is no longer valid learns only from
    // these records that it has left the mesh.
    const mayHaveProof = ["removed", "not-a-member", "invitation-invalid", "invitation-expired"].includes(end.code);
    const mayHaveChallenge = end.code === "admission-pending";
    if ((mayHaveProof || mayHaveChallenge) && end.byRemote) this.#credentialsShown(connection, end.record);
    // An unanswered connection over datagrams is not reported. The peer's router may be restarting, and the failing
    // TCP dials show that already.
    if (!connection.isTcp && !connection.remote) return;
    // A connection that one end has no room for is not missed while other hosts lead to the peer.
    if (connection.remote && isPeerFull(end) && this.#known.reaches(connection.remote.key)) return;
    const isNeighbour = connection.remote !== undefined && this.#neighbours.active.has(connection.remote.key);
    const refused = this.#failures.ended(this.#now, connection, end, isNeighbour);
    if (refused) this.#outputs.push(refused);
  }

  #twinSeen(addresses: readonly string[], reason: string): void {
    this.#forgetWakeAts();
    const wasFenced = this.#fence.cause !== undefined;
    this.#fence.raise(this.#now, { addresses, reason });
    if (wasFenced) return;
    this.#outputs.push({ kind: "fenced", addresses, reason });
    this.#outputs.push(event("error", "fenced", { addresses: addresses.join(" "), reason }));
  }

  #advanceFence(now: Millis): void {
    this.#forgetWakeAts();
    // A host that is cut off from its mesh would not notice another host with its identity, so it stays fenced.
    if (this.#neighbours.active.size === 0 && this.#known.others().size > 0) {
      this.#fence.renew(now);
      return;
    }
    this.#fence.advance(now, this.roundTripMs());
    if (this.#fence.cause) this.#known.own.probe();
    else this.#outputs.push({ kind: "fence-lifted" }, event("info", "fence-lifted"));
  }

  #runTimers(now: Millis): void {
    this.#neighbours.wake(now);
    if (this.#fence.wakeAt() <= now) this.#advanceFence(now);
    pushAll(this.#outputs, this.#reachability.wake(now));
    this.#datagramDialer.wake(now);
    // Skip the topology and the dials if only the connections' timers were due.
    if (Math.min(this.#knownWakeAt ?? now, this.#makerWakeAt ?? now) > now) return;
    this.#forgetWakeAts();
    const changed = this.#known.runTimers(now);
    if (changed) this.#datagramDialer.changed(now);
    this.#limit.wake(now, changed);
    for (const made of this.#maker.wake(now, this.#limit.room()))
      if (made.kind === "resolve") this.#outputs.push(made);
      else {
        const { destination, endpoint, isLearned } = made;
        const options = { dialMs: dialLimitMs(destination), rank: rankOf(destination, endpoint), isLearned };
        this.#maker.dialing(this.#neighbours.dial(now, endpoint, options), destination);
      }
  }

  #earliestWake(): Millis {
    if (this.#lifetime === "stopped") return never;
    this.#knownWakeAt ??= this.#known.wakeAt();
    this.#makerWakeAt ??= Math.min(this.#maker.wakeAt(), this.#limit.wakeAt());
    return Math.min(
      this.#neighbours.wakeAt(),
      this.#reachability.wakeAt(),
      this.#fence.wakeAt(),
      this.#datagramDialer.wakeAt(),
      this.#datagrams.wakeAt(),
      this.#knownWakeAt,
      this.#makerWakeAt,
    );
  }

  #forgetWakeAts(): void {
    this.#knownWakeAt = undefined;
    this.#makerWakeAt = undefined;
  }

  #count(what: string): void {
    this.#counters.set(what, (this.#counters.get(what) ?? 0) + 1);
  }
}
