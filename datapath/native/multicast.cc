// Multicast only to hosts with listeners (docs/multicast.md). This thread is the querier of each bridge (querier.h) and reports
// this host's groups to the router, which pushes those of the peers. A frame goes to each listening peer as unicast does.
#include <nlohmann/json.hpp>

#include "datapath.h"

namespace weave {
namespace {

using Json = nlohmann::json;

// A container that joins groups all the time must not keep the router busy.
constexpr Micros reportInterval = 50_ms;

std::string textOf(const Group &group) {
  Address address;
  memcpy(address.ip, group.data(), group.size());
  return formatHost(address);
}

// Whether the flood tree is the better way: all peers listen, or so many that the copies would be too much for this host.
bool isWorthFlooding(size_t listeners, size_t peers, size_t floodHops) {
  if (listeners == peers) return true;
  return listeners > floodHops && (4 * listeners >= 3 * peers || listeners > floodCopiesCountedMax);
}

void count(Multicast &multicast, const NetworkGroup &group, uint64_t GroupTraffic::*direction, size_t bytes) {
  if (multicast.traffic.size() < groupsMax || multicast.traffic.count(group) > 0) multicast.traffic[group].*direction += bytes;
}

}  // namespace

// The router may just have switched the bridge's snooping on, so the bridge needs reports as well.
void Datapath::startMulticast() {
  multicast_.isOn = multicast_.isReportDue = true;
  for (auto &entry : multicast_.queriers) entry.second.queryNow();
  tickMulticast();
}

void Datapath::setGroups(uint32_t shortId, std::optional<PeerGroups> groups) {
  if (Peer *peer = findPeer(shortId)) peer->groups = std::move(groups);
}

// For a frame from the TAP to a group MAC.
void Datapath::sendToGroup(uint16_t network, const uint8_t *body, size_t length) {
  const uint8_t *frame = body + bodyHeaderBytes;
  const size_t bytes = length - bodyHeaderBytes;
  NetworkGroup group{network, {}};
  const GroupFrame kind = multicast_.isOn ? classifyGroupFrame(frame, bytes, &group.second) : GroupFrame::flooded;
  if (kind == GroupFrame::flooded) return sendFlood(network, body, length);
  if (kind == GroupFrame::membership) return takeReport(network, frame, bytes);
  const Micros began = monotonicMicros();
  // Before the search for listeners, which takes time in a large mesh.
  if (!floodTime_.isLeft(began)) return drop(Counter::dropFloodLimited);
  std::vector<Peer *> &listeners = multicast_.listeners;
  listeners.clear();
  bool needsFlood = false;
  for (const auto &[shortId, peer] : peers_) {
    if (peer->groups.has_value() && !peer->groups->has(group)) continue;
    listeners.push_back(peer.get());
    needsFlood = needsFlood || isReachedByFloodsOnly(*peer);
  }
  const auto hops = floods_.find(shortId_);
  if (listeners.empty()) {
    drop(Counter::dropNoListener);
  } else if (needsFlood || (hops != floods_.end() && isWorthFlooding(listeners.size(), peers_.size(), hops->second.size()))) {
    count(multicast_, group, &GroupTraffic::sent, bytes);
    floodTime_.spend(began, monotonicMicros());
    return sendFlood(network, body, length);
  } else if (!ownFloods_.admits(loadMac(frame + 6), length, listeners.size(), true, began)) {
    drop(Counter::dropFloodLimited);
  } else {
    count(multicast_, group, &GroupTraffic::sent, bytes);
    for (Peer *peer : listeners) {
      noteUnicast(*peer, bytes);
      sendUnicast(*peer, network, body, length, now_);
    }
  }
  floodTime_.spend(began, monotonicMicros());
}

// A host with `--relay off` forwards floods, but not unicast.
bool Datapath::isReachedByFloodsOnly(Peer &peer) {
  if (peer.path.state == PathState::alive) return false;
  const auto refuses = [&](uint32_t shortId) {
    const Peer *hop = findPeer(shortId);
    return hop != nullptr && hop != &peer && hop->current != nullptr && !hop->current->peerRelays;
  };
  if (std::none_of(peer.hops.begin(), peer.hops.end(), refuses)) return false;
  bool isComing = false;
  const Peer *hop = chooseHop(peer, nullptr, &isComing);
  return hop == nullptr || hop == &peer;
}

// For a frame from another host to a group MAC; false: it is dropped. A query from there could change the bridge's querier, and a
// report could keep a listener here from sending its own (RFC 2236, section 3).
bool Datapath::admitsToGroup(uint16_t network, const uint8_t *frame, size_t bytes) {
  NetworkGroup group{network, {}};
  const GroupFrame kind = multicast_.isOn ? classifyGroupFrame(frame, bytes, &group.second) : GroupFrame::flooded;
  if (kind == GroupFrame::data) count(multicast_, group, &GroupTraffic::received, bytes);
  if (kind == GroupFrame::membership) counters_.add(Counter::membershipFrames);
  return kind != GroupFrame::membership;
}

void Datapath::takeReport(uint16_t network, const uint8_t *frame, size_t bytes) {
  counters_.add(Counter::membershipFrames);
  Querier &querier = multicast_.queriers[network];
  readReport(frame, bytes, [&](const Group &group, bool mayHaveLeft) {
    mayHaveLeft ? querier.mayHaveLeft(group) : querier.joined(group, now_);
  });
  reportGroups();
}

void Datapath::tickMulticast() {
  if (!multicast_.isOn) return;
  for (auto &entry : multicast_.queriers) {
    entry.second.tick(now_, [&](const Group &group, Micros answerWithin) {
      uint8_t query[queryBytesMax];
      writeTap(entry.first, VnetHeader{}, query, writeQuery(group, answerWithin, query));
    });
  }
  reportGroups();
}

void Datapath::reportGroups() {
  for (auto &entry : multicast_.queriers) multicast_.isReportDue |= entry.second.takeChanged();
  if (!multicast_.isReportDue || now_ - multicast_.reportedAt < reportInterval) return;
  // The networks share the limit, and those with the most groups exceed it.
  std::multimap<size_t, uint16_t> bySize;
  for (const auto &[network, querier] : multicast_.queriers) bySize.emplace(querier.size(), network);
  Json networks = Json::array();
  size_t total = 0;
  for (const auto &[size, network] : bySize) {
    const Querier &querier = multicast_.queriers[network];
    Json entry = {{"network", network}};
    if (querier.isComplete() && (total += size) <= groupsMax) {
      entry["groups"] = Json::array();
      for (const Group &group : querier.groups()) entry["groups"].push_back(textOf(group));
    }
    networks.push_back(std::move(entry));
  }
  multicast_.reportedAt = now_;
  multicast_.isReportDue = !emit_({{"kind", "groups"}, {"networks", std::move(networks)}});
}

// Called about once a second; `time` since the last call.
void Datapath::emitGroupRates(Micros time) {
  if (multicast_.traffic.empty()) return;
  Json rates = Json::array();
  for (const auto &[group, bytes] : std::exchange(multicast_.traffic, {})) {
    rates.push_back({{"network", group.first},
                     {"group", textOf(group.second)},
                     {"sent", bytes.sent * 1_s / time},
                     {"received", bytes.received * 1_s / time}});
  }
  emit({{"kind", "group-rates"}, {"rates", std::move(rates)}});
}

}  // namespace weave
