// Multicast only to hosts with listeners (docs/reference/multicast.md). This thread is the querier of each bridge (querier.h) and reports
// this host's groups to the router, which pushes those of the peers. A frame goes to each listening peer as unicast does.
#pragma once
#include <map>
#include <optional>
#include <vector>

#include "bytes.h"
#include "groups.h"
#include "querier.h"
#include "wire.h"

namespace weave {

class Counters;
class Events;
class FloodTime;
class Flooder;
class HopSelector;
class Peers;
class Sender;
class Taps;
struct Peer;

class Multicast {
 public:
  Multicast(const Micros &now, Counters &counters, Events &events, const Peers &peers, Taps &taps, FloodTime &floodTime,
            HopSelector &hops, Sender &sender, Flooder &flooder)
      : now_(now), counters_(counters), events_(events), peers_(peers), taps_(taps), floodTime_(floodTime), hops_(hops),
        sender_(sender), flooder_(flooder) {}

  // Until this is called all frames to groups are flooded, also IGMP and MLD.
  void start();
  // Without `groups` the peer gets the frames of all groups.
  void setGroups(uint32_t shortId, std::optional<PeerGroups> groups);
  void addNetwork(uint16_t network) { queriers_.try_emplace(network); }
  void removeNetwork(uint16_t network);

  // For a frame from the TAP to a group MAC.
  void send(uint16_t network, const uint8_t *body, size_t length);
  // For a frame from another host to a group MAC; false: it is dropped. A query from there could change the bridge's querier,
  // and a report could keep a listener here from sending its own (RFC 2236, section 3).
  bool admits(uint16_t network, const uint8_t *frame, size_t bytes);
  void tick();
  // Call it about once a second; `time` since the last call.
  void reportRates(Micros time);

 private:
  bool isReachedByFloodsOnly(Peer &peer);
  void takeReport(uint16_t network, const uint8_t *frame, size_t bytes);
  void reportGroups();
  void count(const NetworkGroup &group, uint64_t GroupTraffic::*direction, size_t bytes);

  const Micros &now_;
  Counters &counters_;
  Events &events_;
  const Peers &peers_;
  Taps &taps_;
  FloodTime &floodTime_;
  HopSelector &hops_;
  Sender &sender_;
  Flooder &flooder_;
  bool isOn_ = false;
  // One for each network that has a TAP device here.
  std::map<uint16_t, Querier> queriers_{{defaultNetwork, {}}};
  // The router does not know the groups yet.
  bool isReportDue_ = false;
  Micros reportedAt_ = 0;
  // In this second, of at most `groupsMax` groups.
  std::map<NetworkGroup, GroupTraffic> traffic_;
  // The listeners of the frame that is being sent.
  std::vector<Peer *> listeners_;
};

}  // namespace weave
