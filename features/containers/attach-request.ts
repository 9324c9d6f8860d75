/** Interprets a request of `weave attach` for a container that may be on the network already. */
import type { AttachRequest } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import type { Labelled } from "../../api/policy-types.ts";
import { interfacesIn } from "../../host/attached-interface.ts";
import { type Attachment, identityOf } from "../../host/attachment.ts";
import type { Container } from "../../host/container.ts";
import type { FeatureContext } from "../feature.ts";
import type { Network } from "../networks/network.ts";
import { containerName, descriptionOf } from "./descriptions.ts";
import { isDockers } from "./owners.ts";
import { interfaceFor } from "./placement.ts";
import type { Settings } from "./settings.ts";

export function changesOf({ namespace, labels, names, routes, allowedAddresses }: AttachRequest): Settings {
  return { namespace, labels, names, routes, allowed: allowedAddresses };
}

/** For a container whose runtime has no labels. Undefined: it keeps its labels, or policies ignore it. */
export function labelledBy({ container, namespace, labels }: AttachRequest): Labelled | undefined {
  if (labels === undefined && namespace === undefined) return undefined;
  return { namespace: namespace ?? "default", name: container.split("/").at(-1) ?? container, labels: labels ?? {} };
}

/**
 * The interface by which a runtime put the container on the network, and the container as its runtime knows it. Undefined: the request is about an interface of
 * `weave attach`.
 * @throws NETWORK_REFUSED
 */
export async function interfaceToChange(
  store: FeatureContext["store"],
  container: Container,
  network: Network,
  request: AttachRequest,
): Promise<{ readonly attachment: Attachment; readonly container: Container } | undefined> {
  const present = (await interfacesIn(container.netns)).filter((one) => one.attachment.network === network.number);
  const isOfDocker = (one: Attachment) => isDockers({ container: one.containerId });
  // A second interface is made only on request, and never beside Docker's: replies could leave by the wrong one.
  const isOwn = request.interface !== undefined || present.some(({ name }) => name === interfaceFor(network));
  const found = present.find(({ attachment }) => isOfDocker(attachment) || !isOwn);
  if (found === undefined) return undefined;
  const { attachment, name } = found;
  const refusal = (text: string) => apiError("NETWORK_REFUSED", text, { network: network.name });
  if (attachment.isPending)
    throw refusal(`the labels of ${container.name} are not known yet. See weave status, and try again`);
  // A namespace or a process stands for the container that has it.
  const isNamed = container.runtime !== "netns" && container.runtime !== "process";
  if (isNamed && identityOf(attachment) !== identityOf({ containerId: container.id })) {
    const other = containerName(store, attachment);
    throw refusal(
      `${container.name} shares the network of ${other}, which is on the network ${network.name} already. Attach ${other}`,
    );
  }
  if (request.addresses?.length || request.mtu !== undefined || (request.interface ?? name) !== name) {
    const remedy = isOfDocker(attachment) ? "docker run --ip" : `--interface ${name}`;
    throw refusal(
      `${container.name} is on the network ${network.name} already, by its interface ${name}. To choose its address, use ${remedy}`,
    );
  }
  const { id = attachment.containerId, name: known = container.name } = descriptionOf(store, attachment) ?? {};
  return { attachment, container: isNamed ? container : { ...container, id, name: known } };
}
