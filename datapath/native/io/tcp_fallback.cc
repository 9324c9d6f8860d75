#include "tcp_fallback.h"

#include <algorithm>

#include "../wire.h"

namespace weave {
namespace {

// The largest batch of datagrams. It must equal the limits in router_socket.cc, process-stream.ts and mesh/wire.ts.
constexpr size_t batchBytesMax = 66'000;
// A send of up to this many bytes never waits for a batch. It must equal the limit in
// mesh/connections/datagrams-in-flight.ts.
constexpr size_t shortBytesMax = 512;

// Traffic counts as bulk above `bulkBytesMin` per `bulkPeriod`, about 5 Mbit/s. Bulk traffic waits up to `waitMax` to
// fill a batch.
constexpr size_t bulkBytesMin = 64'000;
constexpr Micros bulkPeriod = 100_ms;
constexpr Micros waitMax = 5_ms;

// Whether the datagram is a heartbeat. A relayed heartbeat is encrypted inside a data datagram, so it is recognized by
// its length.
bool isHeartbeat(const uint8_t *datagram, size_t length) {
  return length > headerBytes && (datagram[1] == datagramHeartbeat || length == headerBytes + relayedHeartbeatBytes + tagBytes);
}

}  // namespace

void TcpFallback::send(uint32_t shortId, const uint8_t *bytes, size_t length, size_t segment) {
  bool mayWait = noteBulk(length) && length > shortBytesMax;
  if (!mayWait) flush(shortId);
  for (size_t at = 0; at < length; at += segment) {
    const size_t size = std::min(segment, length - at);
    // The outbox may have appended a heartbeat to longer datagrams. The heartbeat is sent at once, in a batch of its
    // own.
    if (size < segment && isHeartbeat(bytes + at, size)) {
      flush(shortId);
      mayWait = false;
    }
    add(shortId, bytes + at, size);
  }
  if (!mayWait) flush(shortId);
}

void TcpFallback::flushDue() {
  while (isWaiting() && now_ - waitingSince_ >= waitMax) flush(waiting_.begin()->first);
}

void TcpFallback::add(uint32_t shortId, const uint8_t *datagram, size_t length) {
  if (!isWaiting()) waitingSince_ = now_;
  if (waiting_[shortId].bytes.size() + lengthBytes + length > batchBytesMax) flush(shortId);
  Batch &batch = waiting_[shortId];
  const size_t at = batch.bytes.size();
  batch.bytes.resize(at + lengthBytes + length);
  store16(&batch.bytes[at], static_cast<uint16_t>(length));
  memcpy(&batch.bytes[at + lengthBytes], datagram, length);
  batch.datagrams++;
}

void TcpFallback::flush(uint32_t shortId) {
  const auto entry = waiting_.extract(shortId);
  if (entry.empty()) return;
  const bool isTaken = events_.tcpFallback(shortId, std::move(entry.mapped().bytes));
  counters_.add(isTaken ? Counter::tcpFallbackOut : Counter::dropSend, entry.mapped().datagrams);
}

// Counts the bytes, and returns whether the traffic is bulk.
bool TcpFallback::noteBulk(size_t length) {
  if (now_ - periodSince_ >= bulkPeriod) {
    periodSince_ = now_;
    periodBytes_ = 0;
  }
  periodBytes_ += length;
  if (periodBytes_ >= bulkBytesMin) bulkUntil_ = now_ + bulkPeriod;
  return now_ < bulkUntil_;
}

}  // namespace weave
