/** The addresses that each member may send from, for rules that deny whole hosts (decision 0161). The datapath checks the same table. */
import type { PeerKey } from "../../base/host-id.ts";
import { type IpRange, rangeOf } from "../../base/ip.ts";
import { formatIpv6Prefix } from "../../base/ipv6.ts";
import { getOrCreate } from "../../base/maps.ts";
import { printable } from "../../base/printable.ts";
import type { AddressUsers } from "../../ipam-crdt/address-users.ts";
import type { FeatureContext } from "../feature.ts";
import { listedHosts } from "./objects/owner-labels.ts";
import type { Policy } from "./objects/policy.ts";
import type { HostAddresses } from "./objects/read-cluster-policy.ts";

type Deps = Pick<FeatureContext, "addressUsers" | "members">;

/** The longest value of a label. */
const nameLengthMax = 63;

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

  /** A rule follows a name, so `weave host rename` ends the Deny of a host. One warning for each name that no member has. */
  unknownHostWarnings(policies: Iterable<Policy>): readonly string[] {
    return [...policies].flatMap((policy) => {
      if (!policy.deniesHosts) return [];
      const unknown = deniedNamesIn(policy).difference(new Set(this.all().map(({ name }) => name)));
      return [...unknown].map(
        (name) =>
          `the policy ${policy.id} denies the host ${printable(name, nameLengthMax)}, but no host has that name. If the host was renamed, apply the policy with its new name`,
      );
    });
  }

  membersChanged(): void {
    this.#known = undefined;
  }
}

function deniedNamesIn({ ingress = [], egress = [] }: Policy): Set<string> {
  const peers = [...ingress, ...egress].flatMap((rule) => (rule.action === "Deny" ? (rule.peers ?? []) : []));
  const selectors = peers.flatMap((peer) => (peer.kind === "pods" ? [peer.pods, peer.namespaces] : []));
  return new Set(selectors.flatMap((selector) => (typeof selector === "string" ? [] : listedHosts(selector))));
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
