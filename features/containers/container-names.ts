/** Changes the containers' DNS names in the endpoint table and on disk. `features/dns` answers queries for them. */
import { apiError } from "../../api/error.ts";
import type { Container } from "../../host/runtimes/container.ts";
import { checkedName, invalid, nameFor, normalizeDnsName, outsideName } from "./dns-name.ts";
import { addressesOn, type EndpointRow, type RowName, visibleContainerId } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import type { HostRecord } from "./host-record.ts";
import type { ChangeNames } from "./life-cycle/requests.ts";
import { hostsPrefix } from "./owners.ts";
import { assertPublishable, entryOfGiven, mergeNames, type RecordEntry, servicesMax } from "./record-entry.ts";
import type { ContainerSettings } from "./settings.ts";
import type { StoredNames } from "./stored-names.ts";

type NameSettings = Pick<ContainerSettings, "names" | "services">;

interface NamesDeps {
  readonly table: Rows;
  readonly record: Pick<HostRecord, "publish">;
  /** Runs the request in the state machine that serializes the changes of each container; see `LifeCycle.run`. */
  run(request: ChangeNames): Promise<void>;
}

export class ContainerNames {
  readonly domain: string;
  readonly #deps: NamesDeps;
  readonly #stored: StoredNames;

  /** @param domain the mesh's DNS domain, in lower case and without a trailing dot */
  constructor(domain: string, deps: NamesDeps, stored: StoredNames) {
    this.domain = domain;
    this.#deps = deps;
    this.#stored = stored;
  }

  /**
   * Turns the names that a runtime reports into DNS names; `nameFor` rewrites those that are not valid in DNS. The
   * first is the container's own name, and the others are aliases.
   */
  ofRuntime(names: readonly string[]): readonly RowName[] {
    const forms = names.flatMap((name) => [nameFor(name, this.domain), outsideName(name, this.domain) ?? []].flat());
    return [...new Set(forms)].map((name, at) => ({ name, source: "runtime", ...(at > 0 && { isAlias: true }) }));
  }

  /**
   * Returns the DNS names of a stopped container: those from its runtime, followed by those from its settings.
   * @throws NAME_INVALID
   */
  ofStopped(names: readonly string[], settings: NameSettings): RecordEntry["names"] {
    return mergeNames([...this.ofRuntime(names), ...this.ofSettings(settings)]);
  }

  /**
   * Returns the names that `weave attach` gives a container by default: its name in its runtime, and its hostname if
   * that is in the mesh's domain. A plain process has no name in a runtime.
   */
  ofContainer({ name, hostname = "", runtime }: Container): readonly RowName[] {
    const own = [normalizeDnsName(hostname) ?? ""].filter((whole) => whole.endsWith(`.${this.domain}`));
    const names = [...(runtime === "process" ? [] : [nameFor(name, this.domain)]), ...own];
    return names.map((whole) => ({ name: whole, source: "runtime" }));
  }

  /** Returns the names from the labels `weave.name` and `weave.service`, or their flags. @throws NAME_INVALID */
  ofSettings({ names = [], services = [] }: NameSettings): readonly RowName[] {
    const wildcard = services.find((text) => text.startsWith("*"));
    if (wildcard !== undefined) throw invalid(wildcard, "a service name cannot be a wildcard. Use a name such as web");
    const reserved = services.find((text) =>
      /^tasks\.[^.]+\.?$/.test(text.toLowerCase().replace(`.${this.domain}`, "")),
    );
    if (reserved !== undefined)
      throw invalid(
        reserved,
        "tasks.NAME is reserved for listing the replicas of NAME. Use a different service name, such as web",
      );
    const alias = (text: string): RowName => ({
      name: checkedName(text, this.domain),
      source: "settings",
      isAlias: true,
    });
    return [...names.map(alias), ...services.map((text) => ({ ...alias(text), isService: true }))];
  }

  /** Returns the names from `weave attach --name`. @throws NAME_INVALID */
  ofUser(texts: readonly string[]): readonly RowName[] {
    return texts.map((text) => ({ name: checkedName(text, this.domain), source: "user" }));
  }

  /**
   * Returns the names of a container. `owner` may also be `weave:expose` or `weave:extern`, which own the names that
   * belong to no container.
   */
  of(owner: string): readonly RowName[] {
    return owner.startsWith(hostsPrefix) ? this.#stored.of(owner) : this.rowsOf(owner).flatMap(({ names }) => names);
  }

