/**
 * Docker's adapter: all that the router learns about containers from Docker's API. It keeps containers and networks by Docker's events.
 *
 * Docker tells its plugins nothing about containers, and answers no question about one that is starting. Its lists of endpoints and of
 * containers do not wait, however, so `containerOfEndpoint` has the labels before the first packet (decision 0079).
 */
import type { ContainerInfo, DockerVersion, ImageInspectInfo, NetworkInspectInfo } from "dockerode";
import { type Fields, fieldsAt, messageIn, parseJson } from "../../base/fields.ts";
import { ipOf, parsePrefix } from "../../base/ip.ts";
import { setLatest } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import type { EgressInterface } from "../../host/attachment.ts";
import type { DockerApi, Subscription } from "../../host/docker.ts";
import { egressBridge } from "../../host/network-devices.ts";
import {
  type InspectedContainer,
  isHealthy,
  type ListedContainer,
  labelsIn,
  type Membership,
  parseInspected,
  parseListed,
  type Sent,
  type SentInspection,
} from "../../host/runtime-container.ts";
import type { ContainerSpec, ContainerSummary, RuntimeAdapter } from "../containers/container-spec.ts";
import type { Reported } from "../containers/descriptions.ts";
import type { FeatureContext } from "../feature.ts";
import { numberOf } from "../networks/network.ts";
import { inNetworkOrder } from "../networks/network-order.ts";
import { DaemonFiles } from "./daemon-files.ts";
import { type DockerNetwork, findNetwork, isWeaves, KnownNetworks, parseNetwork } from "./known-networks.ts";
import { serversAskedInside, withoutLoopback } from "./upstream-servers.ts";

/** A container during Docker's call `Join`. Its aliases, its health and its ports are not known yet. */
export interface StartingContainer extends ContainerSpec {
  /** The id of its network for multicast: the first whose driver is weave. Undefined for a foreign container. */
  readonly multicastNetwork: string | undefined;
}

/** A container as it was last inspected. */
export interface KnownContainer extends InspectedContainer {
  /** Those of its networks whose driver is not weave. */
  readonly ownMemberships: readonly Membership[];
}

/** A Docker that starts restarts its containers before its API answers. Each of them waits this long. */
const startingMs: Millis = 2_000;
/** A Docker that has answered before is only busy. It waits 30 seconds for its plugin. */
const busyMs: Millis = 10_000;
/** Docker answers about a container that is starting only when it has started, and a host may have thousands of stopped ones. */
const slowMs: Millis = 60_000;
const followed = {
  type: ["container", "network"],
  event: ["start", "rename", "connect", "disconnect", "create", "destroy", "health_status"],
};

/** The maximum number of images whose labels are cached. */
const imagesMax = 32;

export class DockerAdapter implements RuntimeAdapter {
  readonly runtime = "docker";
  readonly resubscribeAfterMs = 0;
  readonly sweptAtOnce = 16;
  readonly networks: KnownNetworks;
  readonly files: DaemonFiles;
  /** Docker has finished its start, and sends its events. */
  isUp = false;
  /** Called when `isUp` has become true. */
  onUp = (): void => {};
  /** `created`: the id of a new network; undefined: one was removed. */
  onNetworks = (_created: string | undefined): void => {};
  onInspected = (_container: KnownContainer): void => {};
  /** By the image's id, which is a digest that covers its labels. */
  readonly #imageLabels = new Map<string, Readonly<Record<string, string>>>();
  readonly #api: DockerApi;
  readonly #containers = new Map<string, KnownContainer>();
  /** Docker's major version. Undefined: not asked since it started. */
  #release: number | undefined;

  constructor(api: DockerApi, store: FeatureContext["store"]) {
    this.#api = api;
    this.files = new DaemonFiles(() => api.find());
    this.networks = new KnownNetworks(store, () => this.#read<NetworkInspectInfo[]>("/networks", this.#patienceMs));
  }

  /** By id, on all networks and also stopped ones. */
  get containers(): ReadonlyMap<string, KnownContainer> {
    return this.#containers;
  }

  needsEvents(): boolean {
    return this.isUp || this.#api.find() !== undefined;
  }

  async subscribe(changed: (id: string) => void): Promise<Subscription | undefined> {
    const subscription = await this.#api.watch(followed, (event) => this.#take(event, changed));
    if (subscription === undefined) return undefined;
    void subscription.ended.then(() => {
      this.isUp = false;
      this.#release = undefined;
    });
    this.isUp = true;
    this.networks.forget();
    this.onUp();
    return subscription;
  }

  #take(event: Fields, changed: (id: string) => void): void {
    const actor = fieldsAt(event, "Actor");
    const isOfNetwork = event["Type"] === "network";
    if (isOfNetwork && (event["Action"] === "create" || event["Action"] === "destroy")) {
      this.networks.forget();
      this.onNetworks(event["Action"] === "create" ? String(actor["ID"]) : undefined);
      return;
    }
    const id = isOfNetwork ? fieldsAt(actor, "Attributes")["container"] : actor["ID"];
    if (typeof id === "string") changed(id);
  }

