/**
 * A mesh of many real router cores under virtual time: the hosts, clock, disk gate and underlay of `test/simulation`, a
 * datapath process that moves nothing, the stand-in for cryptography. No random faults: hosts start and stop, the mesh
 * is cut and healed, by the caller. It counts bytes at the sockets and processor time of this process.
 */
import { type Cidr, parseCidr } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { seededRandom } from "../../base/random.ts";
import { EventQueue } from "../../base/testing/event-queue.ts";
import type { Millis } from "../../base/time.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import type { PeerView, TopologyView } from "../../mesh/mesh-types.ts";
import type { RecordReader } from "../../mesh/record-reader.ts";
import { createRouterCore } from "../../router/core.ts";
import { Host } from "../simulation/host.ts";
import { Trace } from "../simulation/trace.ts";
import { LightDatapath } from "./light-datapath.ts";
import { found } from "./members.ts";
import { sharedRecords, sharedWrites } from "./shared-records.ts";
import { CountingNetwork, type Tally, tallyOf } from "./traffic.ts";

export interface LargeMeshOptions {
  /** All that may ever run; the first founds the mesh at once, the others are started by `start`. */
  readonly hosts: number;
  readonly seed: number;
  /** As `--conn-limit`; 0: none. */
  readonly connectionLimit: number;
  /** The targets of host `index` (`h1`, `h2` ..); by default the first three hosts. */
  readonly targets?: (index: number) => readonly string[];
  readonly restartWindowMs?: Millis;
  /** Called twice a minute with the progress. */
  readonly progress?: (line: string) => void;
}

const range = parseCidr("10.32.0.0/12") as Cidr;
const firstHosts = ["h1", "h2", "h3"];
/** The interval at which a condition is polled. */
const lookEveryMs: Millis = 100;
/** Virtual time that passes between two looks at the wall's clock. */
const stretchMs: Millis = 1_000;
const tellEveryMs: Millis = 30_000;

/** A large mesh has too many messages for each to be mixed into a hash. */
class NoTrace extends Trace {
  override message(): void {
    // nothing is kept
  }
}

export class LargeMesh {
  readonly time = new EventQueue();
  readonly network: CountingNetwork;
  readonly hosts: readonly Host<LightDatapath>[];
  /** Event lines by name. */
  readonly events = new Map<string, number>();
  /** This process's CPU time while virtual time ran. */
  cpuMicros = 0;
  readonly #records: RecordReader;
  /** The host at which the last check failed. */
  #lookFirst = 0;
  readonly #progress: ((line: string) => void) | undefined;
  #toldAt: Millis = performance.now();

