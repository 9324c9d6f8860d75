// The queues of frames that wait for a session or for a relay's first echo. Each peer's queue has limits, and there is
// a limit in bytes for all queues together. When that is reached, each peer still has room for the first packets of
// connections, so peers that do not answer cannot crowd out the others.
#pragma once
#include <deque>
#include <utility>
#include <vector>

#include "../bytes.h"

namespace weave {

constexpr size_t pendingFramesMax = 64;
constexpr size_t pendingBytesMax = 1 << 20;
// The limit for the queues of all peers together. Above it, each peer may still queue `pendingBytesReserved` bytes.
constexpr size_t pendingBytesTotalMax = 64 << 20;
constexpr size_t pendingBytesReserved = 4 << 10;

// A queued frame. For unicast, `bytes` is the body header and the frame. For a flood, it is the hop header and one
// fragment.
struct PendingFrame {
  std::vector<uint8_t> bytes;
  bool flood = false;
  Micros since = 0;
  uint16_t network = 0;
};

class PendingFrames {
 public:
  // `totalBytes` is the shared count of the bytes in all peers' queues, which this queue keeps up to date.
  explicit PendingFrames(size_t &totalBytes) : totalBytes_(totalBytes) {}
  ~PendingFrames() { totalBytes_ -= bytes_; }
  PendingFrames(const PendingFrames &) = delete;
  PendingFrames &operator=(const PendingFrames &) = delete;

  // Appends a frame. Returns false if a limit leaves no room for it.
  bool add(PendingFrame frame) {
    const size_t length = frame.bytes.size();
    const size_t room = totalBytes_ + length > pendingBytesTotalMax ? pendingBytesReserved : pendingBytesMax;
    if (frames_.size() >= pendingFramesMax || bytes_ + length > room) return false;
    bytes_ += length;
    totalBytes_ += length;
    frames_.push_back(std::move(frame));
    return true;
  }

  // Removes and returns all frames.
  std::deque<PendingFrame> take() {
    totalBytes_ -= std::exchange(bytes_, 0);
    return std::exchange(frames_, {});
  }

  // Drops frames older than `lifetime`, and returns their number.
  size_t expire(Micros now, Micros lifetime) {
    size_t expired = 0;
    for (; !frames_.empty() && now - frames_.front().since > lifetime; expired++) {
      bytes_ -= frames_.front().bytes.size();
      totalBytes_ -= frames_.front().bytes.size();
      frames_.pop_front();
    }
    return expired;
  }

  bool isEmpty() const { return frames_.empty(); }
  size_t bytes() const { return bytes_; }
  size_t size() const { return frames_.size(); }

 private:
  size_t &totalBytes_;
  std::deque<PendingFrame> frames_;
  size_t bytes_ = 0;
};

}  // namespace weave
