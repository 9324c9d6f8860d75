/** Describes this host for the map of the mesh, on this host and on others that ask. */

import { pathTo } from "../../api/host-path.ts";
import type { MapPathView } from "../../api/mesh-map.ts";
import { version } from "../../api/version.ts";
import type { Millis } from "../../base/time.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { datapathPeerView, hostNamesIn, type ShellFacts } from "../status/status-view.ts";

export type SelfFacts = Pick<ShellFacts, "fastPath"> &
  Pick<
    HostDescription,
    "warnings" | "warningCounts" | "address" | "exposed" | "ready" | "traffic" | "cutOff" | "published" | "flows"
  >;

type Peer = ReturnType<typeof datapathPeerView>;

interface Reading {
  /** When the datapath process read these counters. */
  readonly at: Millis;
  /** The total numbers of probes sent and lost, by the peer's id. */
  readonly probes: ReadonlyMap<string, { readonly sent: number; readonly lost: number }>;
}

/**
 * The window over which packet loss is measured. A shorter one would show bursts, and a longer one would lag behind.
 */
const countingMs = { least: 900, wanted: 2_000, most: 60_000 };

/** Describes this host on each request. All values are current, except packet loss, which covers the last 2 seconds. */
export class SelfDescription {
  /** Recent readings of the probe counters, oldest first. Only the first may be older than `countingMs.wanted`. */
  #readings: readonly Reading[] = [];

  describe(status: RouterStatus, now: Millis, facts: SelfFacts): HostDescription {
    const named = hostNamesIn(status);
    const peers = status.datapath.peers.map((peer) => {
      const { path } = peer;
      const via = path.kind === "relay" ? named(path.via).id : null;
      return { ...datapathPeerView(peer, status.datapath, { ...facts, now }, named), via };
    });
    const at = status.datapath.asOf - (status.datapath.process?.answeredMs ?? 0);
    const losses = this.#losses({ at, probes: new Map(peers.map((peer) => [peer.id, probesOf(peer)])) });
    const paths = peers.toSorted(mostImportantFirst).map((peer): MapPathView => {
      const { id: to, path: last } = peer;
      // Show the path that the next packet would take, as `weave status` does: an idle pair of hosts may have found a
      // direct path since its last packet.
      const { path: next, rttMicros, endpoint, interface: device, loss: measuredLoss } = pathTo(peer);
      const isFound = next === "direct" && last === "relay";
      const udpPath = isFound ? "sleeve" : last;
      const path = next === "tcp" ? "tcp" : udpPath;
      const via = path === "relay" ? peer.via : null;
      const why = isFound ? "the direct path is working again" : peer.why;
      const encrypted = status.datapath.encrypted && path !== "fast";
      // Heartbeats show the current loss of a direct path, even without traffic. They are not sent through relays, so a
      // relayed path shows the loss that `weave status` reports.
      const loss = path === "relay" ? measuredLoss : (losses.get(to) ?? null);
      return { to, path, via, why, rttMicros, loss, endpoint, interface: device, encrypted };
    });
    return {
      version,
      cutOff: facts.cutOff,
      traffic: facts.traffic,
      paths,
      published: facts.published,
      warnings: facts.warnings,
      warningCounts: facts.warningCounts,
      address: facts.address,
      exposed: facts.exposed,
      ready: facts.ready,
      behindNat: isBehindNat(status),
      flows: facts.flows,
    };
  }

  /** Stores the reading, and returns the loss ratio, from 0 to 1, of each peer that was probed in the window. */
  #losses(reading: Reading): ReadonlyMap<string, number> {
    const { least, wanted, most } = countingMs;
    const last = this.#readings.at(-1);
    if (last === undefined || reading.at > last.at) {
      const readings = [...this.#readings, reading].filter(({ at }) => at >= reading.at - most);
      const first = readings.findLastIndex(({ at }) => at <= reading.at - wanted);
      this.#readings = readings.slice(Math.max(0, first));
    }
    const from = this.#readings[0] as Reading;
    const to = this.#readings.at(-1) as Reading;
    const losses = new Map<string, number>();
    if (to.at - from.at < least) return losses;
    for (const [peer, { sent, lost }] of to.probes) {
      const then = from.probes.get(peer);
      // The counters can go backwards, because those of a new path start at zero.
      if (then !== undefined && sent > then.sent)
        losses.set(peer, Math.min(1, Math.max(0, lost - then.lost) / (sent - then.sent)));
    }
    return losses;
  }
}

function probesOf({ probes, probesLost, fast }: Peer) {
  return { sent: probes + (fast?.probes ?? 0), lost: probesLost + (fast?.probesLost ?? 0) };
}

/** Sorts paths in use before idle ones, and then the busiest first, because a description has room for only some. */
function mostImportantFirst(a: Peer, b: Peer): number {
  const bytesOf = ({ bytesIn, bytesOut, fast }: Peer) =>
    bytesIn + bytesOut + (fast?.bytesIn ?? 0) + (fast?.bytesOut ?? 0);
  return Number(a.path === "idle") - Number(b.path === "idle") || bytesOf(b) - bytesOf(a);
}

function isBehindNat({ mesh }: RouterStatus): boolean {
  return mesh.connections.some(({ outbound, byDatagrams, translated }) => (outbound || byDatagrams) && translated);
}
