/**
 * Fetches the settings of other hosts (`gossip/survey/settings-messages.ts`). A host may lie, so its response must not
 * be trusted.
 */
import * as v from "valibot";
import { HostSettings } from "../../api/mesh-file.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { jsonIn } from "../../base/json/values.ts";
import type { Millis } from "../../base/time.ts";
import { HostQueries, type QueryDeps } from "../host-queries.ts";

interface Deps extends QueryDeps {
  /** Sends a request for the host's settings. The response arrives at `OtherSettings.received`. */
  ask(host: PeerKey): void;
}

const timeoutMs: Millis = 3_000;

export class OtherSettings {
  readonly #deps: Deps;
  readonly #queries: HostQueries<Uint8Array>;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#queries = new HostQueries(deps, timeoutMs);
  }

  /**
   * Fetches the settings of each host, and never rejects. `settings` is null for a host that is down, is silent for 9
   * seconds, or sends an invalid response.
   */
  fetch(hosts: readonly PeerKey[]): Promise<readonly { key: PeerKey; settings: HostSettings | null }[]> {
    return this.#queries.round(hosts, async (key, ask) => {
      const answer = await ask(key, () => this.#deps.ask(key));
      const parsed = answer && v.safeParse(HostSettings, jsonIn(answer), { abortEarly: true });
      return { key, settings: parsed?.success ? parsed.output : null };
    });
  }

  received(host: PeerKey, answer: Uint8Array): void {
    this.#queries.received(host, answer);
  }
}