  async inspect(id: string): Promise<ContainerSpec | undefined> {
    const answer = await this.#api.ask(`/containers/${encodeURIComponent(id)}/json`, { timeoutMs: slowMs });
    if (answer?.status === 404) {
      this.#containers.delete(id);
      return undefined;
    }
    if (answer?.status !== 200)
      throw new Error(
        `docker inspect fails: ${answer ? (messageIn(answer.text) ?? answer.status) : "Docker does not answer"}`,
      );
    const container = parseInspected(JSON.parse(answer.text) as SentInspection);
    const networks = await this.networks.including(container.networks.map(({ network }) => network));
    const joined = joinedBy(container, networks);
    const known = { ...container, ownMemberships: joined.filter(({ on }) => !isWeaves(on)) };
    this.#containers.set(id, known);
    this.onInspected(known);
    const { netns, dnsServers, published } = container;
    return {
      ...specOf(container, joined),
      netns,
      isHealthy: isHealthy(container),
      // Docker keeps the host's servers as they were at the container's start, and so does the row.
      resolvers: dnsServers.length > 0 ? await this.resolversFor(dnsServers) : undefined,
      dnsServers: this.#chosenServers(dnsServers),
      // Without Docker's rules, docker-proxy carries all connections, as any other program of the host might.
      published: published.length > 0 && this.files.writesRules() ? published : undefined,
    };
  }

