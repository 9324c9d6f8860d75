/**
 * Stores each container of this host until an hour after its removal: its description, its DNS names, and its lease on
 * its last addresses (ipam-crdt/README.md#leases). The allocator records these addresses under the container's *lease
 * key*, a hash of its name and labels. A re-created container asks with the key of its *predecessor*, the container that
 * last ran under its name, if no policy can tell the two apart.
 */

import { createHash } from "node:crypto";
import type { AddressRequest } from "../../api/address-notation.ts";
import { apiError } from "../../api/error.ts";
import { cidrContains, formatIpv4, type Ipv4, subnetOf } from "../../base/address.ts";
import { fallBackTo, ignoreError } from "../../base/ignored-errors.ts";
import { isSameJson, jsonIn } from "../../base/json/values.ts";
import type { Millis } from "../../base/time.ts";
import { isClosed, isRuntimeId, sharedContainerId, startsClosed } from "../../host/containers/attachment.ts";
import type { ImageLabels } from "../../host/runtimes/container-labels.ts";
import { forEachSlice } from "../../host/slices.ts";
import { quarantineMs } from "../../ipam-crdt/assigned-addresses.ts";
import type { FeatureContext } from "../feature.ts";
import { type ChangeCause, changeNoticesOf, type LastAddress, type NoticeContext } from "./address-changes.ts";
import { type ContainerDescription, describe, labelledIn, type Reported } from "./descriptions.ts";
import { type ContainerFacts, type EndpointRow, visibleContainerId } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import { changedLabels, withLabels } from "./labelled.ts";
import type { Joining } from "./life-cycle/requests.ts";
import type { RecordEntry } from "./record-entry.ts";
import { displayName } from "./record-entry.ts";
import type { ContainerSettings } from "./settings.ts";

export interface StoredContainer {
  /** `name` and `leaseKey` are absent until the container has run. */
  readonly name?: string | undefined;
  readonly leaseKey?: string | undefined;
  /** The namespace and labels that `leaseKey` covers. */
  readonly labelled?: ContainerFacts["labelled"];
  /** The container's last address on each network, until a successor with its name runs on that network. */
  readonly addresses?: readonly LastAddress[] | undefined;
  /** The DNS names that the container keeps while it is stopped. They are dropped when it is removed. */
  readonly kept?: KeptNames | undefined;
  /**
   * Stored only if the container's id comes from a runtime, because other ids may later refer to a different container.
   */
  readonly description?: ContainerDescription | undefined;
  /** When the router noticed the container's removal, in milliseconds since the Unix epoch. */
  readonly removedAtMs?: number | undefined;
}

/** The DNS names that a container keeps while it does not run (features/dns/README.md#the-owner-of-a-name). */
export interface KeptNames extends Pick<ContainerDescription, "id" | "runtime"> {
  readonly networks: readonly Pick<RecordEntry, "network" | "names">[];
  /**
   * Set if the runtime removes the container as soon as it stops. Its names are then kept only on this host. Telling
   * other hosts would cost two more publications for each job, and reserve the names for only a moment.
   */
  readonly isThrowAway?: true;
}

type Deps = Pick<FeatureContext, "store" | "ipam" | "request" | "clock"> & {
  readonly imageLabels: ImageLabels;
  /** The wall clock, in milliseconds since the Unix epoch. */
  readonly unixMs: () => number;
  /** The time since the machine booted. */
  readonly uptimeMs: () => Millis;
  /** Whether a policy on any host may test the label with this key. */
  readonly isSelected: (key: string) => boolean;
};

/** The name and labels that decide which lease a container gets. */
type Claimant = Pick<StoredContainer, "name" | "labelled">;

const keyPrefix = "containers/";
export const keptAfterRemovalMs: Millis = 3_600_000;
/**
 * How long after a boot no removed container expires. Quadlet removes its containers at shutdown, and CNI containers
 * count as removed once they stop. Their leases must last until they are back, however long the machine was off.
 */
