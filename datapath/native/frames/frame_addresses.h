// Extracts from a frame the addresses that belong to the mesh's range. A container's IPv6 address, its MAC and that
// MAC's link-local address are all derived from its IPv4 address (base/derived-mac.ts), so each of them is represented
// here by that IPv4 address.
#pragma once
#include <array>
#include <cstddef>
#include <cstdint>

namespace weave {

constexpr size_t ipv6PrefixBytes = 12;

struct AddressRange {
  // These three methods return the IPv4 address in the mesh's range that the argument is, or is derived from. They
  // return 0 for an address outside the range.
  uint32_t ofIpv4(uint32_t address) const { return address - first < size ? address : 0; }
  uint32_t ofIpv6(const uint8_t *address) const;
  uint32_t ofMac(uint64_t mac) const { return (mac >> 32 & 0xffff) == macPrefix ? ofIpv4(static_cast<uint32_t>(mac)) : 0; }

  uint32_t first = 0;
  // The number of addresses in the range; 0 until the mesh has begun to allocate addresses (it has no ring yet).
  uint32_t size = 0;
  std::array<uint8_t, ipv6PrefixBytes> ipv6Prefix = {};
  uint16_t macPrefix = 0;
};

enum class FrameKind : uint8_t {
  // The frame has a VLAN tag, is truncated within its headers, or is fragmented neighbour discovery (RFC 6980, RFC
  // 7112).
  unreadable,
  data,
  // An ARP request or a neighbour solicitation.
  solicitation,
  // Gratuitous ARP (RFC 5227), or a neighbour advertisement to a group.
  announcement,
  // Any other message of ARP (RFC 826) or neighbour discovery (RFC 4861).
  resolution,
};

// The addresses in a frame, each as an IPv4 address. A field is 0 if the frame has no such address, or if the address
// is outside the mesh's range (except for the two `outside` fields).
struct FrameAddresses {
  // Whether the receiver must be able to authenticate the sending host, because only the owner of the source address
  // may send such a frame. In a flood that other hosts forward, the receiver authenticates only the forwarding host. So
  // the sender must send each receiver its own copy of the frame instead.
  bool needsSender() const { return claimsOtherMac || (isUnicast && (source | destination | destinationMac) != 0); }

  FrameKind kind = FrameKind::data;
  uint32_t sourceMac = 0;
  uint32_t destinationMac = 0;
  // The IP source, or ARP's sender.
  uint32_t source = 0;
  // The target of a neighbour advertisement.
  uint32_t advertised = 0;
  // The IP destination, or the target of a solicitation. Never a broadcast or a group.
  uint32_t destination = 0;
  // The source and the unicast destination of an IPv4 packet, if they are outside the range.
  uint32_t outsideSource = 0;
  uint32_t outsideDestination = 0;
  // True if the destination MAC or the destination IP address is unicast.
  bool isUnicast = false;
  // True if the frame holds a fragment of an IP packet.
  bool isFragment = false;
  // True if the frame maps an address of the range to a MAC other than the MAC that is derived from that address.
  bool claimsOtherMac = false;
};

// Parses the addresses in the first `available` bytes of a frame, which must include the whole Ethernet header.
FrameAddresses readAddresses(const AddressRange &range, const uint8_t *frame, size_t available);

}  // namespace weave
