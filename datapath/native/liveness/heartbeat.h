// Schedules heartbeats, and dispatches incoming heartbeats to the parts that handle them. A heartbeat is a request that
// the peer answers with an echo. The interval is 400 ms while a path has traffic, for 10 s afterwards, and while the
// router asks for the path's state. It is at most 400 ms while an echo is overdue, and otherwise 2 s. After a minute
// without traffic, nat_keepalive.h may lengthen it. Heartbeats continue while the router is not running.
//
// Heartbeats also transport the control connection between two routers that cannot connect by TCP. Its segments take
// only the direct UDP path, because relays and the TCP fallback depend on control connections. They do not count as
// traffic.
#pragma once
#include <vector>

#include "../bytes.h"

namespace weave {

class Counters;
class DirectPaths;
class Endpoints;
class Events;
class HolePunching;
class MtuProber;
class NatKeepalive;
class PathComparison;
class Peers;
class DatagramSender;
struct Address;
struct Peer;
struct Session;

class Heartbeats {
 public:
  Heartbeats(const Micros &now, Counters &counters, Events &events, const Peers &peers, DatagramSender &datagrams,
             DirectPaths &paths, Endpoints &endpoints, HolePunching &holePunching, NatKeepalive &keepalive, MtuProber &mtuProber,
             PathComparison &comparison)
      : now_(now), counters_(counters), events_(events), peers_(peers), datagrams_(datagrams), paths_(paths),
        endpoints_(endpoints), holePunching_(holePunching), keepalive_(keepalive), mtuProber_(mtuProber),
        comparison_(comparison) {}

  // Sends the peer's heartbeats, probes and hole punches that are due. Call this every tick for every peer.
  void beat(Peer &peer);
  // Handles an authenticated heartbeat that came directly from the session's peer.
  void receive(Session &session, const uint8_t *content, size_t length, const Address &from);
  // Handles a heartbeat that the peer `via` relayed to us; an echo returns through the same relay. The heartbeat proves
  // nothing about the direct path. `mtu` is the path MTU that the relays wrote into the hop header.
  void receiveRelayed(Session &session, Peer &via, uint16_t mtu, const uint8_t *content, size_t length);
  // Records that data from the peer arrived through a relay, which may show that the direct path is dead.
  void noteRelayedData(Peer &peer);
  // Sends a segment of the routers' control connection in a heartbeat. Drops it if the peer has no UDP endpoint or no
  // session.
  void sendSegment(uint32_t shortId, const std::vector<uint8_t> &payload);

 private:
  void beatDirectly(Peer &peer);
  void receiveEcho(Peer &peer, const uint8_t *content, const Address &from, const Address &observed);
  void receiveSegment(const Peer &peer, const uint8_t *payload, size_t length, const Address &from);

  const Micros &now_;
  Counters &counters_;
  Events &events_;
  const Peers &peers_;
  DatagramSender &datagrams_;
  DirectPaths &paths_;
  Endpoints &endpoints_;
  HolePunching &holePunching_;
  NatKeepalive &keepalive_;
  MtuProber &mtuProber_;
  PathComparison &comparison_;
};

}  // namespace weave
