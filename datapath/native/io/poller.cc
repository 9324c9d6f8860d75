#include "poller.h"

#include <sys/epoll.h>
#include <unistd.h>

namespace weave {
namespace {

// The most events that one wait returns. If more descriptors are ready, epoll reports them round-robin.
constexpr int eventsMax = 256;

}  // namespace

Poller::Poller() : fd_(epoll_create1(EPOLL_CLOEXEC)) {}

Poller::~Poller() { close(fd_); }

bool Poller::add(int fd, Kind kind, uint16_t network) {
  epoll_event event = {};
  event.events = EPOLLIN;
  event.data.u64 = static_cast<uint64_t>(kind) << 48 | static_cast<uint64_t>(network) << 32 | static_cast<uint32_t>(fd);
  return epoll_ctl(fd_, EPOLL_CTL_ADD, fd, &event) == 0;
}

void Poller::remove(int fd) { epoll_ctl(fd_, EPOLL_CTL_DEL, fd, nullptr); }

Poller::Ready Poller::wait(int timeoutMs, TapQueues &queues) {
  epoll_event events[eventsMax];
  const int found = epoll_wait(fd_, events, eventsMax, timeoutMs);
  Ready ready;
  for (int i = 0; i < found; i++) {
    const uint64_t data = events[i].data.u64;
    const auto kind = static_cast<Kind>(data >> 48);
    if (kind == Kind::tap) queues.add({static_cast<int>(data & INT32_MAX), static_cast<uint16_t>(data >> 32)});
    ready.commands |= kind == Kind::commands;
    ready.udp |= kind == Kind::udp;
    ready.packets |= kind == Kind::packets;
  }
  return ready;
}

}  // namespace weave
