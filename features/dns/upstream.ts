/**
 * Forwards DNS queries to the servers in the host's resolv.conf, by the transport (UDP or TCP) on which they arrived.
 * Identical queries are sent only once, however many clients wait for the response. So if an upstream server forwards
 * a query back to this router, that copy waits with the other clients and does not loop.
 */

import { randomInt } from "node:crypto";
import { connect, Socket } from "node:net";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { familyOf } from "../../base/ip.ts";
import { dockersResolver } from "../../host/filter/dns-ports.ts";
import { resolvConf, serversIn } from "../../host/system/resolv-conf.ts";
import { ClientQuota } from "./client-quota.ts";
import { newDatagramSocket } from "./datagram-socket.ts";
import { numberedAs, passedOn, questionEnd } from "./query.ts";
import { QuerySockets } from "./query-sockets.ts";
import { connectIn, dockerResolverTimeoutMs, type SandboxResolver } from "./sandbox.ts";
import { DnsFrameReader, framed } from "./stream.ts";
import { uncached } from "./uncached.ts";

const port = 53;
const upstreamTimeoutMs = 2_000;
/**
 * How often an unanswered UDP query is sent again. A client's own retry only joins the pending query, so it cannot make
 * up for a lost datagram.
 */
const resendMs = 700;
const rereadMs = 5_000;
/** The maximum number of forwarded queries, of all clients together, that wait for a response. */
const queriesMax = 1_024;
const headerLength = 12;
/** The response codes SERVFAIL, NOTIMP and REFUSED, after which the next server is tried, as the C library does. */
const refusals = [2, 4, 5];
/** A failure to open a socket counts as no response. */
const withoutResponse = fallBackTo(undefined, "dns-upstream-is-unreachable");

/** Alternatives to the host's own upstream servers for one query. The first field that is set is used. */
export interface Via {
  /** The address of a Kubernetes cluster's DNS server. */
  readonly server?: string | undefined;
  /** The container in whose network namespace the query is sent to Docker's resolver. */
  readonly sandbox?: Pick<SandboxResolver, "netns" | "querySockets"> | undefined;
  /** The servers of Docker's option `--dns`. */
  readonly chosen?: readonly string[] | undefined;
}

