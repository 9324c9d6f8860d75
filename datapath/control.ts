/**
 * The datapath's control machine, without I/O. It turns the overlay into the tables of the datapath process, keeps
 * sessions with peers, and reports which peers' datapath processes answer.
 *
 * - The process gets differences only. After a restart of the router, the process keeps the earlier router's tables
 *   until the topology has had time to become complete (tables.ts), and its sessions until a session of ours is
 *   confirmed (session.ts). So a restart of the router loses no frame.
 * - A neighbour is a peer with a control connection. With up to `eagerPeersMax` neighbours there is a session with
 *   each. Other peers get one when there are frames for them, and lose it after five minutes without traffic.
 *
 * Cost: O(peers) for a change of the overlay, and for one pass over all peers after other inputs. Handling a report of
 * the counters costs O(peers with a session).
 */
import { formatEndpoint } from "../base/address.ts";
import { fromHex, toHex } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import { pushAll } from "../base/lists.ts";
import { type EventOutput, event, type Machine } from "../base/machine.ts";
import { RecentMap } from "../base/maps.ts";
import { type Millis, never } from "../base/time.ts";
import { ControlPeer, eagerness, idlePathsAmong } from "./control-peer.ts";
import { controlStatus } from "./control-status.ts";
import type {
  DatapathDeps,
  DatapathInput,
  DatapathOptions,
  DatapathOutput,
  DatapathStatus,
  FlappingMac,
  Overlay,
  OverlayPeer,
} from "./datapath-types.ts";
import { FastPath } from "./fast-path.ts";
import type { FastPathInput } from "./fast-path-types.ts";
import { KeptPaths } from "./kept-paths.ts";
import { NatKeepalive } from "./nat-keepalive.ts";
import { ownershipMessage } from "./ownership-table.ts";
import type { FromProcess, PeerCounters, ToProcess } from "./process-messages.ts";
import { ProcessTables } from "./process-tables.ts";
import { hasOrdinaryLink, isMissing, Reunion } from "./reunion.ts";
import { SessionControl } from "./session-control.ts";
import type { HandshakeDeps } from "./session-handshake.ts";
import { tablesOf, withOwnShortIds } from "./tables.ts";

/** If the router wakes up later than its deadline by more than this, silent peers get extra time to answer. */
const lateMs: Millis = 200;
export const flappingMax = 32;
/** How long a MAC stays listed as flapping after a report. The datapath process repeats the report once a minute. */
const flappingForMs: Millis = 180_000;

type Message<Kind extends FromProcess["kind"]> = Extract<FromProcess, { readonly kind: Kind }>;

export class DatapathControl implements Machine<DatapathInput, DatapathOutput, DatapathStatus> {
  readonly #deps: DatapathDeps & HandshakeDeps;
  readonly #options: DatapathOptions;
  readonly #tables: ProcessTables;
  readonly #sessions: SessionControl;
  readonly #fastPath: FastPath;
  readonly #natKeepalive: NatKeepalive;
  readonly #reunion: Reunion;
  readonly #keptPaths = new KeptPaths();
  readonly #flapping = new RecentMap<string, FlappingMac>(flappingMax, flappingForMs);
  readonly #peers = new Map<PeerKey, ControlPeer>();
  readonly #peersByShortId = new Map<number, ControlPeer>();
  /**
   * The peers that were not idle at the last pass over all peers. Timers need to visit only these, which are few in a
   * large mesh. Undefined if an idle peer may have work now, so that the next pass must visit all peers.
   */
  #busy: ReadonlySet<ControlPeer> | undefined;
  /** Sessions that the datapath process has from an earlier router, with peers that are not in our overlay yet. */
  #orphans: Message<"state">["sessions"] = [];
  /** The overlay as derived from the topology, before the lost members that reunion.ts has found are added. */
  #shown: Overlay | undefined;
  #counters: Message<"counters"> | undefined;
  #countersAt: Millis = 0;
  /** The names of this host's interfaces, by their addresses. */
  #devices: ReadonlyMap<string, string> = new Map();
  #now: Millis = 0;
  /** Unix time minus monotonic time. */
  #unixOffsetMs = 0;
  /** When the peers' timers are next run. It is never later than the earliest deadline of any peer. */
  #peersWakeAt: Millis = never;
  #outputs: DatapathOutput[] = [];

