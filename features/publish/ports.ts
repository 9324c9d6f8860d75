/** Published ports as users write them, and the approvals that let a host publish them. Pure. */
import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import { type Parsed, wholeNumber } from "../../api/schema.ts";
import { parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { isIp } from "../../base/ip.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { SharedValue } from "../shared-value.ts";

export const protocolNumbers = { tcp: 6, udp: 17 } as const;
/** A routing rule cannot name port 65535. */
const portMax = 65_534;

/** Both ends belong to the range. */
export type Ports = Parsed<typeof PortsSchema>;

/** Ports of the containers with one name. */
export type Service = Pick<Publication, "network" | "name" | "ports">;

/** `host` may publish the service with its clients' addresses. */
export type Approval = Service & { readonly host: PeerKey };

export type Publication = Readonly<v.InferOutput<typeof PublicationSchema>>;

export const isIpv4 = (text: string) => parseIpv4(text) !== undefined;

const PortsSchema = v.object({
  protocol: v.picklist(["tcp", "udp"]),
  first: wholeNumber(1, portMax),
  last: wholeNumber(1, portMax),
});
export const PublicationSchema = v.object({
  network: v.string(),
  /** Without the mesh's domain. */
  name: v.string(),
  hostPorts: PortsSchema,
  ports: PortsSchema,
  masquerade: v.boolean(),
  /** The key of the only host whose containers get the connections. Null: the port follows the name to any host. */
  boundTo: v.nullable(v.custom<PeerKey>((key) => typeof key === "string")),
  /** The address of the container that gets the connections. */
  target: v.optional(v.pipe(v.string(), v.check(isIpv4))),
  /** Its IPv6 address. Absent: the port refuses IPv6 clients. */
  targetIpv6: v.optional(v.pipe(v.string(), v.check(isIp))),
});

/** Only its existence counts, and only admins write it. NAME is as `idOf` returns it. */
export const publishApprovals = new SharedValue({ name: "publish/KEY/NAME", schema: v.object({}) });

export const portsText = ({ protocol, first, last }: Ports) => `${first}${last > first ? `-${last}` : ""}/${protocol}`;
export const idOf = ({ network, name, ports }: Service) => `${network}/${name}/${portsText(ports)}`;
/** `gateway`: the publishing host's address, in the family of the route. */
export const returnRouteId = (gateway: string, ports: Ports) => `${gateway} ${portsText(ports)}`;
/** The ports in a text of `returnRouteId`. */
export const portsOfReturnRoute = (id: string) => readPorts(id.slice(id.indexOf(" ") + 1))?.ports;
export const overlap = (a: Ports, b: Ports) => a.protocol === b.protocol && a.first <= b.last && b.first <= a.last;
/** Whether `part` has the same containers as `whole`, and no other ports. */
export const covers = (whole: Service, part: Service) =>
  idOf({ ...whole, ports: part.ports }) === idOf(part) &&
  whole.ports.protocol === part.ports.protocol &&
  whole.ports.first <= part.ports.first &&
  part.ports.last <= whole.ports.last;

/** The option that names the service's network in a command, with a space before it. Empty for the default network. */
export const networkOption = ({ network }: Service) => (network === defaultNetworkName ? "" : ` --network ${network}`);

/** As `parsePorts` reads it: `25/tcp`, or `2222:22/tcp`. */
export function mappingText({ hostPorts, ports }: Pick<Publication, "hostPorts" | "ports">): string {
  return `${hostPorts.first === ports.first ? "" : `${hostPorts.first}:`}${portsText(ports)}`;
}

/** The command that adds the publication, without the options that choose its host. */
export function addCommand(publication: Publication): string {
  const { name, masquerade } = publication;
  return `weave publish add ${name} ${mappingText(publication)}${networkOption(publication)}${masquerade ? " --masquerade" : ""}`;
}

export function approvalsAmong(values: ReturnType<typeof publishApprovals.on>): readonly Approval[] {
  return values.all().flatMap(([{ host, id }]) => {
    const [network = "", name = "", ...rest] = id.split("/");
    const ports = readPorts(rest.join("/"))?.ports;
    return ports ? { host, network, name, ports } : [];
  });
}

/** The host of each approval on the default network. O(values). */
export function publishersIn(values: SharedValuesView): readonly PeerKey[] {
  return [...values.all()].flatMap(([name, value]) => {
    const key = publishApprovals.keyOf(name);
    return key?.id.startsWith(`${defaultNetworkName}/`) && publishApprovals.read(value) ? key.host : [];
  });
}

/** Undefined: not valid. */
export function readPorts(text: string): Pick<Publication, "hostPorts" | "ports"> | undefined {
  const [, from, to = from, inside, suffix] = /^(\d+)(?:-(\d+)|:(\d+))?(?:\/(tcp|udp))?$/.exec(text) ?? [];
  const [first, last, port] = [Number(from), Number(to), Number(inside ?? from)];
  if (![first, last, port].every((one) => one >= 1 && one <= portMax) || first > last) return undefined;
  const protocol = suffix === "udp" ? "udp" : "tcp";
  return { hostPorts: { protocol, first, last }, ports: { protocol, first: port, last: port + last - first } };
}

/** @throws PUBLISH_INVALID */
export function parsePorts(text: string): Pick<Publication, "hostPorts" | "ports"> {
  const parsed = readPorts(text);
  if (parsed !== undefined) return parsed;
  const reason = `${text} is not a valid port. Use 1 to ${portMax}, as in 25, 2222:22, 53/udp or 27015-27020/udp. A range has the same numbers on the host and in the container`;
  throw apiError("PUBLISH_INVALID", reason, { ports: text });
}
