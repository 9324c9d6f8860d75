/**
 * Runs the router's core (`core.ts`), which has no I/O of its own, on a real host: feeds it inputs from sockets, the
 * datapath process, callers and the clock, one at a time, and carries out the outputs in their order. There is one
 * timer, for `wakeAt`, on the monotonic clock.
 *
 * `persist` is written and synced before the outputs behind it are carried out. All writes of one turn of the event
 * loop share a sync, so containers that start together wait for only one. Meanwhile the state machines continue, and
 * their outputs wait in order. Outputs that still wait when the router ends are lost, as after a crash.
 *
 * An exception from a step means a broken invariant: it goes to `crash`, which ends the process, because the state
 * machines may be half-updated. So they catch errors in framing and decoding themselves, before they change any state
 * (mesh/connections/connection.ts, base/wire-fields.ts). At most `requestsMax` callers wait at a time.
 */

import { apiError } from "../api/error.ts";
import type { Activity } from "../base/barrier.ts";
import { WeaveError } from "../base/error.ts";
import type { Machine, PersistOutput } from "../base/machine.ts";
import { type Millis, never } from "../base/time.ts";
import type { IpamReply, ReplyOf } from "../ipam-crdt/ipam-types.ts";
import type { RouterInput, RouterOutput, RouterRequest } from "./core/core-types.ts";
import type { RouterStatus } from "./status/router-status.ts";

/** The outputs that the driver does not carry out itself. */
type Output = Exclude<RouterOutput, { readonly kind: "persist" | "reply" }>;
type Listener<Kind> = (output: Extract<Output, { readonly kind: Kind }>) => void;

export const transportKinds = ["dial", "resolve", "write", "trust", "reading", "close"] as const;

/** The interface through which features reach the running core. The simulator implements it too. */
export type RouterDrive = Pick<Drive<RouterStatus>, "on" | "feed" | "request" | "status">;

export interface DriveDeps {
  /** Monotonic milliseconds. */
  now(): Millis;
  /**
   * Writes to the store, and returns when the data is on disk. An exception ends the router, because no output may
   * leave the host before the data behind it is durable. Only writes with `isCache` may be delayed.
   */
  persist(writes: PersistOutput["writes"]): void;
  /** Called after each step with the time for which the step and its outputs blocked the process. */
  took(ms: Millis): void;
  /** Called when a step threw or a write failed. It must end the router: the interrupted work is not resumed. */
  crash(error: unknown): void;
}

type Granted = Extract<IpamReply, { readonly ok: true }>;

/** The limit on pending requests. Further ones get API_TOO_MANY_REQUESTS, and their callers must try again. */
const requestsMax = 1_024;
/**
 * The default timeout of a request. An allocation may wait for a peer to donate addresses, or for a new mesh to form.
 */
const requestTimeoutMs: Millis = 55_000;
/** The longest timer. Node's timers hold only 31 bits, and a needless wake-up once an hour is harmless. */
const sleepMsMax = 3_600_000;

/** Runs a core with real time and I/O. `Status` is the core's status type, which outside tests is `RouterStatus`. */
export class Drive<Status> implements Activity {
  readonly name = "the state on disk";
  /** A failed write ends the router. */
  readonly problem = undefined;
  readonly #core: Machine<RouterInput, RouterOutput, Status>;
  readonly #deps: DriveDeps;
  readonly #waiting = new Map<number, PromiseWithResolvers<Granted>>();
  readonly #listeners = new Map<Output["kind"], readonly ((output: Output) => void)[]>();
  /** The job that is running, followed by the jobs that were queued while it ran. */
  #works: ((now: Millis) => void)[] = [];
  /** The outputs that wait for the disk: the first `persist` that is not durable yet, and all outputs after it. */
  #held: RouterOutput[] = [];
  #ended = false;
  #timer: NodeJS.Timeout | undefined;
  #timerAt: Millis = never;
  #nextRequest = 1;

  constructor(core: Machine<RouterInput, RouterOutput, Status>, deps: DriveDeps) {
    this.#core = core;
    this.#deps = deps;
  }

  /** Calls `listener` for each output of these kinds, after earlier listeners. Outputs without a listener are dropped. */
  on<Kind extends Output["kind"]>(kinds: Kind | readonly Kind[], listener: Listener<Kind>): void {
    for (const kind of typeof kinds === "string" ? [kinds] : kinds)
      this.#listeners.set(kind, [...(this.#listeners.get(kind) ?? []), listener as (output: Output) => void]);
  }

  /** Runs the core's first step, which also starts the timer. */
  start(): void {
    this.feed({ kind: "wake" });
  }

  /** Passes an input to the core: at once, or right after the step that is running. */
  feed(input: RouterInput): void {
    this.#do((now) => this.#step(now, input));
  }

