/** Separated admins disagree about the addresses of a removed host. Afterwards the status names each address that is affected. */

import { expect, it } from "vitest";
import { type Cidr, formatIpv4, parseCidr } from "../../base/address.ts";
import type { RouterRequest } from "../../router/core/core-types.ts";
import { duplicateWarnings } from "../../router/status/duplicate-warnings.ts";
import { lostAddressWarnings } from "../../router/status/lost-address-warnings.ts";
import { hostLabelsIn } from "../../router/status/status-view.ts";
import { alike, runningFor } from "./by-hand.ts";
import type { Host } from "./host.ts";

const ownerOf = (container: string) => ({ container, interface: "eth0" });

/** h1 and h2 are admins. h4 and h5 each own a subnet, and have a container there. */
function meshOf() {
  const world = runningFor(5_000, alike(5));
  const ask = (host: Host, request: RouterRequest) => {
    const replies: unknown[] = [];
    host.request(request, (reply) => replies.push(reply));
    world.run(4_000);
    expect(replies).toMatchObject([{ ok: true }]);
  };
  const attach = (host: Host, container: string, subnet: string) =>
    ask(host, { kind: "allocate", owner: ownerOf(container), subnet: parseCidr(subnet) });
  const hosts = world.hosts as readonly [Host, Host, Host, Host, Host];
  world.operator.start({ kind: "recover", host: 1, dismisses: false });
  attach(hosts[3], "old", "10.32.4.0/24");
  attach(hosts[4], "old", "10.32.5.0/24");
  return { world, ask, attach, hosts };
}

function warningsOn({ router }: Host): readonly string[] {
  const status = router!.status();
  return duplicateWarnings(status.ipam.duplicates(), hostLabelsIn(status));
}

// After another removal the decision of h1 has the higher number, so h2 loses the addresses without a dispute.
it.each([false, true])(
  "all hosts name each duplicate until it is gone; h1 removed another host first: %s",
  (isAhead) => {
    const { world, ask, attach, hosts } = meshOf();
    const [h1, h2, h3, h4, h5] = hosts;
    for (const other of [0, 2, 3, 4]) {
      world.cut(1, other);
      world.cut(other, 1);
    }
    const remove = (admin: Host, gone: Host) => {
      gone.powerCut(false);
      gone.removed = true;
      ask(admin, { kind: "eject", peer: gone.identity.key, name: gone.name, releaseSeconds: 0 });
    };
    if (isAhead) remove(h1, h5);
    for (const admin of [h1, h2]) remove(admin, h4);
    world.run(70_000);
    for (const admin of [h1, h2]) for (const container of ["a", "b"]) attach(admin, container, "10.32.4.128/25");
    attach(h2, "only-here", "10.32.4.128/25");
    expect([h1, h2, h3].flatMap(warningsOn)).toEqual([]);

    world.heal();
    world.run(60_000);
    const about = (address: string) => expect.stringContaining(`on h1 and h2 have the same address ${address}. Run`);
    for (const host of [h1, h2, h3]) expect(warningsOn(host)).toEqual([about("10.32.4.129"), about("10.32.4.130")]);

    ask(h1, { kind: "release", owner: ownerOf("a"), address: undefined });
    ask(h2, { kind: "release", owner: ownerOf("b"), address: undefined });
    for (const [host, container] of [
      [h1, "a"],
      [h2, "b"],
    ] as const)
      attach(host, container, "10.32.4.128/25");
    expect([h1, h2, h3].flatMap(warningsOn)).toEqual([]);
  },
);

it("the last record of a removed host makes no duplicate of an address that is assigned again", () => {
  const { world, ask, hosts } = meshOf();
  const [h1, , h3, h4] = hosts;
  const [address] = h4.ipam!.allocations.flatMap(({ addresses }) => addresses) as [Cidr];
  ask(h1, { kind: "eject", peer: h4.identity.key, name: h4.name, releaseSeconds: 0 });
  world.run(5_000);
  ask(h1, { kind: "claim", owner: ownerOf("new"), address });
  expect(h3.ipam!.usedAddresses().filter((used) => used === address.address)).toHaveLength(2);
  expect(warningsOn(h3)).toEqual([]);
});

it("a host whose removal is void does not assign an address that a container got meanwhile", () => {
  const { world, ask, attach, hosts } = meshOf();
  const [h1, , h3, h4] = hosts;
  const lostOn = ({ router }: Host) => lostAddressWarnings(router!.status().ipam, hostLabelsIn(router!.status()));
  const addressesOn = ({ ipam }: Host) => ipam!.allocations.flatMap(({ addresses }) => addresses);
  const [old] = addressesOn(h4) as [Cidr];
  for (const other of [0, 2, 3, 4]) {
    world.cut(1, other);
    world.cut(other, 1);
  }
  h4.powerCut(false);
  ask(h1, { kind: "eject", peer: h4.identity.key, name: h4.name, releaseSeconds: 0 });
  world.run(10_000);
  // h4 would assign this address next.
  ask(h3, { kind: "claim", owner: ownerOf("meanwhile"), address: { ...old, address: old.address + 1 } });
  expect(lostOn(h3)).toEqual([]);
  world.operator.start({ kind: "recover", host: 1, dismisses: true });
  world.run(5_000);
  for (const other of [0, 2, 3, 4]) {
    world.repair(1, other);
    world.repair(other, 1);
  }
  world.run(60_000);
  expect(lostOn(h3)).toEqual([expect.stringContaining(`belong to h4 (${formatIpv4(old.address + 1)})`)]);

  h3.kill();
  h4.start();
  world.run(15_000);
  attach(h4, "new", "10.32.4.0/24");
  h3.start();
  world.run(30_000);
  expect([...warningsOn(h3), ...lostOn(h3)]).toEqual([]);
  expect(h3.ipam?.ownerOf(old.address + 1)).toBe(h3.identity.key);
});
