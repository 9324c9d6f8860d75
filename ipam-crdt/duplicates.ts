/**
 * Finds addresses that containers of several hosts have. That happens if two admins in different partitions both took
 * over the addresses of a removed host, or if a host went on with a store that was restored from a backup. Cost:
 * O(blocks of all usage records).
 */
import type { PeerKey } from "../base/host-id.ts";
import type { DuplicateAddress } from "./ipam-types.ts";
import { type Usage, usedIn } from "./record.ts";

/**
 * Returns the addresses that several hosts use, in ascending order. Only present hosts count, because the usage record
 * of a removed host stays for a while after its addresses have a new owner.
 */
export function duplicatesIn(
  usages: ReadonlyMap<PeerKey, Usage>,
  present: ReadonlySet<PeerKey>,
): readonly DuplicateAddress[] {
  const blocks = [...usages].flatMap(([host, usage]) =>
    present.has(host) ? usage.blocks.map((block) => ({ host, block })) : [],
  );
  const uses = [...Map.groupBy(blocks, ({ block }) => block.start).values()]
    .filter((sharers) => sharers.length > 1)
    .flat()
    .flatMap(({ host, block }) => usedIn(block).map((address) => ({ address, host })));
  return [...Map.groupBy(uses, ({ address }) => address)]
    .filter(([, users]) => users.length > 1)
    .map(([address, users]) => ({ address, hosts: users.map(({ host }) => host).toSorted() }))
    .toSorted((a, b) => a.address - b.address);
}
