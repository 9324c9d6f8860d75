// The state of multicast.cc.
#pragma once
#include <algorithm>
#include <map>
#include <vector>

#include "querier.h"
#include "wire.h"

namespace weave {

using NetworkGroup = std::pair<uint16_t, Group>;

// The groups that have listeners on a peer.
struct PeerGroups {
  // Both sorted.
  std::vector<NetworkGroup> groups;
  std::vector<uint16_t> networksWithAllGroups;

  bool has(const NetworkGroup &group) const {
    return std::binary_search(groups.begin(), groups.end(), group) ||
           std::binary_search(networksWithAllGroups.begin(), networksWithAllGroups.end(), group.first);
  }
};

// Bytes of frames. A frame counts once, to however many hosts it goes.
struct GroupTraffic {
  uint64_t sent = 0, received = 0;
};

struct Peer;

struct Multicast {
  // False until a router asks for it: all frames to groups are flooded, also IGMP and MLD.
  bool isOn = false;
  // One for each network that has a TAP device here.
  std::map<uint16_t, Querier> queriers{{defaultNetwork, {}}};
  // The router does not know the groups yet.
  bool isReportDue = false;
  Micros reportedAt = 0;
  // In this second, of at most `groupsMax` groups.
  std::map<NetworkGroup, GroupTraffic> traffic;
  // Of the frame that is being sent.
  std::vector<Peer *> listeners;
};

}  // namespace weave
