// Helpers that write datagrams (wire.h): the header, the encryption, and the content of a heartbeat request.
#pragma once
#include "../bytes.h"
#include "../sessions/session.h"
#include "../wire.h"

namespace weave {

// Whether a datagram is sealed: encrypted, with an authentication tag. Heartbeats are sealed even in a session without
// encryption.
inline bool isSealed(const Session &session, DatagramType type) {
  return type == datagramHeartbeat || session.suite != Suite::none;
}

// The length of a datagram with `content` bytes of content.
inline size_t datagramBytes(const Session &session, DatagramType type, size_t content) {
  return headerBytes + content + (isSealed(session, type) ? tagBytes : 0);
}

// Writes the header at `datagram`, and encrypts the `content` bytes after it in place if the datagram is to be sealed.
// Only compact datagrams have a `network` in their header.
inline void finishDatagram(uint8_t *datagram, Session &session, DatagramType type, size_t content, uint16_t network = 0) {
  datagram[0] = wireVersion;
  datagram[1] = type;
  store16(datagram + 2, network);
  store32(datagram + 4, session.remoteIndex);
  store64(datagram + 8, ++session.sent);
  if (isSealed(session, type)) session.sendKey.seal(datagram, content);
}

// Writes a heartbeat request into `heartbeat`, which must be filled with zeros. The peer echoes `id` and `now`.
inline void writeRequest(uint8_t *heartbeat, uint32_t id, Micros now) {
  heartbeat[0] = heartbeatRequest;
  store32(heartbeat + 4, id);
  store64(heartbeat + 8, now);
}

}  // namespace weave
