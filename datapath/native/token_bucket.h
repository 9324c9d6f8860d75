// A token bucket (the generic cell rate algorithm), whose only state is the time at which it is full again. The caller
// passes the rate and the bucket's size, `burst`, which is the time in which the bucket fills at that rate.
#pragma once
#include <algorithm>

#include "bytes.h"

namespace weave {

class TokenBucket {
 public:
  // Whether the bucket has `tokens` tokens. A full bucket admits any amount, even more than its size.
  bool has(uint64_t tokens, uint64_t perSecond, Micros burst, Micros now) const {
    const uint64_t nowNanos = now * 1000;
    return fullAt_ <= nowNanos || fullAt_ - nowNanos + costOf(tokens, perSecond) <= burst * 1000;
  }
  void take(uint64_t tokens, uint64_t perSecond, Micros now) {
    fullAt_ = std::max(fullAt_, now * 1000) + costOf(tokens, perSecond);
  }
  // Takes one token. Returns false if the bucket is empty.
  bool takeOne(uint64_t perSecond, Micros burst, Micros now) {
    if (!has(1, perSecond, burst, now)) return false;
    take(1, perSecond, now);
    return true;
  }
  void giveBack(uint64_t tokens, uint64_t perSecond) { fullAt_ -= std::min(fullAt_, costOf(tokens, perSecond)); }

 private:
  static uint64_t costOf(uint64_t tokens, uint64_t perSecond) { return tokens * 1'000'000'000 / perSecond; }

  // When the bucket is full again, in nanoseconds on the monotonic clock.
  uint64_t fullAt_ = 0;
};

}  // namespace weave
