/**
 * The stream between a TCP socket and OpenSSL. Until the mesh has authenticated the peer, the peer's bytes wait in the socket for a
 * step of a `HandshakeQueue`, and then pass a `RecordFilter`. Afterwards they pass at once and unchecked.
 *
 * Node cannot move a TLS session to another stream, so this one stays for the life of the connection.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { HandshakeQueue } from "./handshake-queue.ts";
import { RecordFilter } from "./record-filter.ts";

export interface GuardDeps {
  /** The peer's hello has arrived. If this returns false, OpenSSL gets nothing, and the caller must close the socket. */
  admitHello(message: Uint8Array): boolean;
  /** OpenSSL gets nothing more, and the caller must close the socket. */
  refused(reason: string): void;
  /** Wraps each delivery to OpenSSL, whose callbacks run inside `deliver`. */
  delivering(deliver: () => void): void;
}

/**
 * For this many steps a connection keeps its place in the queue; each further step waits at the end. Otherwise a peer that sends
 * its bytes one by one would run before all younger connections until its deadline. A router's handshake takes fewer steps.
 */
export const stepsInOrderMax = 32;

let nextOrder = 0;

export class GuardedStream extends Duplex {
  readonly #socket: Socket;
  readonly #deps: GuardDeps;
  readonly #step = { order: nextOrder++, run: () => this.#readFiltered() };
  readonly #filter = new RecordFilter();
  #queue: HandshakeQueue;
  #stepsRun = 0;
  #mode: "filter" | "pass" | "discard" = "filter";

  constructor(socket: Socket, queue: HandshakeQueue, deps: GuardDeps) {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    this.#queue = queue;
    this.#deps = deps;
    socket.on("readable", () => this.#readable());
    socket.once("end", () => this.push(null));
    socket.once("close", () => {
      this.#queue.delete(this.#step);
      // The TLS socket may still hold the peer's last bytes for the mesh.
      setImmediate(() => this.destroy());
    });
    if (socket.readableLength > 0) this.#readable();
  }

  /** See `RecordFilter.useSecret`. */
  useSecret(trafficSecret: Uint8Array): void {
    this.#filter.useSecret(trafficSecret);
  }

  useQueue(queue: HandshakeQueue): void {
    if (this.#queue.delete(this.#step)) queue.add(this.#step);
    this.#queue = queue;
  }

  /** Ends all limits, because the mesh has authenticated the peer. */
  passAll(): void {
    if (this.#mode === "filter") this.#leaveFilter("pass");
  }

  /** Reads the peer's further bytes without giving them to OpenSSL. */
  discardAll(): void {
    this.#leaveFilter("discard");
  }

  /** The mesh takes all bytes at once, so there is no backpressure. */
  override _read(): void {}

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: (error?: Error | null) => void): void {
    this.#socket.cork();
    // A write fails only with the socket, which reports its own error.
    for (const [index, { chunk }] of chunks.entries())
      this.#socket.write(chunk, index === chunks.length - 1 ? () => done() : undefined);
    this.#socket.uncork();
  }

  override _final(done: () => void): void {
    this.#socket.end(() => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    done(error);
  }

  #leaveFilter(mode: "pass" | "discard"): void {
    this.#mode = mode;
    this.#queue.delete(this.#step);
    // The caller may be a callback of OpenSSL, which must return before OpenSSL gets more.
    queueMicrotask(() => this.#readable());
  }

  #readable(): void {
    if (this.#socket.destroyed || this.#socket.readableEnded) return;
    if (this.#mode === "filter") {
      this.#queue.add(this.#step);
      return;
    }
    const bytes: Buffer | null = this.#socket.read();
    if (this.#mode === "discard") return;
    this.#deliver(this.#filter.takeUnread());
    if (bytes) this.#deliver(bytes);
  }

  #readFiltered(): void {
    if (++this.#stepsRun >= stepsInOrderMax) this.#step.order = nextOrder++;
    const bytes: Buffer | null = this.#socket.read();
    if (bytes) this.#filter.push(bytes);
    while (this.#mode === "filter" && !this.#socket.destroyed) {
      const next = this.#filter.next();
      if (next.kind === "more") return;
      if (next.kind === "refused") {
        this.discardAll();
        this.#deps.refused(next.reason);
      } else if (next.kind === "hello" && !this.#deps.admitHello(next.message)) this.discardAll();
      else this.#deliver(next.record);
    }
    // The mesh authenticated the peer during this step. The socket may report its end next, so the remaining bytes cannot wait.
    if (this.#mode === "pass") this.#deliver(this.#filter.takeUnread());
  }

  /** OpenSSL has processed the bytes when this returns: `read` emits what `push` has only buffered. */
  #deliver(bytes: Uint8Array): void {
    if (bytes.length === 0 || this.destroyed) return;
    this.#deps.delivering(() => {
      this.push(bytes);
      if (this.readableLength > 0) this.read();
    });
  }
}
