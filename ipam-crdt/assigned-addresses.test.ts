/** The choice of the next address after many were freed. */
import { expect, it } from "vitest";
import { AssignedAddresses, quarantineMs } from "./assigned-addresses.ts";
import { IpamOutbox } from "./outbox.ts";
import { MemoryDisk } from "./testing/world.ts";

it("an address whose freeing is forgotten, since too many came after, counts as never given", {
  timeout: 60_000,
}, () => {
  const assigned = new AssignedAddresses(new IpamOutbox());
  const freedMax = 65_536;
  const ours = [{ start: 1_000_000, end: 1_200_000 }];
  const give = (name: number, now: number) => {
    const address = assigned.pick(ours, now) as number;
    assigned.allocate({ container: `c${name}`, interface: "eth0" }, { address, prefixLength: 12 });
    return address;
  };
  const first = give(0, 0);
  assigned.release(first, 0);
  // The quarantined address is skipped; each of the others is released at once.
  for (let i = 1; i < freedMax; i++) assigned.release(give(i, 0), 0);
  const kept = give(freedMax, 0);
  // Each 256 addresses have 254 that are chosen.
  expect(kept).toBe(first + Math.floor(freedMax / 254) * 256 + (freedMax % 254));
  assigned.release(kept, 0);
  // One more than are remembered: the first is as new again, and the lowest of a block that was begun.
  expect(assigned.quarantineLeftMs(first, 0)).toBe(0);
  expect(assigned.quarantineLeftMs(first + 1, 0)).toBe(quarantineMs);
  expect(give(freedMax + 1, 0)).toBe(first);
});

it("withholds what an older store names a holder of, unless he was told so in this launch", () => {
  const [owner, disk, outbox] = [{ container: "c", interface: "eth0" }, new MemoryDisk(), new IpamOutbox()];
  const cidr = { address: 0x0a200005, prefixLength: 12 };
  const before = new AssignedAddresses(outbox);
  before.allocate(owner, cidr);
  expect(before.withhold(cidr.address)).toBe(false);
  for (const output of outbox.flush(undefined)) if (output.kind === "persist") disk.write(output.writes);
  const assigned = new AssignedAddresses(outbox);
  assigned.open(disk, 0);
  expect(assigned.withhold(cidr.address)).toBe(true);
  expect(assigned.holder(cidr.address)).toBeUndefined();
  assigned.allocate(owner, cidr);
  expect(assigned.withhold(cidr.address)).toBe(false);
  expect(assigned.of(owner)).toEqual([cidr]);
});
