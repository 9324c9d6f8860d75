/**
 * The virtual clock of tests: a binary heap of events that run one after another. Two events of one moment run in the
 * order in which they were scheduled, so a run depends on its seed alone. O(log n) an event; nothing is ever cancelled,
 * an event that no longer matters finds that out when it runs.
 */
import { assert } from "../assert.ts";
import type { Millis } from "../time.ts";

interface Event {
  readonly at: Millis;
  readonly order: number;
  readonly run: () => void;
}

/** A machine's next action and its time. Both are read again before each event. */
export interface Timer {
  readonly at: () => Millis;
  readonly run: () => void;
}

/** More events than that in one moment: time does not move on. */
const eventsOfMomentMax = 10_000_000;

export class EventQueue {
  now: Millis;
  /** Events run so far. */
  ran = 0;
  /** Runs after each event. */
  afterEach: () => void = () => undefined;
  readonly #heap: Event[] = [];
  #order = 0;

  constructor(now: Millis = 0) {
    this.now = now;
  }

  /** Runs `run` at `at`, or now when `at` has passed. */
  schedule(at: Millis, run: () => void): void {
    const event = { at: Math.max(at, this.now), order: this.#order++, run };
    const heap = this.#heap;
    let slot = heap.length;
    heap.push(event);
    while (slot > 0) {
      const above = (slot - 1) >> 1;
      const parent = heap[above] as Event;
      if (!earlier(event, parent)) break;
      heap[slot] = parent;
      slot = above;
    }
    heap[slot] = event;
  }

  after(delay: Millis, run: () => void): void {
    this.schedule(this.now + delay, run);
  }

  /** Runs everything up to and including `end`, and sets the clock there. At equal times, events run before timers. */
  runUntil(end: Millis, timers: readonly Timer[] = []): void {
    for (let ofMoment = 0; ; ofMoment++) {
      const [event] = this.#heap;
      let at = event?.at ?? Number.POSITIVE_INFINITY;
      let due: Timer | undefined;
      for (const timer of timers) {
        const timerAt = Math.max(timer.at(), this.now);
        if (timerAt < at) [at, due] = [timerAt, timer];
      }
      if (at > end || at === Number.POSITIVE_INFINITY) break;
      if (due === undefined) this.#removeFirst();
      if (at > this.now) ofMoment = 0;
      assert(ofMoment < eventsOfMomentMax, "virtual time moves on");
      this.now = at;
      this.ran++;
      (due ?? (event as Event)).run();
      this.afterEach();
    }
    this.now = end;
  }

  #removeFirst(): void {
    const heap = this.#heap;
    const last = heap.pop() as Event;
    const size = heap.length;
    if (size === 0) return;
    let slot = 0;
    for (;;) {
      let below = 2 * slot + 1;
      if (below >= size) break;
      if (below + 1 < size && earlier(heap[below + 1] as Event, heap[below] as Event)) below++;
      const child = heap[below] as Event;
      if (!earlier(child, last)) break;
      heap[slot] = child;
      slot = below;
    }
    heap[slot] = last;
  }
}

function earlier(a: Event, b: Event): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}
