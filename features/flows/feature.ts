/** Connections of this host's containers. The kernel counts them (`features/flows/flow-counters.ts`). The router reads its counters once a minute, and for each request. */
import { setTimeout as sleep } from "node:timers/promises";
import { apiError } from "../../api/error.ts";
import type { FlowsView } from "../../api/mesh-map.ts";
import { cached } from "../../base/cached.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { countAttachedPackets } from "../../host/attachment.ts";
import type { Task } from "../../host/periodic.ts";
import { oneAtATime } from "../../host/turns.ts";
import type { RingPart } from "../../ipam-crdt/ipam-types.ts";
import type { FeatureContext } from "../feature.ts";
import { type Exchanged, exchangedIn } from "./exchanged.ts";
import { beginCountingFlows, countFlows, endCountingFlows, type FlowKey, hookFlows } from "./flow-counters.ts";
import { FlowTable } from "./flow-table.ts";
import { type FlowFacts, flowsView } from "./flow-view.ts";

/** Well within the time for which the kernel remembers a flow. */
const readEveryMs: Millis = 60_000;
const paceMs: Millis = 2_000;
const freshMs: Millis = 1_000;
/** Counting every packet at this rate takes one percent of a processor. */
const allCountedMax = 20_000;
/** On a busy host, packets are counted only for this part of every `paceMs`. */
const sampleMs: Millis = 150;

interface Deps extends Pick<FeatureContext, "event"> {
  /** The names of addresses, and the verdicts of policies. */
  known(): Pick<FlowFacts, "endOf" | "judge">;
  /** A flow of weave's own, which is not shown. */
  isProbe(flow: FlowKey): boolean;
}

export class HostFlows {
  readonly name = "flows";
  readonly tasks: readonly Task[] = [
    { everyMs: readEveryMs, run: () => this.#readIfCounting() },
    { everyMs: paceMs, run: () => this.#pace() },
  ];
  readonly handlers = { "GET /v1/flows": () => this.busiest() };
  readonly #deps: Deps;
  readonly #isCounting: boolean;
  readonly #table = new FlowTable();
  readonly #inTurn = oneAtATime();
  readonly #read = cached(
    freshMs,
    () => performance.now(),
    () => this.#inTurn(() => this.#take()),
  );
  #isSampling = false;
  /** When the last sample ended. */
  #sampledAt: Millis = 0;
  #passed: { readonly at: Millis; readonly packets: number } | undefined;
  /** Why nothing is counted. */
  #trouble = "the router is launched with --flows off";

  constructor(deps: Deps, isCounting: boolean) {
    this.#deps = deps;
    this.#isCounting = isCounting;
  }

  async begin(): Promise<void> {
    await (this.#isCounting ? this.#begin() : endCountingFlows());
  }

  async #readIfCounting(): Promise<void> {
    if (this.#isCounting) await this.#read();
  }

  /** On a busy host, counts the packets of a short time as a sample of all (RFC 5475, 5.1). */
  async #pace(): Promise<void> {
    if (this.#trouble !== "") return;
    const passed = { at: performance.now(), packets: countAttachedPackets() };
    const before = this.#passed;
    this.#passed = passed;
    if (before === undefined) return;
    const perSecond = (1_000 * (passed.packets - before.packets)) / (passed.at - before.at);
    // Hysteresis, so that the mode does not change at each check.
    const isBusy = perSecond > (this.#isSampling ? allCountedMax / 2 : allCountedMax);
    if (!isBusy && !this.#isSampling) return;
    await this.#inTurn(() => (isBusy ? this.#sample() : this.#countAll()).catch(() => this.#begin()));
  }

  /** The flows of the last hour, or the `limit` busiest. @throws FLOWS_NOT_COUNTED */
  async busiest(limit?: number): Promise<FlowsView> {
    const known = this.#deps.known();
    await this.#readIfCounting();
    if (this.#trouble !== "") throw apiError("FLOWS_NOT_COUNTED", `this host counts no flows: ${this.#trouble}`);
    const now = performance.now();
    const flows = this.#table.list(now).filter((flow) => !this.#deps.isProbe(flow));
    return flowsView(flows.slice(0, limit), { ...known, now, missed: this.#table.missed });
  }

  /** Within the last hour; undefined where nothing is counted. */
  async exchanged(parts: readonly RingPart[]): Promise<Exchanged | undefined> {
    await this.#readIfCounting();
    return this.#trouble === "" ? exchangedIn(this.#table.list(performance.now()), parts) : undefined;
  }

  async #begin(): Promise<void> {
    try {
      await beginCountingFlows();
      this.#isSampling = false;
      this.#trouble = "";
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#trouble) this.#deps.event(event("warn", "flows-not-counted", { reason: message }));
      this.#trouble = message;
      // The kernel may lack an option permanently, so the reconciler must not retry.
      await endCountingFlows();
    }
  }

  async #countAll(): Promise<void> {
    await hookFlows(true);
    this.#isSampling = false;
  }

  async #sample(): Promise<void> {
    if (this.#isSampling) await hookFlows(true);
    else await this.#take();
    const beganAt = performance.now();
    await sleep(sampleMs);
    await hookFlows(false);
    const endedAt = performance.now();
    const sinceMs = endedAt - (this.#isSampling ? this.#sampledAt : beganAt);
    this.#isSampling = true;
    this.#sampledAt = endedAt;
    await this.#take(sinceMs / (endedAt - beganAt));
  }

  /** Takes the counts since the last call. Each packet represents `weight` packets. */
  async #take(weight = 1): Promise<void> {
    const counted = await countFlows();
    if (counted === undefined) return this.#begin();
    this.#table.take(performance.now(), counted, weight);
  }
}
