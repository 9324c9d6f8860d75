/**
 * Keeps the kernel's rules for counting flows installed, and reads their counters. On a busy host only a sample of the
 * packets is counted (features/flows/README.md#counting-flows).
 */
import { areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { FeatureContext } from "../feature.ts";
import { endCountingFlows, type FlowCounts, hookFlows, isSpare } from "./flow-counters.ts";
import type { Counting } from "./flow-rules.ts";
import { timeoutMs, versions } from "./flow-sets.ts";
import type { FlowsPlatform } from "./platform.ts";

export interface FlowReading {
  readonly counts: FlowCounts;
  /** When the reading began. */
  readonly beganAt: Millis;
  /** The sampling factor: each packet that was counted since the last reading represents this many packets. */
  readonly weight: number;
  /** For how much of the time since the last reading the counts are complete. */
  readonly watchedMs: Millis;
  /** Whether some bridged UDP or SCTP datagrams were not examined since the last reading. */
  readonly hasSkippedDatagrams: boolean;
}

interface Deps extends Pick<FeatureContext, "kernel" | "event" | "clock"> {
  readonly platform: FlowsPlatform;
  /** The mesh's IPv4 range, as a prefix. */
  range(): string;
  take(reading: FlowReading): Promise<void>;
}

/** The packets per second above which the host samples. Counting every packet at this rate takes 1% of a processor. */
const allCountedMax = 20_000;
/** The packets per second up to which a host counts as quiet. */
const quietMax = 100;
/** The length of a sample. On a busy host, all packets are counted only for this long after each call of `pace`. */
const sampleMs: Millis = 150;
const IPPROTO_TCP = 6;

export class FlowReader {
  /** The reason why no flows are counted. The string is empty while the kernel counts. */
  problem = "the router was launched with --no-flows";
  /** When the counting began, or resumed after a failure. */
  beganAt: Millis = 0;
  /** The number of counters in the last reading. */
  counters = 0;
  readonly #deps: Deps;
  readonly #serialize = oneAtATime();
  #host: Omit<Counting, "packets"> = { switched: versions, range: "" };
  /** Which packets the kernel currently counts. On a busy host it counts all packets only during a sample. */
  #packets: Counting["packets"] = "all";
  #readAt: Millis = 0;
  /** When the last sample ended. */
  #sampledAt: Millis = 0;
  #passed: { readonly at: Millis; readonly packets: number } | undefined;
  /** The total number of bridged non-TCP packets in the main sets at the last reading. */
  #datagrams = 0;
  #hasManyDatagrams = false;
  #hasSkippedDatagrams = false;
  #hasEnded = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Starts counting with empty counters. A failure is stored in `problem` and not thrown. */
  async begin(): Promise<void> {
    if (this.#hasEnded) return;
    try {
      await endCountingFlows(this.#deps.kernel);
      await this.#hasHostChanged();
      await this.#count("all");
      this.#readAt = this.#deps.clock.now();
      if (this.problem !== "") this.beganAt = this.#readAt;
      this.problem = "";
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.problem) this.#deps.event(event("warn", "flows-not-counted", { reason: message }));
      this.problem = message;
      // Withdraw the rules. The kernel may permanently lack an option that they need, so the reconciler must not retry.
      await endCountingFlows(this.#deps.kernel);
    }
  }

  /** Reads the kernel's counters, and passes the result to the callback `take`. @throws HOST_NFTABLES_REFUSED */
  read(): Promise<void> {
    return this.#serialize(() => this.#take());
  }

  /**
   * Reads the counters a last time, before the router exits. Afterwards this object no longer changes the kernel's
   * rules.
   */
  readLast(): Promise<void> {
    this.#hasEnded = true;
    return this.read();
  }

  /**
   * Measures the host's packet rate, and switches between counting all packets and sampling. On a busy host each call
   * counts the packets of a short interval as a sample (RFC 5475, 5.1). Call this method every few seconds.
   * Returns false if the host is so quiet that the next call may come later.
   */
  async pace(): Promise<boolean> {
    if (this.problem !== "") return false;
    const passed = { at: this.#deps.clock.now(), packets: this.#deps.platform.countAttachedPackets() };
    const before = this.#passed;
    this.#passed = passed;
    if (before === undefined) return true;
    const perSecond = (1_000 * (passed.packets - before.packets)) / (passed.at - before.at);
    const isSampling = this.#packets !== "all";
    // The threshold for leaving sampling is lower (hysteresis), so that the mode does not change at each check.
    const isBusy = perSecond > (isSampling ? allCountedMax / 2 : allCountedMax);
    if (!(await this.#hasHostChanged()) && !isBusy && !isSampling) return perSecond > quietMax;
    await this.#serialize(async () => {
      if (!this.#hasEnded) await (isBusy ? this.#sample() : this.#count("all")).catch(() => this.begin());
    });
    return true;
  }

  async #hasHostChanged(): Promise<boolean> {
    const before = this.#host;
    const areFiltered = await Promise.all(
      versions.map((version) => this.#deps.platform.areBridgedFramesFiltered(version)),
    );
    this.#host = { switched: versions.filter((_, at) => !areFiltered[at]), range: this.#deps.range() };
    return !areSameItems(this.#host.switched, before.switched) || this.#host.range !== before.range;
  }

  async #count(packets: Counting["packets"]): Promise<void> {
    await hookFlows(this.#deps.kernel, { ...this.#host, packets });
    this.#packets = packets;
    this.#hasSkippedDatagrams ||= packets === "tracked openings";
  }

  async #sample(): Promise<void> {
    const wasSampling = this.#packets !== "all";
    await (wasSampling ? this.#count("all") : this.#take());
    const beganAt = this.#deps.clock.now();
    await this.#deps.clock.sleep(sampleMs);
    await this.#count(this.#hasManyDatagrams ? "tracked openings" : "openings");
    const endedAt = this.#deps.clock.now();
    const sinceMs = endedAt - (wasSampling ? this.#sampledAt : beganAt);
    this.#sampledAt = endedAt;
    const before = this.#datagrams;
    await this.#take(sinceMs / (endedAt - beganAt));
    this.#hasManyDatagrams = (1_000 * (this.#datagrams - before)) / (endedAt - beganAt) > allCountedMax;
  }

  async #take(weight = 1): Promise<void> {
    const beganAt = this.#deps.clock.now();
    const counts = await this.#deps.platform.countFlows();
    if (counts === undefined) return this.begin();
    // The counts cover at most the sets' timeout, because the kernel has forgotten the flows that ended before that.
    const watchedMs = Math.min(timeoutMs, beganAt - this.#readAt);
    this.#readAt = beganAt;
    this.counters = counts.flows.length;
    this.#datagrams = counts.flows
      .filter(({ family, protocol }) => family === "bridge" && protocol !== IPPROTO_TCP)
      .reduce((sum, counted) => sum + (isSpare(counted) ? 0 : counted.packets), 0);
    const hasSkippedDatagrams = this.#hasSkippedDatagrams;
    this.#hasSkippedDatagrams = this.#packets === "tracked openings";
    await this.#deps.take({ counts, beganAt, weight, watchedMs, hasSkippedDatagrams });
  }
}
