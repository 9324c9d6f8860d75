/** Keeps the kernel counting, and reads its counters. On a busy host it counts only a sample of the packets (decision 0023). */
import { setTimeout as sleep } from "node:timers/promises";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { countAttachedPackets } from "../../host/attachment.ts";
import { areBridgedFramesFiltered } from "../../host/bridged-frames.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { FeatureContext } from "../feature.ts";
import { countFlows, endCountingFlows, type FlowCounts, hookFlows, isSpare } from "./flow-counters.ts";
import type { Counting } from "./flow-rules.ts";
import { timeoutMs, versions } from "./flow-sets.ts";

export interface Reading {
  readonly counts: FlowCounts;
  /** When the reading began. */
  readonly beganAt: Millis;
  /** Each packet that was counted since the last reading represents this many. */
  readonly weight: number;
  /** The time since the last reading for which the counts are whole. */
  readonly watchedMs: Millis;
  /** The kernel did not look at all switched datagrams in that time. */
  readonly hasSkippedDatagrams: boolean;
}

interface Deps extends Pick<FeatureContext, "event"> {
  /** The mesh's IPv4 range, as a prefix. */
  range(): string;
  take(reading: Reading): void;
}

/** Counting every packet at this rate takes one percent of a processor. */
const allCountedMax = 20_000;
/** On a busy host, all packets are counted only for this long after each call of `pace`. */
const sampleMs: Millis = 150;
const IPPROTO_TCP = 6;

export class FlowReader {
  /** Why nothing is counted. Empty: the kernel counts. */
  problem = "the router is launched with --flows off";
  /** When the counting began, or resumed after a failure. */
  beganAt: Millis = 0;
  /** The number of counters in the last reading. */
  counters = 0;
  readonly #deps: Deps;
  readonly #serialize = oneAtATime();
  #host: Omit<Counting, "packets"> = { switched: versions, range: "" };
  /** The packets that the kernel counts outside the samples. */
  #packets: Counting["packets"] = "all";
  #readAt: Millis = 0;
  /** When the last sample ended. */
  #sampledAt: Millis = 0;
  #passed: { readonly at: Millis; readonly packets: number } | undefined;
  /** The sum of the main counters of switched datagrams, at the last reading. */
  #datagrams = 0;
  #hasManyDatagrams = false;
  #hasSkippedDatagrams = false;
  #hasEnded = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Begins with empty counters. A failure becomes the `problem`. */
  async begin(): Promise<void> {
    if (this.#hasEnded) return;
    try {
      await endCountingFlows();
      await this.#hasHostChanged();
      await this.#count("all");
      this.#readAt = performance.now();
      if (this.problem !== "") this.beganAt = this.#readAt;
      this.problem = "";
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.problem) this.#deps.event(event("warn", "flows-not-counted", { reason: message }));
      this.problem = message;
      // The kernel may lack an option permanently, so the reconciler must not retry.
      await endCountingFlows();
    }
  }

  /** Passes a reading to `take`. @throws HOST_NFTABLES_REFUSED */
  read(): Promise<void> {
    return this.#serialize(() => this.#take());
  }

  /** As `read`, but no later call changes the kernel's rules. */
  readLast(): Promise<void> {
    this.#hasEnded = true;
    return this.read();
  }

  /** Call it every few seconds. On a busy host, it counts the packets of a short time as a sample of all (RFC 5475, 5.1). */
  async pace(): Promise<void> {
    if (this.problem !== "") return;
    const passed = { at: performance.now(), packets: countAttachedPackets() };
    const before = this.#passed;
    this.#passed = passed;
    if (before === undefined) return;
    const perSecond = (1_000 * (passed.packets - before.packets)) / (passed.at - before.at);
    const isSampling = this.#packets !== "all";
    // Hysteresis, so that the mode does not change at each check.
    const isBusy = perSecond > (isSampling ? allCountedMax / 2 : allCountedMax);
    if (!(await this.#hasHostChanged()) && !isBusy && !isSampling) return;
    await this.#serialize(async () => {
      if (!this.#hasEnded) await (isBusy ? this.#sample() : this.#count("all")).catch(() => this.begin());
    });
  }

  async #hasHostChanged(): Promise<boolean> {
    const before = this.#host;
    const areFiltered = await Promise.all(versions.map(areBridgedFramesFiltered));
    this.#host = { switched: versions.filter((_, at) => !areFiltered[at]), range: this.#deps.range() };
    return this.#host.switched.join() !== before.switched.join() || this.#host.range !== before.range;
  }

  async #count(packets: Counting["packets"]): Promise<void> {
    await hookFlows({ ...this.#host, packets });
    this.#packets = packets;
    this.#hasSkippedDatagrams ||= packets === "tracked openings";
  }

  async #sample(): Promise<void> {
    const wasSampling = this.#packets !== "all";
    await (wasSampling ? this.#count("all") : this.#take());
    const beganAt = performance.now();
    await sleep(sampleMs);
    await this.#count(this.#hasManyDatagrams ? "tracked openings" : "openings");
    const endedAt = performance.now();
    const sinceMs = endedAt - (wasSampling ? this.#sampledAt : beganAt);
    this.#sampledAt = endedAt;
    const before = this.#datagrams;
    await this.#take(sinceMs / (endedAt - beganAt));
    this.#hasManyDatagrams = (1_000 * (this.#datagrams - before)) / (endedAt - beganAt) > allCountedMax;
  }

  async #take(weight = 1): Promise<void> {
    const beganAt = performance.now();
    const counts = await countFlows();
    if (counts === undefined) return this.begin();
    // The kernel has forgotten the flows that ended earlier.
    const watchedMs = Math.min(timeoutMs, beganAt - this.#readAt);
    this.#readAt = beganAt;
    this.counters = counts.flows.length;
    this.#datagrams = counts.flows
      .filter(({ family, protocol }) => family === "bridge" && protocol !== IPPROTO_TCP)
      .reduce((sum, counted) => sum + (isSpare(counted) ? 0 : counted.packets), 0);
    this.#deps.take({ counts, beganAt, weight, watchedMs, hasSkippedDatagrams: this.#hasSkippedDatagrams });
    this.#hasSkippedDatagrams = this.#packets === "tracked openings";
  }
}
