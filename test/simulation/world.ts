/**
 * A whole mesh under virtual time: hosts with the real router core, the underlay between them, the ledger of
 * containers' addresses, and the list of rules found broken. Everything random comes from the seed, in separate
 * streams, so that a change in one of them leaves the others alone.
 */
import { type Ipv4, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { EventOutput } from "../../base/machine.ts";
import { type Random, seededRandom } from "../../base/random.ts";
import { EventQueue } from "../../base/testing/event-queue.ts";
import type { Millis } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Range } from "../../ipam-crdt/range.ts";
import { AddressLedger, type Holder } from "./address-ledger.ts";
import { DatapathTwin } from "./datapath-twin.ts";
import { Excuses, singles } from "./excuses.ts";
import type { Containers, FaultKind } from "./faults.ts";
import { Host } from "./host.ts";
import type { LaunchOptions } from "./host-deps.ts";
import { unixStartMs } from "./host-options.ts";
import { Network } from "./network.ts";
import { Operator, ownedOnDisk } from "./operator.ts";
import { OwnershipChecker } from "./ownership-checker.ts";
import { Trace } from "./trace.ts";

export interface WorldOptions {
  readonly seed: number;
  readonly crypto: Crypto;
  /** One for each host. */
  readonly launches: readonly LaunchOptions[];
  /** Gets every event line when given. */
  readonly log?: ((line: string) => void) | undefined;
}

/** A run stops collecting after so many; the first one matters. */
const violationsMax = 20;

const fenceLiftsMs: Millis = 90_000;
const fencedWithinMs: Millis = 4_000;

interface Clone {
  readonly original: Host;
  /** The original's, when the copy came up. */
  readonly launches: number;
  readonly at: Millis;
  /** All hosts could communicate at that time. */
  readonly isHeard: boolean;
  /** The ranges that it gave to other hosts. It may receive one and pass it on in one step, unseen by the ownership checker. */
  readonly given: Range[];
}

export class World {
  readonly seed: number;
  readonly crypto: Crypto;
  readonly time = new EventQueue();
  readonly network: Network;
  readonly hosts: readonly Host[];
  readonly ledger = new AddressLedger();
  readonly excuses = new Excuses();
  /** Identities whose space an admin takes over. */
  readonly takenOver = new Set<PeerKey>();
  /** Hosts that are gone for good, and that the operator does not remove. */
  readonly abandoned = new Set<Host>();
  readonly ownership: OwnershipChecker;
  readonly operator: Operator;
  readonly trace = new Trace();
  readonly violations: string[] = [];
  /** How often each kind of fault struck. */
  readonly faultCounts = new Map<string, number>();
  /** How often each event came, and each kind of command to a feature succeeded. */
  readonly eventCounts = new Map<string, number>();
  /** Checkers that follow the routers' events. */
  readonly eventListeners: ((host: Host, event: EventOutput) => void)[] = [];
  healed = false;
  /** The time that all clocks have jumped over (`outage.ts`). Virtual time does not contain it. */
  skippedMs: Millis = 0;
  /** When a control connection last came or went. */
  linksChangedAt: Millis = Number.NEGATIVE_INFINITY;
  /** When a link or host was last out of order by a fault's doing. */
  #disturbedAt: Millis = Number.NEGATIVE_INFINITY;
  readonly #clones = new Map<Host, Clone>();
  readonly #cloned = new Set<PeerKey>();
  /** The addresses that each restored host gave or released in the time that it forgot. */
  readonly #forgotten = new Map<Host, readonly Range[]>();
  /** Hosts whose store is an old copy. Their ranges are known only when the store check ends. */
  readonly #catchingUp = new Set<Host>();
  readonly #cuts = new Map<string, number>();
  readonly #log: ((line: string) => void) | undefined;

