/**
 * Asks other hosts for addresses when this host has none left. There is one search for each wanted range. It asks the
 * peer with the most free space, then the next, until a peer donates. After two refusals it asks more and more peers at
 * once, up to `askedMax`, so that a full mesh is known to be full within a second. A peer that is silent for
 * `candidateTimeoutMs` does not delay the search. Like a busy peer, it may be asked again after `answerMs`.
 *
 * When all present peers have refused, a search ends without space:
 *   - after `timeoutMs` if a peer was busy or silent, or if a single address of an unreachable owner is wanted;
 *   - after `absentMs` if peers with free space are unreachable, because they may come back;
 *   - otherwise at once.
 * The outcome names the peers that could not be asked. Cost: O(donors) per call.
 */
import { type Cidr, formatCidr } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { type Millis, never } from "../base/time.ts";
import type { IpamOutbox } from "./outbox.ts";

const answerMs: Millis = 2_000;
const candidateTimeoutMs: Millis = 250;
const absentMs: Millis = 800;
const timeoutMs: Millis = 8_000;
const againMs: Millis = 1_000;
/** The maximum number of unanswered requests in one search. */
const askedMax = 32;
/** The maximum number of concurrent searches. Requests for further ranges wait. */
const searchesMax = 1_024;
/** A search is forgotten when no request has needed it for this time. */
const idleMs: Millis = 30_000;

export interface Donor {
  readonly key: PeerKey;
  readonly free: number;
  readonly present: boolean;
}

export type SearchOutcome =
  | { readonly kind: "searching" }
  /** The single wanted address is in use on `peer`. `holder` names its container, or is empty if that is unknown. */
  | { readonly kind: "in-use"; readonly peer: PeerKey; readonly holder: string }
  /** All peers that could be asked refused. */
  | {
      readonly kind: "denied";
      /** Owners of free space that are out of reach. */
      readonly absent: readonly PeerKey[];
      /** Peers that did not answer, or were busy. */
      readonly silent: readonly PeerKey[];
    };

export interface SpaceAnswer {
  readonly gave: boolean;
  readonly inUse: boolean;
  readonly busy: boolean;
  readonly holder: string;
}

type WantedSpace = Cidr & { readonly sparesLeases?: boolean };

interface Search {
  readonly startedAt: Millis;
  readonly tried: Set<PeerKey>;
  /** The peers that were busy or did not answer, and may be asked again. */
  readonly retryable: Set<PeerKey>;
  /** The requests that are not answered yet, by their number. */
  readonly asked: Map<number, { readonly to: PeerKey; readonly hesitatesAt: Millis; readonly until: Millis }>;
  inUse: { readonly peer: PeerKey; readonly holder: string } | undefined;
  refused: number;
  againAt: Millis;
  /** When a pending allocation last needed this search. */
  usedAt: Millis;
  /** The time of the last step, up to which this search's deadlines have been handled. */
  lookedAt: Millis;
}

const searching = { kind: "searching" } as const;

export class SpaceRequests {
  readonly #outbox: IpamOutbox;
  readonly #searches = new Map<string, Search>();
  #number = 0;

  constructor(outbox: IpamOutbox) {
    this.#outbox = outbox;
  }

