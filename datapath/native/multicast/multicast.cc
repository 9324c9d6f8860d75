#include "multicast.h"

#include "../counters.h"
#include "../io/taps.h"
#include "../paths/hop_selector.h"
#include "../process/events.h"
#include "../sending/sender.h"
#include "../tables/mac_table.h"
#include "../tables/peers.h"
#include "flood_rate_limit.h"
#include "flooder.h"

namespace weave {
namespace {

// The shortest interval between two reports of our groups, so that a container that joins groups all the time cannot
// keep the router busy.
constexpr Micros reportInterval = 50_ms;

// Whether flooding is better than a unicast copy for each listener: all peers listen, or so many that the copies would
// overload this host.
bool isWorthFlooding(size_t listeners, size_t peers, size_t floodHops) {
  if (listeners == peers) return true;
  return listeners > floodHops && (4 * listeners >= 3 * peers || listeners > floodCopiesCountedMax);
}

}  // namespace

// Sends a general query in every network immediately. The router may just have enabled the bridge's snooping, so the
// bridge needs the listeners' reports as well.
void Multicast::start() {
  isOn_ = isReportDue_ = true;
  for (auto &entry : queriers_) entry.second.queryNow();
  tick();
}

void Multicast::setGroups(uint32_t shortId, std::optional<PeerGroups> groups) {
  if (Peer *peer = peers_.find(shortId)) peer->groups = std::move(groups);
}

void Multicast::removeNetwork(uint16_t network) {
  queriers_.erase(network);
  isReportDue_ = true;
}

void Multicast::send(uint16_t network, const uint8_t *body, size_t length) {
  const uint8_t *frame = body + bodyHeaderBytes;
  const size_t bytes = length - bodyHeaderBytes;
  NetworkGroup group{network, {}};
  const GroupFrame kind = isOn_ ? classifyGroupFrame(frame, bytes, &group.second) : GroupFrame::flooded;
  if (kind == GroupFrame::flooded) return flooder_.send(network, body, length);
  if (kind == GroupFrame::membership) return takeReport(network, frame, bytes);
  const Micros began = monotonicMicros();
  // The time limit for floods is checked before the search for listeners, because that search is slow in a large mesh.
  if (!floodTime_.isLeft(began)) return counters_.add(Counter::dropFloodLimited);
  listeners_.clear();
  bool needsFlood = false;
  for (const auto &[shortId, peer] : peers_.all()) {
    if (!peer->mayJoin(network) || (peer->groups.has_value() && !peer->groups->has(group))) continue;
    listeners_.push_back(peer.get());
    needsFlood = needsFlood || isReachedByFloodsOnly(*peer);
  }
  const std::vector<uint32_t> *hops = peers_.floodHops(peers_.ownId());
  if (listeners_.empty()) {
    counters_.add(Counter::dropNoListener);
  } else if (needsFlood || (hops != nullptr && isWorthFlooding(listeners_.size(), peers_.size(), hops->size()))) {
    count(group, &GroupTraffic::sent, bytes);
    floodTime_.spend(began, monotonicMicros());
    return flooder_.send(network, body, length);
  } else if (!flooder_.admitsCopies(loadMac(frame + 6), length, listeners_.size(), began)) {
    counters_.add(Counter::dropFloodLimited);
  } else {
    count(group, &GroupTraffic::sent, bytes);
    for (Peer *peer : listeners_) sender_.send(*peer, network, body, length);
  }
  floodTime_.spend(began, monotonicMicros());
}

bool Multicast::admits(uint16_t network, const uint8_t *frame, size_t bytes) {
  NetworkGroup group{network, {}};
  const GroupFrame kind = isOn_ ? classifyGroupFrame(frame, bytes, &group.second) : GroupFrame::flooded;
  if (kind == GroupFrame::data) count(group, &GroupTraffic::received, bytes);
  if (kind == GroupFrame::membership) counters_.add(Counter::membershipFrames);
  return kind != GroupFrame::membership;
}

void Multicast::tick() {
  if (!isOn_) return;
  for (auto &entry : queriers_) {
    entry.second.tick(now_, [&](const Group &group, Micros answerWithin) {
      uint8_t query[queryBytesMax];
      taps_.write(entry.first, VnetHeader{}, query, writeQuery(group, answerWithin, query));
    });
  }
  reportGroups();
}

void Multicast::reportRates(Micros time) {
  if (!traffic_.empty()) events_.groupRates(std::exchange(traffic_, {}), time);
}

// Whether only a flood can reach the peer, because its direct path does not work and the hosts in between do not relay.
// A host with `--relay off` forwards floods, but not unicast.
bool Multicast::isReachedByFloodsOnly(Peer &peer) {
  if (peer.path.state == PathState::alive) return false;
  const auto refuses = [&](uint32_t shortId) {
    const Peer *hop = peers_.find(shortId);
    return hop != nullptr && hop != &peer && hop->current != nullptr && !hop->current->peerRelays;
  };
  if (std::ranges::none_of(peer.hops, refuses)) return false;
  bool isComing = false;
  const Peer *hop = hops_.choose(peer, nullptr, &isComing);
  return hop == nullptr || hop == &peer;
}

void Multicast::takeReport(uint16_t network, const uint8_t *frame, size_t bytes) {
  counters_.add(Counter::membershipFrames);
  Querier &querier = queriers_[network];
  readReport(frame, bytes, [&](const Group &group, bool mayHaveLeft) {
    mayHaveLeft ? querier.mayHaveLeft(group) : querier.joined(group, now_);
  });
  reportGroups();
}

void Multicast::reportGroups() {
  for (auto &entry : queriers_) isReportDue_ |= entry.second.takeChanged();
  if (!isReportDue_ || now_ - reportedAt_ < reportInterval) return;
  // All networks together may report `groupsMax` groups. The networks with the fewest groups are listed first. A
  // network whose groups no longer fit is reported without a list, so peers send it the frames of all groups.
  std::multimap<size_t, uint16_t> bySize;
  for (const auto &[network, querier] : queriers_) bySize.emplace(querier.size(), network);
  std::vector<NetworkGroups> networks;
  size_t total = 0;
  for (const auto &[size, network] : bySize) {
    const Querier &querier = queriers_[network];
    networks.push_back({network, std::nullopt});
    if (querier.isComplete() && (total += size) <= groupsMax) networks.back().groups = querier.groups();
  }
  reportedAt_ = now_;
  isReportDue_ = !events_.groups(networks);
}

void Multicast::count(const NetworkGroup &group, uint64_t GroupTraffic::*direction, size_t bytes) {
  if (traffic_.size() < groupsMax || traffic_.contains(group)) traffic_[group].*direction += bytes;
}

}  // namespace weave
