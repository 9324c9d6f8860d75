/**
 * The routes of a host in a mesh that routes: a pure function of the ring (which host owns which addresses), and of the
 * peers whose direct path works. Each block that another host owns has one route: to that host's address on the common
 * segment or by a tunnel, or into the sleeve. A block of a host that is gone has none, so that containers get an error
 * at once and the sleeve does not search for the host. All other addresses of the range are routed to this host's own
 * bridge, so that its containers stay reachable regardless of the ring. Packets cannot loop: the owner of a block sends
 * its packets only to its own bridge.
 */
import { type Cidr, formatCidr, type Ipv4 } from "../../base/address.ts";
import type { HostId, PeerKey } from "../../base/host-id.ts";
import type { Ownership } from "../../ipam-crdt/ipam-types.ts";
import { alignedBlocks } from "../../ipam-crdt/range.ts";

/** A host that gives away single addresses gains about twenty blocks for each. More than this would burden other hosts. */
export const blocksPerOwnerMax = 1_024;
/** As many as the guard has room for, with some for probes. */
const blocksMax = 60_000;
const ownersShown = 3;

/** A host on a segment that is ours as well, or at the other end of a tunnel. */
export interface NextHop {
  readonly address: string;
  readonly device: string;
  /** Behind VXLAN: the MAC of the host's device. */
  readonly mac?: string;
}

export type Way =
  | { readonly kind: "bridge" }
  /** Its owner is gone. */
  | { readonly kind: "unreachable" }
  /** To the TAP device of the owner, whose MAC is its name. */
  | { readonly kind: "sleeve"; readonly owner: HostId }
  /** `isProbe`: only for probes, which test whether the owner's blocks may go the same way. */
  | ({ readonly kind: "direct"; readonly isProbe: boolean } & NextHop);

/** By block, as `10.32.64.0/18`. The longest prefix wins. */
export type Plan = ReadonlyMap<string, Way>;

/** For each other owner: the blocks that get routes, the largest first, and how many get none. */
function* routedBlocks({ self, owned }: Pick<Ownership, "self" | "owned">): Generator<RoutedBlocks> {
  let room = blocksMax;
  for (const [owner, ranges] of owned) {
    if (owner === self) continue;
    const all = ranges.flatMap(alignedBlocks);
    const blocks = largest(all, Math.min(blocksPerOwnerMax, room));
    room -= blocks.length;
    yield { owner, blocks, leftOut: all.length - blocks.length };
  }
}

interface RoutedBlocks {
  readonly owner: PeerKey;
  readonly blocks: readonly Cidr[];
  readonly leftOut: number;
}

/** A warning that containers in blocks without a route are not reached. O(blocks). */
export function unroutedText(ownership: Ownership): string | undefined {
  const missing = [...routedBlocks(ownership)].filter(({ leftOut }) => leftOut > 0);
  if (missing.length === 0) return undefined;
  const names = missing.map(({ owner, leftOut }) => `${leftOut} blocks of ${ownership.idOf(owner)}`);
  return `${names.slice(0, ownersShown).join(", ")}${names.length > ownersShown ? ` and of ${names.length - ownersShown} more hosts` : ""} have no route, since the space is in too many pieces: containers there are not reached from here; weave ipam ${ownership.idOf((missing[0] as RoutedBlocks).owner)}`;
}

/** `direct`: by peer, where its blocks go without the sleeve. `probes`: by a peer's own address in the range. */
export function planOf(
  ownership: Ownership,
  direct: ReadonlyMap<HostId, NextHop>,
  probes: ReadonlyMap<Ipv4, NextHop>,
): Plan {
  const plan = new Map<string, Way>([[formatCidr(ownership.range), { kind: "bridge" }]]);
  for (const { owner: key, blocks } of routedBlocks(ownership)) {
    const owner = ownership.idOf(key);
    const hop = direct.get(owner);
    const sleeve: Way = ownership.present.has(key) ? { kind: "sleeve", owner } : { kind: "unreachable" };
    const way: Way = hop ? { kind: "direct", isProbe: false, ...hop } : sleeve;
    for (const block of blocks) plan.set(formatCidr(block), way);
  }
  for (const [address, hop] of probes)
    plan.set(formatCidr({ address, prefixLength: 32 }), { kind: "direct", isProbe: true, ...hop });
  return plan;
}

function largest(blocks: readonly Cidr[], count: number): readonly Cidr[] {
  if (blocks.length <= count) return blocks;
  return blocks.toSorted((a, b) => a.prefixLength - b.prefixLength).slice(0, count);
}

/** Whether an address is a peer's. O(its ranges). */
export function owns({ owned }: Pick<Ownership, "owned">, key: PeerKey, address: Ipv4): boolean {
  return owned.get(key)?.some(({ start, end }) => address >= start && address < end) ?? false;
}