  wakeAt(): Millis {
    let at = never;
    for (const search of this.#searches.values()) at = Math.min(at, dueAt(search));
    return at;
  }

  /** Advances the search for space in `wanted`. Call it again while it returns "searching". */
  search(now: Millis, wanted: WantedSpace, donors: readonly Donor[], meshId: Uint8Array): SearchOutcome {
    const key = formatCidr(wanted);
    const search = this.#searchFor(now, key);
    if (!search) return searching;
    search.usedAt = now;
    for (const [number, { to, until }] of search.asked) {
      if (now < until) continue;
      search.asked.delete(number);
      search.retryable.add(to);
    }
    if (now >= search.againAt) again(search);
    this.#askMore(now, search, wanted, donors, meshId);
    if (search.asked.size > 0) return searching;
    if (search.inUse) {
      this.#searches.delete(key);
      return { kind: "in-use", ...search.inUse };
    }
    const absent = donors.filter(({ free, present }) => !present && free > 0).map((donor) => donor.key);
    const until = search.startedAt + timeoutFor(search, wanted, absent, this.#outbox.roundTripMs);
    if (now < until) {
      search.againAt = Math.min(search.againAt, now + againMs, until);
      return searching;
    }
    this.#searches.delete(key);
    return { kind: "denied", absent, silent: [...search.retryable] };
  }

  #askMore(now: Millis, search: Search, wanted: WantedSpace, donors: readonly Donor[], meshId: Uint8Array): void {
    if (search.inUse) return;
    const answering = [...search.asked.values()].filter(({ hesitatesAt }) => now < hesitatesAt).length;
    const room = Math.min(askedMax - search.asked.size, Math.max(1, search.refused) - answering);
    if (room <= 0) return;
    const next = donors
      .filter(({ key, free, present }) => present && free > 0 && !search.tried.has(key))
      .toSorted((a, b) => b.free - a.free || (a.key < b.key ? -1 : 1))
      .slice(0, room);
    const hesitatesAt = now + candidateTimeoutMs;
    const until = now + answerMs + this.#outbox.roundTripMs;
    for (const { key: to } of next) {
      const number = ++this.#number;
      search.tried.add(to);
      search.asked.set(number, { to, hesitatesAt, until });
      this.#outbox.message(to, meshId, { kind: "space-request", number, ...wanted });
    }
  }

  /** Handles a peer's answer to a request for space. Returns false if the answer is unsolicited or too late. */
  answered(from: PeerKey, number: number, answer: SpaceAnswer): boolean {
    for (const search of this.#searches.values()) {
      if (search.asked.get(number)?.to !== from) continue;
      search.asked.delete(number);
      if (answer.inUse) search.inUse = { peer: from, holder: answer.holder };
      if (answer.busy) search.retryable.add(from);
      if (answer.gave) search.tried.delete(from);
      else search.refused++;
      return true;
    }
    return false;
  }

  /** Ends a search because space arrived, or no request needs it any more. */
  end(wanted: Cidr): void {
    this.#searches.delete(formatCidr(wanted));
  }

  /**
   * Drops the searches that no request needs any more. Call this at the end of a step, after all waiting requests have
   * called `search`: if a search is due and was not advanced in this step, no request waits for it.
   */
  forgetIdle(now: Millis): void {
    for (const [key, search] of this.#searches) {
      search.lookedAt = now;
      if (search.usedAt !== now && (now >= endOf(search) || now >= search.usedAt + idleMs)) this.#searches.delete(key);
    }
  }

  #searchFor(now: Millis, key: string): Search | undefined {
    const known = this.#searches.get(key);
    if (known || this.#searches.size >= searchesMax) return known;
    const search: Search = {
      startedAt: now,
      tried: new Set(),
      retryable: new Set(),
      asked: new Map(),
      inUse: undefined,
      refused: 0,
      againAt: never,
      usedAt: now,
      lookedAt: now,
    };
    this.#searches.set(key, search);
    return search;
  }
}

/** Returns when the search must next be advanced without any input: the earliest deadline that is not handled yet. */
function dueAt(search: Search): Millis {
  let at = search.asked.size === 0 ? search.againAt : never;
  for (const query of search.asked.values()) {
    at = Math.min(at, search.lookedAt < query.hesitatesAt ? query.hesitatesAt : query.until);
  }
  return at;
}

/** Returns the time by which a waiting request must have advanced the search. After that the search is abandoned. */
function endOf({ asked, againAt }: Search): Millis {
  let at = asked.size === 0 ? againAt : never;
  for (const query of asked.values()) at = Math.min(at, query.until);
  return at;
}

function again(search: Search): void {
  for (const peer of search.retryable) search.tried.delete(peer);
  search.retryable.clear();
  search.againAt = never;
}

function timeoutFor(
  { retryable }: Search,
  { prefixLength }: Cidr,
  absent: readonly PeerKey[],
  roundTripMs: Millis,
): Millis {
  if (retryable.size > 0) return timeoutMs + 2 * roundTripMs;
  if (absent.length === 0) return 0;
  return prefixLength === 32 ? timeoutMs : absentMs;
}
