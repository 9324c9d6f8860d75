/** The throttle, in virtual time. */
import { expect, test } from "vitest";
import { Throttle } from "./throttle.ts";

test("busy clients get a fifth of the time, and take turns", () => {
  let now = 0;
  let wake = () => {};
  const after = (ms: number, run: () => void) => {
    wake = () => {
      now += ms;
      run();
    };
    return () => {};
  };
  const throttle = new Throttle({ now: () => now, after });
  const usedMs = { a: 0, b: 0 };
  for (const client of ["a", "b"] as const) {
    const job = () => {
      now += 10;
      usedMs[client] += 10;
      if (now < 100_000) throttle.run(job);
    };
    throttle.run(job);
  }
  while (now < 100_000) wake();
  expect(usedMs.a / now).toBeCloseTo(0.1, 2);
  expect(usedMs.b / now).toBeCloseTo(0.1, 2);
});
