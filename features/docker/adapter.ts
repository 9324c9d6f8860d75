/**
 * The adapter for Docker: reads all that the router learns about containers from Docker's API, and keeps a copy of
 * containers and networks current by Docker's events.
 *
 * Docker tells its plugins nothing about containers, and blocks an inspection of a container that is starting. Its
 * lists of endpoints and of containers do not block, however, so `containerOfEndpoint` has the labels before the first
 * packet (features/containers/README.md#closed-ports).
 */

import type { ContainerInfo, DockerVersion, ImageInspectInfo, NetworkInspectInfo } from "dockerode";
import * as v from "valibot";
import { Revision } from "../../base/input.ts";
import { type IpFamily, ipFamilies, ipOf, parsePrefix } from "../../base/ip.ts";
import { read } from "../../base/json/read.ts";
import { fieldsOf, optionalObject, optionalText } from "../../base/json/schema.ts";
import { type Fields, isFields, messageIn, parseJson } from "../../base/json/values.ts";
import { setLatest } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import type { EgressInterface } from "../../host/containers/attachment.ts";
import { egressBridge } from "../../host/devices/network-devices.ts";
import type { DockerApi, Subscription } from "../../host/runtimes/docker.ts";
import {
  type DockerListEntry,
  isHealthy,
  type NetworkMembership,
  parseInspected,
  parseListed,
  runtimeLabelsIn,
  type Sent,
  type SentInspection,
} from "../../host/runtimes/runtime-container.ts";
import type {
  BridgedContainer,
  ContainerSpec,
  ContainerSummary,
  RuntimeAdapter,
} from "../containers/container-spec.ts";
import type { Reported } from "../containers/descriptions.ts";
import type { HostAllowlists } from "../containers/host-allowlists.ts";
import type { ExaminedContainer } from "../containers/label-gaps.ts";
import type { ContainerStart } from "../containers/label-warnings.ts";
import { sharedDetailsOf } from "../containers/shared-labels.ts";
import type { FeatureContext } from "../feature.ts";
import { numberOf } from "../networks/network.ts";
import { inNetworkOrder } from "../networks/network-order.ts";
import type { Release } from "./address-order.ts";
import { DaemonFiles, type FileReader } from "./daemon-files.ts";
import {
  type DockerNetwork,
  findNetwork,
  isWeaveNetwork,
  KnownNetworks,
  parseDockerNetwork,
} from "./known-networks.ts";
import { StopSignals } from "./stop-signals.ts";
import { serversAskedInside, withoutLoopback } from "./upstream-servers.ts";

/** The part of `DockerPlatform` that the adapter uses. */
interface AdapterPlatform {
  readonly api: DockerApi;
  readonly files: FileReader;
  readonly hostNameServers: () => readonly string[];
  readonly unixMs: () => number;
}

/** A container during Docker's call `Join`. Its aliases, its health and its ports are not known yet. */
export interface StartingContainer extends ContainerSpec {
  /** True if Docker is connecting a further network to a container that has started already. */
  readonly isRunning: boolean;
  /**
   * The id of the network that carries the container's multicast: its first network whose driver is weave. Undefined
   * if the container was created on a network of another driver.
   */
  readonly multicastNetwork: string | undefined;
  /** The network that the container is joining. Docker does not pass its labels to `CreateNetwork`. */
  readonly joining: { readonly name: string; readonly labels: Readonly<Record<string, string>> };
}

/** A container as it was last inspected. */
export interface KnownContainer extends ExaminedContainer {
  /** The container's networks whose driver is not weave. */
  readonly ownMemberships: readonly NetworkMembership[];
}

/** Receives the starts of the containers that have a label, on any network. */
interface StartWatcher {
  readonly label: string;
  /** Returns the time after which past starts are wanted too, in milliseconds since the Unix epoch. */
  sinceMs(): number;
  started(start: ContainerStart): void;
}

/**
 * The timeout for API requests while dockerd is starting. dockerd restarts its containers before its API answers, so
 * the start of each container is delayed by this timeout.
 */
const startingMs: Millis = 2_000;
/**
 * The timeout for API requests once dockerd has started, when a slow answer only means that it is busy. The timeout
 * must stay below the 30 seconds that Docker waits for its plugin.
 */
const busyMs: Millis = 10_000;
/**
 * The timeout for inspections and full lists. An inspection blocks until the container has started, and a host may have
 * thousands of stopped containers.
 */
