/**
 * Chooses among the uplinks of one IP family, as a state machine without I/O
 * (features/uplinks/README.md#uplink-failover).
 *
 * No probes are sent while members answer. When all have been silent for a while, a *test* begins. Its probes dial
 * *witnesses*, which are addresses of members.
 *
 * 1. The uplink in use is probed. An answer, or any sign of life from a member, ends the test at any step.
 * 2. The other uplinks are probed too. If none gets an answer, the members are probably down, and the test is repeated
 *    with a back-off.
 * 3. The uplink in use gets a last probe to the member that answered, because that member may have come back just now.
 *    If this probe fails too, the traffic moves to an uplink that worked.
 *
 * While a backup is in use, the better uplinks are probed, and the traffic returns when one has answered steadily.
 * Probes on a standby uplink are charged to a budget of bytes, because a backup is often metered.
 */
import { areSameItems } from "../../base/lists.ts";
import { type EventOutput, event, type Machine, type Wake } from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";

/** A test begins when no member was heard for this time. Control connections send a keepalive at least every 35 s. */
const silenceMs: Millis = 45_000;
/**
 * The delay before the first probes after a launch or a change of uplinks, so that the first connections can succeed
 * without a test.
 */
const launchMs: Millis = 1_000;
/**
 * When a path to a member is declared dead, no test starts if any member has answered within this time. Declaring a
 * path dead takes longer than this, so that answer came after the path failed, and the uplink is not the cause.
 */
const freshMs: Millis = 1_000;
/**
 * How long a test probes only the uplink in use (step 1). It allows for one lost SYN, which TCP repeats after a second.
 */
const headStartMs: Millis = 1_500;
/** The least time that a test waits for its last probe on the uplink in use (step 3). */
const lastChanceMs: Millis = 2_000;
const retryMs = { min: 2_000, max: 180_000 };
/**
 * The delay before the next test if a probe was answered but no member is heard, as happens on a host that the mesh
 * refuses.
 */
const restMs: Millis = 300_000;
/**
 * The host returns from a backup to the first uplink if no uplink has had an answer for this time. The members are then
 * probably down, and the attempts to reconnect to them should not use a metered link.
 */
const abandonAfterMs: Millis = 30_000;
const recheckEveryMs: Millis = 5_000;
/**
 * How long a better uplink must answer all probes before the traffic returns to it. The time doubles whenever that
 * uplink fails again within `relapseMs` after a return.
 */
const steadyMs = { min: 10_000, max: 320_000 };
const relapseMs: Millis = 600_000;
const witnessesPerProbe = 4;

/**
 * The token bucket for probes on standby uplinks, for each IP family. Both families together stay below 1 MB a day,
 * including the probes that are in flight when the bucket runs empty.
 */
const budgetBytes = { perDay: 320_000, burst: 64_000 };
/**
 * The part of the probe budget that tests may not use once they have kept failing for `firstTestsMs`. It is saved for
 * the first tests of the next outage.
 */
const reserveBytes = 32_000;
/** Tests count as repeated once they have been failing for this time. */
const firstTestsMs: Millis = 30_000;
const dayMs: Millis = 86_400_000;

export interface ChoiceDeps<Witness> {
  /** Returns when a member last answered through a default route, or minus infinity if none ever did. */
  heardAt(): Millis;
  /** The members that a probe can dial, the most promising first. */
  witnesses(): readonly Witness[];
}

export type ChoiceInput<Witness> =
  | Wake
  /** The names of the uplinks' interfaces, best first. */
  | { readonly kind: "uplinks"; readonly devices: readonly string[] }
  /** A path of the datapath process or a control connection has died, so the uplink in use may have failed. */
  | { readonly kind: "suspect" }
  /**
   * The result of a probe; each probe has exactly one. `witness` is the member that answered, if any. `bytes` counts
   * the traffic in both directions, including headers.
   */
  | { readonly kind: "probed"; readonly id: number; readonly witness: Witness | undefined; readonly bytes: number };

export type ChoiceOutput<Witness> =
  /** Dial all these witnesses through the device, until the first one answers. */
  | { readonly kind: "probe"; readonly id: number; readonly device: string; readonly witnesses: readonly Witness[] }
  | EventOutput;

export interface ChoiceStatus {
  /**
   * The interface of the backup uplink in use. Undefined while the first uplink is in use, which the kernel chooses
   * anyway.
   */
  readonly backup: string | undefined;
  /** True if no member answered through any uplink in the last test, and none was heard since. */
  readonly isUnanswered: boolean;
}

interface Test {
  readonly since: Millis;
  step: "in-use" | "others" | "last-chance";
  until: Millis;
  readonly witnessCursor: number;
  /** The interfaces, other than the uplink in use, through which a member answered in this test. */
  readonly working: Set<string>;
}

