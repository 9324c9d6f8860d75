/**
 * The addresses that rules with `domainNames` permit: those in the containers' DNS responses, and those of the mesh's
 * own names (features/policy/README.md#rules-with-domain-names).
 */
import { isWildcard, matchesDomain } from "../../base/domain-pattern.ts";
import type { Input } from "../../base/input.ts";
import type { Ip } from "../../base/ip.ts";
import type { Clock, Millis } from "../../base/time.ts";
import type { DirectoryView } from "../containers/directory.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import type { ResolvedNames } from "../dns/resolved-names.ts";
import type { Cluster, NamedAddress } from "./objects/cluster.ts";
import type { PolicyPlatform } from "./platform.ts";
import { policyAddresses } from "./pod-interface.ts";

/** The DNS server's record of its responses. */
export interface Responses {
  readonly resolvedNames: ResolvedNames;
  /** Whether a response may open the firewall for this address. */
  isPublic(address: Ip): boolean;
  /** The mesh's DNS domain. */
  readonly domain: string;
  /** Returns the addresses of all containers that have this name for a client with these interfaces. */
  replicasOf(name: string, interfaces: readonly Interface[]): readonly string[];
  /** Advances when the result of `replicasOf` may change. */
  readonly namesRevision: Input<number>;
}

type Interface = Pick<EndpointRow, "network" | "priority">;

interface Deps {
  readonly responses: Responses;
  readonly directory: Pick<DirectoryView, "all">;
  readonly clock: Pick<Clock, "now">;
  readonly platform: Pick<PolicyPlatform, "scanConnections">;
}

type Resolved = NonNullable<Cluster["resolved"]>;

const nothing: Resolved = new Map();
/**
 * How often the router postpones the expiry of addresses from DNS responses to which containers are still connected.
 * This is well within the time for which the DNS server keeps an address that a later response has superseded.
 */
export const retainEveryMs: Millis = 60_000;

export class ResolvedAddresses {
  readonly #deps: Deps;
  #policies: Cluster["policies"] | undefined;
  #patterns: readonly string[] = [];
  /** The patterns that name containers. Any member can register names that match a wildcard, so none is among them. */
  #meshNames: readonly string[] = [];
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
      this.#meshNames = this.#patterns.filter(
        (pattern) => !isWildcard(pattern) && pattern.endsWith(`.${this.#deps.responses.domain}`),
      );
      this.#counts = new WeakMap();
      this.#counted = new WeakMap();
    }
    return this.#patterns.length > 0;
  }

  /** Changes when the addresses of a mesh name in a rule may have. It is constant if no rule has such a name. */
  get meshRevision(): number {
    return this.#meshNames.length > 0 ? this.#deps.responses.namesRevision.get() : 0;
  }

  /**
   * Returns, for each container address, the addresses that a rule with `domainNames` can match. The map and each
   * container's list keep their identity until they change. O(rows), and O(directory entries) if a rule has a mesh name.
   */
  read(rows: readonly EndpointRow[], policies: Cluster["policies"]): Resolved {
    const restricted = this.areNeededBy(policies) ? rows : [];
    const next = this.#inMesh(restricted);
    for (const row of restricted) {
      const all = this.#deps.responses.resolvedNames.of(row).all();
      const counted = this.#counted.getOrInsertComputed(all, () => {
        const fresh = all.filter((named) => this.#counts.getOrInsertComputed(named, () => this.#isCounted(named)));
        return this.#reused(policyAddresses(row)[0] ?? "", fresh);
      });
      for (const address of counted.length > 0 ? policyAddresses(row) : [])
        next.set(address, next.get(address)?.concat(counted) ?? counted);
    }
    for (const [client, fresh] of next) next.set(client, this.#reused(client, fresh));
    const isSame = next.size === this.#last.size && [...next].every(([client, got]) => this.#last.get(client) === got);
    if (!isSame) this.#last = next;
    return this.#last;
  }

  /** Calls `retainConnected` for the containers that have addresses for a rule. @throws HOST_NETLINK_REFUSED */
  retainConnected(rows: readonly EndpointRow[]): Promise<void> {
    const clients = rows.filter((row) => policyAddresses(row).some((address) => this.#last.has(address)));
    return retainConnected(clients, { ...this.#deps, resolvedNames: this.#deps.responses.resolvedNames });
  }

  /**
   * Looks up the mesh names for each container. The addresses come from the directory, because the response for a
   * service has none of them, and a client that keeps that response reaches later replicas too. Other hosts' containers
   * are included, so that a server's host gives the same verdict as the client's.
   */
  #inMesh(rows: readonly EndpointRow[]): Map<string, readonly NamedAddress[]> {
    const found = new Map<string, readonly NamedAddress[]>();
    if (this.#meshNames.length === 0) return found;
    const { directory, responses } = this.#deps;
    const byNetworks = new Map<string, readonly NamedAddress[]>();
    const add = (interfaces: readonly Interface[], clients: readonly string[]) => {
      const key = interfaces.map(({ network, priority }) => `${network} ${priority}`).join();
      const named = byNetworks.getOrInsertComputed(key, () =>
        this.#meshNames.flatMap((name) =>
          responses.replicasOf(name, interfaces).map((address) => ({ name, address: address as Ip, isInMesh: true })),
        ),
      );
      for (const client of named.length > 0 ? clients : []) found.set(client, named);
    };
    const containers = directory.all().filter(({ kind }) => kind === "container");
    for (const entries of Map.groupBy(containers, ({ host, id }) => `${host} ${id}`).values())
      add(
        entries,
        entries.flatMap(({ addresses }) => addresses),
      );
    // A starting container is not in the directory yet.
    for (const own of Map.groupBy(rows, visibleContainerId).values()) add(own, own.flatMap(policyAddresses));
    return found;
  }

  /** Returns the client's previous list if it has the same contents as `fresh`, and otherwise `fresh`. */
  #reused(client: string, fresh: readonly NamedAddress[]): readonly NamedAddress[] {
    const before = this.#last.get(client);
    return before !== undefined && (before === fresh || areEqual(before, fresh)) ? before : fresh;
  }

  #isCounted({ name, address }: NamedAddress): boolean {
    return this.#patterns.some((pattern) => matchesDomain(pattern, name)) && this.#deps.responses.isPublic(address);
  }
}

/**
 * Postpones the expiry of the resolved addresses to which these containers are still connected. A change of a policy or
 * an allowlist makes the router check connections again, so an address must stay permitted while a connection uses it.
 * @throws HOST_NETLINK_REFUSED
 */
export async function retainConnected(
  rows: readonly EndpointRow[],
  { resolvedNames, clock, platform }: Pick<Deps, "clock" | "platform"> & Pick<Responses, "resolvedNames">,
): Promise<void> {
  const clients = new Set(rows.flatMap(policyAddresses));
  if (clients.size === 0) return;
  const serversOf = new Map(Array.from(clients, (client) => [client, new Set<string>()]));
  await platform.scanConnections(clients, (connections) => {
    for (const { client, server, dialled } of connections)
      serversOf.get(client.address)?.add(server.address).add(dialled.address);
  });
  for (const row of rows) {
    const servers = new Set(policyAddresses(row).flatMap((address) => [...(serversOf.get(address) ?? [])]));
    if (servers.size > 0) resolvedNames.of(row).retain(clock.now(), servers);
  }
}

function areEqual(a: readonly NamedAddress[], b: readonly NamedAddress[]): boolean {
  return a.length === b.length && a.every(({ name, address }, at) => name === b[at]?.name && address === b[at].address);
}
