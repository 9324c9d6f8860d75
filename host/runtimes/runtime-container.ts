/** Parses the JSON in which Docker and podman describe a container. podman's `inspect` follows Docker's format. */
import type { ContainerInfo, ContainerInspectInfo, EndpointSettings } from "dockerode";
import { netnsOfProcess } from "../netns.ts";
import { type ProxySetting, proxiesIn } from "./proxy-settings.ts";

/**
 * An API type as the runtimes really send it, with every field optional and nullable. Go writes `null` for an empty
 * list or map, and the fields differ between releases.
 */
export type Sent<T> = T extends readonly (infer Item)[]
  ? readonly Sent<Item>[]
  : T extends object
    ? { readonly [Key in keyof T]?: Sent<T[Key]> | null }
    : T;

/** A container's networks by name. Docker 28 added the field `GwPriority`. */
type SentNetworks = Sent<Record<string, EndpointSettings & { GwPriority: number }>>;
/** Fields that dockerode's types lack. podman 4 sends the signal as a number. The timeout is in seconds. */
type StopSettings = { StopSignal: string | number; StopTimeout: number };
/** The reply to `inspect`. Only podman sends the fields `IsInfra`, `Pod` and `OCIRuntime`. */
export type SentInspection = Sent<
  ContainerInspectInfo & { IsInfra: boolean; Pod: string; OCIRuntime: string; Config: StopSettings }
>;

/** A container as Docker lists it. Unlike `inspect`, the list does not wait for a container that is starting. */
export interface DockerListEntry {
  readonly id: string;
  readonly name: string;
  readonly isRunning: boolean;
  /** The container's labels, including those that it inherits from its image. */
  readonly labels: Readonly<Record<string, string>>;
  /** The id of the container's image. */
  readonly image: string | undefined;
  /** The name or the id of the network on which the container was created. */
  readonly firstNetwork: string | undefined;
  readonly networks: readonly NetworkMembership[];
}

/** The answer to `inspect`, which both runtimes give only when the container has finished starting. */
export interface InspectedContainer extends DockerListEntry {
  /** `pid` and `netns` are undefined unless the container is running. */
  readonly pid: number | undefined;
  readonly netns: string | undefined;
  /** The container's host name, followed by its domain name if it has one. */
  readonly hostname: string;
  /** `starting`, `healthy` or `unhealthy`; undefined without a health check. */
  readonly health: string | undefined;
  readonly isPaused: boolean;
  /** Whether `podman stop` is waiting for the container to exit. Docker has no such state. */
  readonly isStopping: boolean;
  /** When the container last started, in milliseconds since the Unix epoch. */
  readonly startedAtMs: number;
  /** From `--stop-signal` or the image's STOPSIGNAL: a name or a number. Undefined means SIGTERM. */
  readonly stopSignal: string | undefined;
  /** From `--stop-timeout`. It is infinite if the runtime never kills the container. */
  readonly stopTimeoutMs: number | undefined;
  /**
   * The container was started with `--rm`, and is not a service of systemd. Quadlet runs all services with that flag,
   * and podman gives them the label PODMAN_SYSTEMD_UNIT.
   */
  readonly isThrowAway: boolean;
  /** For the infra container of a podman pod, which holds the pod's network namespace: the pod's id. */
  readonly pod: string | undefined;
  /** The path on the host of the resolv.conf that the runtime wrote for the container. */
  readonly resolvConf: string | undefined;
  /** The DNS servers that the user gave with `--dns`. */
  readonly dnsServers: readonly string[];
  readonly published: readonly PublishedPort[];
  /** The ports from `EXPOSE`, `--expose` and `--publish`, in ascending order. */
  readonly exposedPorts: Readonly<Record<"tcp" | "udp" | "sctp", readonly number[]>>;
  /** The image as the user named it. */
  readonly imageName: string;
  /** When the container was created, in milliseconds since the Unix epoch. */
  readonly createdAtMs: number;
  /** The container can change the netfilter rules in its namespace, because it is privileged or has CAP_NET_ADMIN. */
  readonly mayChangeRules: boolean;
  readonly networkStack: NetworkStack;
  /** The id of the container whose network namespace this one shares, as with `--network container:` or in a pod. */
  readonly networkHolder: string | undefined;
  /** The paths on the host that the container mounts. */
  readonly mountSources: readonly string[];
  readonly proxies: readonly ProxySetting[];
}

