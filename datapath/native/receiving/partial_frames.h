// Delivers the received parts of a TCP or UDP super-frame (GSO packet) that lost fragments. Each uninterrupted part
// becomes a frame of its own, with the headers from fragment 0. So a lost datagram costs about as much as if each
// segment travelled alone. TCP may be cut anywhere, with adjusted sequence number and flags (CWR stays with the first
// part, FIN and PSH with the last). For UDP, only whole datagrams are delivered. The headers are adjusted here;
// `deriveVnet` handles checksums as for any frame.
#pragma once
#include "../frames/offload.h"
#include "reassembly.h"

namespace weave {

// A frame whose Ethernet, IP and transport headers exceed this many bytes is not delivered in part. Real headers are
// shorter.
constexpr size_t recoveredHeadersMax = 192;

struct SuperHeaders {
  Offload offload;
  Transport transport;
};

// Parses the headers in the first `available` bytes of an incomplete body. Returns false if the frame is not a
// super-frame that can be split, or if its IP length does not match its fragments.
bool readSuperHeaders(const Body &body, const uint8_t *bytes, size_t available, SuperHeaders *headers);

// A range [from, to) of TCP or UDP payload, as offsets in the frame. It is empty if `from` >= `to`.
struct PayloadRange {
  size_t from;
  size_t to;
};
// Returns the payload that lies within the bytes [from, to) of the body. For UDP it covers only whole datagrams.
PayloadRange payloadOf(const SuperHeaders &headers, size_t from, size_t to);

// Adjusts the headers to a part of the super-frame, and returns the length of the new frame. `frame` must hold a copy
// of the super-frame's headers, followed by the payload of `range`.
size_t narrowHeaders(uint8_t *frame, const SuperHeaders &headers, const PayloadRange &range);

}  // namespace weave
