#include "record_sender.h"

#include <algorithm>

#include "counters.h"
#include "outbox.h"
#include "peers.h"
#include "record.h"

namespace weave {

void RecordSender::sendData(Peer &hop, const uint8_t *content, size_t length) {
  const size_t bytes = recordBytes(*hop.current, recordData, length);
  if (bytes > Udp::datagramBytesMax) return counters_.add(Counter::dropMalformed);
  if (!isRelayedHeartbeat(content, length)) hop.path.lastUse = now_;
  const bool fits = bytes + underlayHeaderBytes <= hop.mtu.size();
  if (!fits) outbox_.flush();
  uint8_t *record = outbox_.reserve(hop.endpoint, bytes);
  memcpy(record + headerBytes, content, length);
  finishRecord(record, *hop.current, recordData, length);
  if (!fits) outbox_.flushFragmented(std::max(hop.mtu.size(), PathMtu::base));
}

void RecordSender::sendHeartbeat(Session &session, const Address &to, const uint8_t *heartbeat, size_t length) {
  counters_.add(Counter::heartbeatsOut);
  uint8_t *record = outbox_.reserve(to, recordBytes(session, recordHeartbeat, length));
  memcpy(record + headerBytes, heartbeat, length);
  finishRecord(record, session, recordHeartbeat, length);
}

void RecordSender::sendHeartbeatBy(Peer &relay, Session &session, const uint8_t *heartbeat, size_t length) {
  uint8_t content[holePunchBytesMax] = {};
  content[0] = hopRelay;
  content[1] = hopLimitStart;
  store32(content + 4, peers_.ownId());
  store32(content + 8, session.peer);
  memcpy(content + hopRelayBytes + headerBytes, heartbeat, length);
  content[hopRelayBytes + headerBytes + 8] |= heartbeatIsRelayed;
  finishRecord(content + hopRelayBytes, session, recordHeartbeat, length);
  counters_.add(Counter::heartbeatsOut);
  sendData(relay, content, hopRelayBytes + headerBytes + length + tagBytes);
}

}  // namespace weave
