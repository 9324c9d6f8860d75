/**
 * One simulated host: a disk, a datapath twin, and the real router core behind the gate that keeps the order of outputs
 * and the persist barriers. It replaces the product's shell (time, transport, process socket, requests), so that a
 * crash may strike between any two outputs.
 */
import { assert } from "../../base/assert.ts";
import { seededRandom } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import type { IpamReply, IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import type { HostStatus } from "../../mesh/members/members-types.ts";
import type { RouterInput, RouterOutput, RouterRequest } from "../../router/core/core-types.ts";
import { isWithinNetworks, kindOf, validateValue } from "../../router/core/shared-values.ts";
import { createRouterCore, type RouterCore } from "../../router/core.ts";
import { ownerOf } from "./address-ledger.ts";
import { routerPort } from "./addressing.ts";
import { Alarm } from "./alarm.ts";
import { HostClock } from "./clock.ts";
import type { DatapathTwin } from "./datapath-twin.ts";
import { Disk, OutputGate } from "./durable.ts";
import type { HostDeps, HostObserver, LaunchOptions } from "./host-deps.ts";
import { membershipOptions, suitesOf, tellTimeEveryMs } from "./host-options.ts";
import { touchesMembers, touchesSpace } from "./host-outputs.ts";
import { Inlet } from "./inlet.ts";

/** The largest uptime of a host when the run begins. */
const uptimeMaxMs = 10_000_000;

type Answer = (reply: IpamReply) => void;

/** How long a caller waits before the shell gives up for it. */
const requestTimeoutMs: Millis = 60_000;
/** The same for claims of addresses found on containers (features/containers/adoption.ts). */
const claimTimeoutMs: Millis = 3_600_000;

export class Host {
  router: RouterCore | undefined;
  observer: HostObserver | undefined;
  launch: LaunchOptions;
  identity: Identity;
  /** Set when a takeover gave its space away permanently. */
  removed = false;
  /** Its containers are stopped, and it hands its space over before it leaves permanently. */
  leaving = false;
  /** The operator wants it out. */
  ejected = false;
  /** It reported that it is fenced, so all its later outputs were decided in that state. */
  fenced = false;
  /** Identities that were here before. */
  replaced = 0;
  launches = 0;
  /** Inputs that its routers have taken. */
  steps = 0;
  launchedAt: Millis = 0;
  readonly index: number;
  readonly name: string;
  readonly disk = new Disk();
  readonly twin: DatapathTwin;
  readonly #deps: HostDeps;
  readonly #answers = new Map<number, Answer>();
  readonly #clock: HostClock;
  readonly #alarm: Alarm;
  readonly #inlet: Inlet<RouterInput | (() => void)>;
  #slowDiskMs: Millis = 0;
  #gate: OutputGate<RouterOutput> | undefined;
  #members: readonly HostStatus[] | undefined;
  #nextRequest = 1;
  /** In the inlet. */
  #wakeWaits = false;
  /** The most outputs that ever waited for a sync. */
  waitingMost = 0;
  /** Event lines of all its lives. */
  events = 0;

  constructor(index: number, deps: HostDeps, launch: LaunchOptions) {
    this.index = index;
    this.name = `h${index + 1}`;
    this.#deps = deps;
    this.launch = launch;
    this.twin = deps.twin;
    this.identity = deriveIdentity(deps.crypto, deps.random.bytes(32));
    this.#clock = new HostClock(deps.random.uint32() % uptimeMaxMs);
    this.#alarm = new Alarm(deps.time, this.#clock, () => this.#wake());
    this.#inlet = new Inlet(deps.time, (input) => (typeof input === "function" ? input() : this.#step(input)));
  }

  get running(): boolean {
    return this.router !== undefined;
  }

  /** Without the rest of its status: it is asked for after every change of space. */
  get ipam(): IpamStatus | undefined {
    return this.router?.ipamStatus();
  }

  /** As `weave host ls` lists them. */
  get members(): readonly HostStatus[] {
    this.#members ??= this.router?.machines.members.status().hosts;
    return this.#members ?? [];
  }

  /** The time on its own clock. */
  get localNow(): Millis {
    return this.#clock.read(this.#deps.time.now);
  }

  get waitingInputs(): number {
    return this.#inlet.waiting;
  }

  get waitingOutputs(): number {
    return this.#gate?.waiting ?? 0;
  }

  get isWaitingForDisk(): boolean {
    return this.#gate?.isHolding ?? false;
  }

  /** Calls `done` when the outputs that wait for the disk have been carried out. */
  afterOutputs(done: () => void): void {
    this.#gate?.afterWaiting(done);
  }

  get pendingRequests(): number {
    return this.#answers.size;
  }

  /** Launches the router (and the datapath process where none lives) from the durable state. */
  start(): void {
    if (this.router) return;
    const { crypto, decodeCache, random, time, network } = this.#deps;
    this.launches++;
    this.fenced = false;
    this.launchedAt = time.now;
    const { launch, disk } = this;
    assert(launch.membership, "a host founds a mesh or joins one");
    disk.open(time);
    this.observer?.launching();
    const router = createRouterCore(
      {
        crypto,
        random: seededRandom(random.uint32()),
        durable: disk,
        decodeCache,
        validateValue,
        isWithinNetworks,
        kindOf,
      },
      {
        ...launch,
        ...membershipOptions(launch.membership, disk, this.#deps.unixMs()),
        name: this.name,
        suites: suitesOf(this.index),
        overlayMtu: undefined,
        identitySeed: this.identity.seed,
        bootNonce: random.bytes(8),
        port: routerPort,
        rangeExplicit: false,
      },
    );
    this.router = router;
    this.#gate = new OutputGate(
      time,
      disk,
      () => 0.3 + (random.uint32() % 4000) / 1000 + this.#slowDiskMs,
      (output) => {
        if (this.router === router) this.#carryOut(output);
      },
    );
    this.observer?.launched(router);
    network.start(this.index, this.identity.publicKey, (input) => this.#inlet.take(input));
    const containersLive = this.twin.running;
    if (!containersLive) this.twin.start();
    this.twin.attach((message) => this.#inlet.take({ kind: "process", message }));
    this.#keepTellingTime(router);
    this.#inlet.take({ kind: "wake" });
    this.#inlet.take({ kind: "process-up" });
    if (launch.nat) this.tellAddress();
    if (containersLive) this.#claimHeldAddresses();
    else this.#deps.onContainersGone();
    this.#deps.onRing();
  }

  #keepTellingTime(router: RouterCore): void {
    if (this.router !== router) return;
    this.#tellTime();
    this.#deps.time.after(tellTimeEveryMs, () => this.#keepTellingTime(router));
  }

  #tellTime(): void {
    this.#inlet.take({ kind: "unix-time", unixMs: Math.floor(this.#deps.unixMs()) });
  }

  /** Tells the router the address of its interface. A public host that never moved is known by that address anyway. */
  tellAddress(): void {
    const addresses = [this.#deps.network.addressing.ownAddress(this.index)];
    if (this.router) this.#inlet.take({ kind: "own-addresses", addresses });
  }

  /** Claims the addresses on containers' interfaces, as the shell does at launch. */
  #claimHeldAddresses(): void {
    const { prefixLength } = this.launch.range;
    for (const [address, holder] of this.#deps.heldAddresses()) {
      const owner = ownerOf(holder.container);
      const claim = { kind: "claim", owner, address: { address, prefixLength } } as const;
      const answer: Answer = (reply) => {
        if (reply.ok) this.#deps.onClaimed(holder);
      };
      this.request(claim, answer, claimTimeoutMs);
    }
  }

  /** SIGKILL of the router: its kernel, containers and datapath process live on. */
  kill(): void {
    this.#end("stopped", true);
    this.twin.attach(undefined);
  }

  /**
   * The whole host loses power: router, datapath process, containers; it sends no goodbye. Writes under way may be kept
   * or lost.
   */
  powerCut(losesWrites: boolean): void {
    this.#end("off", !losesWrites);
    this.disk.losePower();
    this.twin.stop();
    this.#clock.restart(this.#deps.time.now);
  }

  get stopped(): boolean {
    return this.#inlet.stopped;
  }

  /** Pauses the router or suspends the whole host, optionally with its clock. */
  stop(whole: boolean, clockStands: boolean): void {
    this.#inlet.stop();
    this.#gate?.pause(true);
    if (!whole) return;
    this.twin.asleep = true;
    this.#deps.network.setAsleep(this.index, true);
    if (clockStands) this.#clock.run(this.#deps.time.now, 0);
  }

  resume(): void {
    if (!this.stopped) return;
    this.twin.asleep = false;
    this.#deps.network.setAsleep(this.index, false);
    this.setClockRate(1);
    this.#gate?.pause(false);
    this.#inlet.resume();
  }

  /** Each input takes the router `stepMs`, its disk more; 0: as ever. */
  starve(stepMs: Millis): void {
    this.slowDisk(5 * stepMs);
    this.#inlet.slow(stepMs);
  }

  slowDisk(byMs: Millis): void {
    this.#slowDiskMs = byMs;
  }

  setClockRate(rate: number): void {
    this.#clock.run(this.#deps.time.now, rate);
    this.#alarm.reset();
  }

  jumpClock(ahead: Millis): void {
    this.#clock.jump(this.#deps.time.now, ahead);
    this.#alarm.reset();
  }

  /** Both of its clocks jump: call it after the true date has. */
  skip(ms: Millis): void {
    this.jumpClock(ms);
    if (this.router) this.#tellTime();
  }

  /** All that ails it ends. */
  relieve(): void {
    this.resume();
    this.starve(0);
    this.setClockRate(1);
  }

  /** SIGKILL of the datapath process; its parent starts it again at once, with nothing in its tables. */
  restartDatapath(): void {
    if (!this.twin.running) return;
    this.twin.stop();
    if (this.router) this.#inlet.take({ kind: "process-down" });
    this.#deps.time.after(100, () => {
      if (this.twin.running) return;
      this.twin.start();
      if (!this.router) return;
      this.twin.attach((message) => this.#inlet.take({ kind: "process", message }));
      this.#inlet.take({ kind: "process-up" });
    });
  }

  /** A new machine under the old name: no state, and another key. */
  replace(): void {
    assert(!this.router, "a running host is not replaced");
    this.disk.erase();
    this.identity = deriveIdentity(this.#deps.crypto, this.#deps.random.bytes(32));
    this.removed = false;
    this.leaving = false;
    this.ejected = false;
    this.launch = { ...this.launch, membership: undefined };
    this.replaced++;
  }

  /** Calls `work` in the router's process, so later if that is paused or busy, and never if it ends first. */
  run(work: () => void): void {
    this.#inlet.take(work);
  }

  feed(input: RouterInput): void {
    this.#inlet.take(input);
  }

  /** As a client of the API: the answer comes once, or never if the router dies first. Returns a way to give up. */
  request(body: RouterRequest, answer: Answer, timeoutMs: Millis = requestTimeoutMs): () => void {
    const request = this.#nextRequest++;
    this.#answers.set(request, answer);
    this.#inlet.take({ kind: "request", request, body });
    const { router } = this;
    const giveUp = () => {
      if (this.router !== router || !this.#answers.delete(request)) return;
      this.#inlet.take({ kind: "cancel", request });
      answer({ ok: false, code: "TIMED_OUT", message: "the caller gave up" });
    };
    this.#deps.time.after(timeoutMs, giveUp);
    return giveUp;
  }

  #end(power: "stopped" | "off", keepsSome: boolean): void {
    this.#inlet.clear();
    this.#wakeWaits = false;
    this.resume();
    this.#inlet.slow(0);
    if (this.router) {
      this.router = undefined;
      this.#members = undefined;
      this.#alarm.drop();
      this.#gate?.close();
      this.disk.crash(keepsSome ? this.#deps.random : undefined);
      this.#answers.clear();
    }
    this.observer?.ended(power === "stopped");
    this.#deps.network.end(this.index, power);
    this.#deps.onRing();
  }

  #step(input: RouterInput): void {
    const { router } = this;
    const { time, trace } = this.#deps;
    if (input.kind === "wake") this.#wakeWaits = false;
    if (!router) return;
    this.steps++;
    trace.message(time.now, this.index, input);
    const outputs = router.step(this.#clock.read(time.now), input);
    if (outputs.some(touchesSpace)) this.#deps.onRing();
    if (this.#members && outputs.some(touchesMembers)) this.#members = undefined;
    this.#gate?.take(outputs);
    if (this.#gate) this.waitingMost = Math.max(this.waitingMost, this.#gate.waitingMost);
    if (this.router === router) this.#alarm.set(() => router.wakeAt());
  }

  #wake(): void {
    if (this.#wakeWaits) return;
    this.#wakeWaits = true;
    this.#inlet.take({ kind: "wake" });
  }

  #carryOut(output: RouterOutput): void {
    const { network, time, trace } = this.#deps;
    trace.message(time.now, this.index, output);
    switch (output.kind) {
      case "dial":
        network.dial(this.index, output.connection, output.endpoint);
        return;
      case "write":
        network.write(this.index, output.connection, output.bytes);
        return;
      case "close":
        network.close(this.index, output.connection);
        return;
      case "resolve":
        this.#resolve(output.target);
        return;
      case "process":
        this.twin.take(output.message);
        return;
      case "reply": {
        const answer = this.#answers.get(output.request);
        this.#answers.delete(output.request);
        answer?.(output.reply);
        return;
      }
      case "event":
        this.events++;
        this.#deps.onEvent(output);
        return;
      case "fenced":
      case "fence-lifted":
        this.fenced = output.kind === "fenced";
        return;
      case "describe":
        this.#inlet.take({ kind: "description", description: this.#description });
        return;
      case "fast-path":
        assert(false, "a simulated router has no fast path");
        return;
      case "persist":
        assert(false, "the gate keeps what is to be persisted");
        return;
      case "applied-received":
      case "applied-wanted":
      case "contacts-changed":
      case "facts-received":
      case "facts-wanted":
      case "flow-page-received":
      case "flow-page-wanted":
      case "ipam-changed":
      case "labels-received":
      case "labels-wanted":
      case "members-changed":
      case "neighbour-down":
      case "neighbour-up":
      case "overlay-changed":
      case "owners-changed":
      case "present-changed":
      case "probe-announced":
      case "ring-known":
      case "settings-received":
      case "settings-wanted":
      case "reading":
      case "trust":
      case "values-changed":
        this.observer?.take(output);
    }
  }

  get #description(): HostDescription {
    return {
      version: "simulated",
      cutOff: [],
      paths: [],
      warnings: [],
      warningCounts: [],
      published: [],
      behindNat: false,
      address: null,
      exposed: false,
      ready: true,
      flows: [],
      traffic: [],
    };
  }

  #resolve(target: string): void {
    const { router } = this;
    const endpoints = this.#deps.network.resolve(target);
    this.#deps.time.after(1, () => {
      if (this.router === router) this.#inlet.take({ kind: "resolved", target, endpoints });
    });
  }
}
