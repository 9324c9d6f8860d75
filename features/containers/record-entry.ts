/**
 * The entries of a host's record: what the host tells all others about its containers and itself. The record is divided
 * into pages, so that a change sends only a few other entries again. Pure.
 */

import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import type { Labels } from "../../api/policy-types.ts";
import type { Parsed } from "../../api/schema.ts";
import { hashOf, utf8Encode } from "../../base/bytes.ts";
import { parseIp } from "../../base/ip.ts";
import { mapOf, wholeNumber } from "../../base/json/schema.ts";
import { shown } from "../../base/json/values.ts";
import { hiddenValue, isLabelKey, isLabelValue, isNamespace } from "../../base/labels.ts";
import { isPrintable, printable } from "../../base/printable.ts";
import { containerIdPattern, isClosed } from "../../host/containers/attachment.ts";
import { unicastMac } from "../../host/spoofing/allowed-address.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import { SharedValue, validItems } from "../shared-value.ts";
import { isService, normalizeDnsName } from "./dns-name.ts";
import {
  addressesOn,
  type EndpointRow,
  floatingOn,
  type Labelled,
  type RowName,
  sharedDetailsIn,
  sharesLabels,
  visibleContainerId,
} from "./endpoint-row.ts";

export interface RecordEntry extends Parsed<typeof Entry> {
  /**
   * Set if the entry is not published: while a container's labels are not known, because other hosts would treat it as
   * unlabelled, and for the kept names of a container with `--rm` (`KeptNames.isThrowAway`).
   */
  readonly isWithheld?: boolean | undefined;
}

/** The fields of a row's entry that features supply (`HostRecord.annotate`). */
export type Annotations = Partial<Pick<RecordEntry, "asPod" | "returnRoutes" | "closedPorts">>;

/** The limits for a name's length in bytes, and for addresses and services. docs/reference/limits.md lists them too. */
const nameBytesMax = 253;
export const addressesMax = 256;
export const servicesMax = 64;
/**
 * The limit for each list of an entry that has no limit of its own. It is high because an alias with a dot gives two
 * names, and a published port has a return route in each IP family.
 */
export const itemsMax = 2_048;
/** The maximum size of a page, and so of one entry. It stays below the 128 KiB that a gossiped value may have. */
const bytesMax = 120 * 1_024;
const entriesOfPageMax = 1_024;
/**
 * The limit for the entries, addresses and MACs of one host together. It is needed because other hosts check all of
 * them again whenever an address range passes to another host.
 */
export const itemsOfHostMax = 32_768;
/** The limit for all interfaces of a container. Policies read all of its addresses again when one interface changes. */
export const addressesOfContainerMax = 4_096;
/** Beyond this many addresses of an entry and dots in a name, each further one counts in full (`itemsOf`). */
const ordinaryAddressesMax = 4;
const ordinaryDotsMax = 7;
/**
 * The average size that the pages of a large record should have, in entries and in bytes. An entry with more bytes gets
 * a page to itself.
 */
const pageTarget = { entries: 16, bytes: 16_384 };
/**
 * Even a small record is spread over this many pages, so that a change usually sends only its own entry. Empty pages
 * cost nothing until they have been used, and then a tombstone each. No entry ever moves between two of these pages.
 */
export const pagesMin = 64;
/**
 * The range of page numbers for pages with a single entry. The numbers are reused, because a withdrawn page still
 * counts against the host's limit of records.
 */
const singlePages = { first: 1_000_000, count: 512 };

/**
 * Builds the message for a list or a map that exceeds its limit. The caller puts the container's name in front of it.
 */
function tooMany(what: string, remedy: string) {
  return ({ received, requirement }: { readonly received: string; readonly requirement: number }) =>
    `has ${received} ${what}, but the limit is ${requirement}. ${remedy}`;
}

type ListSchema = <Item>(
  item: v.GenericSchema<unknown, Item>,
  message: ReturnType<typeof tooMany>,
) => v.GenericSchema<unknown, readonly Item[]>;

const textThat = (isValid: (text: string) => boolean) => v.pipe(v.string(), v.check(isValid));
const Name = v.object({
  name: textThat((name) => normalizeDnsName(name) === name),
  isAlias: v.optional(v.boolean()),
  /** Whether the container declares this name as a service (`weave.service`). */
  isService: v.optional(v.boolean()),
  services: v.optional(
    v.pipe(
      v.record(textThat(isService), wholeNumber(1, 65_535)),
      v.maxEntries(servicesMax, tooMany("services under one DNS name", "Remove some of them")),
    ),
  ),
});
const labelsWith = (isValue: (text: string) => boolean): v.GenericSchema<unknown, Labels> =>
  v.pipe(
    mapOf(textThat(isLabelKey), textThat(isValue)),
    v.maxEntries(itemsMax, tooMany("labels", "Remove some of them")),
  );
