/** Worlds whose nodes have been started, and requests to them. */
import { type Cidr, formatIpv4, parseCidr } from "../../base/address.ts";
import { standInCrypto } from "../../crypto/stand-in.ts";
import type { IpamReply } from "../ipam-types.ts";
import { type NodeOptions, World } from "./world.ts";

export const range = parseCidr("10.32.0.0/12") as Cidr;
export const small = parseCidr("10.9.0.0/24") as Cidr;

export function consensus(initialPeerCount: number, of: Cidr = range): () => NodeOptions {
  return () => ({ init: { kind: "consensus", peers: undefined }, initialPeerCount, range: of });
}

/** A world in which all nodes have been started. */
export function started(count: number, options: (index: number) => NodeOptions, seed = 1): World {
  const world = new World(seed, standInCrypto, count, options);
  for (const node of world.nodes) world.start(node);
  return world;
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
