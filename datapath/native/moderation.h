// Moderates wake-ups by the TAP, as a network card moderates interrupts (decision 0137). The thread is faster than a container that
// streams small packets, so nearly every frame would wake it and travel alone. During such a stream the thread pauses between reads,
// and dozens of frames share one send here and one write at the receiver. Traffic that is answered never waits.
#pragma once
#include <algorithm>
#include <utility>

#include "bytes.h"

namespace weave {

class Moderation {
 public:
  // A container's queue has room for 500 frames (host/tap.ts).
  static constexpr Micros pause = 200;

  void noteRead(uint64_t frames, Micros now) {
    const uint64_t decay = (now - std::exchange(readAt_, now)) / frameIntervalMax;
    lead_ = std::min(lead_ - std::min(lead_, decay) + frames, 2 * leadMin);
    isPauseDue_ = lead_ >= leadMin;
  }

  // Frames were written to the TAP. An answer to them may be there already.
  void noteWritten(uint64_t frames) {
    lead_ -= std::min(lead_, frames * framesPerAnswerMax);
    if (frames > 0) isPauseDue_ = false;
  }

  // Whether to pause now; at most once after each read.
  bool takePause() { return std::exchange(isPauseDue_, false); }

  // Whether the next frame is probably alone.
  bool isQuiet(Micros now) const { return lead_ < leadMin && now - readAt_ >= pause; }

 private:
  // A stream is this many frames ahead of the slowest rate, and of what the frames in the other direction may have answered.
  static constexpr uint64_t leadMin = 32;
  static constexpr Micros frameIntervalMax = 32;
  static constexpr uint64_t framesPerAnswerMax = 4;

  uint64_t lead_ = 0;
  Micros readAt_ = 0;
  bool isPauseDue_ = false;
};

}  // namespace weave
