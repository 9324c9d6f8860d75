/**
 * The router's feature for this host's Docker. It is active whenever dockerd runs, and connects the plugin, the adapter
 * and the DNS server.
 */

import { apiError } from "../../api/error.ts";
import { formatCidr } from "../../base/address.ts";
import { BackgroundJobs } from "../../base/background-jobs.ts";
import type { Controller } from "../../base/controller.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { type Attachment, sandboxOf } from "../../host/containers/attachment.ts";
import type { Task } from "../../host/system/periodic.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { LabelWarnings } from "../containers/label-warnings.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { DockerAdapter } from "./adapter.ts";
import { answerDocker } from "./answer.ts";
import { removeDockerDns } from "./docker-dns.ts";
import { dockerRulesWarning } from "./docker-rules.ts";
import { HostRedirection } from "./host-redirection.ts";
import { isWeaveNetwork } from "./known-networks.ts";
import { watchLabels } from "./label-watch.ts";
import { DockerNetworkKeeper, subnetOfWeave } from "./network-keeper.ts";
import type { DockerPlatform } from "./platform.ts";
import { type DockerOverlay, dockerOverlay } from "./plugin.ts";
import { DockerResolvers } from "./resolvers.ts";

/** The minimum time between two checks of Docker's firewall rules. */
const rulesPauseMs: Millis = 1_000;
/**
 * The longest time for which DNS responses wait until Docker has reported all containers. One container that Docker
 * does not report must not stall the queries of the others.
 */
const localNamesMsMax: Millis = 2_000;

