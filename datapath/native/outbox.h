// Outgoing datagrams: those to one address that have one size (the last may be shorter) leave in a single send with
// UDP_SEGMENT.
#pragma once
#include <memory>

#include "udp.h"

namespace weave {

class Outbox {
 public:
  Outbox(Udp &udp, Counters &counters);

  // Room for a datagram of `size` bytes (at most `Udp::datagramBytesMax`) to `to`. Fill it before the next call. Flushes waiting
  // datagrams that cannot share a send with it.
  uint8_t *reserve(const Address &to, size_t size);
  // Room for `roomBytesMax` after the waiting datagrams, for data whose destination is not known yet. Any call other than `take`
  // invalidates it.
  uint8_t *room();
  // Commits `size` bytes in `room` as datagrams to `to`, all of `segment` bytes but the last, which may be shorter.
  void take(const Address &to, size_t segment, size_t size);
  // Whether no further datagram can join the waiting send.
  bool isClosed() const { return closed_ || count_ >= segmentsMax; }
  void flush();
  // Instead of `flush`, for one reserved datagram that exceeds the MTU of an IPv6 path: sends it in fragments of at most `mtu`
  // bytes, because IPv6 routers do not fragment. Over IPv4 it is sent normally.
  void flushFragmented(size_t mtu);

  // A frame of any size in fragments for any MTU.
  static constexpr size_t roomBytesMax = bodyBytesMax + fragmentsMax * 64;

 private:
  static constexpr unsigned segmentsMax = 64;

  bool mayShare(const Address &to, size_t segment, size_t size) const;
  void send(const uint8_t *bytes, size_t length);

  Udp &udp_;
  Counters &counters_;
  // The waiting send: `count_` datagrams in `used_` bytes, from `begin_`.
  Address to_;
  size_t segment_ = 0;
  size_t begin_ = 0;
  size_t used_ = 0;
  unsigned count_ = 0;
  bool closed_ = false;
  std::unique_ptr<uint8_t[]> bytes_;
};

}  // namespace weave
