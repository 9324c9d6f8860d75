/** All names of the mesh and their holders, found by name and by address in one step however many there are. */
import type { PeerKey } from "../../base/host-id.ts";
import type { RecordEntry } from "../containers/record-entry.ts";

/**
 * The order of the owners of a name, within one network. The first level that has a name answers, so only name records of one level are replicas of each
 * other. `approved`: by an admin. `host`: an exposed host's signed name. `other`: a name that a member gave to addresses.
 */
const levels = ["approved", "host", "container", "other"] as const;
export type Level = (typeof levels)[number];

/** One name of an entry of the directory. That of a stopped container has no address. */
export interface NameRecord extends Pick<RecordEntry, "network" | "addresses" | "isUnhealthy">, Name {
  readonly host: PeerKey;
  /** As `RecordEntry.id`. */
  readonly owner: string;
  readonly level: Level;
  /** Its host is unreachable, so it counts only if no reachable replica has the name. */
  readonly isAway: boolean;
  /** Its host is confined to separate networks, so it cannot take the name from a client's other networks. */
  readonly isConfined?: boolean;
}

type Name = RecordEntry["names"][number];

/** The part of the index that one client sees. */
export interface Names {
  /**
   * The name records of this name. A wildcard counts for names below its place that do not exist themselves (RFC 4592). Undefined: the name
   * does not exist.
   */
  named(name: string): readonly NameRecord[] | undefined;
  /** The name records of a name outside the domain: a container has it, or it is `NAME.NETWORK` as in Docker. */
  outside(name: string, domain: string): readonly NameRecord[];
  /** Whether the address is in the mesh's range. */
  isOwn(address: string): boolean;
  /** The names of an address, without those that lead this client to another owner. */
  at(address: string): readonly string[];
}

/** The limit for one name or address: a response of 64 KiB has no room for more records. */
export const recordsMax = 2_048;

/** Within a level: healthy, unhealthy, on an unreachable host, and stopped. */
const ranksInLevel = 4;

function healthRank({ addresses, isAway, isUnhealthy }: NameRecord): number {
  return addresses.length === 0 ? 3 : isAway ? 2 : isUnhealthy ? 1 : 0;
}

/** Name records by a key, kept separately for each rank. */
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

  /** The name records of the best rank that has any. */
  find(key: string): readonly NameRecord[] {
    const found: NameRecord[] = [];
    for (const record of this.#ranks.find((rank) => rank.has(key))?.get(key) ?? []) {
      if (found.length === recordsMax) break;
      found.push(record);
    }
    return found;
  }

  /** The name records of all ranks. */
  every(key: string): readonly NameRecord[] {
    return this.#ranks.flatMap((rank) => [...(rank.get(key) ?? [])]);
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
  /** Whether an address is in the mesh's range. Reverse queries for other addresses are not ours to answer. */
  isOwn(address: string): boolean;
  networkName(network: number): string | undefined;
}

export class NameIndex {
  readonly #byName = new Ranked(
    levels.length * ranksInLevel,
    (record) => levels.indexOf(record.level) * ranksInLevel + healthRank(record),
  );
  readonly #byAddress = new Ranked(ranksInLevel, healthRank);
  /** How many names are below one. It exists for that reason, without addresses (RFC 8020). */
  readonly #below = new Map<string, number>();
  readonly #deps: IndexDeps;
  /** Counts the changes. */
  revision = 0;

  constructor(deps: IndexDeps) {
    this.#deps = deps;
  }

  /**
   * For a client on these networks. If several of them have a name, the first one without a name record of a confined host counts, also without an address.
   * `used` collects the hosts whose names were found.
   */
  seenFrom(networks: readonly number[], used?: Set<PeerKey>): Names {
    const noted = <Found extends readonly NameRecord[] | undefined>(records: Found) => {
      for (const { host } of records ?? []) used?.add(host);
      return records;
    };
    return {
      named: (name) => {
        const found = networks.map((network) => this.#named(keyOf(name, network)));
        const existing = found.filter((records) => records?.length);
        const unconfined = existing.find((records) => !records?.some(({ isConfined }) => isConfined));
        return noted(unconfined ?? existing[0] ?? found.find((records) => records !== undefined));
      },
      outside: (name, domain) => {
        const qualified = networks.flatMap((network) => {
          const suffix = `.${this.#deps.networkName(network)?.toLowerCase() ?? ""}`;
          return name.endsWith(suffix) ? keyOf(`${name.slice(0, -suffix.length)}.${domain}`, network) : [];
        });
        const key = [...networks.map((network) => keyOf(name, network)), ...qualified].find((one) =>
          this.#byName.has(one),
        );
        return key === undefined ? [] : noted(this.#byName.find(key));
      },
      isOwn: (address) => this.#deps.isOwn(address),
      at: (address) => {
        const records = networks.flatMap((network) => this.#byAddress.find(keyOf(address, network)));
        const leadsHere = (record: NameRecord) =>
          networks.find((network) => this.#named(keyOf(record.name, network))?.length) === record.network &&
          this.winnerOver(record) === undefined;
        const own = records.filter(({ name, isAlias }) => !isAlias && !name.startsWith("*"));
        return [...new Set(own.filter(leadsHere).map(({ name }) => name))];
      },
    };
  }

  /** The name records that are replicas of this one, also those that responses leave out while a healthier one exists. */
  replicasOf({ name, network, level }: NameRecord): readonly NameRecord[] {
    return this.#byName.every(keyOf(name, network)).filter((record) => record.level === level);
  }

  /** A name record of an earlier level that takes the name. Undefined: there is none, or it has the same addresses. */
  winnerOver({ name, network, level, addresses }: NameRecord): NameRecord | undefined {
    const key = keyOf(name, network);
    const winner = this.#byName.first(key);
    if (winner === undefined || winner.level === level) return undefined;
    return addresses.length > 0 && addresses.every((one) => winner.addresses.includes(one)) ? undefined : winner;
  }

  #named(key: string): readonly NameRecord[] | undefined {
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
    this.revision++;
    const key = keyOf(record.name, record.network);
    this.#byName.add(key, record);
    for (const address of record.addresses) this.#byAddress.add(keyOf(address, record.network), record);
    for (const parent of parentsOf(key)) this.#below.set(parent, (this.#below.get(parent) ?? 0) + 1);
  }

  /** `record`: the object that was added. */
  delete(record: NameRecord): void {
    this.revision++;
    const key = keyOf(record.name, record.network);
    this.#byName.delete(key, record);
    for (const address of record.addresses) this.#byAddress.delete(keyOf(address, record.network), record);
    for (const parent of parentsOf(key)) {
      const left = (this.#below.get(parent) ?? 0) - 1;
      if (left > 0) this.#below.set(parent, left);
      else this.#below.delete(parent);
    }
  }
}

/** The network comes last, so that the parents of a name are in the same network. */
function keyOf(nameOrAddress: string, network: number): string {
  return `${nameOrAddress} ${network}`;
}

/** The nearest first: of `a.b.c` those are `b.c` and `c`. */
function* parentsOf(name: string): Iterable<string> {
  for (let dot = name.indexOf("."); dot !== -1; dot = name.indexOf(".", dot + 1)) yield name.slice(dot + 1);
}
