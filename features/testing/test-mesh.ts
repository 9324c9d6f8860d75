/**
 * A mesh in memory for tests of single features. Its routers have real controllers and a real barrier, run in virtual
 * time, and have each other's shared values at once.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { Barrier, type BarrierResult } from "../../base/barrier.ts";
import { Controllers } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Revision } from "../../base/input.ts";
import type { DurableWrite, EventOutput } from "../../base/machine.ts";
import { seededRandom } from "../../base/random.ts";
import { EventQueue } from "../../base/testing/event-queue.ts";
import type { Clock, Millis } from "../../base/time.ts";

export const [home, office, laptop] = ["a", "b", "c"].map((digit) => digit.repeat(64)) as [PeerKey, PeerKey, PeerKey];

export class TestMesh {
  readonly values = new Map<string, Uint8Array | undefined>();
  /** The names of the values that routers have shared, in order, with repetitions. */
  readonly shared: string[] = [];
  readonly revisions = {
    members: new Revision(),
    present: new Revision(),
    owners: new Revision(),
    ipam: new Revision(),
    contacts: new Revision(),
  };
  readonly #time = new EventQueue();
  readonly #random = seededRandom(1);
  readonly #watchers: ((names: ReadonlySet<string>) => void)[] = [];
  readonly #running = new Map<PeerKey, { readonly controllers: Controllers; readonly barrier: Barrier }>();
  readonly clock: Clock = {
    now: () => this.#time.now,
    after: (ms, run) => {
      let isCancelled = false;
      this.#time.after(ms, () => isCancelled || run());
      return () => {
        isCancelled = true;
      };
    },
    sleep: (ms) => new Promise((resolve) => this.#time.after(ms, resolve)),
  };

  /** Replaces the host's router, and returns a part of its context. With the same `stored` it is a restart. */
  launch(self: PeerKey, stored = new Map<string, Uint8Array>()) {
    const { clock, revisions } = this;
    const events: EventOutput[] = [];
    const event = (output: EventOutput) => void events.push(output);
    const barrier = new Barrier(clock);
    const controllers = new Controllers({ clock, event, barrier });
    this.#running.get(self)?.controllers.close();
    this.#running.set(self, { controllers, barrier });
    const store = {
      get: (key: string) => stored.get(key),
      keys: (prefix: string) => [...stored.keys()].filter((key) => key.startsWith(prefix)),
      write(writes: readonly DurableWrite[]) {
        for (const { key, value } of writes)
          if (value === undefined) stored.delete(key);
          else stored.set(key, value);
      },
    };
    return {
      self,
      port: 6783,
      clock,
      revisions,
      barrier,
      controllers,
      store,
      event,
      events,
      random: this.#random,
      values: { get: (name: string) => this.values.get(name), all: () => this.values.entries() },
      watchValues: (changed: (names: ReadonlySet<string>) => void) => void this.#watchers.push(changed),
      share: async (name: string, value: Uint8Array | undefined) => {
        this.shared.push(name);
        this.set(name, value);
      },
    };
  }

  /** Gives all routers a value, as if it had arrived by gossip. */
  set(name: string, value: Uint8Array | undefined): void {
    this.values.set(name, value);
    for (const changed of this.#watchers) changed(new Set([name]));
  }

  /** Waits until all routers have applied everything, and returns their failures. No time passes. */
  async settled(): Promise<BarrierResult["failed"]> {
    const barriers = Array.from(this.#running.values(), ({ barrier }) => barrier);
    while (!barriers.every((barrier) => barrier.isIdle())) for (const barrier of barriers) await barrier.settled(1);
    return barriers.flatMap((barrier) => barrier.failures());
  }

  /** Lets time pass without the barrier, so that only work of which the routers were notified is done. */
  async pass(ms: Millis): Promise<void> {
    const steps = 20;
    await nextTurn();
    for (let step = 0; step < steps; step++) {
      this.#time.runUntil(this.#time.now + ms / steps);
      await nextTurn();
    }
  }
}
