/**
 * The DNS server inside a container's network namespace, in front of Docker's resolver (decision 0075). It answers the names that the
 * mesh has, and passes all other queries on to that resolver. The rules divert queries only while the router sends heartbeats
 * (decision 0124).
 */
import type { Socket as UdpSocket } from "node:dgram";
import { close } from "node:fs";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../../host/addon.ts";
import { dnsPort, dockersResolver } from "../../host/dns-ports.ts";
import { chainsFrom, setOf, type TableSpec } from "../../host/kernel/state.ts";
import { writeTable } from "../../host/kernel/tables.ts";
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
import { datagramSocketOn } from "./datagram-socket.ts";
import type { HeldSockets } from "./held-sockets.ts";

/** The source of the queries that we pass on, by which the rules know them. */
const forwarder = "127.0.67.83";

/** The mark of our sockets. A process of the container can take their ports when they close, a moment before the rules are gone. */
const ownMark = 0x6783;
const tableName = "weave_dns";

export const heartbeatEveryMs: Millis = 500;
/** Queries wait so long for a silent router. musl gives up after 5 seconds. */
const silenceMsMax: Millis = 4_000;
/** Has `dockersResolver` while heartbeats come. The kernel counts the time, so it needs no process that still works. */
const alive: NamedSet = {
  name: "alive",
  key: "ipv4_addr",
  flags: ["dynamic", "timeout"],
  size: 64,
  timeoutMs: silenceMsMax + heartbeatEveryMs,
};

/** `socket`: the UDP socket in a container. The rules drop the datagram. */
export function sendHeartbeat(socket: number): void {
  loadAddon().sendEmpty(socket, dockersResolver, dnsPort);
}

export interface SandboxHandlers {
  datagram(query: Buffer, send: (response: Uint8Array) => void): void;
  connection(connection: Socket): void;
}

export class Sandbox {
  /** The namespace's path. */
  netns: string;
  readonly #held: HeldSockets;
  readonly #descriptors: Readonly<Record<"udp" | "tcp" | "nftables", number>>;
  readonly #udp: UdpSocket;
  readonly #tcp: Server;
  readonly #connections = new Set<Socket>();

  /** Takes over the previous router's sockets, or opens new ones. @throws the system's error */
  constructor(held: HeldSockets, netns: string, identity: NetnsIdentity, handlers: SandboxHandlers) {
    this.netns = netns;
    this.#held = held;
    this.#descriptors = socketsIn(held, netns, identity);
    for (const descriptor of Object.values(this.#descriptors)) held.add(descriptor);
    const udp = datagramSocketOn(this.#descriptors.udp, 4);
    udp.on("error", () => ignoreError("dns-client-retries"));
    udp.on("message", (query, { port, address }) =>
      // The container decides whether its responses can be sent, so none may wait here.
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
   * Two tables that send the namespace's queries to our sockets. The second is for kernels that refuse the first: newer ones do not
   * rewrite a packet's ports in a user namespace.
   */
  diversions(): readonly TableSpec[] {
    const ports = { udp: this.#udp.address().port, tcp: (this.#tcp.address() as AddressInfo).port };
    return (["rewrite", "nat"] as const).map((method) => ({
      ...diversionRules(ports, method),
      // A heartbeat cannot be sent before the loopback interface is up.
      sets: [setOf(alive, [dockersResolver])],
      ownerSocket: this.#descriptors.nftables,
    }));
  }

  /** Call it every `heartbeatEveryMs`. */
  beat(): void {
    sendHeartbeat(this.#descriptors.udp);
  }

  /** Gives the queries back to Docker's resolver, and closes. */
  async leave(): Promise<void> {
    const removal = { family: "ip", name: tableName, chains: [], ownerSocket: this.#descriptors.nftables } as const;
    // Else it would last until the datapath process has closed its copy, and the container might join again before that.
    await writeTable(removal, undefined).catch(() => ignoreError("dns-table-ends-with-its-socket"));
    this.close();
  }

  /** The rules stay while the datapath process holds the sockets. */
  close(): void {
    for (const descriptor of Object.values(this.#descriptors)) this.#held.remove(descriptor);
    this.#udp.close();
    this.#tcp.close();
    for (const connection of this.#connections) connection.destroy();
    close(this.#descriptors.nftables, () => {});
  }
}

/** The kernel chooses the ports, so no process of the container can occupy them first. */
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

/** A descriptor of a socket for queries to Docker's resolver. Only one for TCP is connected. @throws the system's error */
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
 * `rewrite` decides for each packet. `nat` decides for each flow, so a client that keeps its source port stays with the server that got its
 * first query, also when the heartbeats begin or end.
 */
type Method = "rewrite" | "nat";

/** `ports`: of our sockets. */
export function diversionRules(ports: Ports, method: Method = "rewrite"): TableSpec {
  const [queries, responses, translated]: [Rule[], Rule[], Rule[]] = [[], [], []];
  for (const [protocol, port] of Object.entries(ports)) {
    const isIn = match("meta l4proto", "==", protocol);
    const isFromServer = [isIn, match("ip saddr", "==", dockersResolver), match("th sport", "==", port)];
    const isHeartbeat = [...isFromServer, match("ip daddr", "==", dockersResolver), match("th dport", "==", dnsPort)];
    const isForServer = [isIn, match("ip saddr", "!=", forwarder), match("ip daddr", "==", set(alive.name))];
    // Here, because the container's own rules may change the mark later.
    queries.push([...isFromServer, match("meta mark", "!=", ownMark), drop("forged_source")]);
    if (protocol === "udp") queries.push([...isHeartbeat, update(alive.name, "ip daddr"), discard]);
    const isQuery = [...isForServer, match("th dport", "==", dnsPort)];
    if (method === "rewrite") queries.push([...isQuery, assign("th dport", port)]);
    translated.push([...isQuery, translateTo(dockersResolver, port)]);
    responses.push([...isFromServer, assign("th sport", dnsPort)]);
  }
  // Before Docker's NAT, and after it.
  const hooks = {
    queries: { type: "filter", hook: "output", priority: -300 },
    responses: { type: "filter", hook: "postrouting", priority: 300 },
    translated: { type: "nat", hook: "output", priority: -101 },
  } as const;
  const chains = chainsFrom(method === "rewrite" ? { queries, responses } : { queries, translated }, hooks);
  return { family: "ip", name: tableName, sets: [alive], chains };
}
