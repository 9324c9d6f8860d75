// NAT keepalive. A NAT or firewall admits a peer's datagrams only while it has a mapping from our own datagrams, and
// that mapping expires after some silence. This class measures the timeout, with one peer at a time: a request asks for
// an echo after a number of seconds, and both hosts are silent until then (as in RFC 5780, section 4.6). The router
// chooses the tests, and derives from their results how often idle paths are probed (nat-keepalive.ts).
#pragma once
#include "../bytes.h"
#include "../liveness/liveness.h"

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

  // Sets the keepalive interval of idle paths that are alive. It is clamped to `idleInterval`..`keepAliveMax`.
  void setInterval(Micros interval);
  // Whether a keepalive request is due on the peer's direct path, which has no current traffic.
  bool isRequestDue(const Peer &peer) const;

  // Starts a test of whether the NAT mappings to the peer survive `silence`, and aborts any running test. The result is
  // reported in the event `nat-timeout`.
  void measureTimeout(uint32_t shortId, Micros silence);
  // Records an authenticated datagram from the peer, which may break the silence of a running test.
  void noteHeard(const Peer &peer);
  // Returns true, and ends the running NAT timeout test, if `id` is that of the test's echo.
  bool takeEcho(const Peer &peer, uint32_t id);
  void tick();

  // Handles a request of the peer's own NAT timeout test, which asks for its echo after a delay.
  void delayEcho(Peer &peer, const uint8_t *request, const Address &from);
  // Sends the echo that `delayEcho` has postponed, if it is due.
  void sendDelayedEcho(Peer &peer);

 private:
  // The state of a NAT timeout test. `peer` is the tested peer's short id, or 0 if no test is running.
  struct Test {
    uint32_t peer = 0;
    uint32_t id = 0;
    Micros since = 0;
    Micros silence = 0;
    // The number of datagrams from the peer since the test began. In a valid test the echo is the first.
    unsigned heard = 0;
    // True if the delayed echo did not come, and a normal request now checks whether the peer still answers.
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
