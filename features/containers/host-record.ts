/**
 * Builds this host's record, which tells other hosts about its containers, addresses and DNS names. The record is
 * divided into pages, which are published by gossip. It is derived from the endpoint table, the features' annotations,
 * the host's own addresses and the names in the store, and is never read back from the mesh. If the mesh has different
 * pages for this host, from before a restore or from a clone of the host, they are replaced.
 */

import { isDeepStrictEqual } from "node:util";
import { formatIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { Controller } from "../../base/controller.ts";
import { addressOfMac } from "../../base/derived-mac.ts";
import { WeaveError } from "../../base/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { derived, type Input, PacedRevision, Revision } from "../../base/input.ts";
import { areSameItems } from "../../base/lists.ts";
import { networkOfBridge } from "../../host/devices/network-devices.ts";
import type { EndpointChange, EndpointsView, FeatureContext } from "../feature.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import { exposedOwner, gatewayOwner, hostOwner, hostsPrefix } from "./owners.ts";
import {
  type Annotations,
  addressesOfContainerMax,
  entryJson,
  entryRefusal,
  fittingPartOf,
  itemsOf,
  itemsOfHostMax,
  pagesMin,
  paginateEntries,
  type RecordEntry,
  recordEntriesOf,
  recordPages,
  surplusInterfaces,
} from "./record-entry.ts";
import { publicLabelsOf } from "./shared-labels.ts";
import type { StoredNames } from "./stored-names.ts";

type Deps = Pick<
  FeatureContext,
  "self" | "values" | "share" | "ipam" | "confinement" | "watchValues" | "revisions" | "controllers" | "clock"
> & {
  readonly isExposed: Input<boolean>;
  /** The label keys that the mesh's policies test. */
  readonly testedKeys: Input<ReadonlySet<string>>;
};

/** The source of the record's entries for stopped containers, which keep their DNS names. */
interface Stopped {
  entries(): readonly RecordEntry[];
  watch(changed: () => void): void;
}

/** A page of the record that could not be published, and the error. */
type Failure = { readonly error: Error; readonly page: readonly RecordEntry[] };

/**
 * The minimum time between two replacements of pages that this router did not write, so that two clones of a host do
 * not overwrite each other in a tight loop.
 */
const replacementPauseMs = 2_000;

export class HostRecord {
  readonly name = "host's record";
  readonly warningKind = "containers";
  readonly #deps: Deps;
  readonly #table: EndpointsView<EndpointRow>;
  readonly #storedNames: Pick<StoredNames, "entries">;
  readonly #stopped: Stopped;
  /** The entries that are derived from each row of the endpoint table, keyed by port. */
  readonly #ofRow = new Map<string, readonly RecordEntry[]>();
  /** The fields that features have added with `annotate`, keyed by port. */
  readonly #annotations = new Map<string, Annotations>();
  /** Advances with each change of `entries`. */
  readonly #revision = new Revision();
  readonly #controller: Controller;
  #ofHost: readonly RecordEntry[] = [];
  /** The text of each page that the mesh currently has for this host, keyed by page number. */
  readonly #published = new Map<number, string>();
  /** The text that this router is writing to each page, until the mesh has it. */
  readonly #sent = new Map<number, string>();
  #failures: readonly Failure[] = [];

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
    this.#notePages(Array.from(deps.values.all(), ([name]) => name));
    this.#takeRows({ put: table.all(), removed: [] });
    table.watch((change) => {
      if (this.#takeRows(change)) this.#revision.advance();
    });
    stopped.watch(() => this.#revision.advance());
    const foreignPages = new PacedRevision(deps.clock, replacementPauseMs);
    deps.watchValues((names) => {
      if (this.#notePages(names)) foreignPages.advance();
    });
    const { ipam, members } = deps.revisions;
    this.#controller = deps.controllers.add({
      name: "the names and labels that this host shares with others",
      warningKind: "containers",
      inputs: {
        entries: this.#revision,
        ofHost: derived({ ipam, isExposed: deps.isExposed }, () => entriesOfHost(deps), haveSameTexts),
        networks: derived({ members }, () => deps.confinement()?.map(({ number }) => number), isDeepStrictEqual),
        testedKeys: deps.testedKeys,
        foreignPages,
      },
      apply: () => {
        this.#readHost(false);
        return this.#publishPages();
      },
    });
  }

  /**
   * Merges fields into the entry of a row; `undefined` removes a field. The fields are forgotten with the row, and
   * ignored if the port has no row. They are not stored on disk. So after a restart, call this method before `begin`,
   * or the first publication withdraws the fields from the mesh.
   */
  annotate(port: string, annotations: Annotations): void {
    const row = this.#table.get(port);
    const before = this.#annotations.get(port);
    const after = { ...before, ...annotations };
    if (row === undefined || isDeepStrictEqual(before, after)) return;
    this.#annotations.set(port, after);
    if (this.#takeRows({ put: [row], removed: [] })) this.#revision.advance();
  }

  /** Publishes the record for the first time. A page that cannot be published does not stop the launch. */
  begin(): Promise<void> {
    return this.#attempt();
  }

  /** Returns all entries of the record, in O(entries). An unchanged entry keeps its object identity. */
  entries(): readonly RecordEntry[] {
    return [
      ...[...this.#ofRow.values()].flat(),
      ...this.#ofHost,
      ...this.#storedNames.entries(),
      ...this.#stopped.entries(),
    ];
  }

  watch(changed: () => void): void {
    this.#revision.watch(changed);
  }

  /** Notes which pages the mesh has for this host. Returns true if one of them is not what this router wrote. */
  #notePages(names: Iterable<string>): boolean {
    let isForeign = false;
    for (const name of names) {
      const key = name.startsWith(this.#deps.self) ? recordPages.keyOf(name) : undefined;
      if (key === undefined) continue;
      const number = Number(key.id);
      const text = new TextDecoder().decode(this.#deps.values.get(name));
      isForeign ||= text !== (this.#published.get(number) ?? "") && text !== this.#sent.get(number);
      this.#published.set(number, text);
      this.#sent.delete(number);
    }
    return isForeign;
  }

  /**
   * Publishes the record now; call it after a change that a user waits for. Resolves when the entries with this id are
   * durable.
   * @throws as `SharingDeps.share`, but not for the pages of other containers
   */
  async publish(id: string): Promise<void> {
    if (id.startsWith(hostsPrefix)) this.#readHost(true);
    await this.#attempt();
    const failure = this.#failures.find(({ page }) => page.some((entry) => entry.id === id));
    if (failure !== undefined) throw failure.error;
  }

  /** Reports the entries that exceed a limit. */
  warnings(): readonly string[] {
    return exceededLimitsOf(this.#shared()).map(
      (reason) => `some names and labels of this host's containers are not shared with other hosts: ${reason}`,
    );
  }

  /**
   * Publishes the current entries, and leaves the errors in `#failures`. The first call starts the controller. It comes
   * before `begin` if a container ended while no router ran.
   */
  #attempt(): Promise<void> {
    const controller = this.#controller;
    if (!controller.isStarted) return controller.start();
    return controller.applied().catch((error: unknown) => {
      // A closed controller has made no attempt, so `#failures` does not have this error.
      if (error instanceof WeaveError && error.code === "API_ROUTER_ENDING") throw error;
      ignoreError("controller-is-retried");
    });
  }

  /**
   * Updates the entries of the changed rows. Returns false if no entry has changed, as in most steps of a container's
   * start.
   */
  #takeRows({ put, removed }: EndpointChange<EndpointRow>): boolean {
    for (const { hostInterface } of removed) {
      this.#ofRow.delete(hostInterface);
      this.#annotations.delete(hostInterface);
    }
    const { range, ipv6Prefix } = this.#deps.ipam();
    const isDerived = (mac: string) => (range && ipv6Prefix && addressOfMac(ipv6Prefix, range, mac)) !== undefined;
    const changed = put
      .map(
        (row) =>
          [row.hostInterface, recordEntriesOf(row, isDerived, this.#annotations.get(row.hostInterface))] as const,
      )
      .filter(([port, entries]) => !haveSameTexts(entries, this.#ofRow.get(port) ?? []));
    for (const [port, entries] of changed) this.#ofRow.set(port, entries);
    return removed.length + changed.length > 0;
  }

  #readHost(haveNamesChanged: boolean): void {
    const entries = entriesOfHost(this.#deps);
    if (!haveNamesChanged && haveSameTexts(entries, this.#ofHost)) return;
    this.#ofHost = entries;
    this.#revision.advance();
  }

  /** @throws the first error of `SharingDeps.share`, after it has tried all pages */
  async #publishPages(): Promise<void> {
    const pages = paginateEntries(this.#shared().flatMap((entry) => fittingPartOf(entry) ?? []));
    // Publish the highest page numbers first and withdrawn pages last, so that an entry that moves is in its new page
    // before it leaves the old one. If the new page is refused, as on a full disk, the old page stays.
    const numbers = new Set([...[...pages.keys()].sort((a, b) => b - a), ...this.#published.keys()]);
    const changed = [...numbers]
      .map((number) => ({ number, page: pages.get(number) ?? [] }))
      .filter(({ number, page }) => textOfPage(page) !== (this.#published.get(number) ?? ""));
    // If no entry can move, no page waits for another, and all share one write to the disk.
    const mayMove = changed.some(({ number }) => number >= pagesMin);
    const failures: Failure[] = [];
    const attempts: Promise<unknown>[] = [];
    for (const { number, page } of changed) {
      const isLastCopy = (entry: RecordEntry) => this.#published.get(number)?.includes(entryJson(entry));
      const moving = failures.find((failure) => failure.page.some(isLastCopy));
      if (moving !== undefined) failures.push({ ...moving, page });
      else attempts.push(this.#publishPage(number, page).catch((error: Error) => failures.push({ error, page })));
      if (mayMove) await attempts.pop();
    }
    await Promise.all(attempts);
    this.#failures = failures;
    if (failures[0] !== undefined) throw failures[0].error;
  }

  async #publishPage(number: number, page: readonly RecordEntry[]): Promise<void> {
    const text = textOfPage(page);
    const name = recordPages.nameOf({ host: this.#deps.self, id: String(number) });
    this.#sent.set(number, text);
    await this.#deps.share(name, text === "" ? undefined : utf8Encode(text));
  }

  /**
   * Returns the entries to publish. Entries outside this host's networks are left out, because other hosts would refuse
   * their whole page.
   */
  #shared(): readonly RecordEntry[] {
    const granted = this.#deps.confinement();
    const isGranted = ({ network }: RecordEntry) => granted?.some(({ number }) => number === network) ?? true;
    return this.entries().flatMap((entry) => (!entry.isWithheld && isGranted(entry) ? this.#publicPartOf(entry) : []));
  }

  /** Hides the label values that may be secret in the entry of a container that shares its labels through discovery. */
  #publicPartOf(entry: RecordEntry): RecordEntry {
    const { sharing, labelled } = entry;
    if (sharing === undefined || labelled === undefined) return entry;
    return {
      ...entry,
      labelled: { ...labelled, labels: publicLabelsOf(labelled.labels, this.#deps.testedKeys.get()) },
    };
  }
}

/** Caches the exceeded limits of each entry, so that `weave status` checks an unchanged entry only once. */
const refusals = new WeakMap<RecordEntry, readonly string[]>();

/**
 * Returns a message for each limit that the entries exceed. That can happen because some changes cannot be refused in
 * advance, such as the names of a stopped container or a feature's return routes.
 */
function exceededLimitsOf(entries: readonly RecordEntry[]): readonly string[] {
  const reasons = entries.flatMap((entry) =>
    refusals.getOrInsertComputed(entry, () => {
      const refusal = entryRefusal(entry);
      return refusal === undefined ? [] : [refusal.message];
    }),
  );
  const items = entries.reduce((sum, entry) => sum + itemsOf(entry), 0);
  if (items > itemsOfHostMax)
    reasons.push(
      `this host has a total of ${items} containers, added DNS names, IP addresses and MAC addresses, but the limit is ${itemsOfHostMax}. Remove stopped containers or unused names`,
    );
  for (const { name, id } of surplusInterfaces(entries))
    reasons.push(
      `${name ?? id} has more than ${addressesOfContainerMax} addresses and DNS servers across all its interfaces. Detach it from some networks`,
    );
  return [...new Set(reasons)];
}

/** Returns the page as JSON, or the empty string if it is to be withdrawn. */
function textOfPage(page: readonly RecordEntry[]): string {
  return page.length === 0 ? "" : `[${page.map(entryJson).join()}]`;
}

function haveSameTexts(first: readonly RecordEntry[], second: readonly RecordEntry[]): boolean {
  return areSameItems(first.map(entryJson), second.map(entryJson));
}

/** Returns the record's entries for the host's own addresses on its bridges. */
function entriesOfHost(deps: Deps): readonly RecordEntry[] {
  return deps.ipam().allocations.flatMap(({ owner: { container, interface: bridge }, addresses: held }) => {
    const network = container.startsWith(hostsPrefix) ? networkOfBridge(bridge) : undefined;
    if (network === undefined) return [];
    const isExposed = container === exposedOwner || (container === hostOwner.container && deps.isExposed.get());
    const addresses = held.map(({ address }) => formatIpv4(address));
    const roles = { ...(isExposed && { isExposed }), ...(container === gatewayOwner && { isGateway: true }) };
    return { kind: "host", id: exposedOwner, network, addresses, names: [], ...roles };
  });
}
