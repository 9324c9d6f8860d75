/**
 * Finds the container of an endpoint while it starts. Docker tells its plugins nothing about containers, and answers no question
 * about one that is starting. Its lists of endpoints and of containers do not wait, however (decision 0079).
 */
import { type Fields, fieldsAt, isFields, listAt, textAt } from "../../base/fields.ts";
import { askDocker } from "../../host/docker.ts";
import type { Reported } from "../containers/descriptions.ts";

/** A Docker that starts restarts its containers before its API answers. Each of them waits this long. */
const timeoutMs = 2_000;

export interface Joining extends Reported {
  /** It was created on a network of another driver, and is still on it. */
  readonly isGuest: boolean;
}

/** Undefined: Docker does not answer in time, or does not list the endpoint. */
export async function containerOfEndpoint(network: string, endpoint: string): Promise<Joining | undefined> {
  const inspected = await ask(`/networks/${encodeURIComponent(network)}`);
  const endpoints = Object.values(isFields(inspected) ? fieldsAt(inspected, "Containers") : {}).filter(isFields);
  const name = textAt(endpoints.find((one) => one["EndpointID"] === endpoint) ?? {}, "Name");
  if (name === undefined) return undefined;
  const listed = await ask(`/containers/json?all=1&filters=${encodeURIComponent(JSON.stringify({ name: [name] }))}`);
  const containers = Array.isArray(listed) ? listed.filter(isFields) : [];
  const found = containers.find((one) => listAt(one, "Names").includes(`/${name}`));
  if (found === undefined) return undefined;
  const labels = fieldsAt(found, "Labels") as Reported["labels"];
  const image = textAt(found, "ImageID");
  return { id: String(found["Id"]), name, runtime: "docker", labels, image, isGuest: await isGuest(found) };
}

async function isGuest(container: Fields): Promise<boolean> {
  const mode = textAt(fieldsAt(container, "HostConfig"), "NetworkMode") ?? "default";
  const first = await ask(`/networks/${mode === "default" ? "bridge" : encodeURIComponent(mode)}`);
  const networks = fieldsAt(fieldsAt(container, "NetworkSettings"), "Networks");
  return isFields(first) && first["Driver"] !== "weave" && Object.hasOwn(networks, String(first["Name"]));
}

async function ask(path: string): Promise<unknown> {
  const answer = await askDocker(path, { timeoutMs });
  return answer?.status === 200 ? JSON.parse(answer.text) : undefined;
}