  /** All containers, because the names on Docker's own networks come before those of the mesh. */
  async list(): Promise<readonly ContainerSummary[]> {
    const before = new Set(this.#containers.keys());
    const listed = await this.listContainers({}, slowMs);
    if (listed === undefined) throw new Error("Docker does not answer. Check docker ps");
    for (const id of before.difference(new Set(listed.map(({ id }) => id)))) this.#containers.delete(id);
    const networks = await this.networks.including([]);
    return listed.map((container) => {
      const { id, name, isRunning } = container;
      const endpoints = joinedBy(container, networks).map(({ on, endpoint }) => [on.id, endpoint]);
      return { id, isRunning, needsEvents: isRunning, revision: { name, isRunning, endpoints } };
    });
  }

  /** Lists running and stopped containers, without waiting for any. Undefined: Docker does not answer. */
  async listContainers(filters: object, timeoutMs: Millis): Promise<readonly ListedContainer[] | undefined> {
    const path = `/containers/json?all=1&filters=${encodeURIComponent(JSON.stringify(filters))}`;
    return (await this.#read<ContainerInfo[]>(path, timeoutMs))?.map(parseListed);
  }

  async imageLabels(image: string): Promise<Readonly<Record<string, string>> | undefined> {
    const known = this.#imageLabels.get(image);
    if (known !== undefined) return known;
    const inspected = await this.#read<ImageInspectInfo>(`/images/${encodeURIComponent(image)}/json`, busyMs);
    const labels = inspected && labelsIn(inspected.Config?.Labels);
    if (labels !== undefined && inspected?.Id === image) setLatest(this.#imageLabels, image, labels, imagesMax);
    return labels;
  }

  /** Undefined: Docker does not answer in time, or does not list the endpoint. */
  async containerOfEndpoint(networkId: string, endpoint: string): Promise<StartingContainer | undefined> {
    const network = await this.#read<NetworkInspectInfo>(
      `/networks/${encodeURIComponent(networkId)}`,
      this.#patienceMs,
    );
    const name = Object.values(network?.Containers ?? {}).find((sent) => sent?.EndpointID === endpoint)?.Name;
    if (network === undefined || !name) return undefined;
    // Not from `containers`, because Docker has no event for a stopped container that joins a network.
    const container = (await this.listContainers({ name: [name] }, this.#patienceMs))?.find((own) => own.name === name);
    if (container === undefined) return undefined;
    const own = [parseNetwork(network)];
    // The event about a network that was just created again may still be on its way.
    const networks = container.networks.every((on) => findNetwork(own, on.network)) ? own : await this.networks.read();
    if (networks === undefined) return undefined;
    const joined = joinedBy(container, networks);
    const spec = specOf(container, joined);
    const [first] = inNetworkOrder(
      joined.filter(({ on }) => isWeaves(on)),
      ({ on }) => on.name,
    );
    const given = this.files.dnsServersOf(container.id);
    const [resolvers, dnsServers] = [await this.resolversFor(given), this.#chosenServers(given)];
    return { ...spec, resolvers, dnsServers, multicastNetwork: spec.isForeign ? undefined : first?.on.id };
  }

  /** As `EndpointRow.dnsServers`. A loopback address means a server inside the container, which the router does not ask. */
  #chosenServers(given: readonly unknown[]): readonly string[] | undefined {
    const servers = withoutLoopback(given.length > 0 ? given : this.files.option("dns"));
    return servers.length > 0 ? servers : undefined;
  }

  /** As `EndpointRow.resolvers`. `given`: the container's `--dns`. */
  resolversFor(given: readonly unknown[]): Promise<readonly string[]> {
    return serversAskedInside(given.length > 0 ? given : this.files.option("dns"), async () => {
      if (this.#release !== undefined) return this.#release;
      const version = await this.#read<DockerVersion>("/version", startingMs / 4);
      if (version !== undefined) this.#release = Number.parseInt(String(version.Version), 10);
      return this.#release ?? 0;
    });
  }

  /** By the container's id, its interface on docker_gwbridge. Empty if Docker does not answer, as while it starts. */
  async egressInterfaces(): Promise<ReadonlyMap<string, Omit<EgressInterface, "port">>> {
    const network = await this.#read<NetworkInspectInfo>(`/networks/${egressBridge}`, startingMs / 2);
    const entries = Object.entries(network?.Containers ?? {}).flatMap(([id, sent]) => {
      const prefixes = [sent?.IPv4Address, sent?.IPv6Address].flatMap((text) => parsePrefix(text ?? "") ?? []);
      return sent?.MacAddress ? [[id, { mac: sent.MacAddress, addresses: prefixes.map(ipOf) }] as const] : [];
    });
    return new Map(entries);
  }

  /** Resolves when Docker has answered a question about this container, or without `id` one that needs no lock. False: it has not. */
  async answers(id?: string): Promise<boolean> {
    return (await this.#api.ask(id === undefined ? "/_ping" : `/containers/${id}/json`)) !== undefined;
  }

  /** How long the router waits for an answer while Docker waits for its plugin. */
  get #patienceMs(): Millis {
    return this.isUp ? busyMs : startingMs;
  }

  /** Undefined: Docker does not have the object, or does not answer. */
  async #read<Published>(path: string, timeoutMs: Millis): Promise<Sent<Published> | undefined> {
    const answer = await this.#api.ask(path, { timeoutMs });
    return answer?.status === 200 ? ((parseJson(answer.text) ?? undefined) as Sent<Published> | undefined) : undefined;
  }
}

type Joined = Membership & { readonly on: DockerNetwork };

/** A stopped container may name a network that is removed, which is left out. */
function joinedBy(container: ListedContainer, networks: readonly DockerNetwork[]): readonly Joined[] {
  return container.networks.flatMap((membership) => {
    const on = findNetwork(networks, membership.network);
    return on === undefined ? [] : { ...membership, network: on.name, on };
  });
}

export function reportedOf({ id, name, labels, image }: ListedContainer): Reported & { readonly runtime: "docker" } {
  return { id, name, runtime: "docker", labels, image };
}

/** The spec without what only `inspect` reports: the namespace, the health, the DNS servers and the ports. */
function specOf(container: ListedContainer, joined: readonly Joined[]): ContainerSpec {
  const others = joined.flatMap(({ on }) => (isWeaves(on) ? [] : on));
  return {
    ...reportedOf(container),
    netns: undefined,
    isHealthy: true,
    isInternal: joined.length > 0 && joined.every(({ on }) => on.isInternal),
    isForeign: findNetwork(others, container.firstNetwork ?? "") !== undefined,
    networks: joined
      .filter(({ on }) => isWeaves(on))
      .map(({ on, endpoint, priority, aliases }) => {
        return { network: numberOf(on.name), endpoint, priority, names: [container.name, ...aliases] };
      }),
    ownNetworks: others
      .filter(({ driver }) => driver !== "null")
      .map(({ name, isInternal }) => ({ name, hasEgress: !isInternal })),
  };
}
