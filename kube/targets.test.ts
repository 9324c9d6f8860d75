/** Which nodes a router dials, and at which of their addresses. */
import { describe, expect, it } from "vitest";
import type { PeerKey } from "../base/host-id.ts";
import { nodeFacts } from "./nodes.ts";
import { dialledBy, giveUpMs, headStartMs, longHeadStartMs, type MeshView, Targets } from "./targets.ts";

const node = (name: string, internal: string[] = [], external: string[] = []) => ({
  name,
  key: name as PeerKey,
  internal,
  external,
});
const many = (count: number) => Array.from({ length: count }, (_, at) => node(`n${String(at).padStart(3, "0")}`));

describe("the nodes that a router dials", () => {
  it("are all others of a small cluster", () => {
    expect(dialledBy("n001", many(3)).map(({ name }) => name)).toEqual(["n002", "n000"]);
  });

  it("are few of a large one, and the graph holds together without 20 in a row", () => {
    const nodes = many(200);
    const living = nodes.slice(20).map(({ name }) => name);
    const reached = new Set(living.slice(0, 1));
    for (let grew = -1; grew !== reached.size;) {
      grew = reached.size;
      for (const name of living)
        for (const { name: other } of dialledBy(name, nodes))
          if (living.includes(other) && (reached.has(name) || reached.has(other))) reached.add(name).add(other);
    }
    expect(reached.size).toBe(living.length);
    expect(dialledBy("n199", nodes)).toHaveLength(20);
  });

  it("include three with an ExternalIP, wherever these are in the circle", () => {
    const servers = ["s1", "s2", "s3", "s4"].map((name) => node(name, [], ["203.0.113.1"]));
    const nodes = [...many(200), ...servers];
    for (const { name } of nodes) {
      const dialled = dialledBy(name, nodes);
      expect(dialled.filter((one) => servers.includes(one)).length).toBeGreaterThanOrEqual(3);
      expect(dialled.length).toBeLessThanOrEqual(23);
    }
  });
});

it("a Node names only IP addresses to dial, and few", () => {
  const of = (type: string, ...all: string[]) => all.map((address) => ({ type, address }));
  const internal = Array.from({ length: 50 }, (_, at) => `10.0.0.${at}`);
  const addresses = [
    ...of("ExternalIP", "example.com", "203.0.113.1:22", "2001:db8::1"),
    ...of("InternalIP", ...internal),
  ];
  expect(nodeFacts({ metadata: { name: "a" }, status: { addresses } })).toMatchObject({
    internal: internal.slice(0, 4),
    external: ["2001:db8::1"],
    underlay: [...internal, "2001:db8::1"],
  });
});

describe("the addresses that a router dials", () => {
  const [inner, inner6, outer] = ["10.0.0.1", "fd00::1", "203.0.113.1"];
  const all = [inner, inner6, outer];
  const server = node("server", [inner, inner6], [outer]);
  const connectedAt = (address: string, key = "server") => ({
    connected: new Map([[key, address]]),
    reachable: new Set([key]),
  });
  const indirect = { reachable: new Set(["server"]) };

  /** A router that dials the targets that it gets. */
  function router(stored: readonly string[] = [], own: readonly string[] = []) {
    const targets = new Targets();
    let told = stored;
    return (now: number, seen: Partial<MeshView> = {}, nodes: Parameters<Targets["update"]>[1] = [server]) => {
      const nothing = { connected: new Map(), reachable: new Set<string>(), refused: new Set<string>() };
      told = targets.update(now, nodes, { ...nothing, targets: new Set(told), ...seen }, own);
      return told;
    };
  }

  it("are the first one, then all, then the one that works", () => {
    const look = router();
    expect(look(0)).toEqual([inner]);
    expect(look(headStartMs - 1)).toEqual([inner]);
    expect(look(headStartMs)).toEqual(all);
    expect(look(headStartMs + 1, connectedAt(outer))).toEqual([outer]);
  });

  it("stay within the site while a node's router starts, waits for its admission, or restarts", () => {
    const look = router();
    for (const now of [0, 600_000]) expect(look(now, {}, [{ ...server, key: undefined }])).toEqual([inner]);
    const waiting = router();
    waiting(0, { refused: new Set([inner]) });
    expect(waiting(longHeadStartMs - 1)).toEqual([inner]);
    const restarting = router();
    restarting(0, connectedAt(inner));
    restarting(1);
    expect(restarting(longHeadStartMs)).toEqual([inner]);
    expect(restarting(longHeadStartMs + 1)).toEqual(all);
  });

  it("include the ExternalIP when another node or a stranger has the InternalIP", () => {
    const look = router();
    look(0, connectedAt(inner, "another"));
    expect(look(headStartMs, connectedAt(inner, "another"))).toEqual(all);
    const refused = router();
    refused(0, { refused: new Set([inner]) });
    expect(refused(longHeadStartMs, { refused: new Set([inner]) })).toEqual(all);
  });

  it("leave out the router's own", () => {
    expect(router([], [inner, inner6])(0)).toEqual([outer]);
  });

  it("are none of a node behind another NAT, until the mesh loses it", () => {
    expect(router()(0, connectedAt("198.51.100.7"))).toEqual([]);
    const look = router();
    look(0, indirect);
    expect(look(giveUpMs - 1, indirect)).toEqual(all);
    expect(look(giveUpMs, indirect)).toEqual([]);
    expect(look(giveUpMs + 1)).toEqual([inner]);
  });

  it("keep one that worked, so that a cut within the site is reported and heals", () => {
    const look = router();
    look(0, connectedAt(inner));
    look(1, indirect);
    expect(look(10 * giveUpMs, indirect)).toEqual([inner]);
  });

  it("keep those that the router stored, when the agent starts again", () => {
    expect(router([outer])(0)).toEqual([inner, outer]);
  });

  it("start again when a node gets another address", () => {
    const look = router();
    look(0, indirect);
    expect(look(giveUpMs, indirect)).toEqual([]);
    expect(look(giveUpMs + 1, indirect, [node("server", ["10.0.0.2"])])).toEqual(["10.0.0.2"]);
  });
});
