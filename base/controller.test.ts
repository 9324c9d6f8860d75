/** The controller loop and the barrier, in virtual time. */
import { setImmediate as nextTurn } from "node:timers/promises";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Barrier } from "./barrier.ts";
import { type ControllerSpec, Controllers } from "./controller.ts";
import { derived, Revision, Variable } from "./input.ts";
import type { EventOutput } from "./machine.ts";
import { EventQueue } from "./testing/event-queue.ts";
import type { Clock } from "./time.ts";

/** Controllers and a barrier in virtual time. */
function setUp() {
  const time = new EventQueue(0);
  let timers = 0;
  const after: Clock["after"] = (ms, run) => {
    let isSet = true;
    const cancel = () => {
      if (isSet) timers--;
      isSet = false;
    };
    timers++;
    time.after(ms, () => {
      if (isSet) run();
      cancel();
    });
    return cancel;
  };
  const clock: Clock = { now: () => time.now, after, sleep: (ms) => new Promise((resolve) => after(ms, resolve)) };
  const events: EventOutput[] = [];
  const barrier = new Barrier(clock);
  const controllers = new Controllers({ clock, barrier, event: (event) => events.push(event) });
  return {
    clock,
    barrier,
    controllers,
    events,
    timers: () => timers,
    add: <Values>(spec: Pick<ControllerSpec<Values>, "inputs" | "apply"> & Partial<ControllerSpec<Values>>) =>
      controllers.add({ name: "the rules", warningKind: "protection", ...spec }),
    /** Advances the time in steps of 10 ms, and lets promises settle after each. */
    pass: async (ms: number) => {
      await nextTurn();
      for (let left = ms; left > 0; left -= 10) {
        time.runUntil(time.now + 10);
        await nextTurn();
      }
    },
  };
}

describe("a controller", () => {
  test("merges the changes during a run into one more run, and keeps no timer afterwards", async () => {
    const { add, clock, pass, timers } = setUp();
    const input = new Variable(0);
    const runs: number[] = [];
    const apply = async ({ input }: { input: number }) => {
      runs.push(input);
      await clock.sleep(50);
    };
    void add({ inputs: { input }, apply }).start();
    await pass(10);
    for (const value of [1, 2, 3]) input.set(value);
    await pass(200);
    expect(runs).toEqual([0, 3]);
    expect(timers()).toBe(0);
  });

  test("does not run if a derived value stays the same", async () => {
    const { add, pass } = setUp();
    const input = new Variable(1);
    const isOdd = derived(
      { input },
      ({ input }) => [input % 2 === 1],
      ([a], [b]) => a === b,
    );
    const runs: unknown[] = [];
    await add({ inputs: { isOdd }, apply: ({ isOdd }) => runs.push(isOdd) }).start();
    for (const value of [3, 5, 6]) {
      input.set(value);
      await pass(0);
    }
    expect(runs).toEqual([[true], [false]]);
  });

  test("retries with back-off, logs a repeated failure once, and warns until it succeeds", async () => {
    const { add, clock, controllers, events, pass } = setUp();
    const attempts: number[] = [];
    const apply = () => {
      if (attempts.push(clock.now()) < 7) throw new Error("the kernel refuses");
    };
    await add({ inputs: {}, apply }).start();
    await pass(13_000);
    expect(controllers.warnings()).toEqual([
      { kind: "protection", text: "cannot update the rules: the kernel refuses" },
    ]);
    await pass(20_000);
    expect(attempts).toEqual([0, 500, 1_500, 3_500, 7_500, 12_500, 17_500]);
    expect(events.map(({ name }) => name)).toEqual(["not-applied", "applied-again"]);
    expect(controllers.warnings()).toEqual([]);
  });

  test("is applied only after a run that has seen the change", async () => {
    const { add, clock, pass } = setUp();
    const input = new Variable(0);
    let inEffect: number | undefined;
    const apply = async ({ input }: { input: number }) => {
      await clock.sleep(50);
      inEffect = input;
    };
    const controller = add({ inputs: { input }, apply });
    void controller.start();
    await pass(20);
    input.set(1);
    expect(controller.isApplied()).toBe(false);
    const seen = controller.applied().then(() => inEffect);
    await pass(200);
    expect(await seen).toBe(1);
    expect(controller.isApplied()).toBe(true);
  });

  test("runs again if an input returns to its old value after a failed run", async () => {
    const { add } = setUp();
    const input = new Variable("good");
    const runs: string[] = [];
    const apply = ({ input }: { input: string }) => {
      runs.push(input);
      if (input === "bad") throw new Error("half written");
    };
    const controller = add({ inputs: { input }, apply });
    await controller.start();
    input.set("bad");
    await expect(controller.applied()).rejects.toThrow("half written");
    await expect(controller.applied()).rejects.toThrow("half written");
    input.set("good");
    await controller.applied();
    expect(runs).toEqual(["good", "bad", "bad", "good"]);
  });

  test("pauses between runs, unless somebody waits", async () => {
    const { add, clock, pass } = setUp();
    const input = new Revision();
    const runs: number[] = [];
    const controller = add({ inputs: { input }, apply: () => runs.push(clock.now()), pauseMs: 500 });
    await controller.start();
    input.advance();
    await pass(600);
    input.advance();
    await controller.applied();
    expect(runs).toEqual([0, 500, 600]);
  });

  test("neither runs nor claims success after the router has closed it", async () => {
    const { add, controllers, pass, timers } = setUp();
    const input = new Revision();
    let runs = 0;
    const controller = add({ inputs: { input }, apply: () => Promise.reject(new Error(`failure ${++runs}`)) });
    await controller.start();
    controllers.close();
    input.advance();
    await expect(controller.applied()).rejects.toMatchObject({ code: "API_ROUTER_ENDING" });
    await add({ inputs: {}, apply: () => runs++ }).start();
    await pass(1_000);
    expect([runs, timers()]).toEqual([1, 0]);
  });

  test("fails the launch if it is never started", () => {
    const { add, controllers } = setUp();
    add({ inputs: {}, apply() {} });
    expect(() => controllers.assertStarted()).toThrow("the controller of the rules was never started");
  });
});

