/**
 * Access to the map: a browser needs a link from the router. Each link works once and within `linkMs`, and opens a
 * session for `sessionMs`. A session has two secrets: a cookie, which scripts cannot read, but which browsers send to
 * every port of a host; and a word that the page keeps for its own port. Each contains the session's end, authenticated
 * with a key that stays on the host, so sessions survive a restart of the router.
 */

import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { ignoreError } from "../../base/ignored-errors.ts";
import { setLatest } from "../../base/maps.ts";

/** Enough to open an ssh tunnel first. */
const linkMs = 300_000;
const sessionMs = 12 * 3_600_000;
/** Unused links; the oldest is dropped first. */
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
  /** Wall time in milliseconds, because sessions outlive the process. */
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

  /** Opens a session for a link, which cannot be used again. Undefined: the link was used before, or has expired. */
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
  const [one, other] = [Buffer.from(given), Buffer.from(right)];
  return one.length === other.length && timingSafeEqual(one, other);
}

/** Reads the key from a file that only root can read, or creates it. Without the old key all sessions end. */
export function mapKeyIn(file: string): Uint8Array {
  try {
    const key = readFileSync(file);
    if (key.length === secretBytes) return key;
  } catch {
    // The first map since the host started.
    ignoreError("map-key-is-created");
  }
  const key = randomBytes(secretBytes);
  writeFileSync(file, key, { mode: 0o600 });
  chmodSync(file, 0o600);
  return key;
}
