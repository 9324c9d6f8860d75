// Creates the events for the router that datapath/process-messages.ts describes; each method is named after its event.
// The main thread serializes the events (main.cc), so that the packet thread spends no time on that.
#pragma once
#include <map>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "../address.h"
#include "../multicast/groups.h"

namespace weave {

class Counters;

nlohmann::json toJson(const Address &address);
std::string hexOf(const uint8_t *bytes, size_t length);

// Sends events to the router. Every parameter `peer` or `owner` is a peer's short id.
class Events {
 public:
  // The function that queues an event. The packet thread calls it, so it must not block. It returns false if the event
  // was lost.
  using Emit = bool (*)(nlohmann::json &&event);

  Events(Counters &counters, Emit emit) : counters_(counters), emit_(emit) {}

  // Emits an event, and increments the counter `eventsLost` if the queue is full.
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
  // Reports entries of the MAC table, as pairs of a MAC and its owner's short id.
  void macs(const std::vector<std::pair<uint64_t, uint32_t>> &macs);
  // Reports the bytes per second of each multicast group, given the `traffic` that was counted during `time`.
  void groupRates(const std::map<NetworkGroup, GroupTraffic> &traffic, Micros time);

  // These two methods return false if the event was lost, and do not increment the counter `eventsLost`.
  bool groups(const std::vector<NetworkGroups> &networks);
  bool tcpFallback(uint32_t peer, std::vector<uint8_t> batch);

  // The next three events have a limit per second. `beginSecond` resets their counts.
  void segment(uint32_t peer, const uint8_t *payload, size_t length);
  void mac(uint64_t mac, uint32_t owner);
  void macFlapping(uint64_t mac, uint32_t before, uint32_t owner);
  void beginSecond() { macEvents_ = segments_ = 0, segmentsOf_.clear(); }

  // Records that a path has died, recovered, moved or lost a request, so that the counters are reported early (reports.h).
  void notePathNews() { hasPathNews_ = true; }
  bool hasPathNews() const { return hasPathNews_; }
  void clearPathNews() { hasPathNews_ = false; }

 private:
  Counters &counters_;
  const Emit emit_;
  // The numbers of rate-limited events in the current second.
  unsigned macEvents_ = 0;
  unsigned segments_ = 0;
  std::map<uint32_t, unsigned> segmentsOf_;
  bool hasPathNews_ = false;
};

}  // namespace weave
