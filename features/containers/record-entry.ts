/**
 * The entries of a host's record: what the host tells all others about its containers and itself. The record is a list of pages, so
 * that a change among thousands of entries sends a few dozen of them again. Pure.
 */

import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import type { Labels } from "../../api/policy-types.ts";
import { type Parsed, wholeNumber } from "../../api/schema.ts";
import { hashOf, utf8Encode } from "../../base/bytes.ts";
import { shown } from "../../base/fields.ts";
import { parseIp } from "../../base/ip.ts";
import { mapOf } from "../../base/json-schema.ts";
import { isLabelKey, isLabelValue, isNamespace } from "../../base/labels.ts";
import { getOrCreate } from "../../base/maps.ts";
import { isPrintable, printable } from "../../base/printable.ts";
import { unicastMac } from "../../host/allowed-address.ts";
import { containerIdPattern, isClosed } from "../../host/attachment.ts";
import { SharedValue, validItems } from "../shared-value.ts";
import { isService, nameOf } from "./dns-name.ts";
import { addressesOn, type EndpointRow, floatingOn, idOf, type Labelled, type RowName } from "./endpoint-row.ts";

export interface RecordEntry extends Parsed<typeof Entry> {
  /** The container's labels are not known yet. Other hosts would take it for one without labels, so they do not get the entry. */
  readonly isWithheld?: boolean | undefined;
}

/** The fields of a row's entry that features supply (`HostRecord.annotate`). */
export type Annotations = Partial<Pick<RecordEntry, "asPod" | "returnRoutes" | "closedPorts">>;

/** docs/reference/limits.md lists these limits for users. */
const nameBytesMax = 253;
export const addressesMax = 256;
export const servicesMax = 64;
/** For each other list of an entry. An alias with a dot gives two names, and a published port has a return route in each IP family. */
export const itemsMax = 2_048;
/** For a page, and so for an entry. A shared value may have 128 KiB. */
const bytesMax = 120 * 1_024;
const entriesOfPageMax = 1_024;
/** For the entries, addresses and MACs of one host together. Readers check all of them after each change of the ring's owners. */
export const itemsOfHostMax = 32_768;
/** A page has about as many entries or bytes. An entry with more bytes has a page to itself. */
const pageTarget = { entries: 16, bytes: 16_384 };
/** The numbers of the pages with a single entry. They are reused, because a withdrawn page still counts against the host's records. */
const singlePages = { first: 1_000_000, count: 512 };

/** The message for a list or a map that exceeds its limit. It follows the container's name. */
function tooMany(what: string, remedy: string) {
  return ({ received, requirement }: { readonly received: string; readonly requirement: number }) =>
    `has ${received} ${what}, and the limit is ${requirement}. ${remedy}`;
}

type ListSchema = <Item>(
  item: v.GenericSchema<unknown, Item>,
  message: ReturnType<typeof tooMany>,
) => v.GenericSchema<unknown, readonly Item[]>;

