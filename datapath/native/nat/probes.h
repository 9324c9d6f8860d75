// Transports probes, the datagrams between routers that have no session (datapath/reunion.ts). The routers create and
// verify them. This class sends them from the tunnel's UDP port. Within rate limits, it passes two kinds to the router:
// beacons, the broadcasts by which members on one LAN find each other, and probes with an index that the router has
// registered. An index is a number in the probe's header that identifies a pair of hosts.
#pragma once
#include <array>
#include <unordered_map>
#include <vector>

#include "../address.h"

namespace weave {

class Counters;
class Events;
class Udp;

class Probes {
 public:
  Probes(Counters &counters, Events &events, Udp &udp) : counters_(counters), events_(events), udp_(udp) {}

  // Sets the indexes that incoming probes must carry to be passed to the router.
  void setIndexes(const std::vector<uint32_t> &indexes);
  void send(const Address &to, const std::vector<uint8_t> &datagram);
  void receive(const uint8_t *datagram, size_t length, const Address &from);
  // Resets the per-second rate limits.
  void beginSecond();

 private:
  // The numbers of probes in the current second, by a hash of their source address. So a host that replays the probes
  // of a pair of members does not use up that pair's whole limit.
  using Counts = std::array<uint8_t, 32>;

  static uint8_t &countOf(Counts &counts, const Address &from);
  void receiveBeacon(const uint8_t *datagram, const Address &from);

  Counters &counters_;
  Events &events_;
  Udp &udp_;
  std::unordered_map<uint32_t, Counts> countsByIndex_;
  Counts beacons_ = {};
  // The number of probes that were passed to the router in the current second.
  unsigned passed_ = 0;
};

}  // namespace weave
