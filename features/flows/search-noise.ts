/**
 * Leaves out the denied DNS queries that only a resolver's search list has caused
 * (features/flows/README.md#search-list-noise). With the search domain `corp.example`, a program that looks up the
 * *base* `pypi.org` may also send the *expansion* `pypi.org.corp.example`, before or after the base.
 */
import { maxOf } from "../../base/lists.ts";
import { setLatest } from "../../base/maps.ts";
import type { Clock, Millis } from "../../base/time.ts";

/** The result of a query. A name that was allowed but does not exist is not reported, because it explains nothing. */
interface Outcome {
  readonly isDenied: boolean;
  /** Whether the name is known to exist. Of denied names, this is known only for the mesh's own. */
  readonly exists: boolean;
}

export interface DeniedQuery {
  readonly name: string;
  readonly exists: boolean;
  /** The domains of the container's search list. */
  readonly searchDomains: readonly string[];
  /** Called at most once, when it is clear that the query is not noise. */
  readonly report: () => void;
}

/** A denied query that is noise if a query for one of its bases follows. */
interface Held {
  readonly bases: readonly string[];
  readonly dueAt: Millis;
  release(): void;
}

interface Client {
  readonly recent: Map<string, Outcome & { readonly at: Millis }>;
  readonly held: Set<Held>;
}

/** The longest time between an expansion and the outcome of its base, which may include a slow upstream server. */
export const searchMs: Millis = 2_000;
/** Beyond these limits, on containers and on the names of each, noise is reported like any other denial. */
const clientsMax = 256;
const namesMax = 256;

export class SearchNoise {
  readonly #clock: Clock;
  readonly #clients = new Map<string, Client>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes that a container has received an answer for a name. */
  resolved(containerId: string, name: string): void {
    this.#note(this.#clientOf(containerId), name, { isDenied: false, exists: true });
  }

  /** Reports a denied query unless it is noise. A name below a search domain is reported after `searchMs`. */
  denied(containerId: string, { name, exists, searchDomains, report }: DeniedQuery): void {
    const client = this.#clientOf(containerId);
    const now = this.#clock.now();
    const bases = searchDomains.flatMap((domain) =>
      name.endsWith(`.${domain}`) ? name.slice(0, -domain.length - 1) : [],
    );
    const followsBase = bases.some((base) => {
      const earlier = client.recent.get(base);
      // A resolver stops searching at a short name that it has resolved, so the program has asked for this name itself.
      if (earlier === undefined || (!earlier.isDenied && !base.includes("."))) return false;
      return now - earlier.at <= searchMs && explainsExpansions(base, earlier);
    });
    if (followsBase) return;
    this.#note(client, name, { isDenied: true, exists });
    const release = () => {
      if (client.held.delete(held)) report();
    };
    const held: Held = { bases, dueAt: now + searchMs, release };
    client.held.add(held);
    if (bases.length === 0 || client.held.size > namesMax) release();
    else this.#clock.after(searchMs, release);
  }

  /** Resolves when each query that has been denied so far is reported or known to be noise. Takes up to `searchMs`. */
  async settle(): Promise<void> {
    const all = [...this.#clients.values()].flatMap(({ held }) => [...held]);
    if (all.length === 0) return;
    await this.#clock.sleep(Math.max(0, maxOf(all.map(({ dueAt }) => dueAt)) - this.#clock.now()));
    for (const held of all) held.release();
  }

  #note({ recent, held }: Client, name: string, outcome: Outcome): void {
    setLatest(recent, name, { ...outcome, at: this.#clock.now() }, namesMax);
    if (!explainsExpansions(name, outcome)) return;
    for (const query of held) if (query.bases.includes(name)) held.delete(query);
  }

  #clientOf(containerId: string): Client {
    const client = this.#clients.get(containerId) ?? { recent: new Map(), held: new Set() };
    setLatest(this.#clients, containerId, client, clientsMax);
    return client;
  }
}

/**
 * Whether the base is the name that the program wants. A short name such as `mirror` usually means an expansion, unless
 * it exists itself. If a denied base with a dot turns out not to exist once it is allowed, its expansions appear then.
 */
function explainsExpansions(base: string, { isDenied, exists }: Outcome): boolean {
  return exists || (isDenied && base.includes("."));
}
