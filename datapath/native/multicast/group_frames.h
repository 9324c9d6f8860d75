// Parses and writes the frames of IP multicast: finds a frame's group, reads listeners' reports, and writes the queries
// that ask for reports. Supports IGMP versions 1 to 3 (RFC 1112, 2236, 3376) and MLD versions 1 and 2 (RFC 2710, 3810).
// Source filters are ignored: a listener that wants one source of a group counts as a listener of the whole group.
#pragma once
#include <array>
#include <functional>

#include "../bytes.h"

namespace weave {

// An IPv6 address, or an IPv4 address in its mapped form.
using Group = std::array<uint8_t, 16>;

// Pseudo-groups for `writeQuery`, which stand for a general query: all groups of IPv4, or all groups of IPv6.
constexpr Group allGroups4 = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0, 0, 0, 0};
constexpr Group allGroups6 = {};

enum class GroupFrame {
  // The frame goes to all hosts: broadcast, multicast that is not IP, and the link-local control groups 224.0.0.0/24
  // and ff02::/16.
  flooded,
  // The frame is IGMP or MLD, and stays on its host.
  membership,
  // The frame goes to the hosts that have listeners for its group.
  data
};

// Classifies a frame whose destination is a multicast or broadcast MAC. Sets `group` if the result is `data`.
GroupFrame classifyGroupFrame(const uint8_t *frame, size_t length, Group *group);

// Parses an IGMP or MLD report (a frame of the kind `membership`), and calls `onGroup` for each group in it, except
// control groups. `mayHaveLeft` is true if the listener wants fewer sources than before, possibly none.
void readReport(const uint8_t *frame, size_t length, const std::function<void(const Group &, bool mayHaveLeft)> &onGroup);

constexpr size_t queryBytesMax = 90;
constexpr Micros queryInterval = 125_s;

// Writes an IGMP or MLD query to `frame`, which needs `queryBytesMax` bytes, and returns its length. `answerWithin` is
// the maximum response time, and must not exceed 12 s.
size_t writeQuery(const Group &group, Micros answerWithin, uint8_t *frame);

}  // namespace weave
