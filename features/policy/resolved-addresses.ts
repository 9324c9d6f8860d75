/** The part of the containers' DNS responses that rules with `domainNames` need (decision 0176). */
import { matchesDomain } from "../../base/domain-pattern.ts";
import type { Ip } from "../../base/ip.ts";
import { areSameItems } from "../../base/lists.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Attachment } from "../../host/attachment.ts";
import { listConnections } from "../../host/tracked-connections.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { Cluster, NamedAddress } from "./objects/cluster.ts";
import { judgedAddresses } from "./pod-interface.ts";

/** The DNS server's record of its responses (features/dns/resolved-names.ts). */
export interface Responses {
  /** The same array until it changes, and the same object for the same name and address. */
  of(row: EndpointRow): readonly NamedAddress[];
  /** Changes with `of`, and is O(1). */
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
  /** Under the present patterns: whether a response counts, and the responses of a container that do. */
  #counts = new WeakMap<NamedAddress, boolean>();
  #counted = new WeakMap<readonly NamedAddress[], readonly NamedAddress[]>();
  #last = nothing;

  /** Whether a policy has domain names. */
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

  /** Returns the same map, and for each container the same list, until they change. O(rows). */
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
   * A change of any policy makes the rules judge all connections again (established.ts). So an address must stay in its set for as long as
   * a connection uses it.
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
