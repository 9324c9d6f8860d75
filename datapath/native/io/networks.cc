#include "networks.h"

#include <unistd.h>

#include "../multicast/multicast.h"
#include "../process/descriptors.h"
#include "../process/events.h"
#include "../tables/mac_learning.h"
#include "tap_device.h"
#include "taps.h"

namespace weave {

std::string Networks::open(const std::string &socketPath) {
  unlink(socketPath.c_str());
  inbox_ = unixSocketAt(socketPath, SOCK_DGRAM, bind);
  return inbox_ < 0 ? failure("bind " + socketPath) : "";
}

void Networks::takeTaps() {
  for (;;) {
    uint8_t number[2] = {};
    std::vector<int> queues;
    const ssize_t length = receiveDescriptors(inbox_, number, sizeof number, &queues);
    if (length < 0) break;
    const uint16_t network = load16(number);
    // Fewer queues than usual are accepted, because the kernel passes fewer if this process is at its limit of open
    // files.
    if (length != sizeof number || network == defaultNetwork || queues.empty() || queues.size() > separateNetworkQueues) {
      closeAll(&queues);
      continue;
    }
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
