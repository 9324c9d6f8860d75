// UDP hole punching (NAT traversal). Two peers behind NATs can reach each other only after both have sent to the
// other's public address at about the same time. So a host with traffic for a peer that does not answer directly sends
// that peer a *hole punch* through a relay: a sealed heartbeat that lists all addresses at which the sender may be
// reachable. These are its addresses as other peers observe them, those of its interfaces, and predicted ports if its
// NAT allocates ports sequentially. The peer answers with its own list, and both probe all candidates at once
// (candidates.h). The relay forwards the traffic until a candidate answers. While none does, hole punches are repeated
// with exponential backoff.
//
// Two peers with traffic on a direct path exchange the addresses of their interfaces in the same way, on that path. The
// addresses that answer are compared with the path in use (path_comparison.h).
#pragma once
#include <vector>

#include "../bytes.h"
#include "../paths/own_addresses.h"
#include "candidates.h"

namespace weave {

class Counters;
class DirectPaths;
class Endpoints;
class HopSelector;
class NatMappings;
class Peers;
class DatagramSender;
class Udp;
struct Peer;
struct Session;

class HolePunching {
 public:
  HolePunching(const Micros &now, Counters &counters, const Peers &peers, Udp &udp, DatagramSender &datagrams, HopSelector &hops,
               NatMappings &natMappings, DirectPaths &paths, Endpoints &endpoints, OwnAddresses &own)
      : now_(now), counters_(counters), peers_(peers), udp_(udp), datagrams_(datagrams), hops_(hops), natMappings_(natMappings),
        paths_(paths), endpoints_(endpoints), own_(own) {}

  // Sets this host's underlay addresses. If they have changed, peers with traffic are told at once.
  void setOwnAddresses(std::vector<OwnAddress> addresses);
  // Sends our addresses to the peer if that is due. Call this every tick for every peer with a session.
  void punchIfDue(Peer &peer);
  // Handles a heartbeat request that lists the peer's addresses. `isDirect` is true if the request came by UDP, and
  // neither through a relay nor over the control connection.
  void receive(Session &session, const uint8_t *content, size_t length, bool isDirect);
  // Whether the peer's datagrams still arrive although the direct path was lost.
  bool isHeard(const Peer &peer) const;
  // Records that the peer sees our datagrams come from `address` (our reflexive address).
  void observedAs(Peer &peer, const Address &address);

 private:
  // Sends our addresses to the peer. `wantsCandidates` asks the peer to answer with its addresses. `isDirect` is true
  // if the direct path works and carries the message.
  void punch(Peer &peer, bool wantsCandidates, bool isDirect);
  bool send(Peer &peer, const uint8_t *heartbeat, size_t length);
  std::vector<Address> observedAddresses(PortPrediction *prediction) const;
  void burnPredictedPorts(Peer &peer, const PortPrediction &prediction);
  std::vector<Address> ownCandidates(Peer &peer);
  std::vector<Address> interfaceAddresses() const;

  const Micros &now_;
  Counters &counters_;
  const Peers &peers_;
  Udp &udp_;
  DatagramSender &datagrams_;
  HopSelector &hops_;
  NatMappings &natMappings_;
  DirectPaths &paths_;
  Endpoints &endpoints_;
  OwnAddresses &own_;
};

}  // namespace weave
