/**
 * The router's module for this host's Docker, whenever one runs: it keeps the network `weave`, publishes the names of
 * containers, and leads their DNS queries to the mesh. It follows Docker's events, and reads everything again after an
 * interruption.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { formatCidr } from "../../base/address.ts";
import { type Fields, fieldsAt } from "../../base/fields.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { type Attachment, isRuntimeId, recordTag } from "../../host/attachment.ts";
import { resolveContainer } from "../../host/container.ts";
import { dockerPid, listDockerContainers, watchDocker } from "../../host/docker.ts";
import { removeDockerNetworks } from "../../host/docker-network.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import { listLinks } from "../../host/netlink/link.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import type { Task } from "../../host/periodic.ts";
import { atMost, oneAtATime, queuesByName } from "../../host/serialize.ts";
import { slowNeighbourSettings, writeSysctls } from "../../host/sysctl.ts";
import type { Overlay } from "../containers/overlay.ts";
import { isDockers, ownerBy } from "../containers/owners.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import type { FeatureContext } from "../feature.ts";
import { numberOf } from "../networks/network.ts";
import { interfacePrefix } from "./addresses.ts";
import { readDockerDns, redirectDockerDns, removeDockerDns } from "./docker-dns.ts";
import { areDockersRulesGone, dockerRulesWarning, writesRules } from "./docker-rules.ts";
import { EgressPorts } from "./egress-ports.ts";
import { containerNamed } from "./labels.ts";
import { type DockerContainer, inspectContainer } from "./names.ts";
import { DockerNetworkKeeper } from "./network.ts";
import { DockerNetworkNames, type DockerOverlay } from "./network-names.ts";
import { reconcileMulticast, reconcileRoutes } from "./network-routes.ts";
import { PoolLock } from "./pool-lock.ts";
import { DockerResolvers } from "./resolvers.ts";
import { serversAskedInside } from "./upstream-servers.ts";

type Deps = Pick<FeatureContext, "store" | "settings" | "allowForwarding" | "event" | "kernel"> & {
  readonly names: MeshNames;
};

/** `weave launch` waits for the network. Without Docker a check costs one system call. */
const reconcileEveryMs: Millis = 1_000;
const sweepMs: Millis = 20_000;
/** One container that Docker does not report must not keep the ports of the others closed. */
const readAllMsMax: Millis = 2_000;
const listMsMax: Millis = 60_000;
/** Without an answer by then there are no names. */
const runningMsMax: Millis = 2_000;
/** One each second. Linux sends 3. */
const patientRequests = 30;
const readsAtOnce = 16;
/** Docker's resolver has no names on these networks. */
const withoutNames = ["bridge", "host", "none"];
const followed = {
  type: ["container", "network"],
  event: ["start", "rename", "connect", "disconnect", "create", "destroy", "health_status"],
};

