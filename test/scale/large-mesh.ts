/**
 * A mesh of many real router cores under virtual time. Hosts, clocks, disks and the network are those of `test/simulation`,
 * without its random faults and its checkers, whose cost grows too fast with the number of hosts.
 */
import { defaultOf } from "../../api/launch-options.ts";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { EventOutput } from "../../base/machine.ts";
import { seededRandom } from "../../base/random.ts";
import { EventQueue } from "../../base/testing/event-queue.ts";
import type { Millis } from "../../base/time.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import type { MeshPeerView, TopologyView } from "../../mesh/mesh-types.ts";
import { Host } from "../simulation/host.ts";
import { unixStartMs } from "../simulation/host-options.ts";
import { Trace } from "../simulation/trace.ts";
import { LightDatapath } from "./light-datapath.ts";
import { found } from "./members.ts";
import { sharedDecoding } from "./shared-decoding.ts";
import { CountingNetwork } from "./traffic.ts";

export interface LargeMeshOptions {
  /** All hosts that may ever run. The first one founds the mesh at once. */
  readonly hosts: number;
  readonly seed: number;
  /** As `--conn-limit`. */
  readonly connectionLimit: number;
  /** Called ten times in each second of virtual time. */
  readonly onProgress?: ((now: Millis) => void) | undefined;
}

export const defaultConnectionLimit = Number(defaultOf("conn-limit"));
const range = parseCidr("10.32.0.0/13") as Cidr;
/** The router's default. */
const restartWindowMs: Millis = 120_000;
/** Each host is launched with these targets. */
const firstHosts = ["h1", "h2", "h3"];
/** The interval at which a condition is polled. */
const pollEveryMs: Millis = 100;
const progressEveryMs: Millis = 100;

/** A large mesh has too many messages for each to be mixed into a hash. */
class NoTrace extends Trace {
  override message(): void {
    // Nothing is kept.
  }
}

export class LargeMesh {
  readonly time = new EventQueue();
  readonly network: CountingNetwork;
  readonly hosts: readonly Host[];
  /** The names of the events that the routers have logged as warnings or errors. */
  readonly warnings: string[] = [];
  /** The index of the host at which the last poll failed. */
  #pollFirst = 0;
  readonly #onProgress: LargeMeshOptions["onProgress"];

  constructor({ hosts, seed, connectionLimit, onProgress }: LargeMeshOptions) {
    this.#onProgress = onProgress;
    const random = (use: number) => seededRandom(Math.imul(seed, 0x9e3779b1) ^ use);
    this.network = new CountingNetwork(this.time, random(0), hosts);
    const { time, network } = this;
    const trace = new NoTrace();
    const decodeCache = sharedDecoding();
    const twinAt = (index: number) => this.host(index).twin;
    this.hosts = Array.from({ length: hosts }, (_, index) => {
      const deps = {
        time,
        network,
        twin: new LightDatapath(index, time, network, random(hosts + index + 1), twinAt),
        crypto: standInCrypto,
        decodeCache,
        random: random(index + 1),
        trace,
        onEvent: ({ level, name }: EventOutput) => {
          if (level === "warn" || level === "error") this.warnings.push(name);
        },
        heldAddresses: () => [],
        onClaimed: () => undefined,
        onContainersGone: () => undefined,
        unixMs: () => unixStartMs + time.now,
        onRing: () => undefined,
      };
      const targets = firstHosts.filter((target) => target !== `h${index + 1}`);
      return new Host(index, deps, { range, restartWindowMs, discovery: true, connectionLimit, targets });
    });
    found(this.hosts);
  }

  get running(): readonly Host[] {
    return this.hosts.filter((host) => host.running);
  }

  host(index: number): Host {
    return this.hosts[index] as Host;
  }

  /** Launches hosts `from` to `to` (exclusive), evenly over `withinMs`, and lets that time pass. */
  startAll(from: number, to: number, withinMs: Millis): void {
    for (let index = from; index < to; index++) {
      const at = ((index - from) / Math.max(1, to - from)) * withinMs;
      this.time.after(at, () => this.host(index).start());
    }
    this.run(withinMs);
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
      this.time.runUntil(Math.min(until, this.time.now + progressEveryMs));
      this.#onProgress?.(this.time.now);
    }
  }

  /** Polls every 100 ms until the check that `condition` returns holds for every running host. Returns false after `limitMs`. */
  until(condition: () => (host: Host) => boolean, limitMs: Millis): boolean {
    const end = this.time.now + limitMs;
    while (!this.allHold(condition())) {
      if (this.time.now >= end) return false;
      this.run(pollEveryMs);
    }
    return true;
  }

  /** Begins with the host that was wrong last time, so that most polls cost one host. */
  allHold(holds: (host: Host) => boolean): boolean {
    const { hosts } = this;
    for (let i = 0; i < hosts.length; i++) {
      const index = (this.#pollFirst + i) % hosts.length;
      const host = hosts[index] as Host;
      if (!host.running || holds(host)) continue;
      this.#pollFirst = index;
      return false;
    }
    return true;
  }

  /** Every running host reaches exactly the running hosts, all see the same links, and no link is stale. */
  converged(): (host: Host) => boolean {
    const running = new Set(this.running.map((host) => host.identity.key));
    const [first] = this.running;
    assert(first, "no host is running");
    const agreed = linksSeenBy(first);
    return (host) => reachesExactly(host, running) && linksSeenBy(host) === agreed;
  }
}

function viewOf(host: Host): TopologyView | undefined {
  return host.router?.topology();
}

function reachesExactly(host: Host, wanted: ReadonlySet<PeerKey>): boolean {
  let reached = 0;
  for (const { key, reachable, stale } of viewOf(host)?.peers.values() ?? []) {
    if (!reachable) continue;
    if (stale || !wanted.has(key)) return false;
    reached++;
  }
  return reached === wanted.size;
}

/** A view never changes, so its sum is computed once for all polls. */
const sums = new WeakMap<TopologyView, number>();

/** A number for all links between reachable peers, as the host sees them. */
function linksSeenBy(host: Host): number {
  const view = viewOf(host);
  return view ? sums.getOrInsertComputed(view, () => sumOfView(view)) : 0;
}

function sumOfView({ peers }: TopologyView): number {
  let sum = 0;
  for (const { key, reachable, connections } of peers.values())
    if (reachable) sum = (sum + sumOfLinks(key, connections)) % 2 ** 40;
  return sum;
}

function sumOfLinks(key: PeerKey, links: MeshPeerView["connections"]): number {
  const weight = Number.parseInt(key.slice(0, 8), 16);
  return links.reduce((sum, { peer }) => (sum + weight * (Number.parseInt(peer.slice(0, 4), 16) + 1)) % 2 ** 40, 0);
}
