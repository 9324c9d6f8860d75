#include "frame_addresses.h"

#include <netinet/in.h>

#include "../bytes.h"
#include "../tables/mac_table.h"
#include "../wire.h"

namespace weave {
namespace {

constexpr uint16_t etherVlan = 0x8100, etherOuterVlan = 0x88a8;
constexpr size_t arpBytes = 28;
constexpr unsigned extensionHeadersMax = 8;
enum Discovery : uint8_t {
  routerSolicitation = 133,
  routerAdvertisement,
  neighbourSolicitation,
  neighbourAdvertisement,
  redirect
};

bool readIpv4(const AddressRange &range, const uint8_t *packet, size_t length, FrameAddresses &found) {
  if (length < ipv4Bytes) return false;
  found.source = range.ofIpv4(load32(packet + 12));
  if (found.source == 0) found.outsideSource = load32(packet + 12);
  found.isFragment = (load16(packet + 6) & 0x3fff) != 0;
  const uint32_t destination = load32(packet + 16);
  // Record no destination for multicast, or for the broadcast address of the whole range. The broadcast address of a
  // smaller subnet counts as unicast, because it may also be a container's address.
  if (destination >> 28 >= 0xe || destination == range.first + range.size - 1) return true;
  found.destination = range.ofIpv4(destination);
  if (found.destination == 0) found.outsideDestination = destination;
  found.isUnicast = true;
  return true;
}

bool readArp(const AddressRange &range, const uint8_t *packet, size_t length, FrameAddresses &found) {
  constexpr uint16_t ethernetAndIpv4Lengths = 0x0604, request = 1;
  if (length < arpBytes || load16(packet + 4) != ethernetAndIpv4Lengths) return false;
  const uint32_t sender = load32(packet + 14), target = load32(packet + 24);
  found.source = range.ofIpv4(sender);
  found.claimsOtherMac = found.source != 0 && range.ofMac(loadMac(packet + 8)) != found.source;
  if (load16(packet + 6) == request && sender != target) {
    found.kind = FrameKind::solicitation;
  } else {
    found.kind = found.isUnicast ? FrameKind::resolution : FrameKind::announcement;
  }
  if (found.kind != FrameKind::announcement && sender != target) found.destination = range.ofIpv4(target);
  return true;
}

// Reads a neighbour discovery message. Its options give the MAC of the message's source, or of an advertisement's
// target (RFC 4861, 4.6.1).
bool readDiscovery(const AddressRange &range, const uint8_t *message, size_t length, FrameAddresses &found) {
  constexpr size_t optionsAt[] = {8, 16, 24, 24, 40}, targetAt = 8;
  constexpr uint8_t sourceMacOption = 1, targetMacOption = 2;
  const uint8_t type = message[0];
  size_t at = optionsAt[type - routerSolicitation];
  if (length < at) return false;
  found.kind = FrameKind::resolution;
  if (type == neighbourSolicitation) {
    found.kind = FrameKind::solicitation;
    if (!found.isUnicast) found.destination = range.ofIpv6(message + targetAt);
  } else if (type == neighbourAdvertisement) {
    found.advertised = range.ofIpv6(message + targetAt);
    if (!found.isUnicast) found.kind = FrameKind::announcement;
  }
  for (; at + 8 <= length && message[at + 1] != 0; at += message[at + 1] * 8) {
    const uint32_t claimed = message[at] == sourceMacOption   ? found.source
                             : message[at] == targetMacOption ? found.advertised
                                                              : 0;
    if (claimed != 0 && range.ofMac(loadMac(message + at + 2)) != claimed) found.claimsOtherMac = true;
  }
  return true;
}

bool isExtension(uint8_t next) {
  return next == IPPROTO_HOPOPTS || next == IPPROTO_ROUTING || next == IPPROTO_FRAGMENT || next == IPPROTO_AH ||
         next == IPPROTO_DSTOPTS;
}

bool readIpv6(const AddressRange &range, const uint8_t *packet, size_t length, FrameAddresses &found) {
  if (length < ipv6Bytes) return false;
  found.source = range.ofIpv6(packet + 8);
  if (packet[24] != 0xff) {
    found.destination = range.ofIpv6(packet + 24);
    found.isUnicast = true;
  }
  uint8_t next = packet[6];
  size_t at = ipv6Bytes;
  for (unsigned headers = 0; isExtension(next); headers++) {
    if (headers >= extensionHeadersMax || at + 8 > length) return false;
    const uint8_t *header = packet + at;
    if (next == IPPROTO_FRAGMENT) {
      found.isFragment = true;
      if ((load16(header + 2) & 0xfff8) != 0) return true;
    }
    at += next == IPPROTO_FRAGMENT ? 8 : next == IPPROTO_AH ? (header[1] + 2) * 4 : (header[1] + 1) * 8;
    next = header[0];
  }
  if (next != IPPROTO_ICMPV6) return true;
  if (at >= length) return false;
  if (packet[at] < routerSolicitation || packet[at] > redirect) return true;
  return !found.isFragment && readDiscovery(range, packet + at, length - at, found);
}

}  // namespace

uint32_t AddressRange::ofIpv6(const uint8_t *address) const {
  const uint64_t high = load64(address), low = load64(address + 8);
  // An IPv4-mapped address counts as its IPv4 address, because a program that receives it may treat it that way.
  const bool isMapped = high == 0 && low >> 32 == 0xffff;
  if (isMapped || memcmp(address, ipv6Prefix.data(), ipv6PrefixBytes) == 0) return ofIpv4(static_cast<uint32_t>(low));
  // A link-local address contains the MAC in modified EUI-64 format (RFC 4291, appendix A).
  if (high != 0xfe80ULL << 48 || (low >> 24 & 0xffff) != 0xfffe) return 0;
  return ofMac(((low >> 40) ^ 0x020000) << 24 | (low & 0xffffff));
}

FrameAddresses readAddresses(const AddressRange &range, const uint8_t *frame, size_t available) {
  FrameAddresses found;
  found.destinationMac = range.ofMac(loadMac(frame));
  found.sourceMac = range.ofMac(loadMac(frame + 6));
  found.isUnicast = !isGroupMac(loadMac(frame));
  const uint8_t *packet = frame + ethernetBytes;
  const size_t length = available - ethernetBytes;
  const uint16_t type = load16(frame + 12);
  // A frame with a VLAN tag counts as unreadable. Receivers ignore a tag with id 0, so a sender could use a tag to hide
  // addresses from these checks.
  const bool isReadable = type == etherIpv4   ? readIpv4(range, packet, length, found)
                          : type == etherIpv6 ? readIpv6(range, packet, length, found)
                          : type == etherArp  ? readArp(range, packet, length, found)
                                              : type != etherVlan && type != etherOuterVlan;
  if (!isReadable) found.kind = FrameKind::unreadable;
  return found;
}

}  // namespace weave
