/** Features begin one after the other, and none begins after one that failed. */
import { expect, test } from "vitest";
import type { Feature } from "../features/feature.ts";
import { assertListed, FeatureList } from "./feature-list.ts";

function listOf(log: string[], ...features: readonly Feature[]): FeatureList {
  const list = new FeatureList(({ facts }) => log.push(String(facts["module"])));
  list.all.push(...features);
  return list;
}

function recorded(log: string[], name: string, error?: Error): Feature {
  return {
    name,
    async begin() {
      log.push(`${name} begins`);
      await new Promise((resolve) => setImmediate(resolve));
      if (error) throw error;
      log.push(`${name} has begun`);
    },
  };
}

test("each feature waits for the one before", async () => {
  const log: string[] = [];
  await listOf(log, recorded(log, "a"), { name: "b" }, recorded(log, "c")).begin();
  expect(log).toEqual(["a begins", "a has begun", "a", "b", "c begins", "c has begun", "c"]);
});

test("a failure ends the launch", async () => {
  const log: string[] = [];
  const launch = listOf(log, recorded(log, "a", new Error("port taken")), recorded(log, "b")).begin();
  await expect(launch).rejects.toThrow("port taken");
  expect(log).toEqual(["a begins"]);
});

test("a feature that throws costs the others neither their notification nor their status line", async () => {
  const log: string[] = [];
  const fail = () => expect.fail("broken");
  const working = { name: "b", processDown: () => log.push("b notified"), statusLine: () => "fine" };
  const list = listOf(log, { name: "a", processDown: fail, statusLine: fail }, working, { name: "c" });
  list.notify((feature) => feature.processDown?.());
  expect(log).toEqual(["a", "b notified"]);
  expect(await list.statusLines()).toEqual({ a: "unknown: broken", b: "fine" });
});

test("a feature that is created but not listed ends the launch", () => {
  const [listed, forgotten] = [{ name: "a" }, { name: "b" }];
  assertListed([listed], [listed, { name: "c" }]);
  expect(() => assertListed([listed, forgotten], [listed, { name: "b" }])).toThrow(
    'the feature "b" is not in the list',
  );
});
