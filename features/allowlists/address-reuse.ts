/**
 * Handles addresses that pass from one container to the next. The next container must inherit neither the connections
 * nor the permissions of the previous one.
 */
import type { Input } from "../../base/input.ts";
import type { Clock, Millis } from "../../base/time.ts";
import { isClosed } from "../../host/containers/attachment.ts";
import { addressesOn, type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import type { HostAllowlists } from "../containers/host-allowlists.ts";
import type { EndpointsView } from "../feature.ts";
import type { Check } from "./permissions.ts";
import type { AllowlistsPlatform } from "./platform.ts";

interface Deps {
  readonly clock: Pick<Clock, "now">;
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly lists: Pick<HostAllowlists, "isRestricted">;
  readonly platform: AllowlistsPlatform;
}

/**
 * How long the permissions of a stopped container are kept. A connection is reported as allowed or denied only when the
 * kernel's counters are read, which may be after the container has stopped.
 */
const keptAfterEndMs: Millis = 60_000;

export class AddressReuse {
  readonly #deps: Deps;
  readonly #rows: Input<readonly EndpointRow[]>;
  /** The last permissions of recently stopped containers, by the addresses that no other container has taken since. */
  readonly #ended = new Map<string, { readonly checks: readonly Check[]; readonly until: Millis }>();
  /** The uses of an address (`useOf`) for which no conntrack entry of a previous user is left. */
  #cleared: ReadonlySet<string> = new Set();
  /**
   * The uses of an address by running containers that had no list, by port. If such a container becomes restricted, the
   * conntrack entries are its own.
   */
  readonly #unrestricted = new Map<string, readonly string[]>();

  /** @param rows the interfaces of the containers that have an allowlist */
  constructor(deps: Deps, rows: Input<readonly EndpointRow[]>) {
    this.#deps = deps;
    this.#rows = rows;
    // This is no controller, because it must see a container that stops and starts again, however quickly.
    deps.endpoints.watch(({ put, removed }) => {
      for (const { hostInterface } of removed) this.#unrestricted.delete(hostInterface);
      this.#noteUnrestricted(put);
      if (this.#cleared.size > 0) this.#cleared = this.#cleared.intersection(this.#uses());
      if (this.#ended.size > 0) for (const address of put.flatMap(sourcesOf)) this.#ended.delete(address);
    });
  }

  /** Keeps the conntrack entries of the present containers, which had their allowlists before this router started. */
  begin(): void {
    this.#cleared = this.#uses();
    this.#noteUnrestricted(this.#deps.endpoints.all());
  }

  /**
   * Deletes the conntrack entries that previous users have left at a container's addresses, because the rules would
   * accept them as established. A repeated call leaves the container's own connections alone.
   * @throws HOST_NETLINK_REFUSED
   */
  async clearConnections(id: string): Promise<void> {
    const addresses = new Set(
      this.#rows.get().flatMap((row) => (visibleContainerId(row) === id ? sourcesOf(row) : [])),
    );
    const own = this.#cleared.union(new Set([...this.#unrestricted.values()].flat()));
    const fresh = [...addresses].filter((address) => !own.has(useOf(id, address)));
    await Promise.all(fresh.map((address) => this.#deps.platform.forgetConnections(address)));
    const cleared = new Set(fresh.map((address) => useOf(id, address)));
    this.#cleared = this.#cleared.union(cleared).intersection(this.#uses());
  }

  /** Remembers a container's last permissions for those of its addresses that no container has any more. */
  release({ addresses, checks }: { readonly addresses: readonly string[]; readonly checks: readonly Check[] }) {
    const now = this.#deps.clock.now();
    for (const [address, { until }] of this.#ended) if (until < now) this.#ended.delete(address);
    const free = new Set(addresses).difference(new Set(this.#deps.endpoints.all().flatMap(sourcesOf)));
    for (const address of free) this.#ended.set(address, { checks, until: now + keptAfterEndMs });
  }

  /** Returns the lists of the stopped container that had this address last, if it was restricted. */
  endedChecks(address: string): readonly Check[] | undefined {
    const ended = this.#ended.get(address);
    return ended !== undefined && this.#deps.clock.now() <= ended.until ? ended.checks : undefined;
  }

  /** Returns the addresses for which `endedChecks` may have a result. */
  endedAddresses(): readonly string[] {
    return [...this.#ended.keys()];
  }

  #noteUnrestricted(rows: readonly EndpointRow[]): void {
    for (const row of rows) {
      if (isClosed(row) || row.inside === undefined) this.#unrestricted.delete(row.hostInterface);
      else if (!this.#deps.lists.isRestricted(row)) this.#unrestricted.set(row.hostInterface, usesOf(row));
    }
  }

  #uses(): ReadonlySet<string> {
    return new Set(this.#rows.get().flatMap(usesOf));
  }
}

function usesOf(row: EndpointRow): readonly string[] {
  return sourcesOf(row).map((address) => useOf(visibleContainerId(row), address));
}

/** Returns an interface's source addresses: those in the mesh, and those on Docker's egress interface. */
export function sourcesOf(row: EndpointRow): readonly string[] {
  return [...addressesOn(row), ...(row.egressInterface?.addresses ?? [])];
}

/** Docker reuses an address at once, so two containers may have it for a moment. The key tells them apart. */
function useOf(containerId: string, address: string): string {
  return `${containerId} ${address}`;
}
