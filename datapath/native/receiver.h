// Takes datagrams from other hosts, and hands each to the part that it is for: a heartbeat, a fragment for this host, or a datagram
// to relay. Forwards floods along their source's tree.
#pragma once
#include <vector>

#include "bytes.h"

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

  // Changes the datagram in place. It must stay valid until `Assembler::endBatch`.
  void receive(uint8_t *datagram, size_t length, const Address &from);
  // A whole batch from the control connection (tcp_fallback.h). Accepts only datagrams that the neighbour itself sealed; relayed
  // datagrams are nested in those.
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
