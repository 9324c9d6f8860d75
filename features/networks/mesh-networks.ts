/**
 * The separate networks of the mesh: a pure view of all hosts' declarations (decision 0042).
 *
 * A network exists while a declaration of it counts. A declaration counts unless a host removed it; while a reachable host uses
 * the network, its declaration counts regardless. If declarations differ in the subnet, a host that uses the network keeps its
 * own. All other hosts choose the same one: that with the most users, then the most declarations, then the lowest address.
 */
import { type Cidr, formatCidr, isSameCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import { overlaps, rangeOf } from "../../ipam-crdt/range.ts";
import { type Declaration, declarations, type HostDeclarations, noDeclarations } from "./declaration.ts";
import { type Network, numberOf } from "./network.ts";

export interface MeshNetwork extends Network {
  /** Reachable hosts that use it. */
  readonly users: readonly PeerKey[];
  /** One of its declarations asks for IPv6. */
  readonly ipv6: boolean;
  /** One of its declarations says that a user created it, and not a runtime. */
  readonly isManual: boolean;
  /** The ids of the valid declarations. */
  readonly ids: readonly string[];
  /** A subnet that other hosts declare for it. */
  readonly otherSubnet: Cidr | undefined;
}

interface Counted extends Declaration {
  readonly host: PeerKey;
}

export class MeshNetworks {
  /** Ordered by name. */
  readonly all: readonly MeshNetwork[];
  readonly #self: PeerKey;
  readonly #own: HostDeclarations;
  readonly #declaredIds: ReadonlySet<string>;
  readonly #removedIds: ReadonlySet<string>;
  readonly #byNumber: ReadonlyMap<number, readonly MeshNetwork[]>;

  /** `present`: the reachable hosts. O(n log n) in the number of declarations. */
  constructor(hosts: ReadonlyMap<PeerKey, HostDeclarations>, self: PeerKey, present: ReadonlySet<PeerKey>) {
    const declared = [...hosts].flatMap(([host, { networks }]) =>
      networks.map((one) => ({ ...one, host, used: one.used && (host === self || present.has(host)) })),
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
    return this.withNumber(numberOf(name)).find((one) => one.name === name);
  }

  /** Several only after a collision. Then the one that this host uses comes first. */
  withNumber(number: number): readonly MeshNetwork[] {
    const isUsedHere = ({ users }: MeshNetwork) => Number(users.includes(this.#self));
    return (this.#byNumber.get(number) ?? []).toSorted((a, b) => isUsedHere(b) - isUsedHere(a));
  }

  overlapping(subnet: Cidr, except?: MeshNetwork): MeshNetwork | undefined {
    return this.all.find((one) => one !== except && overlaps(rangeOf(one.subnet), rangeOf(subnet)));
  }

  /** Describes the network's conflicts with other declarations, with remedies. O(networks). */
  conflictsOf(network: MeshNetwork): readonly string[] {
    const { name, number, subnet, otherSubnet } = network;
    const twin = this.withNumber(number).find((one) => one !== network);
    const neighbour = this.overlapping(subnet, network);
    return [
      otherSubnet &&
        `network ${name} has the subnet ${formatCidr(subnet)} here and ${formatCidr(otherSubnet)} on another host; detach the containers of one subnet and attach them again`,
      twin && `networks ${name} and ${twin.name} have the same number and are not separate; remove one of them`,
      neighbour &&
        `the subnets of networks ${name} and ${neighbour.name} overlap, so a container cannot be on both; remove one of them and create it again`,
    ].filter((text) => text !== undefined);
  }

  /**
   * This host's next declarations: the networks in `used`, and its earlier ones unless they were removed or lost
   * against another subnet. It keeps a removal for as long as a host has the declaration.
   */
  revised(used: readonly Network[], newId: () => string): HostDeclarations {
    const inUse = used.map(({ name, subnet }) => {
      const id = this.#own.networks.find((one) => one.name === name)?.id ?? newId();
      const { ipv6 = false, isManual = false } = this.named(name) ?? {};
      return { id, name, subnet, used: true, ipv6, ...(isManual && { manual: true as const }) };
    });
    const idle = this.#own.networks
      .filter(({ id, name }) => !this.#removedIds.has(id) && !used.some((one) => one.name === name))
      .filter(({ name, subnet }) => isSameCidr(subnet, this.named(name)?.subnet))
      .map((one) => ({ ...one, used: false }));
    return {
      networks: [...inUse, ...idle],
      removed: this.#own.removed.filter((id) => this.#declaredIds.has(id)),
    };
  }
}

/** The networks of all declarations that count if every host is reachable, so that the answer depends on the records alone. O(values). */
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
    own: Number(same.some(({ host, used }) => used && host === self)),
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
