/**
 * The directory: the containers, addresses and names of all hosts (decision 0110). It is derived from the hosts' stored
 * records, and from this host's own table. An entry stays until its host replaces it, loses the address or is removed.
 * Whether the host is reachable does not matter.
 *
 * This is the one place that validates a host's entries. The host must be a member that may use the network, and must
 * own the addresses according to the ring, the shared record of address ownership. Only a Kubernetes node may have
 * pods. A dedicated node, whose router the cluster runs, has no DNS names, and the labels of its containers that are
 * not pods count only on the node itself. If an admin has confined this host to some networks, the other networks are
 * left out.
 *
 * A change of one host's record costs O(entries of that host). A change of address owners or members costs O(all
 * entries).
 */

import type { Controller } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Input, Revision } from "../../base/input.ts";
import { areSameItems } from "../../base/lists.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import type { FeatureContext } from "../feature.ts";
import type { HostRecord } from "./host-record.ts";
import {
  entryJson,
  itemsOf,
  itemsOfHostMax,
  type RecordEntry,
  recordPages,
  surplusInterfaces,
} from "./record-entry.ts";

export interface DirectoryEntry extends RecordEntry {
  /** The host that signed the entry. */
  readonly host: PeerKey;
  /**
   * The id of the signing host, and the name that an admin signed for it. Both are empty until the host is admitted.
   */
  readonly hostId: string;
  readonly hostName: string;
  /**
   * The Kubernetes cluster whose policies apply to the entry: the cluster of its host, as an admin signed it. Undefined
   * if the entry belongs to no cluster.
   */
  readonly cluster: string | undefined;
  /** The entry's addresses that its host owns in the ring. Addresses that another host owns are left out. */
  readonly addresses: readonly string[];
  /** The entry's addresses outside the mesh's range. Their ownership cannot be verified. */
  readonly outside: readonly string[];
}

/**
 * A change of one host's entries. A modified entry appears in `removed` with its old value, and in `added` with its new
 * one.
 */
export interface DirectoryChange {
  readonly host: PeerKey;
  readonly added: readonly DirectoryEntry[];
  readonly removed: readonly DirectoryEntry[];
}

export type DirectoryDeps = Pick<
  FeatureContext,
  | "self"
  | "values"
  | "watchValues"
  | "revisions"
  | "controllers"
  | "members"
  | "mayUseNetwork"
  | "clusterOf"
  | "hasNodeRole"
  | "confinement"
> & {
  ipam(): Pick<ReturnType<FeatureContext["ipam"]>, "addressOwners">;
};

/** The read-only interface of the directory. */
export type DirectoryView = Pick<Directory, "all" | "of" | "at" | "watch" | "revision">;

export class Directory {
  readonly name = "directory";
  readonly #revision = new Revision();
  /** Advances with each change of an entry, after the callbacks of `watch` have run. */
  readonly revision: Input<number> = this.#revision;
  readonly #ownersCheck: Controller;
  readonly #deps: DirectoryDeps;
  readonly #own: Pick<HostRecord, "entries">;
  /** For each other host, the names of the shared values that hold its record. A record is split into such *pages*. */
  readonly #pages = new Map<PeerKey, Set<string>>();
  /** For each host, its valid entries, keyed by the signed text of the entry. */
  readonly #entries = new Map<PeerKey, ReadonlyMap<string, DirectoryEntry>>();
  /**
   * The entries of containers and hosts, by address. An address has several entries while two hosts dispute it, or
   * while it moves to another container.
   */
  readonly #byAddress = new Map<string, readonly DirectoryEntry[]>();
  readonly #watchers: ((change: DirectoryChange) => void)[] = [];
  #members: ReadonlyMap<PeerKey, { readonly id: string; readonly name: string }> = new Map();
  #owners: ReturnType<DirectoryDeps["ipam"]>["addressOwners"];

