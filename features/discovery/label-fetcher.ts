/**
 * Asks trusted hosts for the details that this host lacks. Each host has a timer of its own, so a silent host delays no
 * other. An answer holds as many containers as fit, and the next question asks for the rest.
 */
import { isDeepStrictEqual } from "node:util";
import { BackgroundJobs } from "../../base/background-jobs.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { labelQueriesPerSecondMax } from "../../gossip/survey/label-messages.ts";
import { idsPerQueryMax } from "../../gossip/survey/wire.ts";
import type { FeatureContext } from "../feature.ts";
import type { LabelCopies, Wanted } from "./label-copies.ts";

type Deps = Pick<FeatureContext, "clock" | "survey" | "barrier">;

/** The minimum time between two questions to one host. It keeps this host below the other's rate limit. */
const pauseMs: Millis = 1_200 / labelQueriesPerSecondMax;
/** The time until a question is repeated. It doubles with each repetition. */
const retryMs = { first: 1_000, max: 30_000 } as const;
/** The barrier waits for this many unanswered questions, which take 3 s. After `overdue`, 7 s, there is a warning. */
const unanswered = { awaited: 2, overdue: 3 } as const;

/** The attempts to fetch one set of containers from one host. */
interface Fetch {
  /** The revision of each missing container, by id. */
  readonly missing: ReadonlyMap<string, number>;
  queries: number;
  cancel(): void;
  /** Releases the barrier. */
  readonly release: () => void;
}

export class LabelFetcher {
  readonly #deps: Deps;
  readonly #copies: Pick<LabelCopies, "get" | "isFull">;
  readonly #jobs = new BackgroundJobs("the labels of other hosts' containers");
  readonly #fetches = new Map<PeerKey, Fetch>();
  readonly #askedAt = new Map<PeerKey, Millis>();

  constructor(deps: Deps, copies: Pick<LabelCopies, "get" | "isFull">) {
    this.#deps = deps;
    this.#copies = copies;
    deps.barrier.track(this.#jobs);
  }

  /** Starts and ends fetches, so that each reachable host is asked for exactly the containers that are missing. */
  follow(wanted: Wanted, present: ReadonlySet<PeerKey>): void {
    for (const host of this.#askedAt.keys()) if (!wanted.has(host)) this.#askedAt.delete(host);
    for (const host of new Set([...this.#fetches.keys(), ...wanted.keys()])) {
      const missing = this.#missingOf(host, present.has(host) ? wanted.get(host) : undefined);
      if (isDeepStrictEqual(missing, this.#fetches.get(host)?.missing)) continue;
      this.#end(host);
      if (missing.size > 0) this.#start(host, missing);
    }
  }

  /** Returns a promise that resolves when the current questions are answered, or after about 3 s. */
  pending(): Promise<unknown> | undefined {
    return this.#jobs.pending();
  }

  /** Returns the reachable hosts that have not answered for several seconds. */
  overdue(): readonly PeerKey[] {
    return [...this.#fetches].flatMap(([host, { queries }]) => (queries > unanswered.overdue ? host : []));
  }

  close(): void {
    for (const host of this.#fetches.keys()) this.#end(host);
  }

  #missingOf(host: PeerKey, revisions: ReadonlyMap<string, number | undefined> = new Map()): Fetch["missing"] {
    const hasRoom = !this.#copies.isFull(host);
    const missing = new Map<string, number>();
    for (const [id, revision] of revisions) {
      const copy = this.#copies.get(host, id);
      if (revision !== undefined && (copy ? copy.startedAt !== revision : hasRoom)) missing.set(id, revision);
    }
    return missing;
  }

  #start(host: PeerKey, missing: Fetch["missing"]): void {
    const { clock, survey } = this.#deps;
    const { promise, resolve: release } = Promise.withResolvers<void>();
    const ids = [...missing.keys()].slice(0, idsPerQueryMax);
    const ask = () => {
      if (fetch.queries >= unanswered.awaited) release();
      fetch.cancel = clock.after(Math.min(retryMs.first * 2 ** fetch.queries++, retryMs.max), ask);
      this.#askedAt.set(host, clock.now());
      survey.send({ kind: "ask-labels", host, ids });
    };
    const waitMs = (this.#askedAt.get(host) ?? Number.NEGATIVE_INFINITY) + pauseMs - clock.now();
    const fetch: Fetch = { missing, queries: 0, release, cancel: clock.after(Math.max(0, waitMs), ask) };
    this.#fetches.set(host, fetch);
    this.#jobs.add(promise);
  }

  #end(host: PeerKey): void {
    const fetch = this.#fetches.get(host);
    this.#fetches.delete(host);
    fetch?.cancel();
    fetch?.release();
  }
}
