// Selects the next hop for the datagrams to a peer: the peer itself, or the relay that path_choice.h has selected.
#pragma once
#include "../bytes.h"
#include "path_choice.h"

namespace weave {

class Events;
class Peers;
class DatagramSender;
struct Peer;
struct Session;

class HopSelector {
 public:
  HopSelector(const Micros &now, Events &events, const Peers &peers, DatagramSender &datagrams)
      : now_(now), events_(events), peers_(peers), datagrams_(datagrams) {}

  // Returns the first working next hop in `destination.hops`, or null. `except` is the neighbour from which a relayed
  // datagram came, and is never chosen; it is null for our own frames. Sets `isComing` if a hop may work in a moment,
  // because it only waits for a requested session or for its first echo.
  Peer *choose(Peer &destination, const Peer *except, bool *isComing);
  // Returns a hop that was declared dead a moment ago and may only have become slow, or null. Use this if `choose`
  // finds no hop.
  Peer *lastResort(const Peer &destination, const Peer *except) const;
  // Returns how long a request and its reply may take over the slowest path to the peer; at least a second.
  Micros exchangeTime(const Peer &destination) const;
  // Asks the router for a session with the peer, at most once a second.
  void wantSession(Peer &peer);
  // Sends a heartbeat through the peer's relay. Returns false if the peer needs no relay, or has none.
  bool sendRelayed(Peer &peer, Session &session, const uint8_t *heartbeat, size_t length);
  const SignsOfRelay &signsOfRelay() const { return signsOfRelay_; }

 private:
  RelaySigns relaySigns(uint32_t shortId) const;
  Peer *relayTo(Peer &destination, Peer &first);

  const Micros &now_;
  Events &events_;
  const Peers &peers_;
  DatagramSender &datagrams_;
  const SignsOfRelay signsOfRelay_ = [this](uint32_t shortId) { return relaySigns(shortId); };
};

}  // namespace weave
