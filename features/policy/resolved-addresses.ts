/**
 * The part of the containers' DNS responses that rules with `domainNames` need
 * (features/policy/README.md#rules-with-domain-names).
 */
import { matchesDomain } from "../../base/domain-pattern.ts";
import type { Ip } from "../../base/ip.ts";
import { areSameItems } from "../../base/lists.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Clock } from "../../base/time.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { ResolvedNames } from "../dns/resolved-names.ts";
import type { Cluster, NamedAddress } from "./objects/cluster.ts";
import type { PolicyPlatform } from "./platform.ts";
import { judgedAddresses } from "./pod-interface.ts";

/** The DNS server's record of its responses. */
export interface Responses {
  readonly resolvedNames: ResolvedNames;
  /** Whether a response may open the firewall for this address. */
  isPublic(address: Ip): boolean;
}

interface Deps {
  readonly responses: Responses;
  readonly clock: Pick<Clock, "now">;
  readonly platform: Pick<PolicyPlatform, "listConnections">;
}

type Resolved = NonNullable<Cluster["resolved"]>;

const nothing: Resolved = new Map();

export class ResolvedAddresses {
  readonly #deps: Deps;
  #policies: Cluster["policies"] | undefined;
  #patterns: readonly string[] = [];
  /**
   * Caches for the current `#patterns`. `#counts` says whether a resolved address is public and has a matching name.
   * `#counted` maps a container's list of resolved addresses to those for which that is so.
   */
  #counts = new WeakMap<NamedAddress, boolean>();
  #counted = new WeakMap<readonly NamedAddress[], readonly NamedAddress[]>();
  #last = nothing;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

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
      const all = this.#deps.responses.resolvedNames.of(row).all();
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
    const { responses, clock, platform } = this.#deps;
    const byClient = Map.groupBy(
      await platform.listConnections(new Set(this.#last.keys())),
      ({ client }) => client.address,
    );
    for (const row of rows) {
      const connections = judgedAddresses(row).flatMap((address) => byClient.get(address) ?? []);
      const servers = new Set(connections.map(({ server }) => server.address));
      if (servers.size > 0) responses.resolvedNames.of(row).retain(clock.now(), servers);
    }
  }

  #isCounted({ name, address }: NamedAddress): boolean {
    return this.#patterns.some((pattern) => matchesDomain(pattern, name)) && this.#deps.responses.isPublic(address);
  }
}
