/**
 * Access to the map: a browser needs a link from the router. Each link works once and within `linkMs`, and opens a
 * session for `sessionMs`. A session has two secrets. The first is a cookie, which scripts cannot read, but which
 * browsers send to every port of a host. The second, `word`, is a bearer token that the page stores for its own port
 * only. Both are bound to the session's expiry by an HMAC whose key stays on the host, so sessions survive a restart of
 * the router.
 */

import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { ignoreError } from "../../base/ignored-errors.ts";
import { setLatest } from "../../base/maps.ts";

/** How long a link is valid. It leaves the user time to open an SSH tunnel first. */
const linkMs = 300_000;
const sessionMs = 12 * 3_600_000;
/** The maximum number of unused links. The oldest is dropped first. */
const linksMax = 16;
const secretBytes = 32;

export const linkSeconds = linkMs / 1_000;
export const sessionSeconds = sessionMs / 1_000;

export interface MapSession {
  readonly cookie: string;
  readonly word: string;
}

export class MapAccess {
  readonly #key: Uint8Array;
  /** Returns the wall-clock time in milliseconds. A monotonic clock would not do: sessions outlive the process. */
  readonly #now: () => number;
  /** Each link with the time when it expires. */
  readonly #links = new Map<string, number>();

  constructor(key: Uint8Array, now: () => number) {
    this.#key = key;
    this.#now = now;
  }

  /** Creates a secret that `exchange` accepts once. */
  newLink(): string {
    const link = randomBytes(secretBytes).toString("base64url");
    setLatest(this.#links, link, this.#now() + linkMs, linksMax);
    return link;
  }

  /** Uses up a link and opens a session for it. Returns undefined if the link was used before, or has expired. */
  exchange(link: string): MapSession | undefined {
    const end = this.#links.get(link);
    this.#links.delete(link);
    return end === undefined || end < this.#now() ? undefined : this.#sessionUntil(this.#now() + sessionMs);
  }

  admits({ cookie, word }: MapSession): boolean {
    const end = Number(cookie.split(".", 1)[0]);
    if (!Number.isSafeInteger(end) || end < this.#now()) return false;
    const right = this.#sessionUntil(end);
    return isSame(cookie, right.cookie) && isSame(word, right.word);
  }

  #sessionUntil(end: number): MapSession {
    const proof = (half: string) => createHmac("sha256", this.#key).update(`${half} ${end}`).digest("base64url");
    return { cookie: `${end}.${proof("cookie")}`, word: proof("word") };
  }
}

function isSame(given: string, right: string): boolean {
  const givenBytes = Buffer.from(given);
  const rightBytes = Buffer.from(right);
  return givenBytes.length === rightBytes.length && timingSafeEqual(givenBytes, rightBytes);
}

/** Reads the HMAC key from a file that only root can read, or creates the file. A new key invalidates all sessions. */
export function mapKeyIn(file: string): Uint8Array {
  try {
    const key = readFileSync(file);
    if (key.length === secretBytes) return key;
  } catch {
    // The file does not exist before the first `weave map` after a boot.
    ignoreError("map-key-is-created");
  }
  const key = randomBytes(secretBytes);
  writeFileSync(file, key, { mode: 0o600 });
  chmodSync(file, 0o600);
  return key;
}