const Address = textThat((text) => parseIp(text) === text);
const PrintableName = textThat((name) => isPrintable(name, nameBytesMax));
const LabelledSchema = v.object({
  namespace: textThat(isNamespace),
  labels: labelsWith((text) => text === hiddenValue || isLabelValue(text)),
});
const Port = v.object({
  name: PrintableName,
  protocol: v.picklist(["TCP", "UDP", "SCTP"]),
  port: wholeNumber(1, 65_535),
});
const fewerAllowed = "Pass fewer values to --allow-address";
const entrySchema = (listOf: ListSchema) =>
  v.object({
    /**
     * What the entry describes:
     * - `container`: one interface of a container
     * - `host`: addresses of the host itself
     * - `name`: a DNS name for addresses that a user gave; it does not say who owns them
     * - `stopped`: the DNS names of a container that does not run, without addresses
     */
    kind: v.picklist(["container", "host", "name", "stopped"]),
    /** The container's id; `weave:expose` for the host itself, and `weave:extern` for anything else. */
    id: v.pipe(v.string(), v.regex(containerIdPattern)),
    /** The container's name, as users know it. */
    name: v.optional(PrintableName),
    /** The network's number. Only containers on this network can resolve the entry's names. */
    network: wholeNumber(0, 0xffff),
    /**
     * Docker's `--gw-priority` for this interface. The container searches separate networks with a higher priority
     * first.
     */
    priority: v.optional(v.number()),
    /** IPv4 and IPv6, without prefix lengths. */
    addresses: v.pipe(
      v.array(Address),
      v.maxLength(addressesMax, tooMany("addresses on one interface or DNS name", "Remove some of them")),
    ),
    /**
     * The MACs that the container may send from, except the MAC derived from its address. Ports that bridge a physical
     * LAN to the mesh refuse frames from these MACs.
     */
    macs: v.optional(listOf(v.pipe(v.string(), v.regex(unicastMac)), tooMany("MAC addresses", fewerAllowed))),
    names: listOf(Name, tooMany("DNS names on one network", "Remove aliases, or use a wildcard name such as *.apps")),
    labelled: v.optional(LabelledSchema),
    /**
     * Whether the container is a Kubernetes pod (`EndpointRow.isPod`). This is only the host's claim, and does not make
     * it part of a cluster.
     */
    isPod: v.optional(v.boolean()),
    /** A pod's namespace, labels and named ports. A cluster's node sends this field instead of `labelled`. */
    asPod: v.optional(
      v.object({
        ...LabelledSchema.entries,
        namespaceLabels: labelsWith(isLabelValue),
        ports: listOf(Port, tooMany("named ports", "Use fewer named ports")),
      }),
    ),
    isUnhealthy: v.optional(v.boolean()),
    /** Whether the container has received its stop signal, and should get no new connections. */
    isStopping: v.optional(v.boolean()),
    /**
     * Present if the container has the label `weave.share-labels=true`. `revision` is the `startedAt` of its
     * `SharedDetails`, which says nothing about the labels. It is absent while the host cannot give out these details.
     */
    sharing: v.optional(v.object({ revision: v.optional(wholeNumber(0, Number.MAX_SAFE_INTEGER)) })),
    /**
     * The published ports whose replies the container routes back through a publishing host, named by `returnRouteId`
     * of features/publish.
     */
    returnRoutes: v.optional(
      listOf(
        PrintableName,
        tooMany("return routes for published ports", "Publish port ranges instead of individual ports"),
      ),
    ),
    /** The container's published ports at which no program listens, such as `80/tcp`. They are only for display. */
    closedPorts: v.optional(listOf(PrintableName, tooMany("published ports that are closed", "Publish fewer ports"))),
    /**
     * This field and the next two only let other hosts explain a container's policies. No firewall rule depends on
     * them.
     */
    floating: v.optional(listOf(Address, tooMany("floating addresses", fewerAllowed))),
    ownNetworks: v.optional(
      listOf(
        v.object({ name: PrintableName, hasEgress: v.boolean() }),
        tooMany("other networks", "Disconnect it from some of them"),
      ),
    ),
    resolvers: v.optional(listOf(Address, tooMany("DNS servers", "Pass fewer values to --dns"))),
    /**
     * Whether containers may connect to the host. If so, DNS resolves the host's name, as an admin signed it, to these
     * addresses.
     */
    isExposed: v.optional(v.boolean()),
    /** Whether these are the addresses at which the host is the gateway of its CNI or podman containers. */
    isGateway: v.optional(v.boolean()),
  });

