#include "relay.h"

#include <algorithm>

#include "../counters.h"
#include "../sending/datagram_sender.h"
#include "../tables/peers.h"
#include "hop_selector.h"

namespace weave {

void Relay::forward(Peer &from, uint32_t destination, uint8_t *content, size_t length) {
  if (content[1] <= 1) return counters_.add(Counter::dropHopLimit);
  const bool isFree = takeFree(from, content, length);
  // If relaying is off, the datagram is dropped before a next hop is chosen. Choosing could request a session with that
  // hop, which nothing else needs.
  if (limit_.isOff() && !isFree) return counters_.drop(Counter::dropRelayOff, from.drops);
  Peer *target = peers_.find(destination);
  if (target == nullptr) return counters_.add(Counter::dropUnknownPeer);
  bool isComing = false;
  Peer *hop = hops_.choose(*target, &from, &isComing);
  if (hop == nullptr) hop = hops_.lastResort(*target, &from);
  if (hop == nullptr) return counters_.drop(isComing ? Counter::dropNoSession : Counter::dropNoRoute, target->drops);
  if (isFree) {
    limit_.spend(length, now_);
  } else {
    if (!limit_.admits(from.relayShare, length, now_)) return counters_.drop(Counter::dropRelayLimited, from.drops);
    count(from, *hop, length);
  }
  content[1]--;
  const size_t mtu = load16(content + hopMtuAt);
  if (mtu == 0 || hop->mtuAsIpv6() < mtu) store16(content + hopMtuAt, static_cast<uint16_t>(hop->mtuAsIpv6()));
  datagrams_.sendData(*hop, content, length);
}

void Relay::countFlood(Peer &from, Peer &hop, size_t length) {
  // A flood uses up relay bandwidth but is never refused here, because floods have a rate limit of their own.
  limit_.spend(length, now_);
  count(from, hop, length);
}

void Relay::measureLoad(Micros time, Micros slept) {
  uint64_t bytes = 0;
  for (const auto &entry : peers_.all()) {
    PeerTraffic &traffic = entry.second->traffic;
    const uint64_t passed = traffic.relayedFor - traffic.relayedForBefore;
    traffic.relayedForBefore = traffic.relayedFor;
    traffic.relayedForRate = passed * 1_s / time;
    bytes += passed;
  }
  const unsigned busy = static_cast<unsigned>(255 * (time - std::min(slept, time)) / time);
  load_ = static_cast<uint8_t>((load_ + std::max(busy, limit_.load(bytes, time))) / 2);
}

// Whether the datagram is a heartbeat or hole punch that is exempt from the relay's rate limit; if so, this takes a
// token from a separate small budget. Without heartbeats a saturated relay would look dead. Without hole punches, two
// hosts behind NATs that share only this neighbour could never connect.
bool Relay::takeFree(Peer &from, const uint8_t *content, size_t length) {
  if (isHolePunch(content, length)) return from.relayShare.takeHolePunch(now_);
  return !limit_.isOff() && isRelayedHeartbeat(content, length) && from.relayShare.takeHeartbeat(now_);
}

void Relay::count(Peer &from, Peer &hop, size_t length) {
  counters_.add(Counter::relayed);
  counters_.add(Counter::relayedBytes, length);
  hop.traffic.relayed++;
  hop.traffic.relayedBytes += length;
  from.traffic.relayedFor += length;
}

}  // namespace weave
