/** Describes this host for the map of the mesh, on this host and on others that ask. */

import { pathTo } from "../../api/host-path.ts";
import type { FlowView, MapPathView } from "../../api/mesh-map.ts";
import { version } from "../../api/version.ts";
import type { Millis } from "../../base/time.ts";
import type { Exchanged } from "../../features/flows/exchanged.ts";
import type { Description } from "../../gossip/survey/description.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { datapathPeerView, namesIn, type ShellFacts } from "../status/status-view.ts";

export interface SelfFacts
  extends Pick<ShellFacts, "mtu" | "fastPath" | "warnings">,
    Pick<Description, "address" | "exposed" | "ready" | "traffic" | "cutOff"> {
  /** The busiest first. */
  readonly flows: readonly FlowView[];
  /** Traffic on plain routes, taken from flows, because the kernel does not count it by peer. */
  readonly routed: Exchanged | undefined;
}

/** The traffic on the path to a peer since its counters began. */
interface Passed {
  /** The counts come from the last hour's flows, so they can decrease. */
  readonly isByFlows: boolean;
  readonly bytesIn: number | undefined;
  readonly bytesOut: number | undefined;
  readonly probes: number;
  readonly probesLost: number;
}

interface Reading {
  /** When the datapath process counted. */
  readonly at: Millis;
  readonly passed: ReadonlyMap<string, Passed>;
}

type Rates = Pick<MapPathView, "loss" | "bytesInPerSecond" | "bytesOutPerSecond">;

/** The window for rates. A shorter one would show bursts, and a longer one would not be current. */
const countingMs = { least: 900, wanted: 2_000, most: 60_000 };
const noRates: Rates = { loss: null, bytesInPerSecond: null, bytesOutPerSecond: null };

/** Describes this host repeatedly: everything is current, and rates and losses are those of the last two seconds. */
export class SelfDescription {
  /** Oldest first. Only the first may be older than `countingMs.wanted`. */
  #readings: readonly Reading[] = [];

  describe(status: RouterStatus, now: Millis, facts: SelfFacts): Description {
    const named = namesIn(status);
    const peers = status.datapath.peers.map((peer) => {
      const { path } = peer;
      const via = path.kind === "relay" ? named(path.via).id : null;
      const routed = facts.routed?.get(peer.key);
      return { ...datapathPeerView(peer, status.datapath, { ...facts, now }, named), via, routed };
    });
    const at = status.datapath.asOf - (status.datapath.process?.answeredMs ?? 0);
    const rates = this.#count({ at, passed: new Map(peers.map((peer) => [peer.id, passedOf(peer)])) });
    const paths = peers.map((peer): MapPathView => {
      const { id: to, path: last } = peer;
      // As in `weave status`: an idle pair may have found a direct path since its last packet.
      const { path: next, rttMicros } = pathTo(peer);
      const isFound = next === "direct" && last === "relay";
      const path = next === "tcp" ? "tcp" : isFound ? "sleeve" : last;
      const via = path === "relay" ? peer.via : null;
      const why = isFound ? "the direct path works again" : peer.why;
      const encrypted = status.datapath.encrypted && path !== "fast";
      return { to, path, via, why, rttMicros, ...(rates.get(to) ?? noRates), encrypted };
    });
    return {
      version,
      cutOff: facts.cutOff,
      traffic: facts.traffic,
      paths: paths.toSorted((a, b) => weightOf(b) - weightOf(a)),
      warnings: facts.warnings,
      address: facts.address,
      exposed: facts.exposed,
      ready: facts.ready,
      behindNat: isBehindNat(status),
      flows: facts.flows,
    };
  }

  #count(reading: Reading): ReadonlyMap<string, Rates> {
    const { least, wanted, most } = countingMs;
    const last = this.#readings.at(-1);
    if (last === undefined || reading.at > last.at) {
      const readings = [...this.#readings, reading].filter(({ at }) => at >= reading.at - most);
      const first = readings.findLastIndex(({ at }) => at <= reading.at - wanted);
      this.#readings = readings.slice(Math.max(0, first));
    }
    const [from, to] = [this.#readings[0] as Reading, this.#readings.at(-1) as Reading];
    if (to.at - from.at < least) return new Map();
    return new Map(
      [...to.passed].map(([peer, now]) => {
        const then = from.passed.get(peer);
        return [peer, then === undefined ? noRates : ratesBetween(then, now, to.at - from.at)];
      }),
    );
  }
}

type CountedPeer = ReturnType<typeof datapathPeerView> & {
  readonly routed: ReturnType<Exchanged["get"]>;
};

function passedOf({ path, bytesIn, bytesOut, probes, probesLost, fast, routed }: CountedPeer): Passed {
  const isByFlows = path === "fast" && (fast?.bytesIn ?? null) === null;
  return {
    isByFlows,
    bytesIn: isByFlows ? routed?.bytesIn : bytesIn + (fast?.bytesIn ?? 0),
    bytesOut: isByFlows ? routed?.bytesOut : bytesOut + (fast?.bytesOut ?? 0),
    probes: probes + (fast?.probes ?? 0),
    probesLost: probesLost + (fast?.probesLost ?? 0),
  };
}

function ratesBetween(then: Passed, now: Passed, ms: Millis): Rates {
  const rate = (to: number | undefined, from: number | undefined) => {
    if (to === undefined || from === undefined || now.isByFlows !== then.isByFlows) return null;
    if (now.isByFlows && to < from) return null;
    // The counters of a new path start at zero.
    return Math.round((1_000 * Math.max(0, to - from)) / ms);
  };
  const probes = now.probes - then.probes;
  return {
    loss: probes > 0 ? Math.min(1, Math.max(0, now.probesLost - then.probesLost) / probes) : null,
    bytesInPerSecond: rate(now.bytesIn, then.bytesIn),
    bytesOutPerSecond: rate(now.bytesOut, then.bytesOut),
  };
}

/** The most important paths come first, because the number of paths is limited. */
function weightOf({ path, bytesInPerSecond, bytesOutPerSecond }: MapPathView): number {
  return (path === "idle" ? 0 : 1) + (bytesInPerSecond ?? 0) + (bytesOutPerSecond ?? 0);
}

function isBehindNat({ mesh }: RouterStatus): boolean {
  return mesh.connections.some(({ outbound, byDatagrams, translated }) => (outbound || byDatagrams) && translated);
}
