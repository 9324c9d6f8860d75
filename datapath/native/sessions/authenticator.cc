#include "authenticator.h"

#include "../counters.h"
#include "../nat/endpoint.h"
#include "../nat/nat_keepalive.h"
#include "../tables/peer.h"
#include "sessions.h"

namespace weave {

Session *Authenticator::open(uint8_t *datagram, size_t length, const Address *from, size_t *content) {
  if (length <= headerBytes) return counters_.add(Counter::dropMalformed), nullptr;
  const uint8_t type = datagram[1];
  const bool isData = type == datagramData || isCompact(type);
  if (datagram[0] != wireVersion || (!isData && type != datagramHeartbeat)) {
    return counters_.add(Counter::dropVersion), nullptr;
  }
  Session *found = sessions_.find(load32(datagram + 4));
  if (found == nullptr || now_ >= found->expires) return counters_.add(Counter::dropUnknownSession), nullptr;
  Session &session = *found;
  if (isData && session.suite == Suite::none) {
    if (sessions_.isSealingRequired()) return counters_.drop(Counter::dropUnsealed, session.owner->drops), nullptr;
    const Peer &peer = *session.owner;
    if (from != nullptr && (!from->isSet() || !peer.isValidated(*from))) {
      return counters_.drop(Counter::dropWrongAddress, session.owner->drops), nullptr;
    }
    *content = length - headerBytes;
    return &session;
  }
  if (length <= headerBytes + tagBytes) return counters_.add(Counter::dropMalformed), nullptr;
  const uint64_t counter = load64(datagram + 8);
  if (!session.window.isFresh(counter)) return counters_.drop(Counter::dropReplayed, session.owner->drops), nullptr;
  *content = length - headerBytes - tagBytes;
  if (!session.receiveKey.open(datagram, *content)) return counters_.drop(Counter::dropBadTag, session.owner->drops), nullptr;
  session.window.accept(counter);
  noteAuthentic(session, from);
  return &session;
}

void Authenticator::noteAuthentic(Session &session, const Address *from) {
  Peer &peer = *session.owner;
  if (from != nullptr) peer.path.heard = now_;
  if (from != nullptr) keepalive_.noteHeard(peer);
  if (from != nullptr && !from->isTcpFallback) peer.datagramAt = now_;
  if (!session.heard) sessions_.confirm(session);
  if (from == nullptr) return;
  if (*from != peer.endpoint) return endpoints_.receivedFrom(peer, *from);
  peer.endpointHeardAt = now_;
}

}  // namespace weave