/**
 * The schema for reading other hosts' entries. It drops invalid and surplus list items, so that one invalid name does
 * not cost a container its labels.
 */
const Entry = entrySchema((item) => validItems(item, itemsMax));
/** The schema for this host's own entries. It accepts an entry only if other hosts would drop nothing from it. */
const WholeEntry = entrySchema((item, message) => v.pipe(v.array(item), v.maxLength(itemsMax, message)));

export const recordPages = new SharedValue({
  name: "KEY/endpoints/NUMBER",
  schema: validItems<RecordEntry>(Entry, entriesOfPageMax),
  toJson: (page) => (page.length === 0 ? undefined : page),
  isCache: true,
  itemsOf: (after, before, others) => itemsOfChange(after ?? [], before ?? [], others.flat()),
  isWithin: (page, networks) => page.every(({ network }) => grantsNetwork(networks, network)),
});

/** Returns a printable form of a container's name, for lists and messages. Its DNS names do not depend on this form. */
export function displayName(name: string): string {
  return printable(name, nameBytesMax);
}

/** Refuses an entry that other hosts would ignore in whole or in part. @throws POLICY_INVALID, RECORD_ENTRY_REFUSED */
export function assertPublishable(entry: RecordEntry): void {
  const name = shownNameOf(entry);
  const wrongLabel = entry.labelled && labelProblemOf(entry.labelled);
  if (wrongLabel !== undefined) throw apiError("POLICY_INVALID", `labels of ${name}: ${wrongLabel}`, { object: name });
  const refusal = entryRefusal(entry);
  if (refusal !== undefined) throw refusal;
}

function shownNameOf(entry: RecordEntry): string {
  return displayName(entry.name ?? entry.names[0]?.name ?? entry.id);
}

/** Returns why other hosts would ignore any part of the entry, or undefined if it is valid. O(size of the entry). */
export function entryRefusal(entry: RecordEntry): Error | undefined {
  const name = shownNameOf(entry);
  const problem = schemaProblemOf(entry) ?? sizeProblemOf(entry);
  return problem === undefined ? undefined : apiError("RECORD_ENTRY_REFUSED", `${name} ${problem}`, { object: name });
}

/**
 * Explains an invalid namespace or label. Unlike the schema, it describes their syntax, and refuses `hiddenValue`,
 * which no user may set.
 */
function labelProblemOf({ namespace, labels }: Labelled): string | undefined {
  if (!isNamespace(namespace))
    return `${JSON.stringify(namespace)} is not a valid namespace. Use up to 63 lowercase letters, digits and hyphens`;
  const wrong = Object.entries(labels).find(([key, value]) => !isLabelKey(key) || !isLabelValue(value));
  if (wrong === undefined) return undefined;
  return `${JSON.stringify(wrong.join("="))} is not a valid label. Use a form such as app=web or example.com/app=web`;
}

function schemaProblemOf(entry: RecordEntry): string | undefined {
  const issue = v.safeParse(WholeEntry, entry, { abortEarly: true }).issues?.[0];
  if (issue === undefined) return undefined;
  if (issue.type === "max_length" || issue.type === "max_entries") return issue.message;
  return `has the value ${shown(issue.input)} in its ${String(issue.path?.[0].key)} field, which other hosts would reject. Change or remove the value`;
}

function sizeProblemOf(entry: RecordEntry): string | undefined {
  if (bytesOf(entry) <= bytesMax) return undefined;
  return `has ${Math.ceil(bytesOf(entry) / 1_024)} KiB of DNS names, labels and published ports, but the limit is ${bytesMax / 1_024} KiB. Remove some of them`;
}

/**
 * Returns as much of an entry as fits into a page. It drops the return routes and closed ports first, then the DNS
 * names. The labels are kept longest, because other hosts' policies depend on them. `entryRefusal` reports each entry that
 * this function changes.
 */
export function fittingPartOf(entry: RecordEntry): RecordEntry | undefined {
  if (bytesOf(entry) <= bytesMax) return entry;
  const withoutRoutes = { ...entry, returnRoutes: undefined, closedPorts: undefined };
  return [withoutRoutes, { ...withoutRoutes, names: [] }].find((part) => bytesOf(part) <= bytesMax);
}

