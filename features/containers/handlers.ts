/** The API's handlers for containers, for this host's addresses on the mesh, and for addresses without an interface. */

import type {
  AddressesView,
  AllocateRequest,
  AttachedView,
  AttachRequest,
  ExposedView,
  ExposeRequest,
  ExposureView,
  HideRequest,
  OwnerRequest,
} from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import type { Handlers } from "../../api/routes.ts";
import type { Parsed } from "../../api/schema.ts";
import { formatCidr, formatIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { event } from "../../base/machine.ts";
import { parseAllowedAddress } from "../../host/allowed-address.ts";
import { hostItself } from "../dns/handlers.ts";
import type { HostNames } from "../dns/host-names.ts";
import type { FeatureContext } from "../feature.ts";
import type { Containers } from "./attach.ts";
import type { Exposure } from "./exposure.ts";
import type { Overlay } from "./overlay.ts";
import { addressOwner } from "./owners.ts";

interface ContainersOperations extends FeatureContext {
  readonly containers: Pick<Containers, "attach" | "detach" | "list">;
  readonly exposure: Pick<Exposure, "expose" | "hide" | "addresses">;
  readonly names: HostNames;
  readonly overlay: Pick<Overlay, "isRouted" | "subnet" | "gateway">;
}

type ContainersRoute = Extract<
  keyof Handlers,
  `${string} /v1/${"containers" | "addresses" | "expose" | "hide" | "gateway"}${string}`
>;

export function containersHandlers(operations: ContainersOperations): Pick<Handlers, ContainersRoute> {
  const { containers, request: ask } = operations;
  return {
    "GET /v1/containers": () => containers.list(),
    "POST /v1/containers": (request, signal) => attach(operations, request, signal),
    "DELETE /v1/containers/{container}": (request) =>
      containers.detach(request.container, request.interface, request.network),
    "POST /v1/expose": (request, signal) => expose(operations, request, signal),
    "POST /v1/hide": (request) => hide(operations, request),
    "POST /v1/gateway": (_request, signal) => gateway(operations, signal),
    "GET /v1/addresses/{container}/{interface}": (owner) => lookup(operations, owner),
    "PUT /v1/addresses/{container}/{interface}": (request, signal) => allocate(operations, request, signal),
    "DELETE /v1/addresses/{container}/{interface}": async ({ address, ...owner }) => {
      await ask({ kind: "release", owner: addressOwner(owner.container, owner.interface), address });
      return { done: true };
    },
  };
}

function attach(
  { names, containers }: ContainersOperations,
  request: Parsed<typeof AttachRequest>,
  signal: AbortSignal,
): Promise<AttachedView> {
  // Check everything before the first change, so that an error needs no undo.
  for (const name of request.names ?? []) names.whole(name);
  const wrong = request.allowedAddresses?.find((text) => parseAllowedAddress(text) === undefined);
  if (wrong === undefined) return containers.attach(request, signal);
  throw apiError(
    "API_REQUEST_INVALID",
    `allowedAddresses must be addresses, networks without host bits, or MAC addresses, not ${JSON.stringify(wrong)}`,
    { field: "allowedAddresses" },
  );
}

/** The name after which `weave expose` named the host. */
const nameKey = "expose/name";
const firstLabel = (name = "") => name.split(".")[0] ?? "";

/** Renames an exposed host whose name has changed. After a failure the next launch tries again. */
export async function reconcileName(context: FeatureContext, names: HostNames, current: string): Promise<void> {
  const [former, name] = [new TextDecoder().decode(context.store.get(nameKey)), firstLabel(current)];
  if (former === "" || former === name) return;
  try {
    await names.renameHost(hostItself, former, name);
    context.store.write([{ key: nameKey, value: utf8Encode(name) }]);
  } catch (error) {
    context.event(event("warn", "host-not-renamed", { reason: (error as Error).message }));
  }
}

async function expose(
  { exposure, names, host, self, store }: ContainersOperations,
  request: Parsed<typeof ExposeRequest>,
  signal: AbortSignal,
): Promise<ExposureView> {
  const given = request.name === undefined ? undefined : names.whole(request.name);
  const { addresses, from } = await exposure.expose(request, signal);
  const hostName = firstLabel(host(self)?.name);
  if (given === undefined) store.write([{ key: nameKey, value: utf8Encode(hostName) }]);
  const name = await names.publishHost(
    hostItself,
    addresses.map(({ address }) => formatIpv4(address)),
    given,
    hostName,
  );
  return { addresses: addresses.map(formatCidr), from, name: name ?? null };
}

async function hide(
  { exposure, names }: ContainersOperations,
  { addresses, network }: Parsed<typeof HideRequest>,
): Promise<ExposedView> {
  const hidden = await exposure.hide(addresses, network);
  const texts = hidden.map(({ address }) => formatIpv4(address));
  if (texts.length > 0) await names.remove(({ owner }) => owner === hostItself, texts);
  return { addresses: hidden.map(formatCidr) };
}

async function gateway(
  { awaitRing, overlay, exposure }: ContainersOperations,
  signal: AbortSignal,
): Promise<ExposedView> {
  await awaitRing(signal);
  if (overlay.isRouted()) return { addresses: [] };
  await overlay.gateway({ kind: "subnet", subnet: overlay.subnet() }, false);
  return { addresses: await exposure.addresses() };
}

async function allocate(
  operations: ContainersOperations,
  { address, subnet, ...of }: Parsed<typeof AllocateRequest>,
  signal: AbortSignal,
): Promise<AddressesView> {
  const owner = addressOwner(of.container, of.interface);
  if (address !== undefined && subnet !== undefined)
    throw apiError("API_REQUEST_INVALID", "address and subnet exclude each other", { field: "address" });
  if (address !== undefined) await operations.request({ kind: "claim", owner, address }, undefined, signal);
  else await operations.request({ kind: "allocate", owner, subnet }, undefined, signal);
  return lookup(operations, of);
}

async function lookup({ request }: ContainersOperations, of: Parsed<typeof OwnerRequest>): Promise<AddressesView> {
  const { addresses } = await request({ kind: "lookup", owner: addressOwner(of.container, of.interface) });
  return { ...of, addresses: addresses.map(formatCidr) };
}
