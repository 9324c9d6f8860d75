/**
 * A world of meshes for tests: N machines joined by in-memory sockets under virtual time, with cuts, silent losses and
 * restarts. Gossip is a toy: publications are flooded with a window of seen numbers, and neighbours exchange digests
 * when they meet and every two seconds. Deterministic from its seed.
 */
import type { Endpoint } from "../../base/address.ts";
import { concatBytes, toHex } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { DurableState, EventOutput } from "../../base/machine.ts";
import { type Random, seededRandom } from "../../base/random.ts";
import { EventQueue } from "../../base/testing/event-queue.ts";
import type { Millis } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { Mesh } from "../mesh.ts";
import type { ConnectionId, MeshInput, MeshMembers, MeshOptions, MeshOutput } from "../mesh-types.ts";
import { allMembers } from "./all-members.ts";
import { ToyTls, tlsFlight, toyExporter } from "./toy-tls.ts";

export const latencyMs = 1;
const exchangeEveryMs = 2_000;

export interface HostOptions extends Partial<MeshOptions> {
  readonly host: string;
  readonly name?: string;
  /** Hosts with one seed are twins. */
  readonly identitySeed?: number;
  readonly durable?: Map<string, Uint8Array>;
  readonly secrets?: readonly Uint8Array[];
  readonly members?: MeshMembers;
  /** Gets each output of the mesh. */
  readonly onOutput?: (output: MeshOutput) => void;
}

interface Socket {
  readonly latencyMs: Millis;
  readonly owner: ToyHost;
  readonly id: ConnectionId;
  readonly tls: ToyTls;
  peer: Socket | undefined;
}

export class ToyHost {
  readonly world: ToyWorld;
  host: string;
  readonly mesh: Mesh;
  readonly key: PeerKey;
  readonly durable: Map<string, Uint8Array>;
  readonly sockets = new Map<ConnectionId, Socket>();
  /** Connections that it dialled and has not closed. */
  readonly dials = new Set<ConnectionId>();
  readonly neighbours = new Set<PeerKey>();
  readonly events: EventOutput[] = [];
  readonly publishedAt: Millis[] = [];
  readonly payloads: Uint8Array[] = [];
  readonly seen = new Set<number>();
  readonly options: HostOptions;
  alive = true;
  /** No host can dial it. */
  isBehindNat = false;
  /** When the world wakes it next. */
  wakesAt: Millis = Number.POSITIVE_INFINITY;
  /** Gets no processor time until then; its inputs wait. */
  frozenUntil: Millis = 0;
  bytesWritten = 0;
  nextAccept: ConnectionId = 2;
  published = 0;

  constructor(world: ToyWorld, options: HostOptions, random: Random) {
    this.world = world;
    this.options = options;
    this.host = options.host;
    this.durable = options.durable ?? new Map();
    const seed = new Uint8Array(32).fill(options.identitySeed ?? hashOf(options.host));
    const identity = deriveIdentity(world.crypto, seed);
    this.key = identity.key;
    world.hostNames.set(this.key, options.name ?? options.host);
    this.mesh = new Mesh(
      {
        crypto: world.crypto,
        random,
        durable: durableOf(this.durable),
        secrets: () => options.secrets ?? [new Uint8Array(32)],
        members: options.members ?? allMembers,
        nameOf: (peer) => world.hostNames.get(peer) ?? "",
      },
      {
        bootNonce: random.bytes(8),
        port: 6783,
        targets: [],
        discovery: true,
        connectionLimit: 0,
        restartWindowMs: 120_000,
        rangeText: "10.32.0.0/12",
        rangeExplicit: false,
        ...options,
        identity,
      },
    );
  }

  step(input: MeshInput): void {
    if (!this.alive) return;
    if (this.world.now < this.frozenUntil) {
      this.world.after(this.frozenUntil - this.world.now, () => this.step(input));
      return;
    }
    for (const output of this.mesh.step(this.world.now, input)) this.#carryOut(output);
    this.world.wakeLater(this);
  }

  /** The keys of the hosts to which a control connection is up. */
  get connected(): ReadonlySet<PeerKey> {
    return this.neighbours;
  }