const textThat = (isValid: (text: string) => boolean) => v.pipe(v.string(), v.check(isValid));
const Name = v.object({
  name: textThat((name) => nameOf(name) === name),
  isAlias: v.optional(v.boolean()),
  services: v.optional(
    v.pipe(
      v.record(textThat(isService), wholeNumber(1, 65_535)),
      v.maxEntries(servicesMax, tooMany("services under one DNS name", "Remove some")),
    ),
  ),
});
const LabelsSchema: v.GenericSchema<unknown, Labels> = v.pipe(
  mapOf(textThat(isLabelKey), textThat(isLabelValue)),
  v.maxEntries(itemsMax, tooMany("labels", "Remove some")),
);
const Address = textThat((text) => parseIp(text) === text);
const PrintableName = textThat((name) => isPrintable(name, nameBytesMax));
const LabelledSchema = v.object({ namespace: textThat(isNamespace), labels: LabelsSchema });
const Port = v.object({
  name: PrintableName,
  protocol: v.picklist(["TCP", "UDP", "SCTP"]),
  port: wholeNumber(1, 65_535),
});
const fewerAllowed = "Give --allow-address fewer values";
const entrySchema = (listOf: ListSchema) =>
  v.object({
    /**
     * `container`: one interface of a container. `host`: addresses of the host itself. `name`: a name for addresses that a user gave; it
     * does not say whose they are. `stopped`: the names of a container that does not run, without addresses.
     */
    kind: v.picklist(["container", "host", "name", "stopped"]),
    /** The container's id; `weave:expose` for the host itself, and `weave:extern` for anything else. */
    id: v.pipe(v.string(), v.regex(containerIdPattern)),
    /** The container's name, as users know it. */
    name: v.optional(PrintableName),
    /** The network's number. Only containers on this network find the names. */
    network: wholeNumber(0, 0xffff),
    /** As `Attachment.priority`. */
    priority: v.optional(v.number()),
    /** IPv4 and IPv6, without prefix lengths. */
    addresses: v.pipe(
      v.array(Address),
      v.maxLength(addressesMax, tooMany("addresses on one interface or DNS name", "Remove some")),
    ),
    /** The MACs that the container may send from, except the one that follows from its address. LAN ports refuse them. */
    macs: v.optional(listOf(v.pipe(v.string(), v.regex(unicastMac)), tooMany("MAC addresses", fewerAllowed))),
    names: listOf(Name, tooMany("DNS names on one network", "Remove aliases, or use a wildcard name such as *.apps")),
    labelled: v.optional(LabelledSchema),
    /** As `EndpointRow.isPod`. It is the host's own claim, and makes nothing a member of a cluster. */
    isPod: v.optional(v.boolean()),
    /** In place of `labelled`, from the node of a cluster. */
    asPod: v.optional(
      v.object({
        ...LabelledSchema.entries,
        namespaceLabels: LabelsSchema,
        ports: listOf(Port, tooMany("named ports", "Name fewer ports")),
      }),
    ),
    isUnhealthy: v.optional(v.boolean()),
    /** The ports that it answers through a publishing host, as `returnRouteId` of features/publish names them. */
    returnRoutes: v.optional(
      listOf(PrintableName, tooMany("return routes for published ports", "Publish ranges in place of single ports")),
    ),
    /** Its published ports at which no program listens, such as `80/tcp`. They are only shown. */
    closedPorts: v.optional(listOf(PrintableName, tooMany("closed ports that are published", "Publish fewer ports"))),
    /** This and the next two let other hosts explain a container's policies. No rule of theirs depends on them. */
    floating: v.optional(listOf(Address, tooMany("floating addresses", fewerAllowed))),
    ownNetworks: v.optional(
      listOf(v.object({ name: PrintableName, hasEgress: v.boolean() }), tooMany("other networks", "Disconnect some")),
    ),
    resolvers: v.optional(listOf(Address, tooMany("DNS servers", "Give --dns fewer values"))),
    /** Containers may connect to the host. Readers then give the addresses the host's signed name. */
    isExposed: v.optional(v.boolean()),
    /** The host has these addresses as the gateway of its containers of CNI or podman. */
    isGateway: v.optional(v.boolean()),
  });

/** For readers, which leave out the invalid and surplus items of a list: an invalid name must not cost a container its labels. */
const Entry = entrySchema((item) => validItems(item, itemsMax));
/** For the author. It accepts only the entries of which readers leave out nothing. */
const WholeEntry = entrySchema((item, message) => v.pipe(v.array(item), v.maxLength(itemsMax, message)));

export const recordPages = new SharedValue({
  name: "KEY/endpoints/NUMBER",
  schema: validItems<RecordEntry>(Entry, entriesOfPageMax),
  toJson: (page) => (page.length === 0 ? undefined : page),
  isWithin: (page, networks) => page.every(({ network }) => networks.some(({ number }) => number === network)),
});

/** A container's name for lists and messages. Its DNS names do not depend on it. */
export function displayName(name: string): string {
  return printable(name, nameBytesMax);
}

/** Refuses an entry that other hosts would ignore in whole or in part. @throws POLICY_INVALID, RECORD_ENTRY_REFUSED */
export function assertPublishable(entry: RecordEntry): void {
  const refusal = refusalOf(entry);
  if (refusal !== undefined) throw refusal;
}

/** The error of `assertPublishable`. O(size of the entry). */
export function refusalOf(entry: RecordEntry): Error | undefined {
  const name = displayName(entry.name ?? entry.names[0]?.name ?? entry.id);
  const wrongLabel = entry.labelled && labelProblemOf(entry.labelled);
  if (wrongLabel !== undefined) return apiError("POLICY_INVALID", `labels of ${name}: ${wrongLabel}`, { object: name });
  const problem = schemaProblemOf(entry) ?? sizeProblemOf(entry);
  return problem === undefined ? undefined : apiError("RECORD_ENTRY_REFUSED", `${name} ${problem}`, { object: name });
}

/** The schema refuses the same labels, but cannot explain their syntax. */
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
  return `has the value ${shown(issue.input)} in its ${String(issue.path?.[0].key)}, which other hosts do not accept. Change or remove the value`;
}

