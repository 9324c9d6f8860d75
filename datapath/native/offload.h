// Checksum and segmentation offload across the overlay. The sender's kernel hands over super-frames and frames whose TCP or UDP
// checksum is not computed yet; the receiver gives them to its own kernel the same way. The sender's claim is only a hint: the
// receiver parses the frame, takes positions and kind from the headers, writes the pseudo-header sum anew, and drops the frame
// when the claim does not fit.
#pragma once
#include <netinet/in.h>

#include <cstddef>
#include <cstdint>
#include <functional>

#include "wire.h"

namespace weave {

// struct virtio_net_hdr; the kernel's header of Debian 12 does not compile as C++ and lacks USO. Little-endian machines.
struct VnetHeader {
  uint8_t flags = 0;
  uint8_t gsoType = 0;
  uint16_t headerLength = 0;
  uint16_t gsoSize = 0;
  uint16_t checksumStart = 0;
  uint16_t checksumOffset = 0;
};
static_assert(sizeof(VnetHeader) == 10, "the layout is the kernel's");

// The prefix of a frame in its fragments' body.
struct Offload {
  bool needsChecksum = false;
  OffloadKind kind = offloadNone;
  uint16_t segmentSize = 0;
};

// Smaller segments would let a few bytes from a peer cost thousands of packets here.
constexpr uint16_t segmentSizeMin = 8;

// The offsets of TCP or UDP in a frame.
struct Transport {
  unsigned ipVersion = 0;
  uint8_t protocol = 0;
  size_t network = 0;
  size_t start = 0;
  size_t payload = 0;
  size_t end = 0;
  size_t checksumOffset = 0;
};

// TCP or UDP over IPv4 or IPv6, complete and unfragmented. Only the first `available` of
// the frame's `length` bytes are looked at; false when the headers reach beyond them.
bool findTransport(const uint8_t *frame, size_t available, size_t length, Transport *found);

// The Internet checksum (RFC 1071) of `length` bytes, and of a pseudo-header's `sum`.
void storeChecksum(uint8_t *at, const uint8_t *bytes, size_t length, uint64_t sum = 0);
// For a transport header and payload of `length` bytes behind the IPv4 or IPv6 header `ip`.
uint64_t pseudoHeaderSum(const uint8_t *ip, uint8_t protocol, size_t length);
// The sum of words in memory order, and its 16 bits.
uint64_t addWords(uint64_t sum, const uint8_t *bytes, size_t length);
uint16_t foldSum(uint64_t sum);

OffloadKind kindOf(const Transport &transport);

// Makes it a frame of `length` bytes: the lengths in the IP and UDP headers, and IPv4's checksum.
void storeLengths(uint8_t *frame, const Transport &transport, size_t length);

void storeOffload(const Offload &offload, uint8_t *body);
// False if a newer version wrote a body that we would misread: it has an unknown critical flag or offload kind.
bool isKnownBody(const uint8_t *body);
// For a known body; false when the four bytes contradict themselves.
bool loadOffload(const uint8_t *body, Offload *offload);

// Describes the offloads that the receiver must apply to a frame from the TAP. May complete a checksum in place, and then clears
// that request in `vnet`. False if we cannot carry the offload, or need more than the first `available` of `length` bytes.
bool describeOffload(VnetHeader &vnet, uint8_t *frame, size_t available, size_t length, Offload *offload);

// Derives the header for our kernel from the frame, and writes the pseudo-header sum. False if the sender's claim does not fit,
// or if more than the first `available` of `length` bytes are needed.
bool deriveVnet(const Offload &offload, uint8_t *frame, size_t available, size_t length, VnetHeader *vnet);

// Cuts a UDP super-frame into frames, for kernels without USO, and passes each on; `scratch` holds `frameBytesMax`.
// Only for frames that `deriveVnet` accepted.
void segmentUdp(const uint8_t *frame, size_t length, const VnetHeader &vnet, uint8_t *scratch,
                const std::function<void(uint8_t *, size_t)> &each);

}  // namespace weave
