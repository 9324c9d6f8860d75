// Frames of IP multicast: their group, listeners' reports, and the queries that ask for reports. IGMP versions 1 to 3 (RFC 1112,
// 2236, 3376) and MLD versions 1 and 2 (RFC 2710, 3810). Sources are ignored: a listener that wants one source of a group counts
// as a listener of the group.
#pragma once
#include <array>
#include <functional>

#include "bytes.h"

namespace weave {

// An IPv6 address, or an IPv4 address in its mapped form.
using Group = std::array<uint8_t, 16>;

// As the group of a query they ask for all groups of their family.
constexpr Group allGroups4 = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0, 0, 0, 0};
constexpr Group allGroups6 = {};

enum class GroupFrame {
  // For all hosts: broadcast, multicast that is not IP, and the link-local control groups 224.0.0.0/24 and ff02::/16.
  flooded,
  // IGMP or MLD, which stay on their host.
  membership,
  // For the listeners of a group.
  data
};

// For a frame to a group MAC. Sets `group` for `data`.
GroupFrame classifyGroupFrame(const uint8_t *frame, size_t length, Group *group);

// Calls `each` for the groups in a frame of the kind `membership`, except control groups. `mayHaveLeft`: the sender wants fewer
// sources than before, possibly none.
void readReport(const uint8_t *frame, size_t length, const std::function<void(const Group &, bool mayHaveLeft)> &each);

constexpr size_t queryBytesMax = 90;
constexpr Micros queryInterval = 125_s;

// Writes a query that listeners answer within `answerWithin`, at most 12 s. Returns its length.
size_t writeQuery(const Group &group, Micros answerWithin, uint8_t *frame);

}  // namespace weave
