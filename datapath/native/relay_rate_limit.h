// Rate limit for relayed traffic (`weave launch --relay`), shared between neighbours. Each neighbour that sends us datagrams to
// relay has an equal part of the rate, and may use the unused parts of others. It counts by neighbour, which is authenticated,
// and not by the source that a datagram names.
//
// It drops and does not queue (policing): TCP finds its rate from the drops, and a queue would delay all packets.
#pragma once
#include <algorithm>

#include "token_bucket.h"

namespace weave {

constexpr Micros relayBurst = 200_ms;
// For each neighbour: heartbeats with ten peers, 3 kB a second.
constexpr uint64_t freeHeartbeatsPerSecond = 50;
// About as many bytes. A host that just joined may punch holes to fifty peers at once.
constexpr uint64_t freeHolePunchesPerSecond = 10;
constexpr Micros holePunchBurst = 5_s;

struct RelayShare {
  TokenBucket bucket;
  TokenBucket heartbeats;
  TokenBucket holePunches;
  uint64_t second = 0;  // The last second in which it sent traffic.

  // Whether one more heartbeat is free. Its length and one byte distinguish it from data, which any host can fake.
  bool takeHeartbeat(Micros now) { return heartbeats.takeOne(freeHeartbeatsPerSecond, 1_s, now); }
  bool takeHolePunch(Micros now) { return holePunches.takeOne(freeHolePunchesPerSecond, holePunchBurst, now); }
};

class RelayRateLimit {
 public:
  static constexpr uint64_t unlimited = ~0ULL;

  // Bytes a second; 0: nothing is relayed.
  void set(uint64_t bytesPerSecond) { rate_ = bytesPerSecond; }
  uint64_t rate() const { return rate_; }
  bool isOff() const { return rate_ == 0; }

  // Whether a datagram of `bytes` may go on.
  bool admits(RelayShare &share, size_t bytes, Micros now) {
    if (rate_ == unlimited) return true;
    if (rate_ == 0) return false;
    countSource(share, now);
    const uint64_t part = std::max<uint64_t>(rate_ / std::max(sources_, sourcesBefore_), 1);
    const bool isOwnPart = share.bucket.has(bytes, part, relayBurst, now);
    if (!isOwnPart && !total_.has(bytes, rate_, relayBurst, now)) return false;
    // Unused rate of others does not count against the neighbour's own part.
    if (isOwnPart) {
      share.bucket.take(bytes, part, now);
      total_.take(bytes, rate_, now);
    } else {
      spend(bytes, now);
    }
    return true;
  }

  // Counts traffic that is relayed regardless of the limit.
  void spend(size_t bytes, Micros now) {
    if (rate_ == unlimited || rate_ == 0 || !total_.has(bytes, rate_, relayBurst, now)) return;
    total_.take(bytes, rate_, now);
  }

  // The part of the rate in use, in 1/255, after `bytes` in `time`.
  unsigned load(uint64_t bytes, Micros time) const {
    if (rate_ == unlimited || rate_ == 0 || time == 0) return 0;
    return static_cast<unsigned>(std::min<uint64_t>(255, bytes * 255 * 1'000'000 / time / rate_));
  }

 private:
  void countSource(RelayShare &share, Micros now) {
    const uint64_t second = now / 1_s;
    if (second != second_) {
      sourcesBefore_ = second == second_ + 1 ? sources_ : 1;
      sources_ = 0;
      second_ = second;
    }
    if (share.second == second && sources_ > 0) return;
    share.second = second;
    sources_++;
  }

  uint64_t rate_ = unlimited;
  TokenBucket total_;
  uint64_t second_ = 0;
  uint64_t sources_ = 0;
  uint64_t sourcesBefore_ = 1;
};

}  // namespace weave
