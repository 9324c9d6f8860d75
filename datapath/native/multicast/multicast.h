// Sends multicast only to hosts with listeners (docs/reference/multicast.md). The packet thread is the IGMP and MLD
// querier of each bridge (querier.h). It reports this host's groups to the router, and the router pushes the groups of
// the peers. A frame is sent to each listening peer like a unicast frame.
#pragma once
#include <map>
#include <optional>
#include <vector>

#include "../bytes.h"
#include "../wire.h"
#include "groups.h"
#include "querier.h"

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

  // Starts to track listeners. Until then all multicast frames are flooded, including IGMP and MLD.
  void start();
  // Sets the groups to which a peer listens. If `groups` is unset, the peer gets the frames of all groups.
  void setGroups(uint32_t shortId, std::optional<PeerGroups> groups);
  void addNetwork(uint16_t network) { queriers_.try_emplace(network); }
  void removeNetwork(uint16_t network);

  // Forwards a frame from the TAP device whose destination is a multicast or broadcast MAC.
  void send(uint16_t network, const uint8_t *body, size_t length);
  // Whether a multicast or broadcast frame from another host may be delivered. IGMP and MLD may not: a remote query
  // could change the bridge's querier, and a remote report could suppress the report of a local listener (RFC 2236,
  // section 3).
  bool admits(uint16_t network, const uint8_t *frame, size_t bytes);
  void tick();
  // Reports the traffic of each group to the router. Call this about once a second, with the `time` since the last
  // call.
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
  // The querier of each network that has a TAP device on this host, by the network's number.
  std::map<uint16_t, Querier> queriers_{{defaultNetwork, {}}};
  // True if this host's groups have changed since they were last reported to the router.
  bool isReportDue_ = false;
  Micros reportedAt_ = 0;
  // The traffic of each group in the current second. At most `groupsMax` groups are counted.
  std::map<NetworkGroup, GroupTraffic> traffic_;
  // The peers that listen to the group of the frame that `send` is forwarding.
  std::vector<Peer *> listeners_;
};

}  // namespace weave
