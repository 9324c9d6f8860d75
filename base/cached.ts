/**
 * Caches the result of an expensive read for a short time. Listing the kernel's tables takes some milliseconds, and a
 * status may be requested many times a second. A failed read yields undefined; the code that maintains the tables
 * reports the reason.
 */

import { fallBackTo } from "./ignored-errors.ts";
import type { Millis } from "./time.ts";

/** Calls `read` at most once in `freshMs`; callers in between get the same answer. */
export function cached<T>(freshMs: Millis, now: () => Millis, read: () => Promise<T>): () => Promise<T | undefined> {
  let last: { readonly at: Millis; readonly answer: Promise<T | undefined> } | undefined;
  return () => {
    if (last === undefined || now() - last.at > freshMs)
      last = { at: now(), answer: read().catch(fallBackTo(undefined, "cached-read-is-repeated")) };
    return last.answer;
  };
}
