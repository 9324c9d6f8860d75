/**
 * The operations on this host's containers that the API and the runtimes' plugins call. Each operation becomes a
 * request to the endpoint machine (life-cycle/), the state machine that runs each container's requests one at a time.
 */

import type { AddressRequest } from "../../api/address-notation.ts";
import { changing } from "../../api/changes.ts";
import type { AttachedView, AttachRequest, ContainerView, DetachedView } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import { type Cidr, formatCidr } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Millis } from "../../base/time.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { notANamespace } from "../../host/netns.ts";
import type { Container } from "../../host/runtimes/container.ts";
import type { ImageLabels } from "../../host/runtimes/container-labels.ts";
import { queuesByName } from "../../host/serialize.ts";
import type { Task } from "../../host/system/periodic.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName, type Network } from "../networks/network.ts";
import { addressRequestsOf, granted } from "./address-requests.ts";
import { Adoption } from "./adoption.ts";
import { allowlistGuards } from "./allowlist-guards.ts";
import { ArpRetries } from "./arp-retries.ts";
import { changesOf, interfaceToChange, networkMeant } from "./attach-request.ts";
import { declareClosedPorts } from "./closed-ports.ts";
import { idMeant } from "./container-id.ts";
import type { ContainerKernel } from "./container-kernel.ts";
import { ContainerNames, withName } from "./container-names.ts";
import { checkRoutes, destinationsOf, routesNeedDefaultNetwork } from "./container-routes.ts";
import type { BridgedContainer, RuntimeAdapter } from "./container-spec.ts";
import { viewOf, viewOfHeld } from "./container-view.ts";
import { changeOfLabels, effectiveSettings, labelledIn } from "./descriptions.ts";
import { type EndpointRow, hasVeth, withNames } from "./endpoint-row.ts";
import type { EndpointTable, Rows } from "./endpoint-table.ts";
import { routingWarnings } from "./floating.ts";
import type { HostAllowlists } from "./host-allowlists.ts";
import type { HostRecord } from "./host-record.ts";
import { ContainerRoutes } from "./host-routes.ts";
import { effectHandlers } from "./life-cycle/handlers.ts";
import type { ChangeNames, Joining } from "./life-cycle/requests.ts";
import { LifeCycle } from "./life-cycle/shell.ts";
import { Namespaces } from "./namespaces.ts";
import { type AddressOwner, hostOwner, hostsPrefix, isHostExposed, ownerBy, portOf } from "./owners.ts";
import { interfaceFor } from "./placement.ts";
import type { ContainersPlatform } from "./platform.ts";
import { displayName } from "./record-entry.ts";
import { type FollowerHooks, RuntimeFollower } from "./runtime-follower.ts";
import type { ContainerSettings } from "./settings.ts";
import type { StoredContainers } from "./stored-containers.ts";
import type { StoredNames } from "./stored-names.ts";
import { VanishedContainers } from "./vanished.ts";

export interface ContainersDeps extends FeatureContext {
  readonly networks: Networks;
  readonly table: EndpointTable;
  readonly record: HostRecord;
  readonly stored: StoredContainers;
  readonly storedNames: StoredNames;
  readonly allowlists: HostAllowlists;
}

/** The minimum time between two searches for interfaces that no longer exist. */
const vanishedPauseMs: Millis = 2_000;
const sweepEveryMs: Millis = 20_000;
const idleRoutes = "its routes have no effect, because it is not on the weave network";

