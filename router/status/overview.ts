/**
 * The hosts and containers of the mesh, as `weave status`, `weave ps --all`, the map and the metrics show them (decision 0132). Hosts
 * come from the members, and containers from the directory. Both outlast a host's absence, unlike the topology.
 */
import * as v from "valibot";
import type { MapContainerView } from "../../api/mesh-map.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { jsonIn } from "../../base/fields.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Directory } from "../../features/containers/directory.ts";
import type { RecordEntry } from "../../features/containers/record-entry.ts";
import type { FeatureContext } from "../../features/feature.ts";
import type { Networks } from "../../features/networks/host-networks.ts";
import { bridgeOf } from "../../host/network-devices.ts";
import type { ContainerReport } from "./container-report.ts";
import { isConnected, knownHosts, type Named } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";

export interface OverviewHost extends Named {
  readonly key: PeerKey;
  /** When this host found that it does not reach the other's router, in milliseconds since 1970. Null: it does. */
  readonly downSince: number | null;
  readonly ephemeral: boolean;
  readonly confined: boolean;
}

interface Deps extends Pick<FeatureContext, "store" | "present"> {
  status(): RouterStatus;
  readonly directory: Pick<Directory, "of" | "displaced">;
  readonly networks: Pick<Networks, "find">;
}

const storeKey = "overview/down-since";
const DownSince = v.fallback(v.record(v.string(), v.number()), {});

export class Overview {
  readonly name = "overview";
  readonly tasks = [{ everyMs: 5_000, run: async () => this.#store() }];
  readonly #deps: Deps;
  /** By the keys of the hosts that are down. */
  #downSince: Readonly<Record<string, number>>;
  #stored: string;
  /** As it was when the task last listed the hosts. */
  #present: ReadonlySet<PeerKey> | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#downSince = v.parse(DownSince, jsonIn(deps.store.get(storeKey)));
    this.#stored = JSON.stringify(this.#downSince);
  }

  /** With this host, sorted by name. A host that is down stays in the list until it is removed. */
  hosts(): readonly OverviewHost[] {
    const status = this.#deps.status();
    const members = new Map(status.members.hosts.map((host) => [host.peer, host]));
    const inUse = new Set([...status.ipam.owners, ...status.datapath.peers].map(({ key }) => key));
    const hosts = [...knownHosts(status)].flatMap(([key, named]) => {
      const member = members.get(key);
      const isUp = isConnected(status, key);
      if (!isUp && (member ? member.state === "ejected" : !inUse.has(key))) return [];
      const downSince = isUp ? null : (this.#downSince[key] ?? Date.now());
      const { ephemeralSeconds, networks } = member?.terms ?? {};
      return { key, ...named, downSince, ephemeral: ephemeralSeconds !== undefined, confined: networks !== undefined };
    });
    this.#downSince = Object.fromEntries(
      hosts.flatMap(({ key, downSince }) => (downSince === null ? [] : [[key, downSince]])),
    );
    return hosts.sort(byName);
  }

  /** Sorted by name. A container with several interfaces is listed once. `report`: of that host, if it has answered. */
  containers(host: OverviewHost, report?: ContainerReport): readonly MapContainerView[] {
    const { directory, networks } = this.#deps;
    const displaced = directory.displaced(host.key);
    const entries: readonly RecordEntry[] = [
      ...directory.of(host.key).map((entry) => ({ ...entry, addresses: [...entry.addresses, ...entry.outside] })),
      ...displaced,
    ];
    const current = host.downSince === null ? report : undefined;
    const traffic = new Map(current?.traffic.map((one) => [one.id, one]));
    const healthOf = (interfaces: readonly RecordEntry[]): MapContainerView["health"] => {
      const has = (address: string) => interfaces.some(({ addresses }) => addresses.includes(address));
      if (interfaces.some((one) => displaced.includes(one))) return "address-lost";
      if (host.downSince !== null) return "unknown";
      if (current?.cutOff.some(({ address }) => has(address))) return "cut-off";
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
        names: [...new Set(own.flatMap(({ names }) => names.map((one) => one.name)))],
        health: healthOf(interfaces),
        bytesIn: traffic.get(id)?.bytesIn ?? null,
        bytesOut: traffic.get(id)?.bytesOut ?? null,
      };
    });
    return containers.sort(byName).map((one) => ({ ...one, name: one.name === one.id ? null : one.name }));
  }

  /** Also dates the hosts that fail while no user looks. @throws STORE_FULL */
  #store(): void {
    // The list needs the whole status, so an idle router does not make it.
    const present = this.#deps.present();
    if (present !== this.#present) this.hosts();
    this.#present = present;
    const text = JSON.stringify(this.#downSince);
    if (text === this.#stored) return;
    this.#deps.store.write([{ key: storeKey, value: utf8Encode(text) }]);
    this.#stored = text;
  }
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : Number(a.name > b.name);
}
