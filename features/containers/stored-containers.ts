/**
 * This host stores a container until an hour after its removal: its description, its names, and its right to its last
 * addresses (decision 0113). The allocator has these addresses under the container's *lease key*, a digest of its name and labels.
 */
import { createHash } from "node:crypto";
import { apiError } from "../../api/error.ts";
import { formatIpv4, type Ipv4 } from "../../base/address.ts";
import { jsonIn } from "../../base/fields.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Millis } from "../../base/time.ts";
import { identityOf, isClosed, isRuntimeId, startsClosed } from "../../host/attachment.ts";
import type { ImageLabels } from "../../host/container-labels.ts";
import { quarantineMs } from "../../ipam-crdt/assigned-addresses.ts";
import type { FeatureContext } from "../feature.ts";
import { allowlistOf } from "./allowlist.ts";
import { type Description, describe, labelledIn, type Reported } from "./descriptions.ts";
import { type ContainerFacts, type EndpointRow, idOf } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import { withLabels } from "./labelled.ts";
import type { Joining } from "./life-cycle/requests.ts";
import type { RecordEntry } from "./record-entry.ts";
import { displayName } from "./record-entry.ts";
import type { Settings } from "./settings.ts";

export interface StoredContainer {
  /** Both are absent until it has run. */
  readonly name?: string | undefined;
  readonly leaseKey?: string | undefined;
  /** They end with its removal. */
  readonly kept?: KeptNames | undefined;
  /** Only for a runtime's id, because other ids do not mean the same container later. */
  readonly description?: Description | undefined;
  /** The Unix time at which its removal was noticed. */
  readonly removedAtMs?: number | undefined;
}

/** The DNS names that stay a container's while it does not run (decision 0116). */
export interface KeptNames extends Pick<Description, "id" | "runtime"> {
  readonly networks: readonly Pick<RecordEntry, "network" | "names">[];
}

type Deps = Pick<FeatureContext, "store" | "ipam" | "request" | "clock">;

const keyPrefix = "containers/";
export const keptAfterRemovalMs: Millis = 3_600_000;
/** Each is a request, and the router accepts 1,024 at a time. */
const endedAtOnce = 256;

/**
 * Returns the lease key, a hash of name and labels. Containers with equal keys match the same policies, so they can reuse an
 * address without quarantine.
 */
export function leaseKeyOf({ name, labelled }: ContainerFacts): string {
  const labels = Object.entries(labelled?.labels ?? {}).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return createHash("sha256")
    .update(JSON.stringify([name, labelled?.namespace, labels]))
    .digest("base64url");
}

/** The lease key as the allocator knows it. */
export const leaseKeyOn = (network: number, leaseKey: string): string => `${network}/${leaseKey}`;
const withoutNetwork = (leaseKey: string) => leaseKey.slice(leaseKey.indexOf("/") + 1);

export class StoredContainers {
  /** Asks the runtimes' adapters, which are created later. */
  imageLabels: ImageLabels = async () => undefined;
  readonly #deps: Deps;
  readonly #table: Rows;
  readonly #unixMs: () => number;
  /** By `identityOf`. */
  readonly #all = new Map<string, StoredContainer>();
  /** By port, since when `assertMayUseAddresses` refuses it. */
  readonly #refusedSince = new Map<string, Millis>();
  readonly #entries = new WeakMap<KeptNames, readonly RecordEntry[]>();
  /** As `runningIn`. */
  #running: ReadonlySet<string>;
  readonly #watchers: (() => void)[] = [];

  constructor(deps: Deps, table: Rows, unixMs = () => Date.now()) {
    this.#unixMs = unixMs;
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
    return this.#all.get(identityOf({ containerId: id }));
  }

  /** In the last minute an address went to a container with another lease key. */
  get hasRefused(): boolean {
    return this.#refusedSince.size > 0;
  }

