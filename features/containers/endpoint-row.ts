/** A row of the endpoint table: one interface of a container, and all that this host knows about the container. */
import * as v from "valibot";
import { labels, type Parsed } from "../../api/schema.ts";
import { formatIpv4 } from "../../base/address.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { parseAllowedAddress } from "../../host/allowed-address.ts";
import { type Attachment, startsClosed, TrackedAttachmentSchema } from "../../host/attachment.ts";
import type { Description } from "./descriptions.ts";
import { checkedAddress } from "./dns-name.ts";

const texts = v.array(v.string());

export type Labelled = Parsed<typeof LabelledSchema>;
const LabelledSchema = v.object({ namespace: v.string(), labels });

/** The rows of one container agree in these. */
export type ContainerFacts = Parsed<typeof FactsSchema>;
const FactsSchema = v.object({
  /** As users know it. */
  name: v.string(),
  /** Its settings, from its runtime and from `weave attach`. It counts before the stored one, which a restore may have replaced. */
  description: v.optional(v.custom<Description>((value) => v.is(v.object({ id: v.string() }), value))),
  /** Undefined: policies do not select it. */
  labelled: v.optional(LabelledSchema),
  /** Its health check fails, or has not passed yet. */
  isUnhealthy: v.optional(v.boolean()),
});

/** As `PublishedPort` of host/runtime-container.ts. */
const PublishedPortSchema = v.object({
  protocol: v.picklist(["TCP", "UDP", "SCTP"]),
  /** `0.0.0.0` or `::`: all addresses of that family. */
  hostAddress: v.string(),
  hostPort: v.number(),
  port: v.number(),
});

export type RowName = Parsed<typeof RowNameSchema>;
export const RowNameSchema = v.object({
  /** A whole name (dns-name.ts). */
  name: v.string(),
  /** The runtime and the settings each replace their own names. Users add and remove single ones. */
  source: v.picklist(["runtime", "settings", "user"]),
  /** Not the container's own name. Reverse look-ups leave it out. */
  isAlias: v.optional(v.boolean()),
  /** Ports by service: `_http._tcp`. */
  services: v.optional(v.record(v.string(), v.number())),
  /** Addresses that a user gave. Absent: those of the interface. */
  given: v.optional(v.object({ network: v.number(), addresses: texts })),
});

/** Beside its port's addresses, its phases and its runtime's part, a row has only what the runtime or the user has said about the container. */
export type EndpointRow = Parsed<typeof RowSchema>;
export const RowSchema = v.object({
  ...TrackedAttachmentSchema.entries,
  ...FactsSchema.entries,
  names: v.array(RowNameSchema),
  /** A Kubernetes runtime asked the CNI plugin for this interface. Unlike `pod`, it is also set for static pods. */
  isPod: v.optional(v.boolean()),
  /** Docker created the container on a network of another driver, and it is still on that network. */
  isForeign: v.optional(v.boolean()),
  /** This and the next three are as the container's runtime last reported them. */
  ownNetworks: v.optional(v.array(v.object({ name: v.string(), hasEgress: v.boolean() }))),
  /** As `PodObject.resolvers`. */
  resolvers: v.optional(texts),
  /** From `--dns` of the container or of dockerd. The router asks them for a container whose resolver is shut. */
  dnsServers: v.optional(texts),
  published: v.optional(v.array(PublishedPortSchema)),
});

export function factsOf({ name, description, labelled, isUnhealthy }: ContainerFacts): ContainerFacts {
  return { name, description, labelled, isUnhealthy };
}

/** The container's id as users see it. Docker's rows have a made-up `containerId`. */
export function idOf({ description, containerId }: EndpointRow): string {
  return description?.id ?? containerId;
}

/** In both families, without prefix lengths. */
export function addressesOn({ addresses, ipv6 }: Pick<Attachment, "addresses" | "ipv6">): readonly string[] {
  return [...addresses.map(({ address }) => formatIpv4(address)), ...ipv6.map(checkedAddress)];
}

/** The single addresses that `allowed` adds: floating ones, and the link-local ones of further MACs. */
export function floatingOn({ allowed = [] }: Pick<Attachment, "allowed">): readonly string[] {
  return allowed
    .flatMap((text) => parseAllowedAddress(text) ?? [])
    .flatMap((one) => (one.kind === "mac" ? linkLocalOfMac(one.mac) : one.from === one.to ? one.from : []));
}

/** Replaces the names of one source. */
export function withNames(
  { names }: Pick<EndpointRow, "names">,
  source: RowName["source"],
  replacement: readonly RowName[],
): readonly RowName[] {
  // In a fixed order, so that the same names give the same row.
  const all = [...names.filter((name) => name.source !== source), ...replacement];
  return all.toSorted((a, b) => Number(a.source > b.source) - Number(a.source < b.source));
}

/** False while an attach has not made the row's veth pair yet. */
export function hasVeth(row: EndpointRow): boolean {
  return row.phase !== "allocated" && (row.phase !== "enforced" || startsClosed(row));
}

/** As the row will be after a restart: without undefined fields, and independent of its author's objects. */
export function asStored(row: EndpointRow): EndpointRow {
  return JSON.parse(JSON.stringify(row)) as EndpointRow;
}
