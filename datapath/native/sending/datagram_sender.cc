#include "datagram_sender.h"

#include <algorithm>

#include "../counters.h"
#include "../frames/datagram.h"
#include "../io/outbox.h"
#include "../tables/peers.h"

namespace weave {

void DatagramSender::sendData(Peer &hop, const uint8_t *content, size_t length) {
  const size_t bytes = datagramBytes(*hop.current, datagramData, length);
  if (bytes > Udp::datagramBytesMax) return counters_.add(Counter::dropMalformed);
  if (!isRelayedHeartbeat(content, length)) hop.path.lastUse = now_;
  const bool fits = bytes + underlayHeaderBytes <= hop.mtuAsIpv6();
  if (!fits) outbox_.flush();
  uint8_t *datagram = outbox_.reserve(hop.endpoint, bytes);
  memcpy(datagram + headerBytes, content, length);
  finishDatagram(datagram, *hop.current, datagramData, length);
  if (!fits) outbox_.flushFragmented(std::max(hop.mtu.size(), PathMtu::base));
}

void DatagramSender::sendHeartbeat(Session &session, const Address &to, const uint8_t *heartbeat, size_t length) {
  uint8_t *datagram = outbox_.reserve(to, datagramBytes(session, datagramHeartbeat, length));
  memcpy(datagram + headerBytes, heartbeat, length);
  finishDatagram(datagram, session, datagramHeartbeat, length);
}

void DatagramSender::sendHeartbeatBy(Peer &relay, Session &session, const uint8_t *heartbeat, size_t length) {
  uint8_t *inner = wrap(session, heartbeat, length);
  inner[headerBytes + 8] |= heartbeatIsRelayed;
  finishDatagram(inner, session, datagramHeartbeat, length);
  sendData(relay, wrapped_.data(), hopRelayBytes + datagramBytes(session, datagramHeartbeat, length));
}

void DatagramSender::sendDataBy(Peer &relay, Session &session, const uint8_t *content, size_t length) {
  session.relayedOut++;
  finishDatagram(wrap(session, content, length), session, datagramData, length);
  sendData(relay, wrapped_.data(), hopRelayBytes + datagramBytes(session, datagramData, length));
}

// Builds a relay hop header and an inner datagram with `content` in `wrapped_`. Returns the inner datagram, which the
// caller still has to seal.
uint8_t *DatagramSender::wrap(const Session &session, const uint8_t *content, size_t length) {
  wrapped_.assign(hopRelayBytes + headerBytes + length + tagBytes, 0);
  uint8_t *hop = wrapped_.data();
  hop[0] = hopRelay;
  hop[1] = hopLimitStart;
  store32(hop + 4, peers_.ownId());
  store32(hop + 8, session.peer);
  memcpy(hop + hopRelayBytes + headerBytes, content, length);
  return hop + hopRelayBytes;
}

}  // namespace weave
