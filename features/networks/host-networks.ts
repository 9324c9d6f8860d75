/**
 * Manages the networks that this host uses. It writes this host's declarations, and keeps a network's devices for as
 * long as the network has a container here or a *holder*, such as a LAN port. The endpoint table shows the containers,
 * so no reference count is kept or stored.
 */

import { changing } from "../../api/changes.ts";
import { apiError } from "../../api/error.ts";
import { hostLabel } from "../../api/host-label.ts";
import type { NetworkView } from "../../api/networks.ts";
import type { Handlers } from "../../api/routes.ts";
import { type Cidr, formatCidr, isSameCidr } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { Controller } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input, Revision } from "../../base/input.ts";
import { isSameJson } from "../../base/json/values.ts";
import { abridged, abridgedLines } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { Rule } from "../../host/nftables/rules.ts";
import { coalesced, oneAtATime } from "../../host/serialize.ts";
import type { Task } from "../../host/system/periodic.ts";
import { confinementText } from "../../ipam-crdt/address-checks.ts";
import { grantsDeclaration, grantsName, grantsNetwork, type Terms } from "../../mesh/members/terms.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { declarations, declarationsMax, type HostDeclarations, removalsMax } from "./declaration.ts";
import { MeshNetworks } from "./mesh-networks.ts";
import { defaultNetworkName, isNetworkName, type Network } from "./network.ts";
import { isolationState } from "./network-isolation.ts";
import { assertUsable, networkRefused, newNetwork } from "./new-network.ts";
import type { NetworksPlatform } from "./platform.ts";

interface NetworksOptions {
  /** The default network has IPv6. */
  readonly ipv6?: boolean;
  /** On a Kubernetes node all networks have IPv6. */
  readonly isNode?: boolean;
}

const sweepEveryMs: Millis = 20_000;
/** The most hosts that an error message names, and the most conflicts that `weave status` shows. */
const namedMax = 3;

