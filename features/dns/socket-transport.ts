/**
 * The DNS server's sockets. They receive queries by UDP and TCP, on a changing set of addresses and inside containers'
 * network namespaces, and forward queries to upstream servers.
 */
import { createServer, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ignoreError } from "../../base/ignored-errors.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { dnsPort, dockersResolver, serverPorts } from "../../host/filter/dns-ports.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import type { NetnsIdentity } from "../../host/netns.ts";
import { oneAtATime } from "../../host/serialize.ts";
import { HeldSockets } from "../held-sockets.ts";
import { ClientQuota } from "./client-quota.ts";
import { DatagramSocket } from "./datagram-socket.ts";
import { FairQueue } from "./fair-queue.ts";
import { isPlainQuery } from "./query.ts";
import { heartbeatEveryMs, SandboxResolver, sendHeartbeat } from "./sandbox.ts";
import { DnsFrameReader, framed } from "./stream.ts";
import type { Asked, DnsTransport, Listening, QueryHandler } from "./transport.ts";
import { Upstream, type Via } from "./upstream.ts";

const idleMs = 10_000;
/** The maximum number of TCP connections of all clients together. */
const connectionsMax = 256;
/** The server closes a TCP connection when more than this many bytes of responses wait for the client to read them. */
const unreadBytesMax = 256 * 1024;

export class SocketTransport implements DnsTransport {
  readonly #handler: QueryHandler;
  readonly #upstream = new Upstream((address): boolean => this.#open.has(address));
  readonly #held: HeldSockets;
  /** For each address on which the server listens, the function that closes the sockets at that address. */
  readonly #open = new Map<string, () => void>();
  /** The Docker containers that are served inside their own network namespaces, by sandbox id. */
  readonly #sandboxes = new Map<string, SandboxResolver>();
  #heartbeat: NodeJS.Timeout | undefined;
  readonly #connections = new ClientQuota(connectionsMax);
  /** Serializes the queries of all TCP connections. */
  readonly #serialize = oneAtATime();
  readonly #queue = new FairQueue();

  /** @param datapathSocket the path of the unix socket of the datapath process, which holds copies of the sockets */
  constructor(datapathSocket: string, handler: QueryHandler) {
    this.#held = HeldSockets.at(datapathSocket);
    this.#handler = handler;
  }

  begin(): void {
    this.#held.begin();
    // Keep the queries in containers diverted to this server. Docker needs a while to report many containers, and
    // its own resolver would meanwhile answer that the mesh's names do not exist.
    for (const socket of this.#held.inheritedAt(dockersResolver)) sendHeartbeat(socket);
  }

  end(): void {
    this.#held.end();
    this.#upstream.close();
    clearTimeout(this.#heartbeat);
    for (const sandbox of this.#sandboxes.values()) sandbox.close();
    this.#sandboxes.clear();
    for (const address of this.#open.keys()) this.#close(address);
  }

  listen(addresses: readonly string[]): Listening {
    this.#held.reconcile();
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
    return { addresses: [...this.#open.keys()], failures };
  }

  depositSockets(): void {
    this.#held.deposit();
  }

  serveIn(id: string, netns: string, identity: NetnsIdentity): readonly TableSpec[] {
    const present = this.#sandboxes.get(id);
    if (present !== undefined) {
      present.netns = netns;
      return present.diversions();
    }
    const sandbox = new SandboxResolver(this.#held, netns, identity, {
      datagram: (query, send) => this.admit({ query, isStream: false, client: id, isInSandbox: true, send }),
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

  isServingIn(id: string): boolean {
    return this.#sandboxes.has(id);
  }

  admit(asked: Asked): void {
    if (this.#queue.hasTime()) this.#handler.take(asked);
    // Only plain queries, whose size is limited, are queued. Other datagrams may be large, and are dropped.
    else if (isPlainQuery(asked.query)) this.#queue.add(this.#quotaKey(asked.client), () => this.#handler.take(asked));
  }

  forward({ query, isStream, client }: Asked, via: Omit<Via, "sandbox">): Promise<Buffer | undefined> {
    const sandbox = this.#sandboxes.get(client);
    return this.#upstream.ask(query, isStream, this.#quotaKey(client), { ...via, sandbox });
  }

  upstreamServers(): readonly string[] {
    return this.#upstream.servers;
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
        this.admit({ query, isStream: false, client, send: (response) => socket.send(response, port, client) }),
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
    const reader = new DnsFrameReader();
    const send = (response: Uint8Array) => {
      if (connection.writableLength > unreadBytesMax) connection.destroy();
      if (connection.writable) connection.write(framed(response));
    };
    for await (const data of connection.iterator({ destroyOnReturn: false }))
      for (const query of reader.take(data as Buffer)) {
        await this.#serialize(() => nextTurn());
        if (connection.destroyed) return;
        this.#handler.take({ query, isStream: true, client, send });
      }
    connection.end();
  }

  /**
   * Returns the key under which a client's queries count against its quota. Clients outside the mesh, such as those on
   * Docker's bridges, can forge their addresses, so they all share one key.
   */
  #quotaKey(client: string): string {
    return this.#sandboxes.has(client) || this.#handler.isOfMesh(client) || this.#open.has(client) ? client : "foreign";
  }
}
