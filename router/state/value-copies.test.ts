/** The copies of shared values, when a store is restored more than once. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { valuesDomain } from "../../gossip/shared-values.ts";
import { MemoryDisk } from "../../ipam-crdt/testing/world.ts";
import { copyValues, exchangeValues, valueFilesIn } from "./value-copies.ts";

const keyOf = (version: number) => `${valuesDomain.kind}/${version}`;

test("each restore of one backup gets the newest record back, and none that was deleted in between", () => {
  const directory = mkdtempSync(`${tmpdir()}/weave-values-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const copies = valueFilesIn(`${directory}/values`);
  const restored = () => {
    const store = new MemoryDisk();
    store.write([{ key: keyOf(1), value: Uint8Array.of(1) }]);
    exchangeValues(store, copies);
    exchangeValues(store, copies);
    return store.keys("").map((key) => [key, ...(store.get(key) ?? [])]);
  };
  expect(restored()).toEqual([[keyOf(1), 1]]);
  for (const version of [2, 3]) {
    // The core replaces the older records, and also writes something that is not a shared value.
    const older = [1, version - 1].map((old) => ({ key: keyOf(old), value: undefined }));
    const newer = [keyOf(version), "secret"].map((key) => ({ key, value: Uint8Array.of(version) }));
    copyValues([...older, ...newer], copies);
    expect(restored().toSorted((a, b) => String(a).localeCompare(String(b)))).toEqual([
      [keyOf(1), 1],
      [keyOf(version), version],
    ]);
  }
});
