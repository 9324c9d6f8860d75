/** The API's handlers for DNS names. */

import { changing } from "../../api/changes.ts";
import { apiError } from "../../api/error.ts";
import type { NameRequest, RegisteredName, RemoveNamesRequest } from "../../api/names.ts";
import type { AnswerOf, Handlers } from "../../api/routes.ts";
import type { Parsed } from "../../api/schema.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { ContainerNames } from "../containers/container-names.ts";
import { checkedAddress, checkedName, checkedService, outsideName } from "../containers/dns-name.ts";
import { addressesOn, type RowName } from "../containers/endpoint-row.ts";
import { exposedOwner, externOwner, hostsPrefix } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import type { MeshNames } from "./mesh-names.ts";
import type { DnsPlatform } from "./platform.ts";

export interface NamesParts extends Pick<FeatureContext, "peerKeyOf"> {
  readonly names: MeshNames;
  readonly own: ContainerNames;
  readonly platform: Pick<DnsPlatform, "resolveContainer">;
}

type NamesRoute = Extract<keyof Handlers, `${string} /v1/names${string}`>;

export function namesHandlers(parts: NamesParts): Pick<Handlers, NamesRoute> {
  const { names, own, peerKeyOf } = parts;
  const approvable = (text: string) => outsideName(text, own.domain) ?? checkedName(text, own.domain);
  return {
    "GET /v1/names": () => names.status(),
    "POST /v1/names": (request) => add(parts, request),
    "POST /v1/names/lookup": ({ name, networks, from }) => ({ addresses: names.lookUp(name, networks, from) }),
    "DELETE /v1/names": (request) => remove(parts, request),
    "PUT /v1/names/approvals": ({ name, host }) =>
      names.approve(peerKeyOf(host), approvable(name)).then((changed) => ({ changed })),
    "DELETE /v1/names/approvals": ({ name, host }) =>
      names.revoke(peerKeyOf(host), approvable(name)).then((changed) => ({ changed })),
  };
}

/**
 * Registers a user's DNS name for `addresses`, or for the container's own addresses if the list is empty. Clients on
 * each network resolve the name to those addresses that are on their network.
 * @throws NAME_REFUSED, and the errors of `ContainerNames.add`
 */
export async function addName(
  { names, own }: Pick<NamesParts, "names" | "own">,
  owner: string,
  { name, services }: Pick<RowName, "name" | "services">,
  addresses: readonly string[],
): Promise<RegisteredName> {
  const rows = own.rowsOf(owner);
  const refusal = names.refusalOf(name, addresses.length > 0 ? addresses : rows.flatMap(addressesOn));
  if (refusal !== undefined) throw refusal;
  const byNetwork = Map.groupBy(addresses, (address) => names.networkAt(address));
  const given = Array.from(byNetwork, ([network, onIt]) => ({ network, addresses: onIt }));
  for (const onNetwork of given.length > 0 ? given : [undefined])
    await own.add(owner, { name, services, source: "user", given: onNetwork });
  await names.approveOwn(name, addresses);
  const all = own.of(owner).filter((registered) => registered.name === name);
  return names.viewOf({
    owner,
    name,
    network: given[0]?.network ?? rows[0]?.network ?? defaultNetwork,
    addresses: [...new Set(all.flatMap((registered) => registered.given?.addresses ?? rows.flatMap(addressesOn)))],
    services: Object.fromEntries(all.flatMap((registered) => Object.entries(registered.services ?? {}))),
  });
}

async function add(parts: NamesParts, request: Parsed<typeof NameRequest>): Promise<AnswerOf<"POST /v1/names">> {
  const owner = await ownerOf(parts.platform, request.container);
  const addresses = request.addresses.map(checkedAddress);
  const name = checkedName(request.name ?? owner.name ?? "", parts.own.domain);
  const services = Object.fromEntries(
    Object.entries(request.services).map(([service, port]) => checkedService(service, port)),
  );
  if (addresses.length === 0 && owner.id.startsWith(hostsPrefix)) throw missing("addresses", "container or addresses");
  const added = await changing(
    () => parts.own.of(owner.id),
    () => addName(parts, owner.id, { name, services }, addresses),
  );
  const warnings = [...parts.names.warningsOf(owner.id, name), ...parts.names.takeoversOf(owner.id, name)];
  return { ...added, warnings };
}

async function remove(
  { names, own, platform }: NamesParts,
  { container, name, addresses: given }: Parsed<typeof RemoveNamesRequest>,
): Promise<{ readonly changed: boolean }> {
  const addresses = given.map(checkedAddress);
  if (container === undefined && name === undefined && addresses.length === 0)
    throw missing("name", "container, name or addresses");
  const whole = name && checkedName(name, own.domain);
  const containers = container === undefined && whole ? own.containersGiven(whole) : [];
  const owners = [(await ownerOf(platform, container)).id, ...containers];
  // A container keeps the names from its runtime and its labels, unless the request names the container.
  const source = container === undefined ? "user" : undefined;
  let changed = false;
  for (const id of owners) {
    const before = new Set(own.of(id).map((removed) => removed.name));
    if ((await own.remove(id, whole, addresses, source)) === 0) continue;
    changed = true;
    for (const former of before) await names.revokeOwn(former);
  }
  return { changed };
}

async function ownerOf(
  platform: NamesParts["platform"],
  container = externOwner,
): Promise<{ readonly id: string; readonly name?: string }> {
  return container === externOwner || container === exposedOwner
    ? { id: container }
    : platform.resolveContainer(container);
}

function missing(field: string, wanted: string): Error {
  return apiError("API_REQUEST_INVALID", `${wanted} must be specified`, { field });
}
