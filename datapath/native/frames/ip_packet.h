// Reads the header fields that decide whether a confined host may send a packet: from a public address
// (features/sources/README.md#public-sources-of-a-confined-host), or for a new connection (receiving/shared_tables.h).
// Other hosts' frames never reach this code.
#pragma once
#include <netinet/in.h>

#include <optional>

#include "../bytes.h"
#include "../wire.h"

namespace weave {

// The receiving container's end of a connection.
struct ServerPort {
  // The IP protocol number.
  uint8_t protocol;
  // Absent in a fragment other than the first.
  std::optional<uint16_t> port;
};

// An IPv4 or IPv6 packet, of which the first `length` bytes are available.
class IpPacket {
 public:
  struct Transport {
    uint8_t protocol;
    bool isFragment;
    // At least 8 bytes. Null in a fragment other than the first.
    const uint8_t *header;
  };

  IpPacket(bool isIpv6, const uint8_t *bytes, size_t length) : isIpv6_(isIpv6), bytes_(bytes), length_(length) {}

  // Whether the source is a global IPv6 address (2000::/3) or stands for an IPv4 one (NAT64, 64:ff9b::/32). This method
  // and the next need the whole fixed header.
  bool isFromPublicIpv6() const { return isIpv6_ && (source()[0] >> 5 == 1 || load32(source()) == 0x0064ff9b); }
  bool isToIpv6LinkOrGroup() const { return isIpv6_ && destination()[0] >= 0xfe; }

  // Returns the destination port or, for an ICMP error, the source port of the receiver's packet that it quotes.
  // Returns nothing if these headers are incomplete. An extension header other than a leading Fragment Header counts as
  // the protocol, so a port cannot hide behind it in a later fragment.
  std::optional<ServerPort> serverPort() const {
    constexpr size_t icmpBytes = 8;
    const std::optional<Transport> outer = transport();
    if (!outer) return {};
    if (outer->header == nullptr) return ServerPort{outer->protocol, {}};
    if (!isPathError(*outer)) return ServerPort{outer->protocol, load16(outer->header + 2)};
    // In a fragmented error, the bytes that we read could be padding, with the real quote in the next fragment.
    if (outer->isFragment) return {};
    const uint8_t *quote = outer->header + icmpBytes;
    const IpPacket quoted(isIpv6_, quote, bytes_ + length_ - quote);
    const std::optional<Transport> inner = quoted.transport();
    if (!inner || inner->header == nullptr || memcmp(quoted.source(), destination(), isIpv6_ ? 16 : 4) != 0) return {};
    return ServerPort{inner->protocol, load16(inner->header)};
  }

  // Returns nothing if the headers are incomplete.
  std::optional<Transport> transport() const {
    if (!isIpv6_) {
      if (length_ < ipv4Bytes) return {};
      const size_t headerBytes = (bytes_[0] & 0xf) * 4;
      if (headerBytes < ipv4Bytes) return {};
      const uint16_t fragment = load16(bytes_ + 6);
      return transportAt(headerBytes, bytes_[9], (fragment & 0x3fff) != 0, fragment & 0x1fff);
    }
    if (length_ < ipv6Bytes + 8) return {};
    if (bytes_[6] != IPPROTO_FRAGMENT) return transportAt(ipv6Bytes, bytes_[6], false, 0);
    return transportAt(ipv6Bytes + 8, bytes_[ipv6Bytes], true, load16(bytes_ + ipv6Bytes + 2) >> 3);
  }

 private:
  const uint8_t *source() const { return bytes_ + (isIpv6_ ? 8 : 12); }
  const uint8_t *destination() const { return bytes_ + (isIpv6_ ? 24 : 16); }

  std::optional<Transport> transportAt(size_t at, uint8_t protocol, bool isFragment, unsigned fragmentOffset) const {
    if (fragmentOffset != 0) return Transport{protocol, true, nullptr};
    if (at + 8 > length_) return {};
    return Transport{protocol, isFragment, bytes_ + at};
  }

  // Whether this is "destination unreachable", "packet too big" or "time exceeded" (RFC 792, RFC 4443).
  bool isPathError(const Transport &outer) const {
    const uint8_t type = outer.header[0];
    if (isIpv6_) return outer.protocol == IPPROTO_ICMPV6 && type >= 1 && type <= 3;
    return outer.protocol == IPPROTO_ICMP && (type == 3 || type == 11);
  }

  bool isIpv6_;
  const uint8_t *bytes_;
  size_t length_;
};

}  // namespace weave
