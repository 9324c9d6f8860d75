/** `weave ipam`: explanations of addresses and peers of real rings, case by case. */
import { describe, expect, test } from "vitest";
import { type Cidr, formatIpv4, parseCidr } from "../../base/address.ts";
import { divided, takeOver } from "../../ipam-crdt/testing/started-world.ts";
import type { World } from "../../ipam-crdt/testing/world.ts";
import { encodeIpamMessage } from "../../ipam-crdt/wire.ts";
import type { MeshStatus } from "../../mesh/mesh-types.ts";
import { explainView } from "./explain-view.ts";
import type { RouterStatus } from "./router-status.ts";

const range = parseCidr("10.9.0.0/24") as Cidr;
const owner = (container: string) => ({ container, interface: "ethwe" });

const meshOf = (count: number, admins = 1) => divided(count, range, { admins });

/** The answer of `node`, as its API would give it. */
function explain(world: World, node: number, about: string, refusedRecords: MeshStatus["refusedRecords"] = []) {
  const { ipam, identity } = world.node(node);
  const mesh = { key: identity.key, peers: new Map(), refusedRecords };
  const hosts = world.nodes.map(({ identity: { key, id }, name }) => ({ peer: key, id, name }));
  const status = { ipam: ipam?.status(), mesh, members: { hosts }, gossip: { neighbours: [] } };
  return explainView(status as unknown as RouterStatus, about);
}

function allocated(world: World, node: number, container: string): string {
  let address = "";
  const body = { kind: "allocate", owner: owner(container), subnet: undefined } as const;
  world.request(world.node(node), body, (reply) => {
    if (reply.ok && "addresses" in reply) address = formatIpv4(reply.addresses[0]?.address ?? 0);
  });
  world.runFor(3_000);
  return address;
}

describe("an address", () => {
  test("two owners claim: both with their ways, and what to do", () => {
    const world = meshOf(3, 2);
    // Two admins each remove the same host, and neither knows of the other.
    const text = formatIpv4((world.node(2).ipam?.status().owned[0]?.start ?? 0) + 3);
    world.crash(world.node(2));
    world.partition([0, 1, 2]);
    world.runFor(500);
    for (const node of [0, 1]) {
      takeOver(world, node, 2);
      const body = { kind: "claim", owner: owner(`c${node}`) } as const;
      const address = (parseCidr(`${text}/32`)?.address ?? 0) as number;
      world.request(world.node(node), { ...body, address: { address, prefixLength: 24 } });
      world.runFor(500);
    }
    world.partition([0, 0, 2]);
    world.runFor(10_000);
    const answer = explain(world, 0, text);
    expect(answer.sentence).toMatch(/is claimed by h\d and h\d, so no host allocates it; container c0 \(ethwe\)/);
    expect(answer).toMatchObject({ address: { state: "here" } });
    expect(answer.address?.claims.length).toBe(2);
    expect(answer.todo.join("\n")).toMatch(/weave detach/);
    expect(explain(world, 0, "h2").todo).toEqual([
      expect.stringMatching(/^another host also claims .* weave ipam 10\./),
    ]);
  });
});

describe("a peer", () => {
  test("its ranges, and what it sent that is kept apart", () => {
    const world = meshOf(2);
    allocated(world, 1, "web");
    const { meshId } = world.node(0).ipam?.status() ?? {};
    const records = Uint8Array.of(1, 2, 3);
    const payload = encodeIpamMessage(meshId, { kind: "hand-over", number: 1, records });
    world.step(world.node(0), { kind: "unicast", source: world.keyOf(1), payload });
    const answer = explain(world, 0, "h2");
    expect(answer.sentence).toMatch(/h2 owns 128 addresses \(50\.0% of the range, 1 in use\)/);
    expect(answer.peer).toMatchObject({ addresses: 128, ranges: [expect.any(String)] });
    expect(answer.todo).toEqual([expect.stringMatching(/^h2 is sending invalid records \(1 \S+\)/)]);
    const refused = [{ peer: world.keyOf(0), reason: "record-signature", count: 3 }];
    expect(explain(world, 0, "h1", refused).todo).toEqual([expect.stringContaining("(3 record-signature)")]);
    expect(explain(world, 0, "h1").todo).toEqual([]);
  });
});
