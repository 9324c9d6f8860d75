/** Published ports as users write them, and the approvals that let a host publish them. Pure. */
import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import type { Parsed } from "../../api/schema.ts";
import { parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { isIp } from "../../base/ip.ts";
import { wholeNumber } from "../../base/json/schema.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import { defaultNetworkName, numberOf } from "../networks/network.ts";
import { SharedValue, validItems } from "../shared-value.ts";

export const protocolNumbers = { tcp: 6, udp: 17 } as const;
/**
 * The highest port that can be published. A Linux routing rule, which the return route needs, cannot match port 65535.
 */
const portMax = 65_534;

/** A protocol and a range of ports, including both `first` and `last`. */
export type Ports = Parsed<typeof PortsSchema>;

/** A range of ports of all containers that have one name on one network. */
export type PublishedService = Pick<Publication, "network" | "name" | "ports">;

/**
 * An admin's permission for `host` to publish the service without masquerading, so that the container sees the clients'
 * addresses.
 */
export type PublishApproval = PublishedService & { readonly host: PeerKey };

export type Publication = Readonly<v.InferOutput<typeof PublicationSchema>>;

export const isIpv4 = (text: string) => parseIpv4(text) !== undefined;

const PortsSchema = v.object({
  protocol: v.picklist(["tcp", "udp"]),
  first: wholeNumber(1, portMax),
  last: wholeNumber(1, portMax),
});
export const PublicationSchema = v.object({
  network: v.string(),
  /** The container's name, without the mesh's domain. */
  name: v.string(),
  hostPorts: PortsSchema,
  ports: PortsSchema,
  masquerade: v.boolean(),
  /** The key of the only host whose containers get the connections. Null if the port follows the name to any host. */
  boundTo: v.nullable(v.custom<PeerKey>((key) => typeof key === "string")),
  /** The IPv4 address of the container that gets new connections. Absent while no container is ready. */
  target: v.optional(v.pipe(v.string(), v.check(isIpv4))),
  /** The IPv6 address of the same container. Absent if the port refuses IPv6 clients. */
  targetIpv6: v.optional(v.pipe(v.string(), v.check(isIp))),
});

/**
 * Lets the host KEY publish the service NAME, which is formatted by `publishedPortId`. The value has no content: its existence is
 * the approval. Only admins can write it.
 */
export const publishApprovals = new SharedValue({ name: "publish/KEY/NAME", restricts: "ports", schema: v.object({}) });

export const publishedPortsText = ({ protocol, first, last }: Ports) =>
  `${first}${last > first ? `-${last}` : ""}/${protocol}`;
export const publishedPortId = ({ network, name, ports }: PublishedService) =>
  `${network}/${name}/${publishedPortsText(ports)}`;
/** Names a return route in a host's record. `gateway` is the publishing host's address in the route's IP family. */
export const returnRouteId = (gateway: string, ports: Ports) => `${gateway} ${publishedPortsText(ports)}`;
/** Extracts the ports from an id that `returnRouteId` has made. */
export const portsOfReturnRoute = (id: string) => readPorts(id.slice(id.indexOf(" ") + 1))?.ports;
export const portsOverlap = (a: Ports, b: Ports) => a.protocol === b.protocol && a.first <= b.last && b.first <= a.last;
/** Whether both services have the same network and name, and the ports of `part` are within those of `whole`. */
export const coversService = (whole: PublishedService, part: PublishedService) =>
  publishedPortId({ ...whole, ports: part.ports }) === publishedPortId(part) &&
  whole.ports.protocol === part.ports.protocol &&
  whole.ports.first <= part.ports.first &&
  part.ports.last <= whole.ports.last;

/** The option that names the service's network in a command, with a space before it. Empty for the default network. */
export const networkOption = ({ network }: PublishedService) =>
  network === defaultNetworkName ? "" : ` --network ${network}`;

/** Formats a port mapping in the notation that `parsePorts` reads, such as `25/tcp` or `2222:22/tcp`. */
export function mappingText({ hostPorts, ports }: Pick<Publication, "hostPorts" | "ports">): string {
  return `${hostPorts.first === ports.first ? "" : `${hostPorts.first}:`}${publishedPortsText(ports)}`;
}

/** The command that adds the publication, without the options that choose its host. */
export function addCommand(publication: Publication): string {
  const { name, masquerade } = publication;
  return `weave publish add ${name} ${mappingText(publication)}${networkOption(publication)}${masquerade ? " --masquerade" : ""}`;
}

export function approvalsAmong(values: ReturnType<typeof publishApprovals.on>): readonly PublishApproval[] {
  return values.all().flatMap(([{ host, id }]) => {
    const [network = "", name = "", ...rest] = id.split("/");
    const ports = readPorts(rest.join("/"))?.ports;
    return ports ? { host, network, name, ports } : [];
  });
}

/**
 * Returns the hosts that are approved to publish a port, once for each network in which they may. `network` is that
 * network's number. Takes O(shared values).
 */
export function publishersIn(
  values: SharedValuesView,
): readonly { readonly host: PeerKey; readonly network: number }[] {
  const networks = new Map<PeerKey, Set<number>>();
  for (const [name, value] of values.all()) {
    const key = publishApprovals.keyOf(name);
    if (key === undefined || publishApprovals.read(value) === undefined) continue;
    const [network = ""] = key.id.split("/");
    networks.getOrInsertComputed(key.host, () => new Set()).add(numberOf(network));
  }
  return [...networks].flatMap(([host, numbers]) => Array.from(numbers, (network) => ({ host, network })));
}

/**
 * Two fields of `recordPages` (features/containers/record-entry.ts). The router's core cannot import that module,
 * because it depends on modules that do I/O.
 */
export const returnRoutePages = new SharedValue({
  name: "KEY/endpoints/NUMBER",
  schema: validItems(
    v.object({ addresses: v.array(v.string()), returnRoutes: v.optional(v.array(v.string()), []) }),
    Infinity,
  ),
});

/**
 * Returns the published ports of the containers on `host`, or on all hosts. An approval has only a container's name.
 * That container's host resolves it, and lists the result in its record as return routes.
 */
export function publishedPortsIn(values: SharedValuesView, host?: PeerKey) {
  const entries = [...values.all()].flatMap(([name, value]) =>
    name.startsWith(host ?? "") && returnRoutePages.keyOf(name) ? (returnRoutePages.read(value) ?? []) : [],
  );
  return entries.flatMap(({ addresses, returnRoutes }) =>
    returnRoutes.flatMap((id) => {
      const container = parseIpv4(addresses[0] ?? "");
      const publisher = parseIpv4(id.slice(0, id.indexOf(" ")));
      const ports = portsOfReturnRoute(id);
      if (!container || !publisher || !ports) return [];
      return { ...ports, container, publisher };
    }),
  );
}

/** Parses a port mapping such as `25`, `2222:22` or `27015-27020/udp`. Returns undefined if the text is not valid. */
export function readPorts(text: string): Pick<Publication, "hostPorts" | "ports"> | undefined {
  const [, from, to = from, inside, suffix] = /^(\d+)(?:-(\d+)|:(\d+))?(?:\/(tcp|udp))?$/.exec(text) ?? [];
  const first = Number(from);
  const last = Number(to);
  const port = Number(inside ?? from);
  if (![first, last, port].every((number) => number >= 1 && number <= portMax) || first > last) return undefined;
  const protocol = suffix === "udp" ? "udp" : "tcp";
  return { hostPorts: { protocol, first, last }, ports: { protocol, first: port, last: port + last - first } };
}

/** @throws PUBLISH_INVALID */
export function parsePorts(text: string): Pick<Publication, "hostPorts" | "ports"> {
  const parsed = readPorts(text);
  if (parsed !== undefined) return parsed;
  const reason = `${text} is not a valid port. Use ports from 1 to ${portMax}, as in 25, 2222:22, 53/udp or 27015-27020/udp. A range must use the same port numbers on the host and in the container`;
  throw apiError("PUBLISH_INVALID", reason, { ports: text });
}
