/** One client's position in a catalog's changes. A slow client therefore needs no queue of its own. */
import type { Millis } from "../../../base/time.ts";
import type { Catalog } from "./catalog.ts";
import { eventDocument } from "./documents.ts";
import { eventTest, parseFilters } from "./filters.ts";
import { HttpRefusal } from "./refusal.ts";

/**
 * A stream without `since` begins with the latest change if that is at most this old. Clients list the containers first
 * and subscribe afterwards, so they would miss a change in between, or one during a restart of the router.
 */
const repeatMs: Millis = 60_000;

export class EventCursor {
  /** When the stream ends, in milliseconds since 1970. It is infinite without the parameter `until`. */
  readonly untilUnixMs: number;
  readonly #sinceUnixMs: number;
  readonly #catalog: Catalog;
  readonly #passes: ReturnType<typeof eventTest>;
  #next: number;

  /** @throws Refusal */
  constructor(catalog: Catalog, query: URLSearchParams, unixMs: number) {
    const since = parseTime(query, "since");
    this.#catalog = catalog;
    this.#passes = eventTest(parseFilters(query.get("filters") ?? ""));
    this.#sinceUnixMs = since ?? 0;
    this.untilUnixMs = parseTime(query, "until") ?? Number.POSITIVE_INFINITY;
    if (this.#sinceUnixMs > this.untilUnixMs) throw new HttpRefusal(400, "`since` must not be after `until`");
    const latest = catalog.change(catalog.nextChange - 1);
    const repeatsLatest = latest !== undefined && unixMs - latest.unixMs <= repeatMs;
    this.#next = since === undefined ? catalog.nextChange - Number(repeatsLatest) : catalog.oldestChange;
  }

  get hasMore(): boolean {
    return this.#next < this.#catalog.nextChange;
  }

  /** Whether the catalog has dropped a change that this client has not read. */
  get isOverrun(): boolean {
    return this.#next < this.#catalog.oldestChange;
  }

  /** Returns the next change as lines of JSON, or "" if the client does not want it. Call it only if `hasMore`. */
  read(): string {
    const change = this.#catalog.change(this.#next++);
    if (change === undefined || change.unixMs < this.#sinceUnixMs || change.unixMs > this.untilUnixMs) return "";
    const wanted = change.actions.filter((action) => this.#passes({ ...change.entry, action }));
    return wanted.map((action) => `${JSON.stringify(eventDocument(change, action))}\n`).join("");
  }
}

/** Converts `SECONDS[.FRACTION]` to milliseconds since 1970. */
function parseTime(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (!text) return undefined;
  if (!/^\d{1,12}(\.\d{1,9})?$/.test(text))
    throw new HttpRefusal(400, `invalid time '${name}=${text}': use a Unix timestamp in seconds`);
  return Number(text) * 1_000;
}
