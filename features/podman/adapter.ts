/**
 * The adapter for podman: reads all that the router learns about containers by running the `podman` command. netavark
 * passes neither labels nor health, and podman answers an inspection only after the container has started. So a
 * container's bridge port is blocked at first, until its labels are known
 * (features/podman/README.md#labels-after-the-start).
 */
import type { ImageInspectInfo } from "dockerode";
import * as v from "valibot";
import { ignoring, WeaveError } from "../../base/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { ipFamilies } from "../../base/ip.ts";
import { read } from "../../base/json/read.ts";
import { fieldsOf, optionalListOf, optionalObject, optionalText } from "../../base/json/schema.ts";
import { type Fields, isFields, parseJson } from "../../base/json/values.ts";
import type { Millis } from "../../base/time.ts";
import type { Subscription } from "../../host/runtimes/docker.ts";
import type { PodmanProgram } from "../../host/runtimes/podman.ts";
import {
  type InspectedContainer,
  isHealthy,
  parseInspected,
  runtimeLabelsIn,
  type Sent,
  type SentInspection,
} from "../../host/runtimes/runtime-container.ts";
import { atMost, coalesced } from "../../host/serialize.ts";
import { egressLabel } from "../containers/allowlist.ts";
import type {
  BridgedContainer,
  ContainerSpec,
  ContainerSummary,
  RuntimeAdapter,
} from "../containers/container-spec.ts";
import type { Reported } from "../containers/descriptions.ts";
import type { HostAllowlists, RuntimeNetwork } from "../containers/host-allowlists.ts";
import type { ExaminedContainer } from "../containers/label-gaps.ts";
import type { ContainerStart, StrayNetwork } from "../containers/label-warnings.ts";
import { sharedDetailsOf, shareLabel } from "../containers/shared-labels.ts";
import { defaultNetworkName, numberOf } from "../networks/network.ts";
import { NetworkJson, runtimeNetworkOf } from "./call.ts";

/** One of podman's networks, of any driver. */
interface KnownNetwork {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  /** The number of the mesh's network, if the driver is weave. */
  readonly inMesh: number | undefined;
  readonly isInternal: boolean;
  readonly hasDns: boolean;
  readonly hasEgressLabel: boolean;
}

/** A container whose events the adapter follows: it has a health check, is a replica, or holds a pod's namespace. */
interface Watched {
  readonly pod: string | undefined;
  /** The status in the last event about the container, or about each container of the pod. */
  readonly statuses: Map<string, string | undefined>;
}

/** How many containers are inspected concurrently. Each inspection runs a podman process. */
const inspectionsAtOnce = 4;
/** The timeout for reading podman's event log. A container's start waits for that read. */
const logMsMax: Millis = 10_000;
const followed = ["type=container", "event=start", "event=died", "event=health_status", "event=pause", "event=unpause"];
/** podman's exit status for its own errors. */
const failed = 125;

/** A line of `podman events --format=json`. In the events of a creation and a start, `Attributes` are the labels. */
const PodmanEvent = fieldsOf({
  ID: optionalText,
  Name: optionalText,
  /** podman 4 dates an event with `Time`, and podman 5 with `timeNano`. */
  Time: optionalText,
  timeNano: v.optional(v.number()),
  PodID: optionalText,
  Status: optionalText,
  health_status: optionalText,
  Image: optionalText,
  Attributes: optionalObject,
});
/** An item of `podman ps --format=json`. */
const ListedContainer = fieldsOf({ Networks: optionalListOf(v.string()) });

export class PodmanAdapter implements RuntimeAdapter {
  readonly runtime = "podman";
  readonly resubscribeAfterMs = 10_000;
  readonly sweptAtOnce = inspectionsAtOnce / 2;
  readonly isUp = true;
  readonly #podman: PodmanProgram;
  readonly #limited = atMost(inspectionsAtOnce);
  /** podman's networks, keyed by name. podman has no events for networks, so each `list` reads them again. */
  #networks = new Map<string, KnownNetwork>();
  /** The containers whose health is followed by events, keyed by id. */
  readonly #watched = new Map<string, Watched>();
  /** The running containers that are on a network of podman's own, keyed by id. */
  readonly #bridged = new Map<string, BridgedContainer>();
  /** The callback of the current subscription. Undefined if there is none. */
  #changed: ((id: string) => void) | undefined;
  /** Why `podman events` last exited. The next event clears it. */
  #eventsEnd: string | undefined;

  readonly #allowlists: HostAllowlists;
  /** The networks that netavark has passed since the last listing began, which may therefore lack them. By id. */
  readonly #noted = new Map<string, RuntimeNetwork>();

