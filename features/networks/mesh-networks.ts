/**
 * The separate networks of the mesh: a pure view of all hosts' declarations
 * (features/networks/README.md#declaring-networks).
 *
 * A network exists while at least one declaration of it is valid. A declaration is valid unless a host has removed it.
 * But the declaration of a reachable host that uses the network stays valid even after a removal. If declarations
 * differ in the subnet, a host that uses the network keeps its own subnet. All other hosts choose the same one: the
 * subnet with the most users, then the most declarations, then the lowest address.
 */
import { type Cidr, formatCidr, isSameCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import { overlaps, rangeOfCidr } from "../../ipam-crdt/range.ts";
import { type Declaration, declarations, type HostDeclarations, noDeclarations } from "./declaration.ts";
import { type Network, numberOf } from "./network.ts";

export interface MeshNetwork extends Network {
  /** The reachable hosts that use the network. */
  readonly users: readonly PeerKey[];
  /** Whether any declaration of the network asks for IPv6. */
  readonly ipv6: boolean;
  /** Whether any declaration says that a user created the network, and not a runtime. */
  readonly isManual: boolean;
  /** The ids of the valid declarations. */
  readonly ids: readonly string[];
  /** A conflicting subnet that other hosts declare for the network, if there is one. */
  readonly otherSubnet: Cidr | undefined;
}

interface Counted extends Declaration {
  readonly host: PeerKey;
}

export class MeshNetworks {
  /** All separate networks, ordered by name. */
  readonly all: readonly MeshNetwork[];
  readonly #self: PeerKey;
  readonly #own: HostDeclarations;
  readonly #declaredIds: ReadonlySet<string>;
  readonly #removedIds: ReadonlySet<string>;
  readonly #byNumber: ReadonlyMap<number, readonly MeshNetwork[]>;

  /** Merges the declarations of all hosts, in O(n log n) for n declarations. `present` holds the reachable hosts. */
  constructor(hosts: ReadonlyMap<PeerKey, HostDeclarations>, self: PeerKey, present: ReadonlySet<PeerKey>) {
    const declared = [...hosts].flatMap(([host, { networks }]) =>
      networks.map((network) => ({ ...network, host, used: network.used && (host === self || present.has(host)) })),
    );
    this.#self = self;
    this.#own = hosts.get(self) ?? noDeclarations;
    this.#declaredIds = new Set(declared.map(({ id }) => id));
    this.#removedIds = new Set([...hosts.values()].flatMap(({ removed }) => removed));
    const counted = declared.filter(({ id, used }) => used || !this.#removedIds.has(id));
    this.all = Array.from(
      Map.groupBy(counted, ({ name }) => name),
      ([name, same]) => merged(name, same, self),
    ).toSorted((a, b) => (a.name < b.name ? -1 : 1));
    this.#byNumber = Map.groupBy(this.all, ({ number }) => number);
  }

  named(name: string): MeshNetwork | undefined {
    return this.withNumber(numberOf(name)).find((network) => network.name === name);
  }

  /**
   * Returns the networks with this number. There are several only if their names' hashes collide; the network that this
   * host uses then comes first.
   */
  withNumber(number: number): readonly MeshNetwork[] {
    const rank = ({ users }: MeshNetwork) => (users.includes(this.#self) ? 0 : 1);
    return (this.#byNumber.get(number) ?? []).toSorted((a, b) => rank(a) - rank(b));
  }

  overlapping(subnet: Cidr, except?: MeshNetwork): MeshNetwork | undefined {
    return this.all.find((network) => network !== except && overlaps(rangeOfCidr(network.subnet), rangeOfCidr(subnet)));
  }

  /** Describes the network's conflicts with other declarations, with remedies. O(networks). */
  conflictsOf(network: MeshNetwork): readonly string[] {
    const { name, number, subnet, otherSubnet } = network;
    const twin = this.withNumber(number).find((candidate) => candidate !== network);
    const neighbour = this.overlapping(subnet, network);
    return [
      otherSubnet &&
        `network ${name} has subnet ${formatCidr(subnet)} on this host but ${formatCidr(otherSubnet)} on another host; detach the containers in one of the subnets and attach them again`,
      twin &&
        `networks ${name} and ${twin.name} have the same number, so they are not isolated from each other; remove one of them`,
      neighbour &&
        `the subnets of networks ${name} and ${neighbour.name} overlap, so a container cannot be on both; remove one of the networks and recreate it`,
    ].filter((text) => text !== undefined);
  }

  /**
   * Returns this host's next declarations: the networks in `used`, and its earlier declarations unless they were
   * removed or another subnet has won. A removal is kept for as long as any host still has the removed declaration.
   */
  revised(used: readonly Network[], newId: () => string): HostDeclarations {
    const inUse = used.map(({ name, subnet }) => {
      const id = this.#own.networks.find((declared) => declared.name === name)?.id ?? newId();
      const { ipv6 = false, isManual = false } = this.named(name) ?? {};
      return { id, name, subnet, used: true, ipv6, ...(isManual && { manual: true as const }) };
    });
    const idle = this.#own.networks
      .filter(({ id, name }) => !this.#removedIds.has(id) && !used.some((network) => network.name === name))
      .filter(({ name, subnet }) => isSameCidr(subnet, this.named(name)?.subnet))
      .map((declared) => ({ ...declared, used: false }));
    return {
      networks: [...inUse, ...idle],
      removed: this.#own.removed.filter((id) => this.#declaredIds.has(id)),
    };
  }
}

/**
 * Returns the networks that would exist if every host were reachable, so that the result depends only on the shared
 * values. O(values).
 */
export function declaredNetworks(values: SharedValuesView, self: PeerKey): readonly Network[] {
  const hosts = new Map<PeerKey, HostDeclarations>();
  for (const [name, value] of values.all()) {
    const host = declarations.keyOf(name)?.host;
    if (host !== undefined) hosts.set(host, declarations.read(value) ?? noDeclarations);
  }
  return new MeshNetworks(hosts, self, new Set(hosts.keys())).all;
}

function merged(name: string, counted: readonly Counted[], self: PeerKey): MeshNetwork {
  const ranked = Array.from(Map.groupBy(counted, ({ subnet }) => formatCidr(subnet)).values(), (same) => ({
    subnet: (same[0] as Counted).subnet,
    own: same.some(({ host, used }) => used && host === self) ? 1 : 0,
    users: same.filter(({ used }) => used).length,
    count: same.length,
  })).toSorted(
    (a, b) =>
      b.own - a.own ||
      b.users - a.users ||
      b.count - a.count ||
      a.subnet.address - b.subnet.address ||
      a.subnet.prefixLength - b.subnet.prefixLength,
  );
  return {
    name,
    number: numberOf(name),
    subnet: ranked[0]?.subnet as Cidr,
    users: counted.flatMap(({ host, used }) => (used ? [host] : [])).toSorted(),
    ipv6: counted.some(({ ipv6 }) => ipv6),
    isManual: counted.some(({ manual }) => manual),
    ids: counted.map(({ id }) => id).toSorted(),
    otherSubnet: ranked[1]?.subnet,
  };
}
