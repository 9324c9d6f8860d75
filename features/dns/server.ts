/** The DNS server. It receives queries by UDP and TCP on a changing set of addresses. An exception fails only the query that caused it. */

import { randomInt } from "node:crypto";
import { createServer, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { type Prefix, prefixContains } from "../../base/ip.ts";
import { type Random, seededRandom, shuffled } from "../../base/random.ts";
import { type Attachment, sandboxOf } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { dnsPort, serverPorts } from "../../host/dns-ports.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import type { NetnsIdentity } from "../../host/netns.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { oneAtATime } from "../../host/serialize.ts";
import { answerTo, withoutDomain, type Zone } from "./answer.ts";
import { ClientQuota } from "./client-quota.ts";
import { type ClientRow, type Clients, networksOf } from "./clients.ts";
import { DatagramSocket } from "./datagram-socket.ts";
import { FairQueue } from "./fair-queue.ts";
import type { HeldSockets } from "./held-sockets.ts";
import { LocalNames } from "./local-names.ts";
import { type IndexDeps, NameIndex } from "./name-index.ts";
import { isPlainQuery, queriedHostName, queriedName } from "./query.ts";
import { addressesIn } from "./records.ts";
import type { ResolvedNames } from "./resolved-names.ts";
import { failure, noSuchName, Responder } from "./responder.ts";
import { heartbeatEveryMs, Sandbox } from "./sandbox.ts";
import { FrameReader, framed } from "./stream.ts";
import { isRefusal, Upstream } from "./upstream.ts";

/** Counts of queries by result. */
interface QueryCounts {
  /** Answered from the mesh's names. */
  answered: number;
  /** Names that do not exist. */
  unknown: number;
  forwarded: number;
  /** No server answered, or all refused. */
  failed: number;
}

interface Listening {
  /** Addresses that are served. */
  readonly addresses: readonly string[];
  /** Why others are not, by address. */
  readonly failures: Readonly<Record<string, string>>;
}

interface Asked {
  readonly query: Buffer;
  readonly isStream: boolean;
  /** Its address, or the id of its sandbox. */
  readonly client: string;
  readonly isInSandbox?: true;
  readonly send: (response: Uint8Array) => void;
}

interface Deps extends Pick<IndexDeps, "networkName"> {
  /** Responses had names of these hosts, which are in random order. */
  readonly onUse: (hosts: readonly PeerKey[]) => void;
  readonly clients: () => Clients;
  readonly held: HeldSockets;
  readonly resolvedNames: ResolvedNames;
}

/** Decides which queries get an answer at all. */
export interface QueryScreen {
  /** `name`: as `queriedHostName` returns it. */
  permits(sender: Attachment, name: string | undefined): boolean;
  /** For a permitted query that the mesh does not answer. */
  mayForward(sender: Attachment, name: string): boolean;
  /** For an address of the mesh that no container has. True: the query may be from a container that has just ended. */
  isUnattributable(client: string): boolean;
}

const reportUseEveryMs = 1_000;
const idleMs = 10_000;
/** The limit for all clients together. */
const connectionsMax = 256;
/** A client that asks and does not read its responses is cut off. */
const unreadBytesMax = 256 * 1024;

export class DnsServer {
  readonly counts: QueryCounts = { answered: 0, unknown: 0, forwarded: 0, failed: 0 };
  readonly localNames = new LocalNames();
  readonly index: NameIndex;
  listening: Listening = { addresses: [], failures: {} };
  /** The DNS servers of clusters, by zone. Subnet routes set it. */
  resolvers = (): ReadonlyMap<string, string> => new Map();
  screen: QueryScreen = { permits: () => true, mayForward: () => true, isUnattributable: () => false };
  /** A response to a container waits for these, so that rules can permit its addresses first. It fails if one of them fails. */
  readonly beforeResponse: ((receiver: Attachment) => Promise<void> | undefined)[] = [];
  readonly resolvedNames: ResolvedNames;
  readonly #zone: Zone;
  readonly #clients: () => Clients;
  readonly #responder: Responder;
  readonly #upstream = new Upstream((address): boolean => this.#open.has(address));
  readonly #held: HeldSockets;
  /** By address, the function that closes its sockets. */
  readonly #open = new Map<string, () => void>();
  /** The containers that ask in their own namespaces. */
  readonly #sandboxes = new Map<string, Sandbox>();
  #heartbeat: NodeJS.Timeout | undefined;
  readonly #connections = new ClientQuota(connectionsMax);
  #ranges: readonly Prefix[] = [];
  readonly #isOfMesh = (address: string) => this.#ranges.some((range) => prefixContains(range, address));
  /** Serializes the queries of all TCP connections. */
  readonly #serialize = oneAtATime();
  readonly #queue = new FairQueue();

  constructor(zone: Zone, { onUse, clients, networkName, held, resolvedNames }: Deps) {
    this.resolvedNames = resolvedNames;
    this.#held = held;
    this.#zone = zone;
    this.#clients = clients;
    this.index = new NameIndex({ isOwn: this.#isOfMesh, networkName });
    // The order of records is no secret, and each draw from the system is slow.
    const random = seededRandom(randomInt(2 ** 32));
    this.#responder = new Responder(this.index, zone, random);
    this.#responder.onUse = useReporter(onUse, random);
  }

  /** The servers to which queries are forwarded. */
  get upstream(): readonly string[] {
    return this.listening.addresses.length === 0 ? [] : this.#upstream.servers;
  }

  /** The addresses of a name, IPv4 first, for a client on these networks. `sandbox`: that of a Docker container of this host. */
  lookUp(name: string, networks: readonly number[], sandbox = ""): readonly string[] {
    const local = this.localNames.of(sandbox)?.(withoutDomain(name.toLowerCase(), this.#zone));
    if (local !== undefined && local !== "link") return local;
    return (["A", "AAAA"] as const).flatMap((type) =>
      (answerTo({ name, type }, this.index.seenFrom(networks), this.#zone, seededRandom(0))?.answers ?? [])
        .flatMap((answer) => (answer.type === type ? answer.data : []))
        .toSorted(),
    );
  }

  /**
   * Listens on exactly these addresses. `listening` has the result. Another call retries those that failed.
   * `ranges`: the mesh's, such as `10.32.0.0/13`; the names of other addresses are not served.
   */
  listen(addresses: readonly string[], ranges: readonly Prefix[]): void {
    this.#ranges = ranges;
    for (const address of this.#open.keys()) if (!addresses.includes(address)) this.#close(address);
    const failures: Record<string, string> = {};
    for (const address of addresses) {
      if (this.#open.has(address)) continue;
      try {
        this.#bind(address);
      } catch (error) {
        this.#close(address);
        failures[address] = (error as Error).message;
      }
    }
    this.listening = { addresses: [...this.#open.keys()], failures };
  }

  /** Queries wait for the next router, unless the datapath process ends too. */
  end(): void {
    this.#held.end();
    clearTimeout(this.#heartbeat);
    for (const sandbox of this.#sandboxes.values()) sandbox.close();
    this.#sandboxes.clear();
    this.listen([], []);
  }

  /**
   * Listens in a container's namespace, and returns the tables that divert its queries, for the caller to declare. `id`: from `sandboxOf`. Do not call it
   * during a `stopIn`.
   * @throws the system's error
   */
  serveIn(id: string, netns: string, identity: NetnsIdentity): readonly TableSpec[] {
    const present = this.#sandboxes.get(id);
    if (present !== undefined) {
      present.netns = netns;
      return present.diversions();
    }
    const sandbox = new Sandbox(this.#held, netns, identity, {
      datagram: (query, send) => this.#admit({ query, isStream: false, client: id, isInSandbox: true, send }),
      connection: (connection) => this.#serve(connection, id),
    });
    this.#sandboxes.set(id, sandbox);
    if (this.#heartbeat === undefined) this.#beat();
    return sandbox.diversions();
  }

  async stopIn(id: string): Promise<void> {
    const sandbox = this.#sandboxes.get(id);
    this.#sandboxes.delete(id);
    await sandbox?.leave();
  }

  /** At multiples of the interval, like the router's tasks, so that an idle router wakes once for both. */
  #beat(): void {
    const beat = () => {
      this.#heartbeat = undefined;
      for (const sandbox of this.#sandboxes.values()) sandbox.beat();
      if (this.#sandboxes.size > 0) this.#beat();
    };
    this.#heartbeat = setTimeout(beat, Math.ceil(heartbeatEveryMs - (performance.now() % heartbeatEveryMs))).unref();
  }

  #bind(address: string): void {
    const [port = dnsPort, ...morePorts] = address === linkLocalAddress ? serverPorts : [];
    const descriptor = this.#held.listen("tcp", address, port);
    const tcp = createServer({ allowHalfOpen: true }, (connection) => this.#serve(connection));
    // An accept that fails (no descriptors left) concerns that attempt only.
    tcp.on("error", () => ignoreError("dns-client-retries")).listen({ fd: descriptor });
    const udp: DatagramSocket[] = [];
    this.#open.set(address, () => {
      for (const socket of udp) socket.close();
      this.#held.remove(descriptor);
      tcp.close();
    });
    for (const one of [port, ...morePorts]) udp.push(this.#bindUdp(address, one));
  }

  #bindUdp(address: string, ownPort: number): DatagramSocket {
    const socket: DatagramSocket = new DatagramSocket(this.#held, address, ownPort, {
      message: (query, { port, address: client }) =>
        this.#admit({ query, isStream: false, client, send: (response) => socket.send(response, port, client) }),
      // An address that goes away takes its sockets with it; the next call of `listen` finds that.
      failed: () => this.#close(address),
    });
    return socket;
  }

  #close(address: string): void {
    this.#open.get(address)?.();
    this.#open.delete(address);
  }

  #serve(connection: Socket, client = connection.remoteAddress ?? ""): void {
    const leave = this.#connections.take(this.#quotaKey(client));
    if (leave === undefined) {
      connection.destroy();
      return;
    }
    connection.once("close", leave);
    connection.setTimeout(idleMs, () => connection.destroy());
    connection.on("error", () => connection.destroy());
    this.#read(connection, client).catch(() => connection.destroy());
  }

  /** One read may hold thousands of queries. Connections take turns, and datagrams are answered between any two queries. */
  async #read(connection: Socket, client: string): Promise<void> {
    const reader = new FrameReader();
    const send = (response: Uint8Array) => {
      if (connection.writableLength > unreadBytesMax) connection.destroy();
      if (connection.writable) connection.write(framed(response));
    };
    for await (const data of connection.iterator({ destroyOnReturn: false }))
      for (const query of reader.take(data as Buffer)) {
        await this.#serialize(() => nextTurn());
        if (connection.destroyed) return;
        this.#take({ query, isStream: true, client, send });
      }
    connection.end();
  }

  /** Clients outside the mesh, such as those on Docker's bridges, can forge their addresses. So they share one quota. */
  #quotaKey(client: string): string {
    return this.#sandboxes.has(client) || this.#isOfMesh(client) || this.#open.has(client) ? client : "foreign";
  }

  #admit(asked: Asked): void {
    if (this.#queue.hasTime()) this.#take(asked);
    // Only plain queries may wait, because other datagrams may be large.
    else if (isPlainQuery(asked.query)) this.#queue.add(this.#quotaKey(asked.client), () => this.#take(asked));
  }

  #take(asked: Asked): void {
    this.#answer(asked).catch(() => this.counts.failed++);
  }

  async #answer(asked: Asked): Promise<void> {
    const { query, isStream, client, send } = asked;
    const [sandbox, clients] = [this.#sandboxes.get(client), this.#clients()];
    // The container has left while its query waited.
    if (sandbox === undefined ? asked.isInSandbox : !clients.containers.has(client)) return;
    const row = sandbox ? clients.sandboxes.get(client) : clients.addresses.get(client);
    const networks = networksOf(clients, client);
    let response = this.#responder.respond(query, isStream, networks);
    if (response.kind === "ignore") return;
    if (row !== undefined && isPlainQuery(query) && !this.screen.permits(row, queriedHostName(query))) {
      this.counts.unknown++;
      return send(noSuchName(query));
    }
    const sandboxId = sandbox ? client : sandboxOf(row ?? {});
    if (sandboxId !== undefined && response.kind === "answer") {
      const lookUp = this.localNames.of(sandboxId);
      // Without a response the client asks again.
      if (lookUp === undefined) return (await this.localNames.areReported(sandboxId)) ? this.#admit(asked) : undefined;
      if (response.isName) response = this.#responder.respondLocally(query, isStream, lookUp) ?? response;
    }
    if (response.kind === "ignore") return;
    if (response.kind === "answer") {
      this.counts[response.isName ? "answered" : "unknown"]++;
      return this.#deliver(asked, row, response.bytes);
    }
    if (row === undefined && this.#isOfMesh(client) && this.screen.isUnattributable(client)) return;
    const forwarded = await this.#forward(asked, clients.addresses.get(client), networks);
    if (forwarded !== undefined && !isRefusal(forwarded)) {
      this.counts.forwarded++;
      const [name, answer] = [queriedHostName(query), addressesIn(forwarded)];
      // The container may have ended while the query was under way.
      if (
        row !== undefined &&
        name !== undefined &&
        answer.addresses.length > 0 &&
        this.#clients().containers.has(client)
      )
        this.resolvedNames.record(row, { name, ...answer });
      return this.#deliver(asked, row, forwarded);
    }
    this.counts[response.otherwise === undefined ? "failed" : "unknown"]++;
    send(response.otherwise ?? forwarded ?? failure(query));
  }

  async #deliver({ query, send }: Asked, row: Attachment | undefined, response: Uint8Array): Promise<void> {
    const pending = row === undefined ? [] : this.beforeResponse.flatMap((prepare) => prepare(row) ?? []);
    // Most responses wait for nothing, and are sent in the same turn.
    if (pending.length === 0) return send(response);
    send(
      await Promise.all(pending).then(
        () => response,
        () => failure(query),
      ),
    );
  }

  async #forward({ query, isStream, client }: Asked, row: ClientRow | undefined, networks: readonly number[]) {
    // A forwarded query would let data leave a container that has no egress interface, or a pod whose policies close the cluster's DNS.
    if (row?.isInternal || row?.pod !== undefined) return undefined;
    if (row !== undefined && !this.screen.mayForward(row, queriedName(query))) return undefined;
    const name = `.${queriedName(query)}`;
    const zones = networks.includes(defaultNetwork) ? [...this.resolvers()] : [];
    const server = zones.find(([zone]) => name.endsWith(`.${zone}`))?.[1];
    return this.#upstream.ask(query, isStream, this.#quotaKey(client), {
      server,
      netns: this.#sandboxes.get(client)?.netns,
      chosen: row?.dnsServers,
    });
  }
}

/** Reports the first use at once, and further ones together. */
function useReporter(take: Deps["onUse"], random: Random): (hosts: Iterable<PeerKey>) => void {
  const used = new Set<PeerKey>();
  let isPausing = false;
  const report = () => {
    isPausing = used.size > 0;
    if (!isPausing) return;
    setTimeout(report, reportUseEveryMs).unref();
    take(shuffled(random, [...used]));
    used.clear();
  };
  return (hosts) => {
    for (const host of hosts) used.add(host);
    if (!isPausing) report();
  };
}
