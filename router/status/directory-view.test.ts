/** The ends of flows. */
import { expect, test } from "vitest";
import { type Cidr, parseAddressWithPrefix } from "../../base/address.ts";
import { hostOwner } from "../../features/containers/owners.ts";
import { a, b, MemoryMesh, rowOf } from "../../features/containers/testing/memory-mesh.ts";
import { flowEnds } from "./directory-view.ts";
import type { RouterStatus } from "./router-status.ts";

test("an end is a container, also one that has ended, a host, or an address of the host that owns it", async () => {
  const mesh = new MemoryMesh();
  const [here, there] = [mesh.launch(a), mesh.launch(b)];
  await here.put(rowOf("on-lan", "192.0.2.7"));
  await there.put(rowOf("c", "10.40.0.1", { name: "web" }));
  await there.put(rowOf("job", "10.40.0.2"));
  there.table.remove([rowOf("job", "10.40.0.2").hostInterface]);
  there.allocations.push({ owner: hostOwner, addresses: [parseAddressWithPrefix("10.40.0.3/12") as Cidr] });
  await there.record.publish(hostOwner.container);
  const ownerOf = (address: number) => (address >>> 24 === 10 ? b : undefined);
  const status = {
    mesh: { key: a, peers: new Map() },
    members: here.context.members(),
    ipam: { ...here.context.ipam(), disputed: [], owners: [], ownerOf },
  } as unknown as RouterStatus;
  const ends = [
    { address: "192.0.2.7", name: "on-lan", host: "aa" },
    { address: "10.40.0.1", name: "web", host: "bb" },
    { address: "10.40.0.2", name: "job", host: "bb", ended: true },
    { address: "10.40.0.3", name: "office", host: "bb" },
    { address: "fd00::a28:3", name: "office", host: "bb" },
    { address: "10.40.0.9", name: null, host: "bb" },
    { address: "192.0.2.1", name: null, host: null },
  ];
  expect(ends.map(({ address }) => flowEnds(status, here.directory)(address))).toEqual(ends);
});
