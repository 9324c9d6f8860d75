/**
 * The router's module for this host's Docker, whenever one runs: it keeps the network `weave`, publishes the names of
 * containers, and leads their DNS questions to the mesh. It follows Docker's events, and reads everything again after an
 * interruption.
 */

import { type Cidr, formatCidr } from "../../base/address.ts";
import { type Fields, fieldsAt } from "../../base/fields.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { type Attachment, hasAttachments, listAttached } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { dockerPid, followDocker } from "../../host/docker.ts";
import { removeDockerNetwork } from "../../host/docker-network.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import type { Task } from "../../host/periodic.ts";
import { oneAtATime, queuesByName } from "../../host/turns.ts";
import { includesDockers } from "./docker.ts";
import { readDockerDns, redirectDockerDns, removeDockerDns } from "./docker-dns.ts";
import { containersOnMesh, namedEndpointsOf } from "./names.ts";
import { DockerNetworkKeeper } from "./network.ts";
import { DockerNetworkNames, type NamesStore } from "./network-names.ts";

export interface DockerOptions {
  /** The router's API. */
  readonly socket: string;
  /** The mesh's; undefined: this host runs no DNS server. */
  readonly domain: string | undefined;
  readonly store: NamesStore;
}

export interface DockerPorts {
  /** The subnet of the network `weave`, as `10.32.0.0/12`; undefined: a routed mesh has no such network. */
  subnet(): string | undefined;
  /** Creates a separate network of the mesh, unless it exists. */
  createNetwork(name: string, subnet: Cidr | undefined): Promise<unknown>;
  /** `former`: a name that the container has no longer. */
  publish(
    attachment: Attachment,
    names: readonly string[],
    former: string | undefined,
    isHealthy: boolean,
  ): Promise<void>;
  /** Applies the labels of the running container with this id, and opens its port. False: that failed, and was reported. */
  describe(attachment: Attachment, id: string): Promise<boolean>;
  /** Docker has removed the container. */
  forget(id: string): void;
  /** Adapts our rules in Docker's firewall to its networks. */
  allowForwarding(): Promise<void>;
  event(event: EventOutput): void;
}

/** `weave launch` waits for the network. Without Docker a check costs one system call. */
const lookMs: Millis = 1_000;
const sweepMs: Millis = 20_000;
const followed = {
  type: ["container", "network"],
  event: ["start", "rename", "connect", "disconnect", "create", "destroy", "health_status"],
};

