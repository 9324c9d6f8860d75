/** Describes discovery for users: the served networks, their containers, and what needs attention. It shows no label. */
import type { ApprovedHostView, DiscoveredContainerView, DiscoveryView } from "../../api/discovery.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Input } from "../../base/input.ts";
import { abridged, compare } from "../../base/lists.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import type { DirectoryEntry } from "../containers/directory.ts";
import { detailsBytesMax, jsonBytesOf, shareLabel } from "../containers/shared-labels.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { numberOf } from "../networks/network.ts";
import type { SharingRows } from "./label-answers.ts";
import { bytesPerHostMax, type LabelCopies } from "./label-copies.ts";
import type { LabelFetcher } from "./label-fetcher.ts";
import type { DiscoverySelection, StateOnNetwork } from "./selection.ts";
import type { DiscoveryApproval, ServedNetworks } from "./served-networks.ts";

export interface DiscoveryViewDeps extends Pick<FeatureContext, "self" | "members" | "mayUseNetwork" | "confinement"> {
  readonly networks: Pick<Networks, "find">;
  /** The directory that has a subdirectory for each served network. */
  readonly socketsDirectory: string;
  readonly served: ServedNetworks;
  readonly selection: DiscoverySelection;
  readonly ownRows: SharingRows;
  readonly copies: Pick<LabelCopies, "isFull">;
  readonly fetcher: Pick<LabelFetcher, "overdue">;
  readonly reachable: Input<ReadonlySet<PeerKey>>;
}

const overLimit = `have reached the ${bytesPerHostMax / 1_024 / 1_024} MiB limit, so additional containers are not listed. Remove ${shareLabel} from some containers`;

export class DiscoveryViews {
  readonly #deps: DiscoveryViewDeps;

  constructor(deps: DiscoveryViewDeps) {
    this.#deps = deps;
  }

