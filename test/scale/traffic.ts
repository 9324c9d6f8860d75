/**
 * Counts outgoing traffic: bytes and writes of each host at its sockets (as TCP would carry them, without TCP's own
 * headers), and the share of each channel, found by inspecting the frames. TLS handshakes are not counted.
 */
import type { ConnectionId } from "../../mesh/mesh-types.ts";
import { Network } from "../simulation/network.ts";

const lengthBytes = 4;
/** TLS 1.3 adds a header, a type and a tag to each record of up to 16 KiB. */
const tlsRecord = { overhead: 22, bytesMax: 16_384 };

/** Sums since the beginning, of all hosts. */
export interface Tally {
  readonly bytes: number;
  readonly writes: number;
  /** By channel and form, as `topology broadcast`, `summary`, `heartbeat`. */
  readonly kinds: ReadonlyMap<string, number>;
  /** By host. */
  readonly bytesOf: Float64Array;
}

/** The network of the small simulator, which also counts by host. */
export class CountingNetwork extends Network {
  bytesOf: Float64Array = new Float64Array(0);
  writes = 0;
  readonly kinds = new Map<string, number>();

  override write(host: number, connection: ConnectionId, bytes: Uint8Array): void {
    const sent = bytes.length + tlsRecord.overhead * Math.ceil(bytes.length / tlsRecord.bytesMax);
    const kind = kindOf(bytes.subarray(lengthBytes));
    this.kinds.set(kind, (this.kinds.get(kind) ?? 0) + sent);
    this.bytesOf[host] = (this.bytesOf[host] as number) + sent;
    this.writes++;
    super.write(host, connection, bytes);
  }
}

export function tallyOf({ kinds, writes, bytesOf }: CountingNetwork): Tally {
  const bytes = bytesOf.reduce((sum, ofHost) => sum + ofHost, 0);
  return { bytes, writes, kinds: new Map(kinds), bytesOf: bytesOf.slice() };
}

/** Field numbers of `mesh.Control` and `gossip.Envelope`; decoding every frame would cost as much as the routers do. */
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
