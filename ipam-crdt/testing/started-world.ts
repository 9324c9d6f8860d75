/** Worlds whose nodes have been started, and requests to them. */
import { type Cidr, formatIpv4, parseCidr } from "../../base/address.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import type { IpamReply } from "../ipam-types.ts";
import { sizeOf } from "../range.ts";
import { encodeIpamMessage } from "../wire.ts";
import { World, type WorldNode } from "./world.ts";

export const range = parseCidr("10.32.0.0/12") as Cidr;
export const small = parseCidr("10.9.0.0/24") as Cidr;

/** A world in which all nodes have been started. The first has founded the mesh, and the first `admins` are admins. */
export function started(count: number, of: Cidr = range, { admins = 1, seed = 1 } = {}): World {
  const world = new World(seed, standInCrypto, count, () => ({ range: of }));
  for (const { identity } of world.nodes.slice(0, admins)) world.roles.appointed.add(identity.key);
  for (const node of world.nodes) world.start(node);
  return world;
}

/** As `started`, and each node owns a part of the range. */
export function divided(...args: Parameters<typeof started>): World {
  return divide(started(...args));
}

/** Each node but the first gets the upper half of the largest part. Of two nodes the first keeps the lower half. */
export function divide(world: World): World {
  world.runFor(4_000);
  const spaceOf = ({ ipam }: WorldNode) => sizeOf(ipam?.status().owned ?? []);
  for (const node of world.nodes.slice(1)) {
    const [giver = node] = world.nodes.toSorted((a, b) => spaceOf(b) - spaceOf(a));
    const payload = encodeIpamMessage(undefined, { kind: "space-request", number: 0, ...node.options.range });
    world.step(giver, { kind: "unicast", source: node.identity.key, payload });
    world.runFor(200);
  }
  // An admin confirms the transfers.
  world.runFor(2_500);
  return world;
}

/** The admin `by` ejects a node, whose addresses are due at once. */
export function eject(world: World, by: number, removed: number): void {
  world.roles.ejected.add(world.keyOf(removed));
  world.step(world.node(by), { kind: "members-changed" });
  world.step(world.node(by), { kind: "take-over", peers: [...world.roles.ejected] });
}

/** As `eject`, and the admin has time to take the addresses. */
export function takeOver(world: World, by: number, removed: number): void {
  eject(world, by, removed);
  world.runFor(3_000);
}

export function allocated(world: World, node: number, container: string, subnet?: Cidr, within = 12_000): IpamReply {
  let answer: IpamReply = { ok: false, code: "NONE", message: "no answer" };
  world.allocate(world.node(node), container, subnet, (reply) => {
    answer = reply;
  });
  world.runFor(within);
  return answer;
}

export function addressIn(reply: IpamReply): string {
  if (!reply.ok || !("addresses" in reply)) throw new Error(JSON.stringify(reply));
  return reply.addresses.map(({ address, prefixLength }) => `${formatIpv4(address)}/${prefixLength}`).join();
}

/** How many addresses node `of` owns, as node `by` knows. */
export function ownedBy(world: World, of: number, by = 0): number {
  const owners = world.node(by).ipam?.status().owners ?? [];
  return owners.find(({ key }) => key === world.keyOf(of))?.addresses ?? 0;
}