  constructor(podman: PodmanProgram, allowlists: HostAllowlists) {
    this.#allowlists = allowlists;
    this.#podman = podman;
  }

  /**
   * Whether any container's health must be followed. Events need a running podman process, so they are used only for
   * health. The plugin's calls show all other changes of a running container.
   */
  needsEvents(): boolean {
    return this.#watched.size > 0;
  }

  warnings(): readonly string[] {
    if (this.#eventsEnd === undefined || !this.needsEvents()) return [];
    return [
      `DNS picks up health changes in podman containers only every ${this.resubscribeAfterMs / 1_000} seconds, because podman events ${this.#eventsEnd}. Check events_logger in containers.conf`,
    ];
  }

  async subscribe(changed: (id: string) => void): Promise<Subscription> {
    const { ended, end } = this.#podman.watch(followed, (event) => this.#take(event));
    this.#changed = changed;
    void ended.then((reason) => {
      if (this.#changed !== changed) return;
      this.#changed = undefined;
      this.#eventsEnd = reason;
    });
    const unsubscribe = () => {
      this.#changed = undefined;
      this.#eventsEnd = undefined;
      end();
    };
    return { ended, end: unsubscribe };
  }

  /**
   * Reports an event only if the container's status has changed, because podman sends one for each run of a health
   * check.
   */
  #take(sent: Fields): void {
    const event = read(PodmanEvent, sent);
    const { ID: container = "", PodID: pod } = event;
    const status = event.health_status ?? event.Status;
    this.#eventsEnd = undefined;
    for (const [id, watched] of this.#watched) {
      const isMeant = id === container || (pod !== undefined && pod === watched.pod);
      if (!isMeant || watched.statuses.get(container) === status) continue;
      if (status === "died") watched.statuses.delete(container);
      else watched.statuses.set(container, status);
      this.#changed?.(id);
    }
  }

  /**
   * Takes a network that netavark has passed to the plugin, and puts its allowlist in force. Caching the network saves
   * one run of podman during a container's start.
   * @throws STORE_FULL
   */
  noteNetwork(network: Fields): void {
    const known = parseNetwork(network);
    this.#networks.set(known.name, known);
    const listed = runtimeNetworkOf(network);
    this.#noted.set(listed.id, listed);
    this.#allowlists.addNetwork(this.runtime, listed);
  }

  /** Whether podman's own DNS server answers on the network with this name. */
  hasOwnDns(name: string): boolean {
    const { driver, hasDns = false } = this.#networks.get(name) ?? {};
    return driver === "bridge" && hasDns;
  }

  bridged(): readonly BridgedContainer[] {
    return [...this.#bridged.values()];
  }

  #noteBridges(id: string, container: InspectedContainer | undefined): void {
    const own = container?.networks.filter(({ network }) => !this.#networks.get(network)?.driver.startsWith("weave"));
    const addresses = own?.flatMap((membership) => membership.addresses) ?? [];
    if (!container?.isRunning || addresses.length === 0) this.#bridged.delete(id);
    else
      this.#bridged.set(id, {
        id,
        runtime: this.runtime,
        addresses,
        published: container.published,
        natFamilies: ipFamilies,
      });
  }

  inspect(id: string): Promise<ContainerSpec | undefined> {
    return this.#limited(async () => {
      const container = await this.#inspect(id);
      if (container?.networks.some(({ network }) => !this.#networks.has(network))) await this.#readNetworks();
      const spec = container && (await this.#specOf(container));
      this.#noteBridges(id, container);
      const hasHealth = container !== undefined && mayChangeHealth(container);
      if (!hasHealth || spec?.networks.length === 0) this.#watched.delete(id);
      else if (!this.#watched.has(id)) {
        this.#watched.set(id, { pod: container.pod, statuses: new Map() });
        // Inspect the container again. Its events were ignored until now, so a change since the inspection is lost.
        this.#changed?.(id);
      }
      return spec;
    });
  }

  async #inspect(id: string): Promise<InspectedContainer | undefined> {
    try {
      const [sent] = await this.#ask(["container", "inspect"], id);
      return parseInspected(sent as SentInspection);
    } catch (error) {
      // Ask whether the container exists, because podman exits with the same status for all of its errors.
      if (await this.mayExist(id)) throw error;
      return undefined;
    }
  }

