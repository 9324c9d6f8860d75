// Frames wait for us in several queues of each TAP. The kernel drops what finds its queue full, so each container has one of
// its own (tap_device.cc): a container that floods loses its own frames. The queues of all networks are read in turns.
#pragma once
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace weave {

class TapQueues {
 public:
  struct Queue {
    int fd = -1;  // Non-blocking.
    uint16_t network = 0;
  };

  // Empty when it worked, else what failed.
  std::string add(Queue queue);
  void remove(int fd);
  // Readable when a frame waits in any of them.
  int descriptor() const { return ready_; }

  // The queue whose turn it is; its descriptor is -1 when no frame waits.
  Queue current() {
    if (frames_ == 0 || bytes_ == 0) beginTurn();
    return current_;
  }
  // A frame was read from the current one,
  void took(size_t bytes) {
    frames_--;
    bytes_ -= std::min(bytes_, bytes);
  }
  // or there was none.
  void ranDry() { frames_ = 0; }

 private:
  // About as long in small frames as in one that is large.
  static constexpr unsigned framesPerTurn = 8;
  static constexpr size_t bytesPerTurn = 64 << 10;

  void beginTurn();

  int ready_ = -1;  // epoll's.
  Queue current_;
  unsigned frames_ = 0;
  size_t bytes_ = 0;
};

}  // namespace weave
