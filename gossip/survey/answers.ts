/**
 * Answers other hosts' questions in the survey (survey.ts) with a fresh description of this host.
 *
 * Flows show which containers communicate, so only admins get them. A confined host gets nothing that can name a
 * container. Answers are encrypted, because a host that relays an answer may have fewer rights than the requester. The
 * relay cannot replace the public key in the question, since unicasts are signed.
 *
 * Limits: the description is built at most once in `freshMs`, and only while a question is open. Each host has one open
 * question and gets each description once, so a flood of questions from one host delays no other host.
 */

import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import { bounded, type HostDescription } from "./description.ts";
import type { SurveyDeps, SurveyOutput } from "./survey-types.ts";
import { boxKeyBytes, encodeDescription, encodeSurveyMessage, type SurveyAnswer, type SurveyQuery } from "./wire.ts";

const freshMs: Millis = 250;
/** How long to wait for the router to describe this host. By then the requester has repeated its question. */
const timeoutMs: Millis = 5_000;

interface Own {
  readonly at: Millis;
  readonly description: HostDescription;
  readonly sentTo: Set<PeerKey>;
}

export class Answers {
  readonly #deps: SurveyDeps;
  #own: Own | undefined;
  readonly #waiting = new Map<PeerKey, { readonly query: SurveyQuery; readonly at: Millis }>();
  /** The earliest time to request another description. */
  #describeAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(deps: SurveyDeps) {
    this.#deps = deps;
  }

  peers(present: ReadonlySet<PeerKey>): void {
    for (const key of this.#waiting.keys()) if (!present.has(key)) this.#waiting.delete(key);
  }

  asked(now: Millis, requester: PeerKey, query: SurveyQuery): readonly SurveyOutput[] {
    this.#waiting.set(requester, { query, at: now });
    return this.advance(now);
  }

  describe(now: Millis, description: HostDescription): readonly SurveyOutput[] {
    this.#own = { at: now, description: bounded(description), sentTo: new Set() };
    this.#describeAt = now + freshMs;
    return this.advance(now);
  }

  advance(now: Millis): readonly SurveyOutput[] {
    const own = this.#own;
    if (own !== undefined && now < own.at + freshMs) return this.#answer(own);
    if (now < this.wakeAt()) return [];
    for (const [requester, { at }] of this.#waiting) if (at < now - timeoutMs) this.#waiting.delete(requester);
    this.#describeAt = now + timeoutMs;
    return [{ kind: "describe" }];
  }

  wakeAt(): Millis {
    return this.#waiting.size > 0 ? this.#describeAt : never;
  }

  #answer({ description, sentTo }: Own): readonly SurveyOutput[] {
    const due = [...this.#waiting].filter(([requester]) => !sentTo.has(requester));
    return due.map(([to, { query }]) => {
      this.#waiting.delete(to);
      sentTo.add(to);
      return { kind: "unicast", to, payload: encodeSurveyMessage(this.#answerTo(to, query, description)) };
    });
  }

  #answerTo(requester: PeerKey, { nonce, key }: SurveyQuery, own: HostDescription): SurveyAnswer {
    const { crypto, random, isAdmin, isConfined } = this.#deps;
    const shown = {
      ...own,
      ...(!isAdmin(requester) && { flows: [] }),
      ...(isConfined(requester) && { traffic: [], published: [], cutOff: [], warnings: [], warningCounts: [] }),
    };
    // Use a new key for each answer. The requester chose the nonce and may repeat it, and encryption is unsafe if a key
    // is used twice with the same nonce.
    const secret = random.bytes(boxKeyBytes);
    const description = crypto.box(encodeDescription(shown), nonce, key, secret);
    return { kind: "answer", nonce, description, key: crypto.x25519PublicKey(secret) };
  }
}
