/**
 * The endpoint machine: it queues the requests of each container, runs them through `steps.ts` one at a time, and
 * repeats the jobs that have not succeeded. Like the protocols' state machines, it does no I/O (base/machine.ts). It
 * reads the endpoint table, which only its own effects change.
 */

import { pushAll } from "../../../base/lists.ts";
import { type EventOutput, event, type Machine, type Wake } from "../../../base/machine.ts";
import { type Millis, never } from "../../../base/time.ts";
import { sandboxOf, sharedContainerId } from "../../../host/containers/attachment.ts";
import type { Rows } from "../endpoint-table.ts";
import { type AddressOwner, portOf } from "../owners.ts";
import { effect, type JobOutcome, type LifeCycleEffect, type Steps } from "./effects.ts";
import type { Job, LifeCycleRequest } from "./requests.ts";
import { attach, changeNames, detach, report, reportEgress, sweep, takeMac } from "./steps.ts";

/** How an effect or a request has ended. */
export type Settled = { readonly value: unknown } | { readonly error: unknown };

export type EndpointInput =
  /** A new request. `caller` is a unique number, which the reply carries. */
  | { readonly kind: "request"; readonly caller: number; readonly request: LifeCycleRequest }
  | { readonly kind: "result"; readonly operation: number; readonly settled: Settled }
  | Wake;

export type EndpointOutput =
  /** An effect to carry out; the operation waits for its result. `caller` is undefined if the operation is a retry. */
  | {
      readonly kind: "effect";
      readonly operation: number;
      readonly caller: number | undefined;
      readonly effect: LifeCycleEffect;
    }
  | { readonly kind: "reply"; readonly caller: number; readonly settled: Settled }
  | EventOutput;

export interface EndpointStatus {
  /** The number of requests that are running or queued. */
  readonly operations: number;
  /** The number of failed jobs that will be repeated. */
  readonly retries: number;
  /** Why jobs keep failing, a sentence each. */
  readonly problems: readonly string[];
}

interface Waiting {
  readonly request: LifeCycleRequest;
  /** The callers that wait for the reply. Only a job can have several, because equal jobs in the queue are merged. */
  readonly callers: number[];
}

interface Running extends Waiting {
  readonly queues: readonly string[];
  readonly steps: Steps<unknown>;
}

interface Retry {
  readonly job: Job;
  readonly failingSince: Millis;
  readonly pauseMs: Millis;
  readonly problem: string | undefined;
  /** Whether the job has failed with a problem that is not reported yet (`quietMs`). */
  readonly isQuiet: boolean;
  /** When the next attempt is due. It is `never` while an attempt is queued or running. */
  dueAt: Millis;
}

const firstPauseMs: Millis = 100;
/**
 * The longest pause between retries, for each kind of job. `refresh` is retried often, because a runtime may recover at
 * any time. A kernel that keeps refusing `configure` probably lacks a feature.
 */
const pauseMsMax: Readonly<Record<Job["kind"], Millis>> = { refresh: 10_000, configure: 300_000 };
/**
 * A job's failure is reported only after it has lasted this long, because jobs also fail harmlessly when their
 * container is exiting.
 */
const quietMs: Millis = 1_000;

export class EndpointMachine implements Machine<EndpointInput, EndpointOutput, EndpointStatus> {
  readonly #rows: Rows;
  /** The requests that have not started yet, in the order of their arrival. */
  #waiting: Waiting[] = [];
  /** The running requests, keyed by operation number. */
  readonly #running = new Map<number, Running>();
  /** The jobs to repeat, keyed by `nameOf(job)`. */
  readonly #retries = new Map<string, Retry>();
  #lastOperation = 0;
  #outputs: EndpointOutput[] = [];

  constructor(rows: Rows) {
    this.#rows = rows;
  }

