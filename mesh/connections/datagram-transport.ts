/**
 * The socket layer for control connections over datagrams. It opens, accepts and closes streams, and reports on them
 * with the same inputs that tcp.ts uses for its sockets.
 * The datapath carries the segments in its sessions, on direct UDP paths only. A session is encrypted and belongs to
 * one member's key, so it takes the place of TLS.
 */
import { joinBytes, utf8Encode } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { Random } from "../../base/random.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { ConnectionId, SecureChannel, TransportInput } from "../mesh-types.ts";
import { DatagramStream } from "./datagram-stream.ts";
import { decodeSegment, encodeSegment, resetOf, type Segment } from "./segment.ts";

/** How long a closed stream keeps sending its remaining data, which includes the reason for the close. */
const lingerMs: Millis = 1_000;
/**
 * The minimum interval between streams that one peer opens. The first segment of a stream that comes sooner is dropped,
 * which only delays the stream, because the peer retransmits.
 */
const acceptEveryMs: Millis = 1_000;
/**
 * The most streams that one peer may have opened: one from before its restart, and one from its current launch.
 * A further stream replaces the oldest.
 */
const acceptedPerPeerMax = 2;
/** The backlog of unsent bytes is rounded down to a multiple of this size before it is reported. */
const backlogStepBytes = 65_536;

interface Socket {
  readonly connection: ConnectionId;
  readonly peer: PeerKey;
  readonly id: number;
  readonly isOpener: boolean;
  readonly stream: DatagramStream;
  /** When the closed socket is discarded at the latest. It is `never` until the mesh closes the socket. */
  lingersUntil: Millis;
  reportedBacklog: number;
}

export interface DatagramTransportDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly self: PeerKey;
  send(to: PeerKey, segment: Uint8Array): void;
  report(input: Extract<TransportInput, { readonly kind: "secured" | "bytes" | "closed" | "backlog" }>): void;
}

export class DatagramTransport {
  readonly #deps: DatagramTransportDeps;
  readonly #sockets = new Map<ConnectionId, Socket>();
  /** The peers that opened a stream within `acceptEveryMs`. */
  readonly #acceptedAt = new Map<PeerKey, Millis>();
  /** Sockets that may have something to send. */
  readonly #touched = new Set<Socket>();
  /** A lower bound of the earliest deadline of all sockets. */
  #wakeAt: Millis = never;

  constructor(deps: DatagramTransportDeps) {
    this.#deps = deps;
  }

  has(connection: ConnectionId): boolean {
    return this.#sockets.has(connection);
  }

  /** Opens a stream to the peer. There is no handshake: the first segment opens the stream at the other end. */
  open(connection: ConnectionId, peer: PeerKey): void {
    this.#add(connection, peer, this.#deps.random.uint32(), true);
  }

  write(connection: ConnectionId, bytes: Uint8Array): void {
    const socket = this.#sockets.get(connection);
    if (!socket) return;
    socket.stream.write(bytes);
    this.#touched.add(socket);
  }

  close(now: Millis, connection: ConnectionId): void {
    const socket = this.#sockets.get(connection);
    if (!socket) return;
    socket.lingersUntil = now + lingerMs;
    this.#touched.add(socket);
  }

  /** Handles a segment from the session with `peer`. If the segment opens a stream, `accept` creates its connection. */
  received(now: Millis, peer: PeerKey, bytes: Uint8Array, accept: () => ConnectionId): void {
    const segment = decodeSegment(bytes);
    if (!segment) return;
    const socket =
      this.#socketsOf(peer, !segment.isFromOpener).find(({ id }) => id === segment.stream) ??
      this.#unknownStream(now, peer, segment, accept);
    if (!socket) return;
    if (segment.isReset) {
      this.#end(socket, "the peer reset the connection");
      return;
    }
    this.#touched.add(socket);
    const data = socket.stream.receive(now, segment);
    if (data.length > 0) this.#deps.report({ kind: "bytes", connection: socket.connection, bytes: data });
  }

