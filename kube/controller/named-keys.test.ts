/** Detection of intruders, and retention of the keys that Nodes have named. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { type Census, intrudersAmong, namedKeys } from "./named-keys.ts";

const keyOf = (name: string) => name.padEnd(64, "0") as PeerKey;
const stored = (name: string) => keyOf(name).slice(0, 24);

/** The member `a` runs, and no Node names it. */
const suspect = {
  state: "member" as "member" | "admin" | "removed",
  reachable: true,
  invitation: "ours",
  nodes: [{ name: "b", key: keyOf("b") }] as Census["nodes"],
  stored: [] as readonly string[] | undefined,
};

function isIntruder({ nodes, stored: keys, ...member }: typeof suspect): boolean {
  const members = [{ ...member, name: "a", key: keyOf("a") }];
  return intrudersAmong(members, namedKeys(keys, { nodes, members, invitation: "ours" }), "ours").length > 0;
}

testVariants("a member whose key no Node ever named is an intruder", isIntruder, suspect, true, [
  ["stored", [stored("a")], false],
  ["stored", [stored("a1")], true],
  ["nodes", [{ name: "b", key: keyOf("a") }], false],
  // A thief chooses its name, and may come only for seconds.
  ["nodes", [{ name: "a", key: undefined }], true],
  ["reachable", false, true],
  ["invitation", "former", true],
  ["state", "admin", false],
]);
testVariants("an ejected one counts until the token is replaced", isIntruder, { ...suspect, state: "removed" }, true, [
  ["invitation", "former", false],
  ["stored", [stored("a")], false],
]);
testVariants("a new installation suspects only what runs", isIntruder, { ...suspect, stored: undefined }, true, [
  ["reachable", false, false],
  ["state", "removed", false],
  ["nodes", [{ name: "a", key: undefined }], false],
  ["nodes", [{ name: "b", key: undefined }], true],
  ["nodes", [{ name: "a", key: keyOf("b") }], true],
]);

test("keys stay while their admission may be under way, and go with the token that admitted them", () => {
  const gone = { name: "a", key: keyOf("a"), state: "removed", reachable: false, invitation: "ours" } as const;
  const census = { nodes: [], members: [gone], invitation: "ours" };
  const keys = [stored("a"), stored("b")];
  expect(namedKeys(keys, census)).toEqual(keys);
  expect(namedKeys(keys, { ...census, invitation: "new" })).toEqual([stored("b")]);
});

test("a node that writes ever new keys displaces neither a member nor another Node's key", () => {
  const member = { name: "a", key: keyOf("a"), state: "member", reachable: true, invitation: "ours" } as const;
  const flood = Array.from({ length: 2_000 }, (_, at) => stored(`f${at}f`));
  const census = { nodes: [{ name: "b", key: keyOf("b") }], members: [member], invitation: "ours" };
  expect(namedKeys([stored("a"), stored("b"), ...flood], census)).toEqual([
    stored("a"),
    stored("b"),
    ...flood.slice(-1_024),
  ]);
});
