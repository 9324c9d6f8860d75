// Numbers the destinations of our datagrams in the order in which a symmetric NAT would allocate a port for each. Hole
// punching predicts ports from these numbers (`PortPrediction`).
#pragma once
#include "../tables/peer.h"

namespace weave {

class NatMappings {
 public:
  // Returns the next number for a new destination. Returns 0 for IPv6, which does not pass through such NATs.
  uint64_t add(const Address &to) { return isMapped(to) ? ++count_ : 0; }
  // Assigns a number to the peer's endpoint, unless it already has a number.
  void addEndpoint(Peer &peer) {
    if (peer.path.natMapping == 0) peer.path.natMapping = add(peer.endpoint);
  }
  uint64_t count() const { return count_; }

 private:
  uint64_t count_ = 0;
};

}  // namespace weave
