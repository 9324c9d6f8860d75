// The addresses of the mesh's range that a frame uses. A container's IPv6 address, its MAC and that MAC's link-local address
// all follow from its IPv4 address (base/derived-mac.ts), so each is given here as that IPv4 address.
#pragma once
#include <array>
#include <cstddef>
#include <cstdint>

namespace weave {

constexpr size_t ipv6PrefixBytes = 12;

struct AddressRange {
  // Each returns the IPv4 address, or 0 for an address outside the range.
  uint32_t ofIpv4(uint32_t address) const { return address - first < size ? address : 0; }
  uint32_t ofIpv6(const uint8_t *address) const;
  uint32_t ofMac(uint64_t mac) const { return (mac >> 32 & 0xffff) == macPrefix ? ofIpv4(static_cast<uint32_t>(mac)) : 0; }

  uint32_t first = 0;
  // 0: the mesh has no ring yet.
  uint32_t size = 0;
  std::array<uint8_t, ipv6PrefixBytes> ipv6Prefix = {};
  uint16_t macPrefix = 0;
};

enum class FrameKind : uint8_t {
  // It has a VLAN tag, ends within its headers, or is neighbour discovery in fragments (RFC 6980, RFC 7112).
  unreadable,
  data,
  // An ARP request or a neighbour solicitation.
  solicitation,
  // Gratuitous ARP (RFC 5227), or a neighbour advertisement to a group.
  announcement,
  // The rest of ARP (RFC 826) and neighbour discovery (RFC 4861).
  resolution,
};

// 0: the frame has no such address.
struct FrameAddresses {
  // Only its source's host may send such a frame, so a flood that other hosts forward cannot carry it.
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
  // It is for one receiver, by its MAC or by its IP address.
  bool isUnicast = false;
  // It announces a MAC for an address of the range that differs from the MAC derived from that address.
  bool claimsOtherMac = false;
};

// Reads the first `available` bytes, which are at least an Ethernet header.
FrameAddresses readAddresses(const AddressRange &range, const uint8_t *frame, size_t available);

}  // namespace weave
