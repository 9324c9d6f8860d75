#include "heartbeat.h"

#include "../counters.h"
#include "../nat/endpoint.h"
#include "../nat/hole_punching.h"
#include "../nat/nat_keepalive.h"
#include "../paths/path_comparison.h"
#include "../process/events.h"
#include "../sending/datagram_sender.h"
#include "../tables/peers.h"
#include "direct_paths.h"
#include "mtu_probe.h"

namespace weave {
namespace {

// Whether the missing echoes may only be late, so that the path should not be declared dead yet: its round trip is
// unknown, or the peer's requests still arrive. Returns false if a relay answers, which is better in any case.
bool mayBeSlow(const Peer &peer, Micros now) {
  const DirectPath &path = peer.path;
  if (peer.choice.hasRelayAnswerSince(path.unansweredSince)) return false;
  const bool isAsked = path.askedAt > path.unansweredSince + path.replyTimeout();
  if (path.state == PathState::unknown || isAsked) return path.silence(now) < maybeSlowFor;
  // Waits a little beyond the usual timeout, because the peer's next request may be delayed as well.
  return path.silence(now) + slack < path.silenceMax() + timeoutMin;
}

// Whether the endpoint still answers the probes that measure path quality (path_comparison.h), although heavy loss has
// dropped all recent heartbeats. The path is then not declared dead, and the comparison of paths decides whether the
// traffic moves. That is more stable, because a dead path would get its traffic back after only two echoes.
bool isOnlyLossy(const Peer &peer, Micros now) {
  const std::vector<Path> &paths = peer.choice.paths();
  return std::ranges::any_of(paths, [&](const Path &path) {
    return path.address == peer.endpoint && path.lastEcho > peer.path.unansweredSince && now - path.lastEcho < repeatFor;
  });
}

bool isMeasurement(const uint8_t *heartbeat) {
  return heartbeat[0] == heartbeatMeasurement || heartbeat[0] == heartbeatMeasurementEcho;
}

}  // namespace

void Heartbeats::beat(Peer &peer) {
  if (peer.current == nullptr) return;
  endpoints_.update(peer);
  if (peer.endpoint.isSet()) beatDirectly(peer);
  holePunching_.punchIfDue(peer);
}

void Heartbeats::receive(Session &session, const uint8_t *content, size_t length, const Address &from) {
  if (length < heartbeatBytes) return counters_.add(Counter::dropMalformed);
  counters_.add(Counter::heartbeatsIn);
  Peer &peer = *session.owner;
  if (content[0] == heartbeatEcho) {
    const bool isOfPath = load32(content + 4) == peer.path.id;
    // Ignores a duplicate echo. One request may have been sent from several of our source addresses.
    if (isOfPath && load64(content + 8) == peer.path.answeredRequest) return;
    const bool hasAddress = length > heartbeatBytes + addressBytes;
    const Address observed = hasAddress ? loadAddress(content + heartbeatBytes + 1) : Address{};
    if (isOfPath && hasAddress) holePunching_.observedAs(peer, observed);
    return receiveEcho(peer, content, from, observed);
  }
  if (isMeasurement(content)) return comparison_.receive(session, content, from);
  if (content[0] == heartbeatSegment) return receiveSegment(peer, content + heartbeatBytes, length - heartbeatBytes, from);
  if (content[0] != heartbeatRequest) return counters_.add(Counter::dropVersion);
  if ((content[1] & heartbeatHasCandidates) != 0) return holePunching_.receive(session, content, length, !from.isTcpFallback);
  if (load16(content + 2) != 0) return keepalive_.delayEcho(peer, content, from);
  if (from == peer.endpoint) {
    peer.path.askedAt = now_;
    peer.path.askedIp = from.local;
  }
  paths_.sendEcho(session, content, length, from);
}

void Heartbeats::receiveRelayed(Session &session, Peer &via, uint16_t mtu, const uint8_t *content, size_t length) {
  if (length < heartbeatBytes) return counters_.add(Counter::dropMalformed);
  counters_.add(Counter::heartbeatsIn);
  if (isMeasurement(content)) return comparison_.receiveRelayed(session, via, mtu, content);
  // A relayed echo only serves to confirm the session (sessions.h), which its authentication has done already.
  if (content[0] == heartbeatEcho) return;
  if (content[0] != heartbeatRequest) return counters_.add(Counter::dropVersion);
  if (length > heartbeatBytes) return holePunching_.receive(session, content, length, false);
  if (via.current == nullptr || !via.endpoint.isSet()) return;
  uint8_t echo[heartbeatBytes] = {};
  echo[0] = heartbeatEcho;
  memcpy(echo + 4, content + 4, heartbeatBytes - 4);
  datagrams_.sendHeartbeatBy(via, session, echo, heartbeatBytes);
}

// A peer with traffic sends us several heartbeat requests each second on the direct path. If its data comes through a
// relay and none of these requests arrives, its echoes would not arrive either. So a direct path that was idle is
// declared dead at once, and our replies to the data need not wait until our own requests have timed out.
void Heartbeats::noteRelayedData(Peer &peer) {
  const bool isSilent = now_ - peer.path.heard >= peer.path.silenceMax();
  if (peer.isReachedByUdp() && isSilent && !peer.path.isInUse(now_)) paths_.setState(peer, PathState::dead);
  peer.path.lastUse = now_;
}

void Heartbeats::sendSegment(uint32_t shortId, const std::vector<uint8_t> &payload) {
  Peer *peer = peers_.find(shortId);
  if (peer == nullptr || peer->current == nullptr || !peer->endpoint.isSet() || peer->endpoint.isTcpFallback) return;
  std::vector<uint8_t> heartbeat(heartbeatBytes);
  heartbeat[0] = heartbeatSegment;
  heartbeat.insert(heartbeat.end(), payload.begin(), payload.end());
  datagrams_.sendHeartbeat(*peer->current, peer->endpoint, heartbeat.data(), heartbeat.size());
}

void Heartbeats::beatDirectly(Peer &peer) {
  DirectPath &path = peer.path;
  if (path.hasFailed(now_) && !mayBeSlow(peer, now_) && !isOnlyLossy(peer, now_)) paths_.setState(peer, PathState::dead);
  // Requests are sent at the short interval if the path is busy, unknown or overdue, or is dead but has answered once.
  const bool quick = path.isProbedQuickly(now_) || path.state == PathState::unknown ||
                     (path.state == PathState::dead ? path.echoesInRow > 0 : path.isOverdue(now_));
  const Micros interval = path.isRepeating(now_) ? repeatInterval : busyInterval;
  if (quick ? path.isDue(interval, now_) : keepalive_.isRequestDue(peer)) paths_.sendRequest(peer);
  keepalive_.sendDelayedEcho(peer);
  mtuProber_.probe(peer);
}

void Heartbeats::receiveEcho(Peer &peer, const uint8_t *content, const Address &from, const Address &observed) {
  DirectPath &path = peer.path;
  const uint32_t id = load32(content + 4);
  if (keepalive_.takeEcho(peer, id)) return;
  const Micros sent = load64(content + 8);
  // The echo of any recent request counts, not only of the latest. A request that was sent through a relay has the bit
  // `heartbeatIsRelayed` in its timestamp, so its time is in the future and its echo is ignored here.
  if (sent > now_ || now_ - sent > roundTripMax) return;
  path.load = content[1];
  const size_t datagramBytes = load16(content + 2);
  if (datagramBytes > headerBytes + heartbeatBytes + tagBytes) return mtuProber_.receiveEcho(peer, datagramBytes, sent);
  if (id != path.id) return endpoints_.receiveEcho(peer, id, sent, from, observed);
  // The router may have removed the endpoint since the request, and a path without an address must not count as alive.
  if (!peer.endpoint.isSet()) return;
  endpoints_.confirmSource(peer, from);
  paths_.noteEcho(peer, sent);
}

void Heartbeats::receiveSegment(const Peer &peer, const uint8_t *payload, size_t length, const Address &from) {
  if (length == 0 || length > controlSegmentBytesMax || from.isTcpFallback) return counters_.add(Counter::dropMalformed);
  events_.segment(peer.shortId, payload, length);
}

}  // namespace weave