interface Probe {
  readonly device: string;
  readonly since: Millis;
  readonly isMetered: boolean;
  /** The test to which the probe belongs. Undefined if the probe checks whether a better uplink works again. */
  readonly test: Test | undefined;
  /**
   * True if the uplinks or the choice have changed since the probe began. Its result is ignored, but its bytes are
   * charged.
   */
  isObsolete: boolean;
}

export class UplinkChoice<Witness> implements Machine<ChoiceInput<Witness>, ChoiceOutput<Witness>, ChoiceStatus> {
  readonly #deps: ChoiceDeps<Witness>;
  #devices: readonly string[] = [];
  #backup: string | undefined;
  #test: Test | undefined;
  #testAt: Millis = never;
  /** The present series of failed tests: when the first began, and when the last ended. Undefined if there is none. */
  #failed: { readonly since: Millis; readonly at: Millis } | undefined;
  #recheckAt: Millis = never;
  /** For each uplink that is better than the backup in use, the time since which all its probes were answered. */
  readonly #workingSince = new Map<string, Millis>();
  #steadyMs: Millis = 0;
  #returnedAt: Millis = -never;
  readonly #probes = new Map<number, Probe>();
  #lastId = 0;
  #witnessCursor = 0;
  #lastWitness: Witness | undefined;
  #balance = { bytes: budgetBytes.burst, at: -never };
  #outputs: ChoiceOutput<Witness>[] = [];

  /**
   * `backup` is the uplink that was in use before the router restarted. The host leaves it as soon as a probe on a
   * better uplink is answered.
   */
  constructor(deps: ChoiceDeps<Witness>, backup?: string) {
    this.#deps = deps;
    this.#backup = backup;
  }

