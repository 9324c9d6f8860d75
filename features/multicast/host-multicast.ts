/**
 * Multicast on this host. The datapath process reports which groups have listeners here, and this module shares them
 * with the mesh. It also tells the process the groups of the other hosts. The process keeps both lists while no router
 * runs.
 */

import type { MulticastView } from "../../api/multicast.ts";
import { event } from "../../base/machine.ts";
import { Pacing } from "../../base/pacing.ts";
import type { FromProcess, NetworkGroups, PeerCounters } from "../../datapath/process-messages.ts";
import { networkOfBridge } from "../../host/devices/network-devices.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import type { PeerView } from "../../mesh/mesh-types.ts";
import { isPresent } from "../../mesh/topology-view.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { EndpointsView, Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { memberships } from "./memberships.ts";
import type { MulticastPlatform } from "./platform.ts";
import { type GroupRate, multicastView } from "./view.ts";

/**
 * Limits how often this host shares its groups. Even if it shares a list of the largest size every second, it uses less
 * than half of the rate that other hosts accept (gossip/record-rates.ts).
 */
const sharePacing = { leastMs: 50, mostMs: 1_000, mostPerPeerMs: 10 };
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
  readonly #pacing = new Pacing(sharePacing);
  #isOn = false;
  /** The groups that have listeners on this host. Undefined if they are unknown; this host then needs all groups. */
  #own: readonly NetworkGroups[] | undefined;
  #cancelShare: (() => void) | undefined;
  /** The groups of each peer that were last sent to the datapath process, keyed by the peer's short id. */
  readonly #pushed = new Map<number, readonly NetworkGroups[] | undefined>();
  #rates: { readonly at: number; readonly rates: readonly GroupRate[] } | undefined;

  constructor(deps: MulticastDeps) {
    this.#deps = deps;
    this.#shared = memberships.on(deps);
  }

  processMessage(message: FromProcess): void {
    if (message.kind === "state") this.#connected();
    else if (message.kind === "groups") this.#found(message.networks);
    else if (message.kind === "counters") this.#reconcile(message.peers);
    else if (message.kind === "group-rates") this.#rates = { at: this.#deps.clock.now(), rates: message.rates };
  }

  update(names: ReadonlySet<string>): void {
    for (const { host } of this.#shared.update(names)) {
      const peer = this.#deps.peers()?.get(host);
      if (peer === undefined) continue;
      // Share again if this host's own value has changed, because other hosts may gossip an older version back.
      if (peer.key === this.#deps.self && this.#own !== undefined) this.#shareSoon();
      else if (this.#pushed.has(peer.shortId)) this.#push(peer);
    }
  }

  /** Shares the groups again, because an admin may have changed the networks that this host may use. */
  membersChanged(): void {
    if (this.#own !== undefined) this.#shareSoon();
  }

  close(): void {
    this.#cancelShare?.();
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
    else this.#found(undefined);
  }

  #found(own: readonly NetworkGroups[] | undefined): void {
    this.#own = own;
    this.#shareSoon();
  }

  #shareSoon(): void {
    const { clock } = this.#deps;
    this.#cancelShare ??= clock.after(Math.max(0, this.#pacing.notBefore - clock.now()), () => this.#share());
  }

  #granted(networks: readonly NetworkGroups[] | undefined): readonly NetworkGroups[] | undefined {
    const granted = this.#deps.confinement();
    return networks?.filter(({ network }) => grantsNetwork(granted, network));
  }

  #share(): void {
    this.#cancelShare = undefined;
    const key = { host: this.#deps.self };
    const shared = this.#shared.get(key);
    // Keep only the networks that this host may use. The datapath process also reports the default network, because a
    // host has that bridge even if it is confined to other networks.
    const own = this.#granted(this.#own);
    // Share no first value until some groups are known, because a host without a value gets all groups anyway.
    const isKnown = this.#own?.some(({ groups }) => groups !== undefined) === true;
    if (shared === undefined ? !isKnown : own !== undefined && this.#shared.has(key, own)) return;
    this.#pacing.took(this.#deps.clock.now(), this.#deps.peers()?.size);
    const report = ({ message }: Error) =>
      this.#deps.event(event("warn", "multicast-groups-not-shared", { reason: message }));
    this.#shared.set(key, own).catch((error: Error) => {
      report(error);
      // Withdraw the old list, or new listeners would not receive the groups that it lacks. Without a list, this host
      // gets all groups.
      if (shared !== undefined && own !== undefined) this.#shared.set(key, undefined).catch(report);
    });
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

  #push({ key, shortId }: PeerView): void {
    const networks = this.#shared.get({ host: key });
    this.#pushed.set(shortId, networks);
    this.#deps.datapath.send({ kind: "groups", peer: shortId, networks });
  }
}
