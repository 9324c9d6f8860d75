/**
 * Carries the pages of hosts' flow records, and the announcements of test connections (probes). `features/flows`
 * produces and reads their content.
 *
 * Only an admin gets pages, which are encrypted like descriptions (`answers.ts`). This host has at most one open
 * question to each other host, and rate-limits the messages of each host.
 */
import { bytesEqual } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { MessageRates } from "./message-rates.ts";
import type { SurveyDeps, SurveyOutput } from "./survey-types.ts";
import {
  boxKeyBytes,
  boxNonceBytes,
  encodeSurveyMessage,
  type FlowMessage,
  type PageAnswer,
  type PageQuery,
} from "./wire.ts";

/** How many messages one host may send per second. An admin needs about 70 to read all pages of a flow record. */
const perSecondMax = { admin: 100, other: 20 };

export class FlowMessages {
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
    return unicast(to, { kind: "pageQuery", nonce, key: crypto.x25519PublicKey(secret), after });
  }

  answer(to: PeerKey, { nonce, key }: PageQuery, page: Uint8Array): readonly SurveyOutput[] {
    const { crypto, random } = this.#deps;
    const secret = random.bytes(boxKeyBytes);
    const sealed = crypto.box(page, nonce, key, secret);
    return unicast(to, { kind: "pageAnswer", nonce, key: crypto.x25519PublicKey(secret), page: sealed });
  }

  /** Handles a message of `host`. Returns undefined if it is unsolicited, invalid, or over the host's rate limit. */
  receive(now: Millis, host: PeerKey, message: FlowMessage): readonly SurveyOutput[] | undefined {
    if (message.kind === "pageAnswer") return this.#answered(host, message);
    if (!this.#admits(now, host)) return undefined;
    if (message.kind === "probe") return [{ kind: "probe-announced", host, probe: message }];
    if (this.#deps.isAdmin(host)) return [{ kind: "flow-page-wanted", host, query: message }];
    return unicast(host, { kind: "pageAnswer", nonce: message.nonce, key: message.key, page: new Uint8Array() });
  }

  #answered(host: PeerKey, { nonce, key, page: sealed }: PageAnswer): readonly SurveyOutput[] | undefined {
    const query = this.#open.get(host);
    if (query === undefined || !bytesEqual(query.nonce, nonce)) return undefined;
    this.#open.delete(host);
    if (sealed.length === 0) return [{ kind: "flow-page-received", host, page: undefined }];
    const page = this.#deps.crypto.openBox(sealed, nonce, key, query.secret);
    return page && [{ kind: "flow-page-received", host, page }];
  }

  #admits(now: Millis, host: PeerKey): boolean {
    return this.#rates.admits(now, host, this.#deps.isAdmin(host) ? perSecondMax.admin : perSecondMax.other);
  }
}

export function unicast(to: PeerKey, message: FlowMessage): readonly SurveyOutput[] {
  return [{ kind: "unicast", to, payload: encodeSurveyMessage(message) }];
}
