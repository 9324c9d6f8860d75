/** A released address goes back to a container with its lease key at once, and to others only on request or when there is no other. */
import { expect, test } from "vitest";
import { type Cidr, type Ipv4, parseCidr } from "../base/address.ts";
import type { IpamReply, IpamRequest } from "./ipam-types.ts";
import { divided, takeOver } from "./testing/started-world.ts";
import type { World } from "./testing/world.ts";

const tiny = parseCidr("10.9.0.0/28") as Cidr;
const ownerOf = (container: string) => ({ container, interface: "eth0" });

function ask(world: World, node: number, body: IpamRequest): Ipv4 | undefined {
  let reply: IpamReply | undefined;
  world.request(world.node(node), body, (answer) => {
    reply = answer;
  });
  world.runFor(1_000);
  expect(reply).toBeDefined();
  return reply?.ok && "addresses" in reply ? reply.addresses[0]?.address : undefined;
}

const allocate = (world: World, node: number, container: string, leaseKey?: string) =>
  ask(world, node, { kind: "allocate", owner: ownerOf(container), subnet: undefined, leaseKey });

/** Returns the address that the container had. */
function startAndStop(world: World, node: number, leaseKey: string): Ipv4 {
  const address = allocate(world, node, leaseKey) as Ipv4;
  ask(world, node, { kind: "lease", leaseKey, addresses: [address] });
  world.release(world.node(node), leaseKey);
  return address;
}

function fill(world: World, node: number, count: number): readonly (Ipv4 | undefined)[] {
  return Array.from({ length: count }, (_, at) => allocate(world, node, `other-${at}`));
}

/** Two hosts with 7 usable addresses each. */
const pair = () => divided(2, tiny);

test("a container with the lease key gets the quarantined address, also after a crash of the host, until the lease ends", () => {
  const world = pair();
  const address = startAndStop(world, 0, "web");
  world.crash(world.node(0));
  world.start(world.node(0));
  world.runFor(3_000);
  expect(allocate(world, 0, "second", "web")).toBe(address);
  expect(allocate(world, 0, "twin", "web")).not.toBe(address);
  world.release(world.node(0), "second");
  ask(world, 0, { kind: "lease", leaseKey: "web", addresses: [] });
  expect(allocate(world, 0, "third", "web")).not.toBe(address);
});

test.each([0, 1])("host %i takes the leased address last", (node) => {
  const world = pair();
  const address = startAndStop(world, 0, "web");
  world.runFor(61_000);
  expect(fill(world, node, 15).slice(13)).toEqual([address, undefined]);
});

test("a host takes its own leased address before that of another host", () => {
  const world = pair();
  const leased = [startAndStop(world, 0, "web"), startAndStop(world, 1, "db")];
  world.runFor(61_000);
  expect(fill(world, 0, 14).slice(12)).toEqual(leased);
});

test.each([0, 1])(
  "a claim on host %i ends the lease, so the address is quarantined for its former lease key too",
  (node) => {
    const world = pair();
    const address = startAndStop(world, 0, "web");
    expect(ask(world, node, { kind: "claim", owner: ownerOf("fixed"), address: { ...tiny, address } })).toBe(address);
    world.release(world.node(node), "fixed");
    expect([undefined, address]).not.toContain(allocate(world, 0, "second", "web"));
  },
);

test("a container does not get its leased address while another host uses it after a takeover that became void", () => {
  const world = divided(3, parseCidr("10.9.0.0/24") as Cidr, { admins: 2 });
  const address = startAndStop(world, 2, "web");
  world.crash(world.node(2));
  world.partition([0, 1, 0]);
  takeOver(world, 0, 2);
  ask(world, 0, { kind: "claim", owner: ownerOf("meanwhile"), address: { address, prefixLength: 24 } });
  world.roles.ejected.clear();
  world.roles.dismissed.add(world.keyOf(0));
  for (const index of [0, 1]) world.step(world.node(index), { kind: "members-changed" });
  world.partition([0, 0, 0]);
  world.runFor(20_000);
  world.crash(world.node(0));
  world.start(world.node(2));
  world.runFor(5_000);
  expect(world.node(2).ipam?.status().ownerOf(address)).toBe(world.keyOf(2));
  expect(allocate(world, 2, "second", "web")).toSatisfy((given) => given !== undefined && given !== address);
});
