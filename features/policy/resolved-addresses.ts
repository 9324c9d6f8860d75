/**
 * The part of the containers' DNS responses that rules with `domainNames` need
 * (features/policy/README.md#rules-with-domain-names).
 */
import { matchesDomain } from "../../base/domain-pattern.ts";
import type { Ip } from "../../base/ip.ts";
import { areSameItems } from "../../base/lists.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { listConnections } from "../../host/filter/tracked-connections.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { Cluster, NamedAddress } from "./objects/cluster.ts";
import { judgedAddresses } from "./pod-interface.ts";

/** The DNS server's record of its responses (features/dns/resolved-names.ts). */
export interface Responses {
  /**
   * Returns the addresses that a container has resolved. The array keeps its identity until it changes, and each pair
   * of name and address keeps its identity too.
   */
  of(row: EndpointRow): readonly NamedAddress[];
  /** Returns a number that changes whenever the result of `of` changes. O(1). */
  revisionOf(row: Attachment): number;
  isPublic(address: Ip): boolean;
  /** Delays the expiry of these addresses. */
  retain(row: EndpointRow, addresses: ReadonlySet<string>): void;
}

type Resolved = NonNullable<Cluster["resolved"]>;

const nothing: Resolved = new Map();

export class ResolvedAddresses {
  responses: Responses = { of: () => [], revisionOf: () => 0, isPublic: () => false, retain: () => {} };
  #policies: Cluster["policies"] | undefined;
  #patterns: readonly string[] = [];
  /**
   * Caches for the current `#patterns`. `#counts` says whether a resolved address is public and has a matching name.
   * `#counted` maps a container's list of resolved addresses to those for which that is so.
   */
  #counts = new WeakMap<NamedAddress, boolean>();
  #counted = new WeakMap<readonly NamedAddress[], readonly NamedAddress[]>();
  #last = nothing;

  /** Whether any of the policies has a rule with `domainNames`. The call also updates the cached patterns. */
  areNeededBy(policies: Cluster["policies"]): boolean {
    if (policies !== this.#policies) {
      const rules = [...policies.values()].flatMap(({ egress = [] }) => egress);
      this.#policies = policies;
      this.#patterns = [...new Set(rules.flatMap(({ domainNames = [] }) => domainNames))];
      this.#counts = new WeakMap();
      this.#counted = new WeakMap();
    }
    return this.#patterns.length > 0;
  }

  /**
   * Returns, for each container address, the resolved addresses that a rule with `domainNames` can match. The map and
   * each container's list keep their identity until they change. O(rows).
   */
  read(rows: readonly EndpointRow[], policies: Cluster["policies"]): Resolved {
    const next = new Map<string, readonly NamedAddress[]>();
    for (const row of this.areNeededBy(policies) ? rows : []) {
      const all = this.responses.of(row);
      const counted = getOrCreate(this.#counted, all, () => {
        const fresh = all.filter((named) => getOrCreate(this.#counts, named, () => this.#isCounted(named)));
        const before = this.#last.get(judgedAddresses(row)[0] ?? "");
        return before !== undefined && areSameItems(before, fresh) ? before : fresh;
      });
      if (counted.length > 0) for (const address of judgedAddresses(row)) next.set(address, counted);
    }
    const isSame = next.size === this.#last.size && [...next].every(([client, got]) => this.#last.get(client) === got);
    if (!isSame) this.#last = next;
    return this.#last;
  }

  /**
   * Postpones the expiry of the resolved addresses to which containers are still connected. Any change of a policy
   * makes the rules check all connections again (established.ts), so an address must stay permitted while a connection
   * uses it.
   * @throws HOST_NETLINK_REFUSED
   */
  async retainConnected(rows: readonly EndpointRow[]): Promise<void> {
    if (this.#last.size === 0) return;
    const byClient = Map.groupBy(await listConnections(new Set(this.#last.keys())), ({ client }) => client.address);
    for (const row of rows) {
      const connections = judgedAddresses(row).flatMap((address) => byClient.get(address) ?? []);
      if (connections.length > 0) this.responses.retain(row, new Set(connections.map(({ server }) => server.address)));
    }
  }

  #isCounted({ name, address }: NamedAddress): boolean {
    return this.#patterns.some((pattern) => matchesDomain(pattern, name)) && this.responses.isPublic(address);
  }
}
