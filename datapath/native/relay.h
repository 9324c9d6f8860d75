// This host as a relay: passes on other hosts' datagrams within a rate limit (relay_rate_limit.h), counts them, and measures its
// load.
#pragma once
#include "bytes.h"
#include "relay_rate_limit.h"

namespace weave {

class Counters;
class HopSelector;
class Peers;
class DatagramSender;
struct Peer;

class Relay {
 public:
  Relay(const Micros &now, Counters &counters, const Peers &peers, DatagramSender &datagrams, HopSelector &hops)
      : now_(now), counters_(counters), peers_(peers), datagrams_(datagrams), hops_(hops) {}

  // In bytes a second; 0: nothing is relayed.
  uint64_t limit() const { return limit_.rate(); }
  void setLimit(uint64_t bytesPerSecond) { limit_.set(bytesPerSecond); }
  // `content`: of a data datagram from the neighbour `from`, beginning with a hop header for another host.
  void forward(Peer &from, uint32_t destination, uint8_t *content, size_t length);
  // Counts a fragment of a flood that is passed on.
  void countFlood(Peer &from, Peer &hop, size_t length);
  // Call it about once a second. `time` since the last call, of which the thread `slept`.
  void measureLoad(Micros time, Micros slept);
  // In 1/255: the used share of our limit or of the thread's time, whichever is higher.
  uint8_t load() const { return load_; }

 private:
  bool takeFree(Peer &from, const uint8_t *content, size_t length);
  void count(Peer &from, Peer &hop, size_t length);

  const Micros &now_;
  Counters &counters_;
  const Peers &peers_;
  DatagramSender &datagrams_;
  HopSelector &hops_;
  RelayRateLimit limit_;
  uint8_t load_ = 0;
};

}  // namespace weave
