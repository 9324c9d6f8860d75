#include "hop_selector.h"

#include "datagram.h"
#include "datagram_sender.h"
#include "events.h"
#include "peers.h"

namespace weave {
namespace {

constexpr Micros wantInterval = 1_s;

}  // namespace

// - A direct path that never answered, to a peer without a control connection, is used only if no relay answers or may do so
//   in a moment: a frame that waits is not lost.
// - The TCP fallback is slow, so a source prefers any hop that UDP reaches. A relay does not, or frames for a host without UDP
//   would go in circles.
// - A source takes the relay with the lowest cost. A relay keeps to the order of the routes, along which distances
//   shrink, so that frames do not go in circles.
Peer *HopSelector::choose(Peer &destination, const Peer *except, bool *isComing) {
  Peer *unproven = nullptr, *slow = nullptr;
  for (uint32_t shortId : destination.hops) {
    Peer *hop = shortId == destination.shortId ? &destination : peers_.find(shortId);
    if (hop == nullptr || hop == except || !hop->endpoint.isSet()) continue;
    if (hop->current == nullptr) {
      wantSession(*hop);
      *isComing = true;
      continue;
    }
    const bool isRelay = hop != &destination;
    if (isRelay && !hop->current->peerRelays) continue;
    if (hop->path.state == PathState::dead) continue;
    if (hop->path.state == PathState::unknown && unproven != nullptr) {
      // Its first echo may be on the way. Only a source can keep the frame until then.
      if (except == nullptr) *isComing = true;
      continue;
    }
    if (hop->endpoint.isTcpFallback && except == nullptr) {
      slow = slow == nullptr ? hop : slow;
      continue;
    }
    if (isRelay && except != nullptr) return hop;
    // A peer with TCP fallback answers probes through relays, so silence means that no relay leads there.
    if (isRelay && slow == &destination && !mayRelay(destination)) return slow;
    if (isRelay) return relayTo(destination, *hop);
    if (hop->path.state == PathState::alive || peers_.isLinked(*hop)) return hop;
    unproven = hop;
  }
  if (slow != nullptr) return slow;
  return *isComing ? nullptr : unproven;
}

Peer *HopSelector::lastResort(const Peer &destination, const Peer *except) const {
  for (uint32_t shortId : destination.hops) {
    Peer *hop = peers_.find(shortId);
    if (hop == nullptr || hop == except || hop->current == nullptr || !hop->endpoint.isSet()) continue;
    const bool mayBeSlow = hop->path.lastEcho != 0 && hop->path.silence(now_) < maybeSlowFor;
    if (mayBeSlow && (hop == &destination || hop->current->peerRelays)) return hop;
  }
  return nullptr;
}

Micros HopSelector::exchangeTime(const Peer &destination) const {
  Micros time = destination.path.silenceMax();
  for (const RelayWay &way : destination.relays.ways()) {
    const Peer *relay = peers_.find(way.hop);
    if (relay != nullptr) time = std::max({time, way.silenceMax(), relay->path.silenceMax()});
  }
  return time;
}

void HopSelector::wantSession(Peer &peer) {
  if (peer.lastWanted != 0 && now_ - peer.lastWanted < wantInterval) return;
  peer.lastWanted = now_;
  events_.sessionWanted(peer.shortId);
}

bool HopSelector::sendRelayed(Peer &peer, Session &session, const uint8_t *heartbeat, size_t length) {
  bool isComing = false;
  Peer *hop = choose(peer, nullptr, &isComing);
  if (hop == nullptr || hop == &peer) return false;
  datagrams_.sendHeartbeatBy(*hop, session, heartbeat, length);
  return true;
}

void HopSelector::probeRelays(Peer &peer) {
  if (peer.current == nullptr || peer.relays.ways().empty() || !peer.path.isWatched(now_)) return;
  const bool isRelaying = peer.hopInUse != 0 && peer.hopInUse != peer.shortId;
  // Any relay is better than the TCP fallback.
  const bool isUnanswered = peer.path.unanswered >= unansweredMin && peer.path.isOverdue(now_);
  if (!isRelaying && !peer.endpoint.isTcpFallback && !isUnanswered) return;
  const auto signsOf = [this](uint32_t shortId) { return relaySigns(shortId); };
  for (uint32_t shortId : peer.relays.due(now_, signsOf)) {
    uint8_t heartbeat[heartbeatBytes] = {};
    writeRequest(heartbeat, shortId, now_);
    datagrams_.sendHeartbeatBy(*peers_.find(shortId), *peer.current, heartbeat, heartbeatBytes);
  }
  if (isRelaying) peer.relays.improve(now_, signsOf);
  // A relay without a session could not be measured, nor used at once.
  for (const RelayWay &way : peer.relays.ways()) {
    Peer *relay = peers_.find(way.hop);
    if (relay != nullptr) relay->path.relayAt = now_;
    if (relay != nullptr && relay->current == nullptr && relay->endpoint.isSet()) wantSession(*relay);
  }
}

RelaySigns HopSelector::relaySigns(uint32_t shortId) const {
  const Peer *relay = peers_.find(shortId);
  if (relay == nullptr || !relay->endpoint.isSet() || relay->current == nullptr) return {};
  return {relay->current->peerRelays && relay->isReachedByUdp(), relay->path.load};
}

// The relay for frames to `destination`; `first` while none has answered.
Peer *HopSelector::relayTo(Peer &destination, Peer &first) {
  Peer *relay = peers_.find(destination.relays.choose([this](uint32_t shortId) { return relaySigns(shortId); }));
  return relay == nullptr ? &first : relay;
}

bool HopSelector::mayRelay(const Peer &destination) {
  return destination.relays.mayLead([this](uint32_t shortId) { return relaySigns(shortId); });
}

}  // namespace weave
