/**
 * The DNS server inside a container's network namespace, in front of Docker's resolver
 * (features/dns/README.md#dns-inside-dockers-containers). It answers the names that the mesh has, and passes all other
 * queries on to that resolver. The rules divert queries only while the router sends heartbeats
 * (features/dns/README.md#dns-during-a-restart).
 */
import type { Socket as UdpSocket } from "node:dgram";
import { close } from "node:fs";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../../host/addon.ts";
import { dnsPort, dockersResolver } from "../../host/filter/dns-ports.ts";
import { chainsFrom, setOf, type TableSpec } from "../../host/kernel/state.ts";
import { TableWriter } from "../../host/kernel/tables.ts";
import { describeErrno } from "../../host/netlink/socket.ts";
import type { NetnsIdentity } from "../../host/netns.ts";
import { openOwner } from "../../host/nftables/kernel.ts";
import {
  assign,
  discard,
  drop,
  match,
  type NamedSet,
  type Rule,
  set,
  translateTo,
  update,
} from "../../host/nftables/rules.ts";
import type { HeldSockets } from "../held-sockets.ts";
import { datagramSocketOn } from "./datagram-socket.ts";
import { QuerySockets } from "./query-sockets.ts";

/** The source address of the queries that the router forwards to Docker's resolver. The rules do not divert these. */
const forwarder = "127.0.67.83";

/**
 * The packet mark of the router's sockets in the container. The rules drop responses without it as forged. When the
 * sockets close, the rules remain for a moment, in which a process of the container could bind the sockets' ports.
 */
const ownMark = 0x6783;
const tableName = "weave_dns";

/** The timeout for a query to Docker's resolver, which itself waits 4 seconds for each of up to three servers. */
export const dockerResolverTimeoutMs: Millis = 12_000;

export const heartbeatEveryMs: Millis = 500;
/** How long queries are still diverted to a router that sends no heartbeats. musl gives up after 5 seconds. */
const silenceMsMax: Millis = 4_000;
/**
 * An nftables set that contains the address of Docker's resolver as long as heartbeats arrive. The kernel expires the
 * element, so the diversion ends even if none of weave's processes works any more.
 */
const alive: NamedSet = {
  name: "alive",
  key: "ipv4_addr",
  flags: ["dynamic", "timeout"],
  size: 64,
  timeoutMs: silenceMsMax + heartbeatEveryMs,
};

/**
 * Sends a heartbeat, which keeps a container's queries diverted to the router. The rules drop the datagram afterwards.
 * @param socket the descriptor of the router's UDP socket in the container's network namespace
 */
export function sendHeartbeat(socket: number): void {
  loadAddon().sendEmpty(socket, dockersResolver, dnsPort);
}

export interface SandboxHandlers {
  datagram(query: Buffer, send: (response: Uint8Array) => void): void;
  connection(connection: Socket): void;
}

export class SandboxResolver {
  /** The path of the container's network namespace. */
  netns: string;
  /** The sockets in that namespace from which UDP queries are forwarded to Docker's resolver. */
  readonly querySockets = new QuerySockets(() => datagramSocketOn(connectIn(this.netns, false), 4), {
    timeoutMs: dockerResolverTimeoutMs,
  });
  readonly #held: HeldSockets;
  readonly #descriptors: Readonly<Record<"udp" | "tcp" | "nftables", number>>;
  readonly #udp: UdpSocket;
  readonly #tcp: Server;
  readonly #connections = new Set<Socket>();

