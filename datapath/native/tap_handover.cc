#include "tap_handover.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "bytes.h"
#include "descriptors.h"
#include "tap_device.h"
#include "wire.h"

namespace weave {
namespace {

std::string failure(const std::string &what) { return what + ": " + strerror(errno); }

}  // namespace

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

std::string TapInbox::open(const std::string &socketPath) {
  unlink(socketPath.c_str());
  fd_ = unixSocketAt(socketPath, SOCK_DGRAM, bind);
  return fd_ < 0 ? failure("bind " + socketPath) : "";
}

bool TapInbox::take(uint16_t *network, std::vector<int> *queues) {
  for (queues->clear();; closeAll(queues)) {
    uint8_t number[2] = {};
    const ssize_t length = receiveDescriptors(fd_, number, sizeof number, queues);
    if (length < 0) return false;
    *network = load16(number);
    // At the limit of descriptors the device has fewer queues.
    const bool hasQueues = !queues->empty() && queues->size() <= separateNetworkQueues;
    if (length == sizeof number && *network != defaultNetwork && hasQueues) return true;
  }
}

}  // namespace weave
