#include "nat_keepalive.h"

#include <algorithm>

#include "datagram.h"
#include "datagram_sender.h"
#include "direct_paths.h"
#include "events.h"
#include "peers.h"

namespace weave {
namespace {

// How late the echo may be, beyond the round trip. Less than the time until the peer's next request, which would stay unanswered.
constexpr Micros echoGrace = 1_s;
// A peer's test keeps us silent as well, and our own NAT may forget sooner. So accept at most this many of our own intervals.
constexpr unsigned intervalsSilentMax = 3;
// From this interval on, the two ends take turns. The end that answered last asks a little early, before the other end does.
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
  // Our echo kept the NAT open as well as a request would have.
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
  // A peer that cannot be silent for so long answers at once, and any other datagram kept the NAT's mapping open.
  const bool wasSilent = now_ - test_.since + 1_s > test_.silence && test_.heard == 1;
  endTest(wasSilent ? "kept" : "unknown");
  return true;
}

// A missing echo means a closed NAT only if the peer still answers.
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
  // The peer's next request opens its NAT again, should it have closed. A request of ours would find it closed.
  peer.path.lastRequest = now_;
  paths_.sendEcho(*peer.current, peer.delayedEcho.request, heartbeatBytes, peer.delayedEcho.to);
}

// The state of a relay must be known while it may be needed; a dead path is probed until it answers.
Micros NatKeepalive::idleIntervalOf(const Peer &peer) const {
  const DirectPath &path = peer.path;
  if (path.relayAt != 0 && now_ - path.relayAt < idleInterval) return idleInterval;
  if (path.state != PathState::alive) return path.askedAt > path.lastRequest ? idleInterval : path.backoff(deadIntervalMax, now_);
  // A control connection has a keepalive of its own.
  return peer.endpoint.isTcpFallback ? keepAliveMax : interval_;
}

// Whether a test, ours or the peer's, forbids requests on an idle path.
bool NatKeepalive::isKeptSilent(const Peer &peer) const {
  return peer.delayedEcho.at != 0 || (test_.peer == peer.shortId && !test_.isOverdue);
}

void NatKeepalive::endTest(const char *outcome) {
  if (test_.peer == 0) return;
  events_.natTimeout(test_.peer, test_.silence, outcome);
  test_ = {};
}

}  // namespace weave
