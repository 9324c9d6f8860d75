/**
 * The hosts and containers of the mesh, as `weave status`, `weave ps --all-hosts`, the map and the metrics show them
 * (docs/design/diagnostics.md#the-overview). Hosts come from the list of members, and containers from the mesh's
 * directory of containers. Both keep their entries while a host is down, unlike the topology.
 */
import * as v from "valibot";
import type { MapContainerView } from "../../api/mesh-map.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { Controller } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { jsonIn } from "../../base/json/values.ts";
import type { Directory } from "../../features/containers/directory.ts";
import type { RecordEntry } from "../../features/containers/record-entry.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import type { Networks } from "../../features/networks/host-networks.ts";
import { bridgeOf } from "../../host/devices/network-devices.ts";
import type { ContainerReport } from "./container-report.ts";
import { type HostWithName, isConnected, knownHosts } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";

export interface OverviewHost extends HostWithName {
  readonly key: PeerKey;
  /** When the local router first found the listed host unreachable, in milliseconds since 1970. Null if reachable. */
  readonly downSince: number | null;
  readonly ephemeral: boolean;
  readonly confined: boolean;
}

interface Deps extends Pick<FeatureContext, "store" | "controllers" | "revisions"> {
  status(): RouterStatus;
  readonly directory: Pick<Directory, "of" | "displaced">;
  readonly networks: Pick<Networks, "find">;
}

export interface OverviewPlatform {
  /** Returns the wall-clock time, in milliseconds since 1970. */
  unixMs(): number;
}

export const realOverviewPlatform: OverviewPlatform = { unixMs: () => Date.now() };

const storeKey = "overview/down-since";
const DownSince = v.fallback(v.record(v.string(), v.number()), {});

export class Overview implements Feature {
  readonly name = "overview";
  readonly #deps: Deps;
  readonly #platform: OverviewPlatform;
  readonly #controller: Controller;
  /** For each host that is down, by its key: since when, in milliseconds since 1970. */
  #downSince: Readonly<Record<string, number>>;
  #stored: string;

  constructor(deps: Deps, platform: OverviewPlatform) {
    this.#deps = deps;
    this.#platform = platform;
    this.#controller = deps.controllers.add({
      name: "the stored outage times",
      warningKind: "other",
      enforces: [],
      inputs: { present: deps.revisions.present, members: deps.revisions.members },
      // Listing the hosts needs the router's whole status.
      pauseMs: 5_000,
      apply: () => this.#store(),
    });
    this.#downSince = v.parse(DownSince, jsonIn(deps.store.get(storeKey)));
    this.#stored = JSON.stringify(this.#downSince);
  }

  begin(): Promise<void> {
    return this.#controller.start();
  }

  /** Returns all hosts, including this one, sorted by name. A host that is down stays listed until it is removed. */
  hosts(): readonly OverviewHost[] {
    const status = this.#deps.status();
    const members = new Map(status.members.hosts.map((host) => [host.peer, host]));
    const inUse = new Set([...status.ipam.owners, ...status.datapath.peers].map(({ key }) => key));
    const hosts = [...knownHosts(status)].flatMap(([key, named]) => {
      const member = members.get(key);
      const isUp = isConnected(status, key);
      if (!isUp && (member ? member.state === "removed" : !inUse.has(key))) return [];
      const downSince = isUp ? null : (this.#downSince[key] ?? this.#platform.unixMs());
      const { ephemeralSeconds, networks } = member?.terms ?? {};
      return { key, ...named, downSince, ephemeral: ephemeralSeconds !== undefined, confined: networks !== undefined };
    });
    this.#downSince = Object.fromEntries(
      hosts.flatMap(({ key, downSince }) => (downSince === null ? [] : [[key, downSince]])),
    );
    return hosts.sort(byName);
  }

  /**
   * Returns a host's containers, sorted by name. A container with several interfaces is listed once. `report` is that
   * host's own report of traffic and faults, if it has answered.
   */
  containers(host: OverviewHost, report?: ContainerReport): readonly MapContainerView[] {
    const { directory, networks } = this.#deps;
    const displaced = new Set(directory.displaced(host.key));
    const entries: readonly RecordEntry[] = [
      ...directory.of(host.key).map((entry) => ({ ...entry, addresses: [...entry.addresses, ...entry.outside] })),
      ...displaced,
    ];
    const current = host.downSince === null ? report : undefined;
    const traffic = new Map(current?.traffic.map((counts) => [counts.id, counts]));
    const cutOff = new Set(current?.cutOff.map(({ address }) => address));
    const healthOf = (interfaces: readonly RecordEntry[]): MapContainerView["health"] => {
      if (interfaces.some((entry) => displaced.has(entry))) return "address-lost";
      if (host.downSince !== null) return "unknown";
      if (interfaces.some(({ addresses }) => addresses.some((address) => cutOff.has(address)))) return "cut-off";
      return interfaces.some(({ isUnhealthy }) => isUnhealthy) ? "unhealthy" : "ok";
    };
    const containers = [...Map.groupBy(entries, ({ id }) => id)].flatMap(([id, own]) => {
      const interfaces = own.filter(({ kind }) => kind === "container");
      if (interfaces[0] === undefined) return [];
      return {
        id,
        name: interfaces[0].name ?? id,
        addresses: [...new Set(interfaces.flatMap(({ addresses }) => addresses))],
        networks: [...new Set(interfaces.map(({ network }) => networks.find(network)?.name ?? bridgeOf(network)))],
        names: [...new Set(own.flatMap(({ names }) => names.map((record) => record.name)))],
        health: healthOf(interfaces),
        bytesIn: traffic.get(id)?.bytesIn ?? null,
        bytesOut: traffic.get(id)?.bytesOut ?? null,
      };
    });
    return containers
      .sort(byName)
      .map((container) => ({ ...container, name: container.name === container.id ? null : container.name }));
  }

  /**
   * Stores the time at which each unreachable host went down. The start of an outage is thus recorded even if no user
   * asks for the status.
   * @throws STORE_FULL
   */
  #store(): void {
    this.hosts();
    const text = JSON.stringify(this.#downSince);
    if (text === this.#stored) return;
    this.#deps.store.write([{ key: storeKey, value: utf8Encode(text), isCache: true }]);
    this.#stored = text;
  }
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  if (a.name === b.name) return 0;
  return a.name < b.name ? -1 : 1;
}
