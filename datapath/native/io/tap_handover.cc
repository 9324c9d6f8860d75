#include "tap_handover.h"

#include <unistd.h>

#include "../bytes.h"
#include "../process/descriptors.h"
#include "tap_device.h"

namespace weave {

std::string handOverTap(const std::string &socketPath, const std::string &tap, uint16_t network) {
  const int socket = unixSocketAt(socketPath, SOCK_DGRAM, connect);
  if (socket < 0) return failure("connect to " + socketPath);
  OpenTap opened;
  std::string problem = openTap(tap, separateNetworkQueues, &opened);
  uint8_t number[2];
  store16(number, network);
  if (problem.empty() && !sendDescriptors(socket, number, sizeof number, opened.queues))
    problem = failure("send the TAP's queues");
  closeAll(&opened.queues);
  close(socket);
  return problem;
}

}  // namespace weave