  step(now: Millis, input: EndpointInput): readonly EndpointOutput[] {
    this.#outputs = [];
    if (input.kind === "request") this.#enqueue(input.request, [input.caller]);
    if (input.kind === "wake") this.#enqueueDueJobs(now);
    const mayStart = input.kind !== "result" || this.#resume(now, input.operation, input.settled) === "ended";
    if (mayStart) this.#startWaiting(now);
    return this.#outputs;
  }

  wakeAt(): Millis {
    return [...this.#retries.values()].reduce((earliest, { dueAt }) => Math.min(earliest, dueAt), never);
  }

  status(): EndpointStatus {
    return {
      operations: this.#running.size + this.#waiting.length,
      retries: this.#retries.size,
      problems: [...new Set([...this.#retries.values()].flatMap(({ problem }) => problem ?? []))],
    };
  }

  /**
   * Returns the requests that are queued or running, and the failed jobs whose problem is not reported yet. A job that
   * only waits for its runtime is left out between its attempts, because that can last indefinitely.
   */
  unfinished(): ReadonlySet<LifeCycleRequest> {
    const quiet = [...this.#retries.values()].filter(({ isQuiet }) => isQuiet).map(({ job }) => job);
    return new Set([...[...this.#waiting, ...this.#running.values()].map(({ request }) => request), ...quiet]);
  }

  #enqueue(request: LifeCycleRequest, callers: number[]): void {
    const name = isJob(request) ? nameOf(request) : undefined;
    const equal = this.#waiting.find((waiting) => isJob(waiting.request) && nameOf(waiting.request) === name);
    if (equal === undefined) this.#waiting.push({ request, callers });
    else pushAll(equal.callers, callers);
  }

  #enqueueDueJobs(now: Millis): void {
    for (const retry of this.#retries.values()) {
      if (retry.dueAt > now) continue;
      retry.dueAt = never;
      this.#enqueue(retry.job, []);
    }
  }

  /** Starts each request that is the first in all of its queues. */
  #startWaiting(now: Millis): void {
    if (this.#waiting.length === 0) return;
    const occupied = new Set([...this.#running.values()].flatMap(({ queues }) => queues));
    const stillWaiting: Waiting[] = [];
    for (const waiting of this.#waiting) {
      const queues = queuesOf(this.#rows, waiting.request);
      if (queues.some((queue) => occupied.has(queue))) stillWaiting.push(waiting);
      else if (this.#start(now, waiting, queues) === "ended") continue;
      for (const queue of queues) occupied.add(queue);
    }
    this.#waiting = stillWaiting;
  }

  #start(now: Millis, waiting: Waiting, queues: readonly string[]): "ended" | "runs" {
    const operation = ++this.#lastOperation;
    this.#running.set(operation, { ...waiting, queues, steps: stepsOf(this.#rows, waiting.request) });
    return this.#resume(now, operation, { value: undefined });
  }

  /** Runs an operation up to its next effect. */
  #resume(now: Millis, operation: number, result: Settled): "ended" | "runs" {
    const { request, callers, steps } = this.#running.get(operation) as Running;
    let settled: Settled;
    try {
      const next = "error" in result ? steps.throw(result.error) : steps.next(result.value);
      if (!next.done) {
        this.#outputs.push({ kind: "effect", operation, caller: callers[0], effect: next.value });
        return "runs";
      }
      settled = { value: next.value };
    } catch (error) {
      settled = { error };
    }
    this.#running.delete(operation);
    if (isJob(request)) this.#planRetry(now, request, outcomeOf(settled));
    for (const caller of callers)
      this.#outputs.push({ kind: "reply", caller, settled: isJob(request) ? { value: undefined } : settled });
    return "ended";
  }

  /**
   * Schedules the next attempt of a failed job. The pause doubles up to one second. Later it is a tenth of the time for
   * which the job has been failing, up to `pauseMsMax`.
   */
  #planRetry(now: Millis, job: Job, outcome: JobOutcome): void {
    const before = this.#retries.get(nameOf(job));
    this.#retries.delete(nameOf(job));
    if (outcome.isDone) return;
    const failingSince = before?.failingSince ?? now;
    const limitMs = Math.min(Math.max(1_000, (now - failingSince) / 10), pauseMsMax[job.kind]);
    const pauseMs = before === undefined ? firstPauseMs : Math.min(2 * before.pauseMs, limitMs);
    const problem = now - failingSince < quietMs ? undefined : outcome.problem;
    const isQuiet = problem !== outcome.problem;
    if (problem !== undefined && problem !== before?.problem)
      this.#outputs.push(event("warn", "container-settings-missing", { reason: problem }));
    this.#retries.set(nameOf(job), { job, failingSince, pauseMs, problem, isQuiet, dueAt: now + pauseMs });
  }
}

function stepsOf(rows: Rows, request: LifeCycleRequest): Steps<unknown> {
  switch (request.kind) {
    case "attach":
      return attach(rows, request);
    case "report":
      return report(rows, request);
    case "reportEgress":
      return reportEgress(rows, request);
    case "takeMac":
      return takeMac(rows, request);
    case "changeNames":
      return changeNames(rows, request);
    case "detach":
      return detach(rows, request);
    case "sweep":
      return sweep(rows, request);
    case "refresh":
      return effect("refresh", request.runtime, request.id);
    case "configure":
      return effect("configure", request.port);
  }
}

/**
 * Returns the names of the queues in which a request waits. A container has a queue under each of its identifiers,
 * because Docker names an interface's container only later, and two ids may share one network namespace. The names are
 * computed again whenever a request might start.
 */
function queuesOf(rows: Rows, request: LifeCycleRequest): readonly string[] {
  const ofId = (id: string | undefined) => (id === undefined ? [] : [sharedContainerId({ containerId: id })]);
  const ofPort = (port: string) => {
    const row = rows.get(port);
    return row === undefined
      ? [port]
      : [port, sharedContainerId(row), sandboxOf(row) ?? port, row.inside?.identity ?? port];
  };
  const ofOwner = (owner: AddressOwner) => [...ofId(owner.container), ...ofPort(portOf(owner))];
  switch (request.kind) {
    case "attach": {
      const { joining, namespace } = request;
      return [...ofOwner({ container: joining.id, interface: joining.interface }), namespace?.identity ?? []].flat();
    }
    case "report": {
      const sandboxes = Object.values(request.ports).flatMap(({ sandbox }) => sandbox?.key ?? []);
      return [...Object.keys(request.ports).flatMap(ofPort), ...ofId(request.container?.id), ...sandboxes];
    }
    case "reportEgress":
    case "configure":
      return ofPort(request.port);
    case "takeMac":
    case "detach":
      return ofOwner(request.owner);
    case "changeNames":
      return request.ports.flatMap(ofPort);
    // A sweep does not wait in the queues that are named after network namespaces. A new container may reuse the
    // identity of a deleted namespace, and its start must not delay the clean-up of all the ended containers.
    case "sweep":
      return request.owners.flatMap((owner) => {
        const ended = rows.get(portOf(owner))?.inside?.identity;
        return ofOwner(owner).filter((queue) => queue !== ended);
      });
    // A refresh does not wait in the container's own queue, because that would deadlock: the runtime answers only after
    // the container has started, and the requests of that start would be queued behind the refresh.
    case "refresh":
      return [nameOf(request)];
  }
}

function isJob(request: LifeCycleRequest): request is Job {
  return request.kind === "refresh" || request.kind === "configure";
}

function nameOf(job: Job): string {
  return `${job.kind} ${job.kind === "refresh" ? job.id : job.port}`;
}

function outcomeOf(settled: Settled): JobOutcome {
  return "error" in settled
    ? { isDone: false, problem: (settled.error as Error).message }
    : (settled.value as JobOutcome);
}