  async #specOf(container: InspectedContainer): Promise<ContainerSpec> {
    const { id, labels, image, netns, pod, resolvConf, isThrowAway, networkStack } = container;
    const single = { name: container.name, isHealthy: isHealthy(container), isStopping: container.isStopping };
    const { hasHealthCheck, ...own } =
      pod === undefined ? { ...single, hasHealthCheck: false } : await this.#inspectPod(pod);
    const joined = container.networks.flatMap(({ network, aliases }) => {
      const known = this.#networks.get(network);
      return known === undefined ? [] : { ...known, names: known.hasDns ? [own.name, ...aliases] : [] };
    });
    const networks = joined.flatMap(({ inMesh, names }) => (inMesh === undefined ? [] : { network: inMesh, names }));
    // Match the start of the driver's name, because with the CNI backend podman reports the plugin's name, weave-net.
    const ownNetworks = joined
      .filter(({ driver }) => !driver.startsWith("weave"))
      .map(({ name, isInternal }) => ({ name, hasEgress: !isInternal }));
    const details = sharedDetailsOf(container);
    const shared = details && hasHealthCheck ? { ...details, hasHealthCheck } : details;
    return {
      id,
      runtime: "podman",
      labels,
      image,
      netns,
      ...own,
      networks,
      ownNetworks,
      resolvConf,
      isThrowAway,
      networkStack,
      shared,
    };
  }

  /**
   * A pod is healthy if each of its containers that has a health check runs and passes it. It is stopping if any of its
   * containers is.
   */
  async #inspectPod(
    id: string,
  ): Promise<Pick<ContainerSpec, "name" | "isHealthy" | "isStopping"> & { readonly hasHealthCheck: boolean }> {
    const args = ["ps", "--all", "--pod", `--filter=pod=${id}`, "--format={{.PodName}} {{.Status}}"];
    const { stdout } = await this.#podman.run(args);
    const checked = stdout.split("\n").filter((line) => /\([a-z]+\)$/.test(line));
    return {
      name: stdout.split(" ")[0] || id,
      hasHealthCheck: checked.length > 0,
      isHealthy: checked.every((line) => /^\S+ Up .*\(healthy\)$/.test(line)) && !/^\S+ paused/im.test(stdout),
      isStopping: /^\S+ stopping/im.test(stdout),
    };
  }

  /**
   * Lists only containers that are known or on a weave network, because each later inspection runs a podman process.
   */
  async list(known: ReadonlySet<string>): Promise<readonly ContainerSummary[]> {
    const listed = await this.#ask(["ps", "--all"]).catch(ignoring("HOST_COMMAND_MISSING"));
    if (listed === undefined) return [];
    await this.#readNetworks();
    return listed.flatMap((sent) => {
      const id = String(sent["Id"]);
      const names = read(ListedContainer, sent).Networks.toSorted();
      const networks = names.flatMap((name) => this.#networks.get(name) ?? []);
      if (!known.has(id) && networks.every(({ inMesh }) => inMesh === undefined)) return [];
      const isRunning = sent["State"] === "running";
      return {
        id,
        isRunning,
        needsEvents: this.#watched.has(id),
        revision: { isRunning, startedAt: sent["StartedAt"], names: sent["Names"], networks },
      };
    });
  }

  /** The plugin's calls show each new network, so podman is run only if a network with a list may have been removed. */
  async refreshNetworks(): Promise<void> {
    if (this.#allowlists.hasNetworksOf(this.runtime)) await this.#readNetworks();
  }

  async imageLabels(image: string): Promise<Readonly<Record<string, string>> | undefined> {
    const args = ["image", "inspect", "--format=json", image];
    const { status, stdout } = await this.#podman.run(args, { acceptStatus: [0, failed] });
    const [inspected] = status === 0 ? (JSON.parse(stdout) as Sent<ImageInspectInfo[]>) : [];
    return inspected && runtimeLabelsIn(inspected.Config?.Labels);
  }

  /**
   * Returns false only if the container certainly does not exist. Unlike `inspect`, this does not block while the
   * container is starting.
   */
  mayExist(id: string): Promise<boolean> {
    return this.#podman.run(["container", "exists", id], { acceptStatus: [0, 1] }).then(
      ({ status }) => status === 0,
      (error: unknown) => !(error instanceof WeaveError && error.code === "HOST_COMMAND_MISSING"),
    );
  }

  /**
   * Reads a container's labels and image from its `create` event in podman's log, which does not block while the
   * container is starting. Returns undefined if podman keeps no log, or the log no longer has the event.
   */
  async created(id: string): Promise<Pick<Reported, "labels" | "image"> | undefined> {
    const words = ["events", "--stream=false", "--format=json", "--filter=event=create", `--filter=container=${id}`];
    const readEvent = (...since: string[]) =>
      this.#podman.run([...words, ...since], { timeoutMs: logMsMax }).then(
        ({ stdout }) => parseJson(stdout),
        () => ignoreError("podman-is-asked-after-the-start"),
      );
    // Search the last hour first, because the whole journal takes long to read, and most containers start soon after
    // their creation.
    const event = (await readEvent("--since=1h")) ?? (await readEvent());
    if (!isFields(event)) return undefined;
    const { Attributes: attributes, Image: image } = read(PodmanEvent, event);
    return { labels: runtimeLabelsIn(attributes as Reported["labels"]), image };
  }

  /**
   * Reads from podman's log the starts of containers with this label. The list is empty if podman keeps no log.
   * @param sinceMs in milliseconds since the Unix epoch; only later starts are returned
   */
  async startsWithLabel(label: string, sinceMs: number): Promise<readonly ContainerStart[]> {
    const since = `--since=${new Date(sinceMs).toISOString()}`;
    const words = ["events", "--stream=false", "--format=json", "--filter=event=start", since];
    const { stdout } = await this.#podman.run(words, { acceptStatus: [0, failed] });
    const events = stdout.split("\n").map(parseJson).filter(isFields);
    return events.flatMap((sent) => {
      const { ID: id, Name: name = "", Time: time = "", timeNano, Attributes: labels } = read(PodmanEvent, sent);
      const atMs = timeNano === undefined ? Date.parse(time) : timeNano / 1e6;
      return id !== undefined && label in labels && atMs > sinceMs ? { id, name, atMs } : [];
    });
  }

  /** Lists the networks that have the label `weave.egress` and another driver. */
  async strayNetworks(): Promise<readonly StrayNetwork[]> {
    await this.#readNetworks();
    return [...this.#networks.values()].filter(({ hasEgressLabel, inMesh }) => hasEgressLabel && inMesh === undefined);
  }

  /** Inspects containers of any network with one run of podman. Containers that have been removed are left out. */
  async examine(ids: readonly string[]): Promise<readonly ExaminedContainer[]> {
    if (ids.length === 0) return [];
    // If a container has been removed, podman prints the others and fails.
    const words = ["container", "inspect", "--format=json", ...ids];
    const listed = parseJson((await this.#podman.run(words, { acceptStatus: [0, failed] })).stdout);
    const containers = (Array.isArray(listed) ? listed : []).map((sent) => parseInspected(sent as SentInspection));
    const memberships = containers.flatMap(({ networks }) => networks);
    if (memberships.some(({ network }) => !this.#networks.has(network))) await this.#readNetworks();
    return containers.map((container) => ({
      ...container,
      isOnWeave: container.networks.some(({ network }) => this.#networks.get(network)?.inMesh !== undefined),
    }));
  }

  /** Reads podman's networks again, and deletes the allowlists of those that are gone. */
  readonly #readNetworks = coalesced(async () => {
    this.#noted.clear();
    const listed = await this.#ask(["network", "ls"]);
    this.#networks = new Map(listed.map(parseNetwork).map((network) => [network.name, network]));
    const ours = listed.filter((sent) => sent["driver"] === "weave").map(runtimeNetworkOf);
    this.#allowlists.setNetworks(this.runtime, [...ours, ...this.#noted.values()]);
  });

  /**
   * Runs a podman command that prints a JSON list, and returns the list's objects.
   * @throws the errors of `PodmanProgram.run`
   */
  async #ask(command: readonly string[], ...ids: readonly string[]): Promise<readonly Fields[]> {
    const listed: unknown = JSON.parse((await this.#podman.run([...command, "--format=json", ...ids])).stdout);
    return Array.isArray(listed) ? listed.filter(isFields) : [];
  }
}

/** Whether events must be followed for the container. A replica is also unhealthy while it is paused. */
function mayChangeHealth({ isRunning, isPaused, pod, health, labels }: InspectedContainer): boolean {
  const isReplica = "weave.service" in labels || labels[shareLabel] === "true";
  return (isRunning || isPaused) && (pod !== undefined || health !== undefined || isReplica);
}

function parseNetwork(sent: Fields): KnownNetwork {
  const { id = "", name = "", driver = "", options, internal, dns_enabled, labels } = read(NetworkJson, sent);
  return {
    id,
    name,
    driver,
    inMesh: driver === "weave" ? numberOf(options.network ?? defaultNetworkName) : undefined,
    isInternal: internal,
    hasDns: dns_enabled,
    hasEgressLabel: egressLabel in labels,
  };
}
