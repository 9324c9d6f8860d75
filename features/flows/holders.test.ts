/** The holders of addresses, now and earlier. */
import { expect, test } from "vitest";
import { type Cidr, parseAddressWithPrefix } from "../../base/address.ts";
import { hostOwner } from "../containers/owners.ts";
import { a, b, MemoryMesh, rowOf } from "../containers/testing/memory-mesh.ts";
import { Holders, type HoldersDeps } from "./holders.ts";

test("an address is a container's, also after it has ended, a host's, or that of the host that owns it", async () => {
  const mesh = new MemoryMesh();
  const [here, there] = [mesh.launch(a), mesh.launch(b)];
  const ipam = () => ({
    ...here.context.ipam(),
    ownerOf: (address: number) => (address >>> 24 === 10 ? b : undefined),
  });
  const deps = { ...here.context, directory: here.directory, ipam, mac: "aa", host: () => ({ id: "bb" }) };
  const holders = new Holders(deps as unknown as HoldersDeps, () => {});
  await here.put(rowOf("on-lan", "192.0.2.7"));
  await there.put(rowOf("first", "10.40.0.1"));
  await there.put(rowOf("job", "10.40.0.2"));
  const earlier = performance.now();
  there.table.remove([rowOf("first", "10.40.0.1"), rowOf("job", "10.40.0.2")].map((row) => row.hostInterface));
  await there.put(rowOf("c", "10.40.0.1", { name: "second" }));
  there.allocations.push({ owner: hostOwner, addresses: [parseAddressWithPrefix("10.40.0.3/12") as Cidr] });
  await there.record.publish(hostOwner.container);
  const ends = {
    "192.0.2.7": { name: "on-lan", host: "aa" },
    "10.40.0.1": { name: "second", host: "bb" },
    "10.40.0.2": { name: "job", host: "bb" },
    "10.40.0.3": { name: "office", host: "bb" },
    "fd00::a28:3": { name: "office", host: "bb" },
    "10.40.0.9": { name: null, host: "bb" },
    "192.0.2.1": { name: null, host: null },
  };
  expect(Object.keys(ends).map((address) => holders.at(address, performance.now()))).toMatchObject(Object.values(ends));
  expect(holders.at("10.40.0.1", earlier).name).toBe("first");
});
