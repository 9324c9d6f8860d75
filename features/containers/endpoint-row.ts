/** A row of the endpoint table: one interface of a container, and all that this host knows about the container. */
import * as v from "valibot";
import { labels, type Parsed } from "../../api/schema.ts";
import { formatIpv4 } from "../../base/address.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { type Attachment, isClosed, startsClosed, TrackedAttachmentSchema } from "../../host/containers/attachment.ts";
import { networkStacks } from "../../host/runtimes/runtime-container.ts";
import { parseAllowedAddress } from "../../host/spoofing/allowed-address.ts";
import type { ContainerDescription } from "./descriptions.ts";
import { checkedAddress } from "./dns-name.ts";
import { detailsBytesMax, jsonBytesOf, SharedDetails } from "./shared-labels.ts";

const texts = v.array(v.string());

export type Labelled = Parsed<typeof LabelledSchema>;
const LabelledSchema = v.object({ namespace: v.string(), labels });

/** Facts about the container as a whole. All rows of one container have the same values. */
export type ContainerFacts = Parsed<typeof FactsSchema>;
const FactsSchema = v.object({
  /** The container's name as users know it. */
  name: v.string(),
  /**
   * The container's settings, from its runtime and from `weave attach`. This copy takes precedence over the one in the
   * store, which a restore of a backup may have replaced.
   */
  description: v.optional(v.custom<ContainerDescription>((value) => v.is(v.object({ id: v.string() }), value))),
  /** The namespace and labels by which policies select the container. Undefined if no policy can select it. */
  labelled: v.optional(LabelledSchema),
  /** The container's health check fails, or has not passed yet. */
  isUnhealthy: v.optional(v.boolean()),
  /** The container has received its stop signal, and has not exited yet. Set only for replicas of a service. */
  isStopping: v.optional(v.boolean()),
});

/** A port that the runtime publishes on the host. It mirrors `PublishedPort` of host/runtimes/runtime-container.ts. */
const PublishedPortSchema = v.object({
  protocol: v.picklist(["TCP", "UDP", "SCTP"]),
  /** The host's address on which the port listens. `0.0.0.0` and `::` mean all addresses of that family. */
  hostAddress: v.string(),
  hostPort: v.number(),
  port: v.number(),
});

export type RowName = Parsed<typeof RowNameSchema>;
export const RowNameSchema = v.object({
  /** A fully qualified DNS name, in lower case and without a trailing dot. */
  name: v.string(),
  /**
   * The source of the name. A report from the runtime replaces all names of the source `runtime`, and new settings replace
   * all names of the source `settings`. Users add and remove single names.
   */
  source: v.picklist(["runtime", "settings", "user"]),
  /** The name is not the container's own name, so reverse DNS lookups leave it out. */
  isAlias: v.optional(v.boolean()),
  /** The container is a replica of the service with this name (`weave.service`). */
  isService: v.optional(v.boolean()),
  /** The port numbers for SRV records, keyed by service, such as `_http._tcp`. */
  services: v.optional(v.record(v.string(), v.number())),
  /** The addresses that a user gave for this name. If absent, the name resolves to the addresses of the interface. */
  given: v.optional(v.object({ network: v.number(), addresses: texts })),
});

/**
 * One interface of a container. A row holds the interface's addresses, its phases in the life cycle
 * (life-cycle/steps.ts) and the runtime's identifiers. Beyond these, it holds only what the runtime or the user has
 * said about the container.
 */
