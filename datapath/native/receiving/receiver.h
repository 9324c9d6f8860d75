// Dispatches each datagram from another host to the part that handles it: a heartbeat, a fragment for this host, or a
// datagram to relay. It also forwards floods along the flood tree of their source.
#pragma once
#include <vector>

#include "../bytes.h"

namespace weave {

class Assembler;
class Authenticator;
class Counters;
class FloodTime;
class Heartbeats;
class HopSelector;
class Peers;
class Probes;
class Relay;
class Sender;
class Sessions;
struct Address;
struct Peer;
struct Session;

class Receiver {
 public:
  Receiver(const Micros &now, Counters &counters, const Peers &peers, FloodTime &floodTime, HopSelector &hops, Sender &sender,
           Assembler &assembler, Relay &relay, Sessions &sessions, Heartbeats &heartbeats, Authenticator &authenticator,
           Probes &probes)
      : now_(now), counters_(counters), peers_(peers), floodTime_(floodTime), hops_(hops), sender_(sender), assembler_(assembler),
        relay_(relay), sessions_(sessions), heartbeats_(heartbeats), authenticator_(authenticator), probes_(probes) {}

  // Handles one datagram, and decrypts it in place. Its memory must stay valid until `Assembler::endBatch`.
  void receive(uint8_t *datagram, size_t length, const Address &from);
  // Handles a batch of datagrams that came over the control connection with a neighbour (tcp_fallback.h). It accepts
  // only datagrams of that neighbour's own sessions; relayed datagrams are nested inside those.
  void receiveTcpFallback(uint32_t shortId, std::vector<uint8_t> &batch);

 private:
  void receiveHop(Session &session, uint8_t *content, size_t length);
  void receiveDirect(Peer &source, const uint8_t *content, size_t length);
  void receiveRelay(Session &session, uint8_t *content, size_t length);
  void receiveInner(uint32_t source, Peer &via, uint8_t *outer, size_t length);
  void receiveFlood(Session &session, uint8_t *content, size_t length);

  const Micros &now_;
  Counters &counters_;
  const Peers &peers_;
  FloodTime &floodTime_;
  HopSelector &hops_;
  Sender &sender_;
  Assembler &assembler_;
  Relay &relay_;
  Sessions &sessions_;
  Heartbeats &heartbeats_;
  Authenticator &authenticator_;
  Probes &probes_;
};

}  // namespace weave
