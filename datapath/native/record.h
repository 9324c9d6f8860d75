// Writes records (wire.h): the header, the seal, and the content of a heartbeat request.
#pragma once
#include "bytes.h"
#include "session.h"
#include "wire.h"

namespace weave {

inline bool isSealed(const Session &session, RecordType type) { return type == recordHeartbeat || session.suite != Suite::none; }

// The length of a record with `content` bytes of content.
inline size_t recordBytes(const Session &session, RecordType type, size_t content) {
  return headerBytes + content + (isSealed(session, type) ? tagBytes : 0);
}

// Writes the header in front of `content` bytes of content, and seals them in place.
inline void finishRecord(uint8_t *record, Session &session, RecordType type, size_t content) {
  record[0] = wireVersion;
  record[1] = type;
  store16(record + 2, 0);
  store32(record + 4, session.remoteIndex);
  store64(record + 8, ++session.sent);
  if (isSealed(session, type)) session.sendKey.seal(record, content);
}

// `heartbeat`: filled with zeros. The echo returns `id` and `now`.
inline void writeRequest(uint8_t *heartbeat, uint32_t id, Micros now) {
  heartbeat[0] = heartbeatRequest;
  store32(heartbeat + 4, id);
  store64(heartbeat + 8, now);
}

}  // namespace weave
