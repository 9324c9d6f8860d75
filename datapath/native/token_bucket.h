// A token bucket (the generic cell rate algorithm): all it keeps is when it will be full again. A burst is given as time at the rate.
#pragma once
#include <algorithm>

#include "bytes.h"

namespace weave {

class TokenBucket {
 public:
  // Whether there is enough; a full one has enough for anything.
  bool has(uint64_t tokens, uint64_t perSecond, Micros burst, Micros now) const {
    const uint64_t nowNanos = now * 1000;
    return fullAt_ <= nowNanos || fullAt_ - nowNanos + costOf(tokens, perSecond) <= burst * 1000;
  }
  void take(uint64_t tokens, uint64_t perSecond, Micros now) {
    fullAt_ = std::max(fullAt_, now * 1000) + costOf(tokens, perSecond);
  }
  // False if there is none.
  bool takeOne(uint64_t perSecond, Micros burst, Micros now) {
    if (!has(1, perSecond, burst, now)) return false;
    take(1, perSecond, now);
    return true;
  }
  void giveBack(uint64_t tokens, uint64_t perSecond) { fullAt_ -= std::min(fullAt_, costOf(tokens, perSecond)); }

 private:
  static uint64_t costOf(uint64_t tokens, uint64_t perSecond) { return tokens * 1'000'000'000 / perSecond; }

  uint64_t fullAt_ = 0;  // Nanoseconds.
};

}  // namespace weave
