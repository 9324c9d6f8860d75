/**
 * Carries a host's own settings to an admin, for `weave export`. `features/mesh-file` produces and reads the content.
 *
 * Only an admin gets an answer, which is encrypted like a description (`answers.ts`). This host has at most one open
 * question to each other host.
 */
import { bytesEqual } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { MessageRates } from "./message-rates.ts";
import type { SurveyDeps, SurveyOutput } from "./survey-types.ts";
import { boxKeyBytes, boxNonceBytes, encodeSurveyMessage, type SettingsAnswer, type SettingsQuery } from "./wire.ts";

/** How many questions of one admin are answered per second. A command asks once or twice. */
const perSecondMax = 50;

export class SettingsMessages {
  readonly #deps: SurveyDeps;
  readonly #open = new Map<PeerKey, { readonly nonce: Uint8Array; readonly secret: Uint8Array }>();
  readonly #rates = new MessageRates();

  constructor(deps: SurveyDeps) {
    this.#deps = deps;
  }

  peers(present: ReadonlySet<PeerKey>): void {
    for (const key of this.#open.keys()) if (!present.has(key)) this.#open.delete(key);
  }

  ask(to: PeerKey): readonly SurveyOutput[] {
    const { crypto, random } = this.#deps;
    const nonce = random.bytes(boxNonceBytes);
    const secret = random.bytes(boxKeyBytes);
    this.#open.set(to, { nonce, secret });
    const payload = encodeSurveyMessage({ kind: "settingsQuery", nonce, key: crypto.x25519PublicKey(secret) });
    return [{ kind: "unicast", to, payload }];
  }

  answer(to: PeerKey, { nonce, key }: SettingsQuery, settings: Uint8Array): readonly SurveyOutput[] {
    const { crypto, random } = this.#deps;
    const secret = random.bytes(boxKeyBytes);
    const page = crypto.box(settings, nonce, key, secret);
    const payload = encodeSurveyMessage({ kind: "settingsAnswer", nonce, key: crypto.x25519PublicKey(secret), page });
    return [{ kind: "unicast", to, payload }];
  }

  /** Handles a request for this host's settings. Returns undefined if `host` is not an admin, or is over its limit. */
  asked(now: Millis, host: PeerKey, query: SettingsQuery): readonly SurveyOutput[] | undefined {
    if (!this.#deps.isAdmin(host)) return undefined;
    return this.#rates.admits(now, host, perSecondMax) ? [{ kind: "settings-wanted", host, query }] : undefined;
  }

  /** Decrypts the settings that `host` sent. Returns undefined if the answer is unsolicited or invalid. */
  answered(host: PeerKey, { nonce, key, page }: SettingsAnswer): readonly SurveyOutput[] | undefined {
    const query = this.#open.get(host);
    if (query === undefined || !bytesEqual(query.nonce, nonce)) return undefined;
    this.#open.delete(host);
    const settings = this.#deps.crypto.openBox(page, nonce, key, query.secret);
    return settings && [{ kind: "settings-received", host, settings }];
  }
}
