/**
 * The sockets of control connections, with TLS (tls.ts). Executes the mesh's `dial`, `resolve`, `write`, `trust`,
 * `reading` and `close`, and reports each `TransportInput`.
 *
 * `accepted` and `dialed` are reported when TCP is open, before TLS costs anything. The mesh counts handshakes and
 * limits their time from then on, and may close the connection at once. `secured` follows, and only then are there
 * bytes in either direction. The peer's bytes and their processor time are limited until the mesh says by `trust` that
 * it has authenticated the peer.
 *
 * Connections that the mesh dials have odd numbers, accepted ones even numbers. After `close` nothing more is reported
 * of a connection. Its socket gets up to `lingerMs` to flush its output, and discards its input: closing a socket with
 * unread bytes would reset it, and the other end would not receive our reason.
 *
 * When an address is removed from this host, TCP notices only after seconds of silence that connections from it are
 * dead. So the host's addresses are checked every `checkAddressesEachMs`, and such connections are closed at once.
 */

import { lookup } from "node:dns/promises";
import { createServer, type Server, Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import type { Endpoint } from "../base/address.ts";
import { type DialTarget, isTunnel, parseTarget } from "../base/dial-target.ts";
import { WeaveError } from "../base/error.ts";
import { fallBackTo } from "../base/ignored-errors.ts";
import { parseIp, unmapped } from "../base/ip.ts";
import { bypasses, type HttpProxy } from "../base/proxy.ts";
import { readBuffered } from "../base/streams.ts";
import { readProxyLine } from "./connections/fronts.ts";
import type { Egress } from "./egress.ts";
import type { ConnectionId, HandshakeRefusal, MeshOutput, TransportInput, Trust } from "./mesh-types.ts";
import { channelOf, HostTls, type HostTlsOptions, type TlsEvents } from "./tls.ts";
import type { GuardedStream } from "./tls-guard/guarded-stream.ts";
import { type CpuShare, defaultCpuShare, HandshakeQueue } from "./tls-guard/handshake-queue.ts";

export type TransportOutput = Extract<
  MeshOutput,
  { readonly kind: "dial" | "resolve" | "write" | "trust" | "reading" | "close" }
>;

export interface TcpTransportOptions extends HostTlsOptions {
  /** The address to listen on; undefined for all, IPv4 and IPv6. */
  readonly host: string | undefined;
  /** The port to listen on. With 0 the kernel chooses, and `TcpTransport.port` returns its choice. */
  readonly port: number;
  /** A second port to listen on, such as 443. */
  readonly tlsPort?: number | undefined;
  /** The port that is dialled if a target names no port. */
  readonly defaultPort: number;
  /** The limit of accepted sockets at each port, including closing ones. More are dropped and counted. */
  readonly acceptedMax: number;
  readonly proxy?: HttpProxy | undefined;
  readonly egress?: Egress;
  /**
   * The share of CPU time for each of the two handshake queues, the strangers' and the members'. The default is
   * `defaultCpuShare`.
   */
  readonly cpuShare?: CpuShare;
  /** Called whenever handshakes must wait because their queue has used its share. */
  readonly onHandshakesDelayed?: (queue: "strangers" | "members") => void;
}

export const defaultAcceptedMax = 1_536;

const lingerMs = 1_000;
/** A peer that sends more than this after `close` is not going to read our reason: its socket is destroyed. */
const lingerBytesMax = 524_288;
/** A send backlog is first reported at this many bytes, again whenever it doubles, and as 0 once it falls below. */
const backlogReportedFrom = 65_536;
const tlsRecordBytesMax = 16_384;
const endpointsMax = 7;
/** How long to wait for DNS before the proxy is used. A site with a proxy may drop DNS queries for outside names. */
const lookupBeforeProxyMs = 3_000;

interface Held {
  /** The TCP socket, or the TLS socket to an `https://` proxy. */
  readonly socket: Socket;
  /** The IP address of the socket's other end. */
  readonly remote: string;
  /** The queue in which the steps of the handshake wait. */
  queue: HandshakeQueue;
  /** The filtering stream between `socket` and OpenSSL. It is set when the TLS handshake starts. */
  stream?: GuardedStream;
  /** The TLS socket on top of `stream`. It is set when the TLS handshake has finished. */
  secured?: TLSSocket;
  /** The first error on the connection, which is reported when the socket closes. */
  failure?: { readonly reason: string; readonly refusal?: HandshakeRefusal };
  /** The total number of bytes that the mesh has written to this connection. */
  written: number;
  isMeasuringBacklog: boolean;
  backlogReported: number;
}

export class TcpTransport {
  readonly #options: TcpTransportOptions;
  readonly #onInput: (input: TransportInput) => void;
  readonly #held = new Map<ConnectionId, Held>();
  readonly #openingTunnels = new Map<ConnectionId, AbortController>();
  readonly #tls: HostTls;
  readonly #strangerQueue: HandshakeQueue;
  /** A separate queue for our own dials and for handshakes from members' addresses, which strangers cannot delay. */
  readonly #memberQueue: HandshakeQueue;
  readonly #servers: Server[] = [];
  #nextAccepted: ConnectionId = 2;
  #dropped = 0;
  #addresses: ReadonlySet<string> = new Set();

  constructor(options: TcpTransportOptions, onInput: (input: TransportInput) => void) {
    this.#options = options;
    this.#onInput = onInput;
    this.#tls = new HostTls(options);
    const share = options.cpuShare ?? defaultCpuShare;
    this.#strangerQueue = new HandshakeQueue(share, () => options.onHandshakesDelayed?.("strangers"));
    this.#memberQueue = new HandshakeQueue(share, () => options.onHandshakesDelayed?.("members"));
  }

  /** The port that we listen on. */
  get port(): number {
    const address = this.#servers[0]?.address();
    return address && typeof address === "object" ? address.port : this.#options.port;
  }

  /** The number of open sockets, and the number of connections that the listeners dropped. */
  get counters(): { readonly open: number; readonly dropped: number } {
    return { open: this.#held.size, dropped: this.#dropped };
  }

  /** Throws `MESH_LISTEN_FAILED` if the port is in use or the address does not belong to this host. */
  async listen(): Promise<void> {
    const { port, tlsPort } = this.#options;
    await this.#listenAt(port, "--port");
    if (tlsPort !== undefined && tlsPort !== port) await this.#listenAt(tlsPort, "another --tls-port");
    this.checkAddresses();
  }

  execute(output: TransportOutput): void {
    switch (output.kind) {
      case "dial":
        if (isTunnel(output.endpoint)) void this.#dialTunnel(output.connection, output.endpoint);
        else this.#dial(output.connection, output.endpoint);
        return;
      case "resolve":
        void this.#resolve(output.target);
        return;
      case "write":
        this.#write(output.connection, output.bytes);
        return;
      case "trust":
        this.#trust(output.connection, output.trust);
        return;
      case "reading":
        this.#held.get(output.connection)?.stream?.setPaused(output.isPaused);
        return;
      case "close":
        this.#close(output.connection);
        return;
    }
  }

  /**
   * Dials the target through `egress`, and closes the connection after the TLS handshake. Returns whether a router of
   * this mesh answered. An open TCP connection would not show that, because a captive portal accepts every connection.
   * The probe is not reported to the mesh.
   */
  async probe(target: DialTarget, egress: Egress, signal: AbortSignal): Promise<boolean> {
    const { openTunnel } = await import("./tunnel.ts");
    const end = new AbortController();
    const ended = AbortSignal.any([signal, end.signal]);
    const handshake = (socket: Socket) =>
      new Promise<boolean>((resolve) => {
        if (socket.destroyed) return resolve(false);
        socket.once("close", () => resolve(false));
        const secured = (tls: TLSSocket) => resolve(channelOf(tls) !== undefined);
        this.#tls.connect(socket, target.host, this.#memberQueue, { secured, failed: () => resolve(false) });
      });
    return openTunnel(target, target.proxied && this.#options.proxy, ended, egress)
      .then(handshake)
      .catch(fallBackTo(false, "test-connection-failed"))
      .finally(() => end.abort());
  }

  /**
   * Ends the connections and dials whose remote IP address matches, and reports each as closed at once.
   * With `includesTunnels`, all tunnels that are still opening are ended too.
   */
  closeWhere(matches: (remote: string) => boolean, includesTunnels: boolean, reason: string): void {
    const held = [...this.#held].flatMap(([connection, { remote }]) => (matches(remote) ? [connection] : []));
    for (const connection of [...held, ...(includesTunnels ? this.#openingTunnels.keys() : [])]) {
      const socket = this.#held.get(connection)?.socket;
      // Reset the connection, because after an ordinary close the kernel would go on sending through the old interface.
      // A TLS socket is only destroyed, because Node cannot reset it.
      if (socket?.readyState === "open" && !("encrypted" in socket)) socket.resetAndDestroy();
      else socket?.destroy();
      this.#close(connection);
      this.#onInput({ kind: "closed", connection, reason });
    }
  }

  /** Stops listening, and closes every socket after its written bytes are sent or after `lingerMs`. */
  async stop(): Promise<void> {
    for (const connection of [...this.#held.keys(), ...this.#openingTunnels.keys()]) this.#close(connection);
    await Promise.all(this.#servers.splice(0).map((server) => new Promise((resolve) => server.close(resolve))));
  }

  /** Closes the connections whose local address the host has lost. Call it when its addresses may have changed. */
  checkAddresses(): void {
    const before = this.#addresses;
    this.#addresses = ownAddresses();
    for (const { socket } of Array.from(this.#held.values())) {
      const local = withoutZone(socket.localAddress);
      if (local === undefined || !before.has(local) || this.#addresses.has(local)) continue;
      socket.destroy(new Error(`this host no longer has the address ${local}`));
    }
  }

  /** Listens on a port. `remedy` is the option that the error message suggests for choosing another port. */
  async #listenAt(port: number, remedy: string): Promise<void> {
    const { host } = this.#options;
    try {
      await this.#listenOn(host ?? "::", port);
    } catch (cause) {
      const code = (cause as NodeJS.ErrnoException).code;
      const withoutIpv6 = host === undefined && (code === "EAFNOSUPPORT" || code === "EADDRNOTAVAIL");
      if (!withoutIpv6)
        throw new WeaveError(
          "MESH_LISTEN_FAILED",
          `cannot listen on TCP port ${port}: ${code}. Stop the other program or use ${remedy}`,
          { port, host, code },
          cause,
        );
      await this.#listenOn("0.0.0.0", port);
    }
  }

  #listenOn(host: string, port: number): Promise<void> {
    const server = createServer({ noDelay: true });
    server.maxConnections = this.#options.acceptedMax;
    server.on("connection", (socket) => this.#accepted(socket));
    server.on("drop", () => this.#dropped++);
    return new Promise((resolve, reject) => {
      server.once("error", reject);
      server.listen({ host, port, backlog: 512 }, () => {
        this.#servers.push(server);
        server.off("error", reject);
        // A failed accept (no file descriptors left) concerns that connection only.
        server.on("error", () => this.#dropped++);
        resolve();
      });
    });
  }

  #accepted(socket: Socket): void {
    const remote = this.#remoteOf(socket);
    const local = endpointOf(socket.localAddress, socket.localPort);
    if (!remote || !local) {
      socket.destroy();
      return;
    }
    const connection = this.#nextAccepted;
    this.#nextAccepted += 2;
    const held = this.#hold(connection, socket, remote.host, this.#strangerQueue);
    socket.once("readable", () => void this.#firstBytes(connection, held));
    this.#onInput({ kind: "accepted", connection, remote, local });
  }

  /** Reads the PROXY protocol line, if a front sent one before TLS, and then starts the TLS handshake. */
  async #firstBytes(connection: ConnectionId, held: Held): Promise<void> {
    const { socket } = held;
    const first = readBuffered(socket);
    if (first === undefined || !this.#held.has(connection)) return;
    const line = readProxyLine(first);
    if (line) this.#onInput({ kind: "forwarded", connection, client: line.client });
    socket.unshift(line?.rest ?? first);
    // Wait for one iteration of the event loop: if the mesh has refused the connection, its `close` may run only then.
    await nextTurn();
    if (!this.#held.has(connection)) return;
    // If the socket has already reached end of file, destroy it here, because TLS would not notice that.
    if (socket.readableEnded || socket.destroyed) socket.destroy();
    else held.stream = this.#tls.accept(socket, held.queue, this.#tlsEventsOf(connection, held));
  }

  #dial(connection: ConnectionId, endpoint: Endpoint): void {
    const { egress } = this.#options;
    const host = egress?.translation?.outgoing(endpoint.host) ?? endpoint.host;
    let socket: Socket;
    try {
      socket = egress?.socketFor(host) ?? new Socket();
    } catch (error) {
      this.#onInput({ kind: "dial-failed", connection, reason: (error as Error).message });
      return;
    }
    socket.setNoDelay(true);
    const failed = (error: NodeJS.ErrnoException) => {
      if (this.#held.delete(connection))
        this.#onInput({ kind: "dial-failed", connection, reason: error.code ?? error.message });
    };
    const held = this.#hold(connection, socket, host, this.#memberQueue);
    socket.once("error", failed);
    socket.once("connect", () => {
      socket.off("error", failed);
      if (this.#held.has(connection)) this.#dialed(connection, held, endpoint);
    });
    socket.connect({ host, port: endpoint.port });
  }

  async #dialTunnel(connection: ConnectionId, target: DialTarget): Promise<void> {
    const opening = new AbortController();
    this.#openingTunnels.set(connection, opening);
    const { openTunnel, TunnelError } = await import("./tunnel.ts");
    await openTunnel(target, target.proxied && this.#options.proxy, opening.signal, this.#options.egress).then(
      (socket) => {
        const remote = hostOf(socket.remoteAddress ?? "");
        if (this.#openingTunnels.delete(connection))
          this.#dialed(connection, this.#hold(connection, socket, remote, this.#memberQueue), target);
      },
      (error: Error) => {
        opening.abort();
        const code = error instanceof TunnelError ? error.code : "tunnel-failed";
        // For a target without `tls://` the proxy was only the last resort, and may have been configured for other
        // programs. So the message first says that the direct connection failed.
        const reason = target.tls ? error.message : `the direct connection failed; ${error.message}`;
        if (this.#openingTunnels.delete(connection)) this.#onInput({ kind: "dial-failed", connection, reason, code });
      },
    );
  }

  #dialed(connection: ConnectionId, held: Held, endpoint: Endpoint): void {
    const { socket } = held;
    const local = endpointOf(socket.localAddress, socket.localPort) ?? endpoint;
    const remote = this.#remoteOf(socket) ?? endpoint;
    this.#onInput({ kind: "dialed", connection, remote, local });
    if (!this.#held.has(connection)) return;
    held.stream = this.#tls.connect(socket, endpoint.host, held.queue, this.#tlsEventsOf(connection, held));
  }

  /** Returns the real address of the socket's other end, which other hosts can use too. */
  #remoteOf(socket: Socket): Endpoint | undefined {
    const remote = endpointOf(socket.remoteAddress, socket.remotePort);
    const translation = this.#options.egress?.translation;
    return remote && translation ? { ...remote, host: translation.incoming(remote.host) } : remote;
  }

  #hold(connection: ConnectionId, socket: Socket, remote: string, queue: HandshakeQueue): Held {
    const held: Held = { socket, remote, queue, written: 0, isMeasuringBacklog: false, backlogReported: 0 };
    this.#held.set(connection, held);
    socket.on("error", (error: NodeJS.ErrnoException) => {
      held.failure ??= { reason: error.code ?? error.message };
      socket.destroy();
    });
    // A TLS socket closes the socket below it, and may emit its error only afterwards. So the report waits for the end
    // of this event loop iteration.
    socket.once("close", () =>
      setImmediate(() => {
        const failure = held.failure ?? { reason: "closed by the peer" };
        if (this.#held.delete(connection)) this.#onInput({ kind: "closed", connection, ...failure });
      }),
    );
    return held;
  }

  #trust(connection: ConnectionId, trust: Trust): void {
    const held = this.#held.get(connection);
    if (!held) return;
    if (trust === "authenticated") held.stream?.passAll();
    else {
      held.queue = trust === "member-address" ? this.#memberQueue : this.#strangerQueue;
      held.stream?.useQueue(held.queue);
    }
  }

  #tlsEventsOf(connection: ConnectionId, held: Held): TlsEvents {
    return {
      secured: (socket) => this.#secured(connection, socket),
      failed: (reason, refusal) => {
        held.failure ??= { reason, ...(refusal && { refusal }) };
      },
    };
  }

  #secured(connection: ConnectionId, socket: TLSSocket): void {
    const held = this.#held.get(connection);
    const channel = channelOf(socket);
    if (!held || !channel) {
      if (held) held.failure ??= { reason: "the peer has no certificate with an Ed25519 key" };
      socket.destroy();
      return;
    }
    held.secured = socket;
    readWholeWrites(socket, (bytes) => {
      if (this.#held.has(connection)) this.#onInput({ kind: "bytes", connection, bytes });
    });
    socket.on("drain", () => this.#reportBacklog(connection, 0));
    this.#onInput({ kind: "secured", connection, channel });
  }

  async #resolve(target: string): Promise<void> {
    this.#onInput({ kind: "resolved", target, endpoints: await this.#dialOptionsTo(target) });
  }

  /**
   * Resolves a target to the endpoints to dial, in the order in which to try them.
   * A target without `tls://` is tried directly before the proxy, because few proxies allow a router's own port.
   */
  async #dialOptionsTo(text: string): Promise<readonly DialTarget[]> {
    const { proxy, defaultPort, egress } = this.#options;
    const target = parseTarget(text, defaultPort);
    if (!target) return [];
    const proxied = proxy && !bypasses(proxy, target) ? ({ ...target, proxied: true } as const) : undefined;
    if (target.tls) return [proxied ?? target];
    const addresses =
      egress?.lookup(target.host) ??
      lookup(target.host, { all: true }).then((found) => found.map(({ address }) => address));
    const direct = addresses.then(
      (found) => found.slice(0, endpointsMax).map((host) => ({ host, port: target.port })),
      fallBackTo([], "dial-reports-an-unknown-name"),
    );
    if (!proxied) return direct;
    return [...(await Promise.race([direct, sleep(lookupBeforeProxyMs, [], { ref: false })])), proxied];
  }

  #write(connection: ConnectionId, bytes: Uint8Array): void {
    const held = this.#held.get(connection);
    if (!held?.secured) return;
    held.secured.write(bytes);
    held.written += bytes.length;
    if (held.secured.writableLength >= backlogReportedFrom) void this.#measureBacklog(connection, held);
  }

  /**
   * Reports the send backlog after a delay. A TLS socket counts bytes as unwritten for up to two iterations of the
   * event loop, even if the kernel takes them at once. So only older bytes count as a backlog. Otherwise each large
   * write would make the TCP fallback drop packets.
   */
  async #measureBacklog(connection: ConnectionId, held: Held): Promise<void> {
    if (held.isMeasuringBacklog) return;
    held.isMeasuringBacklog = true;
    const before = held.written;
    for (let turn = 0; turn < 3; turn++) await nextTurn();
    held.isMeasuringBacklog = false;
    const waiting = held.secured?.writableLength ?? 0;
    const newer = held.written - before;
    this.#reportBacklog(connection, waiting > newer ? waiting : 0);
    if (newer > 0 && waiting >= backlogReportedFrom && this.#held.has(connection))
      void this.#measureBacklog(connection, held);
  }

  #reportBacklog(connection: ConnectionId, bytes: number): void {
    const held = this.#held.get(connection);
    if (!held) return;
    const last = held.backlogReported;
    const rising = bytes >= backlogReportedFrom && (last === 0 || bytes >= 2 * last);
    const drained = bytes < backlogReportedFrom && last > 0;
    if (!rising && !drained) return;
    held.backlogReported = drained ? 0 : bytes;
    this.#onInput({ kind: "backlog", connection, bytes: held.backlogReported });
  }

  #close(connection: ConnectionId): void {
    this.#openingTunnels.get(connection)?.abort();
    this.#openingTunnels.delete(connection);
    const held = this.#held.get(connection);
    if (!held) return;
    this.#held.delete(connection);
    const { socket, stream, secured } = held;
    if (held.written === 0 || socket.destroyed) {
      socket.destroy();
      return;
    }
    const timer = setTimeout(() => socket.destroy(), lingerMs);
    socket.once("close", () => clearTimeout(timer));
    let received = 0;
    socket.on("data", (chunk) => {
      received += chunk.length;
      if (received > lingerBytesMax) socket.destroy();
    });
    stream?.discardAll();
    secured?.end();
  }
}

/**
 * Passes received data to `onBytes`, and joins the TLS records of one large write first. Node reports each record
 * separately, and each report would cost the router a step of its state machines. A record that is not full ends a
 * write. Full records wait at most until the end of the current event loop iteration.
 */
function readWholeWrites(socket: TLSSocket, onBytes: (bytes: Uint8Array) => void): void {
  const records: Buffer[] = [];
  const flush = () => {
    const [first, ...more] = records.splice(0);
    if (first) onBytes(viewOf(more.length > 0 ? Buffer.concat([first, ...more]) : first));
  };
  socket.on("data", (record: Buffer) => {
    records.push(record);
    if (record.length !== tlsRecordBytesMax) flush();
    else if (records.length === 1) setImmediate(flush);
  });
}

function endpointOf(host: string | undefined, port: number | undefined): Endpoint | undefined {
  return host === undefined || port === undefined ? undefined : { host: hostOf(host), port };
}

/** Converts an IPv4-mapped address of an IPv6 socket to IPv4. An address with a zone is returned unchanged. */
function hostOf(text: string): string {
  const ip = parseIp(text);
  return ip === undefined ? text : unmapped(ip);
}

function withoutZone(host: string | undefined): string | undefined {
  return host === undefined ? undefined : hostOf(host).split("%", 1)[0];
}

function ownAddresses(): ReadonlySet<string> {
  return new Set(Object.values(networkInterfaces()).flatMap((rows) => (rows ?? []).map(({ address }) => address)));
}

function viewOf(chunk: Buffer): Uint8Array {
  return new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
}