export class Containers implements Feature {
  readonly name = "containers";
  readonly warningKind = "containers";
  readonly tasks: readonly Task[] = [
    { everyMs: sweepEveryMs, run: () => this.#sweep() },
    { everyMs: sweepEveryMs, run: () => this.stored.reconcile().then(() => this.allowlists.prune()) },
  ];
  readonly lifeCycle: LifeCycle;
  /**
   * `Namespaces` is a separate feature, because it must begin after all features that declare state inside containers.
   */
  readonly namespaces: Namespaces;
  readonly hostRoutes: ContainerRoutes;
  readonly names: ContainerNames;
  readonly stored: StoredContainers;
  readonly allowlists: HostAllowlists;
  readonly kernel: ContainerKernel;
  readonly #deps: ContainersDeps;
  readonly #platform: ContainersPlatform;
  readonly #table: Rows;
  readonly #adoption: Adoption;
  readonly #arpRetries: ArpRetries;
  readonly #vanished: VanishedContainers;
  readonly #vanishedRows: Controller;
  readonly #followers = new Map<Container["runtime"], RuntimeFollower>();
  /**
   * Serializes the commands for each container id, because a command builds on the settings and names that the previous
   * one left.
   */
  readonly #commands = queuesByName();

  /** @param domain the DNS domain of the containers' names */
  constructor(deps: ContainersDeps, domain: string, platform: ContainersPlatform) {
    const { kernel: containerKernel } = platform;
    const { table, record, stored } = deps;
    this.#deps = deps;
    this.#platform = platform;
    this.#table = table;
    this.kernel = containerKernel;
    this.stored = stored;
    this.allowlists = deps.allowlists;
    const naming = { table, record, run: (request: ChangeNames) => this.lifeCycle.run(request) };
    this.names = new ContainerNames(domain, naming, deps.storedNames);
    this.#adoption = new Adoption(deps);
    this.namespaces = new Namespaces(table, containerKernel, (port) => this.lifeCycle.run({ kind: "configure", port }));
    this.hostRoutes = new ContainerRoutes(deps.settings, this.namespaces);
    this.namespaces.declare(allowlistGuards(containerKernel, deps.allowlists));
    deps.allowlists.revision.watch(() => this.namespaces.revisit());
    this.#arpRetries = new ArpRetries(deps, table, this.namespaces);
    const handlers = effectHandlers({
      ...deps,
      containerKernel,
      randomMac: platform.randomMac,
      names: this.names,
      adoption: this.#adoption,
      namespaces: this.namespaces,
      refresh: ([runtime, id]) => (this.#followers.get(runtime) as RuntimeFollower).attempt(id),
    });
    this.lifeCycle = new LifeCycle(deps, table, handlers);
    this.#vanished = new VanishedContainers({ ...deps, containerKernel, lifeCycle: this.lifeCycle });
    this.#vanishedRows = deps.controllers.add({
      name: "the list of this host's containers",
      warningKind: this.warningKind,
      inputs: { links: deps.kernel.changes(({ interfaces }) => interfaces) },
      apply: () => this.#vanished.reconcileRows(),
      pauseMs: vanishedPauseMs,
    });
    deps.barrier.track(this.lifeCycle);
    deps.barrier.track(this.namespaces.visits);
  }

