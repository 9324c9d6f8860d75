/**
 * Connections of this host's containers. The kernel counts them (`flow-counters.ts`). The router reads its counters once a minute, for
 * each request, and when an address or the policies' rules change, so that one reading does not mix the packets before and after.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { apiError } from "../../api/error.ts";
import type { FlowRecordsView, FlowsView } from "../../api/mesh-map.ts";
import { cached } from "../../base/cached.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { countAttachedPackets } from "../../host/attachment.ts";
import { areBridgedFramesFiltered } from "../../host/bridged-frames.ts";
import type { Task } from "../../host/periodic.ts";
import { coalesced, oneAtATime } from "../../host/serialize.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { FeatureContext } from "../feature.ts";
import type { Judge } from "../policy/judge.ts";
import { unjudged } from "../policy/verdict.ts";
import { countFlows, endCountingFlows, type FlowKey, hookFlows } from "./flow-counters.ts";
import { type Version, versions } from "./flow-rules.ts";
import { FlowTable, type Past } from "./flow-table.ts";
import { flowView, hasEnd, listed, serviceOf } from "./flow-view.ts";
import { Holders, type HoldersDeps } from "./holders.ts";

/** Well within the time for which the kernel remembers a flow. */
const readEveryMs: Millis = 60_000;
const paceMs: Millis = 2_000;
const freshMs: Millis = 1_000;
/** Counting every packet at this rate takes one percent of a processor. */
const allCountedMax = 20_000;
/** On a busy host, packets are counted only for this part of every `paceMs`. */
const sampleMs: Millis = 150;
/** The pause after a reading for a change, and its part for each counter. It limits their cost to a few percent of a processor. */
const pauseMs: Millis = 100;
const pausePerCounterMs: Millis = 0.5;
const shownMax = 1_000;

interface Deps extends HoldersDeps, Pick<FeatureContext, "event"> {
  /** A flow of weave's own, which is not shown. */
  isProbe(flow: FlowKey): boolean;
}

export class HostFlows {
  readonly name = "flows";
  readonly tasks: readonly Task[] = [
    { everyMs: readEveryMs, run: () => this.#readIfCounting() },
    { everyMs: paceMs, run: () => this.#pace() },
  ];
  readonly handlers = {
    "GET /v1/flows": ({ ends }: { readonly ends?: readonly string[] | undefined }) => this.busiest(shownMax, ends),
    "GET /v1/flows/week": ({ hosts = "self" }: { readonly hosts?: "self" | "all" | undefined }) => this.week(hosts),
  };
  readonly #deps: Deps;
  readonly #isCounting: boolean;
  readonly #table = new FlowTable();
  readonly #serialize = oneAtATime();
  readonly #read = cached(
    freshMs,
    () => performance.now(),
    () => this.#serialize(() => this.#take()),
  );
  readonly #holders: Holders;
  readonly #readForChange = coalesced(async () => {
    if (this.#problem === "")
      await this.#serialize(() => this.#take()).catch(() => ignoreError("flows-are-read-again"));
    await sleep(pauseMs + pausePerCounterMs * this.#counters, undefined, { ref: false });
  });
  /** The policies that were in force since the last reading, oldest first. */
  #judges: readonly { readonly since: Millis; readonly judge: Judge }[] = [{ since: 0, judge: () => unjudged }];
  readonly #past: Past = {
    holder: (address, time) => this.#holders.at(address, time),
    decision: (flow, time) => {
      const then = this.#judges.findLast(({ since }, at) => since <= time || at === 0);
      return then?.judge(flow.client, flow.server, serviceOf(flow)) ?? unjudged;
    },
  };
  /** The number of counters in the last reading. */
  #counters = 0;
  /** As in `flowRules`. */
  #switched: readonly Version[] = versions;
  #isSampling = false;
  /** When the last sample ended. */
  #sampledAt: Millis = 0;
  #passed: { readonly at: Millis; readonly packets: number } | undefined;
  /** When the counting began, or resumed after a failure. */
  #beganAt: Millis = 0;
  /** Why nothing is counted. */
  #problem = "the router is launched with --flows off";

  constructor(deps: Deps, isCounting: boolean) {
    this.#deps = deps;
    this.#isCounting = isCounting;
    this.#holders = new Holders(deps, () => void this.#readForChange());
  }

  /** New rules of policies are in force. */
  enforced(judge: Judge): void {
    this.#judges = [...(this.#problem === "" ? this.#judges : []), { since: performance.now(), judge }];
    void this.#readForChange();
  }