  constructor(options: WorldOptions) {
    const { seed, launches } = options;
    this.seed = seed;
    this.crypto = options.crypto;
    this.#log = options.log;
    this.network = new Network(this.time, this.random("network"), launches.length);
    const lookup = (index: number) => this.host(index).twin;
    this.hosts = launches.map((launch, index) => {
      if (launch.nat) this.network.addressing.setNat(index, launch.nat);
      const twin = new DatapathTwin(index, this.time, this.network, this.random(`twin ${index}`), lookup);
      const { time, network, trace } = this;
      const { crypto } = options;
      const random = this.random(`host ${index}`);
      const onRing = () => this.ownership.changed(host);
      const onEvent = (event: EventOutput) => this.onEvent(host, event);
      const heldAddresses = () =>
        this.ledger.heldAddresses().filter(([, holder]) => holder.host === index && !holder.orphan);
      const deps = {
        time,
        network,
        twin,
        crypto,
        random,
        trace,
        onEvent,
        onRing,
        heldAddresses,
        onClaimed: (holder: Holder) => this.ledger.claimed(holder),
        onContainersGone: () => this.ledger.forgetUnclaimed(time.now, index),
        unixMs: () => unixStartMs + this.skippedMs + time.now,
      };
      const host: Host = new Host(index, deps, launch);
      return host;
    });
    this.ownership = new OwnershipChecker(this);
    this.operator = new Operator(this);
  }

