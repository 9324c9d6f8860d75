/** The window's control law, on a model of a TCP connection whose buffers have no limit, as behind a proxy. */
import { expect, it } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { DatagramsInFlight } from "./datagrams-in-flight.ts";

interface Line {
  readonly mbits: number;
  readonly roundTripMs: number;
  /** The share of batches that TCP must send again. All later ones wait for them. */
  readonly loss?: number;
}

const batchBytes = 2_800;

/** One direction, in steps of a millisecond. */
class Way {
  readonly window = new DatagramsInFlight();
  readonly #random = seededRandom(1);
  readonly #inProgress: { at: number; arrive(now: number): void }[] = [];
  #freeAt = 0;
  delivered = 0;
  /** The delay of each heartbeat, in milliseconds; infinite for a dropped one. */
  delays: number[] = [];

  carry(now: number, line: Line, bytes: number, arrive: (now: number) => void): void {
    this.#freeAt = Math.max(now, this.#freeAt) + bytes / (125 * line.mbits);
    const isLost = this.#random.uint32() / 2 ** 32 < (line.loss ?? 0);
    this.#inProgress.push({ at: this.#freeAt + line.roundTripMs * (isLost ? 1.5 : 0.5), arrive });
  }

  send(now: number, line: Line, back: Way, bytes: number, arrive: (now: number) => void): boolean {
    const admitted = this.window.admit(now, bytes);
    if (admitted === undefined) return false;
    this.carry(now, line, bytes, (at) => {
      // The receiver's clock has another origin, and runs 200 ppm fast.
      if (admitted.wantsReceipt) back.carry(at, line, 32, (then) => this.window.receipt(then, 1e9 + at * 1.0002));
      arrive(at);
    });
    return true;
  }

  /** A flood sends whatever the window admits. */
  step(now: number, line: Line, back: Way, floodBytes: number): void {
    while ((this.#inProgress[0]?.at ?? Infinity) <= now) this.#inProgress.shift()!.arrive(now);
    if (floodBytes > 0) while (this.send(now, line, back, floodBytes, () => (this.delivered += floodBytes)));
    if (now % 100 === 0 && !this.send(now, line, back, 50, (at) => this.delays.push(at - now)))
      this.delays.push(Infinity);
  }
}

/** Returns a function that floods for some seconds, and gives each direction's share of the line and its longest queue. */
function model(floodBytes = [batchBytes, 0]) {
  const ways = [new Way(), new Way()];
  let now = 0;
  return (seconds: number, line: Line) => {
    for (const way of ways) Object.assign(way, { delivered: 0, delays: [] });
    for (const end = now + 1_000 * seconds; now < end; now++)
      for (const [i, way] of ways.entries()) way.step(now, line, ways[1 - i]!, floodBytes[i]!);
    const flooded = ways.filter((_, i) => floodBytes[i]! > 0);
    return {
      share: Math.min(...flooded.map(({ delivered }) => delivered / (125_000 * line.mbits * seconds))),
      queueMs: Math.max(...ways.flatMap(({ delays }) => delays)) - line.roundTripMs / 2,
    };
  };
}

const usual = { mbits: 20, roundTripMs: 100 };

it.each([
  { ...usual, share: 0.95, queueMs: 100 },
  { mbits: 20, roundTripMs: 20, share: 0.95, queueMs: 70 },
  { mbits: 50, roundTripMs: 2, share: 0.95, queueMs: 110 },
  { mbits: 2, roundTripMs: 100, share: 0.95, queueMs: 140 },
  { mbits: 10, roundTripMs: 600, share: 0.95, queueMs: 500 },
  { ...usual, loss: 0.02, share: 0.75, queueMs: 400 },
])("a flood gets $share of $mbits Mbit/s at $roundTripMs ms, and the queue does not grow", (line) => {
  const settled = (backBytes: number) => {
    const flood = model([batchBytes, backBytes]);
    flood(8, line);
    return flood(30, line);
  };
  const [oneWay, bothWays] = [settled(0), settled(batchBytes)];
  expect(oneWay.share).toBeGreaterThan(line.share);
  expect(oneWay.queueMs).toBeLessThan(line.queueMs);
  expect(bothWays.share).toBeGreaterThan(line.share - 0.35);
  expect(bothWays.queueMs).toBeLessThan(2 * line.queueMs);
});

it("fills the line within four round trips", () => {
  const flood = model();
  flood(0.4, usual);
  expect(flood(1, usual).share).toBeGreaterThan(0.95);
});

it("follows a line that becomes slower, longer, and faster", () => {
  const flood = model();
  flood(5, usual);
  for (const line of [{ ...usual, mbits: 2 }, { mbits: 2, roundTripMs: 400 }, usual]) {
    flood(15, line);
    const { share, queueMs } = flood(10, line);
    expect.soft(share).toBeGreaterThan(0.85);
    expect.soft(queueMs).toBeLessThan(2 * line.roundTripMs);
  }
});

it("a flood of small packets drops no heartbeat", () => {
  expect(model([150, 0])(10, { ...usual, mbits: 2 }).queueMs).toBeLessThan(500);
});