  all(): readonly DiscoveryView[] {
    return Array.from(this.#deps.served.get().keys(), (network) => this.network(network));
  }

  /** @throws DISCOVERY_UNKNOWN */
  network(network: string): DiscoveryView {
    const { served, selection, socketsDirectory } = this.#deps;
    const approved = served.approvalsOf(network).map((approval) => this.host(approval, network));
    const listing = selection.listings.get().get(network);
    return {
      network,
      exists: listing?.network !== undefined,
      directory: `${socketsDirectory}/${network}`,
      listed: listing?.containers.length ?? 0,
      approved: approved.sort((a, b) => compare(a.name, b.name)),
    };
  }

  host({ key, name: approvedAs }: DiscoveryApproval, network: string): ApprovedHostView {
    const { members, mayUseNetwork, reachable } = this.#deps;
    const { hosts } = members();
    const { name = approvedAs, state = "removed" } = hosts.find(({ peer }) => peer === key) ?? {};
    if (state === "removed") {
      const isTaken = hosts.some((host) => host.state !== "removed" && host.name.toLowerCase() === name.toLowerCase());
      return { name, key, state: isTaken ? "replaced" : "removed" };
    }
    if (!mayUseNetwork(key, numberOf(network))) return { name, key, state: "confined" };
    return { name, key, state: reachable.get().has(key) ? "reachable" : "unreachable" };
  }

  /** Returns the containers of all hosts on a served network, whether they are listed or not, and those that may be missing from it. */
  containers(network: string): readonly DiscoveredContainerView[] {
    const { self, members, selection } = this.#deps;
    if (!this.network(network).exists) return [];
    const hosts = new Set([self, ...members().hosts.map(({ peer }) => peer)]);
    const views = [...hosts]
      .flatMap((host) => selection.containersOn(host, network))
      .map((entry) => {
        const { id, name = id, hostName: host, addresses } = entry;
        const state = selection.stateOf(entry, network);
        return { name, id, host, addresses, state, reason: this.#reasonFor(state, entry, network) };
      });
    return [...views, ...this.#containersOutside(network)].sort(
      (a, b) => compare(a.host, b.host) || compare(a.name, b.name),
    );
  }

  #containersOutside(network: string): readonly DiscoveredContainerView[] {
    const { selection, networks, mayUseNetwork } = this.#deps;
    return selection.containersOutside(network).flatMap((entries) => {
      const { id, name = id, host, hostName } = entries[0] as DirectoryEntry;
      // A confined host cannot connect the container, and has a warning of its own.
      if (!mayUseNetwork(host, numberOf(network))) return [];
      const names = new Set(entries.map(({ network: number }) => networks.find(number)?.name ?? "another network"));
      const reason = `it is only on ${[...names].sort().join(", ")}. Connect it to ${network}`;
      return { name, id, host: hostName, addresses: [], state: "other-network", reason };
    });
  }

  #reasonFor(state: StateOnNetwork, entry: DirectoryEntry, network: string): string | null {
    const { hostName: host } = entry;
    switch (state) {
      case "listed":
        if (!this.#deps.reachable.get().has(entry.host)) return `${host} is unreachable`;
        if (entry.isStopping) return "it is stopping";
        return entry.isUnhealthy ? "it is unhealthy" : null;
      case "no-label":
        return `it does not share its labels. Recreate it with the label ${shareLabel}=true`;
      case "not-approved":
        return `${host} is not approved. If you trust it, run weave discovery approve ${host} ${network}`;
      case "no-address":
        return `it has no IPv4 address that ${host} owns. See weave status on ${host}`;
      case "not-offered":
        return `it is not running yet, or ${host} cannot share its labels. See weave status on ${host}`;
      case "not-fetched":
        return `${host} has not sent the container's labels yet. If this persists, run weave status on both hosts`;
      case "unreachable":
        return `${host} is unreachable and has not sent the container's labels. Check that ${host} is online`;
      case "over-limit":
        return `container labels on ${host} ${overLimit}`;
    }
  }

  statusLine(): string | undefined {
    const textOf = ({ network, exists, listed }: DiscoveryView) =>
      `${network} (${exists ? `${listed} ${listed === 1 ? "container" : "containers"}` : "network does not exist yet"})`;
    return abridged(this.all().map(textOf), 5) || undefined;
  }

  /** Returns a warning for each trusted host, including this one, that can no longer contribute to a served network. */
  warningsFor(network: string): readonly string[] {
    if (!grantsNetwork(this.#deps.confinement(), numberOf(network)))
      return [
        `this host is not allowed to use network ${network}, so discovery does not list any containers on it. An admin can change this with weave host confine. Otherwise, run weave discovery rm ${network}`,
      ];
    return this.network(network).approved.flatMap(({ name, state }) => {
      const problem = `discovery does not list containers from ${name} on network ${network}`;
      const revoke = `Otherwise, run weave discovery revoke ${name} ${network}`;
      if (state === "confined")
        return `${problem}, because ${name} is not allowed to use that network. An admin can change this with weave host confine. ${revoke}`;
      if (state === "removed")
        return `${problem}, because ${name} has been removed from the mesh. If that was a mistake, an admin can run weave host readmit ${name}. ${revoke}`;
      if (state === "replaced")
        return `${problem}, because a host with a different key now has that name. If you trust the new host, run weave discovery approve ${name} ${network}. ${revoke}`;
      return [];
    });
  }

  warnings(): readonly string[] {
    const { members, served, selection, copies, fetcher, ownRows } = this.#deps;
    const nameOf = (key: PeerKey) => members().hosts.find(({ peer }) => peer === key)?.name ?? key;
    const ofNetworks = [...served.get().keys()].flatMap((network) => this.warningsFor(network));
    const silent = fetcher
      .overdue()
      .map(nameOf)
      .map(
        (name) =>
          `${name} is not responding to requests for container labels, so discovery cannot list some of its containers. Run weave status on ${name}`,
      );
    const full = [...selection.wanted.get().keys()]
      .filter((host) => copies.isFull(host))
      .map((host) => `container labels on ${nameOf(host)} ${overLimit}`);
    // The labels' own limit fails the container's start, so only the exposed ports can exceed this one.
    const oversized = [...ownRows.get().values()].flatMap(([row]) =>
      row?.shared && jsonBytesOf(row.shared) > detailsBytesMax
        ? `discovery does not list container ${row.name}, because its labels and exposed ports exceed ${detailsBytesMax / 1_024} KiB. Expose fewer ports`
        : [],
    );
    return [...ofNetworks, ...silent, ...full, ...oversized];
  }
}
