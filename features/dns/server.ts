/**
 * The DNS server. It receives queries by UDP and TCP on a changing set of addresses. An exception fails only the query
 * that caused it.
 */

import { randomInt } from "node:crypto";
import { createServer, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { type Prefix, prefixContains } from "../../base/ip.ts";
import { type Random, seededRandom, shuffled } from "../../base/random.ts";
import { type Attachment, sandboxOf } from "../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { dnsPort, serverPorts } from "../../host/filter/dns-ports.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import type { NetnsIdentity } from "../../host/netns.ts";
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
  /** Queries for names that do not exist, or that the client may not resolve. */
  unknown: number;
  forwarded: number;
  /** Queries that no upstream server answered, or that all upstream servers refused. */
  failed: number;
}

interface Listening {
  /** The addresses on which the server listens. */
  readonly addresses: readonly string[];
  /** The error message for each address on which the server cannot listen. */
  readonly failures: Readonly<Record<string, string>>;
}

interface Asked {
  readonly query: Buffer;
  readonly isStream: boolean;
  /** The client's source address, or its Docker sandbox id if the query arrived inside the container's namespace. */
  readonly client: string;
  readonly isInSandbox?: true;
  readonly send: (response: Uint8Array) => void;
}

interface Deps extends Pick<IndexDeps, "networkName"> {
  /** Called with the hosts whose name records were used in recent responses, in random order. */
  readonly onUse: (hosts: readonly PeerKey[]) => void;
  readonly clients: () => Clients;
  readonly held: HeldSockets;
  readonly resolvedNames: ResolvedNames;
}

/** Decides which queries get an answer at all. */
export interface QueryScreen {
  /** Whether the container may resolve the name. `name` is in lower case, or undefined if it is not a valid host name. */
  permits(sender: Attachment, name: string | undefined): boolean;
  /** Whether a permitted query that the mesh cannot answer may be forwarded to an upstream server. */
  mayForward(sender: Attachment, name: string): boolean;
  /**
   * Whether a query from a mesh address that no container has may come from a container that has just stopped. The
   * server does not forward the query in that case.
   */
  isUnattributable(client: string): boolean;
}

const reportUseEveryMs = 1_000;
const idleMs = 10_000;
/** The maximum number of TCP connections of all clients together. */
const connectionsMax = 256;
/** The server closes a TCP connection when more than this many bytes of responses wait for the client to read them. */
const unreadBytesMax = 256 * 1024;

