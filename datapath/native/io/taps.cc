#include "taps.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <system_error>
#include <thread>

#include "../wire.h"
#include "tap_device.h"

namespace weave {
namespace {

// Closes TAP queues in another thread. Closing a queue waits for the kernel's lock of all interfaces (RTNL), and the
// packet thread must not wait.
void closeInBackground(const std::vector<int> &queues) {
  try {
    std::thread(closeQueues, queues).detach();
  } catch (const std::system_error &) {
    closeQueues(queues);
  }
}

}  // namespace

std::string Taps::open(const std::string &name) {
  OpenTap tap;
  const std::string problem = openTap(name, defaultNetworkQueues, &tap);
  uso_ = tap.hasUso;
  return problem.empty() ? add(defaultNetwork, tap.queues) : problem;
}

std::string Taps::add(uint16_t network, const std::vector<int> &queues) {
  remove(network);
  devices_[network] = queues;
  if (network >= writers_.size()) writers_.resize(network + 1, -1);
  writers_[network] = queues.front();
  for (int fd : queues) {
    if (poller_.add(fd, Poller::Kind::tap, network)) continue;
    const std::string problem = std::string("watch the TAP's queues: ") + strerror(errno);
    return remove(network), problem;
  }
  return "";
}

void Taps::remove(uint16_t network) {
  const auto found = devices_.find(network);
  if (found == devices_.end()) return;
  for (int fd : found->second) {
    poller_.remove(fd);
    queues_.remove(fd);
  }
  closeInBackground(found->second);
  devices_.erase(found);
  writers_[network] = -1;
}

void Taps::closeAll() {
  for (const auto &device : devices_) closeQueues(device.second);
  devices_.clear();
}

std::vector<uint16_t> Taps::separateNetworks() const {
  std::vector<uint16_t> networks;
  for (const auto &device : devices_) {
    if (device.first != defaultNetwork) networks.push_back(device.first);
  }
  return networks;
}

ssize_t Taps::read(uint16_t *network, VnetHeader *vnet, iovec *parts, unsigned count) {
  parts[0] = {vnet, sizeof *vnet};
  while (hasFrames()) {
    const TapQueues::Queue queue = queues_.current();
    *network = queue.network;
    const ssize_t bytes = readv(queue.fd, parts, static_cast<int>(count));
    if (bytes < 0 && errno != EAGAIN && errno != EINTR && errno != EIO) return -1;
    const ssize_t frame = bytes - static_cast<ssize_t>(sizeof *vnet);
    if (frame > 0) {
      queues_.took(static_cast<size_t>(frame));
      return frame;
    }
    queues_.remove(queue.fd);
  }
  return 0;
}

bool Taps::write(uint16_t network, const VnetHeader &vnet, const uint8_t *frame, size_t length) {
  iovec parts[2] = {{}, {const_cast<uint8_t *>(frame), length}};
  return write(network, vnet, parts, 2, 1, length);
}

bool Taps::write(uint16_t network, const VnetHeader &vnet, iovec *parts, unsigned count, unsigned frames, size_t bytes) {
  parts[0] = {const_cast<VnetHeader *>(&vnet), sizeof vnet};
  const bool isWritten = has(network) && writev(writers_[network], parts, static_cast<int>(count)) >= 0;
  counters_.add(isWritten ? Counter::framesToTap : Counter::dropTapWrite, frames);
  if (isWritten) counters_.add(Counter::bytesToTap, bytes);
  return isWritten;
}

}  // namespace weave
