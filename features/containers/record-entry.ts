/**
 * The entries of a host's record: what the host tells all others about its containers and itself. The record is a list of pages, so
 * that a change among thousands of entries sends a few dozen of them again. Pure.
 */

import * as v from "valibot";
import type { Labels } from "../../api/policy-types.ts";
import { type Parsed, wholeNumber } from "../../api/schema.ts";
import { hashOf } from "../../base/bytes.ts";
import { parseIp } from "../../base/ip.ts";
import { mapOf } from "../../base/json-schema.ts";
import { isLabelKey, isLabelValue, isNamespace } from "../../base/labels.ts";
import { getOrCreate } from "../../base/maps.ts";
import { isPrintable } from "../../base/printable.ts";
import { unicastMac } from "../../host/allowed-address.ts";
import { containerIdPattern } from "../../host/attachment.ts";
import { SharedValue, validItems } from "../shared-value.ts";
import { isService, nameOf } from "./dns-name.ts";
import { addressesOn, type EndpointRow, floatingOn, idOf, type RowName } from "./endpoint-row.ts";

export interface RecordEntry extends Parsed<typeof Entry> {
  /** The container's labels are not known yet. Other hosts would take it for one without labels, so they do not get the entry. */
  readonly isWithheld?: boolean | undefined;
}

export const nameBytesMax = 253;
export const addressesMax = 256;
export const servicesMax = 64;
const macsMax = 256;
const returnRoutesMax = 256;
/** A page has about as many entries or bytes, and an entry never has more bytes. A shared value may have 128 KiB. */
const pageTarget = { entries: 16, bytes: 16_384 };
export const entryBytesMax = pageTarget.bytes;
const itemsMax = 1_024;

const textThat = (isValid: (text: string) => boolean) => v.pipe(v.string(), v.check(isValid));
const Name = v.object({
  name: textThat((name) => nameOf(name) === name),
  isAlias: v.optional(v.boolean()),
  services: v.optional(v.pipe(v.record(textThat(isService), wholeNumber(1, 65_535)), v.maxEntries(servicesMax))),
});
const LabelsSchema: v.GenericSchema<unknown, Labels> = v.pipe(
  mapOf(textThat(isLabelKey), textThat(isLabelValue)),
  v.maxEntries(itemsMax),
);
const Address = textThat((text) => parseIp(text) === text);
const PrintableName = textThat((name) => isPrintable(name, nameBytesMax));
const LabelledSchema = v.object({ namespace: textThat(isNamespace), labels: LabelsSchema });
const Port = v.object({
  name: PrintableName,
  protocol: v.picklist(["TCP", "UDP", "SCTP"]),
  port: wholeNumber(1, 65_535),
});
const Entry = v.object({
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
  addresses: v.pipe(v.array(Address), v.maxLength(addressesMax)),
  /** The MACs that the container may send from, except the one that follows from its address. LAN ports refuse them. */
  macs: v.optional(v.pipe(v.array(v.pipe(v.string(), v.regex(unicastMac))), v.maxLength(macsMax))),
  // An invalid name must not cost a container its labels.
  names: validItems(Name, itemsMax),
  labelled: v.optional(LabelledSchema),
  /** In place of `labelled`, from the node of a cluster. */
  asPod: v.optional(
    v.object({ ...LabelledSchema.entries, namespaceLabels: LabelsSchema, ports: validItems(Port, itemsMax) }),
  ),
  isUnhealthy: v.optional(v.boolean()),
  /** The ports that it answers through a publishing host, as `returnRouteId` of features/publish names them. */
  returnRoutes: v.optional(validItems(PrintableName, returnRoutesMax)),
  /** This and the next two let other hosts explain a container's policies. No rule of theirs depends on them. */
  floating: v.optional(validItems(Address, addressesMax)),
  ownNetworks: v.optional(validItems(v.object({ name: PrintableName, hasEgress: v.boolean() }), addressesMax)),
  resolvers: v.optional(validItems(Address, addressesMax)),
  /** Containers may connect to the host. Readers then give the addresses the host's signed name. */
  isExposed: v.optional(v.boolean()),
  /** The host has these addresses as the gateway of its containers of CNI or podman. */
  isGateway: v.optional(v.boolean()),
});

export const recordPages = new SharedValue({
  name: "KEY/endpoints/NUMBER",
  schema: validItems<RecordEntry>(Entry, itemsMax),
  toJson: (page) => (page.length === 0 ? undefined : page),
  isWithin: (page, networks) => page.every(({ network }) => networks.some(({ number }) => number === network)),
});

/** `isDerived`: whether a MAC follows from an address. */
export function entriesOf(row: EndpointRow, isDerived = (_mac: string) => false): readonly RecordEntry[] {
  const { name, network, priority, labelled, asPod } = row;
  const [id, isUnhealthy] = [idOf(row), row.isUnhealthy || undefined];
  // The container has not started yet, or has stopped while no router ran.
  const names = row.waits ? [] : row.names;
  const own = Map.groupBy(
    names.filter(({ given }) => given === undefined),
    (one) => one.name,
  );
  const addresses = addressesOn(row);
  const macs = [row.mac, ...(row.allowed ?? [])]
    .map((text) => text.toLowerCase())
    .filter((text) => unicastMac.test(text) && !isDerived(text));
  const isWithheld = (row.isPending && row.description === undefined) || undefined;
  return [
    {
      kind: "container",
      id,
      name,
      network,
      priority,
      addresses,
      macs: macs.length === 0 ? undefined : macs.slice(0, macsMax),
      names: Array.from(own.values(), merged),
      labelled,
      asPod,
      isUnhealthy,
      isWithheld,
      returnRoutes: row.returnRoutes?.slice(0, returnRoutesMax),
      ...(labelled && policyFactsOf(row)),
    },
    ...names.flatMap((one) => entryOfGiven(id, one) ?? []).map((entry) => ({ ...entry, isUnhealthy })),
  ];
}

function policyFactsOf(row: EndpointRow): Pick<RecordEntry, "floating" | "ownNetworks" | "resolvers"> {
  const some = <T>(items: readonly T[] = []) => (items.length === 0 ? undefined : items.slice(0, addressesMax));
  const leavesByWeave = row.egressInterface !== undefined || row.usesRoutes === true;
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

/**
 * Divides entries into pages by linear hashing (Litwin, 1980): one more page takes its entries from one other page. The result does not
 * depend on the order of the entries, so a restart changes no page.
 */
export function pagesOf(entries: readonly RecordEntry[]): readonly (readonly RecordEntry[])[] {
  const bytes = entries.reduce((sum, entry) => sum + textOf(entry).length, 0);
  const count = Math.ceil(Math.max(entries.length / pageTarget.entries, bytes / pageTarget.bytes));
  const slots = 2 ** Math.ceil(Math.log2(count));
  const pages = Array.from({ length: count }, (): RecordEntry[] => []);
  for (const entry of entries) {
    const slot = hashOf(entry.kind === "name" ? `${entry.id} ${entry.names[0]?.name}` : entry.id) % slots;
    pages[slot < count ? slot : slot - slots / 2]?.push(entry);
  }
  return pages.map((page) => page.sort((a, b) => (textOf(a) < textOf(b) ? -1 : 1)));
}