export class HostDocker {
  readonly name = "docker";
  readonly tasks: readonly Task[] = [
    { everyMs: lookMs, run: () => this.#look() },
    { everyMs: sweepMs, run: (changed) => this.#sweep(changed) },
  ];
  readonly networks: DockerNetworkNames;
  readonly #options: DockerOptions;
  readonly #ports: DockerPorts;
  readonly #network = new DockerNetworkKeeper();
  readonly #inTurn = oneAtATime();
  readonly #byContainer = queuesByName();
  /** Ids of containers whose ports are still closed. The next check tries again. */
  readonly #undescribed = new Set<string>();
  /** Ends the subscription to Docker's events; undefined: there is none. */
  #unfollow: (() => void) | undefined;
  /** When a container of Docker was last known to be on the default network. Without one, Docker's questions are not redirected. */
  #usedAt: Millis | undefined;
  /** The redirection in force, as JSON. */
  #redirected = "";
  #isClosed = false;

  constructor(options: DockerOptions, ports: DockerPorts) {
    this.networks = new DockerNetworkNames(options.store);
    this.#options = options;
    this.#ports = ports;
  }

  async begin(attached: readonly Attachment[]): Promise<void> {
    if (this.#options.domain !== undefined && (await needsRedirection(attached))) this.#usedAt = performance.now();
    else await removeDockerDns();
  }

  /** Before a container gets its interface, so that its first question is answered. */
  async beforeAttach(container: Pick<Attachment, "containerId" | "network">): Promise<void> {
    if (!(await needsRedirection([container]))) return;
    this.#usedAt = performance.now();
    await this.#redirect();
  }

  warnings(): readonly string[] {
    return this.#network.trouble === undefined ? [] : [this.#network.trouble];
  }

  /** For `weave reset`, while the API still answers Docker's calls. */
  async leave(): Promise<void> {
    this.close();
    await removeDockerNetwork();
  }

  close(): void {
    this.#isClosed = true;
    this.#unfollow?.();
  }

  async #look(): Promise<void> {
    if (this.#isClosed) return;
    if (this.#unfollow === undefined && !(await this.#follow())) return;
    for (const id of [...this.#undescribed])
      if (this.#undescribed.delete(id)) void this.#retrying(() => this.#publish(id));
    const subnet = this.#ports.subnet();
    const before = this.#network.trouble;
    if (subnet !== undefined && !this.#isClosed && (await this.#network.keep(subnet, this.#options.socket)))
      this.#ports.event(event("info", "docker-network-created", { subnet }));
    const reason = this.#network.trouble;
    if (reason !== undefined && reason !== before)
      this.#ports.event(event("warn", "docker-network-missing", { reason }));
  }

  /** False: no Docker answers. */
  async #follow(): Promise<boolean> {
    if (dockerPid() === undefined) return false;
    const subscription = await followDocker(followed, (happened) => this.#take(happened));
    if (subscription === undefined) return false;
    this.#unfollow = subscription.end;
    void subscription.ended.then(() => {
      this.#unfollow = undefined;
    });
    this.#network.doubt();
    void this.#retrying(async () => {
      await this.networks.read();
      if (this.#usedAt === undefined && hasAttachments() && (await needsRedirection(await listAttached())))
        this.#usedAt = performance.now();
      await this.#redirect();
      for (const id of await containersOnMesh()) await this.#publish(id);
    });
    return true;
  }

  #take(happened: Fields): void {
    void this.#retrying(async () => {
      const actor = fieldsAt(happened, "Actor");
      const { container, oldName } = fieldsAt(actor, "Attributes");
      if (happened["Action"] === "create" || happened["Action"] === "destroy") {
        if (happened["Type"] === "container" && happened["Action"] === "destroy")
          this.#ports.forget(String(actor["ID"]));
        if (happened["Type"] !== "network") return;
        if (happened["Action"] === "destroy") this.#network.doubt();
        await this.#networkChanged(actor["ID"]);
        return this.#ports.allowForwarding();
      }
      // The container may have a bridge that is new.
      await this.#redirect();
      const id = happened["Type"] === "network" ? container : actor["ID"];
      const former = happened["Action"] === "rename" ? String(oldName).replace(/^\//, "") : undefined;
      if (typeof id === "string") await this.#publish(id, former);
    });
  }

  /** Creates the mesh's network for a new one of Docker, so that `weave network ls` shows it before its first container starts. */
  async #networkChanged(id: unknown): Promise<void> {
    const { name, subnet } = (await this.networks.read()).find((one) => one.id === id) ?? {};
    if (name === undefined || (subnet !== undefined && formatCidr(subnet) === this.#ports.subnet())) return;
    await this.#ports
      .createNetwork(name, subnet)
      .catch(({ message: reason }: Error) => this.#ports.event(event("warn", "docker-network-missing", { reason })));
  }

  /** After a failure the next check subscribes again, and reads all containers. */
  async #retrying(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.#ports.event(event("warn", "docker-names-missing", { reason: (error as Error).message }));
      setTimeout(this.#unfollow ?? (() => {}), sweepMs).unref();
    }
  }

  #publish(id: string, former?: string): Promise<void> {
    return this.#byContainer(id, async () => {
      for (const { attachment, names, servers, isHealthy } of await namedEndpointsOf(id)) {
        if (this.#isClosed) return;
        if (!(await this.#ports.describe(attachment, id)) && attachment.isPending) this.#undescribed.add(id);
        await this.#ports.publish(attachment, names, former, isHealthy);
        if (
          attachment.network === defaultNetwork ||
          this.#options.domain === undefined ||
          servers.includes(linkLocalAddress)
        )
          continue;
        const reason = `${names[0]} is on a separate network, and finds names of other hosts only with --dns ${linkLocalAddress}`;
        this.#ports.event(event("warn", "docker-dns-incomplete", { reason }));
      }
    });
  }

  async #sweep({ interfaces }: KernelChanges): Promise<void> {
    const usedAt = this.#usedAt;
    if (usedAt === undefined) return;
    // A container that was prepared a moment ago may not have its interface yet.
    const isSettled = interfaces && performance.now() - usedAt > sweepMs;
    const isUnused = isSettled && !(await needsRedirection(await listAttached()));
    if (!isUnused || this.#usedAt !== usedAt) return this.#redirect();
    this.#usedAt = undefined;
    this.#redirected = "";
    await this.#inTurn(removeDockerDns);
  }

  /** Never fails: containers must start even if they cannot find names. */
  #redirect(): Promise<void> {
    const report = ({ message }: Error) =>
      this.#ports.event(event("warn", "docker-dns-incomplete", { reason: message }));
    return this.#inTurn(async () => {
      const [{ domain }, pid] = [this.#options, dockerPid()];
      if (this.#isClosed || this.#usedAt === undefined || domain === undefined || pid === undefined) return;
      const wanted = readDockerDns(domain, pid);
      if (JSON.stringify(wanted) === this.#redirected) return;
      await redirectDockerDns(wanted).catch((error: Error) => {
        report(error);
        // Linux matches control groups since 5.13.
        return redirectDockerDns({ ...wanted, cgroup: undefined });
      });
      this.#redirected = JSON.stringify(wanted);
    }).catch(report);
  }
}

/** A redirected question does not show which container asked, so it gets only the names of the default network. */
function needsRedirection(attached: readonly Pick<Attachment, "containerId" | "network">[]): Promise<boolean> {
  return includesDockers(attached.filter((one) => one.network === defaultNetwork).map((one) => one.containerId));
}
