/** Both ends of two joined meshes give the same advice. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { otherMeshesView, otherMeshWarnings } from "./other-meshes-view.ts";
import type { RouterStatus } from "./router-status.ts";

const id = (byte: number) => new Uint8Array(16).fill(byte);
const named = (key: PeerKey) => ({ id: `02:${key}`, name: key });

/** `own` hosts of a mesh, that met `others` at a handshake. */
function end(
  byte: number,
  own: readonly string[],
  otherByte: number,
  others: readonly string[] | undefined,
): RouterStatus {
  const peers = own.map((name) => ({ key: name, id: `02:${name}`, name, reachable: true }));
  const summary = others && { range: "10.40.0.0/16", hosts: others.length, names: others.slice(0, 8) };
  const met = { meshId: id(otherByte), summary, peer: "x", id: "02:x", name: "x", address: "10.0.0.9:6783" };
  return {
    members: { admission: "open" },
    mesh: {
      key: own[0],
      meshId: Buffer.from(id(byte)).toString("hex"),
      name: own[0],
      peers: new Map(peers.map((one) => [one.key, one])),
      otherMeshes: [{ ...met, metAt: 2_000 }],
    },
    ipam: { foreignPeers: [], range: { address: 0x0a20_0000, prefixLength: 12 } },
  } as unknown as RouterStatus;
}

const adviceAt = (status: RouterStatus) => otherMeshesView(status, named, 9_000)[0]?.advice;

test("the smaller mesh gives way, and both ends name the same hosts", () => {
  const [small, large] = [
    ["a", "b"],
    ["c", "d", "e"],
  ];
  expect(adviceAt(end(1, small, 2, large))).toMatch(/^on a, b \(.*run weave reset --force, then .*ADDRESS: of c\)$/);
  expect(adviceAt(end(2, large, 1, small))).toMatch(/^on a, b \(.*run weave reset --force, then .*ADDRESS: of c\)$/);
  // If the sizes are equal, the mesh with the higher id gives way.
  expect(adviceAt(end(1, ["a"], 2, ["c"]))).toMatch(/^on c /);
  expect(adviceAt(end(2, ["c"], 1, ["a"]))).toMatch(/^on c /);
});

test("the advice has the flag that admits a host to this kind of mesh", () => {
  const open = end(1, ["a"], 2, ["c"]);
  const statuses = (["open", "password", "invitation"] as const).map((admission) => ({
    ...open,
    members: { ...open.members, admission },
  }));
  const flags = statuses.map((status) => /weave (?:launch )?(--\S+|join)/.exec(adviceAt(status) ?? "")?.[1]);
  expect(flags).toEqual(["--open", "--password-file", "join"]);
});

test("a warning names both meshes, and many hosts by their number", () => {
  const many = Array.from({ length: 20 }, (_, i) => `n${i}`);
  const status = end(1, ["a"], 2, many);
  const [warning] = otherMeshWarnings(status, otherMeshesView(status, named, 9_000));
  expect(warning).toMatch(
    /met here 7 s ago\. This one: 01010101, range 10\.32\.0\.0\/12, with a\. The other: 02020202, range 10\.40\.0\.0\/16, with n0, .*n7 and 12 more\./,
  );
});

test("of a host that tells nothing of its mesh its name is shown", () => {
  const [view] = otherMeshesView(end(1, ["a"], 2, undefined), named, 9_000);
  expect(view).toMatchObject({
    range: null,
    hosts: null,
    names: ["x"],
    via: ["x at 10.0.0.9:6783"],
    connected: false,
  });
});

test("hosts that are connected all the same are one row with those that were refused", () => {
  const status = end(1, ["a"], 2, ["c", "d"]);
  const foreignPeers = [{ key: "c", meshId: id(2), range: { address: 0x0a28_0000, prefixLength: 16 }, members: [] }];
  const joined = { ...status, ipam: { ...status.ipam, foreignPeers } } as unknown as RouterStatus;
  expect(otherMeshesView(joined, named, 9_000)).toMatchObject([{ hosts: 2, names: ["c", "d"], connected: true }]);
});
