/**
 * Sends requests to other hosts (gossip/survey) and waits for their answers, with retries, and within the timeout of an
 * API client.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Clock, Millis } from "../base/time.ts";
import { atMost, oneAtATime } from "../host/serialize.ts";

export interface QueryDeps {
  readonly clock: Pick<Clock, "now" | "after">;
  present(): ReadonlySet<PeerKey>;
}

/**
 * Calls `send` until the host answers. Returns undefined if the host is down or silent, or if the round's time is over.
 */
export type Ask<Answer> = (host: PeerKey, send: () => void) => Promise<Answer | undefined>;

const hostsAtOnce = 16;
const triesMax = 3;
/**
 * The time limit of one round of requests. A request that is sent just before the limit is still awaited, and even then
 * the round ends before an API client times out.
 */
const roundMsMax: Millis = 45_000;

export class HostQueries<Answer> {
  readonly #deps: QueryDeps;
  readonly #timeoutMs: Millis;
  readonly #waiting = new Map<PeerKey, (answer: Answer) => void>();
  /** Runs one round of requests at a time, because gossip/survey keeps only one open request for each host. */
  readonly #serialize = oneAtATime();

  /** @param timeoutMs how long to wait for an answer before repeating the request */
  constructor(deps: QueryDeps, timeoutMs: Millis) {
    this.#deps = deps;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Runs `work` for each host, after earlier rounds have ended. The wait for earlier rounds counts towards this round's
   * time limit.
   */
  round<Host, Result>(
    hosts: readonly Host[],
    work: (host: Host, ask: Ask<Answer>) => Promise<Result>,
  ): Promise<readonly Result[]> {
    const endAt = this.#deps.clock.now() + roundMsMax;
    const ask: Ask<Answer> = (host, send) => this.#ask(host, send, endAt);
    const limited = atMost(hostsAtOnce);
    return this.#serialize(() => Promise.all(hosts.map((host) => limited(() => work(host, ask)))));
  }

  received(host: PeerKey, answer: Answer): void {
    this.#waiting.get(host)?.(answer);
  }

  async #ask(host: PeerKey, send: () => void, endAt: Millis): Promise<Answer | undefined> {
    const { clock } = this.#deps;
    for (let tries = 0; tries < triesMax && this.#deps.present().has(host) && clock.now() < endAt; tries++) {
      const { promise, resolve } = Promise.withResolvers<Answer | undefined>();
      const cancel = clock.after(this.#timeoutMs, () => resolve(undefined));
      this.#waiting.set(host, resolve);
      send();
      const answer = await promise;
      cancel();
      this.#waiting.delete(host);
      if (answer !== undefined) return answer;
    }
    return undefined;
  }
}
