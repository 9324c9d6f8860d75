// Sends this host's floods: broadcasts, and frames for unknown MACs. They go to the first hops of its flood tree, within a rate
// limit (flood_rate_limit.h). The receiver forwards the floods of other hosts. Where the tree cannot be used, each peer gets a copy.
#pragma once
#include <sodium.h>

#include <memory>

#include "bytes.h"
#include "flood_rate_limit.h"
#include "wire.h"

namespace weave {

class Counters;
class Peers;
class Sender;

class Flooder {
 public:
  Flooder(const Micros &now, Counters &counters, const Peers &peers, FloodTime &floodTime, Sender &sender)
      : now_(now), counters_(counters), peers_(peers), floodTime_(floodTime), sender_(sender) {}

  // `body`: the body header, then the frame (wire.h).
  void send(uint16_t network, const uint8_t *body, size_t length);
  enum class Receivers { all, withSession };
  // Sends the frame as unicast, so that each receiver knows the sender.
  void sendCopies(uint16_t network, const uint8_t *body, size_t length, Receivers receivers);
  // Whether a frame from `mac` may be sent as `copies` unicasts, which share the rate limit with floods.
  bool admitsCopies(uint64_t mac, size_t bytes, size_t copies, Micros now) {
    return limit_.admits(mac, bytes, copies, true, now);
  }

 private:
  const Micros &now_;
  Counters &counters_;
  const Peers &peers_;
  FloodTime &floodTime_;
  Sender &sender_;
  FloodRateLimit limit_{ownFloodRates, randombytes_random()};
  // The sequence number of our floods' fragments.
  uint32_t epoch_ = randombytes_random();
  uint32_t count_ = 0;
  std::unique_ptr<uint8_t[]> content_{new uint8_t[underlayMtuMax]};
};

}  // namespace weave