  /** Returns the ids of the containers to which a user has given this name. O(containers on this host). */
  containersGiven(name: string): readonly string[] {
    const isGiven = (entry: RowName) => entry.name === name && entry.source === "user";
    return [
      ...new Set(this.#deps.table.all().flatMap((row) => (row.names.some(isGiven) ? visibleContainerId(row) : []))),
    ];
  }

  rowsOf(container: string): readonly EndpointRow[] {
    return this.#deps.table.all().filter((row) => visibleContainerId(row) === container);
  }

  /**
   * Adds a name that a user gave, or adds addresses and services to an existing name. Without `name.given`, the name
   * resolves to all addresses of the container.
   * @throws CONTAINER_UNKNOWN, NAME_INVALID, and as `HostRecord.publish`. After an error, nothing has changed.
   */
  async add(owner: string, name: RowName): Promise<void> {
    const rows = this.rowsOf(owner);
    if (rows.length === 0 && !owner.startsWith(hostsPrefix))
      throw apiError("CONTAINER_UNKNOWN", `${owner} has no mesh address; run weave attach to give it one`, {
        container: owner,
      });
    // Store the name in the row of the interface that has its address, so that the name is removed with that interface.
    const home =
      rows.find((row) => addressesOn(row).some((address) => name.given?.addresses.includes(address))) ?? rows[0];
    await this.#change(owner, (names, row) =>
      name.given && row?.hostInterface !== home?.hostInterface ? names : withName(names, name),
    );
  }

  /**
   * Removes all names of the owner, or only `name`. If `addresses` is not empty, removes only these addresses from the
   * names. If `source` is given, names from other sources stay. Returns how many names changed.
   */
  async remove(
    owner: string,
    name: string | undefined,
    addresses: readonly string[],
    source?: RowName["source"],
  ): Promise<number> {
    const changed = new Set<string>();
    await this.#change(owner, (names, row) =>
      names.flatMap((entry) => {
        if (entry.source !== (source ?? entry.source)) return entry;
        const { network, addresses: present } = entry.given ?? { ...row, addresses: row ? addressesOn(row) : [] };
        const left = addresses.length === 0 ? [] : present.filter((address) => !addresses.includes(address));
        if (entry.name !== (name ?? entry.name) || (addresses.length > 0 && left.length === present.length))
          return entry;
        changed.add(`${entry.name} ${network}`);
        return left.length === 0 ? [] : { ...entry, given: { network: network ?? 0, addresses: left } };
      }),
    );
    return changed.size;
  }

  async #change(
    owner: string,
    change: (names: readonly RowName[], row?: EndpointRow) => readonly RowName[],
  ): Promise<void> {
    if (owner.startsWith(hostsPrefix)) return this.#changeStored(owner, change);
    const ports = this.rowsOf(owner).map(({ hostInterface }) => hostInterface);
    await this.#deps.run({ kind: "changeNames", ports, namesFor: (row) => change(row.names, row) });
  }

  async #changeStored(owner: string, change: (names: readonly RowName[]) => readonly RowName[]): Promise<void> {
    const before = this.#stored.of(owner);
    const after = change(before);
    const added = new Set(after).difference(new Set(before));
    const removed = new Set(before).difference(new Set(after));
    [...added].flatMap((name) => entryOfGiven(owner, name) ?? []).forEach(assertPublishable);
    this.#stored.replace(owner, after);
    try {
      await this.#deps.record.publish(owner);
    } catch (error) {
      // Undo only this change, because other requests may have changed further names meanwhile.
      this.#stored.replace(owner, [...this.#stored.of(owner).filter((name) => !added.has(name)), ...removed]);
      await Promise.allSettled([this.#deps.record.publish(owner)]);
      throw error;
    }
  }
}

/**
 * Adds a name to the list. If the list has that name from the same source already, their addresses and services are
 * merged.
 * @throws NAME_INVALID
 */
export function withName(names: readonly RowName[], added: RowName): readonly RowName[] {
  const isSame = ({ name, source, given }: RowName) =>
    name === added.name && source === added.source && given?.network === added.given?.network;
  const same = names.find(isSame);
  const services = { ...same?.services, ...added.services };
  if (Object.keys(services).length > servicesMax)
    throw invalid(added.name, `a name can have at most ${servicesMax} services`);
  const addresses = [...new Set([same, added].flatMap((entry) => entry?.given?.addresses ?? []))];
  const merged = { ...added, services, given: added.given && { network: added.given.network, addresses } };
  return same === undefined ? [...names, merged] : names.map((entry) => (entry === same ? merged : entry));
}