  #carryOut(output: MeshOutput): void {
    this.options.onOutput?.(output);
    switch (output.kind) {
      case "dial":
        this.dials.add(output.connection);
        this.world.dial(this, output.connection, output.endpoint);
        return;
      case "write":
        this.bytesWritten += output.bytes.length;
        this.world.deliver(this.sockets.get(output.connection), output.bytes);
        return;
      case "close":
        this.dials.delete(output.connection);
        this.world.close(this.sockets.get(output.connection));
        return;
      case "segment":
        this.world.deliverSegment(this, output.to, output.bytes);
        return;
      case "resolve":
        this.world.after(latencyMs, () =>
          this.step({ kind: "resolved", target: output.target, endpoints: this.world.resolve(output.target) }),
        );
        return;
      case "persist":
        for (const { key, value } of output.writes)
          if (value) this.durable.set(key, value);
          else this.durable.delete(key);
        return;
      case "publish":
        this.publishedAt.push(this.world.now);
        this.payloads.push(output.payload);
        this.published++;
        this.#flood(this.world.nextPublication++, output.payload, undefined);
        return;
      case "received":
        this.#gossip(output.from, output.bytes);
        return;
      case "neighbour-up":
        this.neighbours.add(output.peer);
        this.#exchange(output.peer);
        return;
      case "neighbour-down":
        this.neighbours.delete(output.peer);
        return;
      case "event":
        this.events.push(output);
        return;
      case "lacking":
        for (const peer of this.neighbours) this.#exchange(peer);
        return;
      case "reading":
      case "trust":
      case "credentials":
      case "neighbour-backlog":
      case "neighbour-overdue":
      case "tcp-fallback":
      case "topology-changed":
      case "fenced":
      case "fence-lifted":
        return;
    }
  }

  /** Asks a neighbour for the records that we lack. */
  #exchange(peer: PeerKey): void {
    const { channelState } = this.mesh;
    this.#send(peer, 1, channelState.digest());
  }

  exchangeWithOne(random: Random): void {
    const peer = [...this.neighbours][random.uint32() % Math.max(1, this.neighbours.size)];
    if (peer !== undefined) this.#exchange(peer);
  }

  #flood(id: number, payload: Uint8Array, from: PeerKey | undefined): void {
    if (this.seen.has(id)) return;
    this.seen.add(id);
    if (from !== undefined) this.world.soon(() => this.step({ kind: "topology", source: from, payload }));
    const bytes = new Uint8Array(5 + payload.length);
    new DataView(bytes.buffer).setUint32(1, id);
    bytes.set(payload, 5);
    const to = [...this.neighbours].filter((peer) => peer !== from);
    this.world.soon(() => {
      for (const peer of to) this.step({ kind: "send", to: peer, bytes });
    });
  }

  #gossip(from: PeerKey, bytes: Uint8Array): void {
    const body = bytes.subarray(1);
    if (bytes[0] === 0) {
      const id = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
      if (!this.seen.has(id)) this.#flood(id, bytes.slice(5), from);
    } else if (bytes[0] === 1) {
      const { channelState } = this.mesh;
      for (const payload of channelState.diff(body)) this.#send(from, 2, payload);
      const query = channelState.refine?.(body);
      if (query) this.#send(from, 1, query);
    } else this.world.soon(() => this.step({ kind: "topology", source: from, payload: body.slice() }));
  }

  /** Not within the step that made us send. */
  #send(to: PeerKey, type: number, body: Uint8Array): void {
    const bytes = concatBytes(Uint8Array.of(type), body);
    this.world.soon(() => this.step({ kind: "send", to, bytes }));
  }
}

export class ToyWorld {
  /** Gives each direction of a new connection its delay. */
  drawLatencyMs = () => latencyMs;
  readonly crypto: Crypto;
  readonly hosts = new Map<string, ToyHost>();
  readonly hostNames = new Map<PeerKey, string>();
  readonly names = new Map<string, string | readonly string[]>();
  nextPublication = 0;
  #connections = 0;
  readonly #random: Random;
  readonly #cuts = new Set<string>();
  readonly #queue = new EventQueue();

  constructor(seed = 1, crypto: Crypto = standInCrypto) {
    this.#random = seededRandom(seed);
    this.crypto = crypto;
    this.run(1_000);
  }

  get now(): Millis {
    return this.#queue.now;
  }

