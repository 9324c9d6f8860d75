/**
 * The JSON documents of Docker's API (https://docs.docker.com/reference/api/engine/), with only the fields that
 * docs/reference/discovery-socket.md lists. Clients read a missing field as empty, but some crash on a missing object.
 */
import { version } from "../../../api/version.ts";
import { formatCidr } from "../../../base/address.ts";
import { type Catalog, type CatalogChange, type Entry, healthOf } from "./catalog.ts";

/** The version that clients negotiate. Docker 29's client needs at least 1.44, and older clients choose their own. */
export const apiVersion = "1.47";

export function versionDocument() {
  const engine = { Version: version, ApiVersion: apiVersion, MinAPIVersion: "1.24", Os: "linux" };
  return { Platform: { Name: "weave discovery" }, ...engine };
}

export function infoDocument({ entries, networkId, networkName }: Catalog) {
  return {
    ID: networkId,
    Name: networkName,
    ServerVersion: version,
    OperatingSystem: "weave discovery",
    OSType: "linux",
    Containers: entries.size,
    ContainersRunning: entries.size,
    ContainersPaused: 0,
    ContainersStopped: 0,
    Swarm: { LocalNodeState: "inactive" },
  };
}

/** An item of `GET /containers/json`. */
export function containerSummary(catalog: Catalog, entry: Entry, unixMs: number) {
  const { container } = entry;
  const note = entry.problem ?? (container.health === "healthy" ? "healthy" : undefined);
  return {
    Id: entry.id,
    Names: [`/${entry.name}`],
    Image: container.image,
    Command: "",
    Created: Math.floor(container.createdAt / 1_000),
    Ports: container.exposedPorts.map(({ port, protocol }) => ({ PrivatePort: port, Type: protocol })),
    Labels: container.labels,
    State: "running",
    Status: `Up ${describeAge(unixMs - container.startedAt)}${note === undefined ? "" : ` (${note})`}`,
    HostConfig: { NetworkMode: catalog.networkName },
    NetworkSettings: { Networks: networksOf(catalog, entry) },
    Mounts: [],
  };
}

/** The response to `GET /containers/ID/json`. */
export function containerInspection(catalog: Catalog, entry: Entry) {
  const { container } = entry;
  const ports = container.exposedPorts.map(({ port, protocol }) => `${port}/${protocol}`);
  const health = healthOf(entry);
  return {
    Id: entry.id,
    Name: `/${entry.name}`,
    Created: formatTime(container.createdAt),
    State: {
      Status: "running",
      Running: true,
      Paused: false,
      Restarting: false,
      Dead: false,
      StartedAt: formatTime(container.startedAt),
      Health: health === "none" ? undefined : { Status: health },
    },
    Config: {
      Image: container.image,
      Labels: container.labels,
      ExposedPorts: Object.fromEntries(ports.map((port) => [port, {}])),
    },
    HostConfig: { NetworkMode: catalog.networkName },
    NetworkSettings: {
      Ports: Object.fromEntries(ports.map((port) => [port, null])),
      Networks: networksOf(catalog, entry),
    },
    Mounts: [],
  };
}

/** The socket's only network. It is shown before it exists too, because proxies look it up when they start. */
export function networkDocument({ networkId, networkName, network }: Catalog) {
  return {
    Name: networkName,
    Id: networkId,
    Scope: "local",
    Driver: "weave",
    IPAM: { Driver: "weave", Config: network === undefined ? [] : [{ Subnet: formatCidr(network.subnet) }] },
    Internal: false,
    Ingress: false,
    Containers: {},
    Options: {},
    Labels: {},
  };
}

/** A line of `GET /events`. Clients of API 1.21 and before read the fields `status`, `id` and `from`. */
export function eventDocument({ entry, unixMs }: CatalogChange, action: string) {
  const { labels, image } = entry.container;
  return {
    status: action,
    id: entry.id,
    from: image,
    Type: "container",
    Action: action,
    Actor: { ID: entry.id, Attributes: { ...labels, image, name: entry.name } },
    scope: "local",
    time: Math.floor(unixMs / 1_000),
    timeNano: unixMs * 1e6,
  };
}

function networksOf({ networkName, networkId, network }: Catalog, { container }: Entry) {
  const endpoint = {
    NetworkID: networkId,
    Aliases: container.aliases,
    IPAddress: container.addresses[0] ?? "",
    IPPrefixLen: network?.subnet.prefixLength ?? 0,
    GlobalIPv6Address: container.addresses.find((address) => address.includes(":")) ?? "",
  };
  return { [networkName]: endpoint };
}

/** The last time that RFC 3339 can express. Go's clients reject a whole response that has a later one. */
const unixMsMax = Date.UTC(9999, 11, 31);

function formatTime(unixMs: number): string {
  return new Date(Math.min(Math.max(unixMs, 0), unixMsMax)).toISOString();
}

const units = [
  ["days", 86_400],
  ["hours", 3_600],
  ["minutes", 60],
] as const;

function describeAge(ms: number): string {
  // The start time is by another host's clock, which may be ahead.
  const seconds = Math.max(Math.floor(ms / 1_000), 0);
  const [unit, size] = units.find(([, size]) => seconds >= 2 * size) ?? ["seconds", 1];
  return seconds === 1 ? "1 second" : `${Math.floor(seconds / size)} ${unit}`;
}
