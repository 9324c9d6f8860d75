/** Which keys the controller admits and ejects, also when a node lies. */
import { expect, test } from "vitest";
import type { MemberView } from "../../api/members.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Departures, newcomers } from "./roster.ts";

const node = (name: string, key?: string) => ({ name, key: key as PeerKey | undefined });
const host = (name: string, key: string, state: MemberView["state"] = "member", cluster = "shop") => ({
  name,
  key,
  cluster,
  state,
});

test("only new keys are admitted: not an ejected one, and not that of a host outside the cluster", () => {
  const hosts = [host("a", "1"), host("b", "2", "removed"), host("laptop", "0", "member", "other")];
  const nodes = [node("a", "1"), node("b", "2"), node("c", "0"), node("d"), node("e", "5")];
  expect(newcomers(nodes, hosts, "shop")).toEqual([{ name: "e", key: "5" }]);
});

test.each(["a", "a".repeat(200)])("a node that keeps changing its key waits until former ones are ejected", (name) => {
  const short = name.slice(0, 63);
  const nodes = [node(name, "3")];
  expect(newcomers(nodes, [host(short, "1"), host(short, "2")], "shop")).toEqual([]);
  expect(newcomers(nodes, [host(short, "1", "removed"), host(short, "2")], "shop")).toHaveLength(1);
});

test("that holds also for a node whose name another host has", () => {
  const hosts = [host("A", "0", "member", "other"), host("a-2", "1"), host("a-2", "2")];
  expect(newcomers([node("a", "3")], hosts, "shop")).toEqual([]);
});

test("a member departs when its Node was gone at every look for long enough", () => {
  const departures = new Departures(100);
  const hosts = [host("a", "1"), host("b", "2", "removed")];
  expect(departures.update(0, [], hosts)).toEqual([]);
  expect(departures.update(50, [node("a", "1")], hosts)).toEqual([]);
  expect(departures.update(100, [], hosts)).toEqual([]);
  expect(departures.update(199, [], hosts)).toEqual([]);
  expect(departures.update(200, [], hosts)).toEqual([host("a", "1")]);
});

test("a Node with another key loses its former one, and a Node without a key keeps it", () => {
  const hosts = [host("a", "1"), host("b", "2")];
  expect(new Departures(0).update(0, [node("a", "3"), node("b")], hosts)).toEqual([host("a", "1")]);
});

test("a node that named the key of another one first cannot have it ejected", () => {
  expect(new Departures(0).update(0, [node("liar", "2"), node("victim", "1")], [host("liar", "1")])).toEqual([]);
});

test("routers that still run depart one at a time, the earliest first, and the others at once", () => {
  const departures = new Departures(100);
  const [a, b, c] = [host("a", "1"), host("b", "2"), host("c", "3")];
  const departed = (now: number, ...hosts: (typeof a)[]) =>
    departures.update(now, [], hosts, ({ key }) => key !== c.key).map(({ name }) => name);
  departed(0, b);
  departed(10, a, b, c);
  expect(departed(110, a, b, c)).toEqual(["b", "c"]);
  departures.brake(110);
  expect(departed(209, a, c)).toEqual(["c"]);
  expect(departed(210, a)).toEqual(["a"]);
});

test.each([
  ["member", "shop", []],
  ["member", "bank", ["a-2"]],
  ["removed", "bank", ["a"]],
] as const)(
  "two former keys in the state %s and the cluster %s leave the node a the names %j",
  (state, cluster, names) => {
    const hosts = [host("a", "1", state, cluster), host("a", "2", state, cluster)];
    expect(newcomers([node("a", "3")], hosts, "shop").map(({ name }) => name)).toEqual(names);
  },
);
