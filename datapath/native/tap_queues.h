// Frames wait for us in several queues of each TAP. The kernel drops frames when a queue is full, so each container has one of
// its own (tap_device.cc): a container that floods loses its own frames. The queues of all networks are read in turns.
#pragma once
#include <cstddef>
#include <cstdint>
#include <vector>

namespace weave {

class TapQueues {
 public:
  struct Queue {
    int fd;  // Non-blocking.
    uint16_t network;
  };

  // The queue has frames. It joins the end of the line, unless it is in the line already.
  void add(Queue queue);
  // The queue is empty or gone.
  void remove(int fd);
  bool isEmpty() const { return line_.empty(); }

  // The queue whose turn it is. The line must not be empty.
  Queue current();
  // A frame was read from that queue.
  void took(size_t bytes) {
    frames_++;
    bytes_ += bytes;
  }

 private:
  // About as long in small frames as in one that is large.
  static constexpr unsigned framesPerTurn = 8;
  static constexpr size_t bytesPerTurn = 64 << 10;

  std::vector<Queue>::iterator find(int fd);

  std::vector<Queue> line_;
  // Read from the first queue in its turn.
  unsigned frames_ = 0;
  size_t bytes_ = 0;
};

}  // namespace weave
