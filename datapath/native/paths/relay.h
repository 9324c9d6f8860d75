// Acts as a relay: forwards other hosts' datagrams within a rate limit (relay_rate_limit.h), counts them, and measures
// this host's load.
#pragma once
#include "../bytes.h"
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

  // Returns the rate limit for relayed traffic in bytes per second. 0 means that relaying is off.
  uint64_t limit() const { return limit_.rate(); }
  void setLimit(uint64_t bytesPerSecond) { limit_.set(bytesPerSecond); }
  // Forwards a datagram towards the peer `destination`. `content` is the decrypted content of a data datagram from the
  // neighbour `from`, and begins with a relay hop header.
  void forward(Peer &from, uint32_t destination, uint8_t *content, size_t length);
  // Counts a flood fragment that this host forwards from the neighbour `from` to `hop` as relayed traffic.
  void countFlood(Peer &from, Peer &hop, size_t length);
  // Updates `load`. Call this about once a second, with the `time` since the last call, and how much of that time the
  // thread has `slept`.
  void measureLoad(Micros time, Micros slept);
  // Returns this host's load as a relay, from 0 to 255: the used share of the rate limit or of the thread's time,
  // whichever is higher.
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
