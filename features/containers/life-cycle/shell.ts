/** Drives the endpoint machine: feeds it requests and time, and passes its effects to the handlers. */
import type { Activity } from "../../../base/barrier.ts";
import { never } from "../../../base/time.ts";
import type { FeatureContext } from "../../feature.ts";
import type { EndpointRow } from "../endpoint-row.ts";
import type { Rows } from "../endpoint-table.ts";
import type { Effects, LifeCycleEffect } from "./effects.ts";
import { type EndpointInput, EndpointMachine, type EndpointStatus, type Settled } from "./machine.ts";
import type { Attach, LifeCycleRequest } from "./requests.ts";

/** A function for each effect. `signal` aborts when the request's caller has gone away. */
export type EffectHandlers = {
  readonly [Name in keyof Effects]: (
    args: Parameters<Effects[Name]>,
    signal: AbortSignal | undefined,
  ) => ReturnType<Effects[Name]> | Promise<ReturnType<Effects[Name]>>;
};

interface Caller {
  readonly signal: AbortSignal | undefined;
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

export class LifeCycle implements Activity {
  readonly name = "the containers' interfaces and settings";
  readonly #deps: Pick<FeatureContext, "clock" | "event">;
  readonly #machine: EndpointMachine;
  readonly #handlers: EffectHandlers;
  readonly #callers = new Map<number, Caller>();
  /** The calls of `pending` that still wait, each with the work that was unfinished at its time. */
  readonly #barriers = new Set<{
    readonly work: ReadonlySet<LifeCycleRequest | number>;
    readonly resolve: () => void;
  }>();
  #lastCaller = 0;
  #timer = { at: never, cancel: () => {} };

  constructor(deps: Pick<FeatureContext, "clock" | "event">, rows: Rows, handlers: EffectHandlers) {
    this.#deps = deps;
    this.#machine = new EndpointMachine(rows);
    this.#handlers = handlers;
  }

  /**
   * Queues a request behind the container's earlier requests, and resolves when it is done.
   * @throws the errors of its effects
   */
  run(request: Attach, signal?: AbortSignal): Promise<EndpointRow>;
  run(request: Exclude<LifeCycleRequest, Attach>): Promise<void>;
  run(request: LifeCycleRequest, signal?: AbortSignal): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const caller = ++this.#lastCaller;
      this.#callers.set(caller, { signal, resolve, reject });
      // Defer the request: the caller may be a watcher of the endpoint table, and the other watchers must see the
      // current change first.
      queueMicrotask(() => this.#feed({ kind: "request", caller, request }));
    });
  }

  status(): EndpointStatus {
    return this.#machine.status();
  }

  get problem(): string | undefined {
    return this.status().problems[0];
  }

  pending(): Promise<void> | undefined {
    const work = this.#unfinished();
    return work.size === 0 ? undefined : new Promise((resolve) => this.#barriers.add({ work, resolve }));
  }

  /** The callers are included, because their requests reach the machine only in a later microtask. */
  #unfinished(): ReadonlySet<LifeCycleRequest | number> {
    return new Set([...this.#machine.unfinished(), ...this.#callers.keys()]);
  }

  #releaseBarriers(): void {
    if (this.#barriers.size === 0) return;
    const unfinished = this.#unfinished();
    for (const barrier of this.#barriers) {
      if (!barrier.work.isDisjointFrom(unfinished)) continue;
      this.#barriers.delete(barrier);
      barrier.resolve();
    }
  }

  #feed(input: EndpointInput): void {
    for (const output of this.#machine.step(this.#deps.clock.now(), input)) {
      if (output.kind === "event") this.#deps.event(output);
      else if (output.kind === "reply") this.#reply(output.caller, output.settled);
      else {
        const { operation, effect, caller = 0 } = output;
        void this.#carryOut(effect, this.#callers.get(caller)?.signal).then((settled) =>
          this.#feed({ kind: "result", operation, settled }),
        );
      }
    }
    this.#setTimer();
    this.#releaseBarriers();
  }

  async #carryOut<Name extends keyof Effects>(
    { name, args }: LifeCycleEffect<Name>,
    signal?: AbortSignal,
  ): Promise<Settled> {
    try {
      return { value: await this.#handlers[name](args, signal) };
    } catch (error) {
      return { error };
    }
  }

  #reply(number: number, settled: Settled): void {
    const caller = this.#callers.get(number);
    this.#callers.delete(number);
    if ("error" in settled) caller?.reject(settled.error);
    else caller?.resolve(settled.value);
  }

  #setTimer(): void {
    const { clock } = this.#deps;
    const at = this.#machine.wakeAt();
    if (at === this.#timer.at) return;
    this.#timer.cancel();
    const wake = () => {
      this.#timer.at = never;
      this.#feed({ kind: "wake" });
    };
    this.#timer = { at, cancel: at === never ? () => {} : clock.after(Math.max(1, Math.ceil(at - clock.now())), wake) };
  }
}
