/**
 * Decides which containers this host lists. A container's host, name, addresses and health come from the directory,
 * which has verified that the host owns the addresses. Only the entries of this host and of approved hosts are read, so
 * nothing that another member publishes can change a listing.
 */
import { isDeepStrictEqual } from "node:util";
import type { DiscoveredContainerView } from "../../api/discovery.ts";
import { parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input, Revision, Variable } from "../../base/input.ts";
import { areSameItems, compare } from "../../base/lists.ts";
import type { DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import type { SharedDetails } from "../containers/shared-labels.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { numberOf } from "../networks/network.ts";
import { ownDetails, type SharingRows } from "./label-answers.ts";
import type { LabelCopies, Wanted } from "./label-copies.ts";
import type { ExposedPort, ListedContainer, Listing, Listings } from "./listing.ts";
import type { Served } from "./served-networks.ts";

export interface SelectionDeps extends Pick<FeatureContext, "self" | "revisions"> {
  readonly directory: DirectoryView;
  readonly networks: Pick<Networks, "find" | "revision">;
  /** The DNS domain of the containers' names. */
  readonly domain: string;
  readonly served: Input<Served>;
  readonly ownRows: SharingRows;
  readonly copies: Pick<LabelCopies, "get" | "isFull" | "revision">;
  readonly reachable: Input<ReadonlySet<PeerKey>>;
}

export type StateOnNetwork = Exclude<DiscoveredContainerView["state"], "other-network">;

export class DiscoverySelection {
  readonly wanted: Input<Wanted>;
  readonly listings: Listings;
  /** See `Listing.isKnown`. */
  readonly isKnown = new Variable(false);
  readonly #deps: SelectionDeps;
  #previous: ReadonlyMap<string, Listing> = new Map();

  constructor(deps: SelectionDeps) {
    this.#deps = deps;
    const { served, copies, reachable, networks, revisions } = deps;
    const trusted = derived({ served }, () => new Set([...served.get().keys()].flatMap((name) => this.#trusted(name))));
    const entries = new Revision();
    deps.directory.watch(({ host }) => {
      if (trusted.get().has(host)) entries.advance();
    });
    this.wanted = derived({ served, entries }, () => this.#wanted(), isDeepStrictEqual);
    // The default network's subnet changes when this host first receives the ring.
    const ofNetworks = { networks: networks.revision, members: revisions.members, owners: revisions.owners };
    const inputs = { served, entries, copies: copies.revision, reachable, isKnown: this.isKnown, ...ofNetworks };
    this.listings = derived(inputs, () => this.#listings());
  }

  /** Returns the host's containers on the network, sorted by id. A container with several interfaces counts once. */
  containersOn(host: PeerKey, network: string): readonly DirectoryEntry[] {
    const number = numberOf(network);
    const all = this.#deps.directory.of(host).filter((entry) => entry.kind === "container" && entry.network === number);
    return Array.from(Map.groupBy(all, ({ id }) => id).values(), mergeInterfaces).sort((a, b) => compare(a.id, b.id));
  }

  /** Returns the sharing containers of trusted hosts that are not on the network, each as its entries on other networks. */
  containersOutside(network: string): readonly (readonly DirectoryEntry[])[] {
    const number = numberOf(network);
    return this.#trusted(network).flatMap((host) => {
      const all = this.#deps.directory.of(host).filter(({ kind }) => kind === "container");
      return [...Map.groupBy(all, ({ id }) => id).values()].filter(
        (entries) =>
          entries.some(({ sharing }) => sharing !== undefined) && entries.every((entry) => entry.network !== number),
      );
    });
  }

  /** Returns whether a container on a served network is listed, and if not, why. */
  stateOf(entry: DirectoryEntry, network: string): StateOnNetwork {
    const { copies, reachable } = this.#deps;
    if (entry.sharing === undefined) return "no-label";
    if (!this.#trusted(network).includes(entry.host)) return "not-approved";
    if (!hasIpv4(entry)) return "no-address";
    if (entry.sharing.revision === undefined) return "not-offered";
    if (this.#detailsOf(entry) !== undefined) return "listed";
    if (copies.isFull(entry.host)) return "over-limit";
    return reachable.get().has(entry.host) ? "not-fetched" : "unreachable";
  }

  #trusted(network: string): readonly PeerKey[] {
    const approvals = this.#deps.served.get().get(network) ?? [];
    return [this.#deps.self, ...approvals.map(({ key }) => key)].sort();
  }

  /**
   * Returns a container's details if it can be listed. A copy of an older revision counts, so a restarted container
   * stays listed: under the same id its labels are the same.
   */
  #detailsOf(entry: DirectoryEntry): SharedDetails | undefined {
    const { self, ownRows, copies } = this.#deps;
    const { host, id, sharing, network } = entry;
    if (sharing?.revision === undefined || !hasIpv4(entry)) return undefined;
    return host === self ? ownDetails(ownRows, id, (number) => number === network) : copies.get(host, id);
  }

  #wanted(): Wanted {
    const wanted = new Map<PeerKey, Map<string, number | undefined>>();
    for (const [network, approvals] of this.#deps.served.get())
      for (const { key } of approvals) {
        const revisions = wanted.getOrInsertComputed(key, () => new Map());
        for (const { id, sharing } of this.containersOn(key, network))
          if (sharing !== undefined) revisions.set(id, sharing.revision ?? revisions.get(id));
      }
    return wanted;
  }

  #listings(): ReadonlyMap<string, Listing> {
    const before = this.#previous;
    const after = new Map(Array.from(this.#deps.served.get().keys(), (name) => [name, this.#listing(name)]));
    if (after.size !== before.size || [...after].some(([name, listing]) => listing !== before.get(name)))
      this.#previous = after;
    return this.#previous;
  }

  #listing(name: string): Listing {
    const before = this.#previous.get(name);
    const known = new Map(before?.containers.map((container) => [`${container.host} ${container.id}`, container]));
    const entries = this.#trusted(name).flatMap((host) => this.containersOn(host, name));
    const containers = entries.flatMap((entry) => {
      const details = this.#detailsOf(entry);
      if (details === undefined) return [];
      const container = this.#listed(entry, details, name);
      const earlier = known.get(`${entry.host} ${entry.id}`);
      return earlier && isDeepStrictEqual(earlier, container) ? earlier : container;
    });
    // Any member can remove a network whose users are unreachable. That must not empty a listing.
    const found = this.#deps.networks.find(name) ?? (containers.length > 0 ? before?.network : undefined);
    const network = found && { name, number: found.number, subnet: found.subnet };
    const listing = { network, isKnown: this.isKnown.get(), containers: network ? containers : [] };
    const isSame =
      before?.isKnown === listing.isKnown &&
      isDeepStrictEqual(before.network, network) &&
      areSameItems(before.containers, listing.containers);
    return isSame ? before : listing;
  }

  #listed(entry: DirectoryEntry, details: SharedDetails, network: string): ListedContainer {
    const { host, hostName, id, name = id, addresses, names, isUnhealthy, isStopping = false } = entry;
    const { labels, image, createdAt, startedAt, hasHealthCheck } = details;
    const suffix = `.${this.#deps.domain}`;
    const unlessUnhealthy = hasHealthCheck ? "healthy" : "none";
    return {
      host,
      hostName,
      id,
      name,
      network,
      addresses: addresses.toSorted((a, b) => Number(a.includes(":")) - Number(b.includes(":"))),
      aliases: names.map(({ name: alias }) => (alias.endsWith(suffix) ? alias.slice(0, -suffix.length) : alias)),
      labels,
      exposedPorts: exposedPortsOf(details),
      image,
      createdAt,
      startedAt,
      health: isUnhealthy ? "unhealthy" : unlessUnhealthy,
      isStopping,
      isReachable: this.#deps.reachable.get().has(host),
    };
  }
}

/**
 * Merges the entries of one container on one network. It has several if it has several interfaces there, or while its
 * entry moves between pages of its host's record.
 */
function mergeInterfaces(entries: readonly DirectoryEntry[]): DirectoryEntry {
  const offered = entries.filter(({ sharing }) => sharing?.revision !== undefined);
  const main = (offered[0] ?? entries[0]) as DirectoryEntry;
  return offered.length <= 1 ? main : { ...main, addresses: [...new Set(offered.flatMap((entry) => entry.addresses))] };
}

function hasIpv4({ addresses }: DirectoryEntry): boolean {
  return addresses.some((address) => parseIpv4(address) !== undefined);
}

const portLists = new WeakMap<SharedDetails, readonly ExposedPort[]>();

function exposedPortsOf(details: SharedDetails): readonly ExposedPort[] {
  const ofProtocol = (protocol: ExposedPort["protocol"]) =>
    details.exposedPorts[protocol].map((port) => ({ port, protocol }));
  return portLists.getOrInsertComputed(details, () => (["tcp", "udp", "sctp"] as const).flatMap(ofProtocol));
}
