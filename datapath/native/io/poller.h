// The epoll set on which the packet thread waits: its sockets and all queues of the TAP devices. It is level-triggered,
// so a descriptor that was not drained is reported again.
#pragma once
#include <cstdint>

#include "tap_queues.h"

namespace weave {

class Poller {
 public:
  enum class Kind : uint8_t { commands, udp, packets, tap };

  // Which descriptors are readable: the eventfd for commands, the UDP socket, and the packet socket of the fast path.
  struct Ready {
    bool commands = false, udp = false, packets = false;
  };

  Poller();
  ~Poller();
  Poller(const Poller &) = delete;

  // Adds a descriptor to the epoll set. For a TAP queue, `network` is the number of its network. Returns false, with
  // errno set, on failure.
  bool add(int fd, Kind kind, uint16_t network = 0);
  void remove(int fd);
  // Sleeps until a descriptor is readable, for at most `timeoutMs`. Adds the TAP queues that have frames to `queues`.
  Ready wait(int timeoutMs, TapQueues &queues);

 private:
  const int fd_;
};

}  // namespace weave