export const keptAfterBootMs: Millis = 600_000;
/**
 * The most leases that one `reconcile` ends. Each needs an IPAM request, and the router accepts 1,024 requests at a
 * time.
 */
const endedAtOnce = 256;

/**
 * Returns the lease key, a hash of name and labels. Containers with equal keys match the same policies, so they can
 * reuse an address without quarantine.
 */
export function leaseKeyOf({ name, labelled }: ContainerFacts): string {
  const labels = Object.entries(labelled?.labels ?? {}).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return createHash("sha256")
    .update(JSON.stringify([name, labelled?.namespace, labels]))
    .digest("base64url");
}

/** Returns the lease key in the form that the allocator stores: prefixed with the network's number. */
export const leaseKeyOn = (network: number, leaseKey: string): string => `${network}/${leaseKey}`;
const withoutNetwork = (leaseKey: string) => leaseKey.slice(leaseKey.indexOf("/") + 1);

export class StoredContainers {
  readonly #deps: Deps;
  readonly #table: Rows;
  /** The stored containers, keyed by `sharedContainerId`. */
  readonly #all = new Map<string, StoredContainer>();
  /** For each port that `assertMayUseAddresses` has refused, the time of the first refusal. */
  readonly #refusedSince = new Map<string, Millis>();
  /** The allocated addresses that users have asked for explicitly. */
  readonly #fixed = new Set<Ipv4>();
  readonly #entries = new WeakMap<KeptNames, readonly RecordEntry[]>();
  /** The container id and network of each running interface, as `runningIn` returns them. */
  #running: ReadonlySet<string>;
  readonly #watchers: (() => void)[] = [];

