/**
 * The metrics of each peer. Series exist for the `peersWithMetricsMax` peers with the most traffic; one gauge counts the rest.
 */
import { pathTo } from "../../api/host-path.ts";
import type { DatapathPeerView, StatusView } from "../../api/status.ts";
import {
  bothWays,
  byReason,
  counter,
  dropsIn,
  gauge,
  type Metric,
  type Sample,
  singleGauge,
} from "../../base/metric.ts";
import type { MetricsReading } from "./reading.ts";

export const peersWithMetricsMax = 256;

const paths = ["direct", "relayed", "tcp", "idle", "unreachable"];
const peerGauge = perPeer(gauge);
const peerCounter = perPeer(counter);

export const peerMetrics: readonly Metric<MetricsReading>[] = [
  peerGauge("peer_path", `1 for the path to the peer, as in weave status: ${paths.join(", ")}.`, ["path"], (peer) =>
    paths.map((path) => [Number(pathTo(peer).path === path), { path }]),
  ),
  peerGauge("peer_rtt_seconds", "Round-trip time of the last probe on the current path to the peer.", [], (peer) => {
    const { rttMicros } = pathTo(peer);
    return [[rttMicros === null ? null : rttMicros / 1e6]];
  }),
  peerGauge(
    "peer_loss_ratio",
    "Fraction of probes in the last minute that did not reach the peer on the current path. Absent when there is no traffic.",
    [],
    (peer) => [[pathTo(peer).loss]],
  ),
  peerGauge("peer_mtu_bytes", "Largest datagram sent to the peer, IP header included.", [], (peer) => [[peer.mtu]]),
  peerCounter("peer_probes_total", "Probes sent on the direct path.", [], (peer) => [[peer.probes]]),
  peerCounter(
    "peer_probes_lost_total",
    "Probes on the direct path that were unanswered when the next one was due.",
    [],
    (peer) => [[peer.probesLost]],
  ),
  peerCounter(
    "peer_bytes_total",
    "Bytes of frames from the peer's containers (in) and to them (out), except on the fast path.",
    ["direction"],
    (peer) => bothWays(peer.bytesIn, peer.bytesOut),
  ),
  peerCounter(
    "peer_fast_path_bytes_total",
    "Bytes of VXLAN datagrams from the peer (in) and to it (out), including headers.",
    ["direction"],
    ({ fast }) => bothWays(fast?.bytesIn ?? undefined, fast?.bytesOut ?? undefined),
  ),
  peerCounter("peer_relayed_bytes_total", "Bytes relayed from other hosts to the peer.", [], (peer) => [
    [peer.relayedBytes ?? null],
  ]),
  peerCounter("peer_relayed_for_bytes_total", "Bytes relayed from the peer to other hosts.", [], (peer) => [
    [peer.relayedForBytes],
  ]),
  peerCounter("peer_dropped_packets_total", "Dropped packets from or to the peer, by reason.", ["reason"], (peer) =>
    byReason(dropsIn(peer.drops)),
  ),
  singleGauge("peers_omitted", "Peers left out of the weave_peer_* metrics because there are too many.", ({ status }) =>
    Math.max(0, status.datapath.peers.length - peersWithMetricsMax),
  ),
];

/**
 * Wraps `gauge` or `counter`, so that it defines a metric with one or more series for each peer. Each series gets the
 * labels `peer` and `name`, followed by the metric's own labels.
 */
function perPeer(metric: typeof gauge<MetricsReading>) {
  return (name: string, help: string, labels: readonly string[], read: (peer: DatapathPeerView) => readonly Sample[]) =>
    metric(name, help, ["peer", "name", ...labels], ({ status }) =>
      shownPeers(status).flatMap((peer) =>
        read(peer).map(([value, own]) => [value, { peer: peer.id, name: peer.name, ...own }] as const),
      ),
    );
}

function shownPeers({ datapath }: StatusView): readonly DatapathPeerView[] {
  const traffic = (peer: DatapathPeerView) =>
    peer.bytesIn + peer.bytesOut + (peer.fast?.bytesIn ?? 0) + (peer.fast?.bytesOut ?? 0);
  return datapath.peers
    .toSorted((a, b) => traffic(b) - traffic(a) || (a.id < b.id ? -1 : 1))
    .slice(0, peersWithMetricsMax);
}
