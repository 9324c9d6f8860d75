// The rate limit for the floods of one source (storm control). A flood is a frame for all hosts, such as a broadcast,
// and a source is this host or a peer. A flood is sent to several next hops, so token buckets count the copies and
// their bytes. When the buckets are empty, each source MAC may still send a few small frames, its *trickle*. So one
// container's storm does not block ARP and neighbour discovery for the other containers of its host. All other frames
// are dropped and counted (`dropFloodLimited`).
//
// The rate is about a fifth of what a packet thread can send. In a mesh of ten hosts, a burst covers thousands of
// containers that resolve an address at once; in a larger mesh each container still has its trickle. At most 64 copies
// of a frame are counted. Otherwise the copies in a mesh of more than 65 hosts would use up the buckets so fast that
// only the trickle would be left.
//
// Hosts that receive and relay floods allow twice the source's own limit, so they drop only the floods of a source that
// does not limit itself. All floods together take at most a quarter of the packet thread's time, so that unicast and
// heartbeats do not wait.
#pragma once
#include <algorithm>
#include <vector>

#include "../token_bucket.h"

namespace weave {

struct FloodRates {
  uint64_t copiesPerSecond;
  uint64_t bytesPerSecond;
  // The size of the token buckets, as the time in which they fill at these rates.
  Micros burst;
  // The number of per-MAC token buckets, into which source MACs are hashed. It must be a power of two.
  size_t slots;
};

constexpr FloodRates ownFloodRates = {20'000, 16 << 20, 2_s, 1024};
constexpr FloodRates peerFloodRates = {40'000, 32 << 20, 2_s, 64};
constexpr size_t floodCopiesCountedMax = 64;
constexpr uint64_t trickleFramesPerSecond = 20;
constexpr Micros trickleBurst = 5_s;
constexpr size_t trickleFrameBytesMax = 600;

// Limits the time that the thread spends on floods.
class FloodTime {
 public:
  bool isLeft(Micros now) const { return bucket_.has(0, microsPerSecond, burst, now); }
  void spend(Micros from, Micros until) { bucket_.take(until - from, microsPerSecond, until); }

 private:
  static constexpr uint64_t microsPerSecond = 250'000;
  static constexpr Micros burst = 1_s;
  TokenBucket bucket_;
};

class FloodRateLimit {
 public:
  // `seed` randomizes the hash of MACs, so that a sender cannot choose a MAC that shares another sender's bucket.
  FloodRateLimit(const FloodRates &rates, uint64_t seed) : rates_(rates), factor_((seed | 1) * 0x9e3779b97f4a7c15) {}

  // Whether `copies` copies of a frame of `bytes` bytes from `mac` may be sent; if so, it takes their tokens.
  // `isTimeLeft` is the result of `FloodTime::isLeft`.
  bool admits(uint64_t mac, size_t bytes, size_t copies, bool isTimeLeft, Micros now) {
    const uint64_t counted = std::min(copies, floodCopiesCountedMax);
    if (isTimeLeft && copies_.has(counted, rates_.copiesPerSecond, rates_.burst, now) &&
        bytes_.has(bytes * counted, rates_.bytesPerSecond, rates_.burst, now)) {
      copies_.take(counted, rates_.copiesPerSecond, now);
      bytes_.take(bytes * counted, rates_.bytesPerSecond, now);
      return true;
    }
    if (bytes > trickleFrameBytesMax) return false;
    if (trickles_.empty()) trickles_.resize(rates_.slots);
    TokenBucket &trickle = trickles_[(mac * factor_ >> 40) & (rates_.slots - 1)];
    return trickle.takeOne(trickleFramesPerSecond, trickleBurst, now);
  }

 private:
  const FloodRates rates_;
  const uint64_t factor_;
  TokenBucket copies_;
  TokenBucket bytes_;
  // The per-MAC token buckets. They are allocated when the main limit is first exceeded.
  std::vector<TokenBucket> trickles_;
};

}  // namespace weave
