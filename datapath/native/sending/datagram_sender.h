// Seals single datagrams and queues them in the outbox: heartbeats, and datagrams that this host relays.
#pragma once
#include <vector>

#include "../bytes.h"

namespace weave {

class Counters;
class Outbox;
class Peers;
struct Address;
struct Peer;
struct Session;

class DatagramSender {
 public:
  DatagramSender(const Micros &now, Counters &counters, const Peers &peers, Outbox &outbox)
      : now_(now), counters_(counters), peers_(peers), outbox_(outbox) {}

  // Sends a data datagram to a neighbour. A relayed datagram may be longer than the path's MTU.
  void sendData(Peer &hop, const uint8_t *content, size_t length);
  void sendHeartbeat(Session &session, const Address &to, const uint8_t *heartbeat, size_t length);
  // Sends a heartbeat to the session's peer through `relay`. The heartbeat is sealed end to end, and that datagram is
  // sealed again for the relay.
  void sendHeartbeatBy(Peer &relay, Session &session, const uint8_t *heartbeat, size_t length);
  // Like `sendHeartbeatBy`, but sends `content` as a data datagram.
  void sendDataBy(Peer &relay, Session &session, const uint8_t *content, size_t length);

 private:
  uint8_t *wrap(const Session &session, const uint8_t *content, size_t length);

  const Micros &now_;
  Counters &counters_;
  const Peers &peers_;
  Outbox &outbox_;
  // The buffer in which a datagram for a relay is built: the hop header, then the inner datagram.
  std::vector<uint8_t> wrapped_;
};

}  // namespace weave
