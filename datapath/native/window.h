// Sliding windows that drop repeats. `Window` follows RFC 6479: a ring of 64-bit words, no shifting, so that a jump costs at most
// the whole ring once. The highest counter seen moves it, and a counter older than its span counts as a repeat. A session's
// window is wide, because frames that left by a relay 100 ms away arrive long after those that follow them by a nearer one:
// 32,704 datagrams of 1,400 bytes are 370 ms of a gigabit a second. `FloodWindow` is for (source, sequence): the high half of a
// sequence is the epoch that the source's process drew at its start, so that a restart never looks like a repeat.
#pragma once
#include <algorithm>
#include <cstdint>

namespace weave {

// `words`: a power of two.
template <uint64_t words>
class SlidingWindow {
 public:
  // One word less than the ring holds, because the newest word is only partly used.
  static constexpr uint64_t span = (words - 1) * 64;

  // True when `counter` was not seen before and is not too old. Changes nothing.
  bool isFresh(uint64_t counter) const {
    if (counter > highest_) return true;
    if (highest_ - counter >= span) return false;
    return (ring_[(counter >> 6) & (words - 1)] >> (counter & 63) & 1) == 0;
  }

  // Marks `counter`; false when it is a repeat or too old. Call it only after authentication.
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
  // Marks the sequence; false when it is a repeat. Two epochs are kept: at a source's restart its last frames may still
  // be on longer ways.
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
