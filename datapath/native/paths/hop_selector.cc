#include "hop_selector.h"

#include "../process/events.h"
#include "../sending/datagram_sender.h"
#include "../tables/peers.h"

namespace weave {
namespace {

constexpr Micros wantInterval = 1_s;

}  // namespace

// Takes the first usable hop of `destination.hops`, with these exceptions. This host is the frame's source if `except`
// is null, and otherwise a relay.
// - A direct path that never answered, to a peer without a control connection, is used only if no relay works or is
//   about to work. Until a relay is ready the frame waits in the queue, whereas on that path it might be lost.
// - The TCP fallback is slow, so a source prefers any hop that it reaches by UDP. A relay has no such preference, or
//   relays would pass the frames for a host without UDP to each other in a loop.
// - Only a source compares the quality of paths. A relay keeps to the order of `hops`, which follows the router's
//   routes. Each hop then brings a frame nearer to its destination, so frames do not loop.
Peer *HopSelector::choose(Peer &destination, const Peer *except, bool *isComing) {
  if (except == nullptr && destination.choice.isDetour()) {
    // A detour is a relay that replaces a working direct path. `relayTo` ends the detour if that relay has failed.
    Peer *relay = relayTo(destination, destination);
    if (destination.choice.isDetour()) return relay;
  }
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
      // The hop's first echo may be in flight. Only the frame's source can queue the frame until then; a relay cannot.
      if (except == nullptr) *isComing = true;
      continue;
    }
    if (hop->endpoint.isTcpFallback && except == nullptr) {
      slow = slow == nullptr ? hop : slow;
      continue;
    }
    if (isRelay && except != nullptr) return hop;
    // Keeps the TCP fallback if no relay answers. A peer that is reached by TCP also answers probes through relays, so
    // their silence means that no relay reaches the peer.
    if (isRelay && slow == &destination && !destination.choice.mayRelayLead(signsOfRelay_)) return slow;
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
  for (const Path &path : destination.choice.paths()) {
    const Peer *relay = peers_.find(path.relay);
    if (relay != nullptr) time = std::max({time, path.silenceMax(), relay->path.silenceMax()});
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

RelaySigns HopSelector::relaySigns(uint32_t shortId) const {
  const Peer *relay = peers_.find(shortId);
  if (relay == nullptr || !relay->endpoint.isSet() || relay->current == nullptr) return {};
  const auto roundTrip = static_cast<Micros>(std::max<int64_t>(0, relay->path.roundTrip.latest()));
  return {relay->current->peerRelays && relay->isReachedByUdp(), relay->path.load, roundTrip};
}

// Returns the relay that `PathChoice` selects for frames to `destination`, or `first` if it finds no usable relay.
Peer *HopSelector::relayTo(Peer &destination, Peer &first) {
  Peer *relay = peers_.find(destination.choice.chooseRelay(signsOfRelay_));
  return relay == nullptr ? &first : relay;
}

}  // namespace weave
