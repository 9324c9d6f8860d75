// NAT keepalive. NATs and firewalls let a peer's datagrams in as long as they remember ours, and forget after some silence. How
// long that is must be measured, with one peer at a time: a request asks for an echo after so many seconds, and both ends are
// silent until then (as in RFC 5780, section 4.6). The router chooses the measurements, and derives how often idle paths are
// probed (nat-keepalive.ts).
#pragma once
#include "bytes.h"
#include "liveness.h"

namespace weave {

class DirectPaths;
class Events;
class Peers;
class DatagramSender;
struct Address;
struct Peer;

class NatKeepalive {
 public:
  NatKeepalive(const Micros &now, Events &events, const Peers &peers, DatagramSender &datagrams, DirectPaths &paths)
      : now_(now), events_(events), peers_(peers), datagrams_(datagrams), paths_(paths) {}

  // How often idle paths that are alive are probed.
  void setInterval(Micros interval);
  // For a path without traffic.
  bool isRequestDue(const Peer &peer) const;

  // Tests whether the path to the peer survives `silence`. The outcome is an event. Ends the test before.
  void measureTimeout(uint32_t shortId, Micros silence);
  // An authenticated datagram came from the peer.
  void noteHeard(const Peer &peer);
  // True when the echo with this id is the test's, which then ends.
  bool takeEcho(const Peer &peer, uint32_t id);
  void tick();

  // The peer's own test: it wants the echo of this request later.
  void delayEcho(Peer &peer, const uint8_t *request, const Address &from);
  // Sends that echo if it is due.
  void sendDelayedEcho(Peer &peer);

 private:
  // `peer` 0: no test is running.
  struct Test {
    uint32_t peer = 0;
    uint32_t id = 0;
    Micros since = 0;
    Micros silence = 0;
    // Datagrams of the peer since then; the echo must be the first.
    unsigned heard = 0;
    // The echo did not come, and a request finds out whether the peer still answers.
    bool isOverdue = false;
  };

  Micros idleIntervalOf(const Peer &peer) const;
  bool isKeptSilent(const Peer &peer) const;
  void endTest(const char *outcome);

  const Micros &now_;
  Events &events_;
  const Peers &peers_;
  DatagramSender &datagrams_;
  DirectPaths &paths_;
  Micros interval_ = idleInterval;
  Test test_;
};

}  // namespace weave
