// Answers frames that are too large for a peer's overlay, whose bridge would drop them silently. Like Linux's tunnels, it sends
// ICMPv4 "fragmentation needed" (RFC 1191) or ICMPv6 "packet too big" (RFC 4443 and 8201) in the name of the destination. Pure.
#pragma once
#include "offload.h"

namespace weave {

constexpr size_t tooBigAnswerMax = ethernetBytes + 1280;

// Whether the frame, or a segment of the super-frame, holds an IP packet of more than `mtu` bytes that must not be
// fragmented. Other frames, also in VLANs, get no ICMP answer. `mtu` is at least `underlayMtuMin`, and `offload` is from
// `describeOffload`.
bool isTooBig(const Offload &offload, const uint8_t *frame, size_t length, size_t mtu);

// Writes the answer and returns its length, or 0 if the frame must not be answered (later fragments, ICMP errors, group
// addresses). `isTooBig` must be true for the frame. `answer` needs room for `tooBigAnswerMax`.
size_t answerTooBig(const uint8_t *frame, size_t length, size_t mtu, uint8_t *answer);

}  // namespace weave