export type EndpointRow = Parsed<typeof RowSchema>;
export const RowSchema = v.object({
  ...TrackedAttachmentSchema.entries,
  ...FactsSchema.entries,
  names: v.array(RowNameSchema),
  /** A Kubernetes runtime asked the CNI plugin for this interface. Unlike `pod`, it is also set for static pods. */
  isPod: v.optional(v.boolean()),
  /** Docker created the container on a network of another driver, and it is still on that network. */
  isForeign: v.optional(v.boolean()),
  /** See `InspectedContainer.isThrowAway`. */
  isThrowAway: v.optional(v.boolean()),
  /**
   * The container's networks whose driver is not weave. This field and the next three hold what the runtime last
   * reported.
   */
  ownNetworks: v.optional(v.array(v.object({ name: v.string(), hasEgress: v.boolean() }))),
  /** The container's DNS resolvers; see `PodObject.resolvers`. */
  resolvers: v.optional(texts),
  /**
   * The servers from `--dns` of the container or of dockerd. The router forwards queries to them if it has blocked
   * Docker's resolver in the container.
   */
  dnsServers: v.optional(texts),
  /** The path on the host of the container's resolv.conf. The container can write to that file. */
  resolvConf: v.optional(v.string()),
  published: v.optional(v.array(PublishedPortSchema)),
  /** Only for the containers of Docker and podman, and absent until the router has read the container's settings. */
  networkStack: v.optional(v.picklist(networkStacks)),
  /** The runtime's last report for discovery. It may hold secrets. Read it with `sharedDetailsIn`. */
  shared: v.optional(SharedDetails),
});

export function rowFacts({ name, description, labelled, isUnhealthy, isStopping }: ContainerFacts): ContainerFacts {
  return { name, description, labelled, isUnhealthy, isStopping };
}

/**
 * Returns the container's id as users see it. In Docker's rows that id differs from `containerId`, which weave makes
 * up because Docker asks for an interface before it names the container.
 */
export function visibleContainerId({ description, containerId }: EndpointRow): string {
  return description?.id ?? containerId;
}

/** Whether the container has opted in to discovery, with its own label `weave.share-labels=true`. */
export function sharesLabels({ description }: Pick<EndpointRow, "description">): boolean {
  return description?.fromLabels.sharesLabels === true;
}

/** Returns the details of a running container that shares its labels, unless they are unknown or exceed their limit. */
export function sharedDetailsIn(row: EndpointRow): SharedDetails | undefined {
  const { shared } = row;
  if (!sharesLabels(row) || !row.inside || isClosed(row) || shared?.id !== visibleContainerId(row)) return undefined;
  return jsonBytesOf(shared) <= detailsBytesMax ? shared : undefined;
}

/** Returns the interface's IPv4 and IPv6 addresses, without prefix lengths. */
export function addressesOn({ addresses, ipv6 }: Pick<Attachment, "addresses" | "ipv6">): readonly string[] {
  return [...addresses.map(({ address }) => formatIpv4(address)), ...ipv6.map(checkedAddress)];
}

/**
 * Returns the single addresses that `--allow-address` permits: floating IP addresses, and the link-local addresses of
 * allowed MACs.
 */
export function floatingOn({ allowed = [] }: Pick<Attachment, "allowed">): readonly string[] {
  return allowed
    .flatMap((text) => parseAllowedAddress(text) ?? [])
    .flatMap((entry) => {
      if (entry.kind === "mac") return linkLocalOfMac(entry.mac);
      return entry.from === entry.to ? entry.from : [];
    });
}

/**
 * Whether the container is a replica behind a service address, or behind a proxy that uses discovery. Both must stop
 * sending it connections when it is unhealthy or has received its stop signal.
 */
export function isReplica(row: Pick<EndpointRow, "names" | "description">): boolean {
  return row.names.some(({ isService }) => isService) || sharesLabels(row);
}

/** Replaces the names of one source. */
export function withNames(
  { names }: Pick<EndpointRow, "names">,
  source: RowName["source"],
  replacement: readonly RowName[],
): readonly RowName[] {
  // Sort by source, so that the same names always give the same row.
  const all = [...names.filter((name) => name.source !== source), ...replacement];
  return all.toSorted((a, b) => {
    if (a.source === b.source) return 0;
    return a.source < b.source ? -1 : 1;
  });
}

/** False while an attach has not made the row's veth pair yet. */
export function hasVeth(row: EndpointRow): boolean {
  return row.phase !== "allocated" && (row.phase !== "enforced" || startsClosed(row));
}

/**
 * Returns a deep copy of the row as it would be read from its file after a restart, that is, without undefined fields.
 */
export function asStored(row: EndpointRow): EndpointRow {
  return JSON.parse(JSON.stringify(row)) as EndpointRow;
}
