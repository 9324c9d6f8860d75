/**
 * Knows which allowlists apply to each container of this host (features/allowlists/README.md#which-lists-apply), and
 * stores those that differ from a container's label: edited lists, and the lists of networks.
 */
import { derived, type Input, Revision } from "../../base/input.ts";
import { isSameJson, jsonIn } from "../../base/json/values.ts";
import type { FeatureContext } from "../feature.ts";
import { defaultNetworkName, numberOf } from "../networks/network.ts";
import { type Allowlist, type AppliedAllowlist, allowlistInLabel } from "./allowlist.ts";
import type { FollowedRuntime } from "./container-spec.ts";
import type { ContainerDescription } from "./descriptions.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import type { StoredContainers } from "./stored-containers.ts";

/** A network of Docker or podman whose driver is weave. */
export interface RuntimeNetwork {
  /** The runtime's id, which changes when the network is created again. */
  readonly id: string;
  /** The name of the mesh's network. */
  readonly network: string;
  /** The value of the label `weave.egress`. */
  readonly label: string | undefined;
}

/** A list that root on this host may edit. */
export interface EditableAllowlist extends AppliedAllowlist {
  /** The list's key in the store. */
  readonly key: string;
  /** The entries in the label. */
  readonly initial: Allowlist;
}

type Stored = Omit<EditableAllowlist, "key">;
/** The fields of a row that decide which lists apply. */
type Interface = Pick<EndpointRow, "network" | "description">;

interface Deps extends Pick<FeatureContext, "store"> {
  readonly table: Pick<Rows, "ofContainer">;
  readonly stored: Pick<StoredContainers, "get" | "existing">;
  /** The lists that admins have signed, by the name of their network. */
  readonly meshLists: Input<ReadonlyMap<string, Allowlist>>;
}

const keyPrefix = "allowlists/";
const containersPrefix = `${keyPrefix}containers/`;
const networksPrefixOf = (runtime: FollowedRuntime) => `${keyPrefix}${runtime}-networks/`;

export class HostAllowlists {
  /** Changes when a list is edited, and when a network gains or loses a list. */
  readonly revision: Input<number>;
  readonly #deps: Deps;
  readonly #stored = new Map<string, EditableAllowlist>();
  readonly #writes = new Revision();
  readonly #byNetwork: Input<ReadonlyMap<number, readonly AppliedAllowlist[]>>;

