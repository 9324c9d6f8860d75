/** How a caller of `runResident` learns that its helper program has ended. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { runResident } from "./run.ts";

test("a program that cannot start is reported once, with the reason", async () => {
  const onEnd = vi.fn();
  runResident("/no/such/program", undefined, () => {}, onEnd);
  await vi.waitFor(() => expect(onEnd).toHaveBeenCalled());
  await sleep(100);
  expect(onEnd.mock.calls).toEqual([["spawn /no/such/program ENOENT"]]);
});