/** The mesh's separate networks, and their devices on this host. All methods also accept the default network. */
export class Networks implements Feature {
  readonly name = "networks";
  readonly warningKind = "networks";
  readonly tasks: readonly Task[] = [{ everyMs: sweepEveryMs, run: () => this.#sweep() }];
  readonly handlers: Partial<Handlers> = {
    "GET /v1/networks": () => this.list(),
    "POST /v1/networks": async ({ name, subnet, ipv6 }, signal) => {
      const state = () => [this.find(name) !== undefined, this.hasIpv6(name)];
      const { changed } = await changing(state, () => this.create(name, subnet, signal, ipv6, true));
      return { ...(this.list().find((network) => network.name === name) as NetworkView), changed };
    },
    "DELETE /v1/networks/{name}": ({ name }) => this.remove(name).then((changed) => ({ changed })),
  };
  /** Changes whenever the result of `separate` may have. */
  readonly revision: Input<unknown>;
  readonly #bridges = new Revision();
  /** Advances when the bridge of a separate network has been created or removed. */
  readonly bridgesRevision: Input<number> = this.#bridges;
  /**
   * Keeps this host's declarations true. It must begin after the features that call `hold`, because until then the
   * devices do not show which networks this host uses.
   */
  readonly declaring: Feature = { name: "networks' declarations", begin: () => this.#declarer.start() };
  readonly #declarer: Controller;
  /** Follows the host's interfaces, from the first sweep of a separate network on. */
  #interfaceChanges: Input<number> | undefined;
  /** The value of `#interfaceChanges` at the last complete sweep. */
  #sweptRevision: number | undefined;
  readonly #deps: FeatureContext;
  readonly #options: NetworksOptions;
  readonly #platform: Pick<NetworksPlatform, "isDockerRunning">;
  readonly #declarations: ReturnType<typeof declarations.on>;
  /** The network that each holder keeps on this host. A symbol as the holder stands for an attach in progress. */
  readonly #holds = new Map<string | symbol, Network>();
  readonly #listeners: (() => void | Promise<void>)[] = [];
  /** The connections that may pass between networks, from the last call of `allowBetween`. */
  #allowedBetween: readonly Rule[] = [];
  /** Serializes changes of devices and of this host's declarations. */
  readonly #serialize = oneAtATime();
  #view: { readonly mesh: MeshNetworks; readonly present: ReadonlySet<PeerKey> } | undefined;

  constructor(deps: FeatureContext, options: NetworksOptions, platform: Pick<NetworksPlatform, "isDockerRunning">) {
    this.#platform = platform;
    this.#options = options;
    this.#deps = deps;
    this.#declarations = declarations.on(deps);
    this.#declarations.watch(() => {
      this.#view = undefined;
    });
    const { present, members } = deps.revisions;
    this.revision = derived({ declared: this.#declarations.entries, present }, (values) => values);
    this.#declarer = deps.controllers.add({
      name: "the list of networks that this host declares",
      warningKind: this.warningKind,
      // An admin may withdraw this host's permission for a network. Other hosts ignore all of this host's declarations
      // while one names a network that it may not use.
      inputs: { mesh: this.revision, bridges: this.#bridges, members },
      apply: () => this.#redeclare(),
    });
    this.watch(deps.allowForwarding);
  }

  /**
   * Restores the devices of networks that have containers. It removes no devices, because the features that hold
   * networks begin later.
   */
  async begin(): Promise<void> {
    const used = new Set(this.#deps.endpoints.all().map(({ network }) => network));
    for (const number of [...used].filter((network) => !this.here().includes(network)))
      await this.#addDevices(number).catch((error: Error) => this.#report("network-not-restored", error));
    await this.#isolate();
  }

  /** Warns of conflicts among the networks that this host uses, and of networks that an admin has taken from it. */
  warnings(): readonly string[] {
    const mesh = this.#mesh();
    const used = mesh.all.filter(({ users }) => users.includes(this.#deps.self));
    const attached = new Set(this.#deps.endpoints.all().map(({ network }) => network));
    const lost = [...attached]
      .filter((number) => !this.#isGranted(number))
      .map((number) => this.find(number)?.name ?? number);
    const cutOff = `containers on ${lost.join(" and ")} cannot reach other hosts, because an admin has confined this host to other networks. Detach the containers, or run weave host confine on an admin host`;
    const conflicts = used.flatMap((network) => mesh.conflictsOf(network));
    const declared = this.#declarations.get({ host: this.#deps.self })?.networks ?? [];
    const full = `this host has reached its limit of ${declarationsMax} known networks, so it discards an unused network whenever it needs a new one. Remove some networks with weave network rm`;
    return [
      ...(lost.length > 0 ? [cutOff] : []),
      ...abridgedLines(conflicts, namedMax, "conflicts between networks; see weave network ls"),
      ...(declared.length >= declarationsMax ? [full] : []),
    ];
  }

  /**
   * Returns two lists of subnets that allocations on the default network should avoid. The first has all separate
   * networks. The second has only those that this host uses, and is the fallback in case the first covers the whole
   * range.
   */
  avoidedSubnets(): readonly (readonly Cidr[])[] {
    return [this.separate(), this.usedHere()].map((list) => list.map(({ subnet }) => subnet));
  }

  find(nameOrNumber: string | number): Network | undefined {
    if (nameOrNumber === defaultNetworkName || nameOrNumber === defaultNetwork) {
      return { name: defaultNetworkName, number: defaultNetwork, subnet: this.#deps.settings().defaultSubnet };
    }
    // On a confined host the admin's grant decides the subnet, whatever other hosts declare.
    const granted = this.#deps
      .confinement()
      ?.find(({ name, number }) => nameOrNumber === name || nameOrNumber === number);
    if (granted !== undefined) return granted;
    const mesh = this.#mesh();
    return typeof nameOrNumber === "string" ? mesh.named(nameOrNumber) : mesh.withNumber(nameOrNumber)[0];
  }

  /** Returns the network with this name. @throws NETWORK_UNKNOWN */
  get(name: string): Network {
    const network = this.find(name);
    if (network !== undefined) return network;
    const text = `there is no network ${name}; run weave network ls to list networks, or weave network add to create one`;
    throw apiError("NETWORK_UNKNOWN", text, { network: name });
  }

  /** Whether containers get IPv6 addresses even if their runtime does not ask for them (decision 0114). */
  hasIpv6(name = defaultNetworkName): boolean {
    const { ipv6 = false, isNode = false } = this.#options;
    return isNode || (name === defaultNetworkName ? ipv6 : this.#mesh().named(name)?.ipv6 === true);
  }

  /** Whether Docker, podman or a CNI plugin created the network. */
  isOfRuntime(name: string): boolean {
    return this.#mesh().named(name)?.isManual === false;
  }

  /** All networks of the mesh but the default one. */
  separate(): readonly Network[] {
    return this.#mesh().all;
  }

  /** The separate networks that have a bridge on this host. */
  usedHere(): readonly Network[] {
    const held = [...this.#holds.values()];
    return this.#deps.datapath.devices
      .present()
      .flatMap((number) => held.find((network) => network.number === number) ?? this.find(number) ?? []);
  }

  /** Lists the networks that this host may use, the default network first. */
  list(): readonly NetworkView[] {
    const mesh = this.#mesh();
    const shown = ({ name, number, subnet }: Network) => ({
      name,
      number,
      subnet: formatCidr(subnet),
      ipv6: this.hasIpv6(name),
    });
    return [
      { ...shown(this.get(defaultNetworkName)), hosts: null, warnings: [] },
      ...mesh.all.map((network, at) => ({
        ...shown(network),
        hosts: network.users.map((host) => this.#nameOf(host)).toSorted(),
        // Check only the first networks for conflicts, because each check reads all networks, and members can declare
        // many.
        warnings: at < 4 * declarationsMax ? mesh.conflictsOf(network) : [],
      })),
    ].filter(({ number }) => this.#isGranted(number));
  }

  /**
   * Creates the network in the whole mesh, unless it exists. Waits until the mesh has an address ring.
   * @param ipv6 turns IPv6 on, also in an existing network
   * @param isManual true if a user creates the network, false if a runtime does
   * @throws NETWORK_INVALID, NETWORK_REFUSED
   */
  async create(name: string, subnet?: Cidr, signal?: AbortSignal, ipv6 = false, isManual = false): Promise<Network> {
    if (!isNetworkName(name)) {
      const text = `${JSON.stringify(name)} is not a valid network name. Use up to 128 letters, digits, underscores, dots and hyphens, starting with a letter or digit`;
      throw apiError("NETWORK_INVALID", text, { network: name });
    }
    if (name === defaultNetworkName && ipv6)
      throw networkRefused(name, "it already exists. To enable IPv6, run weave set --ipv6 on each host");
    if (name !== defaultNetworkName) await this.#deps.awaitRing(signal);
    this.#assertMayUse(name);
    return this.#serialize(async () => {
      const network = this.find(name) ?? newNetwork(name, subnet, this.#mesh(), this.#deps.ipam());
      if (subnet !== undefined && !isSameCidr(subnet, network.subnet))
        throw networkRefused(
          name,
          `it already exists with subnet ${formatCidr(network.subnet)}. Use that subnet, or remove the network first`,
        );
      if (this.find(name) !== undefined && !ipv6) return network;
      const { networks, removed } = this.#revised();
      const own = networks.find((declared) => declared.name === name) ?? {
        id: this.#newId(),
        name,
        subnet: network.subnet,
        used: false,
        ...(isManual && this.find(name) === undefined && { manual: true as const }),
      };
      const others = networks.filter((declared) => declared !== own);
      if (others.length >= declarationsMax)
        throw networkRefused(
          name,
          `this host has reached its limit of ${declarationsMax} known networks. Remove one with weave network rm`,
        );
      await this.#share({ networks: [...others, { ...own, ipv6 }], removed });
      return network;
    });
  }

  /**
   * Removes the network from the whole mesh. Unreachable hosts do not prevent it: their containers stay connected.
   * Returns false if there is no such network.
   * @throws NETWORK_IN_USE, NETWORK_REFUSED
   */
  async remove(name: string): Promise<boolean> {
    if (name === defaultNetworkName)
      throw apiError("NETWORK_REFUSED", `cannot remove the default network ${name}`, { network: name });
    const refusal = (reason: string) =>
      apiError("NETWORK_REFUSED", `cannot remove network ${name}: ${reason}`, { network: name });
    if (this.#deps.confinement() !== undefined)
      throw refusal("this host is confined. Run this command on another host");
    // Refuse while a confined host or an invitation is granted the network. The grant is signed and contains the
    // network's subnet, so another network must not get that subnet.
    const confined = this.#confinedTo(name);
    if (confined.length > 0)
      throw refusal(
        `it is granted to ${abridged(confined.toSorted(), namedMax)}. Use weave host confine to change a host's networks, and weave invite rm to remove invitations`,
      );
    await this.prune();
    return this.#serialize(async () => {
      if (this.find(name) === undefined) return false;
      const { users = [], ids = [] } = this.#mesh().named(name) ?? {};
      if (users.length > 0) throw this.#inUse(name, users);
      const { networks, removed } = this.#revised();
      // The newest removals stay if there are too many.
      const all = [...removed, ...ids].slice(-removalsMax);
      await this.#share({ networks: networks.filter((declared) => declared.name !== name), removed: all });
      return true;
    });
  }

  /**
   * Keeps the network's devices on this host until `release` is called. The bridge exists when this method returns. The
   * router forgets these calls when it restarts.
   * @param holder what needs the network, for display, such as "LAN port eth1"
   * @throws NETWORK_UNKNOWN, NETWORK_REFUSED, and the errors of `devices.ensure`
   */
  async hold(name: string, holder: string | symbol): Promise<Network> {
    this.#assertMayUse(name);
    if (name === defaultNetworkName) return this.get(name);
    // Wait for the mesh's range, because without it `assertUsable` would accept even a declaration of 0.0.0.0/0.
    if (this.find(name) !== undefined && this.#deps.ipam().range === undefined) await this.#deps.awaitRing(undefined);
    const wasHeld = this.#holds.has(holder);
    try {
      return await this.#serialize(async () => {
        const network = this.get(name);
        if (!this.usedHere().some((used) => used.name === name))
          assertUsable(network, this.#mesh(), this.#deps.ipam().range, this.#deps.endpoints.all());
        this.#holds.set(holder, network);
        await this.#addDevices(network.number);
        await this.#share(this.#revised());
        return network;
      });
    } catch (error) {
      if (!wasHeld) await this.release(holder);
      throw error;
    }
  }

  async release(holder: string | symbol): Promise<void> {
    if (this.#holds.delete(holder)) await this.prune();
  }

  /**
   * Keeps the network on this host while `attach` adds a container. From then on, the container keeps it there.
   * @throws as `hold`
   */
  async during<T>(name: string, attach: (network: Network) => Promise<T>): Promise<T> {
    const holder = Symbol();
    const network = await this.hold(name, holder);
    try {
      const attached = await attach(network);
      this.#holds.delete(holder);
      return attached;
    } finally {
      await this.release(holder);
    }
  }

  /**
   * Removes the devices of each network that neither a container nor a caller of `hold` needs. A failure is reported,
   * and the next `#sweep` tries again.
   */
  readonly prune = coalesced(async () => {
    if (this.here().length === 1) return;
    await this.#serialize(() => this.#removeUnused()).catch((error: Error) =>
      this.#report("network-not-removed", error),
    );
  });

  /** The numbers of the networks that have a bridge on this host, the default network first. */
  here(): readonly number[] {
    return [defaultNetwork, ...this.#deps.datapath.devices.present()];
  }

  /**
   * Registers a listener that is awaited after a bridge is created, before its first container, and after a bridge is
   * removed. It must not call `hold` or `release`.
   */
  watch(listener: () => void | Promise<void>): void {
    this.#listeners.push(listener);
  }

  #mesh(): MeshNetworks {
    const present = this.#deps.present();
    if (this.#view?.present === present) return this.#view.mesh;
    const byHost = new Map(this.#declarations.all().map(([{ host }, declared]) => [host, declared]));
    this.#view = { mesh: new MeshNetworks(byHost, this.#deps.self, present), present };
    return this.#view.mesh;
  }

  #revised(): HostDeclarations {
    const revised = this.#mesh().revised(this.usedHere(), () => this.#newId());
    const granted = this.#deps.confinement();
    if (granted === undefined) return revised;
    // Declare only granted networks. Other hosts would refuse the whole value if it named a network that this host used
    // before it was confined.
    return {
      networks: revised.networks.filter((network) => grantsDeclaration(granted, network)),
      removed: [],
    };
  }

  async #redeclare(): Promise<void> {
    // Most hosts have no separate network, and need not merge the other hosts' declarations.
    if (this.here().length === 1 && this.#declarations.get({ host: this.#deps.self }) === undefined) return;
    await this.#serialize(() => this.#share(this.#revised()));
  }

  async #share({ networks, removed }: HostDeclarations): Promise<void> {
    const key = { host: this.#deps.self };
    const kept = networks.slice(0, declarationsMax).toSorted((a, b) => (a.name < b.name ? -1 : 1));
    if (this.#declarations.has(key, { networks: kept, removed })) return;
    await this.#declarations.set(key, { networks: kept, removed });
  }

  #newId(): string {
    return toHex(this.#deps.random.bytes(4));
  }

  #nameOf(host: PeerKey): string {
    return this.#deps.host(host)?.name || host.slice(0, 12);
  }

  /** The display names of the members and open invitations that are confined to a network. */
  #confinedTo(name: string): readonly string[] {
    const { hosts, invitations } = this.#deps.members();
    const isGranted = ({ terms }: { readonly terms: Terms }) => grantsName(terms.networks ?? [], name);
    return [
      ...hosts.filter((host) => host.state === "member" && isGranted(host)).map((host) => hostLabel(host)),
      ...invitations.filter(isGranted).map(({ invitation }) => `invitation ${invitation.slice(0, 12)}`),
    ];
  }

  #inUse(name: string, users: readonly PeerKey[]): Error {
    const holders = [...this.#holds].flatMap(([holder, network]) =>
      typeof holder === "string" && network.name === name ? [holder] : [],
    );
    const remedy =
      holders.length > 0
        ? `Remove ${holders.join(" and ")} first`
        : "Detach its containers first; run weave ps to list them";
    const text = `cannot remove network ${name}: it is in use on ${abridged(users.map((host) => this.#nameOf(host)).toSorted(), namedMax)}. ${remedy}`;
    return apiError("NETWORK_IN_USE", text, { network: name });
  }

  #isGranted(network: number): boolean {
    return grantsNetwork(this.#deps.confinement(), network);
  }

  /** @throws NETWORK_REFUSED */
  #assertMayUse(name: string): void {
    const granted = this.#deps.confinement();
    if (granted === undefined || grantsName(granted, name)) return;
    throw apiError("NETWORK_REFUSED", `cannot use network ${name}: ${confinementText(granted)}`, { network: name });
  }

  async #addDevices(number: number): Promise<void> {
    const isNew = !this.here().includes(number);
    await this.#deps.datapath.devices.ensure(number);
    if (!isNew) return;
    this.#bridges.advance();
    // Write the isolation rules before the listeners of `watch` give the bridge an address. That is early enough,
    // because the host routes nothing from a bridge without an address.
    await this.#isolate();
    await this.#notify();
  }

  async #removeUnused(): Promise<void> {
    const held = Array.from(this.#holds.values(), ({ number }) => number);
    const used = new Set([...held, ...this.#deps.endpoints.all().map(({ network }) => network)]);
    const unused = this.#deps.datapath.devices.present().filter((number) => !used.has(number));
    if (unused.length === 0) return;
    for (const number of unused) {
      await this.#deps.datapath.devices.remove(number);
      this.#bridges.advance();
    }
    await this.#isolate();
    await this.#share(this.#revised());
    await this.#notify();
  }

  async #sweep(): Promise<void> {
    if (this.here().length === 1) return;
    this.#interfaceChanges ??= this.#deps.kernel.changes(({ interfaces }) => interfaces);
    const revision = this.#interfaceChanges.get();
    if (revision === this.#sweptRevision) return;
    await this.#serialize(() => this.#removeUnused());
    // Rewrite the isolation rules, because they depend on whether Docker runs, and it may have started.
    await this.#serialize(() => this.#isolate());
    this.#sweptRevision = revision;
  }

  /** Sets which connections the host may route between networks. @throws HOST_NFTABLES_REFUSED */
  async allowBetween(connections: readonly Rule[]): Promise<void> {
    if (isSameJson(connections, this.#allowedBetween)) return;
    this.#allowedBetween = connections;
    await this.#serialize(() => this.#isolate());
  }

  #isolate(): Promise<void> {
    const state = isolationState(this.here(), this.#platform.isDockerRunning(), this.#allowedBetween);
    return this.#deps.kernel.set("networks", state);
  }

  async #notify(): Promise<void> {
    for (const listener of this.#listeners)
      try {
        await listener();
      } catch (error) {
        this.#report("network-not-followed", error as Error);
      }
  }

  #report(name: string, { message }: Error): void {
    this.#deps.event(event("warn", name, { reason: message }));
  }
}
