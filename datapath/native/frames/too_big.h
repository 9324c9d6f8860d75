// Creates the ICMP errors for frames that exceed the MTU of a peer's overlay network, whose bridge would drop them
// silently. Like Linux's tunnels, it answers with ICMPv4 "fragmentation needed" (RFC 1191) or ICMPv6 "packet too big"
// (RFC 4443 and 8201) from the address of the destination. These functions do no I/O.
#pragma once
#include "offload.h"

namespace weave {

constexpr size_t tooBigAnswerMax = ethernetBytes + 1280;

// Whether the frame, or a segment of the super-frame (GSO packet), holds an IP packet of more than `mtu` bytes that
// must not be fragmented. Returns false for all other frames, including those with a VLAN tag, so they get no ICMP
// error. `mtu` is at least `underlayMtuMin`, and `offload` is from `describeOffload`.
bool isTooBig(const Offload &offload, const uint8_t *frame, size_t length, size_t mtu);

// Writes the Ethernet frame with the ICMP error to `answer`, which needs `tooBigAnswerMax` bytes, and returns its
// length. Returns 0 if the frame must not be answered: a later IP fragment, an ICMP error, or a multicast address.
// `isTooBig` must be true for the frame.
size_t answerTooBig(const uint8_t *frame, size_t length, size_t mtu, uint8_t *answer);

}  // namespace weave