/**
 * Returns how much an entry counts against `itemsOfHostMax`. The DNS server indexes each pair of a name and an address,
 * and each parent domain of a name. The few that an ordinary container has count for little.
 */
export function itemsOf(entry: RecordEntry): number {
  return itemCounts.getOrInsertComputed(entry, () => countItems(entry));
}

const itemCounts = new WeakMap<RecordEntry, number>();

/** Returns the entries that take their container beyond `addressesOfContainerMax`. Other hosts ignore them. */
export function surplusInterfaces(entries: readonly RecordEntry[]): ReadonlySet<RecordEntry> {
  const counts = new Map<string, number>();
  const surplus = new Set<RecordEntry>();
  for (const entry of entries) {
    const { kind, id, addresses, floating = [], resolvers = [] } = entry;
    if (kind !== "container") continue;
    const count = (counts.get(id) ?? 0) + addresses.length + floating.length + resolvers.length;
    counts.set(id, count);
    if (count > addressesOfContainerMax) surplus.add(entry);
  }
  return surplus;
}

/**
 * Returns how many items readers index when a page changes. Even a tiny page makes them read its containers' entries on
 * the `other` pages again, and can move one more entry across `itemsOfHostMax`.
 */
function itemsOfChange(
  after: readonly RecordEntry[],
  before: readonly RecordEntry[],
  other: readonly RecordEntry[],
): number {
  const sum = (entries: readonly RecordEntry[]) => entries.reduce((items, entry) => items + itemsOf(entry), 0);
  const ids = new Set([...after, ...before].map(({ id }) => id));
  const related = other.filter(({ kind, id }) => kind === "container" && ids.has(id));
  const isFull = sum(other) + Math.max(sum(after), sum(before)) > itemsOfHostMax;
  const moved = isFull ? other.reduce((most, entry) => Math.max(most, itemsOf(entry)), 0) : 0;
  return Math.min(itemsOfHostMax, sum(after) + sum(related) + moved);
}

function countItems({ addresses, names, macs = [], floating = [], resolvers = [] }: RecordEntry): number {
  const ordinary = Math.min(addresses.length, ordinaryAddressesMax);
  const pairs = Math.floor((names.length * Math.max(1, ordinary)) / 16) + names.length * (addresses.length - ordinary);
  const deepLabels = names.reduce((sum, { name }) => sum + Math.max(0, dotsIn(name) - ordinaryDotsMax), 0);
  const extraResolvers = Math.max(0, resolvers.length - ordinaryAddressesMax);
  return 1 + addresses.length + macs.length + floating.length + extraResolvers + pairs + deepLabels;
}

function dotsIn(name: string): number {
  let dots = 0;
  for (let at = name.indexOf("."); at !== -1; at = name.indexOf(".", at + 1)) dots++;
  return dots;
}

/**
 * Returns the record's entries for a row: one for the interface, and one for each name whose addresses a user gave.
 * @param isDerived tells whether a MAC is derived from an address. Such MACs are not published.
 */
export function recordEntriesOf(
  row: EndpointRow,
  isDerived = (_mac: string) => false,
  annotations: Annotations = {},
): readonly RecordEntry[] {
  const { name, network, priority, labelled, isPod, isStopping } = row;
  const id = visibleContainerId(row);
  // A running container with a closed port counts as unhealthy, so that DNS sends no clients to it yet.
  const isUnhealthy = row.isUnhealthy || (row.inside && isClosed(row)) || undefined;
  // Publish no names while the interface is outside the container. That means that the container has not started yet,
  // or has stopped while no router ran.
  const names = row.inside ? row.names : [];
  const addresses = addressesOn(row);
  const macs = [row.mac, ...(row.allowed ?? [])]
    .map((text) => text.toLowerCase())
    .filter((text) => unicastMac.test(text) && !isDerived(text));
  const isWithheld = (isClosed(row) && row.description === undefined) || undefined;
  return [
    {
      kind: "container",
      id,
      name,
      network,
      priority,
      addresses,
      macs: macs.length === 0 ? undefined : macs,
      names: mergeNames(names.filter(({ given }) => given === undefined)),
      labelled,
      isPod,
      asPod: annotations.asPod,
      isUnhealthy,
      isStopping,
      sharing: sharesLabels(row) ? { revision: sharedDetailsIn(row)?.startedAt } : undefined,
      isWithheld,
      returnRoutes: annotations.returnRoutes,
      closedPorts: annotations.closedPorts,
      ...(labelled && policyFactsOf(row)),
    },
    ...names
      .flatMap((rowName) => entryOfGiven(id, rowName) ?? [])
      .map((entry) => ({ ...entry, isUnhealthy, isStopping })),
  ];
}