  constructor(options: LargeMeshOptions) {
    const { hosts, seed, connectionLimit, targets, restartWindowMs = 120_000 } = options;
    this.#progress = options.progress;
    const random = (use: number) => seededRandom(Math.imul(seed, 0x9e3779b1) ^ use);
    this.network = new CountingNetwork(this.time, random(0), hosts);
    this.network.bytesOf = new Float64Array(hosts);
    const trace = new NoTrace();
    const { time, network } = this;
    const crypto = standInCrypto;
    const createRouter: typeof createRouterCore = (deps, launch) =>
      createRouterCore({ ...deps, records: this.#records }, launch);
    this.hosts = Array.from({ length: hosts }, (_, index) => {
      const twin = new LightDatapath(time, index);
      const deps = {
        time,
        network,
        twin,
        crypto,
        random: random(index + 1),
        trace,
        createRouter,
        onEvent: ({ name }: { readonly name: string }) => void this.events.set(name, (this.events.get(name) ?? 0) + 1),
        holdings: () => [],
        onRing: () => undefined,
      };
      return new Host(index, deps, {
        range,
        restartWindowMs,
        discovery: true,
        connectionLimit,
        targets: (targets?.(index) ?? firstHosts).filter((target) => target !== `h${index + 1}`),
      });
    });
    const keep = sharedWrites();
    for (const { disk } of this.hosts) disk.keep = keep;
    const keys = this.hosts.map((host) => host.identity.key);
    this.#records = sharedRecords(crypto, keys);
    found(this.hosts);
  }

  get running(): readonly Host<LightDatapath>[] {
    return this.hosts.filter((host) => host.running);
  }

  host(index: number): Host<LightDatapath> {
    return this.hosts[index] as Host<LightDatapath>;
  }

  /** Launches hosts `from` to `to` (exclusive), evenly over `withinMs`; runs no time. */
  startAll(from: number, to: number, withinMs: Millis): void {
    for (let index = from; index < to; index++) {
      const at = ((index - from) / Math.max(1, to - from)) * withinMs;
      this.time.after(at, () => this.host(index).start());
    }
  }

  /** Cuts or heals every link between the two sides. */
  cut(isLeft: (index: number) => boolean, blocked: boolean): void {
    for (const { index: from } of this.hosts)
      for (const { index: to } of this.hosts)
        if (isLeft(from) !== isLeft(to)) this.network.setBlocked(from, to, blocked);
  }

  /** Lets virtual time pass. */
  run(ms: Millis): void {
    const until = this.time.now + ms;
    while (this.time.now < until) {
      const before = process.cpuUsage();
      this.time.runUntil(Math.min(until, this.time.now + stretchMs));
      const { user, system } = process.cpuUsage(before);
      this.cpuMicros += user + system;
      this.#tell();
    }
  }

  #tell(): void {
    if (performance.now() < this.#toldAt + tellEveryMs) return;
    this.#toldAt = performance.now();
    const seconds = (this.time.now / 1_000).toFixed(1);
    const gigabytes = (process.memoryUsage.rss() / 2 ** 30).toFixed(1);
    const spent = Math.round(this.cpuMicros / 1e6);
    this.#progress?.(`  at ${seconds} s of virtual time, after ${spent} s of processor, ${gigabytes} GB`);
  }

  /**
   * Polls every 100 ms until the condition from `look` holds for every running host. Returns the time taken, or
   * undefined after `limitMs`.
   */
  until(look: () => (host: Host<LightDatapath>) => boolean, limitMs: Millis): Millis | undefined {
    const began = this.time.now;
    while (!this.allHold(look())) {
      if (this.time.now - began >= limitMs) return undefined;
      this.run(lookEveryMs);
    }
    return this.time.now - began;
  }

  /** Begins with the host that was wrong last time, so that most looks cost one host. */
  allHold(holds: (host: Host<LightDatapath>) => boolean): boolean {
    const { hosts } = this;
    for (let i = 0; i < hosts.length; i++) {
      const index = (this.#lookFirst + i) % hosts.length;
      const host = hosts[index] as Host<LightDatapath>;
      if (!host.running || holds(host)) continue;
      this.#lookFirst = index;
      return false;
    }
    return true;
  }

  /** Every running host reaches exactly the running hosts, all see the same links, and no link is stale. */
  converged(): (host: Host<LightDatapath>) => boolean {
    const running = new Set(this.running.map((host) => host.identity.key));
    const [first] = this.running;
    assert(first, "no host is running");
    const agreed = linksSeenBy(first);
    return (host) => reachesExactly(host, running) && linksSeenBy(host) === agreed;
  }

  tally(): Tally {
    return tallyOf(this.network);
  }
}

export function viewOf(host: Host<LightDatapath>): TopologyView | undefined {
  return host.router?.topology();
}

export function reachesExactly(host: Host<LightDatapath>, wanted: ReadonlySet<PeerKey>): boolean {
  let reached = 0;
  for (const { key, reachable, stale } of viewOf(host)?.peers.values() ?? []) {
    if (!reachable) continue;
    if (stale || !wanted.has(key)) return false;
    reached++;
  }
  return reached === wanted.size;
}

/** A number for all links between reachable peers, as the host sees them. */
function linksSeenBy(host: Host<LightDatapath>): number {
  let sum = 0;
  for (const { key, reachable, connections } of viewOf(host)?.peers.values() ?? [])
    if (reachable) sum = (sum + sumOfLinks(key, connections)) % 2 ** 40;
  return sum;
}

/** Caches the sums of lists that hosts share. */
const sums = new WeakMap<PeerView["connections"], number>();

function sumOfLinks(key: PeerKey, links: PeerView["connections"]): number {
  const known = sums.get(links);
  if (known !== undefined) return known;
  const weight = Number.parseInt(key.slice(0, 8), 16);
  const sum = links.reduce(
    (all, { peer }) => (all + weight * (Number.parseInt(peer.slice(0, 4), 16) + 1)) % 2 ** 40,
    0,
  );
  sums.set(links, sum);
  return sum;
}
