/** The addresses and routes of a host and of its containers, from which `routing.ts` finds a packet's way. */
import * as v from "valibot";
import type { Parsed } from "../../api/schema.ts";
import { ipOf, parseIp, parsePrefix } from "../../base/ip.ts";
import { listOf, parsed, textThat, wholeNumber } from "../../base/json/schema.ts";
import { isPrintable } from "../../base/printable.ts";
import type { MeshInterface } from "./mesh.ts";
import { HostFacts, type Snapshot } from "./snapshot.ts";

/** Schemas for the fields of any `HostFacts`. */
export const factFields = {
  address: textThat((text) => parseIp(text) === text, "an IP address"),
  prefix: parsed(parsePrefix, "an IP address with a prefix length"),
  name: textThat((text) => isPrintable(text, 256), "a printable name"),
  text: textThat((text) => isPrintable(text, 2_048), "a printable sentence"),
  network: wholeNumber(0, 0xffff),
  port: wholeNumber(1, 65_535),
  /** The size of a host's response is limited too, so one generous limit serves all lists. */
  list: <const Item extends v.GenericSchema>(item: Item) => listOf(item, 65_536),
};
const { address, prefix, name, network, list } = factFields;

export type ContainerInterface = Parsed<typeof ContainerInterface>;
const ContainerInterface = v.object({
  id: name,
  network,
  /** With their prefix lengths. */
  addresses: list(prefix),
  /** The values of `--allow-address`. */
  allowed: list(name),
  /** The networks that the container routes through its host, for the mesh's announced routes. */
  routes: list(prefix),
  /** The container's addresses on `docker_gwbridge`. */
  egressAddresses: list(address),
  /** The container's addresses on networks of its runtime. The first of each family has the default route. */
  ownAddresses: list(address),
  /** The port is cut off until the container's labels are known. */
  isClosed: v.boolean(),
  /** The networks that the container routes through the host's gateway address, as with podman and CNI. */
  gatewayRoutes: list(prefix),
});

export type InterfaceFacts = Parsed<typeof InterfaceFacts>;
const InterfaceFacts = v.object({
  /** The host's addresses with their prefix lengths, on all interfaces except the loopback. */
  addresses: list(v.object({ interface: name, prefix })),
  /** The main table's routes outside the mesh, best first. Absent until they have been read. */
  routes: v.optional(list(v.object({ interface: name, prefix, source: v.optional(address) }))),
  containers: list(ContainerInterface),
});

export const interfaceFacts = new HostFacts<InterfaceFacts>("interfaces", InterfaceFacts, "members");

/** Returns what its host reports about an interface. Undefined if the facts are missing, or the endpoint is recorded. */
export function interfaceFactsOf(snapshot: Snapshot, endpoint: MeshInterface): ContainerInterface | undefined {
  if (endpoint.isRecorded) return undefined;
  const containers = snapshot.facts(endpoint.host, interfaceFacts)?.containers ?? [];
  // A container can have several interfaces on one network.
  const candidates = containers.filter(({ id, network }) => id === endpoint.id && network === endpoint.network);
  const isHeld = (own: string) => endpoint.addresses.includes(ipOf(own));
  return candidates.find(({ addresses }) => addresses.some(isHeld)) ?? candidates[0];
}