/** The kind of network stack that handles a container's packets. */
export type NetworkStack = (typeof networkStacks)[number];
export const networkStacks = [
  /** The host's kernel, with settings that the container cannot change. */
  "plain",
  /** The host's kernel, but the container may change its addresses, routes and rules. */
  "self-managed",
  /** An OCI runtime that may bypass the namespace's rules, as gVisor and Kata do, or grant CAP_NET_ADMIN, as Sysbox does. */
  "other-runtime",
] as const;

/** The fields of a container's `HostConfig` that decide its `NetworkStack`. */
interface Privileges {
  readonly Privileged?: unknown;
  readonly CapAdd?: readonly unknown[] | null | undefined;
  readonly Runtime?: unknown;
}

/** The names under which runc and its equivalents are usually registered. */
const plainRuntimes = /^(|runc|crun|youki|nvidia|io\.containerd\.runc\.v\d|io\.containerd\.runtime\.v1\.linux)$/;

export function networkStackOf(config: Privileges): NetworkStack {
  if (!plainRuntimes.test(textsIn([config.Runtime])[0] ?? "")) return "other-runtime";
  return mayChangeRules(config) ? "self-managed" : "plain";
}

function mayChangeRules({ Privileged, CapAdd }: Privileges): boolean {
  return Privileged === true || textsIn(CapAdd).some((name) => /^(CAP_)?(NET_ADMIN|ALL)$/i.test(name));
}

/** A container on one of its runtime's networks, of any driver. */
export interface NetworkMembership {
  /** The network's name. If the user gave the network's id, Docker reports the id until the container's first start. */
  readonly network: string;
  /** Docker's id for the interface. It is undefined, and the addresses are empty, while the container is stopped. */
  readonly endpoint: string | undefined;
  readonly addresses: readonly string[];
  /** The container's additional DNS names on this network: from `--network-alias`, its short id, and its host name. */
  readonly aliases: readonly string[];
  /** The names under which this container finds other containers, from `--link`. */
  readonly links: readonly string[];
  /** The network's gateway priority, from `--gw-priority`. Undefined if it is 0. */
  readonly priority: number | undefined;
}

/** Docker's `-p HOST_ADDRESS:HOST_PORT:PORT`. */
export interface PublishedPort {
  readonly protocol: "TCP" | "UDP" | "SCTP";
  /** The host address at which the port is published. `0.0.0.0` and `::` mean all addresses of that family. */
  readonly hostAddress: string;
  readonly hostPort: number;
  readonly port: number;
}

export function parseListed(sent: Sent<ContainerInfo>): DockerListEntry {
  return {
    id: String(sent.Id),
    // Take the name with a single slash. The other names come from `--link`, such as `/proxy/web`.
    name: sent.Names?.find((name) => name.lastIndexOf("/") === 0)?.slice(1) ?? "",
    isRunning: sent.State === "running" || sent.State === "paused",
    labels: runtimeLabelsIn(sent.Labels),
    image: sent.ImageID || undefined,
    firstNetwork: networkOfMode(sent.HostConfig?.NetworkMode),
    networks: membershipsIn(sent.NetworkSettings?.Networks ?? {}, []),
  };
}

