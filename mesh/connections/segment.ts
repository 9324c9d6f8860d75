/** A segment of a datagram stream on the wire (docs/design/protocol-control.md, "Connections by datagrams"). */

/** With the sleeve's headers it fits an MTU of 1280. The same as in datapath/native/wire.h. */
export const segmentBytesMax = 1_024;
const headerBytes = 29;
export const segmentDataBytesMax = segmentBytesMax - headerBytes;

const flagFromOpener = 1;
const flagReset = 2;

/** The part that datagram-stream.ts reads and writes. */
export interface StreamSegment {
  /** Counts the segments with data, from 0. */
  readonly number: number;
  /** The sender has all segments below this number. */
  readonly acknowledged: number;
  /** Bit n: it also has the segment `acknowledged + n`. 64 bits. */
  readonly received: bigint;
  /** The sender's clock in milliseconds, 32 bits, and that of the last data that it received. */
  readonly clock: number;
  readonly echo: number;
  /** Empty in an acknowledgement. */
  readonly data: Uint8Array;
}

export interface Segment extends StreamSegment {
  /** Random, 32 bits. The end that opens the stream chooses it. */
  readonly stream: number;
  readonly isFromOpener: boolean;
  /** The sender does not have this stream. */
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

/** Undefined: too short or too long. Unknown flags are ignored. */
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
