/** The only parser of the JSON in which Docker and podman describe a container. podman's `inspect` follows Docker's format. Pure. */
import type { ContainerInfo, ContainerInspectInfo, EndpointSettings } from "dockerode";
import { netnsOfProcess } from "./netns.ts";

/** A published type as the runtimes send it: Go writes `null` for an empty list or map, and releases differ in their fields. */
export type Sent<T> = T extends readonly (infer Item)[]
  ? readonly Sent<Item>[]
  : T extends object
    ? { readonly [Key in keyof T]?: Sent<T[Key]> | null }
    : T;

/** `GwPriority` came with Docker 28. */
type SentNetworks = Sent<Record<string, EndpointSettings & { GwPriority: number }>>;
/** `IsInfra` and `Pod` are podman's. */
export type SentInspection = Sent<ContainerInspectInfo & { IsInfra: boolean; Pod: string }>;

/** A container in Docker's list, which Docker answers without waiting for any container. */
export interface ListedContainer {
  readonly id: string;
  readonly name: string;
  readonly isRunning: boolean;
  /** With those of its image. */
  readonly labels: Readonly<Record<string, string>>;
  /** The id of that image. */
  readonly image: string | undefined;
  /** The name or the id of the network on which it was created. */
  readonly firstNetwork: string | undefined;
  readonly networks: readonly Membership[];
}

/** The answer to `inspect`, which both runtimes give only when the container has finished starting. */
export interface InspectedContainer extends ListedContainer {
  /** Both are undefined unless it runs. */
  readonly pid: number | undefined;
  readonly netns: string | undefined;
  /** With its domain. */
  readonly hostname: string;
  /** `starting`, `healthy` or `unhealthy`; undefined without a health check. */
  readonly health: string | undefined;
  /** The id of the pod of podman whose network it holds. */
  readonly pod: string | undefined;
  /** The host's path of the resolv.conf that its runtime wrote. */
  readonly resolvConf: string | undefined;
  /** From `--dns`. */
  readonly dnsServers: readonly string[];
  readonly published: readonly PublishedPort[];
  /** It is privileged, or has CAP_NET_ADMIN. */
  readonly mayChangeRules: boolean;
}

/** A container on one of its runtime's networks, of any driver. */
export interface Membership {
  /** The network's name. Docker gives the id if the user did, until the container's first start. */
  readonly network: string;
  /** Docker's id for the interface. It is undefined, and the addresses are empty, while the container is stopped. */
  readonly endpoint: string | undefined;
  readonly addresses: readonly string[];
  /** The names that the runtime's resolver has for it beside its own: from `--network-alias`, its short id and its host name. */
  readonly aliases: readonly string[];
  /** The names under which it finds other containers by `--link`. */
  readonly links: readonly string[];
  /** From `--gw-priority`; undefined: 0. */
  readonly priority: number | undefined;
}

/** Docker's `-p HOST_ADDRESS:HOST_PORT:PORT`. */
export interface PublishedPort {
  readonly protocol: "TCP" | "UDP" | "SCTP";
  /** `0.0.0.0` or `::`: all addresses of that family. */
  readonly hostAddress: string;
  readonly hostPort: number;
  readonly port: number;
}

export function parseListed(sent: Sent<ContainerInfo>): ListedContainer {
  return {
    id: String(sent.Id),
    // Further names are those of `--link`, such as `/proxy/web`.
    name: sent.Names?.find((name) => name.lastIndexOf("/") === 0)?.slice(1) ?? "",
    isRunning: sent.State === "running" || sent.State === "paused",
    labels: labelsIn(sent.Labels),
    image: sent.ImageID || undefined,
    firstNetwork: networkOfMode(sent.HostConfig?.NetworkMode),
    networks: membershipsIn(sent.NetworkSettings?.Networks ?? {}, []),
  };
}

export function parseInspected(sent: SentInspection): InspectedContainer {
  const { State: state, Config: config, HostConfig: hostConfig, NetworkSettings: settings } = sent;
  const id = String(sent.Id);
  const pid = state?.Running && state.Pid ? state.Pid : undefined;
  return {
    id,
    name: String(sent.Name).replace(/^\//, ""),
    isRunning: pid !== undefined,
    labels: labelsIn(config?.Labels),
    image: sent.Image || undefined,
    firstNetwork: networkOfMode(hostConfig?.NetworkMode),
    networks: membershipsIn(settings?.Networks ?? {}, textsIn([id.slice(0, 12), config?.Hostname])),
    pid,
    netns: pid === undefined ? undefined : netnsOfProcess(pid),
    hostname: textsIn([config?.Hostname, config?.Domainname]).join("."),
    health: state?.Health?.Status || undefined,
    pod: (sent.IsInfra && sent.Pod) || undefined,
    resolvConf: sent.ResolvConfPath || undefined,
    dnsServers: textsIn(hostConfig?.Dns),
    published: publishedIn(settings?.Ports ?? {}),
    mayChangeRules:
      hostConfig?.Privileged === true ||
      textsIn(hostConfig?.CapAdd).some((name) => /^(CAP_)?(NET_ADMIN|ALL)$/i.test(name)),
  };
}

/** True also without a health check. */
export function isHealthy({ health }: Pick<InspectedContainer, "health">): boolean {
  return health === undefined || health === "none" || health === "healthy";
}

/** The labels of a container or an image. */
export function labelsIn(sent: Sent<Record<string, string>> | null | undefined): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(sent ?? {}).map(([key, value]) => [key, String(value)]));
}

function networkOfMode(mode: string | null | undefined): string | undefined {
  return mode === "default" ? "bridge" : mode || undefined;
}

function membershipsIn(networks: SentNetworks, implicitAliases: readonly string[]): readonly Membership[] {
  return Object.entries(networks).map(([network, sent]) => ({
    network,
    endpoint: sent?.EndpointID || undefined,
    addresses: textsIn([sent?.IPAddress, sent?.GlobalIPv6Address]),
    aliases: [...textsIn(sent?.Aliases), ...implicitAliases],
    links: textsIn(sent?.Links).map((link) => link.replace(/.*[:/]/, "")),
    priority: sent?.GwPriority || undefined,
  }));
}

/** `ports`: the host's bindings by the container's port, such as `80/tcp`. */
function publishedIn(ports: Sent<ContainerInspectInfo["NetworkSettings"]["Ports"]>): readonly PublishedPort[] {
  return Object.entries(ports).flatMap(([key, bindings]) => {
    const protocol = (["TCP", "UDP", "SCTP"] as const).find((name) => key.toUpperCase().endsWith(`/${name}`));
    if (protocol === undefined) return [];
    return (bindings ?? []).map(({ HostIp, HostPort }) => ({
      protocol,
      hostAddress: HostIp || "0.0.0.0",
      hostPort: Number(HostPort),
      port: Number.parseInt(key, 10),
    }));
  });
}

function textsIn(values: readonly unknown[] | null | undefined): readonly string[] {
  return (values ?? []).filter((value): value is string => typeof value === "string" && value !== "");
}