function policyFactsOf(row: EndpointRow): Pick<RecordEntry, "floating" | "ownNetworks" | "resolvers"> {
  const some = <T>(items: readonly T[] = []) => (items.length === 0 ? undefined : items);
  const leavesByWeave = row.egressInterface !== undefined || row.routes !== undefined;
  const ownNetworks = row.ownNetworks?.map(({ name, hasEgress }) => ({ name, hasEgress: hasEgress && !leavesByWeave }));
  return { floating: some(floatingOn(row)), ownNetworks: some(ownNetworks), resolvers: some(row.resolvers) };
}

/**
 * Returns the entry for a name whose addresses a user gave. Undefined if the name resolves to the addresses of its
 * interface.
 */
export function entryOfGiven(id: string, name: RowName): RecordEntry | undefined {
  return name.given && { kind: "name", id, ...name.given, names: [merged([name])] };
}

/** Converts a container's names to the form that its entry has, with each name listed once. */
export function mergeNames(names: readonly RowName[]): RecordEntry["names"] {
  return Array.from(Map.groupBy(names, ({ name }) => name).values(), merged);
}

/** Merges the copies of one DNS name that several sources gave a container. */
function merged(same: readonly RowName[]): RecordEntry["names"][number] {
  const services = Object.fromEntries(same.flatMap((name) => Object.entries(name.services ?? {})));
  return {
    name: (same[0] as RowName).name,
    ...(same.every(({ isAlias }) => isAlias) && { isAlias: true }),
    ...(same.some((name) => name.isService) && { isService: true }),
    ...(Object.keys(services).length > 0 && { services }),
  };
}

const texts = new WeakMap<RecordEntry, string>();

/** Returns the entry as JSON, cached for each object. Entries with the same text are equal. */
export function entryJson(entry: RecordEntry): string {
  return texts.getOrInsertComputed(entry, () => JSON.stringify(entry));
}

const sizes = new WeakMap<RecordEntry, number>();

function bytesOf(entry: RecordEntry): number {
  return sizes.getOrInsertComputed(entry, () => utf8Encode(entryJson(entry)).length);
}

/**
 * Divides the entries into pages, keyed by page number. The result does not depend on the order of the entries, so a
 * restart changes no page.
 */
export function paginateEntries(entries: readonly RecordEntry[]): ReadonlyMap<number, readonly RecordEntry[]> {
  const isLarge = (entry: RecordEntry) => bytesOf(entry) > pageTarget.bytes;
  const singles = entries.filter(isLarge);
  const pages = new Map<number, readonly RecordEntry[]>();
  for (const [number, bucket] of bucketsOf(entries.filter((entry) => !isLarge(entry))).entries()) {
    const page: RecordEntry[] = [];
    let bytes = 0;
    // All entries of a container are in one bucket, so a container on many networks can overfill a page.
    for (const entry of bucket.toSorted(compareTexts)) {
      bytes += bytesOf(entry);
      if (bytes <= bytesMax && page.length < entriesOfPageMax) page.push(entry);
      else singles.push(entry);
    }
    pages.set(number, page);
  }
  for (const entry of singles.toSorted(compareTexts)) {
    let number = singlePages.first + (hashOf(`${hashKeyOf(entry)} ${entry.network}`) % singlePages.count);
    while (pages.has(number)) number++;
    pages.set(number, [entry]);
  }
  return pages;
}

/**
 * Divides entries into buckets by linear hashing (Litwin, 1980), so that adding a bucket moves entries out of only one
 * other bucket.
 */
function bucketsOf(entries: readonly RecordEntry[]): readonly (readonly RecordEntry[])[] {
  const bytes = entries.reduce((sum, entry) => sum + bytesOf(entry), 0);
  const count = Math.ceil(Math.max(pagesMin, entries.length / pageTarget.entries, bytes / pageTarget.bytes));
  const slots = 2 ** Math.ceil(Math.log2(count));
  const buckets = Array.from({ length: count }, (): RecordEntry[] => []);
  for (const entry of entries) {
    const slot = hashOf(hashKeyOf(entry)) % slots;
    buckets[slot < count ? slot : slot - slots / 2]?.push(entry);
  }
  return buckets;
}

function hashKeyOf({ kind, id, names }: RecordEntry): string {
  return kind === "name" ? `${id} ${names[0]?.name}` : id;
}

function compareTexts(a: RecordEntry, b: RecordEntry): number {
  return entryJson(a) < entryJson(b) ? -1 : 1;
}
