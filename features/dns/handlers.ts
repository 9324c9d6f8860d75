/** The API's handlers for DNS names. */

import type { ContainerView } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import type { NameRequest, RegisteredName, RemoveNamesRequest } from "../../api/names.ts";
import type { Handlers } from "../../api/routes.ts";
import type { Parsed } from "../../api/schema.ts";
import { listAttached } from "../../host/attachment.ts";
import { resolveContainer } from "../../host/container.ts";
import type { FeatureContext } from "../feature.ts";
import type { HostNames } from "./host-names.ts";
import { lookUp } from "./lookup.ts";
import type { Registration } from "./registration.ts";
import { checkedAddress, checkedService } from "./user-input.ts";

export interface NamesParts extends Pick<FeatureContext, "peerKeyOf"> {
  readonly names: HostNames;
  readonly containers: { list(): Promise<readonly ContainerView[]> };
}

/** The owner of names that belong to no container. */
const extern = "weave:extern";
/** The owner of names for this host's own addresses on the mesh. */
export const hostItself = "weave:expose";

type NamesRoute = Extract<keyof Handlers, `${string} /v1/names${string}`>;

export function namesHandlers(parts: NamesParts): Pick<Handlers, NamesRoute> {
  return {
    "GET /v1/names": () => parts.names.started().then(() => parts.names.status()),
    "POST /v1/names": (request) => add(parts, request),
    "POST /v1/names/lookup": ({ name, networks }) => ({ addresses: lookUp(parts.names.status(), name, networks) }),
    "DELETE /v1/names": (request) => remove(parts, request),
    "PUT /v1/names/approvals": ({ name, host }) =>
      parts.names.approve(parts.peerKeyOf(host), parts.names.approvable(name)).then(() => ({ done: true })),
    "DELETE /v1/names/approvals": ({ name, host }) =>
      parts.names.revoke(parts.peerKeyOf(host), parts.names.approvable(name)).then(() => ({ done: true })),
  };
}

async function add({ names, containers }: NamesParts, request: Parsed<typeof NameRequest>): Promise<RegisteredName> {
  const { container, name, addresses, services } = request;
  const who = await ownerOf(container, containers);
  const given = addresses.map(checkedAddress);
  const common = {
    owner: who.owner,
    name: names.whole(name ?? who.name ?? ""),
    services: Object.fromEntries(Object.entries(services).map(([one, port]) => checkedService(one, port))),
  };
  const all = given.length > 0 ? given : await addressesOf(who.id ?? who.owner, containers);
  const refusal = names.refusalOf({ name: common.name, addresses: all });
  if (refusal !== undefined) throw refusal;
  // Each network finds the addresses that are on it.
  const added: Registration[] = [];
  for (const [network, onIt] of Map.groupBy(all, (address) => names.networkAt(address)))
    added.push(await names.add({ ...common, network, addresses: onIt, ...(given.length > 0 && { manual: true }) }));
  return { ...names.viewOf(added[0] as Registration), addresses: added.flatMap((one) => one.addresses) };
}

async function remove(
  { names, containers }: NamesParts,
  { container, name, addresses: given }: Parsed<typeof RemoveNamesRequest>,
): Promise<{ readonly removed: number }> {
  const addresses = given.map(checkedAddress);
  if (container === undefined && name === undefined && addresses.length === 0)
    throw missing("name", "container, name or addresses");
  const { owner } = await ownerOf(container, containers);
  const whole = name === undefined ? undefined : names.whole(name);
  const isMeant = (one: Registration) => one.owner === owner && (whole === undefined || one.name === whole);
  return { removed: await names.remove(isMeant, addresses) };
}

interface Owner {
  readonly owner: string;
  /** A container's id in its runtime. */
  readonly id?: string;
  readonly name: string | undefined;
}

async function ownerOf(container: string | undefined, containers: NamesParts["containers"]): Promise<Owner> {
  if (container === undefined || container === extern) return { owner: extern, name: undefined };
  if (container === hostItself) return { owner: hostItself, name: undefined };
  const { id, name, runtime } = await resolveContainer(container);
  if (runtime !== "docker") return { owner: id, name };
  // An interface that Docker asked for is recorded under an id that the router made up.
  const mac = (await containers.list()).find((one) => one.id === id)?.mac;
  const recorded = (await listAttached()).find((one) => one.mac === mac);
  return { owner: recorded?.containerId ?? id, id, name };
}

/** On the mesh. @throws CONTAINER_UNKNOWN, API_REQUEST_INVALID */
async function addressesOf(owner: string, containers: NamesParts["containers"]): Promise<readonly string[]> {
  if (owner === extern) throw missing("addresses", "container or addresses");
  const own = (await containers.list()).filter(({ id }) => id === owner);
  const addresses = own.flatMap((one) => [...one.addresses, ...one.ipv6]).map(checkedAddress);
  if (addresses.length > 0) return addresses;
  throw apiError("CONTAINER_UNKNOWN", `${owner} has no address on the mesh; weave attach gives it one`, {
    container: owner,
  });
}

function missing(field: string, wanted: string): Error {
  return apiError("API_REQUEST_INVALID", `${wanted} is missing`, { field });
}