export class HostDocker implements Feature {
  readonly name = "docker";
  readonly warningKind = "containers";
  readonly tasks: readonly Task[];
  readonly handlers: NonNullable<Feature["handlers"]> = {
    "POST /{call}": async ({ call, ...request }, signal) => {
      if (call === "Plugin.Activate") await this.#overlay.oneAddress.showWhileDockerStarts();
      const answer = await answerDocker(call, request, this.#overlay, signal);
      if (answer === undefined)
        throw apiError("API_NOT_FOUND", `unknown API path /${call}; see api/openapi.yaml`, { path: call });
      // Update the DNS redirection before answering `Join`, so that it is in place for the container's first query.
      if (call === "NetworkDriver.Join") await this.#dns?.redirection.reconcile();
      return { ...answer };
    },
  };
  readonly #context: FeatureContext;
  readonly #overlay: DockerOverlay;
  /** Undefined if this host runs no DNS server. */
  readonly #dns: { readonly resolvers: DockerResolvers; readonly redirection: HostRedirection } | undefined;
  readonly #network: DockerNetworkKeeper;
  readonly #dnsTakeOver: Controller;
  readonly #networksFollower: Controller;
  readonly #creations = new BackgroundJobs("the mesh networks that back Docker networks");
  readonly #rulesCheck: Controller;
  /** Whether Docker's own firewall rules are missing. */
  #areRulesGone = false;
  /** Whether the containers that were already running at the router's launch have been inspected. */
  #hasReadAll = false;

  /**
   * @param socket the path of the router's API socket
   * @param parts.needsFirstQueries tells whether a container's rules or service addresses depend on DNS responses
   * @param parts.defersStarts the option `deferred-starts`
   */
  constructor(
    context: FeatureContext,
    socket: string,
    parts: {
      readonly overlay: ContainerOverlay;
      readonly names: MeshNames;
      readonly labelWarnings: LabelWarnings;
      readonly needsFirstQueries: (row: EndpointRow) => boolean;
      readonly defersStarts: boolean;
    },
    platform: DockerPlatform,
  ) {
    this.#context = context;
    const { containers, endpoints } = parts.overlay;
    const adapter = new DockerAdapter(platform, context.store, containers.allowlists);
    const domain = parts.names.servedDomain();
    if (domain !== undefined) {
      const resolvers = new DockerResolvers(parts.names.server, { ...context, containers, endpoints, adapter });
      const redirection = new HostRedirection({ ...context, endpoints, resolvers, adapter, domain, platform });
      this.#dns = { resolvers, redirection };
    }
    const { resolvers } = this.#dns ?? {};
    this.#overlay = dockerOverlay(context, parts.overlay, {
      platform,
      adapter,
      server: resolvers && { isNeeded: parts.needsFirstQueries, enter: (key, inside) => resolvers.enter(key, inside) },
      defersStarts: parts.defersStarts,
      swept: (done) => void this.#swept(done),
    });
    if (resolvers !== undefined) containers.namespaces.declare(resolvers);
    this.#network = new DockerNetworkKeeper({ ...context, adapter, platform, socket });
    const { starts, networkChanges } = adapter;
    this.#dnsTakeOver = context.controllers.add({
      name: "the DNS sockets inside Docker containers",
      warningKind: this.warningKind,
      inputs: { starts },
      apply: () => resolvers?.takeOver(),
    });
    this.#networksFollower = context.controllers.add({
      name: "the list of Docker networks and the exceptions to Docker's firewall",
      warningKind: this.warningKind,
      inputs: { starts, networkChanges },
      apply: () => adapter.isUp && Promise.all([adapter.networks.including([]), context.allowForwarding()]),
    });
    this.#rulesCheck = context.controllers.add({
      name: "the check of Docker's firewall rules",
      warningKind: this.warningKind,
      enforces: [],
      inputs: { starts, rules: context.kernel.changes(({ rules }) => rules) },
      apply: () => this.#checkRules(),
      pauseMs: rulesPauseMs,
    });
    adapter.watchNewNetworks((id) => this.#followNewNetwork(id));
    watchLabels(adapter, this.#overlay.follower, parts.labelWarnings);
    context.barrier.track(this.#creations);
    this.tasks = [...this.#overlay.follower.tasks, ...(this.#dns ? [this.#dns.redirection.task] : [])];
  }

  async begin(): Promise<void> {
    await this.#overlay.egressPorts.begin();
    await (this.#dns?.redirection.begin() ?? removeDockerDns(this.#context.kernel));
    await this.#dnsTakeOver.start();
    await this.#networksFollower.start();
    await this.#rulesCheck.start();
    await this.#network.begin();
    // A starting dockerd opens its socket, and then creates its bridge, its rules or its containers' interfaces.
    this.#context.kernel.watch(({ interfaces, rules }) => {
      if (interfaces || rules) this.#overlay.follower.subscribe();
    });
    this.#overlay.deferredStarts.begin();
    this.#hasReadAll = !this.#hasContainers();
  }

  /** Returns why containers still wait for the router to start them, or undefined if none does. */
  startsProblem(): string | undefined {
    return this.#overlay.deferredStarts.problem();
  }

  /**
   * Returns why containers that ran before the router's launch cannot resolve the mesh's names yet, or undefined if
   * they can.
   */
  namesProblem(): string | undefined {
    if (this.#hasReadAll || this.#dns === undefined || !this.#hasContainers()) return undefined;
    return "Docker has not reported its containers yet, so they cannot resolve mesh DNS names";
  }

  /**
   * Sets up the DNS redirection before a container gets its interface or its routes, so that its first query is
   * answered.
   */
  async prepare({ hostInterface }: Attachment): Promise<void> {
    const row = this.#overlay.endpoints.get(hostInterface);
    if (row?.inside && this.#dns?.redirection.isNeededBy(row)) await this.#dns.redirection.reconcile();
  }

  warnings(): readonly string[] {
    const { adapter, follower, egressPorts } = this.#overlay;
    return [
      adapter.isUp && this.#areRulesGone ? dockerRulesWarning : [],
      adapter.isUp ? adapter.files.warnings() : [],
      follower.warnings(),
      egressPorts.warnings(),
      this.#overlay.deferredStarts.warnings(),
      this.#network.problem ?? [],
      this.#dns?.resolvers.warnings() ?? [],
    ].flat();
  }

  /** Removes weave's networks from Docker, for `weave reset`. Call it while the API still answers Docker's calls. */
  async leave(): Promise<void> {
    this.close();
    await this.#overlay.platform.removeNetworks();
  }

  close(): void {
    this.#network.close();
    this.#overlay.deferredStarts.close();
    this.#overlay.egressPorts.close();
    this.#overlay.follower.close();
    this.#dns?.redirection.close();
  }

  #hasContainers(): boolean {
    return this.#overlay.endpoints.all().some(sandboxOf) && this.#overlay.platform.isRunning();
  }

  async #swept(done: Promise<unknown>): Promise<void> {
    const answer = () => this.#dns?.resolvers.setHasLocalNames(true);
    const cancel = this.#context.clock.after(localNamesMsMax, answer);
    await done;
    cancel();
    answer();
    this.#hasReadAll = true;
  }

  #followNewNetwork(id: string): void {
    const created = this.#createInMesh(id).catch(({ message: reason }: Error) =>
      this.#context.event(event("warn", "docker-network-not-followed", { reason })),
    );
    // Without a ring, the creation may have to wait for other hosts, and the barrier must not.
    if (this.#context.ipam().range !== undefined) this.#creations.add(created);
  }

  /**
   * Creates the mesh's network for a new Docker network, so that `weave network ls` shows it before its first container
   * starts.
   */
  async #createInMesh(id: string): Promise<void> {
    const networks = await this.#overlay.adapter.networks.including([]);
    const { name, subnet } = networks.filter(isWeaveNetwork).find((network) => network.id === id) ?? {};
    if (name === undefined || (subnet !== undefined && formatCidr(subnet) === subnetOfWeave(this.#context))) return;
    await this.#overlay.networks.create(name, subnet);
  }

  async #checkRules(): Promise<void> {
    const { adapter, platform } = this.#overlay;
    this.#areRulesGone = adapter.isUp && (await platform.areRulesMissing()) && adapter.files.writesRules();
  }
}