export class DnsServer {
  readonly counts: QueryCounts = { answered: 0, unknown: 0, forwarded: 0, failed: 0 };
  readonly localNames = new LocalNames();
  readonly index: NameIndex;
  listening: Listening = { addresses: [], failures: {} };
  /** Returns the DNS servers of Kubernetes clusters, by zone. The feature for subnet routes replaces this function. */
  resolvers = (): ReadonlyMap<string, string> => new Map();
  screen: QueryScreen = { permits: () => true, mayForward: () => true, isUnattributable: () => false };
  /**
   * Hooks that a response to a container waits for, so that firewall rules can permit its addresses first. If a hook
   * fails, the client gets SERVFAIL.
   */
  readonly beforeResponse: ((receiver: Attachment) => Promise<void> | undefined)[] = [];
  readonly resolvedNames: ResolvedNames;
  readonly #zone: Zone;
  readonly #clients: () => Clients;
  readonly #responder: Responder;
  readonly #upstream = new Upstream((address): boolean => this.#open.has(address));
  readonly #held: HeldSockets;
  /** For each address on which the server listens, the function that closes the sockets at that address. */
  readonly #open = new Map<string, () => void>();
  /** The Docker containers that are served inside their own network namespaces, by sandbox id. */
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
    // A seeded generator suffices, because the order of records is no secret. The system's generator is slow per call.
    const random = seededRandom(randomInt(2 ** 32));
    this.#responder = new Responder(this.index, zone, random);
    this.#responder.onUse = useReporter(onUse, random);
  }

  /** The servers to which queries are forwarded. */
  get upstream(): readonly string[] {
    return this.listening.addresses.length === 0 ? [] : this.#upstream.servers;
  }

  /**
   * Returns the addresses of a name, IPv4 first, for a client on these networks.
   * @param sandbox the client's sandbox id, if the client is a Docker container of this host
   */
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
   * @param ranges the mesh's address ranges, such as `10.32.0.0/13`. Reverse queries are answered only for these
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

  /** Stops the server. New queries wait in the sockets for the next router, unless the datapath process exits too. */
  end(): void {
    this.#held.end();
    clearTimeout(this.#heartbeat);
    for (const sandbox of this.#sandboxes.values()) sandbox.close();
    this.#sandboxes.clear();
    this.listen([], []);
  }

  /**
   * Listens in a container's network namespace, and returns the nftables tables that divert the container's queries.
   * The caller must install them. Do not call this method while a call of `stopIn` is pending.
   * @param id the container's sandbox id, from `sandboxOf`
   * @throws the system's error if a socket cannot be opened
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

  /**
   * Schedules the next heartbeat to all containers. It is aligned to a multiple of the interval, like the router's
   * periodic tasks, so that an idle router wakes only once for both.
   */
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
    // A failed accept, for example for lack of descriptors, affects only that connection. The server keeps listening.
    tcp.on("error", () => ignoreError("dns-client-retries")).listen({ fd: descriptor });
    const udp: DatagramSocket[] = [];
    this.#open.set(address, () => {
      for (const socket of udp) socket.close();
      this.#held.remove(descriptor);
      tcp.close();
    });
    for (const udpPort of [port, ...morePorts]) udp.push(this.#bindUdp(address, udpPort));
  }

  #bindUdp(address: string, ownPort: number): DatagramSocket {
    const socket: DatagramSocket = new DatagramSocket(this.#held, address, ownPort, {
      message: (query, { port, address: client }) =>
        this.#admit({ query, isStream: false, client, send: (response) => socket.send(response, port, client) }),
      // The socket fails when its address is removed from the host. The next call of `listen` tries to bind it again.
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

  /**
   * Answers the queries of a TCP connection. One read may return thousands of queries, so the loop yields before each
   * query. That lets other connections and UDP clients be served in between.
   */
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

  /**
   * Returns the key under which a client's queries count against its quota. Clients outside the mesh, such as those on
   * Docker's bridges, can forge their addresses, so they all share one key.
   */
  #quotaKey(client: string): string {
    return this.#sandboxes.has(client) || this.#isOfMesh(client) || this.#open.has(client) ? client : "foreign";
  }

  #admit(asked: Asked): void {
    if (this.#queue.hasTime()) this.#take(asked);
    // Only plain queries, whose size is limited, are queued. Other datagrams may be large, and are dropped.
    else if (isPlainQuery(asked.query)) this.#queue.add(this.#quotaKey(asked.client), () => this.#take(asked));
  }

  #take(asked: Asked): void {
    this.#answer(asked).catch(() => this.counts.failed++);
  }

  async #answer(asked: Asked): Promise<void> {
    const { query, isStream, client, send } = asked;
    const sandbox = this.#sandboxes.get(client);
    const clients = this.#clients();
    // Drop the query if its container was detached while the query was queued.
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
      // Wait until Docker has reported the container's own networks. If it does not, drop the query: the client
      // retries.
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
      const name = queriedHostName(query);
      const answer = addressesIn(forwarded);
      // Record the addresses only if the container still exists. It may have stopped while the query was forwarded.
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
    // Most responses have no hook to wait for, and are sent synchronously.
    if (pending.length === 0) return send(response);
    send(
      await Promise.all(pending).then(
        () => response,
        () => failure(query),
      ),
    );
  }

  async #forward({ query, isStream, client }: Asked, row: ClientRow | undefined, networks: readonly number[]) {
    // Do not forward for a container without an egress interface, or for a pod, whose policies may deny access to the
    // cluster's DNS. A forwarded query would let data leave despite these restrictions.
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

/**
 * Returns a function that collects the hosts whose name records were used in responses, and passes them on to `take`:
 * the first at once, and later ones in a batch every second.
 */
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
