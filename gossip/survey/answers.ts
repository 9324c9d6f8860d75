/**
 * Answers other hosts' questions. A host that does not have the current description gets it at once. Others get it when the outline
 * changes, or when their question times out.
 *
 * Flows show which containers communicate, so only admins get them. A confined host gets nothing that can name a container. Answers are
 * sealed, because a host that relays one may have fewer rights. It cannot replace the key of the question, since unicasts are signed.
 *
 * Limits: this host is described once in `freshMs`, and only while a question is open or a user looks here. Each host has one open
 * question; all together ask `questionsPerSecond`.
 */

import type { HostId, PeerKey } from "../../base/host-id.ts";
import { event } from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";
import { bounded, type Description, outlineOf } from "./description.ts";
import { lookMs } from "./questions.ts";
import type { SurveyDeps, SurveyOutput } from "./survey-types.ts";
import { type Answer, boxKeyBytes, encodeDescription, encodeMessage, type Question } from "./wire.ts";

const freshMs: Millis = 250;
/** How long to wait for a description. After that the asker has repeated its question. */
const patienceMs: Millis = 5_000;
const questionsPerSecond = 50;

export class Answers {
  unanswered = 0;
  readonly #self: HostId;
  readonly #deps: SurveyDeps;
  #own: { readonly at: Millis; readonly description: Description } | undefined;
  #outline = "";
  /** Grows with each visible change. */
  #edition = 0;
  /** Which edition each host has. */
  readonly #told = new Map<PeerKey, number>();
  readonly #waiting = new Map<PeerKey, { readonly question: Question; readonly until: Millis }>();
  #lookedAt: Millis = Number.NEGATIVE_INFINITY;
  #mayHaveChanged = false;
  /** A user here wants to know. */
  #isLookedAt = false;
  /** We are not to be described before. */
  #describeAt: Millis = Number.NEGATIVE_INFINITY;
  /** Rate limit: each question advances this time. */
  #paidUntil: Millis = Number.NEGATIVE_INFINITY;

  constructor(self: HostId, deps: SurveyDeps) {
    this.#deps = deps;
    this.#self = self;
  }

  /** A user looks at the mesh here. */
  look(now: Millis): void {
    this.#lookedAt = now;
  }

  peers(present: ReadonlySet<PeerKey>): void {
    for (const map of [this.#told, this.#waiting]) for (const key of map.keys()) if (!present.has(key)) map.delete(key);
  }

  asked(now: Millis, asker: PeerKey, question: Question): readonly SurveyOutput[] {
    if (this.#paidUntil > now + 1_000) {
      this.unanswered++;
      return [];
    }
    this.#paidUntil = Math.max(now, this.#paidUntil) + 1_000 / questionsPerSecond;
    const hasNews = this.#told.get(asker) !== this.#edition;
    this.#waiting.set(asker, { question, until: hasNews ? now : now + question.waitMs });
    return this.advance(now);
  }

  changed(now: Millis): readonly SurveyOutput[] {
    this.#mayHaveChanged = true;
    this.#isLookedAt = now < this.#lookedAt + lookMs;
    return this.advance(now);
  }

  describe(now: Millis, description: Description): readonly SurveyOutput[] {
    this.#own = { at: now, description: bounded(description) };
    this.#describeAt = now + freshMs;
    const outline = outlineOf(description);
    const isNews = outline !== this.#outline;
    if (isNews) this.#edition++;
    this.#outline = outline;
    const seen = isNews && this.#isLookedAt ? [event("debug", "host-changed", { peer: this.#self })] : [];
    return [...seen, ...this.advance(now)];
  }

  advance(now: Millis): readonly SurveyOutput[] {
    const own = this.#own;
    const answers = own !== undefined && now < own.at + freshMs ? this.#answer(now, own.description) : [];
    if (now < this.#describeAt || now < this.#wantedAt()) return answers;
    for (const [asker, { until }] of this.#waiting) if (until < now - patienceMs) this.#waiting.delete(asker);
    this.#describeAt = now + patienceMs;
    this.#mayHaveChanged = false;
    return [...answers, { kind: "describe" }];
  }

  wakeAt(): Millis {
    return Math.max(this.#describeAt, this.#wantedAt());
  }

  /** When we are to be described, if we may. */
  #wantedAt(): Millis {
    if (this.#mayHaveChanged && (this.#isLookedAt || this.#waiting.size > 0)) return Number.NEGATIVE_INFINITY;
    return [...this.#waiting.values()].reduce((first, { until }) => Math.min(first, until), never);
  }

  #answer(now: Millis, own: Description): readonly SurveyOutput[] {
    const due = [...this.#waiting].filter(
      ([asker, { until }]) => until <= now || this.#told.get(asker) !== this.#edition,
    );
    return due.map(([to, { question }]) => {
      this.#waiting.delete(to);
      this.#told.set(to, this.#edition);
      return { kind: "unicast", to, payload: encodeMessage(this.#answerTo(to, question, own)) };
    });
  }

  #answerTo(asker: PeerKey, { nonce, key }: Question, own: Description): Answer {
    const { crypto, random, isAdmin, isConfined } = this.#deps;
    const shown = {
      ...own,
      ...(!isAdmin(asker) && { flows: [] }),
      ...(isConfined(asker) && { traffic: [], cutOff: [], warnings: [] }),
    };
    // A new key for each answer, because the asker chose the nonce and may repeat it.
    const secret = random.bytes(boxKeyBytes);
    const description = crypto.box(encodeDescription(shown), nonce, key, secret);
    return { kind: "answer", nonce, description, key: crypto.x25519PublicKey(secret) };
  }
}
