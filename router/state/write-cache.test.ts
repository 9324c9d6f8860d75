/** The cache with a real store and journal. `test/simulation/churn.test.ts` has power cuts and whole routers. */
import { appendFileSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import type { DurableWrite } from "../../base/machine.ts";
import { SqliteStore } from "../../base/store.ts";
import { JournalFile, journalBytesMax } from "./journal-file.ts";
import { WriteCache } from "./write-cache.ts";

const put = (key: string, bytes = 1): DurableWrite => ({ key, value: new Uint8Array(bytes).fill(7), isCache: true });
const remove = (key: string): DurableWrite => ({ key, value: undefined, isCache: true });

function setUp(journalName = "journal") {
  const directory = mkdtempSync(`${tmpdir()}/weave-cache-`);
  const store = SqliteStore.open(`${directory}/weave.db`);
  onTestFinished(() => {
    store.close();
    rmSync(directory, { recursive: true });
  });
  const file = `${directory}/${journalName}`;
  const launch = () => new WriteCache(store, new JournalFile(file), { after: () => () => {} });
  return { store, file, launch, cache: launch() };
}

test("a durable write takes the delayed ones with it, and overrides them", () => {
  const { store, file, cache } = setUp();
  cache.write([put("page/1"), put("page/2")]);
  cache.write([remove("page/1"), put("page/3")]);
  expect(store.keys("")).toEqual([]);
  cache.write([put("page/4"), { key: "page/2", value: undefined }]);
  expect(store.keys("")).toEqual(["page/3", "page/4"]);
  expect(existsSync(file)).toBe(false);
});

test("the next router stores what a crashed one had delayed, except for a torn last batch", () => {
  const { store, file, launch, cache } = setUp();
  cache.write([put("page/1")]);
  cache.flush();
  cache.write([remove("page/1"), put("page/2")]);
  cache.write([remove("page/2"), put("page/3", 3)]);
  appendFileSync(file, '\n[["page/3",null],["page/4","Bw');
  launch();
  expect(store.keys("")).toEqual(["page/3"]);
  expect(store.get("page/3")).toEqual(Uint8Array.of(7, 7, 7));
  expect(existsSync(file)).toBe(false);
});

test("a write is stored at once if the journal is full", () => {
  const { store, cache } = setUp();
  cache.write([put("page/1", journalBytesMax / 2)]);
  expect(store.keys("")).toEqual([]);
  cache.write([put("page/2", journalBytesMax / 2)]);
  expect(store.keys("")).toEqual(["page/1", "page/2"]);
});

test("a write is stored at once if the journal cannot be written", () => {
  const { store, cache } = setUp("missing/journal");
  cache.write([put("page/1")]);
  expect(store.keys("")).toEqual(["page/1"]);
});
