#include "ipv6_fragments.h"

#include <netinet/in.h>

#include <algorithm>

#include "../wire.h"

namespace weave {
namespace {

// The default of net.netfilter.nf_conntrack_frag6_timeout.
constexpr Micros reassemblyTimeout = 60_s;
constexpr size_t fragmentAt = ethernetBytes + ipv6Bytes, dataAt = fragmentAt + 8;
// The kernel does not reassemble a first fragment that ends within the transport header.
constexpr size_t firstDataBytesMin = 64;

bool isTransport(uint8_t protocol) {
  return protocol == IPPROTO_UDP || protocol == IPPROTO_TCP || protocol == IPPROTO_ICMPV6 || protocol == IPPROTO_ESP ||
         protocol == IPPROTO_GRE || protocol == IPPROTO_IPIP || protocol == IPPROTO_IPV6 || protocol == IPPROTO_SCTP;
}

}  // namespace

bool Ipv6Fragments::admits(uint16_t network, const uint8_t *frame, size_t available, size_t bytes, Micros now) {
  if (now >= nextExpiry_) expire(now);
  const uint8_t *packet = frame + ethernetBytes;
  // The host's rules allow only a Tunnel Encapsulation Limit, of 8 bytes, before the Fragment Header.
  const size_t options = packet[6] == IPPROTO_DSTOPTS ? 8 : 0;
  if (available < dataAt + options || memory_ + memoryOfFrame(bytes) > ipv6FragmentMemoryMax) return false;
  const uint8_t *fragment = frame + fragmentAt + options;

  Key key;
  std::copy_n(packet + 8, 32, key.begin());
  std::copy_n(fragment + 4, 4, key.begin() + 32);
  Headers headers = {static_cast<uint8_t>(network >> 8), static_cast<uint8_t>(network), packet[6], packet[7], fragment[0]};
  std::copy_n(frame, ethernetBytes + 4, headers.begin() + 5);
  Datagram &datagram = incomplete_.try_emplace(key, Datagram{headers, now}).first->second;
  datagram.lastAt = now;
  datagram.memory += memoryOfFrame(bytes);
  memory_ += memoryOfFrame(bytes);

  const size_t offset = load16(fragment + 2) & 0xfff8, dataBytes = bytes - dataAt - options;
  const bool isLast = (fragment[3] & 1) == 0;
  const bool isWellFormed = packet[6] == IPPROTO_FRAGMENT && isTransport(fragment[0]) &&
                            load16(packet + 4) == bytes - fragmentAt && dataBytes >= (offset == 0 ? firstDataBytesMin : 1) &&
                            (isLast || dataBytes % 8 == 0) && offset + dataBytes <= UINT16_MAX;
  const bool isNext = offset == datagram.nextOffset && headers == datagram.headers && now - datagram.firstAt < 1_s;
  datagram.isRegular = datagram.isRegular && isWellFormed && isNext;
  datagram.nextOffset = offset + dataBytes;
  if (isLast && datagram.isRegular) {
    memory_ -= datagram.memory;
    incomplete_.erase(key);
  }
  return true;
}

void Ipv6Fragments::expire(Micros now) {
  nextExpiry_ = now + 1_s;
  for (auto at = incomplete_.begin(); at != incomplete_.end();) {
    const bool isExpired = now - at->second.lastAt > reassemblyTimeout;
    if (isExpired) memory_ -= at->second.memory;
    at = isExpired ? incomplete_.erase(at) : std::next(at);
  }
}

}  // namespace weave