  /**
   * Takes over the previous router's sockets, or opens new ones.
   * @throws the system's error if a socket cannot be opened
   */
  constructor(held: HeldSockets, netns: string, identity: NetnsIdentity, handlers: SandboxHandlers) {
    this.netns = netns;
    this.#held = held;
    this.#descriptors = socketsIn(held, netns, identity);
    for (const descriptor of Object.values(this.#descriptors)) held.add(descriptor);
    const udp = datagramSocketOn(this.#descriptors.udp, 4);
    udp.on("error", () => ignoreError("dns-client-retries"));
    udp.on("message", (query, { port, address }) =>
      // Drop the response if the socket is blocked. The container can block it at will, so no response may be queued.
      handlers.datagram(
        query,
        (response) => udp.getSendQueueCount() === 0 && udp.send(response, port, address, () => {}),
      ),
    );
    this.#udp = udp;
    this.#tcp = createServer({ allowHalfOpen: true }, (connection) => {
      this.#connections.add(connection.once("close", () => this.#connections.delete(connection)));
      handlers.connection(connection);
    });
    this.#tcp.on("error", () => ignoreError("dns-client-retries")).listen({ fd: this.#descriptors.tcp });
  }

  /**
   * Returns two alternative nftables tables that divert the namespace's queries to the router's sockets. The second
   * uses NAT, and is for kernels that refuse the first: newer kernels do not allow rewriting ports in a user namespace.
   */
  diversions(): readonly TableSpec[] {
    const ports = { udp: this.#udp.address().port, tcp: (this.#tcp.address() as AddressInfo).port };
    return (["rewrite", "nat"] as const).map((method) => ({
      ...diversionRules(ports, method),
      // The set starts with its element, because no heartbeat can be sent before the loopback interface is up.
      sets: [setOf(alive, [dockersResolver])],
      ownerSocket: this.#descriptors.nftables,
    }));
  }

  /** Keeps the container's queries diverted to the router. Call this method every `heartbeatEveryMs`. */
  beat(): void {
    sendHeartbeat(this.#descriptors.udp);
  }

  /** Removes the rules, so that queries go to Docker's resolver again, and closes the sockets. */
  async leave(): Promise<void> {
    const removal = { family: "ip", name: tableName, chains: [], ownerSocket: this.#descriptors.nftables } as const;
    // Remove the table explicitly. Otherwise it would last until the datapath process has closed its copy of the owning
    // socket, and the container might rejoin the network before that.
    await new TableWriter(undefined)
      .write(removal, undefined)
      .catch(() => ignoreError("dns-table-ends-with-its-socket"));
    this.close();
  }

  /** Closes the router's sockets. The rules stay in the container as long as the datapath process holds its copies. */
  close(): void {
    for (const descriptor of Object.values(this.#descriptors)) this.#held.remove(descriptor);
    this.#udp.close();
    this.querySockets.close();
    this.#tcp.close();
    for (const connection of this.#connections) connection.destroy();
    close(this.#descriptors.nftables, () => {});
  }
}

/**
 * Takes over or opens the router's sockets in a container's namespace. The kernel chooses their ports, so no process of
 * the container can occupy the ports first.
 */
function socketsIn(held: HeldSockets, netns: string, identity: NetnsIdentity) {
  const descriptors: number[] = [];
  const keep = (descriptor: number) => {
    descriptors.push(descriptor);
    return descriptor;
  };
  try {
    return {
      udp: keep(held.take(identity, "udp", dockersResolver) ?? open(netns, false, dockersResolver)),
      tcp: keep(held.take(identity, "tcp", dockersResolver) ?? open(netns, true, dockersResolver)),
      nftables: held.take(identity, "nftables") ?? openOwner(netns),
    };
  } catch (error) {
    for (const descriptor of descriptors) close(descriptor, () => {});
    throw error;
  }
}

/**
 * Opens a socket in a container's namespace for forwarding queries to Docker's resolver, and returns its descriptor.
 * A TCP socket is connected, and a UDP socket is not.
 * @throws an error with the system's reason if the socket cannot be opened
 */
export function connectIn(netns: string, isStream: boolean): number {
  return open(netns, isStream, forwarder, isStream ? dockersResolver : "");
}

function open(netns: string, isStream: boolean, address: string, peer = ""): number {
  const descriptor = loadAddon().openSocket(netns, isStream, address, 0, ownMark, false, peer, dnsPort);
  if (descriptor >= 0) return descriptor;
  throw new Error(`cannot bind ${address} in ${netns}: ${describeErrno(-descriptor).text}`);
}

type Ports = Readonly<Record<"udp" | "tcp", number>>;
/**
 * How queries are diverted. `rewrite` changes the port of each packet. `nat` decides once for each flow, so a client
 * that keeps its source port stays with the server that got its first query, even when the heartbeats begin or end.
 */
type Method = "rewrite" | "nat";

/** Builds the table that diverts a container's DNS queries to `ports`, the ports of the router's sockets there. */
export function diversionRules(ports: Ports, method: Method = "rewrite"): TableSpec {
  const queries: Rule[] = [];
  const responses: Rule[] = [];
  const translated: Rule[] = [];
  for (const [protocol, port] of Object.entries(ports)) {
    const isIn = match("meta l4proto", "==", protocol);
    const isFromServer = [isIn, match("ip saddr", "==", dockersResolver), match("th sport", "==", port)];
    const isHeartbeat = [...isFromServer, match("ip daddr", "==", dockersResolver), match("th dport", "==", dnsPort)];
    const isForServer = [isIn, match("ip saddr", "!=", forwarder), match("ip daddr", "==", set(alive.name))];
    // Check the mark in this early output chain, because the container's own rules may change the mark later.
    queries.push([...isFromServer, match("meta mark", "!=", ownMark), drop("forged_source")]);
    if (protocol === "udp") queries.push([...isHeartbeat, update(alive.name, "ip daddr"), discard]);
    const isQuery = [...isForServer, match("th dport", "==", dnsPort)];
    if (method === "rewrite") queries.push([...isQuery, assign("th dport", port)]);
    translated.push([...isQuery, translateTo(dockersResolver, port)]);
    responses.push([...isFromServer, assign("th sport", dnsPort)]);
  }
  // The priorities place the chains for queries before Docker's NAT rules, and the chain for responses after them.
  const hooks = {
    queries: { type: "filter", hook: "output", priority: -300 },
    responses: { type: "filter", hook: "postrouting", priority: 300 },
    translated: { type: "nat", hook: "output", priority: -101 },
  } as const;
  const chains = chainsFrom(method === "rewrite" ? { queries, responses } : { queries, translated }, hooks);
  return { family: "ip", name: tableName, sets: [alive], chains };
}
