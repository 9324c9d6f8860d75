/**
 * Asks other hosts for their descriptions while a user looks at the mesh, and keeps the answers. A host is asked again
 * when its description is older than one round of questions to all hosts, and at least a second old.
 *
 * Limits: `asksPerBeat` hosts are asked every `keepaliveMs`, so that 300 hosts are known after 8 s and 1,000 after 25 s.
 * Refreshing runs at half of that rate. A host is asked at most once in `spacingMs`, and again after `timeoutMs`
 * without an answer. The latest `keptBytesMax` bytes of answers are kept.
 */
import { bytesEqual } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import type { HostDescription } from "./description.ts";
import type { SurveyDeps, SurveyOutput } from "./survey-types.ts";
import { boxKeyBytes, boxNonceBytes, decodeDescription, encodeSurveyMessage, type SurveyAnswer } from "./wire.ts";

/** How long the survey continues after a user last looked at the mesh. */
const lookMs: Millis = 30_000;
const keepaliveMs: Millis = 100;
const asksPerBeat = 4;
/** The time that each host adds to a round of questions. */
export const askingMsPerHost: Millis = keepaliveMs / asksPerBeat;
const spacingMs: Millis = 250;
const timeoutMs: Millis = 5_000;
const ageMsLeast: Millis = 1_000;
/**
 * A description is refreshed after this time multiplied by the number of hosts. So refreshing uses half of the allowed
 * rate of questions, and the other half is left for users' commands.
 */
const ageMsPerHost: Millis = 2 * askingMsPerHost;
/** All descriptions are forgotten when no user has looked at the mesh for this long. */
const keptMs: Millis = 600_000;
const keptBytesMax = 16 * 1024 * 1024;

interface Query {
  readonly at: Millis;
  /** The question's nonce, and the secret key that decrypts the answer. Undefined once the answer has arrived. */
  readonly open: { readonly nonce: Uint8Array; readonly secret: Uint8Array } | undefined;
  /** The earliest time to ask again. */
  readonly againAt: Millis;
}

interface Kept {
  readonly at: Millis;
  readonly description: HostDescription;
  readonly bytes: number;
}

export class SurveyQueries {
  asked = 0;
  /** The latest description of each host, in the order of arrival. */
  readonly kept = new Map<PeerKey, Kept>();
  readonly #deps: SurveyDeps;
  #present: ReadonlySet<PeerKey> = new Set();
  #lookedAt: Millis = Number.NEGATIVE_INFINITY;
  #keptUntil: Millis = Number.NEGATIVE_INFINITY;
  /** The hosts that `askOnce` has not asked yet. */
  #owed = new Set<PeerKey>();
  #beatAt: Millis = Number.NEGATIVE_INFINITY;
  /** The last question that was sent to each reachable host. */
  #queries = new Map<PeerKey, Query>();

  constructor(deps: SurveyDeps) {
    this.#deps = deps;
  }

  peers(present: ReadonlySet<PeerKey>): void {
    this.#present = present;
    this.#owed = new Set([...this.#owed].filter((key) => present.has(key)));
    this.#queries = new Map([...this.#queries].filter(([key]) => present.has(key)));
  }

  look(now: Millis): readonly SurveyOutput[] {
    this.#lookedAt = now;
    this.#keptUntil = now + keptMs;
    return this.#ask(now);
  }

  /** Asks each host that is not in `except` now, and does not repeat the question. */
  askOnce(now: Millis, except: readonly PeerKey[] = []): readonly SurveyOutput[] {
    const skipped = new Set(except);
    for (const key of this.#present) if (!skipped.has(key)) this.#owed.add(key);
    this.#keptUntil = now + keptMs;
    return this.#ask(now);
  }

  advance(now: Millis): readonly SurveyOutput[] {
    if (now >= this.#keptUntil) this.kept.clear();
    return this.#ask(now);
  }

  wakeAt(): Millis {
    if (this.#owed.size > 0 || this.#beatAt < this.#lookedAt + lookMs) return this.#beatAt;
    return this.kept.size > 0 ? this.#keptUntil : never;
  }

  /** Decrypts and keeps the description in an answer. Returns false if the answer is unsolicited or invalid. */
  answered(now: Millis, source: PeerKey, answer: SurveyAnswer): boolean {
    const { crypto } = this.#deps;
    const { nonce, key } = answer;
    const query = this.#queries.get(source);
    if (query?.open === undefined || !bytesEqual(query.open.nonce, nonce)) return false;
    const bytes = crypto.openBox(answer.description, nonce, key, query.open.secret);
    const description = bytes && decodeDescription(bytes);
    if (bytes === undefined || description === undefined) return false;
    const ageMs = Math.max(ageMsLeast, ageMsPerHost * this.#present.size);
    this.#queries.set(source, { at: query.at, open: undefined, againAt: query.at + ageMs });
    this.kept.delete(source);
    this.kept.set(source, { at: now, description, bytes: bytes.length });
    this.#dropOldest();
    return true;
  }

  /** Asks hosts that were never asked first, then those asked longest ago. */
  #ask(now: Millis): readonly SurveyOutput[] {
    const isLooking = now < this.#lookedAt + lookMs;
    if (now < this.#beatAt || (!isLooking && this.#owed.size === 0)) return [];
    this.#beatAt = now + keepaliveMs;
    const askedAt = (key: PeerKey) => this.#queries.get(key)?.at ?? Number.MIN_SAFE_INTEGER;
    const due = [...this.#present].filter((key) =>
      this.#owed.has(key)
        ? askedAt(key) + spacingMs <= now
        : isLooking && (this.#queries.get(key)?.againAt ?? now) <= now,
    );
    const next = due.toSorted((a, b) => askedAt(a) - askedAt(b)).slice(0, asksPerBeat);
    return next.map((to) => {
      const { crypto, random } = this.#deps;
      const nonce = random.bytes(boxNonceBytes);
      const secret = random.bytes(boxKeyBytes);
      this.#owed.delete(to);
      this.#queries.set(to, {
        at: now,
        open: { nonce, secret },
        againAt: now + timeoutMs + (this.#deps.roundTripMs?.() ?? 0),
      });
      this.asked++;
      const key = crypto.x25519PublicKey(secret);
      return { kind: "unicast", to, payload: encodeSurveyMessage({ kind: "query", nonce, key }) };
    });
  }

  #dropOldest(): void {
    let bytes = [...this.kept.values()].reduce((sum, answer) => sum + answer.bytes, 0);
    for (const [key, oldest] of this.kept) {
      if (bytes <= keptBytesMax) return;
      this.kept.delete(key);
      bytes -= oldest.bytes;
    }
  }
}
