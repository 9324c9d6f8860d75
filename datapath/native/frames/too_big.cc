#include "too_big.h"

#include <algorithm>
#include <cstring>

#include "../bytes.h"

namespace weave {
namespace {

constexpr size_t icmpBytes = 8;
// The largest ICMP and ICMPv6 errors. They quote as much of the packet as fits (RFC 1812 section 4.3.2.3, RFC 4443
// section 2.4).
constexpr size_t answer4Max = 576;
constexpr size_t answer6Max = 1280;
constexpr uint8_t hopLimit = 64;

size_t answer4(const uint8_t *ip, size_t length, size_t mtu, uint8_t *out) {
  const size_t header = static_cast<size_t>(ip[0] & 15) * 4;
  if ((load16(ip + 6) & 0x1fff) != 0 || ip[12] >= 224 || ip[16] >= 224) return 0;
  // Among ICMP messages only echo requests and replies are answered, because errors about errors could go on forever.
  if (ip[9] == IPPROTO_ICMP && (length <= header || (ip[header] != 0 && ip[header] != 8))) return 0;
  const size_t quoted = std::min(length, answer4Max - ipv4Bytes - icmpBytes);
  const size_t total = ipv4Bytes + icmpBytes + quoted;
  memset(out, 0, ipv4Bytes + icmpBytes);
  out[0] = 0x45;
  out[1] = 0xc0;
  store16(out + 2, static_cast<uint16_t>(total));
  out[8] = hopLimit;
  out[9] = IPPROTO_ICMP;
  memcpy(out + 12, ip + 16, 4);
  memcpy(out + 16, ip + 12, 4);
  storeChecksum(out + 10, out, ipv4Bytes);
  uint8_t *icmp = out + ipv4Bytes;
  icmp[0] = 3;
  icmp[1] = 4;
  store16(icmp + 6, static_cast<uint16_t>(mtu));
  memcpy(icmp + icmpBytes, ip, quoted);
  storeChecksum(icmp + 2, icmp, icmpBytes + quoted);
  return total;
}

size_t answer6(const uint8_t *ip, size_t length, size_t mtu, uint8_t *out) {
  if (ip[8] == 0xff || ip[24] == 0xff) return 0;
  if (ip[6] == IPPROTO_ICMPV6 && (length <= ipv6Bytes || ip[ipv6Bytes] < 128)) return 0;
  const size_t quoted = std::min(length, answer6Max - ipv6Bytes - icmpBytes);
  const size_t payload = icmpBytes + quoted;
  memset(out, 0, ipv6Bytes + icmpBytes);
  out[0] = 0x60;
  store16(out + 4, static_cast<uint16_t>(payload));
  out[6] = IPPROTO_ICMPV6;
  out[7] = hopLimit;
  memcpy(out + 8, ip + 24, 16);
  memcpy(out + 24, ip + 8, 16);
  uint8_t *icmp = out + ipv6Bytes;
  icmp[0] = 2;
  store32(icmp + 4, static_cast<uint32_t>(std::max<size_t>(mtu, 1280)));
  memcpy(icmp + icmpBytes, ip, quoted);
  storeChecksum(icmp + 2, icmp, payload, pseudoHeaderSum(out, IPPROTO_ICMPV6, payload));
  return ipv6Bytes + payload;
}

}  // namespace

bool isTooBig(const Offload &offload, const uint8_t *frame, size_t length, size_t mtu) {
  if (length <= ethernetBytes + mtu) return false;
  const bool isUnfragmentable =
      load16(frame + 12) == etherIpv4 ? (frame[ethernetBytes + 6] & 0x40) != 0 : load16(frame + 12) == etherIpv6;
  if (!isUnfragmentable || offload.kind == offloadNone) return isUnfragmentable;
  Transport transport;
  return findTransport(frame, length, length, &transport) && transport.payload - ethernetBytes + offload.segmentSize > mtu;
}

size_t answerTooBig(const uint8_t *frame, size_t length, size_t mtu, uint8_t *answer) {
  const uint8_t *ip = frame + ethernetBytes;
  const size_t bytes = length - ethernetBytes;
  uint8_t *out = answer + ethernetBytes;
  const size_t packet = load16(frame + 12) == etherIpv4 ? answer4(ip, bytes, mtu, out) : answer6(ip, bytes, mtu, out);
  if (packet == 0) return 0;
  memcpy(answer, frame + 6, 6);
  memcpy(answer + 6, frame, 6);
  memcpy(answer + 12, frame + 12, 2);
  return ethernetBytes + packet;
}

}  // namespace weave
