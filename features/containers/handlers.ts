/** The API's handlers for containers, for this host's addresses on the mesh, and for addresses without an interface. */

import { changing } from "../../api/changes.ts";
import type { AttachRequest, ExposedView, ExposeRequest, ExposureView, HideRequest } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import type { AnswerOf, Handlers } from "../../api/routes.ts";
import type { Parsed } from "../../api/schema.ts";
import { formatCidr, formatIpv4 } from "../../base/address.ts";
import { parseAllowedAddress } from "../../host/spoofing/allowed-address.ts";
import type { FeatureContext } from "../feature.ts";
import type { Containers } from "./containers.ts";
import { checkedName, nameOfHost } from "./dns-name.ts";
import type { Exposure } from "./exposure.ts";
import type { HostRecord } from "./host-record.ts";
import { addressOwner, exposedOwner } from "./owners.ts";

interface ContainersOperations extends FeatureContext {
  readonly containers: Pick<Containers, "attach" | "detach" | "list" | "names">;
  readonly exposure: Pick<Exposure, "expose" | "hide" | "declared" | "nodeAddresses">;
  readonly record: Pick<HostRecord, "publish">;
  /** The operations of the DNS feature that the handlers need. */
  readonly dns: {
    /** Returns a warning for each name of a container or of this host that the DNS server ignores. */
    warningsOf(owner: string): readonly string[];
    /** Gives addresses a name. @throws NAME_REFUSED */
    addName(owner: string, name: string, addresses: readonly string[]): Promise<unknown>;
  };
}

type ContainersRoute = Extract<
  keyof Handlers,
  `${string} /v1/${"containers" | "addresses" | "expose" | "hide" | "gateway"}${string}`
>;

export function containersHandlers(operations: ContainersOperations): Pick<Handlers, ContainersRoute> {
  const { containers, request: ask } = operations;
  const exposed = () => [operations.exposure.declared(), containers.names.of(exposedOwner)];
  return {
    "GET /v1/containers": () => containers.list(),
    "POST /v1/containers": (request, signal) => attach(operations, request, signal),
    "DELETE /v1/containers/{container}": (request) =>
      containers.detach(request.container, request.interface, request.network),
    "POST /v1/expose": (request, signal) => changing(exposed, () => expose(operations, request, signal)),
    "POST /v1/hide": (request) => changing(exposed, () => hide(operations, request)),
    "POST /v1/gateway": (_request, signal) => gateway(operations, signal),
    "PUT /v1/addresses/{container}/{interface}": async (of, signal) => {
      const owner = addressOwner(of.container, of.interface);
      const { addresses } = await ask({ kind: "allocate", owner, subnet: undefined }, undefined, signal);
      return { ...of, addresses: addresses.map(formatCidr) };
    },
    "DELETE /v1/addresses/{container}/{interface}": async ({ address, ...owner }) => {
      await ask({ kind: "release", owner: addressOwner(owner.container, owner.interface), address });
      return { done: true };
    },
  };
}

async function attach(
  { dns, containers }: ContainersOperations,
  request: Parsed<typeof AttachRequest>,
  signal: AbortSignal,
): Promise<AnswerOf<"POST /v1/containers">> {
  const wrong = request.allowedAddresses?.find((text) => parseAllowedAddress(text) === undefined);
  if (wrong !== undefined)
    throw apiError(
      "API_REQUEST_INVALID",
      `allowedAddresses must be addresses, networks without host bits, or MAC addresses, not ${JSON.stringify(wrong)}`,
      { field: "allowedAddresses" },
    );
  const attached = await containers.attach(request, signal);
  return { ...attached, warnings: [...dns.warningsOf(attached.id), ...attached.warnings] };
}

async function expose(
  { exposure, containers: { names }, record, dns, host, self, ipam }: ContainersOperations,
  request: Parsed<typeof ExposeRequest>,
  signal: AbortSignal,
): Promise<ExposureView> {
  const given = request.name === undefined ? undefined : checkedName(request.name, names.domain);
  const { addresses, from } = await exposure.expose(request, signal);
  const texts = addresses.map(({ address }) => formatIpv4(address));
  await (given === undefined ? record.publish(exposedOwner) : dns.addName(exposedOwner, given, texts));
  const earlier = names.of(exposedOwner).find((entry) => entry.given?.addresses.includes(texts[0] ?? ""))?.name;
  // The host's DNS name does not resolve to an address outside the mesh, because most containers cannot reach it.
  const isInMesh = texts.every((text) => ipam().addressOwners?.isOwner(self, text));
  const signed = isInMesh ? nameOfHost(host(self)?.name ?? "", names.domain) : null;
  return {
    addresses: addresses.map(formatCidr),
    from,
    name: given ?? earlier ?? signed,
    warnings: dns.warningsOf(exposedOwner),
  };
}

async function hide(
  { exposure, containers }: ContainersOperations,
  { addresses, network }: Parsed<typeof HideRequest>,
): Promise<ExposedView> {
  const hidden = await exposure.hide(addresses, network);
  const texts = hidden.map(({ address }) => formatIpv4(address));
  if (texts.length > 0) await containers.names.remove(exposedOwner, undefined, texts);
  return { addresses: hidden.map(formatCidr) };
}

async function gateway({ awaitRing, ipam, exposure }: ContainersOperations, signal: AbortSignal): Promise<ExposedView> {
  await awaitRing(signal);
  if (ipam().mode === "routed") return { addresses: [] };
  return { addresses: await exposure.nodeAddresses() };
}