  /**
   * Sends a request to the state machines, and waits at most `timeoutMs` for their reply.
   * @throws the reply's code, IPAM_TIMEOUT, API_TOO_MANY_REQUESTS, API_ROUTER_ENDING
   */
  async request<R extends RouterRequest>(
    body: R,
    timeoutMs: Millis = requestTimeoutMs,
    signal?: AbortSignal,
  ): Promise<ReplyOf<R>> {
    if (this.#ended) throw endingError();
    if (signal?.aborted === true) throw goneError();
    if (this.#waiting.size >= requestsMax)
      throw apiError("API_TOO_MANY_REQUESTS", `${requestsMax} requests are already waiting; try again later`, {
        limit: requestsMax,
      });
    const request = this.#nextRequest++;
    const waiting = Promise.withResolvers<Granted>();
    const timer = setTimeout(() => this.#giveUp(request, timeoutError(body, timeoutMs)), timeoutMs);
    const abandoned = () => this.#giveUp(request, goneError());
    signal?.addEventListener("abort", abandoned);
    this.#waiting.set(request, waiting);
    this.feed({ kind: "request", request, body });
    try {
      return (await waiting.promise) as ReplyOf<R>;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abandoned);
    }
  }

  #giveUp(request: number, error: Error): void {
    // Do not cancel a request whose reply only waits for the disk. The addresses are allocated already, and the caller
    // can release them later only if it gets the reply.
    if (this.#held.some((output) => output.kind === "reply" && output.request === request)) return;
    this.#waiting.get(request)?.reject(error);
    if (this.#waiting.delete(request)) this.feed({ kind: "cancel", request });
  }

  status(): Status {
    return this.#core.status();
  }

  /** Waits for the outputs that are held until the disk has their data. */
  pending(): Promise<void> | undefined {
    // Immediates run in order, so this one follows the one that `#hold` has set.
    return this.#held.length > 0 ? new Promise((resolve) => setImmediate(resolve)) : undefined;
  }

  /** Stops the timer and ignores further inputs. Waiting callers get API_ROUTER_ENDING. */
  end(): void {
    this.#ended = true;
    this.#held = [];
    clearTimeout(this.#timer);
    for (const waiting of this.#waiting.values()) waiting.reject(endingError());
    this.#waiting.clear();
  }

  /** Runs a job at once, or after the current one. */
  #do(work: (now: Millis) => void): void {
    if (this.#ended) return;
    this.#works.push(work);
    if (this.#works.length > 1) return;
    let now = this.#deps.now();
    for (let at = 0; at < this.#works.length && !this.#ended; at++) {
      try {
        this.#works[at]?.(now);
      } catch (error) {
        this.end();
        this.#deps.crash(error);
      }
      const since = now;
      now = this.#deps.now();
      this.#deps.took(now - since);
    }
    this.#works = [];
    this.#setTimer(now);
  }

  #step(now: Millis, input: RouterInput): void {
    for (const output of this.#core.step(now, input)) {
      if (this.#held.length > 0) this.#held.push(output);
      else if (output.kind === "persist") this.#hold(output);
      else this.#carryOut(output);
    }
  }

  #hold(output: PersistOutput): void {
    this.#held.push(output);
    setImmediate(() => this.#do(() => this.#release()));
  }

  /** Writes all waiting `persist` outputs in one transaction, then carries out the outputs behind them. */
  #release(): void {
    const outputs = this.#held;
    this.#held = [];
    this.#deps.persist(outputs.flatMap((output) => (output.kind === "persist" ? output.writes : [])));
    for (const output of outputs) if (output.kind !== "persist") this.#carryOut(output);
  }

  #carryOut(output: Exclude<RouterOutput, PersistOutput>): void {
    if (output.kind === "reply") this.#reply(output.request, output.reply);
    else for (const listener of this.#listeners.get(output.kind) ?? []) listener(output);
  }

  #reply(request: number, reply: IpamReply): void {
    const waiting = this.#waiting.get(request);
    if (waiting === undefined) return; // The caller gave up, and the state machine has already been sent `cancel`.
    this.#waiting.delete(request);
    if (reply.ok) waiting.resolve(reply);
    else waiting.reject(new WeaveError(reply.code, reply.message));
  }

  #setTimer(now: Millis): void {
    if (this.#ended) return;
    const wakeAt = this.#core.wakeAt();
    if (wakeAt === this.#timerAt && this.#timer !== undefined) return;
    clearTimeout(this.#timer);
    this.#timerAt = wakeAt;
    if (wakeAt === never) {
      this.#timer = undefined;
      return;
    }
    // Rounded up, or the timer fires just before the deadline and the machine has nothing to do yet.
    const delay = Math.min(sleepMsMax, Math.max(0, Math.ceil(wakeAt - now)));
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.feed({ kind: "wake" });
    }, delay);
  }
}

function endingError(): Error {
  return apiError("API_ROUTER_ENDING", "the router is shutting down");
}

function goneError(): Error {
  return apiError("API_TIMEOUT", "the client disconnected");
}

function timeoutError(body: RouterRequest, timeoutMs: Millis): Error {
  return apiError(
    "IPAM_TIMEOUT",
    `address allocation timed out after ${timeoutMs / 1000} s because this host is waiting for other hosts; run weave status ipam to see which ones`,
    { request: body.kind },
  );
}
