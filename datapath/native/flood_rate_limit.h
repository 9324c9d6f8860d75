// Rate limit for floods (storm protection) of one source: our own containers, or those of a peer. A flood is sent to several
// hops, so token buckets count the copies and their bytes. When they are empty each source MAC still has a trickle of small
// frames, so that one container's storm does not take ARP and neighbour discovery from the others of its host. The rest is
// dropped and counted (`dropFloodLimited`).
//
// Sizes: the rate is about a fifth of what a packet thread can send, and a burst covers thousands of containers that ask for
// an address at once in a mesh of ten hosts; in a larger one each has its trickle. A mesh of more than 65 hosts counts as one
// of 65, or only the trickle would be left. Hosts that receive and relay a source's floods allow twice its own limit, so they
// only drop those of a source that does not limit itself. All floods together take at most a quarter of the packet thread's
// time, so that unicast and heartbeats do not wait.
#pragma once
#include <algorithm>
#include <vector>

#include "token_bucket.h"

namespace weave {

struct FloodRates {
  uint64_t copiesPerSecond;
  uint64_t bytesPerSecond;
  // The burst, as time at that rate.
  Micros burst;
  size_t slots;  // Buckets for source MACs, a power of two.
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
  // `seed`: so that no sender can choose MACs that share a slot with another's.
  FloodRateLimit(const FloodRates &rates, uint64_t seed) : rates_(rates), factor_((seed | 1) * 0x9e3779b97f4a7c15) {}

  // Whether `copies` copies of a frame of `bytes` may be sent.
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
  std::vector<TokenBucket> trickles_;  // Made when the first is needed.
};

}  // namespace weave
