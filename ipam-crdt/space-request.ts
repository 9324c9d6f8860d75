/**
 * Asks other hosts for addresses when this host has none left. One search for each wanted range asks the peer with the most
 * free space, then the next, until one gives. After two refusals it asks more and more peers at once, up to `askedMax`, so
 * that a full mesh is known to be full within a second. A peer that is silent for `hesitationMs` does not delay the search,
 * and may be asked again after `answerMs`, like one that is busy.
 *
 * A search ends without space when all present peers refused: at once; after `absentMs` if peers with free space are out of
 * reach, because they may come back; after `patienceMs` if a peer was busy or silent, or if one address of an absent
 * owner is wanted. The outcome names the peers that could not be asked. Cost: O(donors) a call.
 */
import { type Cidr, formatCidr } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { type Millis, never } from "../base/time.ts";
import type { Outbox } from "./outbox.ts";

const answerMs: Millis = 2_000;
const hesitationMs: Millis = 250;
const absentMs: Millis = 800;
const patienceMs: Millis = 8_000;
const againMs: Millis = 1_000;
/** Questions under way in one search. */
const askedMax = 32;
/** Searches at a time; requests for further ranges wait. */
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
  /** `holder`: the container to which `peer` gave the one address; empty: unknown. */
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
  readonly hopeful: Set<PeerKey>;
  /** Questions that are not answered yet, by number. */
  readonly asked: Map<number, { readonly to: PeerKey; readonly hesitatesAt: Millis; readonly until: Millis }>;
  inUse: { readonly peer: PeerKey; readonly holder: string } | undefined;
  refused: number;
  againAt: Millis;
  /** When a request last needed it. */
  usedAt: Millis;
  /** The end of the last step. */
  lookedAt: Millis;
}

const searching = { kind: "searching" } as const;

export class SpaceRequests {
  readonly #outbox: Outbox;
  readonly #searches = new Map<string, Search>();
  #number = 0;

  constructor(outbox: Outbox) {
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
      search.hopeful.add(to);
    }
    if (now >= search.againAt) again(search);
    this.#askMore(now, search, wanted, donors, meshId);
    if (search.asked.size > 0) return searching;
    if (search.inUse) {
      this.#searches.delete(key);
      return { kind: "in-use", ...search.inUse };
    }
    const absent = donors.filter(({ free, present }) => !present && free > 0).map((donor) => donor.key);
    const until = search.startedAt + patienceFor(search, wanted, absent, this.#outbox.roundTripMs);
    if (now < until) {
      search.againAt = Math.min(search.againAt, now + againMs, until);
      return searching;
    }
    this.#searches.delete(key);
    return { kind: "denied", absent, silent: [...search.hopeful] };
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
    const [hesitatesAt, until] = [now + hesitationMs, now + answerMs + this.#outbox.roundTripMs];
    for (const { key: to } of next) {
      const number = ++this.#number;
      search.tried.add(to);
      search.asked.set(number, { to, hesitatesAt, until });
      this.#outbox.message(to, meshId, { kind: "space-request", number, ...wanted });
    }
  }

  /** The answer to a question; false when it is none of ours or late. */
  answered(from: PeerKey, number: number, answer: SpaceAnswer): boolean {
    for (const search of this.#searches.values()) {
      if (search.asked.get(number)?.to !== from) continue;
      search.asked.delete(number);
      if (answer.inUse) search.inUse = { peer: from, holder: answer.holder };
      if (answer.busy) search.hopeful.add(from);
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
   * At the end of a step, after all waiting requests have called `search`: a search that is due and was not called in this
   * step has no request any more.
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
      hopeful: new Set(),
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

/** When the search has to be moved on unasked: at each deadline of its questions that was not looked at yet. */
function dueAt(search: Search): Millis {
  let at = search.asked.size === 0 ? search.againAt : never;
  for (const question of search.asked.values()) {
    at = Math.min(at, search.lookedAt < question.hesitatesAt ? question.hesitatesAt : question.until);
  }
  return at;
}

/** A search that is not called after this time has no request any more. */
function endOf({ asked, againAt }: Search): Millis {
  let at = asked.size === 0 ? againAt : never;
  for (const question of asked.values()) at = Math.min(at, question.until);
  return at;
}

function again(search: Search): void {
  for (const peer of search.hopeful) search.tried.delete(peer);
  search.hopeful.clear();
  search.againAt = never;
}

function patienceFor(
  { hopeful }: Search,
  { prefixLength }: Cidr,
  absent: readonly PeerKey[],
  roundTripMs: Millis,
): Millis {
  if (hopeful.size > 0) return patienceMs + 2 * roundTripMs;
  if (absent.length === 0) return 0;
  return prefixLength === 32 ? patienceMs : absentMs;
}