const slowMs: Millis = 60_000;
const followed = {
  type: ["container", "network"],
  event: [
    "start",
    "die",
    "rename",
    "connect",
    "disconnect",
    "create",
    "destroy",
    "health_status",
    "kill",
    "pause",
    "unpause",
  ],
};

/** The key in the store for the version of the last dockerd that answered. */
const versionKey = "docker/version";

/** The maximum number of images whose labels are cached. */
const imagesMax = 32;

/** An event of `GET /events`. The actor of a network's event is the network, and its attributes name the container. */
const DockerEvent = fieldsOf({
  Type: optionalText,
  Action: optionalText,
  timeNano: v.optional(v.number(), 0),
  Actor: v.optional(fieldsOf({ ID: optionalText, Attributes: optionalObject }), {}),
});

export class DockerAdapter implements RuntimeAdapter {
  readonly runtime = "docker";
  readonly resubscribeAfterMs = 0;
  readonly sweptAtOnce = 16;
  readonly networks: KnownNetworks;
  readonly files: DaemonFiles;
  /** Whether Docker has finished starting, and sends its events. */
  isUp = false;
  /** Advances when `isUp` has become true. */
  readonly starts = new Revision();
  /** Advances when Docker has created or removed a network. */
  readonly networkChanges = new Revision();
  readonly #creationWatchers: ((id: string) => void)[] = [];
  readonly #inspectionWatchers: ((container: KnownContainer) => void)[] = [];
  #startWatcher: StartWatcher | undefined;
  /**
   * Caches the labels of images by image id. The id is a digest that covers the labels, so an entry never becomes
   * stale.
   */
  readonly #imageLabels = new Map<string, Readonly<Record<string, string>>>();
  readonly #api: DockerApi;
  readonly #hostNameServers: () => readonly string[];
  readonly #containers = new Map<string, KnownContainer>();
  readonly #stopSignals: StopSignals;
  readonly #unixMs: () => number;
  readonly #store: FeatureContext["store"];
  /** Undefined until the router has asked the current dockerd. */
  #version: string | undefined;

  constructor(
    { api, files, hostNameServers, unixMs }: AdapterPlatform,
    store: FeatureContext["store"],
    allowlists: HostAllowlists,
  ) {
    this.#unixMs = unixMs;
    this.#stopSignals = new StopSignals(unixMs);
    this.#api = api;
    this.#store = store;
    this.files = new DaemonFiles(() => api.find(), files);
    this.#hostNameServers = hostNameServers;
    this.networks = new KnownNetworks(store, allowlists, () =>
      this.#read<NetworkInspectInfo[]>("/networks", this.#replyTimeoutMs),
    );
  }

  /**
   * All inspected containers, keyed by id. This includes stopped containers, and those on networks of other drivers.
   */
  get containers(): ReadonlyMap<string, KnownContainer> {
    return this.#containers;
  }

  /** Calls `created` with the id of each network that Docker creates. */
  watchNewNetworks(created: (id: string) => void): void {
    this.#creationWatchers.push(created);
  }

  /** Calls `inspected` after each inspection, when `containers` already has the result. */
  watchInspections(inspected: (container: KnownContainer) => void): void {
    this.#inspectionWatchers.push(inspected);
  }

  /** Sets the only watcher of starts. It also gets those that Docker remembers from before each subscription. */
  watchStarts(watcher: StartWatcher): void {
    this.#startWatcher = watcher;
  }

  needsEvents(): boolean {
    return this.isUp || this.#api.find() !== undefined;
  }

  async subscribe(changed: (id: string) => void, stopping: (id: string) => void): Promise<Subscription | undefined> {
    const subscription = await this.#api.watch(followed, (event) => this.#take(event, changed, stopping));
    if (subscription === undefined) return undefined;
    void subscription.ended.then(() => {
      this.isUp = false;
      this.#version = undefined;
    });
    const sinceMs = this.#startWatcher?.sinceMs();
    this.isUp = true;
    this.networks.forget();
    this.starts.advance();
    for (const event of await this.#pastEvents()) {
      if (event["Action"] === "kill") this.#take(event, changed, stopping);
      else this.#noteStart(event, sinceMs);
    }
    return subscription;
  }

  /** Returns the signals and starts among the last 256 events, which Docker keeps. A restarting router has missed them. */
  async #pastEvents(): Promise<readonly Fields[]> {
    const filters = encodeURIComponent(JSON.stringify({ type: ["container"], event: ["kill", "start"] }));
    const until = (this.#unixMs() / 1_000).toFixed(3);
    const answer = await this.#api.ask(`/events?since=1&until=${until}&filters=${filters}`, { timeoutMs: startingMs });
    return answer?.status === 200 ? answer.text.split("\n").map(parseJson).filter(isFields) : [];
  }

