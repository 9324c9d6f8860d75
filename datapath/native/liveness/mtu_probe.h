// Sends the probes of path MTU discovery; path_mtu.h selects their sizes. A probe is a padded heartbeat request with
// "don't fragment" set, and its echo reports the length that arrived. Probes do not count for liveness, which only
// short requests measure.
#pragma once
#include "../bytes.h"

namespace weave {

class Counters;
class Events;
class Udp;
struct Peer;

class MtuProber {
 public:
  MtuProber(const Micros &now, Counters &counters, Events &events, Udp &udp)
      : now_(now), counters_(counters), events_(events), udp_(udp) {}

  // Sends the MTU probes that are due. Call this every tick for every peer with an endpoint and a session.
  void probe(Peer &peer);
  // Handles the echo of an MTU probe that was sent at `sent`. `datagramBytes` is the UDP payload length that arrived.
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
