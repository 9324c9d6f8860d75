// Queues of frames that wait for a session with their peer, oldest first, with a limit for each peer and one in bytes for all
// peers. When all bytes are used, a peer with less than an equal part still gets room: the oldest frames of a peer with more are
// dropped. So peers that do not answer cannot keep out the others.
#pragma once
#include <deque>
#include <vector>

#include "bytes.h"

namespace weave {

constexpr size_t pendingFramesMax = 64;
constexpr size_t pendingBytesMax = 1 << 20;
// For all peers together.
constexpr size_t pendingBytesTotalMax = 64 << 20;
constexpr Micros pendingLifetime = 1_s;

// The body, or for a flood hop header and fragment.
struct PendingFrame {
  std::vector<uint8_t> bytes;
  bool flood = false;
  Micros since = 0;
  uint16_t network = 0;
};

class PendingFrames;

// Totals over all peers.
struct PendingTotal {
  size_t bytes = 0;
  // The peers with frames, in no order. The search for one to evict continues at `hand`.
  std::vector<PendingFrames *> peers;
  size_t hand = 0;
};

class PendingFrames {
 public:
  explicit PendingFrames(PendingTotal &total) : total_(total) {}
  ~PendingFrames() { take(); }
  PendingFrames(const PendingFrames &) = delete;
  PendingFrames &operator=(const PendingFrames &) = delete;

  // False when there is no room for it.
  bool add(PendingFrame frame);
  // Removes and returns all frames.
  std::deque<PendingFrame> take();
  // Drops frames older than `lifetime`, and returns their number.
  size_t expire(Micros now, Micros lifetime = pendingLifetime);
  // How many gave way to other peers' frames since this was asked last.
  size_t displaced();
  bool isEmpty() const { return frames_.empty(); }
  size_t bytes() const { return bytes_; }
  size_t size() const { return frames_.size(); }

 private:
  void dropOldest();
  bool makeRoom(size_t length);
  void leave();

  PendingTotal &total_;
  std::deque<PendingFrame> frames_;
  size_t bytes_ = 0;
  size_t displaced_ = 0;
};

}  // namespace weave
