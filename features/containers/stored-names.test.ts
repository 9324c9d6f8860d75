/** Stored names that are given more than once. */
import { expect, test } from "vitest";
import { MemoryDisk } from "../../ipam-crdt/testing/world.ts";
import { exposedOwner, externOwner } from "./owners.ts";
import { StoredNames } from "./stored-names.ts";

const nas = (address: string, network = 0) =>
  ({ name: "nas.weave.internal", source: "user", given: { network, addresses: [address] } }) as const;

test("a name that is given again has only its latest address, also after a restart", () => {
  const disk = new MemoryDisk();
  const names = new StoredNames(disk);
  for (const addresses of [["192.0.2.1"], ["192.0.2.1"], ["192.0.2.2"], [], ["192.0.2.1"]]) {
    const given = addresses.map((address) => nas(address));
    names.replace(externOwner, given);
    for (const router of [names, new StoredNames(disk)]) expect(router.of(externOwner)).toEqual(given);
  }
});

test("a name that is reused by another owner or on another network outlives its first use", () => {
  const disk = new MemoryDisk();
  const names = new StoredNames(disk);
  names.replace(externOwner, [nas("192.0.2.1"), nas("192.0.2.2", 7)]);
  names.replace(exposedOwner, [nas("10.32.0.1")]);
  names.replace(externOwner, names.of(externOwner).slice(1));
  for (const router of [names, new StoredNames(disk)])
    expect([router.of(externOwner), router.of(exposedOwner)]).toEqual([[nas("192.0.2.2", 7)], [nas("10.32.0.1")]]);
});
