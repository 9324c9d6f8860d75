/** An index of all DNS name records of the mesh, with look-ups by name and by address in constant time. */
import type { PeerKey } from "../../base/host-id.ts";
import { type Input, Revision } from "../../base/input.ts";
import type { RecordEntry } from "../containers/record-entry.ts";
import { isShortTasksName, withoutTasks } from "./tasks-name.ts";

/**
 * The precedence of a name's records within one network, highest first. Only the highest level that has the name is
 * used in responses, so only records of the same level are replicas of each other. `approved` is a name that an admin
 * has approved, `host` is the signed name of an exposed host, and `other` is a name that a member gave to addresses.
 */
const levels = ["approved", "host", "container", "other"] as const;
export type Level = (typeof levels)[number];

/** One DNS name of a directory entry. The record of a stopped container has no addresses. */
export interface NameRecord extends Pick<RecordEntry, "network" | "addresses" | "isUnhealthy" | "isStopping">, Name {
  readonly host: PeerKey;
  /** The id of the directory entry that has the name, such as a container's id. */
  readonly owner: string;
  readonly level: Level;
  /** Whether the record's host is unreachable. The record is then used only if no reachable replica has the name. */
  readonly isAway: boolean;
  /**
   * Whether the record's host is confined to separate networks. The record then cannot override the same name on a
   * client's other networks.
   */
  readonly isConfined?: boolean;
  /** Whether this is a replica's copy for `tasks.NAME`. It is unrelated to any record that is registered as that name. */
  readonly isTask?: boolean;
}

type Name = RecordEntry["names"][number];

/** The part of the index that one client sees. */
export interface VisibleNames {
  /**
   * Returns the records of a name, or undefined if the name does not exist. A wildcard matches the names below its
   * parent that do not exist themselves (RFC 4592). `tasks.NAME` has a copy of every replica of NAME.
   */
  named(name: string): readonly NameRecord[] | undefined;
  /**
   * Returns the records of a name outside the mesh's domain. That is a name that a container has registered,
   * `NAME.NETWORK` as in Docker, `tasks.NAME` or `tasks.NAME.NETWORK`.
   */
  outside(name: string, domain: string): readonly NameRecord[];
  /** Whether the address is in the mesh's range. */
  isOwn(address: string): boolean;
  /** Returns the names of an address for a reverse query, except those that this client resolves to another owner. */
  at(address: string): readonly string[];
}

/** The maximum number of records returned for one name or address. A response of 64 KiB has no room for more. */
export const recordsMax = 2_048;

/**
 * The states of a replica, in the order in which DNS prefers them. An unhealthy replica ranks above a stopping one,
 * because it may be a replacement whose first health check is still to come.
 */
const replicaStates = ["ready", "unhealthy", "stopping", "unreachable", "stopped"] as const;
export type ReplicaState = (typeof replicaStates)[number];
const ranksInLevel = replicaStates.length;

/** Returns the state of the replica that a record describes. If several states apply, it returns the worst. */
export function replicaStateOf({ addresses, isAway, isStopping, isUnhealthy }: NameRecord): ReplicaState {
  if (addresses.length === 0) return "stopped";
  if (isAway) return "unreachable";
  if (isStopping) return "stopping";
  return isUnhealthy ? "unhealthy" : "ready";
}

function healthRank(record: NameRecord): number {
  return replicaStates.indexOf(replicaStateOf(record));
}

/** A multimap from a key to name records, with a separate map for each rank. Rank 0 is the best. */
class Ranked {
  readonly #ranks: readonly Map<string, Set<NameRecord>>[];
  readonly #rankOf: (record: NameRecord) => number;

  constructor(count: number, rankOf: (record: NameRecord) => number) {
    this.#ranks = Array.from({ length: count }, () => new Map());
    this.#rankOf = rankOf;
  }

  has(key: string): boolean {
    return this.#ranks.some((rank) => rank.has(key));
  }

  first(key: string): NameRecord | undefined {
    const [first] = this.#ranks.find((rank) => rank.has(key))?.get(key) ?? [];
    return first;
  }

  /**
   * Returns at most `recordsMax` name records for the key. Records are grouped by preference, such as healthy before
   * unhealthy containers, and only the most preferred group that has an eligible record is used.
   */
  find(key: string, isEligible: (record: NameRecord) => boolean = () => true): readonly NameRecord[] {
    const found: NameRecord[] = [];
    for (const rank of this.#ranks) {
      for (const record of rank.get(key) ?? []) {
        if (found.length === recordsMax) break;
        if (isEligible(record)) found.push(record);
      }
      if (found.length > 0) break;
    }
    return found;
  }

  /** The name records of all ranks. */
  every(key: string): readonly NameRecord[] {
    return this.#ranks.flatMap((rank) => [...(rank.get(key) ?? [])]);
  }

