/**
 * Counts the bytes that all routers write to their control connections, by the kind of message. The count includes the overhead
 * of TLS records, but not TLS handshakes or the headers of TCP and IP.
 */
import type { Endpoint } from "../../base/address.ts";
import type { ConnectionId } from "../../mesh/mesh-types.ts";
import { Network, type Receiver } from "../simulation/network.ts";

/** Each frame begins with its length. */
const lengthBytes = 4;
/** TLS 1.3 adds a header, a type and a tag to each record of up to 16 KiB (RFC 8446, section 5.2). */
const tlsRecord = { overhead: 22, bytesMax: 16_384 };

/** The headers of IPv4, and of TCP with timestamps. */
const segment = { headerBytes: 52, payloadBytesMax: 1_448 };

/** The control traffic of one host, in both directions. */
export class HostMeter {
  /** The connections that the host has dialled or accepted. Their TLS handshakes are not part of `bytes`. */
  connections = 0;
  /** An estimate with the headers of TLS, TCP and IP, and with an acknowledgement for every segment. */
  bytes = 0;

  count(payloadBytes: number): void {
    const segments = Math.ceil(payloadBytes / segment.payloadBytesMax);
    this.bytes += payloadBytes + tlsRecord.overhead + 2 * segments * segment.headerBytes;
  }
}

export class CountingNetwork extends Network {
  /** Bytes by the kind of message, for example `topology broadcast`, `summary` or `heartbeat`. Clear it to begin a count. */
  readonly sent = new Map<string, number>();
  readonly #meters = new Map<number, HostMeter>();

  /** Begins a new count of the host's traffic, and ends the last one. */
  meter(host: number): HostMeter {
    const meter = new HostMeter();
    this.#meters.set(host, meter);
    return meter;
  }

  override start(host: number, publicKey: Uint8Array, receiver: Receiver): void {
    super.start(host, publicKey, (input) => {
      const meter = this.#meters.get(host);
      if (input.kind === "bytes") meter?.count(input.bytes.length);
      if (input.kind === "accepted" && meter) meter.connections++;
      receiver(input);
    });
  }

  override dial(from: number, connection: ConnectionId, endpoint: Endpoint): void {
    const meter = this.#meters.get(from);
    if (meter) meter.connections++;
    super.dial(from, connection, endpoint);
  }

  override write(host: number, connection: ConnectionId, bytes: Uint8Array): void {
    this.#meters.get(host)?.count(bytes.length);
    const withTls = bytes.length + tlsRecord.overhead * Math.ceil(bytes.length / tlsRecord.bytesMax);
    const kind = kindOf(bytes.subarray(lengthBytes));
    this.sent.set(kind, (this.sent.get(kind) ?? 0) + withTls);
    super.write(host, connection, bytes);
  }
}

/** Reads the field numbers of `mesh.Control` and `gossip.Envelope`, because decoding every frame would cost as much as the routers do. */
function kindOf(control: Uint8Array): string {
  const [first] = fieldsOf(control);
  if (first?.field !== 1) return first?.field === 2 || first?.field === 3 ? "heartbeat" : "connection";
  for (const { field, bytes } of fieldsOf(first.bytes)) {
    if (field === 3) return `${channelIn(bytes, 3)} broadcast`;
    if (field === 4) return `${channelIn(bytes, 4)} unicast`;
    if (field === 5) return "summary";
    if (field === 6) return `${channelIn(bytes, 1)} digest`;
    if (field === 7) return `${channelIn(bytes, 1)} difference`;
  }
  return "other";
}

function channelIn(message: Uint8Array, channelField: number): string {
  for (const { field, bytes } of fieldsOf(message)) {
    if (field !== channelField) continue;
    const name = String.fromCharCode(...bytes.subarray(0, 32));
    // Fixed-width fields are not parsed, and may look like a channel's name.
    return /^[a-z-]+$/.test(name) ? name : "other";
  }
  return "other";
}

/** The length-delimited fields of a protocol buffer, in order. */
function* fieldsOf(message: Uint8Array): Generator<{ readonly field: number; readonly bytes: Uint8Array }> {
  let at = 0;
  const varint = () => {
    let value = 0;
    for (let shift = 1; at < message.length; shift *= 128) {
      const byte = message[at++] as number;
      value += (byte & 127) * shift;
      if (byte < 128) break;
    }
    return value;
  };
  while (at < message.length) {
    const tag = varint();
    const length = varint();
    if ((tag & 7) !== 2) continue;
    yield { field: tag >> 3, bytes: message.subarray(at, at + length) };
    at += length;
  }
}
