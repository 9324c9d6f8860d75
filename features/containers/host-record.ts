/**
 * This host's record, and its publication. The record follows from the endpoint table, the features' annotations, the host's own addresses and
 * the names in the store. It is never read back: if the mesh has other pages of this host, from before a restore or from a copy of it, they are replaced.
 */
import { isDeepStrictEqual } from "node:util";
import { formatIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { addressOfMac } from "../../base/derived-mac.ts";
import { WeaveError } from "../../base/error.ts";
import { event } from "../../base/machine.ts";
import { getOrCreate } from "../../base/maps.ts";
import { networkOfBridge } from "../../host/network-devices.ts";
import type { Task } from "../../host/periodic.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { EndpointChange, EndpointsView, FeatureContext } from "../feature.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import { exposedOwner, gatewayOwner, hostOwner, hostsPrefix, isHostExposed } from "./owners.ts";
import {
  type Annotations,
  entriesOf,
  fittingPartOf,
  itemsOf,
  itemsOfHostMax,
  pagesOf,
  type RecordEntry,
  recordPages,
  refusalOf,
  textOf,
} from "./record-entry.ts";
import type { StoredNames } from "./stored-names.ts";

type Deps = Pick<FeatureContext, "self" | "values" | "share" | "ipam" | "store" | "confinement" | "event">;

/** The names of containers that do not run. */
interface Stopped {
  entries(): readonly RecordEntry[];
  watch(changed: () => void): void;
}

/** Why a page is not published, with the entries that it has. */
type Failure = { readonly error: Error; readonly page: readonly RecordEntry[] };

const reconcileEveryMs = 2_000;

export class HostRecord {
  readonly name = "host's record";
  readonly warningKind = "containers";
  readonly tasks: readonly Task[] = [{ everyMs: reconcileEveryMs, run: () => this.#reconcile() }];
  readonly #deps: Deps;
  readonly #table: EndpointsView<EndpointRow>;
  readonly #storedNames: Pick<StoredNames, "entries">;
  readonly #stopped: Stopped;
  /** By port. */
  readonly #ofRow = new Map<string, readonly RecordEntry[]>();
  /** By port. */
  readonly #annotations = new Map<string, Annotations>();
  readonly #watchers: (() => void)[] = [];
  readonly #serialize = oneAtATime();
  #ofHost: readonly RecordEntry[] = [];
  /** By number, the pages of this host that the mesh has. */
  readonly #published = new Map<number, string>();
  /** The record or the mesh's pages have changed since the last publication began. */
  #isDue = true;
  #failures: readonly Failure[] = [];
  #hasBegun = false;
  /** The numbers of this host's networks, as last seen; undefined: all. */
  #granted: string | undefined;

  constructor(
    deps: Deps,
    table: EndpointsView<EndpointRow>,
    storedNames: Pick<StoredNames, "entries">,
    stopped: Stopped,
  ) {
    this.#deps = deps;
    this.#table = table;
    this.#storedNames = storedNames;
    this.#stopped = stopped;
    this.membersChanged();
    this.update(Array.from(deps.values.all(), ([name]) => name));
    this.#takeRows({ put: table.all(), removed: [] });
    table.watch((change) => this.#takeRows(change) && this.#publishChange());
    stopped.watch(() => this.#publishChange());
  }

  /**
   * Merges fields into the entry of a row; `undefined` removes a field. They are forgotten with the row, and ignored if there is none.
   * They are not stored: after a restart, annotate before `begin`, or the first publication withdraws them.
   */
  annotate(port: string, annotations: Annotations): void {
    const [row, before] = [this.#table.get(port), this.#annotations.get(port)];
    const after = { ...before, ...annotations };
    if (row === undefined || isDeepStrictEqual(before, after)) return;
    this.#annotations.set(port, after);
    if (this.#takeRows({ put: [row], removed: [] })) this.#publishChange();
  }

  /** A page that is refused does not stop the launch. */
  begin(): Promise<void> {
    this.#hasBegun = true;
    return this.#reconcile();
  }

  /** O(entries). The objects of unchanged entries stay the same. */
  entries(): readonly RecordEntry[] {
    return [
      ...[...this.#ofRow.values()].flat(),
      ...this.#ofHost,
      ...this.#storedNames.entries(),
      ...this.#stopped.entries(),
    ];
  }

  /** An admin may have changed this host's networks. */
  membersChanged(): void {
    const granted = this.#deps
      .confinement()
      ?.map(({ number }) => number)
      .join();
    if (granted === this.#granted) return;
    this.#granted = granted;
    this.#isDue = true;
    if (this.#hasBegun) void this.#publishPages();
  }

  watch(changed: () => void): void {
    this.#watchers.push(changed);
  }

  /** Only the task answers a foreign page, so that two copies of a host do not answer each other without a pause. */
  update(names: Iterable<string>): void {
    for (const name of names) {
      const key = name.startsWith(this.#deps.self) ? recordPages.keyOf(name) : undefined;
      if (key === undefined) continue;
      const [number, text] = [Number(key.id), new TextDecoder().decode(this.#deps.values.get(name))];
      this.#isDue ||= text !== (this.#published.get(number) ?? "");
      this.#published.set(number, text);
    }
  }

  /**
   * Call it after a change that a user waits for. Resolves when the entries with this id are durable.
   * @throws as `SharingDeps.share`, but not for the pages of other containers
   */
  async publish(id: string): Promise<void> {
    if (id.startsWith(hostsPrefix)) this.#readHost(true);
    await this.#publishPages();
    const failure = this.#failures.find(({ page }) => page.some((entry) => entry.id === id));
    if (failure !== undefined) throw failure.error;
  }

  /** A fenced router has a warning of its own. */
  warnings(): readonly string[] {
    const errors = this.#failures.map(({ error }) => error);
    const error = errors.find((one) => !(one instanceof WeaveError && one.code === "ROUTER_FENCED"));
    const reasons = [...(error ? [error.message] : []), ...exceededLimitsOf(this.#shared())];
    return reasons.map(
      (reason) => `other hosts do not learn all names and labels of this host's containers: ${reason}`,
    );
  }

  #reconcile(): Promise<void> {
    this.#readHost(false);
    return this.#publishPages();
  }

  /** False if the entries stay the same, as in most steps of a container's start. */
  #takeRows({ put, removed }: EndpointChange<EndpointRow>): boolean {
    for (const { hostInterface } of removed) {
      this.#ofRow.delete(hostInterface);
      this.#annotations.delete(hostInterface);
    }
    const { range, ipv6Prefix } = this.#deps.ipam();
    const isDerived = (mac: string) => (range && ipv6Prefix && addressOfMac(ipv6Prefix, range, mac)) !== undefined;
    const changed = put
      .map((row) => [row.hostInterface, entriesOf(row, isDerived, this.#annotations.get(row.hostInterface))] as const)
      .filter(([port, entries]) => !haveSameTexts(entries, this.#ofRow.get(port) ?? []));
    for (const [port, entries] of changed) this.#ofRow.set(port, entries);
    return removed.length + changed.length > 0;
  }

  #readHost(haveNamesChanged: boolean): void {
    const entries = entriesOfHost(this.#deps);
    if (!haveNamesChanged && haveSameTexts(entries, this.#ofHost)) return;
    this.#ofHost = entries;
    this.#changed();
  }

  #publishChange(): void {
    this.#changed();
    // `warnings` reports a failure, and the task tries again.
    if (this.#hasBegun) void this.#publishPages();
  }

  #changed(): void {
    this.#isDue = true;
    for (const changed of this.#watchers) changed();
  }

  #publishPages(): Promise<void> {
    return this.#serialize(async () => {
      if (!this.#isDue) return;
      this.#isDue = false;
      const pages = pagesOf(this.#shared().flatMap((entry) => fittingPartOf(entry) ?? []));
      // An entry that moves is in its new page before it leaves the old one: new pages come first, and withdrawn ones last.
      // If the new page is refused, as on a full disk, the old one stays.
      const numbers = new Set([...[...pages.keys()].sort((a, b) => b - a), ...this.#published.keys()]);
      const failures: Failure[] = [];
      for (const number of numbers) {
        const page = pages.get(number) ?? [];
        const isLastCopy = (entry: RecordEntry) => this.#published.get(number)?.includes(textOf(entry));
        const moving = failures.find((failure) => failure.page.some(isLastCopy));
        if (moving !== undefined) failures.push({ ...moving, page });
        else await this.#publishPage(number, page).catch((error: Error) => failures.push({ error, page }));
      }
      const [reason, before] = [failures, this.#failures].map(([first]) => first?.error.message);
      if (reason !== undefined && reason !== before)
        this.#deps.event(event("warn", "record-not-published", { reason }));
      this.#failures = failures;
      this.#isDue ||= failures.length > 0;
    });
  }

  async #publishPage(number: number, page: readonly RecordEntry[]): Promise<void> {
    const text = page.length === 0 ? "" : `[${page.map(textOf).join()}]`;
    if (text === (this.#published.get(number) ?? "")) return;
    const name = recordPages.nameOf({ host: this.#deps.self, id: String(number) });
    await this.#deps.share(name, text === "" ? undefined : utf8Encode(text));
  }

  /** Other hosts would refuse a whole page for one entry outside this host's networks. */
  #shared(): readonly RecordEntry[] {
    const granted = this.#deps.confinement();
    const isGranted = ({ network }: RecordEntry) => granted?.some(({ number }) => number === network) ?? true;
    return this.entries().filter((entry) => !entry.isWithheld && isGranted(entry));
  }
}

/** By entry, so that `weave status` checks an unchanged entry only once. */
const refusals = new WeakMap<RecordEntry, readonly string[]>();

/** Covers the changes that the router cannot refuse, such as the names of a stopped container, or a feature's return routes. */
function exceededLimitsOf(entries: readonly RecordEntry[]): readonly string[] {
  const reasons = entries.flatMap((entry) =>
    getOrCreate(refusals, entry, () => {
      const refusal = refusalOf(entry);
      return refusal === undefined ? [] : [refusal.message];
    }),
  );
  const items = entries.reduce((sum, entry) => sum + itemsOf(entry), 0);
  if (items > itemsOfHostMax)
    reasons.push(
      `this host has ${items} containers, added DNS names, addresses and MACs together, and the limit is ${itemsOfHostMax}. Remove stopped containers or names`,
    );
  return [...new Set(reasons)];
}

function haveSameTexts(some: readonly RecordEntry[], others: readonly RecordEntry[]): boolean {
  return some.map(textOf).join() === others.map(textOf).join();
}

/** The host's addresses on its bridges. */
function entriesOfHost({ ipam, store }: Deps): readonly RecordEntry[] {
  return ipam().allocations.flatMap(({ owner: { container, interface: bridge }, addresses: held }) => {
    const network = container.startsWith(hostsPrefix) ? networkOfBridge(bridge) : undefined;
    if (network === undefined) return [];
    const isExposed = container === exposedOwner || (container === hostOwner.container && isHostExposed(store));
    const addresses = held.map(({ address }) => formatIpv4(address));
    const roles = { ...(isExposed && { isExposed }), ...(container === gatewayOwner && { isGateway: true }) };
    return { kind: "host", id: exposedOwner, network, addresses, names: [], ...roles };
  });
}
