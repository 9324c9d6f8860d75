// Path MTU discovery: the probes (path_mtu.h selects their sizes). A probe is a heartbeat request that is padded and sent with
// "don't fragment"; the echo has the length that arrived. Probes do not count for liveness, which only short requests measure.
#pragma once
#include "bytes.h"

namespace weave {

class Counters;
class Events;
class Udp;
struct Peer;

class MtuProber {
 public:
  MtuProber(const Micros &now, Counters &counters, Events &events, Udp &udp)
      : now_(now), counters_(counters), events_(events), udp_(udp) {}

  // Call it every tick for every peer with an address and a session.
  void probe(Peer &peer);
  // `datagramBytes`: the length of the probe that arrived.
  void receiveEcho(Peer &peer, size_t datagramBytes, Micros sent);

 private:
  bool sendPadded(Peer &peer, size_t size);
  void report(Peer &peer);

  const Micros &now_;
  Counters &counters_;
  Events &events_;
  Udp &udp_;
};

}  // namespace weave
