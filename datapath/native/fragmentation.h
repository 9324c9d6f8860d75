// How a frame is cut into fragments, and the headers of a fragment in a datagram.
#pragma once
#include "bytes.h"
#include "wire.h"

namespace weave {

// Bytes of a datagram that are not the fragment's.
constexpr size_t directOverhead = underlayHeaderBytes + headerBytes + hopDirectBytes + fragmentHeaderBytes + tagBytes;
constexpr size_t floodOverhead = underlayHeaderBytes + headerBytes + hopFloodBytes + fragmentHeaderBytes + tagBytes;
constexpr size_t relayOverhead = directOverhead + headerBytes + hopRelayBytes + tagBytes;
static_assert(relayOverhead + bodyBytesMax / fragmentsMax < underlayMtuMin, "the smallest MTU carries any frame");

struct Fragmentation {
  // `length`: the size of the body in bytes.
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

// Hop header and fragment header of a direct datagram's content.
inline void writeFragment(uint8_t *content, uint16_t network, uint32_t frame, size_t index, const Fragmentation &fragments) {
  store32(content, static_cast<uint32_t>(hopDirect) << 24 | network);
  writeFragmentHeader(content + hopDirectBytes, frame, index, fragments);
}

}  // namespace weave