  step(now: Millis, input: ChoiceInput<Witness>): readonly ChoiceOutput<Witness>[] {
    this.#outputs = [];
    if (input.kind === "uplinks") this.#setUplinks(now, input.devices);
    else if (input.kind === "suspect") this.#suspect(now);
    else if (input.kind === "probed") this.#probed(now, input);
    if (this.#test) this.#advance(now, this.#test);
    else if (this.#testAt <= now) this.#testIfSilent(now);
    if (this.#recheckAt <= now) this.#recheck(now);
    return this.#outputs;
  }

  wakeAt(): Millis {
    return Math.min(this.#test?.until ?? this.#testAt, this.#recheckAt);
  }

  status(): ChoiceStatus {
    return { backup: this.#backup, isUnanswered: this.#failed !== undefined && !this.#wasHeardSinceFailure() };
  }

  /** The interface of the uplink that carries the traffic. Reading it is cheaper than calling `status`. */
  get inUse(): string | undefined {
    return this.#backup ?? this.#devices[0];
  }

  #setUplinks(now: Millis, devices: readonly string[]): void {
    if (devices.length > 0 && areSameItems(devices, this.#devices)) return;
    this.#devices = devices;
    if (this.#backup !== undefined && devices.indexOf(this.#backup) < 1) this.#backup = undefined;
    this.#failed = undefined;
    this.#restart(now, now + launchMs);
  }

  #restart(now: Millis, testAt: Millis): void {
    for (const probe of this.#probes.values()) probe.isObsolete = true;
    this.#workingSince.clear();
    this.#test = undefined;
    this.#testAt = this.#devices.length > 1 ? testAt : never;
    this.#recheckAt = this.#backup === undefined ? never : now + launchMs;
  }

  #wasHeardSinceFailure(): boolean {
    return this.#failed !== undefined && this.#deps.heardAt() > this.#failed.at;
  }

  #suspect(now: Millis): void {
    if (this.#devices.length < 2 || this.#test) return;
    if (this.#wasHeardSinceFailure()) this.#failed = undefined;
    if (this.#failed === undefined && now - this.#deps.heardAt() > freshMs) this.#begin(now);
  }

  #testIfSilent(now: Millis): void {
    if (this.#wasHeardSinceFailure()) this.#failed = undefined;
    this.#testAt = this.#failed ? now : this.#deps.heardAt() + silenceMs;
    if (this.#testAt <= now) this.#begin(now);
  }

  #begin(now: Millis): void {
    const witnessCursor = this.#witnessCursor++;
    const witnesses = this.#someWitnesses(witnessCursor);
    // If there is no witness now, look again soon, because the user may add a peer address at any time.
    this.#testAt = now + retryMs.min;
    if (witnesses.length === 0) return;
    this.#test = { since: now, step: "in-use", until: now + headStartMs, witnessCursor, working: new Set() };
    this.#probe(now, this.inUse as string, witnesses, this.#test);
  }

  /** Returns the witnesses for one probe: the two most promising ones, and two others that rotate with `cursor`. */
  #someWitnesses(cursor: number): readonly Witness[] {
    const all = this.#deps.witnesses();
    if (all.length <= witnessesPerProbe) return all;
    const others = all.slice(2);
    return [...all.slice(0, 2), ...[0, 1].map((at) => others[(2 * cursor + at) % others.length] as Witness)];
  }

  #probe(now: Millis, device: string, witnesses: readonly Witness[], test: Test | undefined): void {
    const id = ++this.#lastId;
    this.#probes.set(id, { device, since: now, isMetered: this.#isStandby(device), test, isObsolete: false });
    this.#outputs.push({ kind: "probe", id, device, witnesses });
  }

  #isStandby(device: string): boolean {
    return this.#devices.indexOf(device) > this.#devices.indexOf(this.inUse as string);
  }

  #probed(now: Millis, { id, witness, bytes }: Extract<ChoiceInput<Witness>, { kind: "probed" }>): void {
    const probe = this.#probes.get(id);
    if (!probe) return;
    this.#probes.delete(id);
    if (probe.isMetered) this.#balance = { bytes: this.#balanceBytes(now) - bytes, at: now };
    if (probe.isObsolete) return;
    this.#lastWitness = witness ?? this.#lastWitness;
    const { device, test } = probe;
    if (test === undefined) this.#rechecked(now, device, witness !== undefined);
    else if (test !== this.#test || witness === undefined) return;
    else if (device === this.inUse) this.#pass(now + restMs);
    else {
      test.working.add(device);
      if (test.step === "last-chance") return;
      test.step = "last-chance";
      test.until = now + Math.max(lastChanceMs, 2 * (now - probe.since));
      this.#probe(now, this.inUse as string, [witness], test);
    }
  }

  #balanceBytes(now: Millis): number {
    const { bytes, at } = this.#balance;
    return Math.min(budgetBytes.burst, bytes + ((now - at) * budgetBytes.perDay) / dayMs);
  }

  #advance(now: Millis, test: Test): void {
    const isWaiting = () => [...this.#probes.values()].some((probe) => probe.test === test);
    if (now < test.until && isWaiting()) return;
    if (this.#deps.heardAt() > test.since) {
      this.#pass(now + silenceMs);
      return;
    }
    if (test.step === "in-use") this.#probeOthers(now, test);
    if (test.step === "last-chance") this.#use(now, this.#devices.find((device) => test.working.has(device)) as string);
    else if (!isWaiting()) this.#fail(now, test);
  }

  #probeOthers(now: Millis, test: Test): void {
    test.step = "others";
    test.until = never;
    const isRepeated = now - (this.#failed?.since ?? now) > firstTestsMs;
    const isAffordable = this.#balanceBytes(now) > (isRepeated ? reserveBytes : 0);
    const witnesses = this.#someWitnesses(test.witnessCursor);
    for (const device of this.#devices)
      if (device !== this.inUse && (isAffordable || !this.#isStandby(device)))
        this.#probe(now, device, witnesses, test);
  }

  #pass(testAt: Millis): void {
    this.#test = undefined;
    this.#failed = undefined;
    this.#testAt = testAt;
  }

  #fail(now: Millis, test: Test): void {
    const since = this.#failed?.since ?? test.since;
    this.#failed = { since, at: now };
    this.#test = undefined;
    this.#testAt = now + Math.min(retryMs.max, Math.max(retryMs.min, (now - since) / 8));
    if (this.#backup === undefined || now - since < abandonAfterMs) return;
    this.#outputs.push(event("info", "uplink-abandoned", { uplink: this.#backup }));
    this.#backup = undefined;
    this.#restart(now, this.#testAt);
  }

  #use(now: Millis, device: string): void {
    const before = this.inUse as string;
    const isWorse = this.#isStandby(device);
    if (isWorse) {
      const isRelapse = now - this.#returnedAt < relapseMs;
      this.#steadyMs = Math.min(steadyMs.max, Math.max(steadyMs.min, isRelapse ? 2 * this.#steadyMs : 0));
      // Refill the budget, because the probes on the backup have turned out to be necessary.
      this.#balance = { bytes: budgetBytes.burst, at: now };
    } else this.#returnedAt = now;
    this.#outputs.push(event(isWorse ? "warn" : "info", "uplink-changed", { before, uplink: device }));
    this.#backup = device === this.#devices[0] ? undefined : device;
    this.#failed = undefined;
    this.#restart(now, now + silenceMs);
  }

  #recheck(now: Millis): void {
    this.#recheckAt = now + recheckEveryMs;
    const last = this.#lastWitness === undefined ? [] : [this.#lastWitness];
    const all = this.#deps.witnesses();
    // Probe the member that answered last, and a second member in case the first has gone down.
    const witnesses = [...new Set([...last, ...all.slice(this.#witnessCursor++ % all.length)])].slice(0, 2);
    if (witnesses.length === 0) return;
    for (const device of this.#devices.slice(0, this.#devices.indexOf(this.inUse as string)))
      this.#probe(now, device, witnesses, undefined);
  }

  #rechecked(now: Millis, device: string, isAnswered: boolean): void {
    const since = this.#workingSince.get(device) ?? now;
    if (!isAnswered) this.#workingSince.delete(device);
    else if (now - since >= this.#steadyMs) this.#use(now, device);
    else this.#workingSince.set(device, since);
  }
}
