// Events for the router, as datapath/process-messages.ts describes them; each method is named after one. The main thread
// turns them into text (main.cc), so that the packet thread spends less time here.
#pragma once
#include <map>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "address.h"
#include "groups.h"

namespace weave {

class Counters;

nlohmann::json toJson(const Address &address);
std::string hexOf(const uint8_t *bytes, size_t length);

// Peers are given by their short ids.
class Events {
 public:
  // Takes an event. Called from the packet thread, so it must not block; false when the event was lost.
  using Emit = bool (*)(nlohmann::json &&event);

  Events(Counters &counters, Emit emit) : counters_(counters), emit_(emit) {}

  // Counts the event if it is lost.
  void send(nlohmann::json &&event);
  void tapGone();
  void networks(const std::vector<uint16_t> &separate);
  void sessionWanted(uint32_t peer);
  void sessionConfirmed(uint32_t localIndex);
  void path(uint32_t peer, bool isAlive);
  void pathMtu(uint32_t peer, size_t mtu);
  void fastPath(uint32_t peer, bool isLive);
  void endpointChanged(uint32_t peer, const Address &endpoint);
  void natTimeout(uint32_t peer, Micros silence, const char *outcome);
  void probe(const Address &from, const uint8_t *datagram, size_t length);
  // Pairs of MAC and owner.
  void macs(const std::vector<std::pair<uint64_t, uint32_t>> &macs);
  // `traffic` within `time`.
  void groupRates(const std::map<NetworkGroup, GroupTraffic> &traffic, Micros time);

  // These return false when the event was lost, and do not count that.
  bool groups(const std::vector<NetworkGroups> &networks);
  bool tcpFallback(uint32_t peer, std::vector<uint8_t> batch);

  // These have rate limits, which `beginSecond` renews.
  void segment(uint32_t peer, const uint8_t *payload, size_t length);
  void mac(uint64_t mac, uint32_t owner);
  void macFlapping(uint64_t mac, uint32_t before, uint32_t owner);
  void beginSecond() { macEvents_ = segments_ = 0, segmentsOf_.clear(); }

  // A path died, lives again, or lost a request, so the counters are due early (reports.h).
  void notePathNews() { hasPathNews_ = true; }
  bool hasPathNews() const { return hasPathNews_; }
  void clearPathNews() { hasPathNews_ = false; }

 private:
  Counters &counters_;
  const Emit emit_;
  // In this second.
  unsigned macEvents_ = 0;
  unsigned segments_ = 0;
  std::map<uint32_t, unsigned> segmentsOf_;
  bool hasPathNews_ = false;
};

}  // namespace weave
