// Sliding windows that drop replayed and duplicate datagrams. `Window` follows RFC 6479: it is a ring of 64-bit words
// that is never shifted, so a jump of the counter costs at most one pass over the ring. The highest counter seen
// advances the window, and a counter older than its span counts as a replay.
//
// A session's window is wide, because frames that took a relay 100 ms away arrive long after later frames that took a
// nearer relay. The window covers 32,704 datagrams, which at 1,400 bytes each are 370 ms of traffic at 1 Gbit/s.
//
// `FloodWindow` checks the sequence numbers of one source's floods. The high half of such a number is an epoch that the
// source's process chose at random when it started, so a restart never looks like a replay.
#pragma once
#include <algorithm>
#include <cstdint>

namespace weave {

// An anti-replay window of `words` 64-bit words. `words` must be a power of two.
template <uint64_t words>
class SlidingWindow {
 public:
  // The number of counters that the window covers. It is one word less than the ring holds, because the newest word is
  // only partly used.
  static constexpr uint64_t span = (words - 1) * 64;

  // True when `counter` was not seen before and is not too old. Changes nothing.
  bool isFresh(uint64_t counter) const {
    if (counter > highest_) return true;
    if (highest_ - counter >= span) return false;
    return (ring_[(counter >> 6) & (words - 1)] >> (counter & 63) & 1) == 0;
  }

  // Marks `counter` as seen. Returns false if it was seen before or is too old. Call this only after the datagram is
  // authenticated.
  bool accept(uint64_t counter) {
    if (!isFresh(counter)) return false;
    const uint64_t block = counter >> 6;
    if (counter > highest_) {
      const uint64_t fresh = std::min(block - (highest_ >> 6), words);
      for (uint64_t i = 0; i < fresh; i++) ring_[(block - i) & (words - 1)] = 0;
      highest_ = counter;
    }
    ring_[block & (words - 1)] |= 1ULL << (counter & 63);
    return true;
  }

 private:
  uint64_t highest_ = 0;
  uint64_t ring_[words] = {};
};

using Window = SlidingWindow<512>;

class FloodWindow {
 public:
  // Marks a flood's sequence number as seen. Returns false for a duplicate. Two epochs are kept, because the last
  // frames from before a source's restart may still be in flight on longer paths.
  bool accept(uint64_t sequence) {
    const uint32_t epoch = static_cast<uint32_t>(sequence >> 32);
    for (auto &slot : slots_) {
      if (slot.used && slot.epoch == epoch) return slot.window.accept(sequence & 0xffffffff);
    }
    Slot &oldest = slots_[next_];
    next_ ^= 1;
    oldest = Slot{};
    oldest.used = true;
    oldest.epoch = epoch;
    return oldest.window.accept(sequence & 0xffffffff);
  }

 private:
  struct Slot {
    bool used = false;
    uint32_t epoch = 0;
    SlidingWindow<64> window;
  };
  Slot slots_[2];
  unsigned next_ = 0;
};

}  // namespace weave
