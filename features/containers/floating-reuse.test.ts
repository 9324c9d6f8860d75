/** A floating address that containers of two hosts take and give up repeatedly, with the real allocators. */
import { expect, test } from "vitest";
import { type Ipv4, parseIpv4 } from "../../base/address.ts";
import type { IpamRequest } from "../../ipam-crdt/ipam-types.ts";
import { divided } from "../../ipam-crdt/testing/started-world.ts";
import type { Feature } from "../feature.ts";
import { home, office, TestMesh } from "../testing/test-mesh.ts";
import { EndpointTable } from "./endpoint-table.ts";
import { FloatingAddresses } from "./floating.ts";
import { rowFilesInMemory, rowOf } from "./testing/memory-mesh.ts";

const floating = "10.32.9.1";

async function twoHosts() {
  const world = divided(2);
  const mesh = new TestMesh();
  const wait = async () => {
    for (let round = 0; round < 3; round++) {
      world.runFor(2_000);
      mesh.revisions.ipam.advance();
      await mesh.pass(6_000);
    }
  };
  const launch = async (at: number) => {
    const node = world.node(at);
    const endpoints = new EndpointTable(rowFilesInMemory());
    const request = (body: IpamRequest) =>
      new Promise((resolve, reject) => {
        world.request(node, body, (reply) => (reply.ok ? resolve(reply) : reject(new Error(reply.message))));
        world.runFor(3_000);
      });
    const feature: Feature = new FloatingAddresses({
      ...mesh.launch(at === 0 ? home : office),
      endpoints,
      request,
      ipam: () => node.ipam?.status(),
      addressUsers: () => node.ipam?.addressUsers(),
      confinement: () => undefined,
    } as never);
    await feature.begin?.();
    const row = rowOf("balancer", `10.32.0.${at + 1}`, { allowed: [floating] });
    return {
      async start() {
        await feature.admit?.(row, undefined);
        endpoints.put(row);
        await feature.prepare?.(row);
        await wait();
      },
      stop() {
        endpoints.remove([row.hostInterface]);
        return wait();
      },
    };
  };
  /** Returns the numbers of the hosts that may send from the address, or undefined if it is not reserved. */
  const borrowers = () =>
    world
      .node(0)
      .ipam?.addressUsers()
      ?.floating.get(parseIpv4(floating) as Ipv4)
      ?.map((key) => world.nodes.findIndex(({ identity }) => identity.key === key))
      .toSorted();
  return { first: await launch(0), second: await launch(1), borrowers };
}

test("an address is reserved each time that it is needed, and only until its last user has left", async () => {
  const { first, second, borrowers } = await twoHosts();
  for (let time = 0; time < 2; time++) {
    await first.start();
    await first.start();
    expect(borrowers()).toEqual([0]);
    await second.start();
    expect(borrowers()).toEqual([0, 1]);
    await first.stop();
    expect(borrowers()).toEqual([1]);
    await second.stop();
    expect(borrowers()).toBeUndefined();
  }
});