  constructor(deps: DirectoryDeps, own: Pick<HostRecord, "entries" | "watch">) {
    this.#deps = deps;
    this.#own = own;
    own.watch(() => {
      this.#readOwners();
      this.#read(deps.self, false);
    });
    this.#owners = deps.ipam().addressOwners;
    this.#readMembers();
    this.#readPages(Array.from(deps.values.all(), ([name]) => name));
    deps.watchValues((names) => this.#readPages(names));
    deps.revisions.members.watch(() => this.#readMembers());
    this.#ownersCheck = deps.controllers.add({
      name: "the container directory",
      warningKind: "containers",
      inputs: { owners: deps.revisions.owners },
      apply: () => this.#readOwners(),
    });
  }

  begin(): Promise<void> {
    return this.#ownersCheck.start();
  }

  /** Returns the entries of all hosts. O(entries). */
  all(): readonly DirectoryEntry[] {
    return [...this.#entries.keys()].flatMap((host) => this.of(host));
  }

  of(host: PeerKey): readonly DirectoryEntry[] {
    return [...(this.#entries.get(host)?.values() ?? [])];
  }

  /**
   * Returns the host's containers that use an address which another host owns. The entries are unverified, so use them
   * only for display. O(entries of the host).
   */
  displaced(host: PeerKey): readonly RecordEntry[] {
    const isLost = (address: string) => this.#owners?.isOwner(host, address) === false;
    return this.#signedBy(host).filter(
      ({ kind, network, addresses }) => kind === "container" && this.#counts(host, network) && addresses.some(isLost),
    );
  }

  /** Returns the container or host that has the address, or undefined if no member has announced the address. */
  at(address: string): DirectoryEntry | undefined {
    return this.#byAddress.get(address)?.at(-1);
  }

  /** `changed` is called after each change, when the directory already shows it. */
  watch(changed: (change: DirectoryChange) => void): void {
    this.#watchers.push(changed);
  }

  #readPages(names: Iterable<string>): void {
    const hosts = new Set<PeerKey>();
    for (const name of names) {
      const host = recordPages.keyOf(name)?.host;
      if (host === undefined || host === this.#deps.self) continue;
      const pages = (this.#pages.get(host) ?? new Set<string>()).add(name);
      if (this.#deps.values.get(name) === undefined) pages.delete(name);
      if (pages.size === 0) this.#pages.delete(host);
      else this.#pages.set(host, pages);
      hosts.add(host);
    }
    // Read the current address owners first. A container's record may arrive before the notice that its host now owns
    // the address.
    if (hosts.size > 0) this.#readOwners();
    for (const host of hosts) this.#read(host, false);
  }

  #readOwners(): void {
    const { addressOwners } = this.#deps.ipam();
    if (addressOwners === this.#owners) return;
    this.#owners = addressOwners;
    this.#checkAll();
  }

  #readMembers(): void {
    this.#members = new Map(this.#deps.members().hosts.map(({ peer, id, name }) => [peer, { id, name }]));
    this.#checkAll();
  }

  #checkAll(): void {
    for (const host of [this.#deps.self, ...this.#pages.keys()]) this.#read(host, true);
  }

  /**
   * Rereads a host's entries, and notifies the watchers. With `checksAll`, entries that the host has not changed are
   * validated again too. An unchanged entry keeps its object identity.
   */
  #read(host: PeerKey, checksAll: boolean): void {
    const before = this.#entries.get(host) ?? new Map<string, DirectoryEntry>();
    const after = new Map<string, DirectoryEntry>();
    const change = { host, added: [] as DirectoryEntry[], removed: [] as DirectoryEntry[] };
    for (const signed of this.#signedBy(host)) {
      const text = entryJson(signed);
      if (after.has(text)) continue;
      const known = before.get(text);
      const checked = known !== undefined && !checksAll ? known : this.#check(host, signed);
      const entry = known && checked && isCheckedAlike(known, checked) ? known : checked;
      if (entry !== undefined) after.set(text, entry);
      if (entry !== undefined && entry !== known) change.added.push(entry);
    }
    for (const [text, entry] of before) if (after.get(text) !== entry) change.removed.push(entry);
    if (after.size === 0) this.#entries.delete(host);
    else this.#entries.set(host, after);
    if (change.added.length + change.removed.length === 0) return;
    this.#index(change);
    for (const changed of this.#watchers) changed(change);
    this.#revision.advance();
  }

  #signedBy(host: PeerKey): readonly RecordEntry[] {
    if (host === this.#deps.self) return this.#own.entries();
    // Sort the pages, so that all hosts drop the same entries of a record that exceeds the limit. `weave status` on the
    // record's host reports the excess.
    const pages = [...(this.#pages.get(host) ?? [])].sort();
    let room = itemsOfHostMax;
    const entries = pages.flatMap((page) => recordPages.read(this.#deps.values.get(page)) ?? []);
    const surplus = surplusInterfaces(entries);
    return entries.filter((entry) => {
      room -= itemsOf(entry);
      return room >= 0 && !surplus.has(entry);
    });
  }

  /**
   * Whether the directory includes the host's entries on this network. This host's own entries always count, so that
   * its policies protect them.
   */
  #counts(host: PeerKey, network: number): boolean {
    const { self, mayUseNetwork, confinement } = this.#deps;
    return host === self || (mayUseNetwork(host, network) && grantsNetwork(confinement(), network));
  }

  #check(host: PeerKey, signed: RecordEntry): DirectoryEntry | undefined {
    if (!this.#counts(host, signed.network)) return undefined;
    const addresses: string[] = [];
    const outside: string[] = [];
    for (const address of signed.addresses) {
      const isOwner = this.#owners?.isOwner(host, address);
      if (isOwner === undefined) outside.push(address);
      else if (isOwner) addresses.push(address);
    }
    const hasLostAll = signed.addresses.length > 0 && addresses.length + outside.length === 0;
    if (hasLostAll && host !== this.#deps.self) return undefined;
    const { id: hostId = "", name: hostName = "" } = this.#members.get(host) ?? {};
    // A host with the node role is also a Kubernetes node, but it joined the mesh without the cluster's token. So only
    // its pods belong to the cluster.
    const isOfMesh = this.#deps.hasNodeRole(host) && !(signed.kind === "container" && signed.isPod);
    const clusterOfHost = isOfMesh ? undefined : this.#deps.clusterOf(host);
    // Only the node itself trusts the labels of its containers that are not pods. Otherwise anyone with the cluster's
    // token could join as a node and claim any label of the mesh.
    const isOwnContainer = host === this.#deps.self && signed.kind === "container" && !signed.isPod;
    const cluster = isOwnContainer ? undefined : clusterOfHost;
    const denied = {
      ...(cluster === undefined ? { asPod: undefined } : { labelled: undefined }),
      // The cluster chooses its nodes' names, and must not get DNS names in the mesh that way. So even a node that has
      // run `weave expose` gets no DNS name.
      ...(clusterOfHost !== undefined && { names: [], isExposed: undefined }),
    };
    return { ...signed, ...denied, host, hostId, hostName, cluster, addresses, outside };
  }

  #index({ added, removed }: DirectoryChange): void {
    const addressesOf = ({ kind, addresses }: DirectoryEntry) => (kind === "name" ? [] : addresses);
    for (const entry of removed)
      for (const address of addressesOf(entry)) {
        const others = this.#byAddress.get(address)?.filter((indexed) => indexed !== entry) ?? [];
        if (others.length === 0) this.#byAddress.delete(address);
        else this.#byAddress.set(address, others);
      }
    // Keep at most four entries for an address, so that a host that repeats one address cannot cause quadratic work.
    for (const entry of added)
      for (const address of addressesOf(entry))
        this.#byAddress.set(address, [...(this.#byAddress.get(address)?.slice(-3) ?? []), entry]);
  }
}

/** Whether two validations of the same signed entry had the same result. */
function isCheckedAlike(known: DirectoryEntry, checked: DirectoryEntry): boolean {
  if (known === checked) return true;
  return (
    known.hostName === checked.hostName &&
    known.cluster === checked.cluster &&
    known.names.length === checked.names.length &&
    areSameItems(known.addresses, checked.addresses) &&
    areSameItems(known.outside, checked.outside)
  );
}
