/** The names of Docker's containers. Docker does not pass them to its plugins, so the router asks its API. */
import { type Fields, fieldsAt, isFields, listAt, parseJson, textAt } from "../../base/fields.ts";
import { askDocker } from "../../host/docker.ts";
import type { PublishedPort } from "../containers/endpoint-row.ts";

/** A container as Docker describes it, also a stopped one. */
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
  readonly published: readonly PublishedPort[];
  readonly networks: readonly Membership[];
  /** The names under which it finds other containers by `--link`. */
  readonly links: readonly string[];
}

/** A container on one of Docker's networks, of any driver. */
export interface Membership {
  /** The network's name. */
  readonly network: string;
  /** Its id and its addresses are empty while the container is stopped. */
  readonly endpoint: string;
  readonly addresses: readonly string[];
  /** The names that Docker's resolver has for it; first its own. */
  readonly names: readonly string[];
  readonly priority: number | undefined;
}

/** Docker answers about a container that is starting only when it has started. */
const startMsMax = 60_000;
const aliasesMax = 32;

/** Undefined if it is removed. @throws when Docker does not answer */
export async function inspectContainer(id: string): Promise<DockerContainer | undefined> {
  const answer = await askDocker(`/containers/${encodeURIComponent(id)}/json`, { timeoutMs: startMsMax });
  if (answer?.status === 404) return undefined;
  const container = answer?.status === 200 ? parseJson(answer.text) : undefined;
  if (!isFields(container)) throw new Error(`Docker did not describe the container ${id.slice(0, 12)}`);
  const name = String(container["Name"]).replace(/^\//, "");
  const [config, settings] = [fieldsAt(container, "Config"), fieldsAt(container, "NetworkSettings")];
  const networks = Object.keys(fieldsAt(settings, "Networks")).map(
    (network) => [network, fieldsAt(fieldsAt(settings, "Networks"), network)] as const,
  );
  const namesOn = (one: Fields) =>
    [...new Set([name, ...listAt(one, "Aliases").slice(0, aliasesMax), id.slice(0, 12), config["Hostname"]])].filter(
      (text): text is string => typeof text === "string" && text !== "",
    );
  const health = fieldsAt(fieldsAt(container, "State"), "Health")["Status"];
  return {
    id,
    name,
    netns: String(settings["SandboxKey"]),
    isHealthy: health !== "starting" && health !== "unhealthy",
    hasDefaultRoute: /\bdefault\b/.test(String(fieldsAt(config, "Labels")["weave.route"])),
    servers: listAt(fieldsAt(container, "HostConfig"), "Dns"),
    published: publishedIn(fieldsAt(settings, "Ports")),
    networks: networks.map(([network, one]) => ({
      network,
      endpoint: textAt(one, "EndpointID") ?? "",
      addresses: ["IPAddress", "GlobalIPv6Address"].flatMap((field) => textAt(one, field) || []),
      names: namesOn(one),
      priority: Number(one["GwPriority"]) || undefined,
    })),
    links: networks.flatMap(([, one]) => listAt(one, "Links").map((link) => String(link).replace(/.*[:/]/, ""))),
  };
}

/** `ports`: the host's bindings by the container's port, such as `80/tcp`. */
function publishedIn(ports: Fields): readonly PublishedPort[] {
  return Object.keys(ports).flatMap((key) => {
    const protocol = (["TCP", "UDP", "SCTP"] as const).find((one) => key.toUpperCase().endsWith(`/${one}`));
    if (protocol === undefined) return [];
    return listAt(ports, key)
      .filter(isFields)
      .map((binding) => ({
        protocol,
        hostAddress: textAt(binding, "HostIp") || "0.0.0.0",
        hostPort: Number(binding["HostPort"]),
        port: Number.parseInt(key, 10),
      }));
  });
}