  constructor(deps: Deps) {
    this.#deps = deps;
    for (const key of deps.store.keys(keyPrefix))
      this.#stored.set(key, { ...(jsonIn(deps.store.get(key)) as Stored), key });
    const inputs = { writes: this.#writes, mesh: deps.meshLists };
    let changes = 0;
    this.revision = derived(inputs, () => ++changes);
    this.#byNetwork = derived(inputs, ({ mesh }) => {
      const signed = Array.from(mesh, ([name, entries]): AppliedAllowlist => ({ scope: "mesh", name, entries }));
      return Map.groupBy([...this.ofHost(), ...signed], ({ name }) => numberOf(name));
    });
  }

  /** Returns the lists that apply to the container with these interfaces: its own first, then those of its networks. */
  of(rows: readonly Interface[]): readonly AppliedAllowlist[] {
    const own = this.ofContainer(rows.find(({ description }) => description)?.description);
    const networks = new Set(rows.map(({ network }) => network));
    return [...(own ? [own] : []), ...[...networks].flatMap((network) => this.ofNetwork(network))];
  }

  /** Whether any list applies to the container with these interfaces. */
  restricts(rows: readonly Interface[]): boolean {
    return rows.some((row) => row.description?.fromLabels.allowlist || this.ofNetwork(row.network).length > 0);
  }

  /** Whether any list applies to the row's container, including the lists of its other networks. */
  isRestricted(row: EndpointRow): boolean {
    return this.restricts([row]) || this.restricts(this.#deps.table.ofContainer(row));
  }

  /** Like `isRestricted`. While the container's labels are unknown, this is true if any stored container has a list. */
  mayBeRestricted(row: EndpointRow): boolean {
    return this.isRestricted(row) || (row.description === undefined && this.ofContainers().length > 0);
  }

  /** Returns the container's own list. It has one only if it has the label. */
  ofContainer(description: ContainerDescription | undefined): EditableAllowlist | undefined {
    const initial = description?.fromLabels.allowlist;
    if (description === undefined || initial === undefined) return undefined;
    const key = containersPrefix + description.id;
    const entries = this.#stored.get(key)?.entries ?? initial;
    return { scope: "container", name: description.name, entries, initial, key };
  }

  /** Returns the lists of all running and stopped containers, and of all networks. */
  all(): readonly AppliedAllowlist[] {
    return [...this.ofContainers(), ...this.ofNetworks()];
  }

  /** Returns the own lists of all running and stopped containers. */
  ofContainers(): readonly EditableAllowlist[] {
    return this.#deps.stored.existing().flatMap(({ description }) => this.ofContainer(description) ?? []);
  }

  /** Returns the lists of the network with this number. */
  ofNetwork(network: number): readonly AppliedAllowlist[] {
    return this.#byNetwork.get().get(network) ?? [];
  }

  /** Returns the lists of all networks, both this host's and the mesh's. */
  ofNetworks(): readonly AppliedAllowlist[] {
    return [...this.#byNetwork.get().values()].flat();
  }

  /** Returns the networks' lists that come from this host's runtimes. */
  ofHost(): readonly EditableAllowlist[] {
    return [...this.#stored.values()].filter(({ scope }) => scope === "host");
  }

  hasNetworksOf(runtime: FollowedRuntime): boolean {
    return this.ofHost().some(({ key }) => key.startsWith(networksPrefixOf(runtime)));
  }

  /** Replaces the entries of lists, all or none. @throws STORE_FULL */
  edit(lists: readonly EditableAllowlist[]): void {
    this.#write(lists, []);
  }

  /** Gives a labelled network its list, unless it has one already. @throws STORE_FULL */
  addNetwork(runtime: FollowedRuntime, network: RuntimeNetwork): void {
    this.#write(this.#newLists(runtime, [network]), []);
  }

  /** Takes a runtime's complete set of networks, and deletes the lists of all others. @throws STORE_FULL */
  setNetworks(runtime: FollowedRuntime, networks: readonly RuntimeNetwork[]): void {
    const prefix = networksPrefixOf(runtime);
    const present = new Set(networks.map(({ id }) => prefix + id));
    const gone = [...this.#stored.keys()].filter((key) => key.startsWith(prefix) && !present.has(key));
    this.#write(this.#newLists(runtime, networks), gone);
  }

  /** Deletes the edits of containers that have been removed. */
  prune(): void {
    const isGone = (key: string) =>
      key.startsWith(containersPrefix) && !this.#deps.stored.get(key.slice(containersPrefix.length))?.description;
    this.#write([], [...this.#stored.keys()].filter(isGone));
  }

  #newLists(runtime: FollowedRuntime, networks: readonly RuntimeNetwork[]): readonly EditableAllowlist[] {
    return networks.flatMap(({ id, network: name, label }): EditableAllowlist | [] => {
      const key = networksPrefixOf(runtime) + id;
      if (label === undefined || name === defaultNetworkName || this.#stored.has(key)) return [];
      const initial = entriesOrNone(label);
      return { scope: "host", name, entries: initial, initial, key };
    });
  }

  #write(lists: readonly EditableAllowlist[], deleted: readonly string[]): void {
    const changed = lists.filter(({ key, entries }) => !isSameJson(entries, this.#stored.get(key)?.entries));
    if (changed.length + deleted.length === 0) return;
    this.#deps.store.write([
      ...changed.map(({ key, ...stored }) => ({ key, value: Buffer.from(JSON.stringify(stored satisfies Stored)) })),
      ...deleted.map((key) => ({ key, value: undefined })),
    ]);
    for (const list of changed) this.#stored.set(list.key, list);
    for (const key of deleted) this.#stored.delete(key);
    this.#writes.advance();
  }
}

/**
 * Parses a network's label. An invalid label allows nothing. Docker creates such a network without showing its labels to
 * weave, and the error is reported when a container joins it.
 */
function entriesOrNone(label: string): Allowlist {
  try {
    return allowlistInLabel(label);
  } catch {
    return [];
  }
}
