// Compares the paths to each peer that has traffic. It tells path_choice.h which paths exist, sends the measurement
// requests, answers those of the peer, and carries out a move to another direct path. Peers without traffic are not
// measured.
#pragma once
#include "../bytes.h"

namespace weave {

class Counters;
class DatagramSender;
class Endpoints;
class Events;
class HopSelector;
class OwnAddresses;
class Peers;
struct Address;
struct Peer;
struct Session;

class PathComparison {
 public:
  PathComparison(const Micros &now, Counters &counters, Events &events, const Peers &peers, const OwnAddresses &own,
                 DatagramSender &datagrams, HopSelector &hops, Endpoints &endpoints)
      : now_(now), counters_(counters), events_(events), peers_(peers), own_(own), datagrams_(datagrams), hops_(hops),
        endpoints_(endpoints) {}

  // Measures the peer's paths, and moves its traffic if another path is better. Call this every tick for every peer.
  void tick(Peer &peer);
  // Handles a measurement request or echo that came directly from the address `from`.
  void receive(Session &session, const uint8_t *content, const Address &from);
  // Handles a measurement request or echo that the peer `via` relayed to us. `mtu` is the path MTU that the relays
  // wrote into the hop header.
  void receiveRelayed(Session &session, Peer &via, uint16_t mtu, const uint8_t *content);

 private:
  void checkDelivery(const Session &session, uint32_t missing);
  void noteLoad(Peer &peer);
  void updateDirectPaths(Peer &peer);
  bool mayTake(const Peer &peer, const Address &address) const;
  void sendRequests(Peer &peer);
  void writeEcho(const Session &session, const uint8_t *request, uint8_t *echo) const;

  const Micros &now_;
  Counters &counters_;
  Events &events_;
  const Peers &peers_;
  const OwnAddresses &own_;
  DatagramSender &datagrams_;
  HopSelector &hops_;
  Endpoints &endpoints_;
};

}  // namespace weave
