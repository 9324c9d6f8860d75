#include "tap_queues.h"

#include <sys/epoll.h>

#include <cerrno>
#include <cstring>

namespace weave {

std::string TapQueues::add(Queue queue) {
  if (ready_ < 0) ready_ = epoll_create1(EPOLL_CLOEXEC);
  epoll_event event = {};
  event.events = EPOLLIN;
  event.data.u64 = static_cast<uint64_t>(queue.network) << 32 | static_cast<uint32_t>(queue.fd);
  if (ready_ >= 0 && epoll_ctl(ready_, EPOLL_CTL_ADD, queue.fd, &event) == 0) return "";
  return std::string("watch the TAP's queues: ") + strerror(errno);
}

void TapQueues::remove(int fd) {
  epoll_ctl(ready_, EPOLL_CTL_DEL, fd, nullptr);
  if (current_.fd == fd) ranDry();
}

// A queue that was reported moves to the end of epoll's list, so that all get a turn.
void TapQueues::beginTurn() {
  epoll_event event;
  const bool isReady = epoll_wait(ready_, &event, 1, 0) == 1;
  current_ = isReady ? Queue{static_cast<int>(event.data.u64 & INT32_MAX), static_cast<uint16_t>(event.data.u64 >> 32)} : Queue{};
  frames_ = isReady ? framesPerTurn : 0;
  bytes_ = bytesPerTurn;
}

}  // namespace weave
