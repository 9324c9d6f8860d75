// Selects a peer's endpoint, the address to which its datagrams are sent. The router configures an address, but that is
// wrong for a peer behind a NAT and stale for a peer that has moved. So the sources of authenticated datagrams, and the
// addresses in a hole punch (hole_punching.h), become candidates (candidates.h).
//
// A candidate replaces the endpoint only after it has answered, and only if the endpoint is silent or measurements show
// that the candidate is better (path_choice.h). So an attacker cannot divert traffic by copying a datagram and sending
// it first from another address.
#pragma once
#include "../bytes.h"
#include "candidates.h"

namespace weave {

class Counters;
class DirectPaths;
class Events;
class NatMappings;
class OwnAddresses;
class Peers;
class Sender;
class Udp;
struct Peer;

class Endpoints {
 public:
  Endpoints(const Micros &now, Counters &counters, Events &events, const Peers &peers, const OwnAddresses &own, Udp &udp,
            Sender &sender, NatMappings &natMappings, DirectPaths &paths)
      : now_(now), counters_(counters), events_(events), peers_(peers), own_(own), udp_(udp), sender_(sender),
        natMappings_(natMappings), paths_(paths) {}

  // Sets the address that the router has for the peer. Nothing proves that the peer is there, so the address replaces
  // only an endpoint that does not answer. Otherwise it becomes a candidate.
  void configure(Peer &peer, const Address &configured);
  // Handles an authenticated datagram from an address other than the peer's endpoint: `from` may become a candidate.
  void receivedFrom(Peer &peer, const Address &from);
  // Probes the peer's candidates, and replaces an endpoint that has failed. Call this every tick for every peer with a
  // session.
  void update(Peer &peer);
  // Sends the probes that are due to the peer's candidate addresses, within the rate limits.
  void probeCandidates(Peer &peer);
  // Handles the echo of a probe to a candidate, which `id` identifies. `observed` is our address as the peer saw it; it
  // is not set if the echo has no address.
  void receiveEcho(Peer &peer, uint32_t id, Micros sent, const Address &from, const Address &observed);
  // Handles an echo from the endpoint that arrived at `from.local`, which proves that this address works as our source.
  // Call this before `DirectPaths::noteEcho`.
  void confirmSource(Peer &peer, const Address &from);
  // Replaces a working endpoint by a better address, at which the peer has just answered in `roundTrip` microseconds.
  void moveTo(Peer &peer, const Address &address, int64_t roundTrip);
  // Takes a token from the rate limits for datagrams to unverified addresses. Returns false if no such datagram may be
  // sent for this peer now.
  bool takeBudget(Peer &peer);

 private:
  void addCandidate(Peer &peer, const Address &address, bool isUrgent);
  void select(Peer &peer);
  void change(Peer &peer, Candidate to);

  const Micros &now_;
  Counters &counters_;
  Events &events_;
  const Peers &peers_;
  const OwnAddresses &own_;
  Udp &udp_;
  Sender &sender_;
  NatMappings &natMappings_;
  DirectPaths &paths_;
  TokenBucket probeBudget_;
};

}  // namespace weave
