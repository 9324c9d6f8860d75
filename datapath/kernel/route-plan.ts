/**
 * Computes the routes of a host in a routed mesh. They are a pure function of the ring (which host owns which
 * addresses), and of the peers whose direct path works.
 *
 * Each CIDR block that another host owns has one route. It leads to that host's address on the common segment, through
 * a kernel tunnel, or into the sleeve (weave's UDP tunnel). A block of a host that is gone is marked unreachable, so
 * that containers get an error at once and the sleeve does not search for the host. All other addresses of the range
 * are routed to this host's own bridge, so that its containers stay reachable regardless of the ring. Packets cannot
 * loop: the owner of a block sends the packets for that block only to its own bridge.
 */
import { type Cidr, formatCidr, type Ipv4 } from "../../base/address.ts";
import type { HostId, PeerKey } from "../../base/host-id.ts";
import type { RoutedOwnership } from "../../ipam-crdt/ipam-types.ts";
import { alignedBlocks } from "../../ipam-crdt/range.ts";

/**
 * The maximum number of routes to one host, so that a host with fragmented address space cannot burden the other hosts.
 * Each single address that a host gives away splits its space into about twenty more CIDR blocks.
 */
export const blocksPerOwnerMax = 1_024;
/** The maximum number of routed blocks in total. It fits the guard's nftables sets, with some room left for probes. */
const blocksMax = 60_000;
const ownersShown = 3;

/** The next hop of a direct route: a host on one of our network segments, or at the other end of a tunnel. */
export interface DirectNextHop {
  readonly address: string;
  readonly device: string;
  /** The MAC of the other host's VXLAN device. It is set only for a next hop behind VXLAN. */
  readonly mac?: string;
}

/** Where the route for a block of addresses leads. */
export type RouteTarget =
  | { readonly kind: "bridge" }
  /** The host that owns the block is gone. */
  | { readonly kind: "unreachable" }
  /** The route leads through the sleeve to the owner's TAP device, whose MAC is the owner's host id. */
  | { readonly kind: "sleeve"; readonly owner: HostId }
  /** A plain route or a tunnel. With `isProbe` it carries only probes, which test the path for the owner's blocks. */
  | ({ readonly kind: "direct"; readonly isProbe: boolean } & DirectNextHop);

/** The route for each block. Keys have the form `10.32.64.0/18`, and the longest prefix wins. */
export type RoutePlan = ReadonlyMap<string, RouteTarget>;

/**
 * Yields, for each other host that owns addresses, the CIDR blocks that get routes, and the number of blocks that the
 * limits leave without a route. The largest blocks are preferred.
 */
function* routedBlocks({ self, owned }: Pick<RoutedOwnership, "self" | "owned">): Generator<RoutedBlocks> {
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

/** Returns a warning if some blocks get no route, so that their containers are unreachable. O(blocks). */
export function unroutedText(ownership: RoutedOwnership): string | undefined {
  const missing = [...routedBlocks(ownership)].filter(({ leftOut }) => leftOut > 0);
  if (missing.length === 0) return undefined;
  const names = missing.map(({ owner, leftOut }) => `${leftOut} blocks owned by ${ownership.idOf(owner)}`);
  const more = names.length > ownersShown ? ` and blocks owned by ${names.length - ownersShown} more hosts` : "";
  const firstOwner = ownership.idOf((missing[0] as RoutedBlocks).owner);
  return `${names.slice(0, ownersShown).join(", ")}${more} have no route because the address space is too fragmented, so containers in those blocks are unreachable from this host; see weave ipam ${firstOwner}`;
}

/**
 * Computes the host's routes. `direct` has the next hop for each peer whose blocks bypass the sleeve.
 * `probes` has the next hop for each peer address to which probes are sent.
 */
export function planHostRoutes(
  ownership: RoutedOwnership,
  direct: ReadonlyMap<HostId, DirectNextHop>,
  probes: ReadonlyMap<Ipv4, DirectNextHop>,
): RoutePlan {
  const plan = new Map<string, RouteTarget>([[formatCidr(ownership.range), { kind: "bridge" }]]);
  for (const { owner: key, blocks } of routedBlocks(ownership)) {
    const owner = ownership.idOf(key);
    const hop = direct.get(owner);
    const sleeve: RouteTarget = ownership.present.has(key) ? { kind: "sleeve", owner } : { kind: "unreachable" };
    const target: RouteTarget = hop ? { kind: "direct", isProbe: false, ...hop } : sleeve;
    for (const block of blocks) plan.set(formatCidr(block), target);
  }
  for (const [address, hop] of probes)
    plan.set(formatCidr({ address, prefixLength: 32 }), { kind: "direct", isProbe: true, ...hop });
  return plan;
}

function largest(blocks: readonly Cidr[], count: number): readonly Cidr[] {
  if (blocks.length <= count) return blocks;
  return blocks.toSorted((a, b) => a.prefixLength - b.prefixLength).slice(0, count);
}

/** Whether the host with `key` owns the address, according to the ring. O(the host's ranges). */
export function owns({ owned }: Pick<RoutedOwnership, "owned">, key: PeerKey, address: Ipv4): boolean {
  return owned.get(key)?.some(({ start, end }) => address >= start && address < end) ?? false;
}
