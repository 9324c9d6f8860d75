// Multicast groups as the router and the packet thread exchange them (multicast.h).
#pragma once
#include <algorithm>
#include <optional>
#include <vector>

#include "group_frames.h"

namespace weave {

using NetworkGroup = std::pair<uint16_t, Group>;

// The groups that have listeners on a peer.
struct PeerGroups {
  // Both vectors must be sorted, because `has` searches them by bisection.
  std::vector<NetworkGroup> groups;
  std::vector<uint16_t> networksWithAllGroups;

  bool has(const NetworkGroup &group) const {
    return std::binary_search(groups.begin(), groups.end(), group) ||
           std::binary_search(networksWithAllGroups.begin(), networksWithAllGroups.end(), group.first);
  }
};

// The groups that have listeners in one network of this host.
struct NetworkGroups {
  uint16_t network;
  // The groups with listeners. If this is unset, the list is not known, and any group may have listeners.
  std::optional<std::vector<Group>> groups;
};

// The traffic of one multicast group in bytes. A sent frame counts once, however many hosts it goes to.
struct GroupTraffic {
  uint64_t sent = 0, received = 0;
};

}  // namespace weave
