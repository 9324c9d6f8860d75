/** All names of the mesh and their holders, found by name and by address in one step however many there are. */
import type { PeerKey } from "../../base/host-id.ts";
import type { RecordEntry } from "../containers/record-entry.ts";

/**
 * The order of the owners of a name, within one network. The first level that has a name answers, so only holdings of one level are replicas of each
 * other. `approved`: by an admin. `host`: an exposed host's signed name. `other`: a name that a member gave to addresses.
 */
const levels = ["approved", "host", "container", "other"] as const;
export type Level = (typeof levels)[number];

/** One name of an entry of the directory. That of a stopped container has no address. */
export interface Holding extends Pick<RecordEntry, "network" | "addresses" | "isUnhealthy">, Name {
  readonly host: PeerKey;
  /** As `RecordEntry.id`. */
  readonly owner: string;
  readonly level: Level;
  /** Its host is unreachable, so it counts only if no reachable replica has the name. */
  readonly isAway: boolean;
  /** Its host is confined to separate networks, so it cannot take the name from a client's other networks. */
  readonly isGuest?: boolean;
}

type Name = RecordEntry["names"][number];

/** The part of the index that one client sees. */
export interface Names {
  /**
   * The holdings of this name. A wildcard counts for names below its place that do not exist themselves (RFC 4592). Undefined: the name
   * does not exist.
   */
  named(name: string): readonly Holding[] | undefined;
  /** The holdings of a name outside the domain: a container has it, or it is `NAME.NETWORK` as in Docker. */
  outside(name: string, domain: string): readonly Holding[];
  /** Whether the address is in the mesh's range. */
  isOwn(address: string): boolean;
  /** The names of an address, without those that lead this client to another owner. */
  at(address: string): readonly string[];
}

/** The limit for one name or address: an answer of 64 KiB has no room for more records. */
export const recordsMax = 2_048;

/** Within a level: healthy, unhealthy, on an unreachable host, and stopped. */
const ranksInLevel = 4;

function healthRank({ addresses, isAway, isUnhealthy }: Holding): number {
  return addresses.length === 0 ? 3 : isAway ? 2 : isUnhealthy ? 1 : 0;
}

/** Holdings by a key, kept separately for each rank. */
class Ranked {
  readonly #ranks: readonly Map<string, Set<Holding>>[];
  readonly #rankOf: (holding: Holding) => number;

  constructor(count: number, rankOf: (holding: Holding) => number) {
    this.#ranks = Array.from({ length: count }, () => new Map());
    this.#rankOf = rankOf;
  }

  has(key: string): boolean {
    return this.#ranks.some((rank) => rank.has(key));
  }

  first(key: string): Holding | undefined {
    const [first] = this.#ranks.find((rank) => rank.has(key))?.get(key) ?? [];
    return first;
  }

  /** The holdings of the best rank that has any. */
  find(key: string): readonly Holding[] {
    const found: Holding[] = [];
    for (const holding of this.#ranks.find((rank) => rank.has(key))?.get(key) ?? []) {
      if (found.length === recordsMax) break;
      found.push(holding);
    }
    return found;
  }

  add(key: string, holding: Holding): void {
    const map = this.#mapOf(holding);
    const holdings = map.get(key) ?? new Set();
    map.set(key, holdings.add(holding));
  }

  delete(key: string, holding: Holding): void {
    const map = this.#mapOf(holding);
    const holdings = map.get(key);
    holdings?.delete(holding);
    if (holdings?.size === 0) map.delete(key);
  }

  #mapOf(holding: Holding) {
    return this.#ranks[this.#rankOf(holding)] as Map<string, Set<Holding>>;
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
    (holding) => levels.indexOf(holding.level) * ranksInLevel + healthRank(holding),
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
   * For a client on these networks. If several of them have a name, the first one without a guest's holding counts, also without an address.
   * `used` collects the hosts whose names were found.
   */
  seenFrom(networks: readonly number[], used?: Set<PeerKey>): Names {
    const noted = <Found extends readonly Holding[] | undefined>(holdings: Found) => {
      for (const { host } of holdings ?? []) used?.add(host);
      return holdings;
    };
    return {
      named: (name) => {
        const found = networks.map((network) => this.#named(keyOf(name, network)));
        const existing = found.filter((holdings) => holdings?.length);
        const withoutGuests = existing.find((holdings) => !holdings?.some(({ isGuest }) => isGuest));
        return noted(withoutGuests ?? existing[0] ?? found.find((holdings) => holdings !== undefined));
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
        const holdings = networks.flatMap((network) => this.#byAddress.find(keyOf(address, network)));
        const leadsHere = (holding: Holding) =>
          networks.find((network) => this.#named(keyOf(holding.name, network))?.length) === holding.network &&
          this.winnerOver(holding) === undefined;
        const own = holdings.filter(({ name, isAlias }) => !isAlias && !name.startsWith("*"));
        return [...new Set(own.filter(leadsHere).map(({ name }) => name))];
      },
    };
  }

  /** A holding of an earlier level that takes the name. Undefined: there is none, or it has the same addresses. */
  winnerOver({ name, network, level, addresses }: Holding): Holding | undefined {
    const key = keyOf(name, network);
    const winner = this.#byName.first(key);
    if (winner === undefined || winner.level === level) return undefined;
    return addresses.length > 0 && addresses.every((one) => winner.addresses.includes(one)) ? undefined : winner;
  }

  #named(key: string): readonly Holding[] | undefined {
    if (this.#byName.has(key)) return this.#byName.find(key);
    if (this.#below.has(key)) return [];
    for (const parent of parentsOf(key)) {
      const wildcard = `*.${parent}`;
      if (this.#byName.has(wildcard)) return this.#byName.find(wildcard);
      if (this.#byName.has(parent) || this.#below.has(parent)) return undefined;
    }
    return undefined;
  }

  add(holding: Holding): void {
    this.revision++;
    const key = keyOf(holding.name, holding.network);
    this.#byName.add(key, holding);
    for (const address of holding.addresses) this.#byAddress.add(keyOf(address, holding.network), holding);
    for (const parent of parentsOf(key)) this.#below.set(parent, (this.#below.get(parent) ?? 0) + 1);
  }

  /** `holding`: the object that was added. */
  delete(holding: Holding): void {
    this.revision++;
    const key = keyOf(holding.name, holding.network);
    this.#byName.delete(key, holding);
    for (const address of holding.addresses) this.#byAddress.delete(keyOf(address, holding.network), holding);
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
