/** A network's listing under the ids and names that Docker's API shows, and the events between two listings. */
import { hash } from "node:crypto";
import type { PeerKey } from "../../../base/host-id.ts";
import type { Network } from "../../networks/network.ts";
import type { ListedContainer, Listing } from "../listing.ts";

export interface Entry {
  /** 64 hexadecimal digits. A container of this host keeps its own id, by which caddy-docker-proxy finds itself. */
  readonly id: string;
  /** `NAME` for a container of this host, and `NAME@HOST` for any other. No runtime allows `@` in a name. */
  readonly name: string;
  /** Why proxies must not send requests to the container. Undefined if it is in rotation. */
  readonly problem: "host unreachable" | "stopping" | "unhealthy" | undefined;
  readonly container: ListedContainer;
}

/** The events of one container that result from one change of the listing. */
export interface CatalogChange {
  readonly entry: Entry;
  /** Docker's names for the events, in their order. */
  readonly actions: readonly string[];
  /** When this host saw the change, in milliseconds since 1970. */
  readonly unixMs: number;
}

/** How many changes are kept for clients that read slowly, or that ask with `since`. */
const changesMax = 4_096;

export class Catalog {
  readonly networkName: string;
  /** The id of the network in Docker's API. */
  readonly networkId: string;
  network: Network | undefined;
  /** The entries by id, sorted by host. */
  entries: ReadonlyMap<string, Entry> = new Map();
  /** The number that the next change will have. */
  nextChange = 0;
  readonly #self: PeerKey;
  readonly #changes = new Map<number, CatalogChange>();
  readonly #entryCache = new WeakMap<ListedContainer, Entry>();

  constructor(networkName: string, self: PeerKey) {
    this.networkName = networkName;
    this.networkId = hash("sha256", `network ${networkName}`);
    this.#self = self;
  }

  /** The number of the oldest change that is kept. */
  get oldestChange(): number {
    return this.nextChange - this.#changes.size;
  }

  change(number: number): CatalogChange | undefined {
    return this.#changes.get(number);
  }

  /** Takes a new listing, and records its changes. In the first listing of a router, every container counts as new. */
  update({ network, containers }: Listing, unixMs: number): void {
    const before = this.entries;
    this.network = network;
    this.entries = new Map(containers.map((container) => this.#entryOf(container)).map((entry) => [entry.id, entry]));
    for (const entry of before.values())
      if (!this.entries.has(entry.id)) this.#record({ entry, actions: ["die", "destroy"], unixMs });
    for (const entry of this.entries.values())
      if (entry !== before.get(entry.id))
        this.#record({ entry, actions: actionsBetween(before.get(entry.id), entry), unixMs });
  }

  /** Returns the entries that a client means, by Docker's order of precedence: the id, the name, a prefix of the id. */
  find(text: string): readonly Entry[] {
    const exact = this.entries.get(text);
    if (exact !== undefined) return [exact];
    const name = text.replace(/^\//, "");
    const all = [...this.entries.values()];
    const candidates = [
      all.filter((entry) => entry.name === name),
      all.filter((entry) => entry.container.name === name),
      all.filter((entry) => entry.id.startsWith(text)),
    ];
    return candidates.find((found) => found.length > 0) ?? [];
  }

  #record(change: CatalogChange): void {
    if (this.#changes.size === changesMax) this.#changes.delete(this.oldestChange);
    this.#changes.set(this.nextChange++, change);
  }

  #entryOf(container: ListedContainer): Entry {
    const isLocal = container.host === this.#self;
    const entry = this.#entryCache.get(container) ?? {
      // Each host chooses its containers' ids, so the hash keeps it from taking the id of another host's container.
      id: isLocal ? container.id : hash("sha256", `container ${container.host} ${container.id}`),
      name: isLocal ? container.name : `${container.name}@${container.hostName}`,
      problem: problemOf(container),
      container,
    };
    this.#entryCache.set(container, entry);
    return entry;
  }
}

function problemOf({ isReachable, isStopping, health }: ListedContainer): Entry["problem"] {
  if (!isReachable) return "host unreachable";
  if (isStopping) return "stopping";
  return health === "unhealthy" ? "unhealthy" : undefined;
}

/** Returns the health that Docker's API shows. A container without a check is unhealthy too while it has a problem. */
export function healthOf({ problem, container }: Entry): ListedContainer["health"] {
  return problem === undefined ? container.health : "unhealthy";
}

/**
 * `start` and `die` say that a container has entered or left the rotation, because caddy-docker-proxy ignores
 * `health_status`. Every change has an event that makes Traefik list the containers again.
 */
function actionsBetween(before: Entry | undefined, after: Entry): readonly string[] {
  if (before === undefined) return ["create", after.problem === undefined ? "start" : "health_status: unhealthy"];
  if (after.problem === undefined)
    return before.problem === undefined ? ["start"] : ["start", "health_status: healthy"];
  return before.problem === undefined ? ["health_status: unhealthy", "die"] : ["health_status: unhealthy"];
}
