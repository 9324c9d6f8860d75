// Schedules the reading of TAP queues. The kernel drops frames when a queue is full, so each container has a queue of
// its own (tap_device.cc), and a container that floods loses only its own frames. The queues of all networks are read
// round-robin.
#pragma once
#include <cstddef>
#include <cstdint>
#include <vector>

namespace weave {

class TapQueues {
 public:
  struct Queue {
    // The queue's non-blocking descriptor.
    int fd;
    uint16_t network;
  };

  // Adds a queue that has frames to the end of the round-robin list, unless it is in the list already.
  void add(Queue queue);
  // Removes a queue that is empty or closed from the round-robin list.
  void remove(int fd);
  bool isEmpty() const { return line_.empty(); }

  // Returns the queue to read next, and moves on to the following queue when a quota is used up. The list must not be
  // empty.
  Queue current();
  // Charges a frame of `bytes` bytes to the quota of the queue that `current` returned.
  void took(size_t bytes) {
    frames_++;
    bytes_ += bytes;
  }

 private:
  // The quota of a queue before the next queue is read. Eight small frames take about as long as one frame of 64 KB.
  static constexpr unsigned framesPerTurn = 8;
  static constexpr size_t bytesPerTurn = 64 << 10;

  std::vector<Queue>::iterator find(int fd);

  std::vector<Queue> line_;
  // The frames and bytes that were read from the current queue since it came to the front.
  unsigned frames_ = 0;
  size_t bytes_ = 0;
};

}  // namespace weave