  /** The label `weave.egress` refused a container's DNS query for this name. */
  refusedName(_row: EndpointRow, _name: string): void {}

  /** The distinct connections that this host, or `all` hosts, have recorded. */
  async week(_hosts: "self" | "all"): Promise<FlowRecordsView> {
    const { mac: id, host, self } = this.#deps;
    const empty = { id, name: host(self)?.name ?? id, watchedMs: 0, incomplete: [], flows: [] };
    if (this.#problem !== "") return { hosts: [{ ...empty, state: "off" }] };
    const { flows, countedMs } = await this.busiest(Number.POSITIVE_INFINITY);
    return { hosts: [{ ...empty, state: "answered", watchedMs: Math.min(countedMs, 3_600_000), flows }] };
  }

  async begin(): Promise<void> {
    await (this.#isCounting ? this.#begin() : endCountingFlows());
  }

  async #readIfCounting(): Promise<void> {
    if (this.#isCounting) await this.#read();
  }

  /** On a busy host, counts the packets of a short time as a sample of all (RFC 5475, 5.1). */
  async #pace(): Promise<void> {
    if (this.#problem !== "") return;
    const passed = { at: performance.now(), packets: countAttachedPackets() };
    const before = this.#passed;
    this.#passed = passed;
    if (before === undefined) return;
    const perSecond = (1_000 * (passed.packets - before.packets)) / (passed.at - before.at);
    // Hysteresis, so that the mode does not change at each check.
    const isBusy = perSecond > (this.#isSampling ? allCountedMax / 2 : allCountedMax);
    if (!(await this.#hasFilteringChanged()) && !isBusy && !this.#isSampling) return;
    await this.#serialize(() => (isBusy ? this.#sample() : this.#countAll()).catch(() => this.#begin()));
  }

  async #hasFilteringChanged(): Promise<boolean> {
    const before = this.#switched.join();
    const areFiltered = await Promise.all(versions.map(areBridgedFramesFiltered));
    this.#switched = versions.filter((_, at) => !areFiltered[at]);
    return this.#switched.join() !== before;
  }

  /** The flows of the last hour, or the `limit` busiest. `ends`: as in `hasEnd`. @throws FLOWS_NOT_COUNTED */
  async busiest(limit: number, ends: readonly string[] = []): Promise<FlowsView> {
    await this.#readIfCounting();
    if (this.#problem !== "") throw apiError("FLOWS_NOT_COUNTED", `this host counts no flows: ${this.#problem}`);
    const now = performance.now();
    const flows = this.#table.list(now).filter((flow) => !this.#deps.isProbe(flow) && hasEnd(flow, ends));
    const shown = listed(flows, limit).map((flow) => flowView(flow, now, this.#holders));
    const omitted = flows.length - shown.length;
    return { flows: shown, omitted, missed: this.#table.missed, countedMs: Math.round(now - this.#beganAt) };
  }

  async #begin(): Promise<void> {
    try {
      await endCountingFlows();
      await this.#hasFilteringChanged();
      await this.#countAll();
      if (this.#problem !== "") this.#beganAt = performance.now();
      this.#problem = "";
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#problem) this.#deps.event(event("warn", "flows-not-counted", { reason: message }));
      this.#problem = message;
      // The kernel may lack an option permanently, so the reconciler must not retry.
      await endCountingFlows();
    }
  }

  async #countAll(): Promise<void> {
    await hookFlows(this.#switched);
    this.#isSampling = false;
  }

  async #sample(): Promise<void> {
    if (this.#isSampling) await hookFlows(this.#switched);
    else await this.#take();
    const beganAt = performance.now();
    await sleep(sampleMs);
    await hookFlows(undefined);
    const endedAt = performance.now();
    const sinceMs = endedAt - (this.#isSampling ? this.#sampledAt : beganAt);
    this.#isSampling = true;
    this.#sampledAt = endedAt;
    await this.#take(sinceMs / (endedAt - beganAt));
  }

  /** Takes the counts since the last call. Each packet represents `weight` packets. */
  async #take(weight = 1): Promise<void> {
    const outdated = this.#judges.length - 1;
    const counted = await countFlows();
    if (counted === undefined) return this.#begin();
    this.#table.take(performance.now(), counted, weight, this.#past);
    this.#judges = this.#judges.slice(outdated);
    this.#counters = counted.flows.length;
  }
}
