// Tracks whether the direct path to each peer works. Encrypted heartbeat requests go to the peer's endpoint; an echo
// shows that both directions work and measures the round trip. A path is dead when requests stay unanswered
// (liveness.h), and alive again after two echoes in a row.
#pragma once
#include "../bytes.h"
#include "liveness.h"

namespace weave {

class Counters;
class Events;
class NatMappings;
class OwnAddresses;
class Peers;
class DatagramSender;
class Relay;
struct Address;
struct Peer;
struct Session;

class DirectPaths {
 public:
  DirectPaths(const Micros &now, Counters &counters, Events &events, const Peers &peers, const OwnAddresses &own,
              DatagramSender &datagrams, const Relay &relay, NatMappings &natMappings)
      : now_(now), counters_(counters), events_(events), peers_(peers), own_(own), datagrams_(datagrams), relay_(relay),
        natMappings_(natMappings) {}

  // Sends a heartbeat request to the peer's endpoint. The peer must have an endpoint and a session.
  void sendRequest(Peer &peer);
  // Probes the direct path to a peer now, and at a short interval for the next `watchedFor`.
  void watch(uint32_t shortId);
  // Answers a heartbeat request of `length` bytes. Over UDP the echo also tells the peer its address as we see it.
  void sendEcho(Session &session, const uint8_t *request, size_t length, const Address &to);
  // Records the echo of a heartbeat request that we sent at the time `sent`. This may make the path alive.
  void noteEcho(Peer &peer, Micros sent);
  // Sets the state of the peer's direct path, and reports a change to the router.
  void setState(Peer &peer, PathState state);

 private:
  const Micros &now_;
  Counters &counters_;
  Events &events_;
  const Peers &peers_;
  const OwnAddresses &own_;
  DatagramSender &datagrams_;
  const Relay &relay_;
  NatMappings &natMappings_;
};

}  // namespace weave
