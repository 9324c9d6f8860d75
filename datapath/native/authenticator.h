// Checks and opens datagrams. No datagram changes any state before it is authenticated. In a mesh without password data datagrams are
// only accepted from an address that an authenticated heartbeat came from.
#pragma once
#include "bytes.h"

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

  // Opens the datagram in place, and sets `content` to the length of its content. Null when it was dropped. `from` is null for
  // a datagram that did not come directly.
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