function sizeProblemOf(entry: RecordEntry): string | undefined {
  if (bytesOf(entry) <= bytesMax) return undefined;
  return `has ${Math.ceil(bytesOf(entry) / 1_024)} KiB of DNS names, labels and published ports, and the limit is ${bytesMax / 1_024} KiB. Remove some`;
}

/**
 * As much of an entry as a page has room for. The labels go last, because other hosts' policies depend on them.
 * `refusalOf` reports each entry that this function changes.
 */
export function fittingPartOf(entry: RecordEntry): RecordEntry | undefined {
  if (bytesOf(entry) <= bytesMax) return entry;
  const withoutRoutes = { ...entry, returnRoutes: undefined, closedPorts: undefined };
  return [withoutRoutes, { ...withoutRoutes, names: [] }].find((part) => bytesOf(part) <= bytesMax);
}

/** How much an entry counts against `itemsOfHostMax`. The DNS server indexes each pair of a name and an address. */
export function itemsOf({ addresses, names, macs = [] }: RecordEntry): number {
  return 1 + addresses.length + macs.length + Math.floor((names.length * addresses.length) / 16);
}

/** `isDerived`: whether a MAC follows from an address. */
export function entriesOf(
  row: EndpointRow,
  isDerived = (_mac: string) => false,
  annotations: Annotations = {},
): readonly RecordEntry[] {
  const { name, network, priority, labelled, isPod } = row;
  const id = idOf(row);
  // A new replica must get no clients while its port is closed.
  const isUnhealthy = row.isUnhealthy || (row.inside && isClosed(row)) || undefined;
  // The container has not started yet, or has stopped while no router ran.
  const names = row.inside ? row.names : [];
  const own = Map.groupBy(
    names.filter(({ given }) => given === undefined),
    (one) => one.name,
  );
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
      names: Array.from(own.values(), merged),
      labelled,
      isPod,
      asPod: annotations.asPod,
      isUnhealthy,
      isWithheld,
      returnRoutes: annotations.returnRoutes,
      closedPorts: annotations.closedPorts,
      ...(labelled && policyFactsOf(row)),
    },
    ...names.flatMap((one) => entryOfGiven(id, one) ?? []).map((entry) => ({ ...entry, isUnhealthy })),
  ];
}

function policyFactsOf(row: EndpointRow): Pick<RecordEntry, "floating" | "ownNetworks" | "resolvers"> {
  const some = <T>(items: readonly T[] = []) => (items.length === 0 ? undefined : items);
  const leavesByWeave = row.egressInterface !== undefined || row.routes !== undefined;
  const ownNetworks = row.ownNetworks?.map(({ name, hasEgress }) => ({ name, hasEgress: hasEgress && !leavesByWeave }));
  return { floating: some(floatingOn(row)), ownNetworks: some(ownNetworks), resolvers: some(row.resolvers) };
}

/** Undefined for a name that has the addresses of its interface. */
export function entryOfGiven(id: string, name: RowName): RecordEntry | undefined {
  return name.given && { kind: "name", id, ...name.given, names: [merged([name])] };
}

/** Several sources may give a container the same name. */
function merged(same: readonly RowName[]): RecordEntry["names"][number] {
  const services = Object.fromEntries(same.flatMap((one) => Object.entries(one.services ?? {})));
  return {
    name: (same[0] as RowName).name,
    ...(same.every(({ isAlias }) => isAlias) && { isAlias: true }),
    ...(Object.keys(services).length > 0 && { services }),
  };
}

const texts = new WeakMap<RecordEntry, string>();

/** The entry as JSON. Entries with the same text are the same. */
export function textOf(entry: RecordEntry): string {
  return getOrCreate(texts, entry, () => JSON.stringify(entry));
}

const sizes = new WeakMap<RecordEntry, number>();

function bytesOf(entry: RecordEntry): number {
  return getOrCreate(sizes, entry, () => utf8Encode(textOf(entry)).length);
}

/** The pages by their numbers. The result does not depend on the order of the entries, so a restart changes no page. */
export function pagesOf(entries: readonly RecordEntry[]): ReadonlyMap<number, readonly RecordEntry[]> {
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

/** Divides entries by linear hashing (Litwin, 1980): one more bucket takes its entries from one other bucket. */
function bucketsOf(entries: readonly RecordEntry[]): readonly (readonly RecordEntry[])[] {
  const bytes = entries.reduce((sum, entry) => sum + bytesOf(entry), 0);
  const count = Math.ceil(Math.max(entries.length / pageTarget.entries, bytes / pageTarget.bytes));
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
  return textOf(a) < textOf(b) ? -1 : 1;
}
