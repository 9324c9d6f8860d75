// Estimates the round-trip time of a path from samples, as TCP does (RFC 6298).
#pragma once
#include <algorithm>

#include "../bytes.h"

namespace weave {

// The longest round trip that is accepted. An echo that takes longer is ignored.
constexpr Micros roundTripMax = 20_s;

class RoundTrip {
 public:
  void sample(Micros time) {
    const Micros error = std::max(time, smoothed_) - std::min(time, smoothed_);
    variation_ = latest_ < 0 ? time / 2 : (3 * variation_ + error) / 4;
    smoothed_ = latest_ < 0 ? time : (7 * smoothed_ + time) / 8;
    latest_ = static_cast<int64_t>(time);
  }

  // Returns the latest round-trip sample in microseconds, or -1 before the first sample.
  int64_t latest() const { return latest_; }

  // Returns the time after which an answer is probably lost, or 0 before the first sample. The timeout stays near the
  // latest sample, so that failover is quick again as soon as the path is fast again.
  Micros timeout() const {
    const Micros latest = latest_ < 0 ? 0 : static_cast<Micros>(latest_);
    return std::min(roundTripMax, std::clamp(smoothed_ + 4 * variation_, latest * 5 / 4, latest * 4));
  }

 private:
  int64_t latest_ = -1;
  Micros smoothed_ = 0;
  Micros variation_ = 0;
};

}  // namespace weave
