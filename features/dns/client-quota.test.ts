/** The quota is fair by client. */
import { expect, test } from "vitest";
import { ClientQuota } from "./client-quota.ts";

test("a client that takes all it can leaves some to others, and gives its own back", () => {
  const quota = new ClientQuota(64);
  const takeAll = (client: string) => {
    const taken: (() => void)[] = [];
    for (let leave = quota.take(client); leave !== undefined; leave = quota.take(client)) taken.push(leave);
    return taken;
  };
  const [first, second, third] = [takeAll("a"), takeAll("b"), takeAll("c")];
  expect([first.length, second.length, third.length]).toEqual([32, 16, 8]);
  expect(quota.take("a")).toBeUndefined();
  for (const leave of [...first, ...second, ...third]) leave();
  expect(takeAll("d").length).toBe(32);
});
