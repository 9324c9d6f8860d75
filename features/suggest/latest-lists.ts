/**
 * Remembers the allowlists of containers by name, even after their removal, because a CI job is usually gone when its
 * user asks for a suggestion. A restart of the router forgets the removed containers.
 */
import { type AllowlistOwner, allowlistName } from "../../api/allowlists.ts";
import { setLatest } from "../../base/maps.ts";
import type { AppliedAllowlist } from "../containers/allowlist.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import type { HostAllowlists } from "../containers/host-allowlists.ts";
import type { EndpointsView } from "../feature.ts";

export interface LatestListsDeps {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly lists: Pick<HostAllowlists, "of" | "all">;
}

const containersMax = 1_024;

export class LatestLists {
  readonly #deps: LatestListsDeps;
  /** The lists that applied to each name's latest container when it lost an interface. */
  readonly #ended = new Map<string, { readonly id: string; readonly lists: readonly AppliedAllowlist[] }>();

  constructor(deps: LatestListsDeps) {
    this.#deps = deps;
    deps.endpoints.watch(({ removed }) => {
      for (const row of removed) {
        const before = this.#ended.get(row.name);
        // A container loses its interfaces one by one, and each may bring the lists of another network.
        const lists = [...(before?.id === visibleContainerId(row) ? before.lists : []), ...deps.lists.of([row])];
        const distinct = new Map(lists.map((list) => [allowlistName(list), list]));
        setLatest(this.#ended, row.name, { id: visibleContainerId(row), lists: [...distinct.values()] }, containersMax);
      }
    });
  }

  /**
   * Returns the lists of the container with this name, its own first. Returns undefined if they are no longer known.
   * @param denying the lists that have denied the container's flows, for one that stopped before the router started
   */
  of(name: string, denying: readonly AllowlistOwner[]): readonly AppliedAllowlist[] | undefined {
    const { endpoints, lists } = this.#deps;
    const rows = endpoints.all().filter((row) => row.name === name);
    if (rows.length > 0) return lists.of(rows);
    // Lists can be edited while their container is stopped.
    const present = new Map(lists.all().map((list) => [allowlistName(list), list]));
    const ended = this.#ended.get(name);
    if (ended !== undefined) return ended.lists.map((list) => present.get(allowlistName(list)) ?? list);
    const keys = new Set([allowlistName({ scope: "container", name }), ...denying.map(allowlistName)]);
    const found = [...keys].flatMap((key) => present.get(key) ?? []);
    return found.length > 0 && denying.every((list) => present.has(allowlistName(list))) ? found : undefined;
  }
}
