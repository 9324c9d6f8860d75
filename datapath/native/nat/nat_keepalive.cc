#include "nat_keepalive.h"

#include <algorithm>

#include "../frames/datagram.h"
#include "../liveness/direct_paths.h"
#include "../process/events.h"
#include "../sending/datagram_sender.h"
#include "../tables/peers.h"

namespace weave {
namespace {

// How late the delayed echo of a NAT timeout test may be, beyond the round trip. The wait must end before the peer's
// next request is due. An expired NAT mapping would drop that request, and the peer would get no answer.
constexpr Micros echoGrace = 1_s;
// The longest silence that a peer's test may ask of us, as a multiple of our own keepalive interval. The test keeps us
// silent as well, and our own NAT may time out sooner than the peer's.
constexpr unsigned intervalsSilentMax = 3;
// With a keepalive interval of at least `takeTurnsFrom`, the two hosts alternate in sending requests. The host that
// sent the last echo sends its request `turnLead` early, before the other host does.
constexpr Micros takeTurnsFrom = 10_s;
constexpr Micros turnLead = 1_s;
constexpr Micros deadIntervalMax = 30_s;

}  // namespace

void NatKeepalive::setInterval(Micros interval) { interval_ = std::clamp(interval, idleInterval, keepAliveMax); }

bool NatKeepalive::isRequestDue(const Peer &peer) const {
  const DirectPath &path = peer.path;
  if (path.isInUse(now_)) return path.isDue(idleInterval, now_);
  if (isKeptSilent(peer)) return false;
  const Micros interval = idleIntervalOf(peer);
  // An echo that we sent has refreshed the NAT mapping as well as a request would have.
  const bool hasEchoed = path.askedAt > path.lastRequest && path.askedIp == peer.endpoint.local;
  if (interval < takeTurnsFrom || !hasEchoed) return path.isDue(interval, now_);
  return now_ - path.askedAt + turnLead >= interval || path.isDue(2 * interval, now_);
}

void NatKeepalive::measureTimeout(uint32_t shortId, Micros silence) {
  endTest("unknown");
  test_.peer = shortId;
  test_.silence = silence;
  test_.since = now_;
  const Peer *peer = peers_.find(shortId);
  const bool isAtRest = peer != nullptr && peer->current != nullptr && peer->isReachedByUdp() &&
                        peer->path.unansweredSince == 0 && !peer->path.isWatched(now_);
  if (!isAtRest || peer->delayedEcho.at != 0) return endTest("unknown");
  while (test_.id == 0) test_.id = randombytes_random();
  uint8_t heartbeat[heartbeatBytes] = {};
  writeRequest(heartbeat, test_.id, now_);
  store16(heartbeat + 2, static_cast<uint16_t>(silence / 1_s));
  datagrams_.sendHeartbeat(*peer->current, peer->endpoint, heartbeat, heartbeatBytes);
}

void NatKeepalive::noteHeard(const Peer &peer) {
  if (test_.peer == peer.shortId) test_.heard++;
}

bool NatKeepalive::takeEcho(const Peer &peer, uint32_t id) {
  if (test_.peer != peer.shortId || test_.id != id) return false;
  // The test is valid only if the path was really silent. A peer that cannot stay silent for so long answers at once,
  // and any other datagram would have refreshed the NAT mapping.
  const bool wasSilent = now_ - test_.since + 1_s > test_.silence && test_.heard == 1;
  endTest(wasSilent ? "kept" : "unknown");
  return true;
}

// Ends a test whose echo does not come. A missing echo proves that the NAT mapping expired only if the peer still
// answers a new request.
void NatKeepalive::tick() {
  if (test_.peer == 0) return;
  Peer *peer = peers_.find(test_.peer);
  if (peer == nullptr || peer->current == nullptr || peer->path.state != PathState::alive || peer->path.isWatched(now_)) {
    return endTest("unknown");
  }
  if (now_ - test_.since < test_.silence + echoGrace + peer->path.roundTrip.timeout()) return;
  if (test_.isOverdue) {
    if (peer->path.unansweredSince == 0) endTest("lost");
    return;
  }
  test_.isOverdue = true;
  paths_.sendRequest(*peer);
}

void NatKeepalive::delayEcho(Peer &peer, const uint8_t *request, const Address &from) {
  const Micros wait = load16(request + 2) * 1_s;
  peer.delayedEcho.at = wait > intervalsSilentMax * interval_ ? now_ : now_ + wait;
  peer.delayedEcho.to = from;
  memcpy(peer.delayedEcho.request, request, heartbeatBytes);
}

void NatKeepalive::sendDelayedEcho(Peer &peer) {
  if (peer.delayedEcho.at == 0 || now_ < peer.delayedEcho.at) return;
  peer.delayedEcho.at = 0;
  // Postpones our next request. If the peer's NAT mapping has expired, our request would be dropped there, whereas the
  // peer's next request creates the mapping again.
  peer.path.lastRequest = now_;
  paths_.sendEcho(*peer.current, peer.delayedEcho.request, heartbeatBytes, peer.delayedEcho.to);
}

// Returns the interval between requests on a path without traffic. It stays short while the peer may be needed as a
// relay, whose state must be known. A dead path is probed with backoff until it answers.
Micros NatKeepalive::idleIntervalOf(const Peer &peer) const {
  const DirectPath &path = peer.path;
  if (path.relayAt != 0 && now_ - path.relayAt < idleInterval) return idleInterval;
  if (path.state != PathState::alive) return path.askedAt > path.lastRequest ? idleInterval : path.backoff(deadIntervalMax, now_);
  // The TCP fallback needs few requests, because its control connection has a keepalive of its own.
  return peer.endpoint.isTcpFallback ? keepAliveMax : interval_;
}

// Whether a NAT timeout test, ours or the peer's, forbids requests on the idle path to this peer.
bool NatKeepalive::isKeptSilent(const Peer &peer) const {
  return peer.delayedEcho.at != 0 || (test_.peer == peer.shortId && !test_.isOverdue);
}

void NatKeepalive::endTest(const char *outcome) {
  if (test_.peer == 0) return;
  events_.natTimeout(test_.peer, test_.silence, outcome);
  test_ = {};
}

}  // namespace weave