  /** A new host needs a token first. */
  launch(host: Host): void {
    if (!host.launch.membership) this.operator.invite(host);
    else host.start();
    // A store that knows no other host is not checked.
    if (this.#catchingUp.has(host) && host.ipam?.state === "ready") this.excuseForgotten(host);
  }

  run(forMs: Millis): void {
    this.time.runUntil(this.time.now + forMs);
  }

  /** Asks `isDone` ten times a second. Returns whether it held in time. */
  runUntil(isDone: () => boolean, withinMs: Millis): boolean {
    const end = this.time.now + withinMs;
    while (!isDone() && this.time.now < end) this.run(100);
    return isDone();
  }

  host(index: number): Host {
    return this.hosts[index] as Host;
  }

  get isLimited(): boolean {
    return this.hosts.some(({ launch }) => launch.connectionLimit > 0);
  }

  /** Without ejected hosts. */
  get runningHosts(): readonly Host[] {
    return this.hosts.filter((host) => host.running && !host.ejected);
  }

  /** Schedules the end of a fault, unless the healing, which undoes everything, comes first. */
  afterUnlessHealed(delay: Millis, run: () => void): void {
    this.time.after(delay, () => {
      if (!this.healed) run();
    });
  }

  struck(kind: FaultKind): void {
    this.faultCounts.set(kind, (this.faultCounts.get(kind) ?? 0) + 1);
  }

  /** From now on some hosts may not receive from others. */
  disturbed(): void {
    this.#disturbedAt = this.time.now;
  }

  /** A stream of its own for each use. */
  random(use: string): Random {
    let mixed = this.seed | 0;
    for (let i = 0; i < use.length; i++) mixed = Math.imul(mixed ^ use.charCodeAt(i), 0x01000193) + 0x9e3779b9;
    return seededRandom(mixed);
  }

  violate(rule: string): void {
    this.log(`VIOLATION: ${rule}`);
    if (this.violations.length < violationsMax) this.violations.push(`at ${this.time.now.toFixed(1)} ms: ${rule}`);
  }

  /** An answer gave the address to the container. `chosen`: the caller named it. */
  give(holder: Holder, address: Ipv4, chosen: boolean): void {
    const host = this.host(holder.host);
    const before = this.ledger.heldBy(holder) ?? address;
    const concerned = [host, ...this.ledger.hostsOf(address).map((index) => this.host(index))];
    if (!chosen && this.ledger.isWaived(this.time.now, address)) this.excuses.count("forgotten: holder or quarantine");
    const broken = this.ledger.give(this.time.now, holder, address, host.launch.range, chosen);
    if (host.launch.spare) this.count("clone-started-container");
    if (broken === undefined) return;
    const rule = this.ledger.duplicates().has(address) ? "address given twice" : "address reused early, or changed";
    if (this.excuses.covers(rule, concerned, before)) this.log(`excused: ${broken}`);
    else this.violate(broken);
  }

  log(line: string): void {
    this.#log?.(`${this.time.now.toFixed(1).padStart(10)} ${line}`);
  }

  cut(from: number, to: number): void {
    const name = `${from} ${to}`;
    this.#cuts.set(name, (this.#cuts.get(name) ?? 0) + 1);
    this.network.setBlocked(from, to, true);
    this.disturbed();
  }

  repair(from: number, to: number): void {
    const name = `${from} ${to}`;
    const left = Math.max(0, (this.#cuts.get(name) ?? 0) - 1);
    this.#cuts.set(name, left);
    this.disturbed();
    if (left === 0) this.network.setBlocked(from, to, false);
  }

  /** The operator removes a host that is permanently gone, and a new machine takes its place. See `Operator.replace` for `by`. */
  takeOver(index: number, key: PeerKey, by: number): void {
    const gone = this.host(index);
    if (gone.running || gone.identity.key !== key) return;
    this.ledger.forgetHost(index);
    this.ledger.endQuarantines(index);
    this.operator.replace(gone, this.host(by));
  }

  /** The spare machine `onto` comes up with the state and the identity of `index`. */
  clone(index: number, onto: number): void {
    const host = this.host(index);
    const copy = this.host(onto);
    copy.disk.restore(host.disk.copy());
    copy.identity = host.identity;
    this.#cloned.add(host.identity.key);
    copy.launch = { ...copy.launch, membership: host.launch.membership };
    copy.start();
    // A connection outlives the power cut of its other end by some seconds.
    const running = new Set(this.runningHosts.map(({ identity }) => identity.key));
    const connections = host.router?.status().mesh.connections ?? [];
    const isConnected = connections.some(({ state, peer }) => state === "established" && peer && running.has(peer));
    const isHeard = isConnected && this.network.isSound && !this.hosts.some(({ stopped }) => stopped);
    this.#clones.set(copy, { original: host, launches: host.launches, at: this.time.now, isHeard, given: [] });
  }

  /** The copy is switched off and wiped. */
  endClone(onto: number): void {
    const copy = this.host(onto);
    if (!copy.running) return;
    const clone = this.#clones.get(copy);
    if (clone) {
      this.#checkFenced(copy, clone);
      this.excuses.endFor(copy);
      const lost = this.ownership.lostSince(copy, clone.at, []);
      const changed = singles(this.ledger.changedSince(onto, clone.at));
      this.excuses.add("clone", clone.original, [...lost, ...changed, ...clone.given]);
    }
    this.ledger.forgetHost(onto);
    copy.powerCut(true);
    // Hosts that took it for the original dial the other one only after its silence has lasted long enough.
    this.disturbed();
    copy.replace();
  }

  /**
   * A host is fenced if the copy and the original ran for long enough, and a third party could notice it. In a sparse mesh they
   * may have no neighbour in common.
   */
  #checkFenced(copy: Host, { original, launches, at, isHeard }: Clone): void {
    if ([copy, original].some(({ router }) => router?.status().mesh.fenced)) return;
    const ranTogether = original.launches === launches && original.running && this.time.now - at >= fencedWithinMs;
    if (!ranTogether || this.operator.ejections.has(copy.identity.key)) return;
    const isUndisturbed = isHeard && this.#disturbedAt < at && !this.hosts.some(isDown);
    if (this.isLimited || !isUndisturbed) this.excuses.count("clone: not fenced in a cut or sparse mesh");
    else this.violate(`${copy.name} ran with the identity of ${original.name}, and no host was fenced`);
  }

  /** Call it when all clones are gone. Runs until the fences have lifted, and then for `settleMs`. */
  awaitFences(settleMs: Millis): void {
    if (!this.eventCounts.has("fenced")) return;
    const isConnected = ({ router }: Host) =>
      router?.status().mesh.connections.some(({ state }) => state === "established");
    const fenced = () => this.runningHosts.filter((host) => host.fenced && isConnected(host));
    const end = this.time.now + fenceLiftsMs;
    while (this.time.now < end && fenced().length > 0) this.time.runUntil(this.time.now + 1_000);
    for (const { name } of fenced()) this.violate(`${name} stays fenced, although its twin is gone`);
    this.time.runUntil(this.time.now + settleMs);
  }

  /**
   * The whole host returns to the moment when its disk was copied, without the containers of that time. Or only its
   * state does, and its containers run on: the router finds them at launch, or it does not, and then they are never
   * requested again.
   */
  restored(index: number, takenAt: Millis, containers: Containers): void {
    const host = this.host(index);
    const lost = this.ownership.lostSince(host, takenAt, ownedOnDisk(this, host, host.identity.key));
    const changed = singles(this.ledger.changedSince(index, takenAt));
    this.#forgotten.set(host, [...lost, ...changed, ...(this.#forgotten.get(host) ?? [])]);
    this.#catchingUp.add(host);
    if (containers === "gone") this.ledger.forgetHost(index);
    if (containers === "found") this.ledger.awaitClaims(index, takenAt);
    if (containers === "hidden") this.ledger.orphan(this.time.now, index);
    const others = this.hosts.filter((other) => other !== host && other.launches > 0 && !other.launch.spare);
    // Each may have been the other's witness, and may confirm its store by the other's old records.
    const alike = others.filter((other) => this.wasRestored(other) && other.ipam?.state !== "ready");
    for (const other of alike) this.excuseForgotten(other);
    const isSound = this.network.isSound && this.#disturbedAt < takenAt && !others.some(isDown);
    if (!isSound || alike.length > 0) this.excuseForgotten(host);
  }

  wasCloned(host: Host): boolean {
    return this.#cloned.has(host.identity.key);
  }

  wasRestored(host: Host): boolean {
    return this.#forgotten.has(host);
  }

  excuseForgotten(host: Host): void {
    this.excuses.add("restore", host, this.#forgotten.get(host) ?? []);
  }

  /** Faults stop: every link is sound, every host that was not given up runs. */
  heal(): void {
    this.healed = true;
    for (const host of this.hosts) if (host.launch.spare) this.endClone(host.index);
    this.#cuts.clear();
    for (const { index: from } of this.hosts) {
      for (const { index: to } of this.hosts) {
        this.network.setBlocked(from, to, false);
        this.network.setClogged(from, to, false);
        this.network.link(from, to).relieveAll();
      }
    }
    for (const host of this.hosts) {
      host.relieve();
      if (!host.removed && !host.launch.spare) this.launch(host);
    }
  }

  count(name: string): void {
    this.eventCounts.set(name, (this.eventCounts.get(name) ?? 0) + 1);
  }

  onEvent(host: Host, event: EventOutput): void {
    this.count(event.name);
    for (const listener of this.eventListeners) listener(host, event);
    if (event.name === "connection-up" || event.name === "connection-down") this.linksChangedAt = this.time.now;
    if (event.name === "store-outdated") this.#catchingUp.add(host);
    if ((event.name === "store-confirmed" || event.name === "store-unconfirmed") && this.#catchingUp.delete(host))
      this.ledger.markUncertain(host.ipam?.owned ?? []);
    if (event.name === "store-unconfirmed") this.excuseForgotten(host);
    if (event.name === "space-donated") {
      const start = parseIpv4(String(event.facts["first"])) as Ipv4;
      const given = { start, end: start + Number(event.facts["size"]) };
      this.#clones.get(host)?.given.push(given);
      if (host.launch.spare) this.excuses.add("clone", host, [given]);
      if (host.ejected && host.leaving) this.excuses.add("takeover", host, [given]);
    }
    if (this.#log) this.log(`${host.name} ${event.level} ${event.name} ${JSON.stringify(event.facts)}`);
  }
}

function isDown(host: Host): boolean {
  return !host.running && !host.launch.spare;
}
