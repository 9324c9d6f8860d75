/** The index against a list of name records that is searched from end to end, after any changes. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { type Level, NameIndex, type NameRecord, recordsMax } from "./name-index.ts";

const names = ["a.w", "b.a.w", "*.a.w", "c.b.a.w", "*.w", "d.w"];
const queries = [...names, "x.a.w", "x.b.a.w", "x.y.w", "x.d.w", "x.x.d.w", "w", "other"];
const levels: readonly Level[] = ["approved", "host", "container", "other"];
const common = { host: "h" as PeerKey, owner: "o", network: 0, addresses: ["10.0.0.1"], level: "container" } as const;
const aNameRecord = fc
  .record({
    name: fc.constantFrom(...names),
    network: fc.constantFrom(0, 0, 1, 11),
    addresses: fc.uniqueArray(fc.constantFrom("10.0.0.1", "10.0.0.2", "fd00::1"), { minLength: 1 }),
    level: fc.constantFrom(...levels),
    isUnhealthy: fc.boolean(),
    isStopping: fc.boolean(),
    isAway: fc.boolean(),
  })
  .map((one): NameRecord => ({ ...common, ...one }));

function indexOf(records: readonly NameRecord[]): NameIndex {
  const index = new NameIndex({ isOwn: () => true, networkName: () => undefined });
  for (const record of records) index.add(record);
  return index;
}

/** RFC 4592 by the letter: the wildcard right below the closest name that is there. */
function search(records: readonly NameRecord[], name: string, network: number): string | undefined {
  const all = records.filter((one) => one.network === network);
  const isThere = (node: string) => all.some((one) => one.name === node || one.name.endsWith(`.${node}`));
  const shown = (found: typeof all) => {
    const first = levels.find((level) => found.some((one) => one.level === level));
    const replicas = found.filter(({ level }) => level === first);
    const here = replicas.filter(({ isAway }) => !isAway);
    const staying = here.filter(({ isStopping }) => !isStopping);
    const healthy = staying.filter(({ isUnhealthy }) => !isUnhealthy);
    return ([healthy, staying, here].find((rank) => rank.length > 0) ?? replicas)
      .flatMap(({ addresses }) => addresses)
      .toSorted()
      .join();
  };
  if (isThere(name)) return shown(all.filter((one) => one.name === name));
  let closest = name;
  while (closest !== "" && !isThere(closest)) closest = closest.split(".").slice(1).join(".");
  const found = all.filter((one) => closest !== "" && one.name === `*.${closest}`);
  return found.length === 0 ? undefined : shown(found);
}

test("whatever name records come and go, each query finds what a search of its network finds", async () => {
  await fc.assert(
    fc.property(fc.array(aNameRecord, { maxLength: 16 }), fc.array(aNameRecord), (staying, leaving) => {
      const index = indexOf([...leaving, ...staying]);
      for (const record of leaving) index.delete(record);
      for (const name of queries)
        for (const network of [0, 1]) {
          const found = index.seenFrom([network]).named(name);
          const addresses = found?.flatMap((one) => one.addresses).toSorted();
          expect(addresses?.join(), name).toBe(search(staying, name, network));
        }
    }),
  );
});

test("an address has the names of reachable hosts, and no wildcards", () => {
  const index = indexOf(["a.w", "*.a.w"].map((name) => ({ ...common, name, isAway: true })));
  expect(index.seenFrom([0]).at("10.0.0.1")).toEqual(["a.w"]);
  index.add({ ...common, name: "b.w", isAway: false });
  expect(index.seenFrom([0]).at("10.0.0.1")).toEqual(["b.w"]);
});

test("one name 60,000 times costs a search no more than a response has room for", () => {
  const seen = indexOf(Array.from({ length: 60_000 }, () => ({ ...common, name: "a.w", isAway: false }))).seenFrom([0]);
  expect([seen.named("a.w")?.length, seen.at("10.0.0.1")]).toEqual([recordsMax, ["a.w"]]);
});
