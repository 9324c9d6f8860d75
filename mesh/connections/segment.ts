/** A segment of a datagram stream on the wire (docs/design/protocol-control.md, "Connections by datagrams"). */

/**
 * The largest segment. With the headers of the sleeve (weave's UDP tunnel) it fits an MTU of 1280.
 * datapath/native/wire.h has the same value.
 */
export const segmentBytesMax = 1_024;
const headerBytes = 29;
export const segmentDataBytesMax = segmentBytesMax - headerBytes;

const flagFromOpener = 1;
const flagReset = 2;

/** The part that datagram-stream.ts reads and writes. */
export interface StreamSegment {
  /** The sequence number. It counts only segments with data, starting from 0. */
  readonly number: number;
  /** The cumulative acknowledgement: the sender has received all segments below this number. */
  readonly acknowledged: number;
  /** The selective acknowledgement, 64 bits. Bit n is set if the sender has received segment `acknowledged + n`. */
  readonly received: bigint;
  /** The sender's clock in milliseconds, 32 bits. */
  readonly clock: number;
  /** The `clock` of the last data segment that the sender received. */
  readonly echo: number;
  /** The payload, which is empty in a pure acknowledgement. */
  readonly data: Uint8Array;
}

export interface Segment extends StreamSegment {
  /** The stream's id: 32 random bits, chosen by the end that opens the stream. */
  readonly stream: number;
  readonly isFromOpener: boolean;
  /** Whether this is a reset, which says that the sender does not know the stream. */
  readonly isReset: boolean;
}

export function resetOf(stream: number, isFromOpener: boolean): Segment {
  const nothing = { number: 0, acknowledged: 0, received: 0n, clock: 0, echo: 0, data: new Uint8Array() };
  return { ...nothing, stream, isFromOpener, isReset: true };
}

export function encodeSegment(segment: Segment): Uint8Array {
  const bytes = new Uint8Array(headerBytes + segment.data.length);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, (segment.isFromOpener ? flagFromOpener : 0) | (segment.isReset ? flagReset : 0));
  view.setUint32(1, segment.stream);
  view.setUint32(5, segment.number);
  view.setUint32(9, segment.acknowledged);
  view.setBigUint64(13, segment.received);
  view.setUint32(21, segment.clock);
  view.setUint32(25, segment.echo);
  bytes.set(segment.data, headerBytes);
  return bytes;
}

/** Returns undefined if the bytes are too short or too long for a segment. Unknown flags are ignored. */
export function decodeSegment(bytes: Uint8Array): Segment | undefined {
  if (bytes.length < headerBytes || bytes.length > segmentBytesMax) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return {
    isFromOpener: (view.getUint8(0) & flagFromOpener) !== 0,
    isReset: (view.getUint8(0) & flagReset) !== 0,
    stream: view.getUint32(1),
    number: view.getUint32(5),
    acknowledged: view.getUint32(9),
    received: view.getBigUint64(13),
    clock: view.getUint32(21),
    echo: view.getUint32(25),
    data: bytes.slice(headerBytes),
  };
}
