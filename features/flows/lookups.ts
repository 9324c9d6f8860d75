/**
 * Turns the DNS queries of containers into flows with the protocol `dns`: the names that an allowlist has denied, and
 * the names that were resolved. A suggested allowlist needs the latter, because a program may depend on a name to which
 * it never connects, such as that of an SRV record.
 */
import { setLatest } from "../../base/maps.ts";
import type { Clock, Millis } from "../../base/time.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import type { FlowsPlatform } from "./platform.ts";
import { SearchNoise } from "./search-noise.ts";

export interface LookupsDeps {
  readonly clock: Clock;
  readonly platform: FlowsPlatform;
  /** The mesh's DNS domain. */
  readonly domain: string;
  /** Whether the mesh has this name on the container's networks. */
  isMeshName(row: EndpointRow, name: string): boolean;
}

/** How long a container's search list is cached, so that a flood of queries does not become one of file reads. */
const searchListMs: Millis = 1_000;
/** A name that a container keeps resolving is recorded once in this time. */
export const repeatMs: Millis = 60_000;
const recordedMax = 4_096;

export class Lookups {
  readonly #deps: LookupsDeps;
  readonly #noise: SearchNoise;
  readonly #searchLists = new WeakMap<EndpointRow, { readonly at: Millis; readonly domains: readonly string[] }>();
  /** When each name was last recorded, by container id and name. */
  readonly #recordedAt = new Map<string, Millis>();

  constructor(deps: LookupsDeps) {
    this.#deps = deps;
    this.#noise = new SearchNoise(deps.clock);
  }

  /** Calls `record` with the name as a user would list it, unless the container has just resolved it before. */
  resolved(row: EndpointRow, queried: string, record: (name: string) => void): void {
    if (isReverse(queried)) return;
    const name = this.#listed(queried);
    this.#noise.resolved(visibleContainerId(row), name);
    const key = `${visibleContainerId(row)} ${name}`;
    const now = this.#deps.clock.now();
    if (now - (this.#recordedAt.get(key) ?? Number.NEGATIVE_INFINITY) < repeatMs) return;
    setLatest(this.#recordedAt, key, now, recordedMax);
    record(name);
  }

  /** Calls `record` with the name as a user would list it, now or a little later, unless the query is noise. */
  denied(row: EndpointRow, queried: string, record: (name: string) => void): void {
    if (isReverse(queried)) return;
    const name = this.#listed(queried);
    const exists = this.#deps.isMeshName(row, name);
    this.#noise.denied(visibleContainerId(row), {
      name,
      exists,
      searchDomains: this.#searchDomainsOf(row),
      report: () => record(name),
    });
  }

  /** Resolves when all queries so far are recorded. */
  settle(): Promise<void> {
    return this.#noise.settle();
  }

  /** Shortens `db.DOMAIN` to `db`. A name with further dots keeps the domain, or it would mean a site on the internet. */
  #listed(name: string): string {
    const [first = ""] = name.split(".");
    return name === `${first}.${this.#deps.domain}` ? first : name;
  }

  #searchDomainsOf(row: EndpointRow): readonly string[] {
    const { clock, platform, domain } = this.#deps;
    const known = this.#searchLists.get(row);
    if (known !== undefined && clock.now() - known.at < searchListMs) return known.domains;
    const domains = [domain, ...platform.searchDomainsIn(row.resolvConf)];
    this.#searchLists.set(row, { at: clock.now(), domains });
    return domains;
  }
}

/** Whether the query asks for the name of an address. Programs do that for their logs, and work without an answer. */
function isReverse(name: string): boolean {
  return name.endsWith(".in-addr.arpa") || name.endsWith(".ip6.arpa");
}
