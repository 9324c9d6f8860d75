// Moderates wake-ups by the TAP device, as a network card moderates interrupts
// (docs/design/datapath.md#batches-and-full-datagrams). The packet thread is faster than a container that streams small
// packets, so nearly every frame would wake the thread and be sent alone. During such a stream the thread pauses
// between reads, so that dozens of frames share one send here and one write at the receiver. Request-response traffic
// is never delayed.
#pragma once
#include <algorithm>
#include <utility>

#include "../bytes.h"

namespace weave {

class Moderation {
 public:
  // The pause between two reads, in microseconds. Frames collect meanwhile in the container's TAP queue, which has room
  // for 500 (host/devices/tap.ts).
  static constexpr Micros pause = 200;

  // Records that `frames` frames were read from the TAP devices.
  void noteRead(uint64_t frames, Micros now) {
    const uint64_t decay = (now - std::exchange(readAt_, now)) / frameIntervalMax;
    lead_ = std::min(lead_ - std::min(lead_, decay) + frames, 2 * leadMin);
    isPauseDue_ = lead_ >= leadMin;
  }

  // Records that frames were written to the TAP device. This cancels the pause, because a reply may be waiting already.
  void noteWritten(uint64_t frames) {
    lead_ -= std::min(lead_, frames * framesPerAnswerMax);
    if (frames > 0) isPauseDue_ = false;
  }

  // Whether the thread should pause before its next read. Returns true at most once after each read.
  bool takePause() { return std::exchange(isPauseDue_, false); }

  // Whether the next frame from the TAP device is probably a lone frame, and not part of a stream.
  bool isQuiet(Micros now) const { return lead_ < leadMin && now - readAt_ >= pause; }

 private:
  // `lead_` estimates how many frames were read without a reply. Traffic counts as a stream while it is at least
  // `leadMin`. Each frame that is read adds 1, and every `frameIntervalMax` microseconds subtract 1. Each frame in the
  // other direction subtracts `framesPerAnswerMax`, the number of frames that it may have answered.
  static constexpr uint64_t leadMin = 32;
  static constexpr Micros frameIntervalMax = 32;
  static constexpr uint64_t framesPerAnswerMax = 4;

  uint64_t lead_ = 0;
  Micros readAt_ = 0;
  bool isPauseDue_ = false;
};

}  // namespace weave