  /** The attributes of a container's event are its name and its labels. */
  #noteStart(sent: Fields, sinceMs = 0): void {
    const { Actor: actor, timeNano } = read(DockerEvent, sent);
    const watcher = this.#startWatcher;
    const atMs = timeNano / 1e6;
    if (watcher === undefined || actor.ID === undefined || atMs <= sinceMs) return;
    if (watcher.label in actor.Attributes)
      watcher.started({ id: actor.ID, name: String(actor.Attributes["name"]), atMs });
  }

  #isStopping(id: string): boolean {
    const container = this.#containers.get(id);
    return container?.isRunning === true && this.#stopSignals.isStopping(container);
  }

  #take(sent: Fields, changed: (id: string) => void, stopping: (id: string) => void): void {
    const { Type: type, Action: action, Actor: actor, timeNano } = read(DockerEvent, sent);
    if (action === "kill" && actor.ID !== undefined) {
      this.#stopSignals.record(actor.ID, Number(actor.Attributes["signal"]), timeNano / 1e6);
      if (this.#isStopping(actor.ID)) stopping(actor.ID);
      return;
    }
    if (action === "start") this.#noteStart(sent);
    // A network's event reports the exit of any other container.
    if (action === "die" && this.#containers.get(actor.ID ?? "")?.networkHolder === undefined) return;
    const isOfNetwork = type === "network";
    if (isOfNetwork && (action === "create" || action === "destroy")) {
      this.networks.forget();
      this.networkChanges.advance();
      if (action === "create" && actor.ID !== undefined)
        for (const created of this.#creationWatchers) created(actor.ID);
      return;
    }
    const id = isOfNetwork ? actor.Attributes["container"] : actor.ID;
    if (typeof id === "string") changed(id);
  }

  bridged(): readonly BridgedContainer[] {
    const running = [...this.#containers.values()].filter(({ isRunning }) => isRunning);
    const natFamilies = running.some(({ published }) => published.length > 0) ? this.#natFamilies() : [];
    return running.map(({ id, ownMemberships, published }) => ({
      id,
      runtime: this.runtime,
      addresses: ownMemberships.flatMap(({ addresses }) => addresses),
      published,
      natFamilies,
    }));
  }

  #natFamilies(): readonly IpFamily[] {
    const [major] = releaseOf(this.#version ?? this.#storedVersion());
    const writesRules = { IPv4: this.files.writesRules(), IPv6: this.files.writesIpv6Rules(major) };
    return ipFamilies.filter((family) => writesRules[family]);
  }

  async inspect(id: string): Promise<ContainerSpec | undefined> {
    const answer = await this.#api.ask(`/containers/${encodeURIComponent(id)}/json`, { timeoutMs: slowMs });
    if (answer?.status === 404) {
      this.#containers.delete(id);
      return undefined;
    }
    if (answer?.status !== 200)
      throw new Error(
        `docker inspect failed: ${answer ? (messageIn(answer.text) ?? answer.status) : "Docker is not responding"}`,
      );
    const container = parseInspected(JSON.parse(answer.text) as SentInspection);
    const networks = await this.networks.including(container.networks.map(({ network }) => network));
    const joined = joinedBy(container, networks);
    const ownMemberships = joined.filter(({ on }) => !isWeaveNetwork(on));
    const known = { ...container, ownMemberships, isOnWeave: container.networks.length > ownMemberships.length };
    this.#containers.set(id, known);
    for (const inspected of this.#inspectionWatchers) inspected(known);
    const { netns, dnsServers, resolvConf, published, networkStack } = container;
    return {
      ...specOf(container, joined),
      netns,
      networkStack,
      isHealthy: isHealthy(container),
      isThrowAway: container.isThrowAway,
      shared: sharedDetailsOf(container),
      // Without `--dns`, leave the row's resolvers unchanged: Docker keeps the host's DNS servers as they were at the
      // container's start.
      resolvers: dnsServers.length > 0 ? await this.resolversFor(dnsServers) : undefined,
      dnsServers: this.#chosenServers(dnsServers),
      resolvConf,
      // Report no published ports if Docker writes no firewall rules. docker-proxy then opens all connections, like any
      // other program of the host.
      published: published.length > 0 && this.files.writesRules() ? published : undefined,
      isStopping: this.#isStopping(id),
    };
  }

  /**
   * Lists all containers, even those without a weave network, because names on Docker's own networks take precedence
   * over the mesh's names.
   */
  async list(): Promise<readonly ContainerSummary[]> {
    const before = new Set(this.#containers.keys());
    const listed = await this.listContainers({}, slowMs);
    if (listed === undefined) throw new Error("Docker is not responding. Check that docker ps works");
    const ids = new Set(listed.map(({ id }) => id));
    for (const id of before.difference(ids)) this.#containers.delete(id);
    this.#stopSignals.keepOnly(ids.union(new Set(this.#containers.keys())));
    const networks = await this.networks.including([]);
    return listed.map((container) => {
      const { id, name, isRunning } = container;
      const endpoints = joinedBy(container, networks).map(({ on, endpoint }) => [on.id, endpoint]);
      // With `isStopping` in the revision, a sweep clears the mark of a container that has survived its stop signal.
      const revision = { name, isRunning, endpoints, isStopping: this.#isStopping(id) };
      return { id, isRunning, needsEvents: isRunning, revision };
    });
  }

  /**
   * Lists running and stopped containers. The request does not block on a starting container. Returns undefined if
   * Docker does not answer.
   */
  async listContainers(filters: object, timeoutMs: Millis): Promise<readonly DockerListEntry[] | undefined> {
    const path = `/containers/json?all=1&filters=${encodeURIComponent(JSON.stringify(filters))}`;
    return (await this.#read<ContainerInfo[]>(path, timeoutMs))?.map(parseListed);
  }

  async refreshNetworks(): Promise<void> {
    if (this.isUp) await this.networks.read();
  }

  async imageLabels(image: string): Promise<Readonly<Record<string, string>> | undefined> {
    const known = this.#imageLabels.get(image);
    if (known !== undefined) return known;
    const inspected = await this.#read<ImageInspectInfo>(`/images/${encodeURIComponent(image)}/json`, busyMs);
    const labels = inspected && runtimeLabelsIn(inspected.Config?.Labels);
    if (labels !== undefined && inspected?.Id === image) setLatest(this.#imageLabels, image, labels, imagesMax);
    return labels;
  }

  /**
   * Finds the starting container that has this endpoint. Returns undefined if Docker does not answer in time, or does
   * not list the endpoint.
   */
  async containerOfEndpoint(networkId: string, endpoint: string): Promise<StartingContainer | undefined> {
    const network = await this.#read<NetworkInspectInfo>(
      `/networks/${encodeURIComponent(networkId)}`,
      this.#replyTimeoutMs,
    );
    const name = Object.values(network?.Containers ?? {}).find((sent) => sent?.EndpointID === endpoint)?.Name;
    if (network === undefined || !name) return undefined;
    // Ask Docker instead of using the cached containers, because Docker sends no event when a stopped container joins a
    // network.
    const container = (await this.listContainers({ name: [name] }, this.#replyTimeoutMs))?.find(
      (own) => own.name === name,
    );
    if (container === undefined) return undefined;
    const own = [parseDockerNetwork(network)];
    // Read the other networks afresh, because the event about a network that was just recreated may not have arrived
    // yet.
    const networks = container.networks.every((on) => findNetwork(own, on.network)) ? own : await this.networks.read();
    if (networks === undefined) return undefined;
    const joined = joinedBy(container, networks);
    const spec = specOf(container, joined);
    const [first] = inNetworkOrder(
      joined.filter(({ on }) => isWeaveNetwork(on)),
      ({ on }) => on.name,
    );
    const given = this.files.dnsServersOf(container.id);
    const resolvers = await this.resolversFor(given);
    const dnsServers = this.#chosenServers(given);
    const multicastNetwork = spec.isForeign ? undefined : first?.on.id;
    const { isRunning } = container;
    const joining = { name: String(network.Name), labels: runtimeLabelsIn(network.Labels) };
    return { ...spec, isRunning, resolvers, dnsServers, multicastNetwork, joining };
  }

  /**
   * Returns the servers from `--dns` of the container, or else of dockerd, for `EndpointRow.dnsServers`. Loopback
   * addresses are left out: they mean a server inside the container, which the router does not query.
   */
  #chosenServers(given: readonly unknown[]): readonly string[] | undefined {
    const servers = withoutLoopback(given.length > 0 ? given : this.files.option("dns"));
    return servers.length > 0 ? servers : undefined;
  }

  /**
   * Returns the DNS servers that Docker's resolver queries from inside a container. `given` holds the values of the
   * container's `--dns`.
   */
  resolversFor(given: readonly unknown[]): Promise<readonly string[]> {
    const major = async () => releaseOf(await this.#askVersion())[0];
    return serversAskedInside(given.length > 0 ? given : this.files.option("dns"), this.#hostNameServers, major);
  }

  /** Returns Docker's release. A starting dockerd does not answer, and is assumed to have that of the previous one. */
  async release(): Promise<Release> {
    const previous = this.#storedVersion();
    const version = this.isUp || previous === undefined ? await this.#askVersion(startingMs) : undefined;
    if (version !== undefined && version !== previous)
      this.#store.write([{ key: versionKey, value: Buffer.from(version) }]);
    return releaseOf(version ?? previous);
  }

  #storedVersion(): string | undefined {
    const stored = this.#store.get(versionKey);
    return stored && Buffer.from(stored).toString();
  }

  async #askVersion(timeoutMs: Millis = startingMs / 4): Promise<string | undefined> {
    const sent = this.#version === undefined ? await this.#read<DockerVersion>("/version", timeoutMs) : undefined;
    if (sent !== undefined) this.#version = String(sent.Version);
    return this.#version;
  }

  /**
   * Returns each container's interface on docker_gwbridge, keyed by container id. Empty if Docker does not answer, as
   * while it starts.
   */
  async egressInterfaces(): Promise<ReadonlyMap<string, Omit<EgressInterface, "port">>> {
    const network = await this.#read<NetworkInspectInfo>(`/networks/${egressBridge}`, startingMs / 2);
    const entries = Object.entries(network?.Containers ?? {}).flatMap(([id, sent]) => {
      const prefixes = [sent?.IPv4Address, sent?.IPv6Address].flatMap((text) => parsePrefix(text ?? "") ?? []);
      return sent?.MacAddress ? [[id, { mac: sent.MacAddress, addresses: prefixes.map(ipOf) }] as const] : [];
    });
    return new Map(entries);
  }

  /**
   * Inspects the container, and returns whether Docker answered. Docker blocks this request while it holds the
   * container's lock. Without `id`, it sends a ping, which needs no lock.
   */
  async answers(id?: string): Promise<boolean> {
    return (await this.#api.ask(id === undefined ? "/_ping" : `/containers/${id}/json`)) !== undefined;
  }

  /** How long the router waits for an answer while Docker waits for its plugin. */
  get #replyTimeoutMs(): Millis {
    return this.isUp ? busyMs : startingMs;
  }

  /** Reads an object from Docker's API. Returns undefined if Docker does not have the object, or does not answer. */
  async #read<Published>(path: string, timeoutMs: Millis): Promise<Sent<Published> | undefined> {
    const answer = await this.#api.ask(path, { timeoutMs });
    return answer?.status === 200 ? ((parseJson(answer.text) ?? undefined) as Sent<Published> | undefined) : undefined;
  }
}

function releaseOf(version = ""): Release {
  const [major, minor] = version.split(".").map((part) => Number.parseInt(part, 10));
  return [major || 0, minor || 0];
}

type Joined = NetworkMembership & { readonly on: DockerNetwork };

/**
 * Pairs the container's memberships with their networks. It leaves out removed networks, which a stopped container may
 * still name.
 */
function joinedBy(container: DockerListEntry, networks: readonly DockerNetwork[]): readonly Joined[] {
  return container.networks.flatMap((membership) => {
    const on = findNetwork(networks, membership.network);
    return on === undefined ? [] : { ...membership, network: on.name, on };
  });
}

export function reportedOf({ id, name, labels, image }: DockerListEntry): Reported & { readonly runtime: "docker" } {
  return { id, name, runtime: "docker", labels, image };
}

/**
 * Builds a container's spec from Docker's list of containers. It lacks what only `inspect` reports: the namespace, the
 * health, the DNS servers and the ports.
 */
function specOf(container: DockerListEntry, joined: readonly Joined[]): ContainerSpec {
  const others = joined.flatMap(({ on }) => (isWeaveNetwork(on) ? [] : on));
  return {
    ...reportedOf(container),
    netns: undefined,
    isHealthy: true,
    isInternal: joined.length > 0 && joined.every(({ on }) => on.isInternal),
    isForeign: findNetwork(others, container.firstNetwork ?? "") !== undefined,
    networks: joined
      .filter(({ on }) => isWeaveNetwork(on))
      .map(({ on, endpoint, priority, aliases }) => {
        return { network: numberOf(on.name), endpoint, priority, names: [container.name, ...aliases] };
      }),
    ownNetworks: others
      .filter(({ driver }) => driver !== "null")
      .map(({ name, isInternal }) => ({ name, hasEgress: !isInternal })),
  };
}
