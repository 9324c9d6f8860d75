/**
 * The metrics of each peer. Series exist for the `peersMax` peers with the most traffic; one gauge counts the rest.
 */
import type { DatapathPeerView, StatusView } from "../../api/status.ts";
import { bothWays, counter, drops, gauge, type Metric, type Sample, seconds, whole } from "../../base/metric.ts";
import type { Reading } from "./reading.ts";

export const peersMax = 256;

const paths = ["fast", "sleeve", "relay", "idle", "none"];
const perPeerLabels = ["peer", "name"];

export const peerMetrics: readonly Metric<Reading>[] = [
  gauge(
    "peer_path",
    "1 for the path in use to the peer: fast, sleeve, relay, idle or none.",
    [...perPeerLabels, "path"],
    perPeer((peer) => paths.map((path) => [Number(peer.path === path), { path }])),
  ),
  gauge(
    "peer_session_info",
    "1 while there is a session with the peer. The label names the cipher suite.",
    [...perPeerLabels, "suite"],
    perPeer((peer) => (peer.suite === null ? [] : [[1, { suite: peer.suite }]])),
  ),
  gauge(
    "peer_session_refused",
    "1 while no session can be agreed with the peer. The label gives the reason.",
    [...perPeerLabels, "reason"],
    perPeer((peer) => (peer.refusal === null ? [] : [[1, { reason: peer.refusal }]])),
  ),
  gauge(
    "peer_rtt_seconds",
    "Round-trip time of the last probe of the direct path.",
    perPeerLabels,
    perPeer((peer) => [[peer.rttMicros === null ? null : peer.rttMicros / 1e6]]),
  ),
  gauge(
    "peer_mtu_bytes",
    "Largest datagram sent to the peer, IP header included.",
    perPeerLabels,
    perPeer((peer) => [[peer.mtu]]),
  ),
  gauge(
    "peer_answer_age_seconds",
    "Time since the peer answered a probe of the direct path. Up to 4 minutes is normal without traffic.",
    perPeerLabels,
    perPeer((peer) => [[seconds(peer.echoMs)]]),
  ),
  counter(
    "peer_probes_total",
    "Probes sent on the direct path.",
    perPeerLabels,
    perPeer((peer) => [[peer.probes]]),
  ),
  counter(
    "peer_probes_lost_total",
    "Probes of the direct path that were unanswered when the next one was due.",
    perPeerLabels,
    perPeer((peer) => [[peer.probesLost]]),
  ),
  counter(
    "peer_frames_total",
    "Frames from the peer's containers (in) and to them (out), by sleeve or relay.",
    [...perPeerLabels, "direction"],
    perPeer((peer) => bothWays(peer.framesIn, peer.framesOut)),
  ),
  counter(
    "peer_bytes_total",
    "Bytes of frames from the peer's containers (in) and to them (out), by sleeve or relay.",
    [...perPeerLabels, "direction"],
    perPeer((peer) => bothWays(peer.bytesIn, peer.bytesOut)),
  ),
  counter(
    "peer_fast_path_datagrams_total",
    "VXLAN datagrams from the peer (in) and to it (out), including probes. An offloaded batch counts once.",
    [...perPeerLabels, "direction"],
    perPeer(({ fast }) => bothWays(fast?.packetsIn ?? undefined, fast?.packetsOut ?? undefined)),
  ),
  counter(
    "peer_fast_path_bytes_total",
    "Bytes of VXLAN datagrams from the peer (in) and to it (out), including headers.",
    [...perPeerLabels, "direction"],
    perPeer(({ fast }) => bothWays(fast?.bytesIn ?? undefined, fast?.bytesOut ?? undefined)),
  ),
  counter(
    "peer_fast_path_probes_total",
    "Full-size probes sent on the fast path.",
    perPeerLabels,
    perPeer(({ fast }) => [[fast?.probes ?? null]]),
  ),
  counter(
    "peer_fast_path_probes_lost_total",
    "Full-size probes of the fast path that were not answered in time.",
    perPeerLabels,
    perPeer(({ fast }) => [[fast?.probesLost ?? null]]),
  ),
  gauge(
    "peer_fast_path_rtt_seconds",
    "Round-trip time of the last full-size probe of the fast path.",
    perPeerLabels,
    perPeer(({ fast }) => [[typeof fast?.rttMicros === "number" ? fast.rttMicros / 1e6 : null]]),
  ),
  counter(
    "peer_relayed_datagrams_total",
    "Datagrams relayed from other hosts to the peer.",
    perPeerLabels,
    perPeer((peer) => [[peer.relayed]]),
  ),
  counter(
    "peer_relayed_bytes_total",
    "Bytes relayed from other hosts to the peer.",
    perPeerLabels,
    perPeer((peer) => [[peer.relayedBytes ?? null]]),
  ),
  counter(
    "peer_relayed_for_bytes_total",
    "Bytes relayed from the peer to other hosts.",
    perPeerLabels,
    perPeer((peer) => [[peer.relayedForBytes]]),
  ),
  gauge(
    "peer_relay_rtt_seconds",
    "Round-trip time to the peer through the relay in use, which the label names.",
    [...perPeerLabels, "relay"],
    perPeer(({ candidates }) => {
      const relay = candidates.find(({ path, state }) => path === "relay" && state === "in-use");
      return typeof relay?.rttMicros === "number" ? [[relay.rttMicros / 1e6, { relay: relay.via ?? "" }]] : [];
    }),
  ),
  counter(
    "peer_dropped_packets_total",
    "Dropped packets from or to the peer, by reason.",
    [...perPeerLabels, "reason"],
    perPeer((peer) => drops(peer.drops)),
  ),
  gauge(
    "peers_omitted",
    "Peers left out of the weave_peer_* metrics because there are too many.",
    [],
    whole(({ status }) => Math.max(0, status.datapath.peers.length - peersMax)),
  ),
];

/** A series for each peer, or several. */
function perPeer(read: (peer: DatapathPeerView) => readonly Sample[]): (reading: Reading) => readonly Sample[] {
  return ({ status }) =>
    shownPeers(status).flatMap((peer) =>
      read(peer).map(([value, labels]) => [value, { peer: peer.id, name: peer.name, ...labels }] as const),
    );
}

function shownPeers({ datapath }: StatusView): readonly DatapathPeerView[] {
  const traffic = (peer: DatapathPeerView) =>
    peer.bytesIn + peer.bytesOut + (peer.fast?.bytesIn ?? 0) + (peer.fast?.bytesOut ?? 0);
  return datapath.peers.toSorted((a, b) => traffic(b) - traffic(a) || (a.id < b.id ? -1 : 1)).slice(0, peersMax);
}
