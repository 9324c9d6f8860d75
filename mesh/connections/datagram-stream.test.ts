/** Two ends of a stream on a link that loses, repeats and reorders datagrams, in virtual time. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { bytesEqual, concatBytes } from "../../base/bytes.ts";
import { randomFraction, seededRandom } from "../../base/random.ts";
import { EventQueue } from "../../base/testing/event-queue.ts";
import { never } from "../../base/time.ts";
import { DatagramStream, windowSegments } from "./datagram-stream.ts";
import { decodeSegment, encodeSegment, type StreamSegment, segmentDataBytesMax } from "./segment.ts";

const calm = { loss: 0, repeat: 0, delayMs: 20, jitterMs: 0 };

function pair(seed: number, weather: typeof calm) {
  const random = seededRandom(seed);
  const time = new EventQueue();
  const newEnd = () => ({ stream: new DatagramStream(), got: [] as Uint8Array[], sent: 0, wakeAt: never });
  const [a, b] = [newEnd(), newEnd()];
  const poll = (from: typeof a): void => {
    const to = from === a ? b : a;
    for (const segment of from.stream.poll(time.now)) {
      from.sent++;
      const bytes = encodeSegment({ ...segment, stream: 1, isFromOpener: from === a, isReset: false });
      const copies = randomFraction(random) < weather.loss ? 0 : randomFraction(random) < weather.repeat ? 2 : 1;
      for (let copy = 0; copy < copies; copy++)
        time.after(weather.delayMs + weather.jitterMs * randomFraction(random), () => {
          to.got.push(to.stream.receive(time.now, decodeSegment(bytes) as StreamSegment));
          poll(to);
        });
    }
    const wakeAt = from.stream.wakeAt();
    if (wakeAt >= from.wakeAt) return;
    from.wakeAt = wakeAt;
    time.after(wakeAt - time.now + 1, () => {
      if (from.wakeAt === wakeAt) from.wakeAt = never;
      poll(from);
    });
  };
  const write = (from: typeof a, length: number) => {
    const bytes = random.bytes(length);
    from.stream.write(bytes);
    poll(from);
    return bytes;
  };
  return { a, b, time, write };
}

const bytesOf = (chunks: readonly Uint8Array[]) => concatBytes(...chunks.filter(({ length }) => length > 0));

it("delivers all bytes of both ends once and in order, and then falls silent", async () => {
  const share = (max: number) => fc.double({ min: 0, max, noNaN: true });
  const weathers = fc.record({ loss: share(0.4), repeat: share(0.5), delayMs: fc.nat(2_000), jitterMs: fc.nat(500) });
  const writes = fc.array(fc.record({ isA: fc.boolean(), length: fc.nat(40_000), pauseMs: fc.nat(300) }), {
    maxLength: 8,
  });
  await fc.assert(
    fc.property(fc.nat(), weathers, writes, (seed, weather, all) => {
      const { a, b, time, write } = pair(seed, weather);
      const [ofA, ofB]: [Uint8Array[], Uint8Array[]] = [[], []];
      for (const { isA, length, pauseMs } of all) {
        (isA ? ofA : ofB).push(write(isA ? a : b, length));
        time.runUntil(time.now + pauseMs);
      }
      time.runUntil(time.now + 3_600_000);
      expect([bytesEqual(bytesOf(b.got), bytesOf(ofA)), bytesEqual(bytesOf(a.got), bytesOf(ofB))]).toEqual([
        true,
        true,
      ]);
      for (const { stream } of [a, b]) expect([stream.isDelivered, stream.wakeAt()]).toEqual([true, never]);
    }),
  );
});

it.each([
  [0, 5_000, 1.01],
  [0.02, 40_000, 1.1],
])("carries 4 MB at a round trip of 40 ms with a loss of %f in %i ms, and repeats little", (loss, withinMs, factor) => {
  const { a, b, time, write } = pair(1, { ...calm, loss });
  const bytes = write(a, 4_000_000);
  time.runUntil(withinMs);
  expect(bytesEqual(bytesOf(b.got), bytes)).toBe(true);
  expect(a.sent).toBeLessThan((factor * bytes.length) / segmentDataBytesMax);
});

it("sends little into an outage, and continues within a second after it", () => {
  const weather = { ...calm, loss: 1 };
  const { a, b, time, write } = pair(1, weather);
  write(a, 1_000_000);
  time.runUntil(20_000);
  expect(a.sent).toBeLessThan(60);
  weather.loss = 0;
  time.runUntil(21_100);
  expect(bytesOf(b.got).length).toBeGreaterThan(0);
});

it("keeps no segment beyond its window", () => {
  const stream = new DatagramStream();
  const receive = (number: number) =>
    stream.receive(0, { number, acknowledged: 0, received: 0n, clock: 0, echo: 0, data: Uint8Array.of(1) });
  for (let number = 1; number < 1_000; number++) receive(number);
  expect(receive(0)).toHaveLength(windowSegments);
});

it("survives any bytes of a peer", async () => {
  const small = fc.uint8Array({ minLength: 29, maxLength: 40, max: 1 });
  await fc.assert(
    fc.property(fc.array(fc.oneof(small, fc.uint8Array({ maxLength: 1_100, size: "max" }))), (all) => {
      const stream = new DatagramStream();
      stream.write(new Uint8Array(100_000));
      for (const [now, bytes] of all.entries()) {
        const segment = decodeSegment(bytes);
        if (segment) stream.receive(now, segment);
        expect(stream.poll(now).length).toBeLessThanOrEqual(windowSegments);
        expect(stream.wakeAt()).toBeGreaterThan(now);
      }
    }),
  );
});
