/** The addresses that each member may send from, for rules that deny whole hosts (decision 0161). The datapath checks the same table. */
import type { PeerKey } from "../../base/host-id.ts";
import { type IpRange, rangeOf } from "../../base/ip.ts";
import { formatIpv6Prefix } from "../../base/ipv6.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { AddressUsers } from "../../ipam-crdt/address-users.ts";
import type { FeatureContext } from "../feature.ts";
import type { HostAddresses } from "./objects/read-cluster-policy.ts";

type Deps = Pick<FeatureContext, "addressUsers" | "members">;

export class MemberAddresses {
  readonly #deps: Deps;
  #known: { readonly users: AddressUsers | undefined; readonly hosts: readonly HostAddresses[] } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** The same list until the ring or the members change. It then costs O(hosts + blocks). */
  all(): readonly HostAddresses[] {
    const users = this.#deps.addressUsers();
    if (this.#known === undefined || this.#known.users !== users) {
      const ranges = users === undefined ? undefined : rangesByHost(users);
      const hosts = this.#deps.members().hosts.map(({ peer, name, terms }) => ({
        name,
        isNode: terms.cluster !== undefined,
        ranges: ranges?.get(peer) ?? [],
      }));
      this.#known = { users, hosts };
    }
    return this.#known.hosts;
  }

  membersChanged(): void {
    this.#known = undefined;
  }
}

/** A floating or disputed address counts for each host that may use it. An IPv6 address of the mesh ends with an IPv4 address. */
function rangesByHost({ blocks, ipv6Prefix }: AddressUsers): ReadonlyMap<PeerKey, readonly IpRange[]> {
  const ipv6Base = rangeOf(formatIpv6Prefix(ipv6Prefix)).first;
  const ranges = new Map<PeerKey, IpRange[]>();
  for (const { start, end, hosts } of blocks) {
    const [first, last] = [BigInt(start), BigInt(end - 1)];
    for (const host of hosts)
      getOrCreate(ranges, host, () => []).push(
        { family: "IPv4", first, last },
        { family: "IPv6", first: ipv6Base + first, last: ipv6Base + last },
      );
  }
  return ranges;
}
