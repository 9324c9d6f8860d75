/**
 * Carries the facts that only one host knows to a host that explains a connection. `features/decision` decides who may
 * have which facts, and produces and reads the content.
 *
 * An answer is encrypted like a description (`answers.ts`). This host has at most one open question to each other host.
 */
import { bytesEqual } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { MessageRates } from "./message-rates.ts";
import type { SurveyDeps, SurveyOutput } from "./survey-types.ts";
import { boxKeyBytes, boxNonceBytes, encodeSurveyMessage, type FactsAnswer, type FactsQuery } from "./wire.ts";

/** How many questions of one host are answered per second. A question for the first page makes this host read its routes. */
const perSecondMax = { admin: 100, member: 20 };

export class FactsMessages {
  readonly #deps: SurveyDeps;
  readonly #open = new Map<PeerKey, { readonly nonce: Uint8Array; readonly secret: Uint8Array }>();
  readonly #rates = new MessageRates();

  constructor(deps: SurveyDeps) {
    this.#deps = deps;
  }

  peers(present: ReadonlySet<PeerKey>): void {
    for (const key of this.#open.keys()) if (!present.has(key)) this.#open.delete(key);
  }

  ask(to: PeerKey, after: string): readonly SurveyOutput[] {
    const { crypto, random } = this.#deps;
    const nonce = random.bytes(boxNonceBytes);
    const secret = random.bytes(boxKeyBytes);
    this.#open.set(to, { nonce, secret });
    const payload = encodeSurveyMessage({ kind: "factsQuery", nonce, key: crypto.x25519PublicKey(secret), after });
    return [{ kind: "unicast", to, payload }];
  }

  answer(to: PeerKey, { nonce, key }: FactsQuery, plain: Uint8Array): readonly SurveyOutput[] {
    const { crypto, random } = this.#deps;
    const secret = random.bytes(boxKeyBytes);
    const page = crypto.box(plain, nonce, key, secret);
    const payload = encodeSurveyMessage({ kind: "factsAnswer", nonce, key: crypto.x25519PublicKey(secret), page });
    return [{ kind: "unicast", to, payload }];
  }

  /** Handles a question of `host`. Returns undefined if the host is over its rate limit. */
  asked(now: Millis, host: PeerKey, query: FactsQuery): readonly SurveyOutput[] | undefined {
    const limit = this.#deps.isAdmin(host) ? perSecondMax.admin : perSecondMax.member;
    return this.#rates.admits(now, host, limit) ? [{ kind: "facts-wanted", host, query }] : undefined;
  }

  /** Decrypts the page that `host` sent. Returns undefined if the answer is unsolicited or invalid. */
  answered(host: PeerKey, answer: FactsAnswer): readonly SurveyOutput[] | undefined {
    const query = this.#open.get(host);
    if (query === undefined || !bytesEqual(query.nonce, answer.nonce)) return undefined;
    this.#open.delete(host);
    const page = this.#deps.crypto.openBox(answer.page, answer.nonce, answer.key, query.secret);
    return page && [{ kind: "facts-received", host, page }];
  }
}
