/** The API's handlers for this host's addresses on the mesh. */

import { changing } from "../../api/changes.ts";
import type { ExposedView, ExposeRequest, ExposureView, HideRequest } from "../../api/containers.ts";
import type { Handlers } from "../../api/routes.ts";
import type { Parsed } from "../../api/schema.ts";
import { formatCidr, formatIpv4 } from "../../base/address.ts";
import type { Containers } from "../containers/containers.ts";
import { checkedName, nameOfHost } from "../containers/dns-name.ts";
import type { HostRecord } from "../containers/host-record.ts";
import { exposedOwner } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import type { Exposure } from "./exposure.ts";

interface HostAccessOperations extends FeatureContext {
  readonly containers: Pick<Containers, "names">;
  readonly exposure: Pick<Exposure, "expose" | "hide" | "declared" | "nodeAddresses">;
  readonly record: Pick<HostRecord, "publish">;
  /** The operations of the DNS feature that the handlers need. */
  readonly dns: {
    /** Returns a warning for each name of this host that the DNS server ignores. */
    warningsOf(owner: string): readonly string[];
    /** Gives addresses a name. @throws NAME_REFUSED */
    addName(owner: string, name: string, addresses: readonly string[]): Promise<unknown>;
  };
}

type HostAccessRoute = `POST /v1/${"expose" | "hide" | "gateway"}`;

export function hostAccessHandlers(operations: HostAccessOperations): Pick<Handlers, HostAccessRoute> {
  const { containers } = operations;
  const exposed = () => [operations.exposure.declared(), containers.names.of(exposedOwner)];
  return {
    "POST /v1/expose": (request, signal) => changing(exposed, () => expose(operations, request, signal)),
    "POST /v1/hide": (request) => changing(exposed, () => hide(operations, request)),
    "POST /v1/gateway": (_request, signal) => gateway(operations, signal),
  };
}

async function expose(
  { exposure, containers: { names }, record, dns, host, self, ipam }: HostAccessOperations,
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
  { exposure, containers }: HostAccessOperations,
  { addresses, network }: Parsed<typeof HideRequest>,
): Promise<ExposedView> {
  const hidden = await exposure.hide(addresses, network);
  const texts = hidden.map(({ address }) => formatIpv4(address));
  if (texts.length > 0) await containers.names.remove(exposedOwner, undefined, texts);
  return { addresses: hidden.map(formatCidr) };
}

async function gateway({ awaitRing, ipam, exposure }: HostAccessOperations, signal: AbortSignal): Promise<ExposedView> {
  await awaitRing(signal);
  if (ipam().mode === "routed") return { addresses: [] };
  return { addresses: await exposure.nodeAddresses() };
}
