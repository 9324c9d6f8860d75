/**
 * Passes queries on to the servers of the host's resolv.conf, as they came and by the same transport. The same
 * query goes out once however many clients wait for it: so if a server forwards it back to us, that copy waits with
 * the rest and does not loop.
 */

import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { connect, Socket } from "node:net";
import { familyOf } from "../../base/ip.ts";
import { dockersResolver } from "../../host/dns-ports.ts";
import { resolvConf, serversIn } from "../../host/resolv-conf.ts";
import { ClientQuota } from "./client-quota.ts";
import { numberedAs, passedOn, questionEnd } from "./query.ts";
import { connectIn } from "./sandbox.ts";
import { FrameReader, framed } from "./stream.ts";
import { uncached } from "./uncached.ts";

const port = 53;
const patienceMs = 2_000;
/** A client's own repetition waits for the first query, so it cannot replace a lost datagram. */
const resendMs = 700;
/** Docker's resolver waits 4 seconds for each of up to three servers. */
const dockersPatienceMs = 12_000;
const rereadMs = 5_000;
/** Queries that wait for a response, of all clients. */
const queriesMax = 1_024;
const headerLength = 12;
/** SERVFAIL, NOTIMP and REFUSED: the next server may respond. The C library asks it after the same codes. */
const refusals = [2, 4, 5];

/** Where a query goes in place of the host's servers. The first field that is set counts. */
interface Via {
  /** A cluster's server. */
  readonly server?: string | undefined;
  /** The namespace of Docker's resolver. */
  readonly netns?: string | undefined;
  /** The servers of Docker's option `--dns`. */
  readonly chosen?: readonly string[] | undefined;
}

export class Upstream {
  readonly #isOwn: (address: string) => boolean;
  readonly #underWay = new Map<string, Promise<Buffer | undefined>>();
  readonly #quota = new ClientQuota(queriesMax);
  #servers: readonly string[] = [];
  #readAt = Number.NEGATIVE_INFINITY;
  /** The server that answered last is asked first. */
  #first: string | undefined;

  /** `isOwn`: whether we are asked there. */
  constructor(isOwn: (address: string) => boolean) {
    this.#isOwn = isOwn;
  }

  /**
   * `client`: the key of its quota. Undefined: no server answered in time, or
   * the client waits for too many responses already.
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

  #serversFor({ chosen = [] }: Via): readonly string[] {
    const others = chosen.filter((address) => !this.#isOwn(address));
    return others.length > 0 ? others : this.servers;
  }

  /** A query that is under way already is not sent again. */
  #askOnce(query: Buffer, isStream: boolean, via: Via): Promise<Buffer | undefined> {
    const key = `${via.server ?? via.netns ?? via.chosen?.join()} ${isStream} ${query.toString("latin1", 2)}`;
    const asked =
      this.#underWay.get(key) ?? this.#askAll(query, isStream, via).finally(() => this.#underWay.delete(key));
    this.#underWay.set(key, asked);
    return asked;
  }

  /** The first response that is not a refusal, or else the last refusal. */
  async #askAll(query: Buffer, isStream: boolean, via: Via): Promise<Buffer | undefined> {
    const ask = isStream ? askByTcp : askByUdp;
    if (via.server !== undefined) {
      const response = await ask(via.server, query).catch(() => undefined);
      return response && uncached(response);
    }
    if (via.netns !== undefined) return ask(dockersResolver, query, via.netns).catch(() => undefined);
    let refusal: Buffer | undefined;
    for (const server of this.#serversFor(via).toSorted(
      (a, b) => Number(b === this.#first) - Number(a === this.#first),
    )) {
      // A failure to open a socket counts as no response.
      const response = await ask(server, query).catch(() => undefined);
      if (response === undefined) continue;
      if (!isRefusal(response)) {
        this.#first = server;
        return response;
      }
      refusal = response;
    }
    return refusal;
  }
}

export function isRefusal(response: Buffer): boolean {
  return refusals.includes((response[3] as number) & 15);
}

/** Uses a new port and a random id, so that an attacker cannot forge the response. */
function askByUdp(server: string, query: Buffer, netns?: string): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    const fd = netns === undefined ? undefined : connectIn(netns, false);
    const socket = createSocket(familyOf(server) === "IPv6" ? "udp6" : "udp4");
    const asked = Buffer.from(query);
    asked.writeUInt16BE(randomInt(65_536));
    let isOver = false;
    let resending: NodeJS.Timeout | undefined;
    const end = (response: Buffer | undefined) => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      clearInterval(resending);
      socket.close();
      resolve(response);
    };
    const timer = setTimeout(() => end(undefined), fd === undefined ? patienceMs : dockersPatienceMs);
    socket.on("error", () => end(undefined));
    socket.on("message", (response) => {
      if (isResponseTo(response, asked)) end(response);
    });
    socket.once("connect", () => {
      socket.send(asked);
      if (fd === undefined) resending = setInterval(() => socket.send(asked), resendMs);
    });
    if (fd !== undefined) socket.bind({ fd });
    socket.connect(port, server);
  });
}

function askByTcp(server: string, query: Buffer, netns?: string): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    const socket = netns === undefined ? connect(port, server) : new Socket({ fd: connectIn(netns, true) });
    const reader = new FrameReader();
    const end = (response: Buffer | undefined) => {
      socket.destroy();
      resolve(response);
    };
    socket.setTimeout(netns === undefined ? patienceMs : dockersPatienceMs, () => end(undefined));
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
  // Some refuse with a header alone.
  if (response.readUInt16BE(4) === 0) return response.length === headerLength;
  return (
    response.toString("latin1", headerLength, end).toLowerCase() ===
    asked.toString("latin1", headerLength, end).toLowerCase()
  );
}