export function parseInspected(sent: SentInspection): InspectedContainer {
  const { State: state, Config: config, HostConfig: hostConfig, NetworkSettings: settings } = sent;
  const id = String(sent.Id);
  const stopSeconds = config?.StopTimeout ?? undefined;
  // podman's `HostConfig.Runtime` is always `oci`, and its `OCIRuntime` may be a path.
  const runtime = textsIn([sent.OCIRuntime])[0]?.split("/").at(-1) ?? hostConfig?.Runtime;
  const pid = state?.Running && state.Pid ? state.Pid : undefined;
  return {
    id,
    name: String(sent.Name).replace(/^\//, ""),
    isRunning: pid !== undefined,
    labels: runtimeLabelsIn(config?.Labels),
    image: sent.Image || undefined,
    firstNetwork: networkOfMode(hostConfig?.NetworkMode),
    networks: membershipsIn(settings?.Networks ?? {}, textsIn([id.slice(0, 12), config?.Hostname])),
    pid,
    netns: pid === undefined ? undefined : netnsOfProcess(pid),
    hostname: textsIn([config?.Hostname, config?.Domainname]).join("."),
    health: state?.Health?.Status || undefined,
    isPaused: state?.Paused === true,
    isStopping: state?.Status === "stopping",
    startedAtMs: timeIn(state?.StartedAt),
    stopSignal: config?.StopSignal ? String(config.StopSignal) : undefined,
    stopTimeoutMs: stopSeconds && (stopSeconds < 0 ? Number.POSITIVE_INFINITY : stopSeconds * 1_000),
    isThrowAway: hostConfig?.AutoRemove === true && !config?.Labels?.["PODMAN_SYSTEMD_UNIT"],
    pod: (sent.IsInfra && sent.Pod) || undefined,
    resolvConf: sent.ResolvConfPath || undefined,
    dnsServers: textsIn(hostConfig?.Dns),
    published: publishedIn(settings?.Ports ?? {}),
    // podman 4 lists exposed ports only in `NetworkSettings`.
    exposedPorts: exposedIn(Object.keys({ ...config?.ExposedPorts, ...settings?.Ports })),
    imageName: config?.Image ?? "",
    createdAtMs: timeIn(sent.Created),
    mayChangeRules: mayChangeRules(hostConfig ?? {}),
    networkStack: networkStackOf({ ...hostConfig, Runtime: runtime }),
    networkHolder: /^container:(.+)/.exec(hostConfig?.NetworkMode ?? "")?.[1],
    mountSources: textsIn(sent.Mounts?.map(({ Source }) => Source)),
    proxies: proxiesIn(textsIn(config?.Env)),
  };
}

/** Whether the container's health check passes. A container without a health check is healthy unless it is paused. */
export function isHealthy({ health, isPaused }: Pick<InspectedContainer, "health" | "isPaused">): boolean {
  return !isPaused && (health === undefined || health === "none" || health === "healthy");
}

/** The labels of a container or an image. */
export function runtimeLabelsIn(
  sent: Sent<Record<string, string>> | null | undefined,
): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(sent ?? {}).map(([key, value]) => [key, String(value)]));
}

function networkOfMode(mode: string | null | undefined): string | undefined {
  return mode === "default" ? "bridge" : mode || undefined;
}

function membershipsIn(networks: SentNetworks, implicitAliases: readonly string[]): readonly NetworkMembership[] {
  return Object.entries(networks).map(([network, sent]) => ({
    network,
    endpoint: sent?.EndpointID || undefined,
    addresses: textsIn([sent?.IPAddress, sent?.GlobalIPv6Address]),
    aliases: [...textsIn(sent?.Aliases), ...implicitAliases],
    links: textsIn(sent?.Links).map((link) => link.replace(/.*[:/]/, "")),
    priority: sent?.GwPriority || undefined,
  }));
}

/** Parses `NetworkSettings.Ports`, which maps a container's port, such as `80/tcp`, to its bindings on the host. */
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

/** Parses ports such as `80/tcp`. Docker keeps a range from an image's `EXPOSE` as `8000-8010/tcp` if a builder wrote that. */
function exposedIn(keys: readonly string[]): InspectedContainer["exposedPorts"] {
  const ports = { tcp: new Set<number>(), udp: new Set<number>(), sctp: new Set<number>() };
  for (const key of keys) {
    const [, first, last = first, protocol = "tcp"] = /^(\d+)(?:-(\d+))?(?:\/(tcp|udp|sctp))?$/.exec(key) ?? [];
    for (let port = Math.max(1, Number(first)); port <= Math.min(Number(last), 65_535); port++)
      ports[protocol as keyof typeof ports].add(port);
  }
  const sorted = (set: ReadonlySet<number>) => [...set].sort((a, b) => a - b);
  return { tcp: sorted(ports.tcp), udp: sorted(ports.udp), sctp: sorted(ports.sctp) };
}

/** Go writes the year 1 for a time that is not set. */
function timeIn(text: string | null | undefined): number {
  return Math.max(0, Date.parse(text ?? "") || 0);
}

function textsIn(values: readonly unknown[] | null | undefined): readonly string[] {
  return (values ?? []).filter((value): value is string => typeof value === "string" && value !== "");
}
