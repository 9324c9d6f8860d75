/** Which signals mark a container as stopping, and for how long. */
import { expect, test } from "vitest";
import { StopSignals } from "./stop-signals.ts";

const plain = { id: "web", startedAtMs: 1_000, stopSignal: undefined, stopTimeoutMs: undefined };

test.each([
  { stopSignal: undefined, signal: 15, isStopping: true },
  { stopSignal: undefined, signal: 9, isStopping: true },
  { stopSignal: undefined, signal: 1, isStopping: false },
  { stopSignal: undefined, signal: 3, isStopping: false },
  { stopSignal: "SIGQUIT", signal: 3, isStopping: true },
  { stopSignal: "SIGQUIT", signal: 15, isStopping: true },
  { stopSignal: "SIGQUIT", signal: 1, isStopping: false },
  { stopSignal: "winch", signal: 28, isStopping: true },
  { stopSignal: "10", signal: 10, isStopping: true },
  { stopSignal: "SIGRTMIN+3", signal: 37, isStopping: true },
])("with the stop signal $stopSignal, signal $signal gives $isStopping", ({ stopSignal, signal, isStopping }) => {
  const signals = new StopSignals(() => 2_000);
  signals.record("web", signal, 2_000);
  expect(signals.isStopping({ ...plain, stopSignal })).toBe(isStopping);
});

test("a stop outlasts a later reload, but not a restart or the container's stop timeout", () => {
  let now = 3_000;
  const signals = new StopSignals(() => now);
  signals.record("web", 15, 2_000);
  signals.record("web", 1, 3_000);
  expect([signals.isStopping(plain), signals.isStopping({ ...plain, startedAtMs: 2_500 })]).toEqual([true, false]);
  now = 62_000;
  expect([signals.isStopping(plain), signals.isStopping({ ...plain, stopTimeoutMs: 90_000 })]).toEqual([false, true]);
});
