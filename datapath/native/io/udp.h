// The UDP socket. Datagrams leave by UDP_SEGMENT, several in one send (outbox.h); incoming ones are read by recvmmsg with UDP_GRO
// and handed out datagram by datagram. The socket is dual-stack, or IPv4 where the host has IPv6 switched off.
#pragma once
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <memory>
#include <string>

#include "../address.h"
#include "../counters.h"
#include "../wire.h"
#include "uplinks.h"

namespace weave {

class TcpFallback;

class Udp {
 public:
  // Datagrams to a pseudo-address of the TCP fallback are passed to `tcpFallback`, and not to the socket.
  Udp(Counters &counters, TcpFallback &tcpFallback, const Uplinks &uplinks);
  // Opens the socket and binds it to `port` on all addresses. Returns an error message, or "" on success.
  std::string open(uint16_t port);
  int descriptor() const { return fd_; }

  // The largest UDP payload that both IPv4 and IPv6 can send. A datagram that arrives over IPv6 may be 20 bytes longer.
  static constexpr size_t datagramBytesMax = 65507;

  // Sends `length` bytes as datagrams of `segment` bytes each, or as one datagram if `segment` is 0. Returns false,
  // with errno set, if they were not sent.
  bool send(const Address &to, const uint8_t *bytes, size_t length, size_t segment);
  // Whether the kernel has recently refused this source address, because the host no longer has it. `send` lets the
  // kernel choose the source in that case.
  bool hasLost(const LocalIp &source) const { return source == lostSources_[0] || source == lostSources_[1]; }
  // Sends one datagram with "don't fragment". Returns false if it exceeds the MTU of our own interface.
  bool sendUnfragmented(const Address &to, const uint8_t *bytes, size_t length);
  // If `to` is IPv6, makes the kernel fragment all further IPv6 packets to at most `mtu` bytes. 0 restores the
  // interface's MTU.
  void limitFragments(const Address &to, size_t mtu);

  // Reads one batch of datagrams, which stays valid until the next call. Returns false if the socket has no more
  // datagrams.
  bool read();
  // Calls `onDatagram(bytes, length, from)` for each datagram of the batch, including empty datagrams. The callback may
  // change the bytes in place.
  template <typename OnDatagram>
  void forEachDatagram(OnDatagram onDatagram) {
    for (unsigned i = 0; i < received_; i++) {
      const Arrival &arrival = arrivals_[i];
      uint8_t *bytes = inbox_->buffers[i];
      size_t at = 0;
      do {
        onDatagram(bytes + at, std::min(arrival.length - at, arrival.segment), arrival.from);
        at += arrival.segment;
      } while (at < arrival.length);
    }
  }

 private:
  static constexpr unsigned batch = 16;
  // After a message of at least `longBytes`, the next read takes only this many messages, so that their frames are
  // written to the TAP device while they are still in the CPU cache.
  static constexpr unsigned batchOfLong = 4;
  static constexpr size_t longBytes = 16384;
  static constexpr size_t receiveBytes = 65536;

  // The receive buffers are aligned to a page. The kernel copies with `rep movsb`, mostly from the start of a page. On
  // AMD's Zen 3 that instruction is more than ten times slower if the destination is 1 to 31 bytes further into its
  // page than the source, and a large block from malloc begins at byte 16.
  struct alignas(4096) Inbox {
    uint8_t buffers[batch][receiveBytes];
  };

  // One message from recvmmsg. It has `length` bytes, and holds datagrams of `segment` bytes that GRO may have joined.
  struct Arrival {
    size_t length;
    size_t segment;
    Address from;
  };

  bool sendOnce(const Address &to, bool setsSource, const uint8_t *bytes, size_t length, size_t segment);
  void setFragmenting(int four, int six);

  Counters &counters_;
  TcpFallback &tcpFallback_;
  const Uplinks &uplinks_;
  int fd_ = -1;
  bool dualStack_ = true;
  // The source address that the kernel last refused, for IPv4 and for IPv6.
  LocalIp lostSources_[2] = {};

  std::unique_ptr<Inbox> inbox_;
  Arrival arrivals_[batch] = {};
  unsigned received_ = 0;
  unsigned wanted_ = batch;
};

}  // namespace weave
