/** The names of containers on weave's networks. Docker does not pass them to its plugins, so the router asks its API. */
import { type Fields, fieldsAt, isFields, listAt } from "../../base/fields.ts";
import { type Attachment, hasAttachments, listAttached, recordTag } from "../../host/attachment.ts";
import { askDocker } from "../../host/docker.ts";
import { isDockers } from "../containers/owners.ts";

export interface NamedEndpoint {
  readonly attachment: Attachment;
  /** The container's name, and its aliases on this network. */
  readonly names: readonly string[];
  /** True also without a health check. */
  readonly isHealthy: boolean;
  /** The container's `--dns` servers. */
  readonly servers: readonly unknown[];
}

/** Docker answers about a container that is starting only when it has started. */
const startMsMax = 60_000;
const aliasesMax = 32;

/** The endpoints of one container; empty if it is gone. */
export async function namedEndpointsOf(id: string): Promise<readonly NamedEndpoint[]> {
  if (!hasAttachments()) return [];
  const container = await ask(`/containers/${encodeURIComponent(id)}/json`);
  if (!isFields(container) || typeof container["Name"] !== "string") return [];
  const name = container["Name"].replace(/^\//, "");
  // Docker adds the short id as an alias.
  const isAlias = (text: unknown): text is string => typeof text === "string" && text !== id.slice(0, 12);
  return endpointsOf(container, await listAttached()).map(({ attachment, aliases }) => ({
    attachment,
    names: [name, ...(Array.isArray(aliases) ? aliases.filter(isAlias).slice(0, aliasesMax) : [])],
    isHealthy: !["starting", "unhealthy"].includes(String(fieldsAt(fieldsAt(container, "State"), "Health")["Status"])),
    servers: listAt(fieldsAt(container, "HostConfig"), "Dns"),
  }));
}

/** Ids of the running containers that are on a network of weave. */
export async function containersOnMesh(): Promise<readonly string[]> {
  if (!hasAttachments()) return [];
  const [listed, attached] = await Promise.all([ask("/containers/json"), listAttached()]);
  const containers = Array.isArray(listed) ? listed.filter(isFields) : [];
  return containers.filter((one) => endpointsOf(one, attached).length > 0).map((one) => String(one["Id"]));
}

function endpointsOf(container: Fields, attached: readonly Attachment[]) {
  const networks = Object.values(fieldsAt(fieldsAt(container, "NetworkSettings"), "Networks")).filter(isFields);
  return networks.flatMap(({ EndpointID: endpoint, Aliases: aliases }) => {
    const tag = recordTag(String(endpoint));
    const attachment = attached.find((one) => one.tag === tag && isDockers({ container: one.containerId }));
    return attachment === undefined ? [] : [{ attachment, aliases }];
  });
}

/** Undefined if the object does not exist. @throws when Docker does not answer */
async function ask(path: string): Promise<unknown> {
  const answer = await askDocker(path, { timeoutMs: startMsMax });
  if (answer === undefined) throw new Error(`Docker did not answer ${path}`);
  return answer.status === 200 ? JSON.parse(answer.text) : undefined;
}
