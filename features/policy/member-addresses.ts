/**
 * The addresses from which each member may send, for rules that deny whole hosts
 * (features/policy/README.md#denying-a-host). The datapath checks source addresses against the same table.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type IpRange, rangeOf } from "../../base/ip.ts";
import { formatIpv6Prefix } from "../../base/ipv6.ts";
import { printable } from "../../base/printable.ts";
import type { AddressUsers } from "../../ipam-crdt/address-users.ts";
import type { FeatureContext, MeshRevisions } from "../feature.ts";
import { listedHosts } from "./objects/owner-labels.ts";
import type { Policy } from "./objects/policy.ts";
import type { MemberWithAddresses } from "./objects/read-cluster-policy.ts";

type Deps = Pick<FeatureContext, "addressUsers" | "members"> & { readonly revisions: Pick<MeshRevisions, "members"> };

/** The maximum length of a label's value, and so of a host name in a selector. */
const nameLengthMax = 63;

export class PolicyMemberAddresses {
  readonly #deps: Deps;
  readonly #isOwnNode: (host: PeerKey) => boolean;
  #known:
    | {
        readonly users: AddressUsers | undefined;
        readonly members: number;
        readonly hosts: readonly MemberWithAddresses[];
      }
    | undefined;

  /**
   * @param isOwnNode tells whether a host has the node role in the cluster that these policies belong to. Such a host
   *   counts as a node, so that a rule for all containers does not match its pods. In other policy domains it remains
   *   an ordinary host, so a rule that denied the host before it became a node still denies it
   */
  constructor(deps: Deps, isOwnNode = (_host: PeerKey) => false) {
    this.#deps = deps;
    this.#isOwnNode = isOwnNode;
  }

  /**
   * Returns all members with their addresses. The list is cached, and rebuilt in O(hosts + blocks) when ring or members
   * change.
   */
  all(): readonly MemberWithAddresses[] {
    const users = this.#deps.addressUsers();
    const members = this.#deps.revisions.members.get();
    if (this.#known?.members !== members || this.#known.users !== users) {
      const ranges = users === undefined ? undefined : rangesByHost(users);
      const hosts = this.#deps.members().hosts.map(({ peer, name, terms }) => ({
        name,
        isNode: terms.cluster !== undefined || this.#isOwnNode(peer),
        ranges: ranges?.get(peer) ?? [],
      }));
      this.#known = { users, members, hosts };
    }
    return this.#known.hosts;
  }

  /**
   * Returns a warning for each host name that a Deny rule lists and no member has. Rules refer to hosts by name, so
   * after `weave host rename` a host is no longer denied.
   */
  unknownHostWarnings(policies: Iterable<Policy>): readonly string[] {
    return [...policies].flatMap((policy) => {
      if (!policy.deniesHosts) return [];
      const unknown = deniedNamesIn(policy).difference(new Set(this.all().map(({ name }) => name)));
      return [...unknown].map(
        (name) =>
          `policy ${policy.id} denies host ${printable(name, nameLengthMax)}, but no host has that name. If the host was renamed, update the name and apply the policy again`,
      );
    });
  }
}

function deniedNamesIn({ ingress = [], egress = [] }: Policy): Set<string> {
  const peers = [...ingress, ...egress].flatMap((rule) => (rule.action === "Deny" ? (rule.peers ?? []) : []));
  const selectors = peers.flatMap((peer) => (peer.kind === "pods" ? [peer.pods, peer.namespaces] : []));
  return new Set(selectors.flatMap((selector) => (typeof selector === "string" ? [] : listedHosts(selector))));
}

/**
 * Lists each host's address ranges in both families. A floating or disputed address counts for every host that may use
 * it. The IPv6 ranges follow from the IPv4 ranges, because an IPv6 address in the mesh ends with an IPv4 address.
 */
function rangesByHost({ blocks, ipv6Prefix }: AddressUsers): ReadonlyMap<PeerKey, readonly IpRange[]> {
  const ipv6Base = rangeOf(formatIpv6Prefix(ipv6Prefix)).first;
  const ranges = new Map<PeerKey, IpRange[]>();
  for (const { start, end, hosts } of blocks) {
    const first = BigInt(start);
    const last = BigInt(end - 1);
    for (const host of hosts)
      ranges
        .getOrInsertComputed(host, () => [])
        .push({ family: "IPv4", first, last }, { family: "IPv6", first: ipv6Base + first, last: ipv6Base + last });
  }
  return ranges;
}
