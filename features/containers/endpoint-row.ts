/** A row of the endpoint table: one interface of a container, and all that this host knows about the container. */
import * as v from "valibot";
import type { Labels, NamedPort, OwnNetwork, Protocol } from "../../api/policy-types.ts";
import { formatIpv4 } from "../../base/address.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { parseAllowedAddress } from "../../host/allowed-address.ts";
import type { Attachment } from "../../host/attachment.ts";
import { AttachmentSchema } from "../../host/endpoint-files.ts";
import type { Description } from "./descriptions.ts";
import { checkedAddress } from "./dns-name.ts";

/** The rows of one container agree in these. */
export interface ContainerFacts {
  /** As users know it. */
  readonly name: string;
  /** Its settings, from its runtime and from `weave attach`. It counts before the stored one, which a restore may have replaced. */
  readonly description?: Description | undefined;
  /** Undefined: policies do not select it. */
  readonly labelled?: Labelled | undefined;
  /** Its health check fails, or has not passed yet. */
  readonly isUnhealthy?: boolean | undefined;
}

export interface Labelled {
  readonly namespace: string;
  readonly labels: Labels;
}

/** A pod as its cluster's API server has it. */
export interface PodFacts extends Labelled {
  readonly namespaceLabels: Labels;
  readonly ports: readonly NamedPort[];
}

export interface EndpointRow extends Attachment, ContainerFacts {
  readonly names: readonly RowName[];
  /** For the policies of hosts outside the pod's cluster. The feature `policy` writes it. */
  readonly asPod?: PodFacts | undefined;
  /** The interface is being made. Such a row is not in the files yet. */
  readonly isNew?: boolean | undefined;
  /** The interface's name in the container, if its runtime has renamed it. */
  readonly nameInside?: string | undefined;
  /** Docker's container sends its multicast through this interface. */
  readonly hasMulticast?: boolean | undefined;
  /** Docker started its container before the DNS server could be in it. A later router cannot find that out. */
  readonly isDnsLate?: boolean | undefined;
  /** The Service ranges that its container sends to the host (offered-routes.ts). */
  readonly offered?: readonly string[] | undefined;
  /** The ways back to publishing hosts that its container has, and a tag of their rules. The feature `publish` writes both. */
  readonly waysBack?: readonly string[] | undefined;
  readonly waysBackTag?: string | undefined;
  /** A sentence about settings that are not in force. */
  readonly trouble?: string | undefined;
  /** This and the next two are as the container's runtime last reported them. */
  readonly ownNetworks?: readonly OwnNetwork[] | undefined;
  /** As `PodObject.resolvers`. */
  readonly resolvers?: readonly string[] | undefined;
  readonly published?: readonly PublishedPort[] | undefined;
}

/** Docker's `-p HOST_ADDRESS:HOST_PORT:PORT`. */
export interface PublishedPort {
  readonly protocol: Protocol;
  /** `0.0.0.0` or `::`: all addresses of that family. */
  readonly hostAddress: string;
  readonly hostPort: number;
  readonly port: number;
}

export interface RowName {
  /** A whole name (dns-name.ts). */
  readonly name: string;
  /** The runtime and the settings each replace their own names. Users add and remove single ones. */
  readonly source: "runtime" | "settings" | "user";
  /** Not the container's own name. Reverse look-ups leave it out. */
  readonly isAlias?: boolean | undefined;
  /** Ports by service: `_http._tcp`. */
  readonly services?: Readonly<Record<string, number>> | undefined;
  /** Addresses that a user gave. Absent: those of the interface. */
  readonly given?: { readonly network: number; readonly addresses: readonly string[] } | undefined;
}

const texts = v.array(v.string());

export const RowNameSchema: v.GenericSchema<unknown, RowName> = v.object({
  name: v.string(),
  source: v.picklist(["runtime", "settings", "user"]),
  isAlias: v.optional(v.boolean()),
  services: v.optional(v.record(v.string(), v.number())),
  given: v.optional(v.object({ network: v.number(), addresses: texts })),
});

export const RowSchema: v.GenericSchema<unknown, EndpointRow> = v.object({
  ...AttachmentSchema.entries,
  name: v.string(),
  description: v.optional(v.custom<Description>((value) => v.is(v.object({ id: v.string() }), value))),
  labelled: v.optional(v.object({ namespace: v.string(), labels: v.record(v.string(), v.string()) })),
  asPod: v.optional(v.custom<PodFacts>((value) => v.is(v.object({ namespace: v.string() }), value))),
  isUnhealthy: v.optional(v.boolean()),
  names: v.array(RowNameSchema),
  nameInside: v.optional(v.string()),
  hasMulticast: v.optional(v.boolean()),
  isDnsLate: v.optional(v.boolean()),
  offered: v.optional(texts),
  waysBack: v.optional(texts),
  waysBackTag: v.optional(v.string()),
  trouble: v.optional(v.string()),
  ownNetworks: v.optional(v.array(v.object({ name: v.string(), isWayOut: v.boolean() }))),
  resolvers: v.optional(texts),
  published: v.optional(
    v.array(
      v.object({
        protocol: v.picklist(["TCP", "UDP", "SCTP"]),
        hostAddress: v.string(),
        hostPort: v.number(),
        port: v.number(),
      }),
    ),
  ),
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
