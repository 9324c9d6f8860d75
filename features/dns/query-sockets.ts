/**
 * The UDP sockets from which queries are forwarded. Each query has a socket to itself, and leaves from a new random
 * port, so that an attacker cannot forge the response (RFC 5452).
 *
 * Opening a socket is expensive, above all in a container's namespace, so sockets are reused. Their ports are not: if
 * the kernel chose a UDP socket's port, it releases the port when the socket is disconnected, and draws another at the
 * next `connect`.
 */
import type { Socket } from "node:dgram";
import type { Millis } from "../../base/time.ts";

/** The number of sockets that are kept for later queries. Most clients ask for A and AAAA records at once. */
const idleMax = 2;

export interface Timing {
  /** How long a query waits for its response. A socket that has sent no new query for this long is closed. */
  readonly timeoutMs: Millis;
  /** How often a query is sent again while it is unanswered. By default it is sent once. */
  readonly resendMs?: Millis;
}

export interface DnsExchange {
  /** The server's IP address. */
  readonly server: string;
  readonly port: number;
  readonly query: Buffer;
  isResponse(datagram: Buffer, query: Buffer): boolean;
}

export class QuerySockets {
  readonly #open: () => Socket;
  readonly #timing: Timing;
  /** Disconnected sockets with empty receive queues. They have no port, so nothing can arrive. Some may have timed out. */
  #idle: QuerySocket[] = [];
  #isClosed = false;

  /** @param open returns a socket with a synchronous `lookup`, which is not bound to a port of the caller's choice */
  constructor(open: () => Socket, timing: Timing) {
    this.#open = open;
    this.#timing = timing;
  }

  /** Sends a query. Resolves with the response, or with undefined after an error or the timeout. Rejects if `open` throws. */
  exchange(exchange: DnsExchange): Promise<Buffer | undefined> {
    return new Promise((resolve) => {
      const idle = this.#idle.pop();
      const socket = idle?.isOpen ? idle : new QuerySocket(this.#open(), this.#timing);
      socket.begin(exchange, (response) => {
        resolve(response);
        // More datagrams may be queued behind the response, and must not be taken for the response to the next query.
        // Node reads them before it runs immediates, and the first of them closes the socket.
        setImmediate(this.#release, socket);
      });
    });
  }

  /** Closes the idle sockets now, and the others when their queries end. A socket keeps its network namespace alive. */
  close(): void {
    this.#isClosed = true;
    for (const socket of this.#idle) socket.close();
    this.#idle = [];
  }

  readonly #release = (socket: QuerySocket): void => {
    if (socket.isOpen && !this.#isClosed && this.#idle.length < idleMax) this.#idle.push(socket);
    else socket.close();
  };
}

interface Pending {
  readonly exchange: DnsExchange;
  readonly onEnd: (response: Buffer | undefined) => void;
  readonly resending: NodeJS.Timeout | undefined;
}

/** A socket that carries one query at a time. It closes itself after an error, a timeout or an unsolicited datagram. */
class QuerySocket {
  isOpen = true;
  readonly #socket: Socket;
  readonly #resendMs: Millis | undefined;
  readonly #timeout: NodeJS.Timeout;
  #pending: Pending | undefined;

  constructor(socket: Socket, { timeoutMs, resendMs }: Timing) {
    this.#socket = socket;
    this.#resendMs = resendMs;
    this.#timeout = setTimeout(() => this.close(), timeoutMs);
    socket.on("error", () => this.close());
    socket.on("connect", () => this.#send());
    socket.on("message", (datagram) => this.#receive(datagram));
  }

  /** Connects the socket, which gives it a new port, and sends the query. Calls `onEnd` once. */
  begin(exchange: DnsExchange, onEnd: Pending["onEnd"]): void {
    const resending = this.#resendMs === undefined ? undefined : setInterval(() => this.#send(), this.#resendMs);
    this.#pending = { exchange, onEnd, resending };
    this.#timeout.refresh();
    this.#socket.connect(exchange.port, exchange.server);
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    clearTimeout(this.#timeout);
    this.#socket.close();
    this.#end(undefined);
  }

  #send(): void {
    if (this.#pending !== undefined) this.#socket.send(this.#pending.exchange.query);
  }

  #receive(datagram: Buffer): void {
    const exchange = this.#pending?.exchange;
    if (exchange === undefined) this.close();
    else if (exchange.isResponse(datagram, exchange.query)) {
      this.#socket.disconnect();
      this.#end(datagram);
    }
  }

  #end(response: Buffer | undefined): void {
    const pending = this.#pending;
    this.#pending = undefined;
    clearInterval(pending?.resending);
    pending?.onEnd(response);
  }
}
