// Authenticates and decrypts incoming datagrams. No datagram changes any state before it is authenticated. In a mesh
// without a password, data datagrams have no tag, so they are accepted only from an address from which an authenticated
// heartbeat has come.
#pragma once
#include "../bytes.h"

namespace weave {

class Counters;
class Endpoints;
class NatKeepalive;
class Sessions;
struct Address;
struct Session;

class Authenticator {
 public:
  Authenticator(const Micros &now, Counters &counters, Sessions &sessions, Endpoints &endpoints, NatKeepalive &keepalive)
      : now_(now), counters_(counters), sessions_(sessions), endpoints_(endpoints), keepalive_(keepalive) {}

  // Authenticates and decrypts the datagram in place, sets `content` to the length of its content, and returns its
  // session. Returns null if the datagram was dropped. `from` is null if it came through a relay or the fast path.
  Session *open(uint8_t *datagram, size_t length, const Address *from, size_t *content);

 private:
  void noteAuthentic(Session &session, const Address *from);

  const Micros &now_;
  Counters &counters_;
  Sessions &sessions_;
  Endpoints &endpoints_;
  NatKeepalive &keepalive_;
};

}  // namespace weave