  /** Those that run or are stopped. */
  existing(): readonly StoredContainer[] {
    return [...this.#all.values()].filter(({ removedAtMs }) => removedAtMs === undefined);
  }

  /** Whether a starting container has the label `weave.egress`. While its labels are unknown, it may be any stored container. */
  mayHaveAllowlist(row: Pick<EndpointRow, "description">): boolean {
    return row.description ? allowlistOf(row) !== undefined : this.existing().some(allowlistOf);
  }

  /** The container's description with these changes, or a new one. Does not store it. @throws as `describe` */
  describe(container: Reported, changes?: Settings): Promise<Description> {
    const [running] = this.#table.ofContainer({ containerId: container.id });
    return describe(running?.description ?? this.get(container.id)?.description, container, this.imageLabels, changes);
  }

  /** Whether an address of the network with this number waits for the container that has leased it. */
  hasIdleLease(network: number): boolean {
    const inside = this.#table.all().filter((row) => row.inside !== undefined);
    const used = new Set(inside.flatMap(({ addresses }) => addresses.map(({ address }) => address)));
    return [...this.#deps.ipam().leases].some(
      ([address, one]) => one.startsWith(leaseKeyOn(network, "")) && !used.has(address),
    );
  }

  /** Whether a container that starts may have a lease: its own, or that of a predecessor. */
  mayHaveLease({ id, name }: Pick<Reported, "id" | "name">): boolean {
    return this.get(id)?.leaseKey !== undefined || [...this.#all.values()].some((one) => one.name === name);
  }

  /** For a container that starts. Undefined: it is new and its labels are wrong or unknown, which its start reports later. */
  async leaseKeyFor(container: Reported): Promise<string | undefined> {
    const known = this.get(container.id)?.leaseKey;
    if (known !== undefined) return known;
    const facts = { name: displayName(container.name) };
    const description = await this.describe(container).catch(() => undefined);
    return description && leaseKeyOf({ ...facts, ...withLabels(facts, labelledIn(description)) });
  }

  /** For a container that gets an interface. Undefined: it is a pod, or its row has no name yet. */
  leaseKeyOfJoining({
    id,
    spec: { name, pod } = {},
    labelled,
  }: Pick<Joining, "id" | "spec" | "labelled">): string | undefined {
    if (name === undefined || pod !== undefined) return undefined;
    const facts = { ...this.#table.ofContainer({ containerId: id })[0], name };
    return leaseKeyOf({ ...facts, ...withLabels(facts, labelled) });
  }

  /** The addresses that are leased to a value of `leaseKeyOn`. */
  leasedTo(leaseKey: string | undefined): readonly Ipv4[] {
    return [...this.#deps.ipam().leases].flatMap(([address, present]) => (present === leaseKey ? address : []));
  }

  /**
   * Call it before a container gets its labels. A closed port got its address before they were known, and other hosts may still give
   * that address the permissions of another container.
   * @throws NETWORK_REFUSED until the address's quarantine has ended
   */
  assertMayUseAddresses(described: EndpointRow): void {
    const { ipam, clock } = this.#deps;
    const own = [leaseKeyOf(described), this.#all.get(identityOf(described))?.leaseKey];
    const { leases } = ipam();
    const isForeign = (leaseKey: string | undefined) =>
      leaseKey !== undefined && !own.includes(withoutNetwork(leaseKey));
    const closed = this.#rowsWith(described).filter(isClosed);
    const foreign = closed.flatMap((row) => row.addresses).find(({ address }) => isForeign(leases.get(address)));
    if (foreign === undefined) return;
    const since = this.#refusedSince.get(described.hostInterface) ?? clock.now();
    this.#refusedSince.set(described.hostInterface, since);
    if (clock.now() - since >= quarantineMs) return;
    const text = `cannot connect ${described.name}: its address ${formatIpv4(foreign.address)} is reserved for another container. Restart ${described.name}, or wait one minute`;
    throw apiError("NETWORK_REFUSED", text, { container: described.name });
  }

  /** Stores the container of a row whose labels are known, and leases its addresses to it. Writes only a change. @throws STORE_FULL */
  async keep(row: EndpointRow): Promise<void> {
    // Kubernetes has the labels of a pod, and never starts it again.
    if (row.pod !== undefined) return;
    const description = isRuntimeId(row.description?.id ?? "") ? row.description : undefined;
    const stored = {
      name: row.name,
      leaseKey: leaseKeyOf(row),
      description,
      kept: this.#all.get(identityOf(row))?.kept,
    };
    this.#write([[identityOf(row), stored]]);
    const { leases } = this.#deps.ipam();
    for (const [leaseKey, rows] of Map.groupBy(this.#rowsWith(row), (one) =>
      leaseKeyOn(one.network, stored.leaseKey),
    )) {
      const addresses = rows.flatMap((one) => one.addresses.map(({ address }) => address));
      if (addresses.some((address) => leases.get(address) !== leaseKey))
        await this.#deps.request({ kind: "lease", leaseKey, addresses });
    }
  }

  /** Replaces the names of a container. Writes only a change. @throws STORE_FULL */
  keepNames(names: KeptNames): void {
    const [stored, kept] = [this.get(names.id), names.networks.length === 0 ? undefined : names];
    if (stored === undefined && kept === undefined) return;
    // `weave detach` counts as a removal, although the container may get a network of its runtime later.
    const changes = { kept, ...(kept && { removedAtMs: undefined }) };
    this.#write([[identityOf({ containerId: names.id }), { ...stored, ...changes }]]);
  }

  /** The full ids of a runtime's containers that are not known to be removed. */
  idsOf(runtime: Description["runtime"]): readonly string[] {
    const all = this.existing().flatMap(({ description, kept }) => description ?? kept ?? []);
    return all.filter((container) => container.runtime === runtime).map(({ id }) => id);
  }

  /** For the host's record: the kept names on each network where the container's row does not have its names yet. O(containers). */
  entries(): readonly RecordEntry[] {
    const all = [...this.#all.values()].flatMap(({ kept }) => (kept ? this.#entriesOf(kept) : []));
    return all.filter(({ id, network }) => !this.#running.has(`${id} ${network}`));
  }

  #entriesOf(kept: KeptNames): readonly RecordEntry[] {
    const entries =
      this.#entries.get(kept) ??
      kept.networks.map((one): RecordEntry => ({ kind: "stopped", id: kept.id, addresses: [], ...one }));
    this.#entries.set(kept, entries);
    return entries;
  }

  /** `changed` is called after each change of `entries`. */
  watch(changed: () => void): void {
    this.#watchers.push(changed);
  }

  /** The row, which may be newer than the table, and the container's other rows. */
  #rowsWith(row: EndpointRow): readonly EndpointRow[] {
    return [row, ...this.#table.ofContainer(row).filter(({ hostInterface }) => hostInterface !== row.hostInterface)];
  }

  /** Its runtime has removed the container, or `weave detach` its last interface. Its settings end now, and its lease later. */
  removed(id: string): void {
    const stored = this.get(id);
    if (stored === undefined || stored.removedAtMs !== undefined) return;
    const removed = { ...stored, description: undefined, kept: undefined, removedAtMs: this.#unixMs() };
    try {
      this.#write([[identityOf({ containerId: id }), removed]]);
    } catch {
      // A full disk must not fail the removal that would make room.
      ignoreError("removal-is-noticed-later");
    }
  }

  /** Notices the removal of containers that no runtime keeps, and ends what has expired. */
  async reconcile(): Promise<void> {
    const rows = this.#table.all();
    // The store may be an older copy.
    for (const { hostInterface: port } of rows) {
      const row = this.#table.get(port);
      if (row?.description && this.#rowsWith(row).every(({ phase }) => phase === "open")) await this.keep(row);
    }
    for (const [port, since] of this.#refusedSince)
      if (this.#table.get(port)?.phase !== "plugged" && this.#deps.clock.now() - since >= quarantineMs)
        this.#refusedSince.delete(port);
    const running = new Set(this.#table.all().map(identityOf));
    const idle = [...this.#all].filter(([identity]) => !running.has(identity));
    const now = this.#unixMs();
    const removed = idle.filter(([, stored]) => stored.removedAtMs === undefined && !isFollowed(stored));
    const expired = idle.filter(([, { removedAtMs = now }]) => Math.abs(now - removedAtMs) >= keptAfterRemovalMs);
    this.#write([
      ...removed.map(([identity, stored]) => [identity, { ...stored, removedAtMs: now }] as const),
      ...expired.map(([identity]) => [identity, undefined] as const),
    ]);
    const leaseKeys = new Set(Array.from(this.#all.values(), ({ leaseKey }) => leaseKey));
    const ended = new Set([...this.#deps.ipam().leases.values()].filter((one) => !leaseKeys.has(withoutNetwork(one))));
    await Promise.all(
      [...ended]
        .slice(0, endedAtOnce)
        .map((leaseKey) => this.#deps.request({ kind: "lease", leaseKey, addresses: [] })),
    );
  }

  #write(entries: readonly (readonly [identity: string, stored: StoredContainer | undefined])[]): void {
    const changed = entries.filter(
      ([identity, one]) => JSON.stringify(one) !== JSON.stringify(this.#all.get(identity)),
    );
    if (changed.length === 0) return;
    this.#deps.store.write(
      changed.map(([identity, one]) => ({ key: keyPrefix + identity, value: one && Buffer.from(JSON.stringify(one)) })),
    );
    const haveNamesChanged = changed.some(([identity, one]) => one?.kept !== this.#all.get(identity)?.kept);
    for (const [identity, one] of changed)
      if (one === undefined) this.#all.delete(identity);
      else this.#all.set(identity, one);
    if (haveNamesChanged) for (const notify of this.#watchers) notify();
  }
}

/** The id and the network of each interface that is in its container, whose row then has the names. */
function runningIn(table: Rows): ReadonlySet<string> {
  const inside = table.all().filter((row) => startsClosed(row) && row.inside && row.description);
  return new Set(inside.map((row) => `${idOf(row)} ${row.network}`));
}

/** Only Docker and podman keep a container that has no interface. runtime-follower.ts learns of its removal. */
function isFollowed({ description, kept }: StoredContainer): boolean {
  const runtime = (description ?? kept)?.runtime;
  return runtime === "docker" || runtime === "podman";
}
