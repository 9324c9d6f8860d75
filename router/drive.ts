/**
 * Drives the router without I/O (`core.ts`) on a real host: feeds it inputs from sockets, the datapath process, callers
 * and the clock, one at a time, and carries out the outputs in their order. There is one timer, for `wakeAt`, on the
 * monotonic clock.
 *
 * `persist` is written and synced before the outputs behind it are carried out. All writes of one turn of the event
 * loop share a sync, so containers that start together wait for only one. Meanwhile the state machines continue, and
 * their outputs wait in order. Outputs that still wait when the router ends are lost, as after a crash.
 *
 * An exception out of a step is a broken invariant: it goes to `crash`, which ends the process. At most
 * `requestsMax` callers wait at a time.
 */
import { apiError } from "../api/error.ts";
import { WeaveError } from "../base/error.ts";
import type { Machine, PersistOutput } from "../base/machine.ts";
import { type Millis, never } from "../base/time.ts";
import type { IpamReply, ReplyOf } from "../ipam-crdt/ipam-types.ts";
import type { RouterInput, RouterOutput, RouterRequest } from "./core-types.ts";

/** The outputs that the driver does not carry out itself. */
type Output = Exclude<RouterOutput, { readonly kind: "persist" | "reply" }>;
type Listener<Kind> = (output: Extract<Output, { readonly kind: Kind }>) => void;

export const transportKinds = ["dial", "resolve", "write", "trust", "close"] as const;

export interface DriveDeps {
  /** Monotonic milliseconds. */
  now(): Millis;
  /** Durable when it returns. An exception ends the router: nothing may leave that is not durable. */
  persist(writes: PersistOutput["writes"]): void;
  /** How long a step and its outputs blocked the process. */
  took(ms: Millis): void;
  /** A step threw, or a write did not become durable. Does not return to the caller's work. */
  crash(error: unknown): void;
}

type Granted = Extract<IpamReply, { readonly ok: true }>;

/** A host that attaches more containers than this at once waits in its callers. */
const requestsMax = 1_024;
/** An address may need a peer's donation, and a new mesh other hosts. */
const requestTimeoutMs: Millis = 55_000;
/** Node's timers hold 31 bits; waking for nothing once an hour costs nothing. */
const sleepMsMax = 3_600_000;

/** `Status` is `RouterStatus` in the product. */
export class Drive<Status> {
  readonly #core: Machine<RouterInput, RouterOutput, Status>;
  readonly #deps: DriveDeps;
  readonly #waiting = new Map<number, PromiseWithResolvers<Granted>>();
  readonly #listeners = new Map<Output["kind"], readonly ((output: Output) => void)[]>();
  /** The current job, and those that arrived meanwhile. */
  #works: ((now: Millis) => void)[] = [];
  /** The outputs from the first `persist` that is not durable yet. */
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

  /** First step; then the timer runs. */
  start(): void {
    this.feed({ kind: "wake" });
  }

  /** Hands over an input, now or right after the step that is under way. */
  feed(input: RouterInput): void {
    this.#do((now) => this.#step(now, input));
  }

  /**
   * Asks the machines, and waits for their reply at most `timeoutMs`.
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
      throw apiError("API_TOO_MANY_REQUESTS", `${requestsMax} requests wait already; try again later`, {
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
    // Reply even while the data waits for the disk, so that the caller can release its addresses.
    if (this.#held.some((output) => output.kind === "reply" && output.request === request)) return;
    this.#waiting.get(request)?.reject(error);
    if (this.#waiting.delete(request)) this.feed({ kind: "cancel", request });
  }

  status(): Status {
    return this.#core.status();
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
    if (waiting === undefined) return; // the caller gave up, and the machine knows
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
  return apiError("API_ROUTER_ENDING", "the router is ending");
}

function goneError(): Error {
  return apiError("API_TIMEOUT", "the caller went away");
}

function timeoutError(body: RouterRequest, timeoutMs: Millis): Error {
  return apiError(
    "IPAM_TIMEOUT",
    `address management did not answer within ${timeoutMs / 1000} s: this host waits for other hosts; weave status ipam shows which`,
    { request: body.kind },
  );
}
