#include "mac_learning.h"

#include "../counters.h"
#include "../process/events.h"
#include "ownership.h"
#include "peers.h"

namespace weave {
namespace {

// Parses a peer's name as a MAC. Returns 0 if the name is not a MAC.
uint64_t macNamed(const std::string &name) {
  uint8_t bytes[6];
  size_t length = 0;
  const bool isHex = sodium_hex2bin(bytes, sizeof bytes, name.data(), name.size(), ":", &length, nullptr) == 0;
  return isHex && length == sizeof bytes ? loadMac(bytes) : 0;
}

}  // namespace

void MacLearning::learn(uint64_t mac, uint32_t owner, bool isAnnounced) {
  const Lesson lesson = table_.learn(mac, owner, now_, isAnnounced);
  if (lesson.flaps) events_.macFlapping(mac, lesson.before, owner);
  switch (lesson.what) {
    case Learned::damped: return counters_.add(Counter::macsDamped);
    case Learned::fresh: counters_.add(Counter::macsLearned); return events_.mac(mac, owner);
    case Learned::moved: counters_.add(Counter::macsMoved); return events_.mac(mac, owner);
    case Learned::full:
    case Learned::held: return counters_.add(Counter::macsRefused);
    case Learned::known:
    case Learned::invalid: return;
  }
}

int64_t MacLearning::ownerOf(uint64_t mac) const {
  const uint32_t named = bridgeOwnerOf(mac);
  return named == 0 ? table_.ownerOf(mac) : named;
}

// A peer's bridge has the peer's name as its MAC in every network. That mapping is fixed, so frames from other hosts
// cannot move the MAC.
uint32_t MacLearning::bridgeOwnerOf(uint64_t mac) const {
  auto named = names_.find(withoutNetwork(mac));
  return named == names_.end() ? 0 : named->second;
}

void MacLearning::rename(const Peer &peer, const std::string &name) {
  names_.erase(macNamed(peer.name));
  if (const uint64_t mac = macNamed(name)) names_[mac] = peer.shortId;
}

void MacLearning::forget(const Peer &peer) {
  table_.forgetWhere([&](uint64_t, uint32_t owner, Micros) { return owner == peer.shortId; });
  auto named = names_.find(macNamed(peer.name));
  if (named != names_.end() && named->second == peer.shortId) names_.erase(named);
}

template <typename Predicate>
void MacLearning::forgetAndReport(Predicate isForgotten) {
  std::vector<std::pair<uint64_t, uint32_t>> forgotten;
  table_.forgetWhere([&](uint64_t mac, uint32_t owner, Micros) {
    if (!isForgotten(mac, owner)) return false;
    forgotten.emplace_back(mac, 0);
    return true;
  });
  events_.macs(forgotten);
}

void MacLearning::forgetNetwork(uint16_t network) {
  forgetAndReport([=](uint64_t mac, uint32_t) { return networkOf(mac) == network; });
}

void MacLearning::forgetMoved(const Ownership &ownership) {
  forgetAndReport([&](uint64_t mac, uint32_t owner) {
    const uint32_t address = ownership.range.ofMac(mac);
    const Peer *peer = peers_.find(owner);
    return address != 0 && !ownership.mayUse(peer == nullptr ? ownership.self : peer->key, address);
  });
}

void MacLearning::expire() {
  table_.forgetWhere([this](uint64_t, uint32_t owner, Micros seen) {
    // The MACs of a peer with a live fast path do not expire. The kernel receives that peer's frames, so this thread
    // does not see them.
    const Peer *peer = peers_.find(owner);
    return now_ - seen > macLifetime && (peer == nullptr || !peer->fast.live);
  });
}

void MacLearning::reportAll() {
  std::vector<std::pair<uint64_t, uint32_t>> macs;
  table_.forEach([&](uint64_t mac, uint32_t owner) { macs.emplace_back(mac, owner); });
  events_.macs(macs);
}

}  // namespace weave