describe("the barrier", () => {
  test("waits for a whole chain, in any order of creation, with or without continuous changes", async () => {
    const orders = fc.shuffledSubarray([0, 1, 2, 3, 4], { minLength: 5 });
    const delays = fc.array(fc.constantFrom(0, 10, 30), { minLength: 5, maxLength: 5 });
    const property = fc.property(orders, delays, fc.boolean(), async (order, delaysMs, isBusy) => {
      const { add, barrier, clock, pass } = setUp();
      const links = Array.from({ length: 6 }, () => new Variable(0));
      const link = (at: number) => links[at] as Variable<number>;
      for (const at of order) {
        const apply = async ({ value }: { value: number }) => {
          await clock.sleep(delaysMs[at] as number);
          link(at + 1).set(value);
        };
        void add({ inputs: { value: link(at) }, apply, pauseMs: 10_000 }).start();
      }
      await pass(20);
      link(0).set(1);
      const seen: unknown[] = [];
      void barrier.settled(60_000).then((result) => seen.push(result, link(5).get() >= 1));
      for (let step = 0; step < 200 && seen.length === 0; step++) {
        if (isBusy) link(0).set(link(0).get() + 1);
        await pass(10);
      }
      expect(seen).toEqual([{ pending: [], failed: [] }, true]);
    });
    await fc.assert(property);
  });

  test("waits for a controller that changes its own input", async () => {
    const { add, barrier } = setUp();
    const step = new Variable(3);
    await add({ inputs: { step }, apply: (values) => step.set(Math.min(values.step + 1, 3)) }).start();
    step.set(0);
    await barrier.settled(1_000);
    expect(step.get()).toBe(3);
  });

  test("sees a change whose notice is delayed", async () => {
    const { add, barrier } = setUp();
    let [value, inEffect] = [0, 0];
    const input = { get: () => value, watch() {} };
    await add({ inputs: { input }, apply: ({ input }) => (inEffect = input) }).start();
    value = 1;
    await barrier.settled(1_000);
    expect(inEffect).toBe(1);
  });

  test("names what has failed and what is still working, and does not defeat the back-off", async () => {
    const { add, barrier, pass } = setUp();
    let attempts = 0;
    await add({
      name: "the routes",
      inputs: {},
      apply: () => Promise.reject(new Error(`failure ${++attempts}`)),
    }).start();
    void add({ name: "the address", inputs: {}, apply: () => new Promise(() => {}) }).start();
    const result = barrier.settled(100);
    await pass(100);
    expect(await result).toEqual({ pending: ["the address"], failed: [{ name: "the routes", reason: "failure 1" }] });
  });
});
