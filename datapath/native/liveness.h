// Failure detection for direct paths (direct_paths.h) and the kernel's own (fast_path.h): a request is overdue after 300 ms, and
// the path has failed when three requests stayed unanswered and the last answer is 1.4 s old. With ticks every 100 ms that is
// noticed within 1.5 s.
#pragma once
#include <algorithm>

#include "bytes.h"

namespace weave {

constexpr Micros busyInterval = 400_ms;
constexpr Micros idleInterval = 2_s;
// The longest interval that the router may set for direct paths that are alive (nat_keepalive.h).
constexpr Micros keepAliveMax = 120_s;
constexpr Micros inUseFor = 60_s;
// After the router asked for the state of a path.
constexpr Micros watchedFor = 3_s;
constexpr Micros overdueAfter = 300_ms;
constexpr Micros deadAfter = 1400_ms;
constexpr unsigned unansweredMin = 3;
// Ticks are a little late; without slack every interval would be a tick longer.
constexpr Micros slack = 50_ms;

enum class PathState : uint8_t { unknown, alive, dead };

struct Liveness {
  PathState state = PathState::unknown;
  Micros lastRequest = 0;
  Micros lastEcho = 0;
  // The first unanswered request; 0 when all are answered.
  Micros unansweredSince = 0;
  unsigned unanswered = 0;
  unsigned echoesInRow = 0;
  // All requests, and those still unanswered when the next one was due.
  uint64_t probes = 0, probesLost = 0;
  int64_t roundTrip = -1;

  bool isOverdue(Micros now) const { return unansweredSince != 0 && now - unansweredSince >= overdueAfter; }
  bool isDue(Micros interval, Micros now) const { return now - lastRequest + slack >= interval; }

  bool hasFailed(Micros now) const {
    return isOverdue(now) && state != PathState::dead && unanswered >= unansweredMin &&
           now - unansweredSince >= deadAfter - busyInterval && now - lastEcho >= deadAfter;
  }

  void answered(Micros now, Micros sent) { answeredAfter(now, monotonicMicros() - sent); }

  void answeredAfter(Micros now, Micros time) {
    roundTrip = static_cast<int64_t>(time);
    lastEcho = now;
    unansweredSince = 0;
    unanswered = 0;
  }

  // A thread that was not scheduled for `late` does not count that time against the path.
  void pardon(Micros late, Micros now) {
    if (unansweredSince == 0) return;
    unansweredSince = std::min(unansweredSince + late, now);
    lastEcho = std::min(lastEcho + late, now);
  }
};

}  // namespace weave
