/** Interprets a request of `weave attach` for a container that may be on the network already. */

import type { AttachRequest } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import { type Attachment, isClosed, sharedContainerId } from "../../host/containers/attachment.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { hostError } from "../../host/error.ts";
import type { Container } from "../../host/runtimes/container.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName, type Network } from "../networks/network.ts";
import type { ContainerKernel } from "./container-kernel.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import { interfaceFor } from "./placement.ts";
import type { ContainerSettings } from "./settings.ts";
import { assertLabelsTakeEffect } from "./weave-labels.ts";

/** Returns the settings that the request changes. @throws API_REQUEST_INVALID if it has one of weave's own labels */
export function changesOf(request: AttachRequest): ContainerSettings {
  const { namespace, labels, names, services, routes, allowedAddresses } = request;
  assertLabelsTakeEffect(labels, "attach");
  return { namespace, labels, names, services, routes, allowed: allowedAddresses };
}

/**
 * Returns the network that the request is about. If the request changes settings and names no network, that is a
 * network that the container is already on: labelling a container of a separate network must not put it on the default
 * network.
 * @throws NETWORK_UNKNOWN, and as `changesOf`
 */
export async function networkMeant(
  kernel: ContainerKernel,
  networks: Networks,
  table: Rows,
  { netns }: Container,
  request: AttachRequest,
): Promise<Network> {
  const isChange = Object.values(changesOf(request)).some((value) => value !== undefined);
  const isOpen =
    isChange && request.network === undefined && request.interface === undefined && !request.addresses?.length;
  const numbers = (isOpen ? await kernel.interfacesIn(netns, table.all()) : []).map(
    ({ attachment }) => attachment.network,
  );
  const present = numbers.includes(defaultNetwork)
    ? undefined
    : numbers.flatMap((number) => networks.find(number) ?? [])[0];
  return present ?? networks.get(request.network ?? defaultNetworkName);
}

/**
 * Returns the interface that a runtime created for the container on this network, and the container as that runtime
 * knows it. Returns undefined if the request is about an interface that `weave attach` creates or has created.
 * @throws NETWORK_REFUSED, HOST_INTERFACE_TAKEN
 */
export async function interfaceToChange(
  kernel: ContainerKernel,
  table: Rows,
  container: Container,
  network: Network,
  request: AttachRequest,
): Promise<{ readonly row: EndpointRow; readonly container: Container } | undefined> {
  const all = await kernel.interfacesIn(container.netns, table.all());
  const present = all.filter(({ attachment }) => attachment.network === network.number);
  const isOfDocker = ({ runtime }: Attachment) => runtime?.kind === "docker";
  const refusal = (text: string) => apiError("NETWORK_REFUSED", text, { network: network.name });
  if (all.some(({ attachment }) => isClosed(attachment)))
    throw refusal(`the labels of ${container.name} are not known yet. Check weave status and try again`);
  // A second interface on the network is created only on request, and never beside Docker's interface, because replies
  // could leave by the wrong one.
  const isOwn = request.interface !== undefined || present.some(({ name }) => name === interfaceFor(network));
  const found = present.find(({ attachment }) => isOfDocker(attachment) || !isOwn);

  // Refuse a container that shares the network namespace of another, attached container. The policies that select the
  // new container would not cover the existing interface, which is recorded for the other container.
  const isOfAnother = (attachment: Attachment) =>
    sharedContainerId(attachment) !== sharedContainerId({ containerId: container.id });
  const isOfRuntime = (row: EndpointRow) => row.description?.fromLabels.labels !== undefined;
  const sharedRow = all.find(({ attachment }) => isOfAnother(attachment) && isOfRuntime(attachment))?.attachment;
  if (sharedRow !== undefined) {
    const { name } = sharedRow;
    const text = `${container.name} shares the network namespace of ${name}, which is already attached. Attach ${name} instead`;
    throw hostError("HOST_INTERFACE_TAKEN", text, { container: container.id, attachedAs: name });
  }
  if (found === undefined) return undefined;

  const { attachment, name } = found;
  const isOnIt = `${container.name} is already on network ${network.name} through interface ${name}`;
  if (request.addresses?.length)
    throw refusal(
      `${isOnIt}. To choose its address, use ${isOfDocker(attachment) ? "docker run --ip" : `--interface ${name}`}`,
    );
  if (request.mtu !== undefined || (request.interface ?? name) !== name || request.names?.length === 0)
    throw refusal(`${isOnIt}, and its runtime controls the interface and its DNS names. Omit --interface and --no-dns`);
  if (isOfRuntime(attachment)) return { row: attachment, container };
  // A container that CNI attached takes its labels from the CNI configuration, so ignore those of its runtime.
  return { row: attachment, container: { ...container, id: attachment.containerId, labels: undefined } };
}
