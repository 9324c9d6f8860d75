/**
 * Finds addresses that containers of several hosts have. That happens if two admins took the addresses of a removed host
 * while they were separated, or if a host went on with an old copy of its store. Cost: O(blocks of all usage records).
 */

import type { Ipv4 } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { getOrCreate } from "../base/maps.ts";
import type { DuplicateAddress } from "./ipam-types.ts";
import { type Block, type Usage, usedIn } from "./record.ts";

/**
 * Ascending. Only present hosts count: the usage record of a removed host stays for a while after its addresses have a
 * new owner.
 */
export function duplicatesIn(
  usages: ReadonlyMap<PeerKey, Usage>,
  present: ReadonlySet<PeerKey>,
): readonly DuplicateAddress[] {
  const blocks = [...usages].flatMap(([host, usage]) =>
    present.has(host) ? usage.blocks.map((block) => ({ host, block })) : [],
  );
  return [...Map.groupBy(blocks, ({ block }) => block.start).values()]
    .filter((sharers) => sharers.length > 1)
    .flatMap(duplicatesInBlock)
    .toSorted((a, b) => a.address - b.address);
}

function duplicatesInBlock(
  sharers: readonly { readonly host: PeerKey; readonly block: Block }[],
): readonly DuplicateAddress[] {
  const users = new Map<Ipv4, PeerKey[]>();
  for (const { host, block } of sharers)
    for (const address of usedIn(block)) getOrCreate(users, address, () => []).push(host);
  return [...users].flatMap(([address, hosts]) => (hosts.length > 1 ? [{ address, hosts: hosts.toSorted() }] : []));
}
