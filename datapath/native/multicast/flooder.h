// Sends this host's floods: broadcasts, and frames for unknown MACs. They go to the first hops of this host's flood
// tree, the spanning tree along which the hosts pass them on. They have a rate limit (flood_rate_limit.h). Where the
// tree cannot be used, each peer gets a unicast copy. The floods of other hosts are forwarded by `Receiver`.
#pragma once
#include <sodium.h>

#include <memory>

#include "../bytes.h"
#include "../wire.h"
#include "flood_rate_limit.h"

namespace weave {

class Counters;
class Peers;
class Sender;

class Flooder {
 public:
  Flooder(const Micros &now, Counters &counters, const Peers &peers, FloodTime &floodTime, Sender &sender)
      : now_(now), counters_(counters), peers_(peers), floodTime_(floodTime), sender_(sender) {}

  // Floods a frame to all hosts of the network. `body` is the body header, then the frame (wire.h).
  void send(uint16_t network, const uint8_t *body, size_t length);
  enum class Receivers { all, withSession };
  // Sends each peer a unicast copy of the frame. Unlike a forwarded flood, a copy proves its sender to the receiver.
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
  // The sequence number of the next flood fragment, by which receivers drop duplicates: a random epoch in the high 32
  // bits, and a counter in the low 32 bits.
  uint32_t epoch_ = randombytes_random();
  uint32_t count_ = 0;
  std::unique_ptr<uint8_t[]> content_{new uint8_t[underlayMtuMax]};
};

}  // namespace weave
