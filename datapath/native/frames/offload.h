// Checksum and segmentation offload across the overlay. The sender's kernel hands over *super-frames* (GSO packets of
// up to 64 KB) and frames whose TCP or UDP checksum is not computed yet. The receiver gives them to its own kernel in
// the same form. The sender's description of the offload is only a hint: the receiver parses the frame, takes offsets
// and kind from its headers, recomputes the pseudo-header sum, and drops the frame if the description does not match.
#pragma once
#include <netinet/in.h>

#include <cstddef>
#include <cstdint>
#include <functional>

#include "../wire.h"

namespace weave {

// The kernel's struct virtio_net_hdr, for little-endian machines. It is declared here because Debian 12's header does
// not compile as C++ and lacks UDP segmentation offload (USO).
struct VnetHeader {
  uint8_t flags = 0;
  uint8_t gsoType = 0;
  uint16_t headerLength = 0;
  uint16_t gsoSize = 0;
  uint16_t checksumStart = 0;
  uint16_t checksumOffset = 0;
};
static_assert(sizeof(VnetHeader) == 10, "the layout is the kernel's");

// The offloads that a frame still needs. They travel in the four-byte body header in front of the frame (wire.h).
struct Offload {
  bool needsChecksum = false;
  OffloadKind kind = offloadNone;
  uint16_t segmentSize = 0;
};

// The smallest GSO segment size that is accepted. With smaller segments, a few bytes from a peer could make our kernel
// create thousands of packets.
constexpr uint16_t segmentSizeMin = 8;

// The layout of a TCP or UDP packet. `network` (the IP header), `start` (the TCP or UDP header), `payload` and `end`
// are offsets in the frame. `checksumOffset` is relative to `start`.
struct Transport {
  unsigned ipVersion = 0;
  uint8_t protocol = 0;
  size_t network = 0;
  size_t start = 0;
  size_t payload = 0;
  size_t end = 0;
  size_t checksumOffset = 0;
};

// Parses a frame with TCP or UDP in a complete, unfragmented IPv4 or IPv6 packet. It reads only the first `available`
// of the frame's `length` bytes. Returns false for any other frame, or if the headers reach beyond `available`.
bool findTransport(const uint8_t *frame, size_t available, size_t length, Transport *found);

// Stores at `at` the Internet checksum (RFC 1071) of `length` bytes. `sum` is the sum of a pseudo-header, if any.
void storeChecksum(uint8_t *at, const uint8_t *bytes, size_t length, uint64_t sum = 0);
// Returns the pseudo-header sum for `length` bytes of transport header and payload. `ip` is the IPv4 or IPv6 header.
uint64_t pseudoHeaderSum(const uint8_t *ip, uint8_t protocol, size_t length);
// `addWords` adds bytes to a ones' complement sum, as words in memory order. `foldSum` reduces the sum to 16 bits.
uint64_t addWords(uint64_t sum, const uint8_t *bytes, size_t length);
uint16_t foldSum(uint64_t sum);

OffloadKind kindOf(const Transport &transport);

// Updates the headers for a frame of `length` bytes: the length fields of IP and UDP, and the IPv4 header checksum.
void storeLengths(uint8_t *frame, const Transport &transport, size_t length);

void storeOffload(const Offload &offload, uint8_t *body);
// Whether this version understands the body header. It does not if a newer version has set an unknown critical flag or
// offload kind.
bool isKnownBody(const uint8_t *body);
// Parses a body header that has passed `isKnownBody`. Returns false if its fields contradict each other.
bool loadOffload(const uint8_t *body, Offload *offload);

// Describes the offloads that the receiver must apply to a frame from the TAP device. It may complete a checksum in
// place, and then clears that request in `vnet`. Returns false if the wire format cannot carry the offload, or if more
// than the first `available` of `length` bytes are needed.
bool describeOffload(VnetHeader &vnet, uint8_t *frame, size_t available, size_t length, Offload *offload);

// Derives the virtio header for our kernel from a received frame, and writes the pseudo-header sum into the frame.
// Returns false if `offload` does not match the frame, or if more than the first `available` of `length` bytes are
// needed.
bool deriveVnet(const Offload &offload, uint8_t *frame, size_t available, size_t length, VnetHeader *vnet);

// Segments a UDP super-frame in software, for kernels without USO, and calls `onSegment` with each resulting frame.
// `scratch` needs `frameBytesMax` bytes. `deriveVnet` must have accepted the frame.
void segmentUdp(const uint8_t *frame, size_t length, const VnetHeader &vnet, uint8_t *scratch,
                const std::function<void(uint8_t *, size_t)> &onSegment);

}  // namespace weave
