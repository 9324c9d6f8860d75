// Batches outgoing datagrams. Consecutive datagrams with the same destination and the same size (the last may be
// shorter) leave in a single send with UDP_SEGMENT.
#pragma once
#include <memory>

#include "udp.h"

namespace weave {

class Outbox {
 public:
  Outbox(Udp &udp, Counters &counters);

  // Returns the buffer for a datagram of `size` bytes (at most `Udp::datagramBytesMax`) to `to`. Fill it before the
  // next call. Waiting datagrams that cannot share a send with the new datagram are flushed first.
  uint8_t *reserve(const Address &to, size_t size);
  // Returns a buffer of `roomBytesMax` bytes after the waiting datagrams, for data whose destination is not known yet.
  // Calling any method other than `take` invalidates the buffer.
  uint8_t *room();
  // Commits `size` bytes in `room` as datagrams to `to`, all of `segment` bytes but the last, which may be shorter.
  void take(const Address &to, size_t segment, size_t size);
  // Whether no further datagram can join the waiting send.
  bool isClosed() const { return closed_ || count_ >= segmentsMax; }
  void flush();
  // Use this instead of `flush` for a single reserved datagram that exceeds the path MTU. Over IPv6 it is sent in IP
  // fragments of at most `mtu` bytes, because IPv6 routers do not fragment. Over IPv4 it is sent normally.
  void flushFragmented(size_t mtu);

  // The size of the buffer that `room` returns: enough for the largest frame, with the headers and tags of the largest
  // number of fragments.
  static constexpr size_t roomBytesMax = bodyBytesMax + fragmentsMax * 64;

 private:
  static constexpr unsigned segmentsMax = 64;

  bool mayShare(const Address &to, size_t segment, size_t size) const;
  void send(const uint8_t *bytes, size_t length);

  Udp &udp_;
  Counters &counters_;
  // The batch that waits to be sent to `to_`: `count_` datagrams of `segment_` bytes, which occupy `used_` bytes from
  // the offset `begin_` in `bytes_`. `closed_` is true if the last datagram is shorter, so that none can follow.
  Address to_;
  size_t segment_ = 0;
  size_t begin_ = 0;
  size_t used_ = 0;
  unsigned count_ = 0;
  bool closed_ = false;
  std::unique_ptr<uint8_t[]> bytes_;
};

}  // namespace weave