  /** Sends all segments that are due. Call it at the end of each step of the state machine. */
  flush(now: Millis): void {
    if (this.#wakeAt <= now) {
      this.#wakeAt = never;
      for (const socket of this.#sockets.values()) this.#touched.add(socket);
    }
    for (const socket of this.#touched) {
      this.#touched.delete(socket);
      this.#flushSocket(now, socket);
    }
  }

  wakeAt(): Millis {
    return this.#wakeAt;
  }

  #flushSocket(now: Millis, socket: Socket): void {
    const { connection, peer, id, isOpener, stream, lingersUntil } = socket;
    for (const segment of stream.poll(now))
      this.#deps.send(peer, encodeSegment({ ...segment, stream: id, isFromOpener: isOpener, isReset: false }));
    if (lingersUntil <= now || (lingersUntil !== never && stream.isDelivered)) {
      this.#sockets.delete(connection);
      return;
    }
    this.#wakeAt = Math.min(this.#wakeAt, stream.wakeAt(), lingersUntil);
    const bytes = stream.backlogBytes - (stream.backlogBytes % backlogStepBytes);
    if (bytes === socket.reportedBacklog) return;
    socket.reportedBacklog = bytes;
    this.#deps.report({ kind: "backlog", connection, bytes });
  }

  /** Handles a segment of an unknown stream: accepts a new stream, or resets a stream that this end lost or closed. */
  #unknownStream(now: Millis, peer: PeerKey, segment: Segment, accept: () => ConnectionId): Socket | undefined {
    if (segment.isReset) return undefined;
    // Only the opener's segment 0 can start a stream: its first message fits into one segment, and it sends nothing
    // more before the answer.
    if (!segment.isFromOpener || segment.number > 0 || segment.acknowledged > 0) {
      this.#deps.send(peer, encodeSegment(resetOf(segment.stream, !segment.isFromOpener)));
      return undefined;
    }
    for (const [opener, at] of this.#acceptedAt) if (now - at >= acceptEveryMs) this.#acceptedAt.delete(opener);
    if (this.#acceptedAt.has(peer)) return undefined;
    this.#acceptedAt.set(peer, now);
    const accepted = this.#socketsOf(peer, false);
    if (accepted.length >= acceptedPerPeerMax) this.#end(accepted[0] as Socket, "the peer opened another connection");
    return this.#add(accept(), peer, segment.stream, false);
  }

  #socketsOf(peer: PeerKey, isOpener: boolean): readonly Socket[] {
    return [...this.#sockets.values()].filter((socket) => socket.peer === peer && socket.isOpener === isOpener);
  }

  #add(connection: ConnectionId, peer: PeerKey, id: number, isOpener: boolean): Socket {
    const stream = new DatagramStream();
    const socket = { connection, peer, id, isOpener, stream, lingersUntil: never, reportedBacklog: 0 };
    this.#sockets.set(connection, socket);
    this.#deps.report({ kind: "secured", connection, channel: this.#createChannel(socket) });
    return socket;
  }

  #end(socket: Socket, reason: string): void {
    this.#deps.report({ kind: "closed", connection: socket.connection, reason });
    this.#sockets.delete(socket.connection);
    this.#touched.delete(socket);
  }

  /**
   * Builds the substitute for a TLS channel. The exporter value is a hash of both hosts' keys and the stream id,
   * so a proof of the mesh's secret cannot be replayed on another connection.
   */
  #createChannel({ peer, id, isOpener }: Socket): SecureChannel {
    const { crypto, self } = this.#deps;
    const keys = (isOpener ? [self, peer] : [peer, self]).map(keyBytes);
    const stream = Uint8Array.of(id >>> 24, id >>> 16, id >>> 8, id);
    const exporter = crypto.sha256(joinBytes([utf8Encode("weave datagram connection 1\0"), ...keys, stream]));
    return { publicKey: keyBytes(peer), exporter };
  }
}