  constructor(deps: Deps, table: Rows) {
    this.#deps = deps;
    this.#table = table;
    this.#running = runningIn(table);
    table.watch(() => {
      const before = this.#running;
      this.#running = runningIn(table);
      if (before.symmetricDifference(this.#running).size > 0) for (const notify of this.#watchers) notify();
    });
    for (const key of deps.store.keys(keyPrefix)) {
      const stored = jsonIn(deps.store.get(key)) as StoredContainer | undefined;
      if (stored !== undefined) this.#all.set(key.slice(keyPrefix.length), stored);
    }
  }

  get(id: string): StoredContainer | undefined {
    return this.#all.get(sharedContainerId({ containerId: id }));
  }

  /**
   * Whether `assertMayUseAddresses` has refused a container in about the last minute, because its address was leased to
   * another container.
   */
  get hasRefused(): boolean {
    return this.#refusedSince.size > 0;
  }

  /** Returns the stored containers that have not been removed, whether running or stopped. */
  existing(): readonly StoredContainer[] {
    return [...this.#all.values()].filter(({ removedAtMs }) => removedAtMs === undefined);
  }

  /**
   * Returns the container's stored description with `changes` applied, or builds a new description. Does not store it.
   * @throws as `describe`
   */
  describe(container: Reported, changes?: ContainerSettings): Promise<ContainerDescription> {
    const [running] = this.#table.ofContainer({ containerId: container.id });
    return describe(
      running?.description ?? this.get(container.id)?.description,
      container,
      this.#deps.imageLabels,
      changes,
    );
  }

  /** Whether the network with this number has a leased address that no running container uses. */
  hasIdleLease(network: number): boolean {
    const inside = this.#table.all().filter((row) => row.inside !== undefined);
    const used = new Set(inside.flatMap(({ addresses }) => addresses.map(({ address }) => address)));
    return [...this.#deps.ipam().leases].some(
      ([address, leaseKey]) => leaseKey.startsWith(leaseKeyOn(network, "")) && !used.has(address),
    );
  }

  /** Returns the ids of a runtime's containers that have been on the network, and have no interface in it now. */
  idsAbsentFrom(network: number, runtime: ContainerDescription["runtime"]): readonly string[] {
    const onNetwork = this.existing().flatMap((stored) => (lastAddressOn(stored, network) && stored.description) ?? []);
    return onNetwork.flatMap((own) =>
      own.runtime === runtime && !this.#running.has(`${own.id} ${network}`) ? own.id : [],
    );
  }

  /** Whether a starting container may have a lease: its own, or that of an earlier container with the same name. */
  mayHaveLease({ id, name }: Pick<Reported, "id" | "name">): boolean {
    return this.get(id)?.leaseKey !== undefined || [...this.#all.values()].some((stored) => stored.name === name);
  }

  /**
   * Returns the key with which a starting container asks for an address on a network, for `Joining.leaseKey`. Undefined
   * if the container is new and its labels are invalid or unknown; its start reports that error later.
   */
  async leaseKeyFor(container: Reported, network: number): Promise<string | undefined> {
    const known = this.get(container.id);
    const named = { name: displayName(container.name) };
    if (known?.leaseKey !== undefined)
      return this.#keyToAskWith(container.id, { ...known, ...named }, known.leaseKey, network);
    const description = await this.describe(container).catch(
      fallBackTo(undefined, "wrong-labels-are-reported-at-the-start"),
    );
    const facts = description && { ...named, ...withLabels(named, labelledIn(description)) };
    return facts && this.#keyToAskWith(container.id, facts, leaseKeyOf(facts), network);
  }

  /**
   * Like `leaseKeyFor`, for a container that is being attached. Undefined if it is a pod, or if the request gives no
   * name.
   */
  leaseKeyOfJoining(
    { id, spec: { name, pod } = {}, labelled }: Pick<Joining, "id" | "spec" | "labelled">,
    network: number,
  ): string | undefined {
    if (name === undefined || pod !== undefined) return undefined;
    const named = { ...this.#table.ofContainer({ containerId: id })[0], name };
    const facts = { ...named, ...withLabels(named, labelled) };
    return this.#keyToAskWith(id, facts, leaseKeyOf(facts), network);
  }

  #keyToAskWith(id: string, claimant: Claimant, ownKey: string, network: number): string {
    const hasOwnLease = this.get(id)?.leaseKey === ownKey && this.leasedTo(leaseKeyOn(network, ownKey)).length > 0;
    return leaseKeyOn(network, hasOwnLease ? ownKey : (this.#inheritedKey(claimant, network) ?? ownKey));
  }

  /** Returns the lease key of the container's predecessor on a network, unless a policy may tell the two apart. */
  #inheritedKey(claimant: Claimant, network: number): string | undefined {
    const isPredecessor = (stored: StoredContainer) => stored.name === claimant.name && lastAddressOn(stored, network);
    return [...this.#all.values()].find((stored) => isPredecessor(stored) && !this.#differenceOf(stored, claimant))
      ?.leaseKey;
  }

  /** Returns what lets policies tell two containers apart, or undefined if nothing does. */
  #differenceOf({ labelled: before }: Claimant, { labelled: after }: Claimant): ChangeCause | undefined {
    if ((before?.namespace ?? "default") !== (after?.namespace ?? "default")) return { kind: "namespace" };
    const keys = changedLabels(before?.labels, after?.labels).filter(this.#deps.isSelected);
    return keys.length > 0 ? { kind: "labels", keys } : undefined;
  }

  /** Returns the addresses that are leased under this key. The key must come from `leaseKeyOn`. */
  leasedTo(leaseKey: string | undefined): readonly Ipv4[] {
    return [...this.#deps.ipam().leases].flatMap(([address, present]) => (present === leaseKey ? address : []));
  }

  /**
   * Refuses a container whose address is leased to a container that policies may treat differently. Call it before the
   * labels are applied. The check is needed because a container whose port is still closed got its address before its
   * labels were known, and other hosts may still give that address the permissions of the previous container.
   * @throws NETWORK_REFUSED until the address's quarantine has ended
   */
  assertMayUseAddresses(described: EndpointRow): void {
    const { ipam, clock } = this.#deps;
    const own = [leaseKeyOf(described), this.#all.get(sharedContainerId(described))?.leaseKey];
    const { leases } = ipam();
    const isForeign = (network: number, leaseKey: string | undefined) =>
      leaseKey !== undefined && ![...own, this.#inheritedKey(described, network)].includes(withoutNetwork(leaseKey));
    const closed = this.#rowsWith(described).filter(isClosed);
    const foreign = closed.flatMap((row) =>
      row.addresses.filter(({ address }) => isForeign(row.network, leases.get(address))),
    )[0];
    if (foreign === undefined) return;
    const since = this.#refusedSince.get(described.hostInterface) ?? clock.now();
    this.#refusedSince.set(described.hostInterface, since);
    if (clock.now() - since >= quarantineMs) return;
    const text = `cannot connect ${described.name}: its address ${formatIpv4(foreign.address)} is reserved for another container. Restart ${described.name}, or wait one minute`;
    throw apiError("NETWORK_REFUSED", text, { container: described.name });
  }

  /**
   * Stores the container of a row whose labels are known, and leases its addresses to it. Writes to the store only if
   * something has changed.
   * @throws STORE_FULL
   */
  async keep(row: EndpointRow): Promise<void> {
    // Pods are not stored, because Kubernetes keeps their labels and never restarts a pod that has ended.
    if (row.pod !== undefined) return;
    const description = isRuntimeId(row.description?.id ?? "") ? row.description : undefined;
    const before = this.#all.get(sharedContainerId(row));
    const byNetwork = Map.groupBy(this.#rowsWith(row), ({ network }) => network);
    const isElsewhere = ({ network }: LastAddress) => !byNetwork.has(network);
    const addresses = [
      ...(before?.addresses?.filter(isElsewhere) ?? []),
      ...[...byNetwork].flatMap(([network, rows]) => this.#lastAddressOf(row, network, rows) ?? []),
    ];
    const stored = {
      name: row.name,
      leaseKey: leaseKeyOf(row),
      labelled: row.labelled,
      addresses: addresses.toSorted((a, b) => a.network - b.network),
      description,
      kept: before?.kept,
    };
    // Take the last addresses over from the predecessors, so that the next container with this name has only one.
    const replaced = this.#replacedBy(row).map(
      ([identity, old]) => [identity, { ...old, addresses: old.addresses?.filter(isElsewhere) }] as const,
    );
    this.#write([...replaced, [sharedContainerId(row), stored]]);
    const { leases } = this.#deps.ipam();
    for (const [network, rows] of byNetwork) {
      const leaseKey = leaseKeyOn(network, stored.leaseKey);
      const held = rows.flatMap((sibling) => sibling.addresses.map(({ address }) => address));
      if (held.some((address) => leases.get(address) !== leaseKey))
        await this.#deps.request({ kind: "lease", leaseKey, addresses: held });
    }
  }

  /**
   * Returns the other stored containers with the row's name, except those that run beside it. Names are unique in
   * Docker and in podman, so a row of the same runtime is only left over from a container that has just ended.
   */
  #replacedBy(row: EndpointRow): readonly (readonly [identity: string, stored: StoredContainer])[] {
    const isLeftOver = (other: EndpointRow) => startsClosed(row) && other.runtime?.kind === row.runtime?.kind;
    const running = this.#table.all().filter((other) => other.name === row.name && !isLeftOver(other));
    const spared = new Set([row, ...running].map(sharedContainerId));
    // The sweep calls this for every container, so the map is not copied.
    const replaced: (readonly [string, StoredContainer])[] = [];
    this.#all.forEach((stored, identity) => {
      if (stored.name === row.name && !spared.has(identity)) replaced.push([identity, stored]);
    });
    return replaced;
  }

  /** Compares the addresses of a container's `rows` on one network with its own or its predecessor's last address. */
  #lastAddressOf(row: EndpointRow, network: number, rows: readonly EndpointRow[]): LastAddress | undefined {
    const held = rows.flatMap(({ addresses }) => addresses);
    const candidates = [this.#all.get(sharedContainerId(row)), ...this.#replacedBy(row).map(([, stored]) => stored)];
    const earlier = candidates.find((stored) => lastAddressOn(stored, network));
    const last = lastAddressOn(earlier, network);
    if (held.some(({ address }) => address === last?.address)) return last;
    if (held[0] === undefined) return undefined;
    const { address } = held[0];
    if (earlier === undefined || last === undefined) return { network, address };
    // A fixed address or another subnet is the user's choice.
    if (this.#fixed.has(address) || !cidrContains(subnetOf(held[0]), last.address)) return { network, address };
    const cause = this.#causeOfChange(row, earlier, last);
    const isSameContainer = earlier === this.#all.get(sharedContainerId(row));
    return { network, address, change: { from: last.address, atMs: this.#deps.unixMs(), cause, isSameContainer } };
  }

  #causeOfChange(row: EndpointRow, earlier: StoredContainer, { network, address }: LastAddress): ChangeCause {
    const leaseKey = leaseKeyOn(network, earlier.leaseKey ?? "");
    return (
      this.#differenceOf(earlier, row) ?? { kind: this.leasedTo(leaseKey).includes(address) ? "unidentified" : "taken" }
    );
  }

  /** Records that a user has asked for these addresses, so that a move to one of them causes no notice. */
  noteFixed(requests: readonly AddressRequest[]): void {
    for (const requested of requests) if (requested.kind === "exact") this.#fixed.add(requested.address.address);
  }

  /** Returns the notices about running containers whose address has recently changed. */
  changeNotices(context: NoticeContext): readonly string[] {
    const lastOf = (row: EndpointRow) => lastAddressOn(this.#all.get(sharedContainerId(row)), row.network);
    return changeNoticesOf(this.#table.all(), lastOf, this.#deps.unixMs(), context);
  }

  /**
   * Replaces the DNS names that a container keeps while stopped. Writes to the store only if they differ.
   * @throws STORE_FULL
   */
  keepNames(names: KeptNames): void {
    const stored = this.get(names.id);
    const kept = names.networks.length === 0 ? undefined : names;
    if (stored === undefined && kept === undefined) return;
    // Clear `removedAtMs`: `weave detach` counts as a removal, but the runtime may connect the container to a network
    // later.
    const changes = { kept, ...(kept && { removedAtMs: undefined }) };
    this.#write([[sharedContainerId({ containerId: names.id }), { ...stored, ...changes }]]);
  }

  /** The full ids of a runtime's containers that are not known to be removed. */
  idsOf(runtime: ContainerDescription["runtime"]): readonly string[] {
    const all = this.existing().flatMap(({ description, kept }) => description ?? kept ?? []);
    return all.filter((container) => container.runtime === runtime).map(({ id }) => id);
  }

  /**
   * Returns the host record's entries for the stored names, on each network where the container has no running
   * interface. O(containers).
   */
  entries(): readonly RecordEntry[] {
    const all = [...this.#all.values()].flatMap(({ kept }) => (kept ? this.#entriesOf(kept) : []));
    return all.filter(({ id, network }) => !this.#running.has(`${id} ${network}`));
  }

  #entriesOf(kept: KeptNames): readonly RecordEntry[] {
    const { id, networks, isThrowAway: isWithheld } = kept;
    const entries =
      this.#entries.get(kept) ??
      networks.map((onNetwork): RecordEntry => ({ kind: "stopped", id, addresses: [], isWithheld, ...onNetwork }));
    this.#entries.set(kept, entries);
    return entries;
  }

  /** `changed` is called after each change of `entries`. */
  watch(changed: () => void): void {
    this.#watchers.push(changed);
  }

  /**
   * Returns the given row, which may be newer than the endpoint table, and the container's other rows from the table.
   */
  #rowsWith(row: EndpointRow): readonly EndpointRow[] {
    return [row, ...this.#table.ofContainer(row).filter(({ hostInterface }) => hostInterface !== row.hostInterface)];
  }

  /**
   * Records that the runtime has removed the container, or that `weave detach` has removed its last interface. Its
   * settings end now, and its lease an hour later.
   */
  removed(id: string): void {
    const stored = this.get(id);
    if (stored === undefined || stored.removedAtMs !== undefined) return;
    const removed = { ...stored, description: undefined, kept: undefined, removedAtMs: this.#deps.unixMs() };
    try {
      this.#write([[sharedContainerId({ containerId: id }), removed]]);
    } catch {
      // Ignore the error: on a full disk, removing a container may be what makes room.
      ignoreError("removal-is-noticed-later");
    }
  }

  /**
   * Marks containers as removed if they have no interface and no runtime keeps them. Also deletes expired containers
   * and ends their leases.
   */
  async reconcile(): Promise<void> {
    const rows = this.#table.all();
    // Store the running containers again, because the store may have been restored from an older backup.
    await forEachSlice(rows, async (slice) => {
      for (const { hostInterface: port } of slice) {
        const row = this.#table.get(port);
        if (row?.description && this.#rowsWith(row).every(({ phase }) => phase === "open")) await this.keep(row);
      }
    });
    for (const [port, since] of this.#refusedSince)
      if (this.#table.get(port)?.phase !== "plugged" && this.#deps.clock.now() - since >= quarantineMs)
        this.#refusedSince.delete(port);
    for (const address of this.#fixed)
      if (this.#deps.ipam().explainAddress(address).state.kind !== "here") this.#fixed.delete(address);
    const running = new Set(this.#table.all().map(sharedContainerId));
    const idle = [...this.#all].filter(([identity]) => !running.has(identity));
    const now = this.#deps.unixMs();
    const removed = idle.filter(([, stored]) => stored.removedAtMs === undefined && !isFollowed(stored));
    const mayExpire = this.#deps.uptimeMs() >= keptAfterBootMs ? idle : [];
    const expired = mayExpire.filter(([, { removedAtMs = now }]) => Math.abs(now - removedAtMs) >= keptAfterRemovalMs);
    this.#write([
      ...removed.map(([identity, stored]) => [identity, { ...stored, removedAtMs: now }] as const),
      ...expired.map(([identity]) => [identity, undefined] as const),
    ]);
    const leaseKeys = new Set(Array.from(this.#all.values(), ({ leaseKey }) => leaseKey));
    const ended = new Set(
      [...this.#deps.ipam().leases.values()].filter((leaseKey) => !leaseKeys.has(withoutNetwork(leaseKey))),
    );
    await Promise.all(
      [...ended]
        .slice(0, endedAtOnce)
        .map((leaseKey) => this.#deps.request({ kind: "lease", leaseKey, addresses: [] })),
    );
  }

  #write(entries: readonly (readonly [identity: string, stored: StoredContainer | undefined])[]): void {
    const changed = entries.filter(([identity, stored]) => !isSameJson(stored, this.#all.get(identity)));
    if (changed.length === 0) return;
    this.#deps.store.write(
      changed.map(([identity, stored]) => ({
        key: keyPrefix + identity,
        value: stored && Buffer.from(JSON.stringify(stored)),
      })),
    );
    const haveNamesChanged = changed.some(([identity, stored]) => stored?.kept !== this.#all.get(identity)?.kept);
    for (const [identity, stored] of changed)
      if (stored === undefined) this.#all.delete(identity);
      else this.#all.set(identity, stored);
    if (haveNamesChanged) for (const notify of this.#watchers) notify();
  }
}

function lastAddressOn(stored: StoredContainer | undefined, network: number): LastAddress | undefined {
  return stored?.addresses?.find((last) => last.network === network);
}

/**
 * Returns "ID NETWORK" for each running interface of Docker or podman. The row of such an interface supplies the
 * container's DNS names, so the stored names are not published for that network.
 */
function runningIn(table: Rows): ReadonlySet<string> {
  const inside = table.all().filter((row) => startsClosed(row) && row.inside && row.description);
  return new Set(inside.map((row) => `${visibleContainerId(row)} ${row.network}`));
}

/**
 * Whether the container belongs to Docker or podman. Only they keep containers without an interface, and
 * runtime-follower.ts notices their removal.
 */
function isFollowed({ description, kept }: StoredContainer): boolean {
  const runtime = (description ?? kept)?.runtime;
  return runtime === "docker" || runtime === "podman";
}
