// The rate limit for relayed traffic (`weave launch --relay`). Each neighbour that sends us datagrams to relay gets an
// equal share of the rate, and may use what the others leave. Traffic is accounted to the neighbour, which is
// authenticated, and not to the source that a datagram claims.
//
// Excess traffic is dropped and not queued (policing): TCP adapts its rate to the drops, and a queue would delay all
// packets.
#pragma once
#include <algorithm>

#include "../token_bucket.h"

namespace weave {

constexpr Micros relayBurst = 200_ms;
// The heartbeats per second that each neighbour may have relayed outside the rate limit. That is enough for ten peers,
// and takes 3 kB a second.
constexpr uint64_t freeHeartbeatsPerSecond = 50;
// The hole punches per second that each neighbour may have relayed outside the rate limit, also about 3 kB a second.
// The burst lets a host that has just joined punch holes to fifty peers at once.
constexpr uint64_t freeHolePunchesPerSecond = 10;
constexpr Micros holePunchBurst = 5_s;

// One neighbour's token buckets for the traffic that this host relays for it.
struct RelayShare {
  TokenBucket bucket;
  TokenBucket heartbeats;
  TokenBucket holePunches;
  // The last second of the monotonic clock in which the neighbour sent traffic to relay.
  uint64_t second = 0;

  // Whether one more heartbeat may bypass the rate limit. Their number is limited, because a relay recognizes them only
  // by their length and one byte, which any host can fake.
  bool takeHeartbeat(Micros now) { return heartbeats.takeOne(freeHeartbeatsPerSecond, 1_s, now); }
  bool takeHolePunch(Micros now) { return holePunches.takeOne(freeHolePunchesPerSecond, holePunchBurst, now); }
};

class RelayRateLimit {
 public:
  static constexpr uint64_t unlimited = ~0ULL;

  // Sets the rate limit. 0 switches relaying off, and `unlimited` removes the limit.
  void set(uint64_t bytesPerSecond) { rate_ = bytesPerSecond; }
  uint64_t rate() const { return rate_; }
  bool isOff() const { return rate_ == 0; }

  // Whether a datagram of `bytes` bytes from the neighbour with this `share` may be relayed; if so, it takes the
  // tokens.
  bool admits(RelayShare &share, size_t bytes, Micros now) {
    if (rate_ == unlimited) return true;
    if (rate_ == 0) return false;
    countSource(share, now);
    const uint64_t part = std::max<uint64_t>(rate_ / std::max(sources_, sourcesBefore_), 1);
    const bool isOwnPart = share.bucket.has(bytes, part, relayBurst, now);
    if (!isOwnPart && !total_.has(bytes, rate_, relayBurst, now)) return false;
    // Bandwidth that the neighbour borrows from the unused shares of others is not charged to its own share.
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

  // Returns the share of the rate limit that `bytes` bytes within `time` have used, from 0 to 255.
  unsigned load(uint64_t bytes, Micros time) const {
    if (rate_ == unlimited || rate_ == 0 || time == 0) return 0;
    return static_cast<unsigned>(std::min<uint64_t>(255, bytes * 255 * 1'000'000 / time / rate_));
  }

 private:
  // Counts the distinct neighbours that send traffic to relay in each second. Their number determines the shares.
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