  launch(options: HostOptions): ToyHost {
    const host = new ToyHost(this, options, seededRandom(this.#random.uint32()));
    this.hosts.set(host.host, host);
    host.step({ kind: "wake" });
    this.#everyTwoSeconds(host);
    return host;
  }

  /** Ends a host as SIGKILL would: its kernel closes the sockets. */
  kill(host: ToyHost): void {
    host.alive = false;
    for (const socket of Array.from(host.sockets.values())) this.close(socket);
  }

  /** Ends a host as a power cut would: its sockets fall silent. */
  powerOff(host: ToyHost): void {
    host.alive = false;
  }

  /** Gives a host another address: it knows that its sockets ended, and the other ends hear nothing more of it. */
  move(host: ToyHost, address: string): void {
    this.hosts.delete(host.host);
    host.host = address;
    this.hosts.set(address, host);
    for (const socket of Array.from(host.sockets.values())) {
      if (socket.peer) socket.peer.peer = undefined;
      host.sockets.delete(socket.id);
      host.step({ kind: "closed", connection: socket.id, reason: "address gone" });
    }
  }

  cut(a: ToyHost, b: ToyHost): void {
    this.#cuts.add(linkName(a, b));
  }

  heal(a: ToyHost, b: ToyHost): void {
    this.#cuts.delete(linkName(a, b));
  }

  resolve(target: string): readonly Endpoint[] {
    return [this.names.get(target) ?? []].flat().map((host) => ({ host, port: 6783 }));
  }

  run(forMs: Millis): void {
    this.#queue.runUntil(this.now + forMs);
  }

  /** Schedules a host's next wake-up after a step. */
  wakeLater(host: ToyHost): void {
    const at = Math.max(host.mesh.wakeAt(), host.frozenUntil, this.now);
    if (at >= host.wakesAt || at === Number.POSITIVE_INFINITY) return;
    host.wakesAt = at;
    this.after(at - this.now, () => {
      if (host.wakesAt !== at) return;
      host.wakesAt = Number.POSITIVE_INFINITY;
      if (host.mesh.wakeAt() <= this.now) host.step({ kind: "wake" });
      else this.wakeLater(host);
    });
  }

  soon(run: () => void): void {
    this.after(0, run);
  }

  after(delayMs: Millis, run: () => void): void {
    this.#queue.after(delayMs, run);
  }

  /** During a cut the SYN is sent again, after `retryMs` and then twice as long each time. */
  dial(from: ToyHost, id: ConnectionId, endpoint: Endpoint, retryMs = 1_000): void {
    if (!from.alive || !from.dials.has(id)) return;
    const to = this.hosts.get(endpoint.host);
    if (to && this.#cuts.has(linkName(from, to))) {
      this.after(retryMs, () => this.dial(from, id, endpoint, 2 * retryMs));
      return;
    }
    this.after(latencyMs, () => {
      if (!to?.alive || to.isBehindNat) {
        from.step({ kind: "dial-failed", connection: id, reason: "connection refused" });
        return;
      }
      const exporter = toyExporter(this.#connections++);
      const tlsWith = (other: ToyHost, isDialer: boolean) =>
        new ToyTls(isDialer, { publicKey: keyBytes(other.key), exporter });
      const near: Socket = {
        owner: from,
        id,
        tls: tlsWith(to, true),
        peer: undefined,
        latencyMs: this.drawLatencyMs(),
      };
      const far: Socket = {
        owner: to,
        id: to.nextAccept,
        tls: tlsWith(from, false),
        peer: near,
        latencyMs: this.drawLatencyMs(),
      };
      to.nextAccept += 2;
      near.peer = far;
      from.sockets.set(near.id, near);
      to.sockets.set(far.id, far);
      const local = { host: from.host, port: 40_000 + id };
      to.step({ kind: "accepted", connection: far.id, remote: local, local: endpoint });
      from.step({ kind: "dialed", connection: id, remote: endpoint, local });
      this.deliver(from.sockets.get(id), tlsFlight);
    });
  }

  deliver(socket: Socket | undefined, bytes: Uint8Array): void {
    const far = socket?.peer;
    if (!socket || !far || this.#cuts.has(linkName(socket.owner, far.owner))) return;
    this.after(socket.latencyMs, () => {
      const { owner, id: connection, tls } = far;
      if (!owner.alive || !owner.sockets.has(connection)) return;
      const rest = tls.receive(
        bytes,
        (flight) => this.deliver(far, flight),
        (channel) => owner.step({ kind: "secured", connection, channel }),
      );
      if (rest.length > 0) owner.step({ kind: "bytes", connection, bytes: rest });
    });
  }

  /** The datapaths carry segments whatever NATs do, but not over a cut. */
  deliverSegment(from: ToyHost, to: PeerKey, bytes: Uint8Array): void {
    const far = [...this.hosts.values()].find(({ key }) => key === to);
    if (!far || this.#cuts.has(linkName(from, far))) return;
    const endpoint = { host: from.host, port: 6783 };
    this.after(latencyMs, () => far.step({ kind: "segment", peer: from.key, endpoint, bytes }));
  }

  close(socket: Socket | undefined): void {
    if (!socket?.owner.sockets.delete(socket.id)) return;
    const far = socket.peer;
    if (!far || this.#cuts.has(linkName(socket.owner, far.owner))) return;
    this.after(socket.latencyMs, () => {
      if (far.owner.sockets.delete(far.id)) far.owner.step({ kind: "closed", connection: far.id, reason: "closed" });
    });
  }

  /** A hash of one host's topology, to compare hosts. */
  summaryOf(host: ToyHost): string {
    return toHex(this.crypto.sha256(host.mesh.channelState.digest()));
  }

  #everyTwoSeconds(host: ToyHost): void {
    this.after(exchangeEveryMs, () => {
      if (!host.alive) return;
      host.exchangeWithOne(this.#random);
      this.#everyTwoSeconds(host);
    });
  }
}

function linkName(a: ToyHost, b: ToyHost): string {
  return [a.host, b.host].sort().join(" ");
}

function durableOf(map: Map<string, Uint8Array>): DurableState {
  const held = new Map(map);
  return {
    get: (key) => held.get(key),
    keys: (prefix) => [...held.keys()].filter((key) => key.startsWith(prefix)).sort(),
  };
}

function hashOf(text: string): number {
  let hash = 7;
  for (const character of text) hash = (hash * 31 + character.charCodeAt(0)) & 0xff;
  return hash;
}
