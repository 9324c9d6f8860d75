/**
 * Multicast on this host. The datapath process reports which groups have listeners here, and this module shares them
 * with the mesh. It also tells the process the groups of the other hosts. The process keeps both lists while no router
 * runs.
 */

import type { MulticastView } from "../../api/multicast.ts";
import type { Controller } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Variable } from "../../base/input.ts";
import type { FromProcess, NetworkGroups, PeerCounters } from "../../datapath/process-messages.ts";
import { networkOfBridge } from "../../host/devices/network-devices.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import type { MeshPeerView } from "../../mesh/mesh-types.ts";
import { isPresent } from "../../mesh/topology-view.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { EndpointsView, Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { memberships } from "./memberships.ts";
import type { MulticastPlatform } from "./platform.ts";
import { SharePacing } from "./share-pacing.ts";
import { type GroupRate, multicastView } from "./view.ts";

/**
 * Traffic rates older than this count as zero. The datapath process reports them every 1 to 1.5 s, and not at all
 * without traffic.
 */
const ratesFreshMs = 2_000;

type MulticastDeps = Omit<FeatureContext, "endpoints"> & {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly networks: Pick<Networks, "find">;
  readonly platform: MulticastPlatform;
};

export class HostMulticast implements Feature {
  readonly name = "multicast";
  readonly handlers = { "GET /v1/multicast": () => this.#view() };
  readonly #deps: MulticastDeps;
  readonly #shared: ReturnType<typeof memberships.on>;
  readonly #pacing = new SharePacing();
  #isOn = false;
  /**
   * The groups that have listeners on this host, or "all" if it needs every group. Until the datapath process has
   * reported them, the previous router's list stays.
   */
  readonly #own = new Variable<readonly NetworkGroups[] | "all" | "unreported">("unreported");
  readonly #sharing: Controller;
  /** The groups of each peer that were last sent to the datapath process, keyed by the peer's short id. */
  readonly #pushed = new Map<number, readonly NetworkGroups[] | undefined>();
  #rates: { readonly at: number; readonly rates: readonly GroupRate[] } | undefined;

  constructor(deps: MulticastDeps) {
    this.#deps = deps;
    this.#shared = memberships.on(deps);
    this.#shared.watch((keys) => this.#peersChanged(keys));
    this.#sharing = deps.controllers.add({
      name: "this host's list of multicast groups",
      warningKind: "networks",
      enforces: [],
      inputs: {
        own: this.#own,
        // An admin may change the networks that this host may use.
        members: deps.revisions.members,
        // Other hosts may gossip an older version of this host's list back.
        shared: this.#shared.at({ host: deps.self }),
      },
      apply: () => this.#share(),
    });
  }

  begin(): Promise<void> {
    return this.#sharing.start();
  }

  processMessage(message: FromProcess): void {
    if (message.kind === "state") this.#connected();
    else if (message.kind === "groups") this.#own.set(message.networks);
    else if (message.kind === "counters") this.#reconcile(message.peers);
    else if (message.kind === "group-rates") this.#rates = { at: this.#deps.clock.now(), rates: message.rates };
  }

  #peersChanged(keys: readonly { readonly host: PeerKey }[]): void {
    for (const { host } of keys) {
      const peer = this.#deps.peers()?.get(host);
      if (peer !== undefined && this.#pushed.has(peer.shortId)) this.#push(peer);
    }
  }

  async #view(): Promise<MulticastView> {
    const networkName = (number: number) => this.#deps.networks.find(number)?.name ?? String(number);
    const groupPorts = (await this.#deps.platform.listGroupEntries()).flatMap(({ bridge, port, group }) => {
      const network = networkOfBridge(bridge);
      return network === undefined ? [] : [{ network, group, port }];
    });
    const hosts = [...(this.#deps.datapath.isRouted() ? [] : (this.#deps.peers()?.values() ?? []))]
      .filter(({ reachable, stale }) => reachable || stale)
      .map(({ key, id, name }) => ({
        id,
        name,
        networks: this.#granted(this.#shared.get({ host: key })),
      }));
    const rates =
      this.#rates !== undefined && this.#deps.clock.now() - this.#rates.at < ratesFreshMs ? this.#rates.rates : [];
    return multicastView({ hosts, groupPorts, attached: this.#deps.endpoints.all(), rates }, networkName);
  }

  #connected(): void {
    this.#isOn = !this.#deps.datapath.isRouted();
    this.#pushed.clear();
    if (this.#isOn) this.#deps.datapath.send({ kind: "start-multicast" });
    else this.#own.set("all");
  }

  #granted(networks: readonly NetworkGroups[] | undefined): readonly NetworkGroups[] | undefined {
    const granted = this.#deps.confinement();
    return networks?.filter(({ network }) => grantsNetwork(granted, network));
  }

  async #share(): Promise<void> {
    const { self, clock, peers } = this.#deps;
    if (this.#unshared() === undefined) return;
    if (clock.now() < this.#pacing.notBefore) await clock.sleep(this.#pacing.notBefore - clock.now());
    // Read the groups again, because they may have changed during the pause.
    const change = this.#unshared();
    if (change === undefined) return;
    this.#pacing.took(clock.now(), change.groups, peers()?.size);
    try {
      await this.#shared.set({ host: self }, change.groups);
    } catch (error) {
      // Withdraw the old list, or new listeners would not receive the groups that it lacks. Without a list, this host
      // gets all groups.
      if (this.#shared.get({ host: self }) !== undefined) await this.#shared.set({ host: self }, undefined);
      throw error;
    }
  }

  /** Returns the value that this host must share, or undefined if the mesh has it already. */
  #unshared(): { readonly groups: readonly NetworkGroups[] | undefined } | undefined {
    const own = this.#own.get();
    if (own === "unreported") return undefined;
    const key = { host: this.#deps.self };
    // Keep only the networks that this host may use. The datapath process also reports the default network, because a
    // host has that bridge even if it is confined to other networks.
    const groups = own === "all" ? undefined : this.#granted(own);
    // Share no first value until some groups are known, because a host without a value gets all groups anyway.
    const isKnown = own !== "all" && own.some((network) => network.groups !== undefined);
    const isShared = this.#shared.get(key) === undefined ? !isKnown : this.#shared.has(key, groups);
    return isShared ? undefined : { groups };
  }

  /**
   * Sends each peer's multicast groups to the datapath process, unless the process has the current ones. The groups of
   * a peer that is not in the topology are left alone, because a restarted router knows fewer peers than the process.
   */
  #reconcile(counters: readonly PeerCounters[]): void {
    if (!this.#isOn) return;
    const hasGroups = new Map(counters.map((counter) => [counter.peer, counter.hasGroups === true]));
    for (const shortId of this.#pushed.keys()) if (!hasGroups.has(shortId)) this.#pushed.delete(shortId);
    for (const peer of this.#deps.peers()?.values() ?? []) {
      if (!hasGroups.has(peer.shortId) || !isPresent(peer)) continue;
      const pushed = this.#pushed.get(peer.shortId);
      const isCurrent = this.#pushed.has(peer.shortId) && pushed === this.#shared.get({ host: peer.key });
      if (!isCurrent || (pushed !== undefined) !== hasGroups.get(peer.shortId)) this.#push(peer);
    }
  }

  #push({ key, shortId }: MeshPeerView): void {
    const networks = this.#shared.get({ host: key });
    this.#pushed.set(shortId, networks);
    this.#deps.datapath.send({ kind: "groups", peer: shortId, networks });
  }
}
