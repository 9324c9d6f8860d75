/**
 * Carries the barrier's questions: has a host applied these versions of records? `router/barrier` asks and answers them.
 *
 * Every member gets an answer, because a host that does not recognize its admin is the one that the admin most needs to
 * hear from. Only an admin gets the reasons, which can name containers. They are encrypted like descriptions
 * (`answers.ts`). Any number of questions to one host may be open, so no caller waits for another.
 */
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { printable } from "../../base/printable.ts";
import type { Millis } from "../../base/time.ts";
import { MessageRates } from "./message-rates.ts";
import type { AppliedInput, AppliedOutcome, SurveyDeps, SurveyOutput } from "./survey-types.ts";
import {
  type AppliedAnswer,
  type AppliedQuery,
  boxKeyBytes,
  boxNonceBytes,
  decodeReasons,
  encodeReasons,
  encodeSurveyMessage,
  surveyReasonBytesMax,
  surveyReasonsMax,
} from "./wire.ts";

/** How many questions of one host are answered per second. A waiting caller asks about five times in its first second. */
const perSecondMax = { admin: 200, other: 50 };

interface OpenQuery {
  readonly id: number;
  readonly host: PeerKey;
  readonly nonce: string;
  readonly secret: Uint8Array;
  readonly payload: Uint8Array;
}

export class AppliedMessages {
  readonly #deps: SurveyDeps;
  readonly #byId = new Map<number, OpenQuery>();
  readonly #byNonce = new Map<string, OpenQuery>();
  readonly #rates = new MessageRates();

  constructor(deps: SurveyDeps) {
    this.#deps = deps;
  }

  /** Sends a question. A repeated question keeps its nonce, so a slow host's late answer still counts. */
  ask(input: Extract<AppliedInput, { readonly kind: "ask-applied" }>): readonly SurveyOutput[] {
    const { host, payload } = this.#byId.get(input.id) ?? this.#open(input);
    return [{ kind: "unicast", to: host, payload }];
  }

  close(id: number): void {
    const query = this.#byId.get(id);
    this.#byId.delete(id);
    if (query !== undefined) this.#byNonce.delete(query.nonce);
  }

  /** Handles a question of `host`. Returns undefined if the host is over its rate limit. */
  asked(now: Millis, host: PeerKey, query: AppliedQuery): readonly SurveyOutput[] | undefined {
    const limit = this.#deps.isAdmin(host) ? perSecondMax.admin : perSecondMax.other;
    return this.#rates.admits(now, host, limit) ? [{ kind: "applied-wanted", host, query }] : undefined;
  }

  answer(to: PeerKey, query: AppliedQuery, { state, reasons, cause }: AppliedOutcome): readonly SurveyOutput[] {
    const { crypto, random, isAdmin } = this.#deps;
    const { nonce } = query;
    const secret = reasons.length > 0 && isAdmin(to) ? random.bytes(boxKeyBytes) : undefined;
    const key = secret ? crypto.x25519PublicKey(secret) : new Uint8Array();
    const sealed = secret ? crypto.box(encodeReasons(bounded(reasons)), nonce, query.key, secret) : new Uint8Array();
    const payload = encodeSurveyMessage({ kind: "appliedAnswer", nonce, state, cause, key, reasons: sealed });
    return [{ kind: "unicast", to, payload }];
  }

  /** Handles an answer of `host`. Returns undefined if it is unsolicited or invalid, or if the host sends too many. */
  answered(now: Millis, host: PeerKey, answer: AppliedAnswer): readonly SurveyOutput[] | undefined {
    const query = this.#byNonce.get(toHex(answer.nonce));
    if (query?.host !== host) return undefined;
    const reasons = answer.reasons.length === 0 ? [] : this.#decrypt(now, query, answer);
    const { state, cause } = answer;
    return reasons && [{ kind: "applied-received", id: query.id, outcome: { state, reasons, cause } }];
  }

  #open({
    id,
    host,
    records,
    restriction,
    isComplete,
  }: Extract<AppliedInput, { readonly kind: "ask-applied" }>): OpenQuery {
    const { crypto, random } = this.#deps;
    const nonce = random.bytes(boxNonceBytes);
    const secret = random.bytes(boxKeyBytes);
    const key = crypto.x25519PublicKey(secret);
    const payload = encodeSurveyMessage({ kind: "appliedQuery", nonce, key, records, restriction, isComplete });
    const query = { id, host, nonce: toHex(nonce), secret, payload };
    this.#byId.set(id, query);
    this.#byNonce.set(query.nonce, query);
    return query;
  }

  #decrypt(now: Millis, { host, secret }: OpenQuery, answer: AppliedAnswer): readonly string[] | undefined {
    // A question stays open after an answer, so a host could make this one decrypt answers without end.
    if (answer.key.length !== boxKeyBytes || !this.#rates.admits(now, host, perSecondMax.admin)) return undefined;
    const bytes = this.#deps.crypto.openBox(answer.reasons, answer.nonce, answer.key, secret);
    return bytes && decodeReasons(bytes);
  }
}

/** Fits reasons into the limits of an answer, and marks what is left out. */
function bounded(reasons: readonly string[]): readonly string[] {
  const shown = reasons.length <= surveyReasonsMax ? reasons : reasons.slice(0, surveyReasonsMax - 1);
  const texts = shown.map((reason) => {
    const text = printable(reason, surveyReasonBytesMax - 3);
    return text.length < reason.length ? `${text}...` : text;
  });
  return shown === reasons ? texts : [...texts, `and ${reasons.length - shown.length} more`];
}
