// Numbers the destinations of our datagrams as a NAT does that gives a port to each. Hole punching predicts ports from these
// numbers (`PortPrediction`).
#pragma once
#include "peer.h"

namespace weave {

class NatMappings {
 public:
  // The number of a new destination; 0 for IPv6, which passes no such NAT.
  uint64_t add(const Address &to) { return isMapped(to) ? ++count_ : 0; }
  // Numbers the peer's endpoint, unless it has a number.
  void addEndpoint(Peer &peer) {
    if (peer.path.natMapping == 0) peer.path.natMapping = add(peer.endpoint);
  }
  uint64_t count() const { return count_; }

 private:
  uint64_t count_ = 0;
};

}  // namespace weave
