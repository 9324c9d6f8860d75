/** The lock of lab commands: one at a time, and passed on. */
import { expect, test } from "vitest";
import { takeLock } from "./lock.ts";

test("a second one waits until the first has passed it on", async () => {
  const order: string[] = [];
  const first = await takeLock();
  const second = takeLock().then(async (lock) => {
    order.push("second");
    await lock[Symbol.asyncDispose]();
  });
  await new Promise((resolve) => setTimeout(resolve, 60));
  order.push("first ends");
  await first[Symbol.asyncDispose]();
  await second;
  expect(order).toEqual(["first ends", "second"]);
});
