/** The features' access to the core of a simulated host. It takes the place of `router/drive.ts`. */
import { WeaveError } from "../../../base/error.ts";
import type { RouterInput, RouterOutput } from "../../../router/core/core-types.ts";
import type { RouterCore } from "../../../router/core.ts";
import type { RouterDrive } from "../../../router/drive.ts";
import type { Host } from "../host.ts";

export class SimulatedDrive implements RouterDrive {
  readonly name = "the state on disk";
  readonly problem = undefined;
  readonly #host: Host;
  readonly #core: RouterCore;
  readonly #listeners = new Map<string, ((output: never) => void)[]>();

  constructor(host: Host, core: RouterCore) {
    this.#host = host;
    this.#core = core;
  }

  /** False once the router has ended. The host may run the next one by then. */
  get isAlive(): boolean {
    return this.#host.router === this.#core;
  }

  pending(): Promise<void> | undefined {
    return this.#host.isWaitingForDisk ? new Promise((resolve) => this.#host.afterOutputs(resolve)) : undefined;
  }

  readonly on: RouterDrive["on"] = (kinds, listener) => {
    for (const kind of [kinds].flat()) this.#listeners.getOrInsertComputed(kind as string, () => []).push(listener);
  };

  take(output: RouterOutput): void {
    for (const listener of this.#listeners.get(output.kind) ?? []) listener(output as never);
  }

  feed(input: RouterInput): void {
    if (this.isAlive) this.#host.feed(input);
  }

  status(): ReturnType<RouterDrive["status"]> {
    return this.#core.status();
  }

  readonly request: RouterDrive["request"] = (body, timeoutMs, signal) =>
    new Promise((resolve, reject) => {
      if (!this.isAlive) return;
      const giveUp = this.#host.request(
        body,
        (reply) => (reply.ok ? resolve(reply as never) : reject(new WeaveError(reply.code, reply.message))),
        timeoutMs,
      );
      signal?.addEventListener("abort", giveUp);
    });
}
