/**
 * The metrics of each peer. Series exist for the `peersMax` peers with the most traffic; one gauge counts the rest.
 */
import type { DatapathPeerView, StatusView } from "../../api/status.ts";
import {
  bothWays,
  byReason,
  counter,
  dropsIn,
  gauge,
  type Metric,
  type Sample,
  seconds,
  singleGauge,
} from "../../base/metric.ts";
import type { Reading } from "./reading.ts";

export const peersMax = 256;

const paths = ["fast", "sleeve", "relay", "idle", "none"];
const peerGauge = perPeer(gauge);
const peerCounter = perPeer(counter);

export const peerMetrics: readonly Metric<Reading>[] = [
  peerGauge("peer_path", "1 for the path in use to the peer: fast, sleeve, relay, idle or none.", ["path"], (peer) =>
    paths.map((path) => [Number(peer.path === path), { path }]),
  ),
  peerGauge(
    "peer_session_info",
    "1 while there is a session with the peer. The label names the cipher suite.",
    ["suite"],
    (peer) => (peer.suite === null ? [] : [[1, { suite: peer.suite }]]),
  ),
  peerGauge(
    "peer_session_refused",
    "1 while no session can be agreed with the peer. The label gives the reason.",
    ["reason"],
    (peer) => (peer.refusal === null ? [] : [[1, { reason: peer.refusal }]]),
  ),
  peerGauge("peer_rtt_seconds", "Round-trip time of the last probe of the direct path.", [], (peer) => [
    [peer.rttMicros === null ? null : peer.rttMicros / 1e6],
  ]),
  peerGauge("peer_mtu_bytes", "Largest datagram sent to the peer, IP header included.", [], (peer) => [[peer.mtu]]),
  peerGauge(
    "peer_answer_age_seconds",
    "Time since the peer answered a probe of the direct path. Up to 4 minutes is normal without traffic.",
    [],
    (peer) => [[seconds(peer.echoMs)]],
  ),
  peerCounter("peer_probes_total", "Probes sent on the direct path.", [], (peer) => [[peer.probes]]),
  peerCounter(
    "peer_probes_lost_total",
    "Probes of the direct path that were unanswered when the next one was due.",
    [],
    (peer) => [[peer.probesLost]],
  ),
  peerCounter(
    "peer_frames_total",
    "Frames from the peer's containers (in) and to them (out), by sleeve or relay.",
    ["direction"],
    (peer) => bothWays(peer.framesIn, peer.framesOut),
  ),
  peerCounter(
    "peer_bytes_total",
    "Bytes of frames from the peer's containers (in) and to them (out), by sleeve or relay.",
    ["direction"],
    (peer) => bothWays(peer.bytesIn, peer.bytesOut),
  ),
  peerCounter(
    "peer_fast_path_datagrams_total",
    "VXLAN datagrams from the peer (in) and to it (out), including probes. An offloaded batch counts once.",
    ["direction"],
    ({ fast }) => bothWays(fast?.packetsIn ?? undefined, fast?.packetsOut ?? undefined),
  ),
  peerCounter(
    "peer_fast_path_bytes_total",
    "Bytes of VXLAN datagrams from the peer (in) and to it (out), including headers.",
    ["direction"],
    ({ fast }) => bothWays(fast?.bytesIn ?? undefined, fast?.bytesOut ?? undefined),
  ),
  peerCounter("peer_fast_path_probes_total", "Full-size probes sent on the fast path.", [], ({ fast }) => [
    [fast?.probes ?? null],
  ]),
  peerCounter(
    "peer_fast_path_probes_lost_total",
    "Full-size probes of the fast path that were not answered in time.",
    [],
    ({ fast }) => [[fast?.probesLost ?? null]],
  ),
  peerGauge(
    "peer_fast_path_rtt_seconds",
    "Round-trip time of the last full-size probe of the fast path.",
    [],
    ({ fast }) => [[typeof fast?.rttMicros === "number" ? fast.rttMicros / 1e6 : null]],
  ),
  peerCounter("peer_relayed_datagrams_total", "Datagrams relayed from other hosts to the peer.", [], (peer) => [
    [peer.relayed],
  ]),
  peerCounter("peer_relayed_bytes_total", "Bytes relayed from other hosts to the peer.", [], (peer) => [
    [peer.relayedBytes ?? null],
  ]),
  peerCounter("peer_relayed_for_bytes_total", "Bytes relayed from the peer to other hosts.", [], (peer) => [
    [peer.relayedForBytes],
  ]),
  peerGauge(
    "peer_relay_rtt_seconds",
    "Round-trip time to the peer through the relay in use, which the label names.",
    ["relay"],
    ({ candidates }) => {
      const relay = candidates.find(({ path, state }) => path === "relay" && state === "in-use");
      return typeof relay?.rttMicros === "number" ? [[relay.rttMicros / 1e6, { relay: relay.via ?? "" }]] : [];
    },
  ),
  peerCounter("peer_dropped_packets_total", "Dropped packets from or to the peer, by reason.", ["reason"], (peer) =>
    byReason(dropsIn(peer.drops)),
  ),
  singleGauge("peers_omitted", "Peers left out of the weave_peer_* metrics because there are too many.", ({ status }) =>
    Math.max(0, status.datapath.peers.length - peersMax),
  ),
];

/** Makes metrics with a series for each peer, or several. They get the labels `peer` and `name` before their own. */
function perPeer(metric: typeof gauge<Reading>) {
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
  return datapath.peers.toSorted((a, b) => traffic(b) - traffic(a) || (a.id < b.id ? -1 : 1)).slice(0, peersMax);
}