export class Upstream {
  readonly #isOwn: (address: string) => boolean;
  readonly #inProgress = new Map<string, Promise<Buffer | undefined>>();
  readonly #quota = new ClientQuota(queriesMax);
  readonly #sockets = {
    IPv4: new QuerySockets(() => newDatagramSocket(4), { timeoutMs: upstreamTimeoutMs, resendMs }),
    IPv6: new QuerySockets(() => newDatagramSocket(6), { timeoutMs: upstreamTimeoutMs, resendMs }),
  };
  #servers: readonly string[] = [];
  #readAt = Number.NEGATIVE_INFINITY;
  /** The upstream server that gave the last useful response. It is tried first for the next query. */
  #first: string | undefined;

  /** @param isOwn tells whether the router's own DNS server listens at an address. Queries are not forwarded there */
  constructor(isOwn: (address: string) => boolean) {
    this.#isOwn = isOwn;
  }

  /**
   * Forwards a query and returns the response. Returns undefined if no server responded in time, or if the client has
   * too many pending queries already.
   * @param client the key under which the query counts against the quota
   */
  async ask(query: Buffer, isStream: boolean, client: string, via: Via = {}): Promise<Buffer | undefined> {
    const leave = this.#quota.take(client);
    if (leave === undefined) return undefined;
    try {
      const forwarded = passedOn(query);
      const response = forwarded && (await this.#askOnce(forwarded, isStream, via));
      return response && numberedAs(query, response);
    } finally {
      leave();
    }
  }

  get servers(): readonly string[] {
    const now = performance.now();
    if (now >= this.#readAt + rereadMs) {
      this.#readAt = now;
      this.#servers = serversIn(resolvConf).filter((address) => !this.#isOwn(address));
    }
    return this.#servers;
  }

  close(): void {
    for (const sockets of Object.values(this.#sockets)) sockets.close();
  }

  #serversFor({ chosen = [] }: Via): readonly string[] {
    const others = chosen.filter((address) => !this.#isOwn(address));
    return others.length > 0 ? others : this.servers;
  }

  /** Forwards a query, unless an identical query is pending. In that case both share the response. */
  #askOnce(query: Buffer, isStream: boolean, via: Via): Promise<Buffer | undefined> {
    const key = `${via.server ?? via.sandbox?.netns ?? via.chosen?.join()} ${isStream} ${query.toString("latin1", 2)}`;
    const asked =
      this.#inProgress.get(key) ?? this.#askAll(query, isStream, via).finally(() => this.#inProgress.delete(key));
    this.#inProgress.set(key, asked);
    return asked;
  }

  /** Tries the servers in order. Returns the first response that is not a refusal, or else the last refusal. */
  async #askAll(query: Buffer, isStream: boolean, via: Via): Promise<Buffer | undefined> {
    if (via.server !== undefined) {
      const response = await this.#askServer(via.server, query, isStream);
      return response && uncached(response);
    }
    if (via.sandbox !== undefined) return askDocker(via.sandbox, query, isStream);
    let refusal: Buffer | undefined;
    const servers = this.#serversFor(via);
    const preferred = servers.filter((server) => server === this.#first);
    const remaining = servers.filter((server) => server !== this.#first);
    for (const server of [...preferred, ...remaining]) {
      const response = await this.#askServer(server, query, isStream);
      if (response === undefined) continue;
      if (!isRefusal(response)) {
        this.#first = server;
        return response;
      }
      refusal = response;
    }
    return refusal;
  }

  #askServer(server: string, query: Buffer, isStream: boolean): Promise<Buffer | undefined> {
    const response = isStream ? askByTcp(server, query) : askByUdp(this.#sockets[familyOf(server)], server, query);
    return response.catch(withoutResponse);
  }
}

function askDocker(
  sandbox: NonNullable<Via["sandbox"]>,
  query: Buffer,
  isStream: boolean,
): Promise<Buffer | undefined> {
  const response = isStream
    ? askByTcp(dockersResolver, query, sandbox.netns)
    : askByUdp(sandbox.querySockets, dockersResolver, query);
  return response.catch(withoutResponse);
}

export function isRefusal(response: Buffer): boolean {
  return refusals.includes((response[3] as number) & 15);
}

/** Sends a query by UDP, with a new source port and a random id, so that an attacker cannot forge the response. */
function askByUdp(sockets: QuerySockets, server: string, query: Buffer): Promise<Buffer | undefined> {
  const asked = Buffer.from(query);
  asked.writeUInt16BE(randomInt(65_536));
  return sockets.exchange({ server, port, query: asked, isResponse: isResponseTo });
}

function askByTcp(server: string, query: Buffer, netns?: string): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    const socket = netns === undefined ? connect(port, server) : new Socket({ fd: connectIn(netns, true) });
    const reader = new DnsFrameReader();
    const end = (response: Buffer | undefined) => {
      socket.destroy();
      resolve(response);
    };
    socket.setTimeout(netns === undefined ? upstreamTimeoutMs : dockerResolverTimeoutMs, () => end(undefined));
    socket.on("error", () => end(undefined));
    socket.once("close", () => end(undefined));
    socket.on("data", (data: Buffer) => {
      const [response] = reader.take(data);
      if (response !== undefined) end(isResponseTo(response, query) ? response : undefined);
    });
    socket.write(framed(query));
  });
}

/** Whether the response has the query's id and question. The question's letters may differ in case. */
function isResponseTo(response: Buffer, asked: Buffer): boolean {
  if (response.length < headerLength || ((response[2] as number) & 0x80) === 0) return false;
  if (response.readUInt16BE() !== asked.readUInt16BE()) return false;
  const end = questionEnd(asked);
  // Some servers refuse a query with a bare header that does not repeat the question.
  if (response.readUInt16BE(4) === 0) return response.length === headerLength;
  return (
    response.toString("latin1", headerLength, end).toLowerCase() ===
    asked.toString("latin1", headerLength, end).toLowerCase()
  );
}
