// Writes frames to the TAP devices, and counts them.
#pragma once
#include "counters.h"
#include "taps.h"

namespace weave {

class TapWriter {
 public:
  TapWriter(Counters &counters, Taps &taps) : counters_(counters), taps_(taps) {}

  void write(uint16_t network, const VnetHeader &vnet, const uint8_t *frame, size_t length) {
    count(taps_.write(network, vnet, frame, length), 1, length);
  }
  // A frame of `bytes` that came as `frames` frames. The first of `parts` is free, for the offload header.
  void write(uint16_t network, const VnetHeader &vnet, iovec *parts, unsigned partsTotal, unsigned frames, size_t bytes) {
    count(taps_.write(network, vnet, parts, partsTotal), frames, bytes);
  }

 private:
  void count(bool written, unsigned frames, size_t bytes) {
    if (!written) return counters_.add(Counter::dropTapWrite, frames);
    counters_.add(Counter::framesToTap, frames);
    counters_.add(Counter::bytesToTap, bytes);
  }

  Counters &counters_;
  Taps &taps_;
};

}  // namespace weave