  /** Returns at most `recordsMax` name records of `count` ranks, starting at the rank `first`. */
  inRanks(key: string, first: number, count: number): readonly NameRecord[] {
    const found: NameRecord[] = [];
    for (const rank of this.#ranks.slice(first, first + count))
      for (const record of rank.get(key) ?? []) {
        if (found.length === recordsMax) return found;
        found.push(record);
      }
    return found;
  }

  add(key: string, record: NameRecord): void {
    const map = this.#mapOf(record);
    const records = map.get(key) ?? new Set();
    map.set(key, records.add(record));
  }

  delete(key: string, record: NameRecord): void {
    const map = this.#mapOf(record);
    const records = map.get(key);
    records?.delete(record);
    if (records?.size === 0) map.delete(key);
  }

  #mapOf(record: NameRecord) {
    return this.#ranks[this.#rankOf(record)] as Map<string, Set<NameRecord>>;
  }
}

export interface IndexDeps {
  /** Whether an address is in the mesh's range. The server answers reverse queries only for these addresses. */
  isOwn(address: string): boolean;
  networkName(network: number): string | undefined;
}

export class NameIndex {
  readonly #byName = new Ranked(
    levels.length * ranksInLevel,
    (record) => levels.indexOf(record.level) * ranksInLevel + healthRank(record),
  );
  readonly #byAddress = new Ranked(ranksInLevel, healthRank);
  /** For each name, the number of records in its subdomains. Such a name exists even without addresses (RFC 8020). */
  readonly #below = new Map<string, number>();
  readonly #serviceRecords = new Set<NameRecord>();
  /** The records that mark their name as a service, including those that a higher level overrides. */
  readonly serviceRecords: ReadonlySet<NameRecord> = this.#serviceRecords;
  readonly #deps: IndexDeps;
  readonly #revision = new Revision();
  /** Advances when a record is about to be added or deleted. Follow it only through a controller. */
  readonly revision: Input<number> = this.#revision;

  constructor(deps: IndexDeps) {
    this.#deps = deps;
  }

  /**
   * Returns the names that a client on these networks sees. If several networks have a name, the first of them wins,
   * even if its records have no address. But a network in which a confined host (one that an admin has limited to
   * separate networks) has published the name comes after the others.
   * @param used collects the hosts whose records the look-ups return
   */
  seenFrom(networks: readonly number[], used?: Set<PeerKey>): VisibleNames {
    const noted = <Found extends readonly NameRecord[] | undefined>(records: Found) => {
      for (const { host } of records ?? []) used?.add(host);
      return records;
    };
    return {
      named: (name) => {
        const tasks = preferred(networks.map((network) => this.#tasks(name, network)));
        const registered = preferred(networks.map((network) => this.#registered(keyOf(name, network))));
        return noted(tasksOrRegistered(tasks, registered));
      },
      outside: (name, domain) => {
        const qualified = networks.flatMap((network) => {
          const suffix = `.${this.#deps.networkName(network)?.toLowerCase() ?? ""}`;
          return name.endsWith(suffix) ? { whole: `${name.slice(0, -suffix.length)}.${domain}`, network } : [];
        });
        const registered = [
          ...networks.map((network) => this.#byName.find(keyOf(name, network))),
          ...qualified.map(({ whole, network }) => this.#byName.find(keyOf(whole, network), mayHidePublicName)),
        ].find((records) => records.length > 0);
        const short = isShortTasksName(name)
          ? networks.map((network) => this.#tasks(`${name}.${domain}`, network))
          : [];
        const tasks = [
          ...qualified.map(({ whole, network }) => this.#tasks(whole, network)?.filter(mayHidePublicName)),
          preferred(short.filter((records) => records?.some(mayHidePublicName))),
        ].find((records) => records?.length);
        return noted(tasksOrRegistered(tasks, registered) ?? []);
      },
      isOwn: (address) => this.#deps.isOwn(address),
      at: (address) => {
        const records = networks.flatMap((network) => this.#byAddress.find(keyOf(address, network)));
        const leadsHere = (record: NameRecord) =>
          networks.find((network) => this.#named(record.name, network)?.length) === record.network &&
          this.winnerOver(record) === undefined;
        const own = records.filter(({ name, isAlias }) => !isAlias && !name.startsWith("*"));
        return [...new Set(own.filter(leadsHere).map(({ name }) => name))];
      },
    };
  }

  /** Returns all replicas of a record, including those that responses omit while a healthier replica exists. */
  replicasOf({ name, network, level }: NameRecord): readonly NameRecord[] {
    return this.#byName.every(keyOf(name, network)).filter((record) => record.level === level);
  }

  /** Returns all records of the highest level that has exactly this name, whatever their state. */
  winnersOf(name: string, network: number): readonly NameRecord[] {
    const first = this.#byName.first(keyOf(name, network));
    return first === undefined ? [] : this.replicasOf(first);
  }

  /**
   * Returns a record of higher precedence that overrides this record's name. Returns undefined if there is none, or if
   * the overriding record has all of this record's addresses anyway.
   */
  winnerOver({ name, network, level, addresses }: NameRecord): NameRecord | undefined {
    const key = keyOf(name, network);
    const winner = this.#byName.first(key);
    if (winner === undefined || winner.level === level) return undefined;
    return addresses.length > 0 && addresses.every((address) => winner.addresses.includes(address))
      ? undefined
      : winner;
  }

  #named(name: string, network: number): readonly NameRecord[] | undefined {
    return this.#tasks(name, network) ?? this.#registered(keyOf(name, network));
  }

  /**
   * Returns the replicas of NAME for `tasks.NAME`, renamed to that. Returns undefined for any other name, and if
   * the name itself is registered with a higher precedence than NAME.
   */
  #tasks(name: string, network: number): readonly NameRecord[] | undefined {
    const target = withoutTasks(name);
    const first = target === undefined ? undefined : this.#byName.first(keyOf(target, network));
    // A host has no replicas, and one called `home` must not hide the LAN's `tasks.home`.
    if (first === undefined || first.level === "host") return undefined;
    const level = levels.indexOf(first.level);
    const [registered] = this.#registered(keyOf(name, network)) ?? [];
    if (registered !== undefined && levels.indexOf(registered.level) < level) return undefined;
    const replicas = this.#byName.inRanks(keyOf(first.name, network), level * ranksInLevel, ranksInLevel);
    return replicas.map((replica) => ({ ...replica, name, isService: false, isTask: true }));
  }

  #registered(key: string): readonly NameRecord[] | undefined {
    if (this.#byName.has(key)) return this.#byName.find(key);
    if (this.#below.has(key)) return [];
    for (const parent of parentsOf(key)) {
      const wildcard = `*.${parent}`;
      if (this.#byName.has(wildcard)) return this.#byName.find(wildcard);
      if (this.#byName.has(parent) || this.#below.has(parent)) return undefined;
    }
    return undefined;
  }

  add(record: NameRecord): void {
    this.#revision.advance();
    const key = keyOf(record.name, record.network);
    this.#byName.add(key, record);
    if (record.isService) this.#serviceRecords.add(record);
    for (const address of record.addresses) this.#byAddress.add(keyOf(address, record.network), record);
    for (const parent of parentsOf(key)) this.#below.set(parent, (this.#below.get(parent) ?? 0) + 1);
  }

  /** Removes a record. Records are compared by identity, so pass the same object that was added. */
  delete(record: NameRecord): void {
    this.#revision.advance();
    const key = keyOf(record.name, record.network);
    this.#byName.delete(key, record);
    this.#serviceRecords.delete(record);
    for (const address of record.addresses) this.#byAddress.delete(keyOf(address, record.network), record);
    for (const parent of parentsOf(key)) {
      const left = (this.#below.get(parent) ?? 0) - 1;
      if (left > 0) this.#below.set(parent, left);
      else this.#below.delete(parent);
    }
  }
}

/** Chooses among the results of a client's networks, which are in search order; see `NameIndex.seenFrom`. */
function preferred(found: readonly (readonly NameRecord[] | undefined)[]): readonly NameRecord[] | undefined {
  const existing = found.filter((records) => records?.length);
  const unconfined = existing.find((records) => !records?.some(({ isConfined }) => isConfined));
  return unconfined ?? existing[0] ?? found.find((records) => records !== undefined);
}

/**
 * Chooses between the replicas for `tasks.NAME` and the records that are registered as that name. The latter need a
 * higher level, or else any member could blind a monitor. Between two networks, a confined host comes last as usual.
 */
function tasksOrRegistered(tasks: readonly NameRecord[] | undefined, registered: readonly NameRecord[] | undefined) {
  const [task, rival] = [tasks?.[0], registered?.[0]];
  if (task === undefined || rival === undefined) return tasks ?? registered;
  const ranked = levels.indexOf(rival.level) < levels.indexOf(task.level) ? [registered, tasks] : [tasks, registered];
  return task.network === rival.network ? ranked[0] : preferred(ranked);
}

/**
 * Whether a record may answer for `NAME.NETWORK` or `tasks.NAME`. With a network or a name such as `dev` or `app` these
 * are also public names, which a confined host may take only with an admin's approval.
 */
function mayHidePublicName({ isConfined, level }: NameRecord): boolean {
  return !isConfined || level === "approved";
}

/** Builds an index key. The network comes last, so that removing leading labels gives a parent in the same network. */
function keyOf(nameOrAddress: string, network: number): string {
  return `${nameOrAddress} ${network}`;
}

/** Yields the parent domains of a name, the nearest first: for `a.b.c` these are `b.c` and `c`. */
function* parentsOf(name: string): Iterable<string> {
  for (let dot = name.indexOf("."); dot !== -1; dot = name.indexOf(".", dot + 1)) yield name.slice(dot + 1);
}
