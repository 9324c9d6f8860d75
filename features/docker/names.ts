/** The names of containers on weave's networks. Docker does not pass them to its plugins, so the router asks its API. */
import { type Fields, fieldsAt, isFields, listAt } from "../../base/fields.ts";
import { type Attachment, recordTag } from "../../host/attachment.ts";
import { askDocker } from "../../host/docker.ts";
import { isDockers } from "../containers/owners.ts";
import type { EndpointsView } from "../feature.ts";

/** A running container, as Docker describes it. */
export interface DockerContainer {
  readonly id: string;
  readonly name: string;
  /** The path of its network namespace. */
  readonly netns: string;
  /** True also without a health check. */
  readonly isHealthy: boolean;
  /** Its label `weave.route` has `default`. */
  readonly hasDefaultRoute: boolean;
  /** Its `--dns` servers. */
  readonly servers: readonly unknown[];
  /** Its interfaces on the mesh, each with the names that Docker gives it. */
  readonly endpoints: readonly { readonly attachment: Attachment; readonly names: readonly string[] }[];
  /** Ids of its networks that are not weave's. */
  readonly otherNetworks: readonly string[];
  /** The names under which it finds other containers by `--link`. */
  readonly links: readonly string[];
}

/** Docker answers about a container that is starting only when it has started. */
const startMsMax = 60_000;
const aliasesMax = 32;

/** Undefined if it is gone, or not on the mesh. */
export async function containerOnMesh(id: string, table: EndpointsView): Promise<DockerContainer | undefined> {
  const container = table.all().length > 0 ? await inspect("containers", id) : {};
  if (typeof container["Name"] !== "string") return undefined;
  const onMesh = endpointsOf(container, table.all());
  if (onMesh.length === 0) return undefined;
  const others = networksOf(container).filter((one) => !onMesh.some(({ network }) => network === one));
  const health = fieldsAt(fieldsAt(container, "State"), "Health")["Status"];
  return {
    id,
    name: container["Name"].replace(/^\//, ""),
    netns: String(fieldsAt(container, "NetworkSettings")["SandboxKey"]),
    isHealthy: health !== "starting" && health !== "unhealthy",
    hasDefaultRoute: /\bdefault\b/.test(String(fieldsAt(fieldsAt(container, "Config"), "Labels")["weave.route"])),
    servers: listAt(fieldsAt(container, "HostConfig"), "Dns"),
    endpoints: onMesh.map(({ attachment, network }) => ({ attachment, names: namesOf(container, network) })),
    otherNetworks: others.map((one) => String(one["NetworkID"])),
    links: networksOf(container).flatMap((one) =>
      listAt(one, "Links").map((link) => String(link).replace(/.*[:/]/, "")),
    ),
  };
}

/** The names of all containers on the network with this id. */
export async function namesOnNetwork(id: string): Promise<readonly string[]> {
  const members = Object.keys(fieldsAt(await inspect("networks", id), "Containers"));
  const containers = await Promise.all(members.map((member) => inspect("containers", member)));
  return containers.flatMap((container) =>
    networksOf(container).flatMap((network) => (network["NetworkID"] === id ? namesOf(container, network) : [])),
  );
}

/** The names that Docker's resolver has for a container on one network; first its own. */
function namesOf(container: Fields, network: Fields): readonly string[] {
  const names = [
    String(container["Name"]).replace(/^\//, ""),
    ...listAt(network, "Aliases").slice(0, aliasesMax),
    String(container["Id"]).slice(0, 12),
    fieldsAt(container, "Config")["Hostname"],
  ];
  return [...new Set(names)].filter((name): name is string => typeof name === "string" && name !== "");
}

/** Ids of the running containers that are on a network of weave. */
export async function containersOnMesh(table: EndpointsView): Promise<readonly string[]> {
  if (table.all().length === 0) return [];
  const listed = await ask("/containers/json");
  const containers = Array.isArray(listed) ? listed.filter(isFields) : [];
  return containers.filter((one) => endpointsOf(one, table.all()).length > 0).map((one) => String(one["Id"]));
}

function networksOf(container: Fields): readonly Fields[] {
  return Object.values(fieldsAt(fieldsAt(container, "NetworkSettings"), "Networks")).filter(isFields);
}

function endpointsOf(container: Fields, attached: readonly Attachment[]) {
  return networksOf(container).flatMap((network) => {
    const tag = recordTag(String(network["EndpointID"]));
    const attachment = attached.find((one) => one.tag === tag && isDockers({ container: one.containerId }));
    return attachment === undefined ? [] : [{ attachment, network }];
  });
}

/** Empty if the object does not exist. */
async function inspect(kind: "containers" | "networks", id: string): Promise<Fields> {
  const found = await ask(`/${kind}/${encodeURIComponent(id)}${kind === "containers" ? "/json" : ""}`);
  return isFields(found) ? found : {};
}

/** Undefined if the object does not exist. @throws when Docker does not answer */
async function ask(path: string): Promise<unknown> {
  const answer = await askDocker(path, { timeoutMs: startMsMax });
  if (answer === undefined) throw new Error(`Docker did not answer ${path}`);
  return answer.status === 200 ? JSON.parse(answer.text) : undefined;
}
