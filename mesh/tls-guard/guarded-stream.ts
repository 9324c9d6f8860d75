/**
 * The stream between a TCP socket and OpenSSL. Until the mesh has authenticated the peer, the peer's bytes wait in the
 * socket for a step of a `HandshakeQueue`, and then pass a `RecordFilter`. Afterwards they pass unchecked, unless the mesh
 * has paused the connection.
 *
 * Node cannot move a TLS session to another stream, so this stream stays in place for the life of the connection.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { readBuffered } from "../../base/streams.ts";
import type { HandshakeQueue } from "./handshake-queue.ts";
import { RecordFilter } from "./record-filter.ts";

export interface GuardDeps {
  /** Checks the peer's TLS hello. If it returns false, OpenSSL gets nothing, and the callee must close the socket. */
  admitHello(message: Uint8Array): boolean;
  /** Called when the filter refuses a record. OpenSSL gets nothing more, and the callee must close the socket. */
  refused(reason: string): void;
  /** Wraps each delivery to OpenSSL, whose callbacks run inside `deliver`. */
  delivering(deliver: () => void): void;
}

/**
 * For this many steps a connection keeps its place in the queue; each further step waits at the end. Otherwise a peer
 * that sends its bytes one by one would run before all younger connections until its deadline. A router's handshake
 * takes fewer steps.
 */
export const stepsInOrderMax = 32;

/**
 * After a peer's bytes have kept the router busy for this long, its further bytes wait for the next turn of the event
 * loop. Node would otherwise read up to 2 MiB from one socket before it serves a DNS query.
 */
const turnMs = 5;
/** The same limit in bytes, because tcp.ts collects full TLS records and processes them only at the end of the turn. */
const turnBytes = 262_144;

let nextOrder = 0;

export class GuardedStream extends Duplex {
  readonly #socket: Socket;
  readonly #deps: GuardDeps;
  readonly #step = { order: nextOrder++, run: () => this.#readFiltered() };
  readonly #filter = new RecordFilter();
  #queue: HandshakeQueue;
  #stepsRun = 0;
  #isPaused = false;
  /** The time spent on the peer's bytes since this stream last let other sockets take their turn. */
  #busyMs = 0;
  #bytesInTurn = 0;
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
      // Destroy this stream only later, because the TLS socket may still hold the peer's last bytes for the mesh.
      setImmediate(() => this.destroy());
    });
    if (socket.readableLength > 0) this.#readable();
  }

  /** Passes the peer's handshake traffic secret to the record filter, so that it can decrypt the handshake. */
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

  /** Leaves an authenticated peer's bytes in the socket, or goes on reading them. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused) setImmediate(() => this.#readable());
  }

  /** Reads the peer's further bytes without giving them to OpenSSL. */
  discardAll(): void {
    this.#leaveFilter("discard");
  }

  /** Does nothing: the mesh consumes all bytes at once, and applies backpressure with `setPaused`. */
  override _read(): void {}

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: (error?: Error | null) => void): void {
    this.#socket.cork();
    // The error is not passed to `done`, because a write fails only when the socket does, which reports the error
    // itself.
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
    // Continue only after this call, because the caller may be a callback of OpenSSL, which must return before OpenSSL
    // gets more bytes.
    queueMicrotask(() => this.#readable());
  }

  #readable(): void {
    if (this.#socket.destroyed || this.#socket.readableEnded) return;
    if (this.#mode === "filter") {
      this.#queue.add(this.#step);
      return;
    }
    if (this.#mode === "pass" && (this.#isPaused || this.#isTurnOver)) return;
    const bytes = readBuffered(this.#socket);
    if (this.#mode === "discard") return;
    const began = performance.now();
    this.#deliver(this.#filter.takeUnread());
    if (bytes) this.#deliver(bytes);
    this.#busyMs += performance.now() - began;
    this.#bytesInTurn += bytes?.length ?? 0;
    if (!this.#isTurnOver) return;
    setImmediate(() => {
      this.#busyMs = 0;
      this.#bytesInTurn = 0;
      this.#readable();
    });
  }

  get #isTurnOver(): boolean {
    return this.#busyMs >= turnMs || this.#bytesInTurn >= turnBytes;
  }

  #readFiltered(): void {
    if (++this.#stepsRun >= stepsInOrderMax) this.#step.order = nextOrder++;
    const bytes = readBuffered(this.#socket);
    if (bytes) this.#filter.push(bytes);
    while (this.#mode === "filter" && !this.#socket.destroyed) {
      const record = this.#nextRecord();
      if (record === "more") return;
      if (record === "refused") this.discardAll();
      else this.#deliver(record);
    }
    // If the mesh authenticated the peer during this step, deliver the remaining bytes now. They cannot wait, because
    // the socket may report its end next.
    if (this.#mode === "pass") this.#deliver(this.#filter.takeUnread());
  }

  /** Returns the next record that may pass. An exception while parsing a stranger's bytes refuses only that stranger. */
  #nextRecord(): Uint8Array | "more" | "refused" {
    try {
      const next = this.#filter.next();
      if (next.kind === "more") return "more";
      if (next.kind === "refused") this.#deps.refused(next.reason);
      else if (next.kind === "record" || this.#deps.admitHello(next.message)) return next.record;
    } catch (error) {
      this.#deps.refused(`cannot decode a record: ${String(error)}`);
    }
    return "refused";
  }

  /** Hands bytes to OpenSSL synchronously. `push` may only buffer them, so `read` is called to emit them at once. */
  #deliver(bytes: Uint8Array): void {
    if (bytes.length === 0 || this.destroyed) return;
    this.#deps.delivering(() => {
      this.push(bytes);
      if (this.readableLength > 0) this.read();
    });
  }
}
