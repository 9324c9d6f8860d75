/** Fetches the settings of other hosts (`gossip/survey/settings-messages.ts`). A host may lie, so its answer is only a claim. */
import * as v from "valibot";
import { HostSettings } from "../../api/mesh-file.ts";
import { jsonIn } from "../../base/fields.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Clock, Millis } from "../../base/time.ts";
import { atMost, oneAtATime } from "../../host/serialize.ts";

interface Deps {
  readonly clock: Pick<Clock, "now" | "after">;
  present(): ReadonlySet<PeerKey>;
  /** `received` gets the answer. */
  ask(host: PeerKey): void;
}

const hostsAtOnce = 16;
const patienceMs: Millis = 3_000;
const triesMax = 3;
/** With `patienceMs` it is less than a client of the API waits. */
const fetchMsMax: Millis = 45_000;

export class OtherSettings {
  readonly #deps: Deps;
  readonly #waiting = new Map<PeerKey, (answer: Uint8Array) => void>();
  /** The survey keeps one open question for each host. */
  readonly #serialize = oneAtATime();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Never fails. `settings` is null for a host that is down, is silent for 9 seconds, or gives an invalid answer. */
  fetch(hosts: readonly PeerKey[]): Promise<readonly { key: PeerKey; settings: HostSettings | null }[]> {
    const endAt = this.#deps.clock.now() + fetchMsMax;
    const limited = atMost(hostsAtOnce);
    const answerOf = async (key: PeerKey) => ({ key, settings: await limited(() => this.#settingsOf(key, endAt)) });
    return this.#serialize(() => Promise.all(hosts.map(answerOf)));
  }

  received(host: PeerKey, answer: Uint8Array): void {
    this.#waiting.get(host)?.(answer);
  }

  async #settingsOf(host: PeerKey, endAt: Millis): Promise<HostSettings | null> {
    const { clock } = this.#deps;
    for (let tries = 0; tries < triesMax && this.#deps.present().has(host) && clock.now() < endAt; tries++) {
      const { promise, resolve } = Promise.withResolvers<Uint8Array | undefined>();
      const cancel = clock.after(patienceMs, () => resolve(undefined));
      this.#waiting.set(host, resolve);
      this.#deps.ask(host);
      const answer = await promise;
      cancel();
      this.#waiting.delete(host);
      if (answer === undefined) continue;
      const { success, output } = v.safeParse(HostSettings, jsonIn(answer), { abortEarly: true });
      return success ? output : null;
    }
    return null;
  }
}
