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
  // Both sorted.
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
  // Unset: any group may have listeners.
  std::optional<std::vector<Group>> groups;
};

// Bytes of frames. A frame counts once, to however many hosts it goes.
struct GroupTraffic {
  uint64_t sent = 0, received = 0;
};

}  // namespace weave