export class HostDocker {
  readonly name = "docker";
  readonly tasks: readonly Task[] = [
    // At once, because DNS queries wait in the containers.
    { everyMs: reconcileEveryMs, startsAtOnce: true, run: () => this.#reconcile() },
    { everyMs: reconcileEveryMs, run: (changed) => this.#checkRules(changed) },
    { everyMs: sweepMs, run: (changed) => this.#sweep(changed) },
    { everyMs: sweepMs, run: () => this.#reconcileStopped() },
  ];
  readonly overlay: DockerOverlay;
  readonly #deps: Deps;
  readonly #socket: string;
  /** Both are undefined if this host runs no DNS server. */
  readonly #domain: string | undefined;
  readonly #resolvers: DockerResolvers | undefined;
  readonly #egressPorts: EgressPorts;
  readonly #network = new DockerNetworkKeeper();
  readonly #serialize = oneAtATime();
  readonly #byContainer = queuesByName();
  /** Ids of containers whose ports are still closed, or that lack the DNS server. The next check tries again. */
  readonly #unfinished = new Set<string>();
  /** Each stopped container's id and networks, at the last sweep. */
  #stopped: ReadonlySet<string> = new Set();
  /** Ends the subscription to Docker's events; undefined: there is none. */
  #unsubscribe: (() => void) | undefined;
  /** When a container was last known to need the redirection of Docker's queries on the host. Undefined: there is none. */
  #usedAt: Millis | undefined;
  /** The redirection in force, as JSON. */
  #redirected = "";
  /** Undefined: not checked since Docker started. */
  #areRulesGone: boolean | undefined;
  /** The containers that ran before the router were read. */
  #hasReadAll = false;
  #isClosed = false;

  /** `socket`: the path of the router's API. */
  constructor(deps: Deps, overlay: Overlay, socket: string) {
    this.overlay = {
      ...overlay,
      dockerNetworks: new DockerNetworkNames(deps.store),
      isDockerUp: () => this.#unsubscribe !== undefined,
      holdNewPorts: () => this.#egressPorts.hold(),
      pools: new PoolLock(),
      latestIpv6: new Map(),
    };
    this.#deps = deps;
    this.#egressPorts = new EgressPorts(overlay, deps.kernel);
    this.#socket = socket;
    this.#domain = deps.names.servedDomain();
    this.#resolvers =
      this.#domain === undefined ? undefined : new DockerResolvers(deps.names.server, overlay.endpoints);
  }

  async begin(): Promise<void> {
    await this.#egressPorts.begin();
    if (this.#domain !== undefined && (await this.#needsRedirection(this.overlay.endpoints.all())))
      this.#usedAt = performance.now();
    else await removeDockerDns();
    this.#hasReadAll = !this.#hasContainers();
  }

  /** Why containers that ran before the router get no names from the mesh; undefined: they do. */
  namesProblem(): string | undefined {
    if (this.#hasReadAll || this.#resolvers === undefined || !this.#hasContainers()) return undefined;
    return "Docker has not reported its containers yet, so they do not find the mesh's names";
  }

  #hasContainers(): boolean {
    return this.overlay.endpoints.all().some(({ sandbox }) => sandbox !== undefined) && dockerPid() !== undefined;
  }

  /** Before a container gets its interface, so that its first query is answered. */
  async prepare(container: Pick<Attachment, "containerId" | "network">): Promise<void> {
    await Promise.all([this.#redirectFor([container]), this.#noteOwnNetworks(container.containerId)]);
  }

  /** For the interfaces that `weave attach` gave to the container with this id. */
  async #noteOwnNetworks(id: string): Promise<void> {
    const rows = this.overlay.endpoints.all().filter((row) => row.containerId === id);
    const description = rows.find((row) => row.description?.runtime === "docker")?.description;
    const container = description && (await containerNamed(description.name));
    if (container === undefined) return;
    for (const row of rows) this.overlay.containers.note(row.hostInterface, { ownNetworks: container.ownNetworks });
  }

  /** After Docker's call `Join`, for the same reason. `netns`: its `SandboxKey`. */
  async joined(netns: string): Promise<void> {
    const isDnsLate = await this.#resolvers?.joined(netns);
    const rows = this.overlay.endpoints.all().filter(({ sandbox }) => sandbox === recordTag(netns));
    if (isDnsLate) for (const row of rows) this.overlay.containers.note(row.hostInterface, { isDnsLate });
    void this.#letPacketsWait(netns);
    await this.#redirectFor(rows);
  }

  /** A Docker that starts may take seconds to report labels. After 3 ARP requests the container's connections would fail. */
  async #letPacketsWait(netns: string): Promise<void> {
    const isClosed = () =>
      this.overlay.endpoints.all().some((row) => row.isPending && row.sandbox === recordTag(netns));
    for (let waited = 0; waited < patientRequests && isClosed(); waited++) {
      // Docker may not have made the namespace yet.
      await setArpRequests(netns, patientRequests).catch(() => ignoreError("arp-setting-of-ended-container"));
      await sleep(1_000, undefined, { ref: false });
    }
  }

  warnings(): readonly string[] {
    return [
      this.#areRulesGone ? dockerRulesWarning : [],
      this.#egressPorts.problem ?? [],
      this.#egressPorts.swarm.problem ?? [],
      this.#network.problem ?? [],
      this.#resolvers?.warnings() ?? [],
    ].flat();
  }

  /** For `weave reset`, while the API still answers Docker's calls. */
  async leave(): Promise<void> {
    this.close();
    await removeDockerNetworks();
  }

  close(): void {
    this.#isClosed = true;
    this.#egressPorts.close();
    this.#unsubscribe?.();
  }

  async #reconcile(): Promise<void> {
    if (this.#isClosed) return;
    if (this.#unsubscribe === undefined && !(await this.#subscribe())) return;
    for (const id of this.#unfinished) if (this.#unfinished.delete(id)) void this.#retrying(() => this.#publish(id));
    const subnet = this.#subnet();
    const before = this.#network.problem;
    if (subnet !== undefined && !this.#isClosed && (await this.#network.keep(subnet, this.#socket)))
      this.#deps.event(event("info", "docker-network-created", { subnet }));
    const reason = this.#network.problem;
    if (reason !== undefined && reason !== before)
      this.#deps.event(event("warn", "docker-network-missing", { reason }));
  }

  async #checkRules({ rules }: KernelChanges): Promise<void> {
    if (this.overlay.isDockerUp() && (rules || this.#areRulesGone === undefined))
      this.#areRulesGone = await areDockersRulesGone();
  }

  /** The subnet of the network `weave`, as `10.32.0.0/13`; undefined: a routed mesh has no such network. */
  #subnet(): string | undefined {
    const { isRouted, defaultSubnet } = this.#deps.settings();
    return isRouted ? undefined : formatCidr(defaultSubnet);
  }

  /** False: no Docker answers. */
  async #subscribe(): Promise<boolean> {
    if (dockerPid() === undefined) return false;
    const subscription = await watchDocker(followed, (happened) => this.#take(happened));
    if (subscription === undefined) return false;
    this.#unsubscribe = subscription.end;
    void subscription.ended.then(() => {
      this.#unsubscribe = undefined;
      this.#areRulesGone = undefined;
    });
    this.#network.doubt();
    void this.#retrying(async () => {
      await this.overlay.dockerNetworks.read();
      void this.#retrying(() => this.#deps.allowForwarding());
      await this.#readAll();
      this.#hasReadAll = true;
      await this.#redirectFor(this.overlay.endpoints.all());
    });
    return true;
  }

  /** The names on Docker's own networks must be known before a container gets an answer from the mesh. */
  async #readAll(): Promise<void> {
    const limited = atMost(readsAtOnce);
    const listed = await listDockerContainers({}, listMsMax);
    if (listed === undefined) throw new Error("Docker did not list its containers");
    // The running ones first, because their ports and queries wait.
    const ids = new Set([
      ...[...listed.filter(({ State }) => State === "running"), ...listed].map(({ Id }) => String(Id)),
      ...(this.#resolvers?.known() ?? []),
      ...this.overlay.containers.stored.withNames("docker"),
    ]);
    const reads = Array.from(ids, (id) => limited(() => this.#byContainer(id, () => this.#read(id))));
    await Promise.race([Promise.allSettled(reads), sleep(readAllMsMax, undefined, { ref: false })]);
    const publish = async (container: DockerContainer | undefined) => {
      if (container !== undefined && this.#rowsOf(container).length > 0) await this.#publish(container.id);
    };
    await Promise.all(reads.map((read) => this.#retrying(() => read.then(publish))));
  }

  #take(happened: Fields): void {
    void this.#retrying(async () => {
      const [actor, isNetwork] = [fieldsAt(happened, "Actor"), happened["Type"] === "network"];
      if (isNetwork && (happened["Action"] === "create" || happened["Action"] === "destroy")) {
        if (happened["Action"] === "destroy") this.#network.doubt();
        await this.#networkChanged(actor["ID"]);
        this.#stopped = new Set();
        return this.#deps.allowForwarding();
      }
      const id = isNetwork ? fieldsAt(actor, "Attributes")["container"] : actor["ID"];
      // The container may have a bridge that is new.
      await Promise.all([isNetwork && this.#redirect(), typeof id === "string" && this.#publish(id)]);
    });
  }

  /** Creates the mesh's network for a new one of Docker, so that `weave network ls` shows it before its first container starts. */
  async #networkChanged(id: unknown): Promise<void> {
    const { name, subnet } = (await this.overlay.dockerNetworks.read()).find((one) => one.id === id) ?? {};
    if (name === undefined || (subnet !== undefined && formatCidr(subnet) === this.#subnet())) return;
    await this.overlay.networks
      .create(name, subnet)
      .catch(({ message: reason }: Error) => this.#deps.event(event("warn", "docker-network-missing", { reason })));
  }

  /** After a failure the next check subscribes again, and reads all containers. */
  async #retrying(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.#deps.event(event("warn", "docker-names-missing", { reason: (error as Error).message }));
      setTimeout(this.#unsubscribe ?? (() => {}), sweepMs).unref();
    }
  }

  /** Notes the names that a container has also without a row. Undefined: it is removed. Call it with the container's lock held. */
  async #read(id: string): Promise<DockerContainer | undefined> {
    // Before the question, whose answer waits for a start that is under way.
    const waiting = this.overlay.endpoints.all().filter((row) => row.waits && row.description?.id === id);
    const container = await inspectContainer(id);
    // Docker has deleted these endpoints while no router ran.
    const tags = container?.networks.map(({ endpoint }) => recordTag(endpoint));
    for (const row of waiting) if (!tags?.includes(row.tag ?? "")) await this.overlay.containers.leave(ownerBy(row));
    const ours = await this.overlay.dockerNetworks.namesWhenRead();
    const memberships = container?.networks.filter(({ network }) => !withoutNames.includes(network)) ?? [];
    this.#resolvers?.setOwnNetworks(
      id,
      memberships.filter(({ network }) => !ours.includes(network)),
    );
    const onMesh = memberships.filter(({ network }) => ours.includes(network));
    const networks = onMesh.map(({ network, names }) => ({ network: numberOf(network), names }));
    if (container === undefined) this.overlay.containers.stored.removed(id);
    else this.overlay.containers.noteNetworks({ id, runtime: "docker" }, networks);
    return container;
  }

  /** Docker has no event for a stopped container that joins or leaves a network. */
  async #reconcileStopped(): Promise<void> {
    const listed = this.overlay.isDockerUp()
      ? await listDockerContainers({ status: ["created", "exited"] })
      : undefined;
    if (listed === undefined) return;
    const stateOf = (one: Fields) =>
      JSON.stringify([one["Id"], Object.keys(fieldsAt(fieldsAt(one, "NetworkSettings"), "Networks"))]);
    const changed = listed.filter((one) => !this.#stopped.has(stateOf(one)));
    this.#stopped = new Set(listed.map(stateOf));
    for (const { Id } of changed) await this.#retrying(() => this.#publish(String(Id)));
  }

  #rowsOf({ networks }: DockerContainer) {
    const rows = this.overlay.endpoints.all().filter((one) => isDockers({ container: one.containerId }));
    return networks.flatMap((membership) => {
      const tag = recordTag(membership.endpoint);
      return rows.filter((one) => one.tag === tag).map((attachment) => ({ ...membership, attachment }));
    });
  }

  #publish(id: string): Promise<void> {
    return this.#byContainer(id, async () => {
      const container = await this.#read(id);
      await this.#noteOwnNetworks(id);
      const rows = container === undefined ? [] : this.#rowsOf(container);
      if (container === undefined || rows.length === 0 || this.#isClosed) return;
      // Docker keeps the host's servers as they were at the container's start, and so does the row.
      const resolvers = container.servers.length > 0 && { resolvers: await serversAskedInside(container.servers) };
      // Without Docker's rules, docker-proxy carries all connections, as any other program of the host might.
      const published = container.published.length > 0 && writesRules() ? container.published : undefined;
      const applied = rows.map(async ({ attachment, names, priority }) => {
        const isUnhealthy = !container.isHealthy || undefined;
        const facts = { isUnhealthy, waits: undefined, priority, published, ...resolvers };
        this.overlay.containers.note(attachment.hostInterface, facts, names);
        if (!(await this.#describe(attachment, id)) && attachment.isPending) this.#unfinished.add(id);
      });
      const [isServed] = await Promise.all([this.#resolvers?.update(container), ...applied]);
      if (isServed === false) this.#unfinished.add(id);
      // Docker has finished with these endpoints, so an egress interface exists now or will not come.
      const awaiting = rows.filter(({ attachment }) => attachment.awaitsEgressInterface);
      if (awaiting.length > 0) await this.#egressPorts.reconcile();
      for (const { attachment } of awaiting)
        this.overlay.containers.note(attachment.hostInterface, { awaitsEgressInterface: undefined });
    });
  }

  /** Applies the labels of the running container with this id, and opens its port. False: that failed, and was reported. */
  async #describe(attachment: Attachment, id: string): Promise<boolean> {
    const { sandbox, isPending } = attachment;
    try {
      const running = await resolveContainer(`docker:${id}`);
      const { isInternal, isForeign, ownNetworks } = (await containerNamed(running.name)) ?? {};
      if (isPending && isInternal === undefined) throw new Error(`Docker did not list ${running.name}`);
      if (ownNetworks !== undefined) this.overlay.containers.note(attachment.hostInterface, { ownNetworks });
      await this.overlay.containers.describe(ownerBy(attachment), { ...running, isInternal });
      if (sandbox !== undefined) await reconcileRoutes(sandbox, running.netns, this.overlay);
      if (sandbox !== undefined && isForeign !== undefined)
        await reconcileMulticast({ sandbox, netns: running.netns, isForeign }, this.overlay);
      // The container may have ended already.
      void setArpRequests(running.netns, 3).catch(() => ignoreError("arp-setting-of-ended-container"));
      return true;
    } catch (error) {
      const facts = { container: id.slice(0, 12), reason: (error as Error).message };
      this.#deps.event(event("info", "container-not-described", facts));
      return false;
    }
  }

  /** A redirected query does not show which container asked, so it gets only the names of the default network. */
  #needsRedirection(attached: readonly Pick<Attachment, "containerId" | "network" | "sandbox">[]): Promise<boolean> {
    const needy = attached
      .filter((one) => one.network === defaultNetwork)
      .filter((one) => !isDockers({ container: one.containerId }) || this.#resolvers?.needsRedirection(one));
    return includesDockers(needy.map((one) => one.containerId));
  }

  async #redirectFor(attached: readonly Pick<Attachment, "containerId" | "network" | "sandbox">[]): Promise<void> {
    if (!(await this.#needsRedirection(attached))) return;
    this.#usedAt = performance.now();
    await this.#redirect();
  }

  async #sweep({ interfaces }: KernelChanges): Promise<void> {
    const usedAt = this.#usedAt;
    if (usedAt === undefined) return;
    // Containers that come and go must not cause a change of the rules each time.
    const isSettled = interfaces && performance.now() - usedAt > sweepMs;
    const isUnused = isSettled && !(await this.#needsRedirection(this.overlay.endpoints.all()));
    if (!isUnused || this.#usedAt !== usedAt) return this.#redirect();
    this.#usedAt = undefined;
    this.#redirected = "";
    await this.#serialize(removeDockerDns);
  }

  /** Never fails: containers must start even if they cannot find names. */
  #redirect(): Promise<void> {
    const report = ({ message }: Error) =>
      this.#deps.event(event("warn", "docker-dns-incomplete", { reason: message }));
    return this.#serialize(async () => {
      const [domain, pid] = [this.#domain, dockerPid()];
      if (this.#isClosed || this.#usedAt === undefined || domain === undefined || pid === undefined) return;
      const wanted = await readDockerDns(domain, pid, this.overlay.endpoints.all());
      if (JSON.stringify(wanted) === this.#redirected) return;
      await redirectDockerDns(wanted).catch((error: Error) => {
        report(error);
        // Linux matches control groups since 5.13.
        const plain = { ...wanted, cgroup: undefined };
        return redirectDockerDns(plain)
          .catch(() => redirectDockerDns(wanted, false))
          .catch(() => redirectDockerDns(plain, false));
      });
      this.#redirected = JSON.stringify(wanted);
    }).catch(report);
  }
}

/** Whether one of these containers is Docker's: the ids of other runtimes have the same form. Also true if Docker runs, and does not answer. */
async function includesDockers(ids: readonly string[]): Promise<boolean> {
  if (ids.some((container) => isDockers({ container }))) return true;
  if (!ids.some(isRuntimeId) || dockerPid() === undefined) return false;
  const running = await listDockerContainers({ status: ["running", "paused"] }, runningMsMax);
  return running?.some(({ Id }) => ids.includes(String(Id))) ?? true;
}

/** An interface loses its settings when Docker moves it into the container. `requests`: for a neighbour that has never answered. */
async function setArpRequests(netns: string, requests: number): Promise<void> {
  for (const { name, mtu } of await listLinks("veth", netns)) {
    const first = { [`net/ipv4/neigh/${name}/mcast_solicit`]: String(requests) };
    if (name.startsWith(interfacePrefix)) await writeSysctls({ ...slowNeighbourSettings(name, mtu), ...first }, netns);
  }
}
