/**
 * Carries the shared labels of containers to a host that lists them. `features/discovery` decides who may have them,
 * and produces and reads the content.
 *
 * An answer is encrypted like a description (`answers.ts`), so a relay cannot read it. This host has at most one open
 * question to each other host.
 */
import { bytesEqual } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { MessageRates } from "./message-rates.ts";
import type { SurveyDeps, SurveyOutput } from "./survey-types.ts";
import { boxKeyBytes, boxNonceBytes, encodeSurveyMessage, type LabelsAnswer, type LabelsQuery } from "./wire.ts";

/** How many questions of one host are answered per second. */
export const labelQueriesPerSecondMax = 10;

export class LabelMessages {
  readonly #deps: SurveyDeps;
  readonly #open = new Map<PeerKey, { readonly nonce: Uint8Array; readonly secret: Uint8Array }>();
  readonly #rates = new MessageRates();

  constructor(deps: SurveyDeps) {
    this.#deps = deps;
  }

  peers(present: ReadonlySet<PeerKey>): void {
    for (const key of this.#open.keys()) if (!present.has(key)) this.#open.delete(key);
  }

  /** Sends a question. It keeps the nonce of an unanswered one, so a slow host's late answer still counts. */
  ask(to: PeerKey, ids: readonly string[]): readonly SurveyOutput[] {
    const { crypto, random } = this.#deps;
    const open = this.#open.get(to) ?? { nonce: random.bytes(boxNonceBytes), secret: random.bytes(boxKeyBytes) };
    this.#open.set(to, open);
    const key = crypto.x25519PublicKey(open.secret);
    return [
      { kind: "unicast", to, payload: encodeSurveyMessage({ kind: "labelsQuery", nonce: open.nonce, key, ids }) },
    ];
  }

  answer(to: PeerKey, { nonce, key }: LabelsQuery, plain: Uint8Array): readonly SurveyOutput[] {
    const { crypto, random } = this.#deps;
    const secret = random.bytes(boxKeyBytes);
    const page = crypto.box(plain, nonce, key, secret);
    const payload = encodeSurveyMessage({ kind: "labelsAnswer", nonce, key: crypto.x25519PublicKey(secret), page });
    return [{ kind: "unicast", to, payload }];
  }

  /** Handles a question of `host`. Returns undefined if the host is over its rate limit. */
  asked(now: Millis, host: PeerKey, query: LabelsQuery): readonly SurveyOutput[] | undefined {
    if (!this.#rates.admits(now, host, labelQueriesPerSecondMax)) return undefined;
    return [{ kind: "labels-wanted", host, query }];
  }

  /** Decrypts the page that `host` sent. Returns undefined if the answer is unsolicited or invalid. */
  answered(host: PeerKey, answer: LabelsAnswer): readonly SurveyOutput[] | undefined {
    const query = this.#open.get(host);
    if (query === undefined || !bytesEqual(query.nonce, answer.nonce)) return undefined;
    this.#open.delete(host);
    const page = this.#deps.crypto.openBox(answer.page, answer.nonce, answer.key, query.secret);
    return page && [{ kind: "labels-received", host, page }];
  }
}