  /** Starts to follow a container runtime. The caller must run the follower's tasks, and close it. */
  follow(adapter: RuntimeAdapter, hooks: FollowerHooks): RuntimeFollower {
    const follower = new RuntimeFollower(
      { ...this.#deps, lifeCycle: this.lifeCycle, names: this.names },
      adapter,
      hooks,
    );
    this.#followers.set(adapter.runtime, follower);
    return follower;
  }

  /** Returns the running containers of all runtimes, including those that are on no weave network. */
  bridged(): readonly BridgedContainer[] {
    return [...this.#followers.values()].flatMap(({ adapter }) => adapter.bridged());
  }

  /** Resolves when `allowlists` has the lists of the networks that the runtimes have now. Never rejects. */
  refreshNetworks(): Promise<unknown> {
    return Promise.allSettled([...this.#followers.values()].map(({ adapter }) => adapter.refreshNetworks()));
  }

  /** Asks a runtime for the labels of an image. */
  readonly imageLabels: ImageLabels = async (runtime, image) =>
    this.#followers.get(runtime)?.adapter.imageLabels(image);

  async begin(): Promise<void> {
    this.#adoption.reconcile(this.#table.all());
    await this.#arpRetries.begin();
    await declareClosedPorts(this.#deps.kernel, this.#table.all());
    await this.#vanishedRows.start();
  }

  warnings(): readonly string[] {
    const withIdleRoutes = this.#table.all().filter((row) => this.#hasIdleRoutes(row));
    return [
      ...this.#adoption.warnings(),
      ...this.lifeCycle.status().problems,
      ...new Set(withIdleRoutes.map(({ name }) => `container ${name}: ${idleRoutes}`)),
    ];
  }

  #hasIdleRoutes(row: EndpointRow): boolean {
    if (!row.inside || !row.description || !effectiveSettings(row.description).routes?.length) return false;
    return this.#table.ofContainer(row).every(({ network }) => network !== defaultNetwork);
  }

  /** Implements `weave attach`: gives the container an interface, or changes the settings of an existing interface. */
  async attach(request: AttachRequest, signal?: AbortSignal): Promise<AttachedView & { readonly changed: boolean }> {
    const { networks, ipam } = this.#deps;
    const container = await this.#platform.resolveContainer(request.container);
    const network = await networkMeant(this.kernel, networks, this.#table, container, request);
    checkRoutes(request.routes, network.name);
    const existing = await interfaceToChange(this.kernel, this.#table, container, network, request);
    const { row, warnings, changed } = await changing(
      () => this.#table.ofContainer(existing?.row ?? { containerId: container.id }),
      () =>
        this.#commands(container.id, () =>
          existing === undefined
            ? this.#attachInterface(container, network, request, signal)
            : this.#changeSettings(existing.row, existing.container, changesOf(request)),
        ),
    );
    const aboutRoutes = [...(this.#hasIdleRoutes(row) ? [idleRoutes] : []), ...routingWarnings(row, ipam())];
    return { ...this.#viewOf(row), changed, warnings: [...warnings, ...aboutRoutes] };
  }

  /** Applies the settings of `weave attach` to an interface that a runtime created. @throws CONTAINER_UNKNOWN */
  async #changeSettings({ hostInterface: port }: EndpointRow, container: Container, changes: ContainerSettings) {
    // Docker's report of a container that has just started may still be on its way.
    if (!this.#table.get(port)?.inside) await this.#followers.get(container.runtime)?.refresh(container.id);
    // Force a rewrite of the state inside the container, so that the command also restores lost routes, such as those
    // of an interface that was down.
    this.namespaces.invalidate(port);
    await this.lifeCycle.run({ kind: "report", ports: { [port]: {} }, container, changes });
    const row = this.#table.get(port);
    if (row !== undefined) return { row, warnings: [] as readonly string[] };
    throw apiError("CONTAINER_UNKNOWN", `${container.name} is not attached`, { container: container.id });
  }

  /** Creates an interface for `weave attach`, or changes an interface that the command created earlier. */
  async #attachInterface(container: Container, network: Network, request: AttachRequest, signal?: AbortSignal) {
    const { id, netns } = container;
    const changes = changesOf(request);
    const description = container.labels && (await this.stored.describe(container, changes));
    const settings = description ? effectiveSettings(description) : changes;
    const networks = [network.number, ...this.#table.ofContainer({ containerId: id }).map((row) => row.network)];
    if (description?.fromLabels.routes?.length && settings.routes?.length && !networks.includes(defaultNetwork))
      throw routesNeedDefaultNetwork(container.name);
    const labelled = description
      ? labelledIn(description)
      : changeOfLabels(request.container.split("/").at(-1) ?? "", changes);
    const destinations = network.number === defaultNetwork ? settings.routes?.flatMap(destinationsOf) : undefined;
    const name = request.interface ?? interfaceFor(network);
    const port = portOf({ container: id, interface: name });
    const { names, warnings } = this.#namesFor(container, request, settings, port);
    const joining: Joining = {
      id,
      netns,
      interface: name,
      network: network.name,
      addressRequests: addressRequestsOf(request.addresses ?? []),
      ipv6: this.#deps.networks.hasIpv6(network.name) ? undefined : [],
      mtu: request.mtu,
      extras: {
        allowed: settings.allowed,
        // A new interface is created together with its routes, because a program may use it as soon as it appears.
        // host-routes.ts changes the routes of an existing interface.
        routes: this.#table.get(port)
          ? undefined
          : destinations?.map((destination) => ({ destination, gateway: linkLocalAddress })),
      },
      spec: {
        name: displayName(container.name),
        names,
        ...(destinations && { routes: destinations.length > 0 ? destinations : undefined }),
        ...(description && { description }),
      },
      labelled,
    };
    const row = await this.join(joining, signal);
    // Ask the runtime for the container's other networks, through which the container could bypass its policies.
    await this.#followers.get(container.runtime)?.refresh(id);
    return { row, warnings: warnings as readonly string[] };
  }

  /**
   * Returns the interface's DNS names after `weave attach`. Names from `--name` are added to the existing ones. Without
   * `--name`, the container gets its own name and the names in its labels.
   */
  #namesFor(container: Container, { names: wanted }: AttachRequest, settings: ContainerSettings, port: string) {
    const before = this.#table.get(port) ?? { names: [] };
    // A process or a namespace has no stored settings, so only its row remembers the services of an earlier attach.
    const services = settings.services ?? before.names.flatMap(({ name, isService }) => (isService ? name : []));
    if (wanted !== undefined) {
      const kept = [...before.names.filter(({ isService }) => !isService), ...this.names.ofSettings({ services })];
      return { names: this.names.ofUser(wanted).reduce(withName, kept), warnings: [] };
    }
    const own = this.names.ofContainer(container);
    const aliases = this.names.ofSettings({ ...settings, services });
    const names = withNames({ names: withNames(before, "runtime", own) }, "settings", aliases);
    const name = own[0]?.name;
    if (name === undefined || `${name}.`.startsWith(`${container.name.toLowerCase()}.`)) return { names, warnings: [] };
    const warning = `${container.name} is not a valid DNS name, so the container resolves as ${name}; use --name NAME to choose a different name`;
    return { names, warnings: [warning] };
  }

  /**
   * Attaches a container whose id and network namespace the caller already knows. A container with a name, unless it is
   * a pod, gets a lease: a later container with its name gets the same address, unless policies tell the two apart.
   */
  async join(joining: Joining, signal?: AbortSignal): Promise<EndpointRow> {
    const { id, network = defaultNetworkName } = joining;
    const own = this.stored.leaseKeyOfJoining(joining, this.#deps.networks.get(network).number);
    const leaseKey = own ?? joining.leaseKey;
    await this.#makeRoom({ container: id, interface: joining.interface }, joining.addressRequests, leaseKey);
    const isForDocker = joining.extras?.waitsAs !== undefined;
    const namespace = isForDocker ? undefined : await this.kernel.namespaceAt(joining.netns);
    if (!isForDocker && namespace === undefined) throw notANamespace(joining.netns);
    const row = await this.#deps.networks.during(network, (held) =>
      this.lifeCycle.run({ kind: "attach", joining: { ...joining, leaseKey }, network: held, namespace }, signal),
    );
    // Docker names the address in every such request. Only its call to `allocate` shows whether the user chose it.
    if (!isForDocker) this.stored.noteFixed(joining.addressRequests);
    if (own !== undefined) await this.stored.keep(row).catch(() => ignoreError("lease-is-optional"));
    return row;
  }

  /** Allocates addresses without creating an interface. For `leaseKey`, see `Joining.leaseKey`. */
  async allocate(
    owner: AddressOwner,
    requested: AddressRequest,
    signal: AbortSignal,
    leaseKey?: string,
  ): Promise<readonly Cidr[]> {
    await this.#makeRoom(owner, [requested], leaseKey);
    const addresses = await granted(this.#deps.request, owner, requested, signal, leaseKey);
    this.stored.noteFixed([requested]);
    return addresses;
  }

  /** See `VanishedContainers.markAbandoned`. */
  markAbandoned(owner: AddressOwner): void {
    this.#vanished.markAbandoned(owner);
  }

  #makeRoom(owner: AddressOwner, requests: readonly AddressRequest[], leaseKey: string | undefined): Promise<void> {
    const wanted = requests.flatMap((requested) =>
      requested.kind === "exact" ? requested.address.address : this.stored.leasedTo(leaseKey),
    );
    return this.#vanished.makeRoom(owner, wanted);
  }

  /**
   * Implements `weave detach`. It is not an error if the container exists but is not attached.
   * @throws CONTAINER_UNKNOWN, DETACH_REFUSED, EXPOSE_REFUSED, NETWORK_UNKNOWN
   */
  async detach(
    text: string,
    interfaceName: string | undefined,
    networkName?: string,
  ): Promise<DetachedView & { readonly changed: boolean }> {
    const { networks, ipam } = this.#deps;
    const network = networkName === undefined ? undefined : networks.get(networkName);
    const id = text.startsWith(hostsPrefix) ? text : await idMeant(this.#platform, text, this.#table.all(), ipam());
    if (id.startsWith(hostsPrefix)) {
      const reason = `${id} is this host, not a container; run weave hide to remove its addresses`;
      throw apiError("EXPOSE_REFUSED", reason, { container: id });
    }
    const isMeant = (owner: AddressOwner) => {
      if (owner.container !== id || owner.interface !== (interfaceName ?? owner.interface)) return false;
      const row = this.#table.get(portOf(owner));
      return (
        network === undefined || (row ? row.network === network.number : owner.interface === interfaceFor(network))
      );
    };
    return this.#commands(id, async () => {
      const owned = ipam().allocations.filter(({ owner }) => isMeant(owner));
      const owners = [...this.#table.all().map(ownerBy).filter(isMeant), ...owned.map(({ owner }) => owner)];
      const names = new Set(owners.map((owner) => owner.interface));
      // Report an unknown interface name. Otherwise a typo would look like success while the container stays attached.
      if (names.size === 0 && interfaceName !== undefined && this.#table.ofContainer({ containerId: id }).length > 0)
        throw apiError(
          "CONTAINER_UNKNOWN",
          `${text} has no interface ${interfaceName} on this host; run weave ps to list its interfaces`,
          {
            container: text,
            interface: interfaceName,
          },
        );
      for (const name of names) await this.leave({ container: id, interface: name });
      if (names.size > 0 && this.#table.ofContainer({ containerId: id }).length === 0) this.stored.removed(id);
      const released = owned.flatMap(({ addresses }) => addresses.map(formatCidr));
      return { id, interface: [...names].join(","), released, changed: names.size > 0 };
    });
  }

  /**
   * Records that the runtime has changed an interface's MAC. No other container on this host may have that MAC.
   * @throws CONTAINER_UNKNOWN, MAC_TAKEN
   */
  takeMac(owner: AddressOwner, mac: string): Promise<void> {
    return this.lifeCycle.run({ kind: "takeMac", owner, mac });
  }

  /** Removes one interface of a container, and by default its addresses. A missing interface is not an error. */
  async leave(owner: AddressOwner, { keepsAddresses = false } = {}): Promise<void> {
    await this.lifeCycle.run({ kind: "detach", owner, keepsAddresses });
    await this.#deps.networks.prune();
  }

  /** Lists the attached containers sorted by name, followed by the allocated addresses that have no interface. */
  async list(): Promise<readonly ContainerView[]> {
    const { ipam, store, mac, networks } = this.#deps;
    await this.#vanished.reconcileRows();
    const isHidden = ({ container }: AddressOwner) => container === hostOwner.container && !isHostExposed(store);
    const held = ipam().allocations.filter(({ owner }) => !this.#table.get(portOf(owner)) && !isHidden(owner));
    const order = (row: EndpointRow) => `${row.name} ${row.network} ${row.inside?.name ?? row.interface}`;
    const rows = this.#table
      .all()
      .filter(hasVeth)
      .sort((a, b) => (order(a) < order(b) ? -1 : 1));
    return [
      ...rows.map((row) => this.#viewOf(row)),
      ...held.map((allocation) => viewOfHeld(allocation, mac, networks)),
    ];
  }

  #viewOf(row: EndpointRow): ContainerView {
    const lists = this.allowlists.of(this.#table.ofContainer(row)).map(({ scope, name }) => ({ scope, name }));
    return { ...viewOf(row, this.#deps.networks), ...(lists.length > 0 && { allowlists: lists }) };
  }

  /** Retries refused address claims and failed removals, and releases the addresses of containers that are gone. */
  async #sweep(): Promise<void> {
    this.#adoption.reconcile(this.#table.all());
    await this.#vanished.reconcileRows();
    await this.#vanished.reconcileAddresses();
  }
}
