// A compact datagram carries one Ethernet frame without the hop header, the fragment header and the body header. That
// saves 16 bytes, which a packet of the default overlay MTU needs to fit into one datagram: on a direct IPv4 path with
// an MTU of 1,450, or through a relay with an MTU of 1,500 (docs/decisions/0173-full-packets-fit-a-clouds-mtu.md).
// Only frames that would otherwise take two datagrams are sent this way.
#pragma once
#include "fragmentation.h"
#include "offload.h"

namespace weave {

constexpr size_t compactSavedBytes = hopDirectBytes + fragmentHeaderBytes + bodyHeaderBytes;

// Whether a body of `length` bytes needs two fragments of `stride` bytes, but fits one compact datagram. `strideMax` is
// the largest fragment size that the path's MTU allows.
inline bool fitsOnlyCompact(size_t length, size_t stride, size_t strideMax) {
  return length > stride && length <= strideMax + compactSavedBytes;
}

// Returns the type of compact datagram that can carry this body. A super-frame (GSO packet) needs the segment size in
// its body header, so it cannot be compact and gets `datagramData`.
inline DatagramType compactTypeOf(const uint8_t *body) {
  if (body[1] != offloadNone) return datagramData;
  return (body[0] & bodyNeedsChecksum) != 0 ? datagramCompactNeedsChecksum : datagramCompact;
}

// Overwrites the header of a decrypted compact datagram with the headers that the sender left out. The datagram's
// memory then holds the content of a direct data datagram, which passes the same checks as any other. Returns the
// length of that content.
inline size_t expandCompact(uint8_t *datagram, size_t frameBytes) {
  static_assert(compactSavedBytes == headerBytes, "the headers take the place of the datagram's header");
  Offload offload;
  offload.needsChecksum = datagram[1] == datagramCompactNeedsChecksum;
  const size_t bodyBytes = bodyHeaderBytes + frameBytes;
  writeFragment(datagram, load16(datagram + 2), 0, 0, Fragmentation(bodyBytes, bodyBytes));
  storeOffload(offload, datagram + hopDirectBytes + fragmentHeaderBytes);
  return compactSavedBytes + frameBytes;
}

}  // namespace weave