  constructor(deps: DatapathDeps, options: DatapathOptions) {
    this.#deps = { ...deps, unixMs: (now) => now + this.#unixOffsetMs };
    this.#options = options;
    this.#tables = new ProcessTables(options.encrypted);
    this.#fastPath = new FastPath(options.fastPath);
    this.#natKeepalive = new NatKeepalive(deps.random);
    this.#reunion = new Reunion(deps, options.identity, (output) => this.#outputs.push(output));
    this.#sessions = new SessionControl(
      {
        ...deps,
        tables: this.#tables,
        offerTo: (peer) => this.#fastPath.offerTo(peer),
        offered: (peer, offer) => this.#fast({ kind: "offered", peer, offer }),
        emit: (output) => this.#emit(output),
      },
      options,
    );
  }

  step(now: Millis, input: DatapathInput): readonly DatapathOutput[] {
    this.#now = now;
    if (now - this.wakeAt() > lateMs) for (const peer of this.#busyPeers()) peer.liveness.grantGrace(now);
    if (!isPeriodic(input)) this.#busy = undefined;
    this.#take(input);
    if (this.#fastPath.wakeAt() <= now) this.#fast({ kind: "wake" });
    if (this.#tables.settlesAt <= now) this.#endGracePeriod();
    if (this.#reunionWakeAt() <= now) this.#advanceReunion();
    if (this.#peersWakeAt <= now) this.#advanceAll();
    // Commands for sessions and tables go first, so that the datapath process has a session before the peer is told.
    const messages = this.#tables.flush(now).map((message) => ({ kind: "process", message }) as const);
    const outputs = [...messages, ...this.#outputs];
    this.#outputs = [];
    return outputs;
  }

  wakeAt(): Millis {
    return Math.min(this.#peersWakeAt, this.#tables.wakeAt(), this.#fastPath.wakeAt(), this.#reunionWakeAt());
  }

  status(): DatapathStatus {
    return controlStatus({
      now: this.#now,
      tables: this.#tables,
      options: this.#options,
      peers: this.#peers,
      peersByShortId: this.#peersByShortId,
      counters: this.#counters,
      countersAt: this.#countersAt,
      fastPath: this.#fastPath,
      devices: this.#devices,
      flapping: this.#flapping.values(this.#now),
    });
  }

  readonly peerAddresses = () => [...this.#peers.values()].flatMap(({ peer }) => peer.underlay?.host ?? []);

  /** Returns, for each direct UDP path that has answered a heartbeat, the peer's address and the last answer's time. */
  echoes(): readonly { readonly address: string; readonly at: Millis }[] {
    return [...this.#peers.values()].flatMap(({ counters, endpoint }) =>
      counters && endpoint && !counters.isTcpFallback && counters.echoMs >= 0
        ? [{ address: endpoint.host, at: this.#countersAt - counters.echoMs }]
        : [],
    );
  }

  #take(input: DatapathInput): void {
    switch (input.kind) {
      case "wake":
        break;
      case "overlay":
        this.#overlayReceived(input);
        break;
      case "ejected":
        this.#tables.eject(input.names);
        this.#fast(input);
        break;
      case "ownership":
        this.#tables.setOwnership(ownershipMessage(this.#options.identity.key, input));
        break;
      case "mesh-id":
        this.#sessions.meshId = input.meshId;
        break;
      case "interfaces":
        this.#devices = new Map(input.addresses.map(({ address, device }) => [address, device]));
        break;
      case "unix-time":
        this.#unixOffsetMs = input.unixMs - this.#now;
        break;
      case "process-up":
        this.#event("info", "datapath-process-up");
        this.#tables.connected(this.#now);
        break;
      case "process-down":
        this.#event("warn", "datapath-process-down");
        this.#tables.disconnected();
        this.#counters = undefined;
        for (const peer of this.#peers.values()) peer.counters = undefined;
        break;
      case "process":
        this.#processSaid(input.message);
        break;
      case "probe": {
        const peer = this.#peers.get(input.peer);
        if (peer) this.#sessions.probed(this.#now, peer);
        this.#advance(peer);
        this.#probePath(peer);
        break;
      }
      case "neighbour-down":
        this.#probePath(this.#peers.get(input.peer));
        break;
      case "watch":
        for (const peer of idlePathsAmong(this.#peers, this.#now)) this.#probePath(peer);
        break;
      case "accept-mtu":
      case "fast-path-kernel":
        if (input.kind === "accept-mtu") this.#sessions.acceptMtu(input.mtu);
        else this.#fast(input);
        this.#peersWakeAt = this.#now;
        break;
      case "fast-path-routes":
        this.#fast(input);
        break;
      case "fast-path-used":
        this.#fast(input);
        // Frames on the fast path bypass the datapath process, so its counters do not show this traffic.
        for (const peer of input.peers.flatMap((id) => this.#peersByShortId.get(id) ?? [])) peer.trafficAt = this.#now;
        break;
      case "tcp-fallback": {
        const peer = this.#peers.get(input.peer)?.peer.shortId;
        if (peer && this.#tables.isUp) this.#tellProcess([{ kind: "tcp-fallback", peer, datagrams: input.datagrams }]);
        break;
      }
      case "segment": {
        const peer = this.#peers.get(input.to)?.peer.shortId;
        if (peer && this.#tables.isUp) this.#tellProcess([{ kind: "segment", peer, payload: toHex(input.bytes) }]);
        break;
      }
      case "unicast":
        this.#sessions.received(this.#now, input.source, this.#peers.get(input.source), input.payload);
        this.#advance(this.#peers.get(input.source));
        break;
    }
  }

  #overlayReceived(shown: Overlay): void {
    this.#shown = shown;
    this.#busy = undefined;
    const overlay = withOwnShortIds(this.#reunion.withMet(shown));
    const present = new Set(overlay.peers.map((peer) => peer.key));
    for (const [key, peer] of this.#peers) {
      if (present.has(key)) continue;
      this.#sessions.clear(peer);
      this.#peers.delete(key);
      if (peer.liveness.alive) this.#outputs.push({ kind: "alive", peer: key, alive: false });
    }
    const isEager = eagerness(overlay.peers);
    for (const peer of overlay.peers) this.#peerSeen(peer).isNeeded = isEager(peer) || this.#reunion.isMet(peer.key);
    this.#keptPaths.setPeers(overlay.self.key, this.#peers.values());
    this.#peersByShortId.clear();
    for (const peer of this.#peers.values()) this.#peersByShortId.set(peer.peer.shortId, peer);
    this.#fast({ kind: "peers", peers: overlay.peers });
    this.#adoptOrphans();
    const { encrypted, relayKbits } = this.#options;
    this.#tables.desire(tablesOf(overlay, encrypted, relayKbits));
    this.#peersWakeAt = this.#now;
  }

  #emit(output: DatapathOutput): void {
    if (output.kind === "unicast") this.#reunion.carry(this.#now, output.to, output.payload);
    this.#outputs.push(output);
  }

  #peerSeen(peer: OverlayPeer): ControlPeer {
    const known = this.#peers.getOrInsertComputed(
      peer.key,
      () => new ControlPeer(this.#deps, this.#options, peer, this.#now),
    );
    known.peer = peer;
    return known;
  }

  #processSaid(message: FromProcess): void {
    // The peer may have left the overlay in the meantime.
    const peer = "peer" in message ? this.#peersByShortId.get(message.peer) : undefined;
    const report = (name: string, facts = {}) => peer && this.#event("info", name, { peer: peer.peer.id, ...facts });
    switch (message.kind) {
      case "state":
        this.#stateReceived(message);
        break;
      case "counters":
        this.#countersReceived(message);
        break;
      case "mac":
        this.#event("debug", "mac-learned", { mac: message.mac, peer: message.peer });
        this.#fast({ kind: "macs", macs: [[message.mac, message.peer]] });
        break;
      case "macs":
      case "fast-path":
        this.#fast(message);
        break;
      case "mac-flapping":
        this.#macFlaps(message);
        break;
      case "session-confirmed": {
        const peer = this.#sessions.owner(message.localIndex);
        if (peer) this.#sessions.used(this.#now, peer, message.localIndex);
        this.#advance(peer);
        break;
      }
      case "probe":
        this.#probeReceived(message);
        break;
      case "nat-timeout":
        this.#natKeepalive.measured(this.#now, message);
        this.#event("debug", "nat-timeout-measured", { silenceMs: message.silenceMs, outcome: message.outcome });
        break;
      case "session-wanted":
        if (peer) this.#sessions.wanted(this.#now, peer);
        this.#advance(peer);
        break;
      case "path":
        peer?.liveness.path(this.#now, message.alive);
        report(message.alive ? "direct-path-lives" : "direct-path-died");
        this.#advance(peer);
        break;
      case "path-mtu":
        report("path-mtu", { mtu: message.mtu });
        break;
      case "endpoint-changed":
        report("endpoint-changed", { address: message.endpoint ? formatEndpoint(message.endpoint) : "TCP fallback" });
        break;
      case "segment": {
        const bytes = fromHex(message.payload);
        if (peer && bytes) this.#outputs.push({ kind: "segment", peer: peer.peer.key, endpoint: peer.endpoint, bytes });
        break;
      }
      case "tcp-fallback":
        if (peer) this.#outputs.push({ kind: "tcp-fallback", to: peer.peer.key, datagrams: message.datagrams });
        break;
      case "networks": // router/network/network-ports.ts handles this message.
      case "groups": // features/multicast/ handles this message and the next.
      case "group-rates":
    }
  }

  #probeReceived(probe: Message<"probe">): void {
    const heard = this.#reunion.received(this.#now, probe);
    if (!heard || !this.#shown) return;
    if (heard.isNew) this.#overlayReceived(this.#shown);
    const peer = this.#peers.get(heard.peer);
    // A peer with a TCP control connection sends its handshakes over that connection. So ignore a probe in its name,
    // which may come from a clone (another host with the same identity key).
    if (!peer || hasOrdinaryLink(peer.peer)) return;
    if (heard.isNew) this.#event("info", "peer-found", { peer: peer.peer.id, address: formatEndpoint(probe.endpoint) });
    if (heard.payload) this.#sessions.received(this.#now, heard.peer, peer, heard.payload);
    // The probe carries no handshake. Start one if the peer was just found: it may have lost the sessions that we have.
    else if (heard.isNew && isMissing(heard.peer, this.#peers) && !peer.isHandshaking) peer.plan(this.#now);
    this.#advance(peer);
  }

  #macFlaps({ mac, peers: [a, b] }: Message<"mac-flapping">): void {
    const first = this.#peersByShortId.get(a)?.peer;
    const second = this.#peersByShortId.get(b)?.peer;
    const isNews = this.#flapping.take(this.#now, mac) === undefined;
    this.#flapping.set(this.#now, mac, { mac, between: [first?.key, second?.key] });
    const name = (peer: OverlayPeer | undefined) => peer?.id ?? "this host";
    if (isNews) this.#event("warn", "mac-flapping", { mac, between: `${name(first)} ${name(second)}` });
  }

  #stateReceived(state: Message<"state">): void {
    if (!this.#tables.stateReceived(this.#now, state)) return;
    const there = new Map(state.sessions.map((session) => [session.localIndex, session]));
    const strangers = state.sessions.filter(({ localIndex }) => !this.#sessions.owner(localIndex));
    let lost = 0;
    for (const peer of this.#busyPeers()) lost += this.#sessions.reconcile(this.#now, peer, there);
    // Adopt the newest session first, because each adopted session is inserted as the peer's oldest.
    this.#orphans = strangers.toReversed();
    this.#adoptOrphans();
    const facts = { sessions: state.sessions.length, lost, inherited: strangers.length };
    this.#event("info", "datapath-process-known", facts);
    this.#fast({ kind: "process-known" });
    this.#reunion.begin();
    this.#tellProcess(this.#natKeepalive.begin(this.#now));
    this.#peersWakeAt = this.#now;
  }

  #adoptOrphans(): void {
    for (const { localIndex, peer: shortId, sending } of this.#orphans) {
      const peer = this.#peersByShortId.get(shortId);
      if (peer) this.#sessions.inherit(this.#now, peer, localIndex, sending);
    }
    this.#orphans = this.#orphans.filter(({ peer }) => !this.#peersByShortId.has(peer));
  }

  /**
   * Ends the grace period after a restart: removes the earlier router's entries and sessions that the overlay lacks.
   */
  #endGracePeriod(): void {
    this.#tables.dropInherited();
    for (const { localIndex } of this.#orphans) this.#tables.removeSession(localIndex);
    this.#orphans = [];
  }

  #countersReceived(counters: Message<"counters">): void {
    this.#counters = counters;
    this.#countersAt = this.#now;
    for (const entry of counters.peers) this.#counted(this.#peersByShortId.get(entry.peer), entry);
    this.#fast(counters);
    if (this.#tables.isUp) {
      const isIdle = (shortId: number) => this.#peersByShortId.get(shortId)?.isPathIdle(this.#now) ?? false;
      this.#tellProcess(this.#natKeepalive.counted(this.#now, counters.peers, isIdle));
      this.#advanceReunion();
      this.#keepPaths(counters.peers.some(({ isBehindNat }) => isBehindNat));
    }
    this.#advanceAll();
  }

  /** Nothing can be sent without a datapath process. */
  #reunionWakeAt(): Millis {
    return this.#tables.isUp ? this.#reunion.wakeAt() : never;
  }

  #advanceReunion(): void {
    const hasMeetingEnded = this.#reunion.advance(this.#now, this.#peers, this.#peersToVisit());
    if (hasMeetingEnded && this.#shown) this.#overlayReceived(this.#shown);
  }

  #counted(peer: ControlPeer | undefined, counters: PeerCounters): void {
    if (!peer) return;
    const before = peer.endpoint;
    peer.countersReceived(this.#now, counters);
    this.#visitIfBusy(peer);
    const { endpoint } = peer;
    const hasMoved = endpoint?.host !== before?.host || endpoint?.port !== before?.port;
    if (hasMoved && peer.isReachedByUdp && peer.liveness.alive)
      this.#outputs.push({ kind: "alive", peer: peer.peer.key, alive: true, endpoint });
  }

  #keepPaths(isBehindNat: boolean): void {
    const kept = isBehindNat ? this.#keptPaths.choose(this.#now) : new Set<ControlPeer>();
    for (const peer of kept) {
      peer.isKept = true;
      this.#visitIfBusy(peer);
    }
    for (const peer of this.#peersToVisit()) {
      peer.isKept = kept.has(peer);
      // The datapath process tries NAT hole punching only for a path that has traffic or is probed.
      if (peer.isKept && !peer.isReachedByUdp) this.#probePath(peer);
    }
  }

  /**
   * Makes the datapath process probe the peer's direct path now. By itself the process probes an idle path rarely, so
   * it would notice a failure late.
   */
  #probePath(peer: ControlPeer | undefined): void {
    if (!peer?.sessions.current || !this.#tables.isUp) return;
    this.#tellProcess([{ kind: "probe-path", peer: peer.peer.shortId }]);
  }

  #tellProcess(messages: readonly ToProcess[]): void {
    pushAll(
      this.#outputs,
      messages.map((message) => ({ kind: "process", message }) as const),
    );
  }

  /** Steps the fast path's machine. Its commands reach the datapath process after the tables that they refer to. */
  #fast(input: FastPathInput): void {
    pushAll(this.#outputs, this.#fastPath.step(this.#now, input));
  }

  #busyPeers(): readonly ControlPeer[] {
    return [...this.#peers.values()].filter((peer) => !peer.isIdle);
  }

  #advanceAll(): void {
    this.#peersWakeAt = never;
    for (const peer of this.#peersToVisit()) this.#advance(peer);
    this.#busy ??= new Set(this.#busyPeers());
  }

  /** Returns the peers whose timers must run: all peers that are not idle, and possibly others. */
  #peersToVisit(): Iterable<ControlPeer> {
    return this.#busy ?? this.#peers.values();
  }

  /**
   * Ensures that the next pass visits the peer unless it is idle. Call it after a periodic input has changed a peer.
   */
  #visitIfBusy(peer: ControlPeer): void {
    if (!peer.isIdle && !this.#busy?.has(peer)) this.#busy = undefined;
  }

  /** Runs one peer's timers and schedules its next deadline. */
  #advance(peer: ControlPeer | undefined): void {
    if (peer) this.#sessions.answerEarly(this.#now, peer);
    if (!peer || peer.isIdle) return;
    this.#sessions.advance(this.#now, peer);
    const { liveness } = peer;
    if (liveness.update(this.#now))
      this.#outputs.push({ kind: "alive", peer: peer.peer.key, alive: liveness.alive, endpoint: peer.endpoint });
    this.#peersWakeAt = Math.min(this.#peersWakeAt, peer.deadline(this.#tables.isUp));
  }

  #event(level: EventOutput["level"], name: string, facts: EventOutput["facts"] = {}): void {
    this.#outputs.push(event(level, name, facts));
  }
}

/** Whether the input arrives regularly even in a quiet mesh. Such an input does not force a pass over all peers. */
function isPeriodic(input: DatapathInput): boolean {
  if (input.kind === "process") return input.message.kind === "counters";
  return input.kind === "wake" || input.kind === "unix-time";
}
