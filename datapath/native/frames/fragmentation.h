// How a frame is cut into fragments, and the headers of a fragment in a datagram.
#pragma once
#include "../bytes.h"
#include "../wire.h"

namespace weave {

// The bytes of an underlay packet that are not fragment data, for a direct, a flooded and a relayed datagram.
constexpr size_t directOverhead = underlayHeaderBytes + headerBytes + hopDirectBytes + fragmentHeaderBytes + tagBytes;
constexpr size_t floodOverhead = underlayHeaderBytes + headerBytes + hopFloodBytes + fragmentHeaderBytes + tagBytes;
constexpr size_t relayOverhead = directOverhead + headerBytes + hopRelayBytes + tagBytes;
static_assert(relayOverhead + bodyBytesMax / fragmentsMax < underlayMtuMin, "the smallest MTU carries any frame");

struct Fragmentation {
  // Splits a body of `length` bytes into fragments of `stride` bytes. The last fragment may be shorter.
  Fragmentation(size_t length, size_t stride) : length(length), stride(stride), count((length + stride - 1) / stride) {}

  size_t length;
  size_t stride;
  size_t count;
  size_t bytesOf(size_t index) const { return index + 1 < count ? stride : length - index * stride; }
};

inline void writeFragmentHeader(uint8_t *at, uint32_t frame, size_t index, const Fragmentation &fragments) {
  store32(at, frame);
  at[4] = static_cast<uint8_t>(index);
  at[5] = static_cast<uint8_t>(fragments.count);
  store16(at + 6, static_cast<uint16_t>(fragments.stride));
}

// Writes the hop header and the fragment header at the start of a direct datagram's content.
inline void writeFragment(uint8_t *content, uint16_t network, uint32_t frame, size_t index, const Fragmentation &fragments) {
  store32(content, static_cast<uint32_t>(hopDirect) << 24 | network);
  writeFragmentHeader(content + hopDirectBytes, frame, index, fragments);
}

}  // namespace weave
