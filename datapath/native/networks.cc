#include "networks.h"

#include "events.h"
#include "mac_learning.h"
#include "multicast.h"
#include "taps.h"

namespace weave {

void Networks::takeTaps() {
  uint16_t network;
  for (std::vector<int> queues; inbox_.take(&network, &queues);) {
    taps_.add(network, queues);
    if (taps_.has(network)) multicast_.addNetwork(network);
  }
  events_.networks(taps_.separateNetworks());
}

void Networks::remove(uint16_t network) {
  multicast_.removeNetwork(network);
  taps_.remove(network);
  macs_.forgetNetwork(network);
  events_.networks(taps_.separateNetworks());
}

}  // namespace weave
