// Delivers the received parts of a TCP or UDP super-frame that lost fragments: each uninterrupted part becomes a frame of its own
// with fragment 0's headers, so that a lost datagram costs about as much as if each segment travelled alone. TCP may be cut
// anywhere, with adjusted sequence number and flags (CWR stays with the first part, FIN and PSH with the last). For UDP, only
// whole datagrams are delivered. The headers are adjusted here; `deriveVnet` handles checksums as for any frame.
#pragma once
#include "offload.h"
#include "reassembly.h"

namespace weave {

// Frames with longer headers are not recovered; real ones are shorter.
constexpr size_t recoveredHeadersMax = 192;

struct SuperHeaders {
  Offload offload;
  Transport transport;
};

// The headers from the first `available` bytes; false when it is not a super-frame that can be cut, or does not have the length
// that its fragments have.
bool readSuperHeaders(const Body &body, const uint8_t *bytes, size_t available, SuperHeaders *headers);

// The payload in the bytes [from, to) of the body, as offsets in the frame; empty when `from` >= `to`.
struct PayloadRange {
  size_t from;
  size_t to;
};
PayloadRange payloadOf(const SuperHeaders &headers, size_t from, size_t to);

// `frame`: a copy of the super-frame's headers, then the payload of `range`. Returns the frame's length.
size_t narrowHeaders(uint8_t *frame, const SuperHeaders &headers, const PayloadRange &range);

}  // namespace weave
