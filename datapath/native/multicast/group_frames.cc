#include "group_frames.h"

#include <algorithm>

#include "../frames/offload.h"

namespace weave {
namespace {

struct MessageTypes {
  uint8_t query, oldestReport, oldReport, leave, report;
};
constexpr MessageTypes igmp = {0x11, 0x12, 0x16, 0x17, 0x22};
constexpr MessageTypes mld = {130, 131, 131, 132, 143};
enum ReportRecord : uint8_t { modeIsInclude = 1, changeToInclude = 3, blockOldSources = 6 };

// The source MAC of IGMP and MLD queries, a locally administered address. All hosts use the same MAC, because queries
// never cross the overlay.
constexpr uint8_t querierMac[6] = {0x02, 'w', 'e', 'a', 'v', 'e'};
constexpr uint8_t robustness = 2;

Group groupAt(const uint8_t *address, size_t bytes) {
  Group group = allGroups4;
  memcpy(group.data() + group.size() - bytes, address, bytes);
  return group;
}

// Whether `address` is a multicast group whose listeners are tracked. Link-local control groups are not: in IPv4 their
// listeners need not report (RFC 4541, 2.1.2). In IPv6, tracking them would cost an entry for each container, and
// neighbour discovery must not depend on such an entry.
bool isTracked(const uint8_t *address, size_t bytes) {
  if (bytes == 4) return address[0] >> 4 == 0xe && load32(address) >> 8 != 0xe00000;
  return address[0] == 0xff && address[1] > 2;
}

size_t writeIgmpQuery(const Group &group, Micros answerWithin, uint8_t *frame) {
  constexpr size_t header = ipv4Bytes + 4, message = 12;
  const uint32_t to = group == allGroups4 ? 0xe0000001 : load32(group.data() + 12);
  store16(frame, 0x0100);
  store32(frame + 2, 0x5e000000 | (to & 0x7fffff));
  store16(frame + 12, etherIpv4);
  // The query's source is 0.0.0.0, as for a snooping switch without an address (RFC 4541, 2.1.1).
  uint8_t *ip = frame + ethernetBytes;
  store32(ip, 0x46c00000 | (header + message));
  ip[8] = 1;
  ip[9] = IPPROTO_IGMP;
  store32(ip + 16, to);
  // The IP Router Alert option.
  store32(ip + ipv4Bytes, 0x94040000);
  storeChecksum(ip + 10, ip, header);
  uint8_t *query = ip + header;
  query[0] = igmp.query;
  query[1] = static_cast<uint8_t>(answerWithin / 100_ms);
  memcpy(query + 4, group.data() + 12, 4);
  query[8] = robustness;
  query[9] = queryInterval / 1_s;
  storeChecksum(query + 2, query, message);
  return ethernetBytes + header + message;
}

size_t writeMldQuery(const Group &group, Micros answerWithin, uint8_t *frame) {
  constexpr size_t options = 8, message = 28;
  // The query goes to the broadcast MAC, so that the bridge does not snoop it. If the bridge knew of a querier it would
  // filter all IPv6 groups but ff02::1, and a container whose report is late or blocked would lose neighbour discovery
  // (features/multicast/README.md#the-multicast-querier).
  memset(frame, 0xff, 6);
  store16(frame + 12, etherIpv6);
  uint8_t *ip = frame + ethernetBytes;
  ip[0] = 0x60;
  store16(ip + 4, options + message);
  ip[7] = 1;
  // The source is the highest link-local address, so that any querier on a LAN wins the querier election.
  store16(ip + 8, 0xfe80);
  memset(ip + 16, 0xff, 8);
  const Group to = group == allGroups6 ? Group{0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1} : group;
  memcpy(ip + 24, to.data(), to.size());
  const uint8_t routerAlert[options] = {IPPROTO_ICMPV6, 0, 5, 2, 0, 0, 1, 0};
  memcpy(ip + ipv6Bytes, routerAlert, options);
  uint8_t *query = ip + ipv6Bytes + options;
  query[0] = mld.query;
  store16(query + 4, static_cast<uint16_t>(answerWithin / 1_ms));
  memcpy(query + 8, group.data(), group.size());
  query[24] = robustness;
  query[25] = queryInterval / 1_s;
  storeChecksum(query + 2, query, message, pseudoHeaderSum(ip, IPPROTO_ICMPV6, message));
  return ethernetBytes + ipv6Bytes + options + message;
}

}  // namespace

GroupFrame classifyGroupFrame(const uint8_t *frame, size_t length, Group *group) {
  const uint8_t *ip = frame + ethernetBytes;
  const bool isIpv4 = length >= ethernetBytes + ipv4Bytes && load16(frame + 12) == etherIpv4;
  const bool isIpv6 = length > ethernetBytes + ipv6Bytes && load16(frame + 12) == etherIpv6;
  if (!isIpv4 && !isIpv6) return GroupFrame::flooded;
  // An MLD packet begins with hop-by-hop options. The bridge accepts MLD even if more extension headers follow these
  // options. So that no such packet is missed, every packet with these options counts as MLD unless UDP follows them.
  if (isIpv4 ? ip[9] == IPPROTO_IGMP : ip[6] == IPPROTO_HOPOPTS && ip[ipv6Bytes] != IPPROTO_UDP) return GroupFrame::membership;
  const uint8_t *destination = ip + (isIpv4 ? 16 : 24);
  const size_t bytes = isIpv4 ? 4 : 16;
  if (!isTracked(destination, bytes)) return GroupFrame::flooded;
  *group = groupAt(destination, bytes);
  return GroupFrame::data;
}

void readReport(const uint8_t *frame, size_t length, const std::function<void(const Group &, bool)> &onGroup) {
  const uint8_t *ip = frame + ethernetBytes;
  const bool isIpv4 = load16(frame + 12) == etherIpv4;
  const size_t end = std::min<size_t>(length - ethernetBytes, isIpv4 ? load16(ip + 2) : ipv6Bytes + load16(ip + 4));
  if (!isIpv4 && (end < ipv6Bytes + 2 || ip[ipv6Bytes] != IPPROTO_ICMPV6)) return;
  const size_t start = isIpv4 ? (ip[0] & 15u) * 4 : ipv6Bytes + (ip[ipv6Bytes + 1] + 1u) * 8;
  if (start + 8 > end) return;
  const size_t bytes = isIpv4 ? 4 : 16;
  const auto found = [&](size_t at, bool mayHaveLeft) {
    if (at + bytes <= end && isTracked(ip + at, bytes)) onGroup(groupAt(ip + at, bytes), mayHaveLeft);
  };
  const MessageTypes &types = isIpv4 ? igmp : mld;
  const uint8_t type = ip[start];
  if (type == types.oldestReport || type == types.oldReport || type == types.leave) {
    return found(start + (isIpv4 ? 4 : 8), type == types.leave);
  }
  if (type != types.report) return;
  // Each group record has a type, the length of its auxiliary data in words, the number of sources, the group, the
  // sources, and the auxiliary data.
  size_t at = start + 8;
  for (unsigned left = load16(ip + start + 6); left > 0 && at + 4 <= end; left--) {
    const size_t sources = load16(ip + at + 2);
    const bool wantsNone = sources == 0 && (ip[at] == modeIsInclude || ip[at] == changeToInclude);
    found(at + 4, wantsNone || ip[at] == blockOldSources);
    at += 4 + (1 + sources) * bytes + 4u * ip[at + 1];
  }
}

size_t writeQuery(const Group &group, Micros answerWithin, uint8_t *frame) {
  memset(frame, 0, queryBytesMax);
  memcpy(frame + 6, querierMac, sizeof querierMac);
  return group[10] == 0xff && group[0] == 0 ? writeIgmpQuery(group, answerWithin, frame)
                                            : writeMldQuery(group, answerWithin, frame);
}

}  // namespace weave
