/**
 * Finds the container of an endpoint while it starts. Docker tells its plugins nothing about containers, and answers no question
 * about one that is starting. Its lists of endpoints and of containers do not wait, however (decision 0079).
 */
import type { OwnNetwork } from "../../api/policy-types.ts";
import { type Fields, fieldsAt, isFields, listAt, textAt } from "../../base/fields.ts";
import { listDockerContainers, readDocker } from "../../host/docker.ts";
import type { Reported } from "../containers/descriptions.ts";
import { inNetworkOrder } from "../networks/network-order.ts";

/** A Docker that starts restarts its containers before its API answers. Each of them waits this long. */
const startingMs = 2_000;
/** A Docker that has answered before is only busy. It waits 30 seconds for its plugin. */
const busyMs = 10_000;

export interface Joining extends Reported {
  /** A foreign container: it was created on a network of another driver, and is still on it. */
  readonly isForeign: boolean;
  /** The id of the first of its networks whose driver is weave. */
  readonly firstNetwork: string | undefined;
  /** Its networks of other drivers. */
  readonly ownNetworks: readonly OwnNetwork[];
  /** One of its networks is `weave`. */
  readonly isOnWeave: boolean;
  /** One of its networks by which packets can leave the host without weave. */
  readonly egressNetwork: string | undefined;
}

/** Undefined: Docker does not answer in time, or does not list the endpoint. `isUp`: Docker has finished its start. */
export async function containerOfEndpoint(
  network: string,
  endpoint: string,
  isUp: boolean,
): Promise<Joining | undefined> {
  const timeoutMs = isUp ? busyMs : startingMs;
  const inspected = await readDocker(`/networks/${encodeURIComponent(network)}`, timeoutMs);
  const endpoints = Object.values(isFields(inspected) ? fieldsAt(inspected, "Containers") : {}).filter(isFields);
  const name = textAt(endpoints.find((one) => one["EndpointID"] === endpoint) ?? {}, "Name");
  return name === undefined ? undefined : containerNamed(name, timeoutMs);
}

/** Undefined: Docker does not answer in time. */
export async function containerNamed(name: string, timeoutMs = startingMs): Promise<Joining | undefined> {
  const [listed, known] = await Promise.all([
    listDockerContainers({ name: [name] }, timeoutMs),
    readDocker("/networks", timeoutMs),
  ]);
  if (!Array.isArray(known)) return undefined;
  const found = listed?.find((one) => reportedOf(one).name === name);
  if (found === undefined) return undefined;
  const joined = fieldsAt(fieldsAt(found, "NetworkSettings"), "Networks");
  const networks = known
    .filter(isFields)
    .filter((one) => Object.keys(joined).some((key) => key === one["Name"] || key === one["Id"]));
  const ours = networks
    .filter((one) => one["Driver"] === "weave")
    .map((one) => ({ id: String(one["Id"]), name: String(one["Name"]) }))
    .map((one) => ({ ...one, priority: Number(fieldsAt(joined, one.name)["GwPriority"] ?? 0) }));
  const mode = textAt(fieldsAt(found, "HostConfig"), "NetworkMode")?.replace(/^default$/, "bridge");
  return {
    ...reportedOf(found),
    isInternal: networks.length > 0 && networks.every((one) => one["Internal"] === true),
    egressNetwork: textAt(networks.find((one) => one["Driver"] !== "weave" && one["Internal"] !== true) ?? {}, "Name"),
    ownNetworks: networks
      .filter((one) => one["Driver"] !== "weave" && one["Driver"] !== "null")
      .map((one) => ({ name: String(one["Name"]), hasEgress: one["Internal"] !== true })),
    firstNetwork: inNetworkOrder(ours, (one) => one.name)[0]?.id,
    isOnWeave: networks.some((one) => one["Name"] === "weave"),
    isForeign: networks.some((one) => one["Driver"] !== "weave" && [one["Name"], one["Id"]].includes(mode)),
  };
}

/** `listed`: from `listDockerContainers`. Its further names are those of `--link`, such as `/proxy/web`. */
export function reportedOf(listed: Fields): Reported {
  const name = listAt(listed, "Names")
    .map(String)
    .find((one) => one.lastIndexOf("/") === 0);
  return {
    id: String(listed["Id"]),
    name: name?.slice(1) ?? "",
    runtime: "docker",
    labels: fieldsAt(listed, "Labels") as Reported["labels"],
    image: textAt(listed, "ImageID"),
  };
}
