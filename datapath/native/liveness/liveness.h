// Failure detection for direct paths (direct_paths.h), relays (path_choice.h) and fast paths (fast_path.h). If the echo
// of a heartbeat request is overdue, the request is repeated every tick (100 ms) for 700 ms. The path has failed when
// the last repetition is overdue as well. The timeouts grow with the round-trip time. On a fast link a request is
// overdue after 300 ms, and a failure is detected within 1.5 s.
#pragma once
#include <algorithm>

#include "../bytes.h"
#include "round_trip.h"

namespace weave {

// The intervals between heartbeat requests on a path with traffic, and on a path without.
constexpr Micros busyInterval = 400_ms;
constexpr Micros idleInterval = 2_s;
// The longest keepalive interval that the router may set for direct paths that are alive (nat_keepalive.h).
constexpr Micros keepAliveMax = 120_s;
// After its last frame, a path is probed at `busyInterval` for `probedQuicklyFor`, and then at `idleInterval` until
// `inUseFor` has passed.
constexpr Micros probedQuicklyFor = 10_s;
constexpr Micros inUseFor = 60_s;
// For how long a path is probed at the short interval after the router has asked for its state.
constexpr Micros watchedFor = 3_s;
// The shortest time after which an unanswered request counts as overdue.
constexpr Micros timeoutMin = 300_ms;
constexpr Micros repeatInterval = 100_ms;
constexpr Micros repeatFor = 700_ms;
// A path that has been silent for less than this may only have become slow. Traffic leaves such a path only for a path
// that is known to be better.
constexpr Micros maybeSlowFor = 7_s;
constexpr unsigned unansweredMin = 3;
// A request may be sent this much before it is due. Requests are sent only at timer ticks, which come a little late. So
// without this slack a request would just miss its tick, and every interval would be one tick longer.
constexpr Micros slack = 50_ms;

enum class PathState : uint8_t { unknown, alive, dead };

struct Liveness {
  PathState state = PathState::unknown;
  Micros lastRequest = 0;
  Micros lastEcho = 0;
  // When the oldest unanswered request was sent; 0 if all requests are answered.
  Micros unansweredSince = 0;
  unsigned unanswered = 0;
  unsigned echoesInRow = 0;
  // The total number of requests, and the number of requests that were sent while an earlier echo was overdue.
  uint64_t probes = 0, probesLost = 0;
  // When a request was last counted as lost; 0 if none ever was.
  Micros lostAt = 0;
  RoundTrip roundTrip;

  // `replyTimeout` is the time after which a request is overdue, and `silenceMax` the silence after which the path fails.
  Micros replyTimeout() const { return std::max(timeoutMin, roundTrip.timeout()); }
  Micros silenceMax() const { return std::max(timeoutMin, 2 * roundTrip.timeout()) + repeatFor; }
  Micros silence(Micros now) const { return unansweredSince == 0 ? 0 : now - unansweredSince; }

  // Returns the probe interval for a dead path without traffic: an eighth of its silence so far, but at least
  // `idleInterval` and at most `longest`.
  Micros backoff(Micros longest, Micros now) const { return std::clamp(silence(now) / 8, idleInterval, longest); }

  bool isOverdue(Micros now) const { return silence(now) >= replyTimeout(); }
  bool isRepeating(Micros now) const {
    return state == PathState::alive && isOverdue(now) && silence(now) < replyTimeout() + repeatFor;
  }
  bool isSilent(Micros now) const { return unanswered >= unansweredMin && silence(now) >= silenceMax(); }
  bool isDue(Micros interval, Micros now) const { return now - lastRequest + slack >= interval; }

  bool hasFailed(Micros now) const {
    return state != PathState::dead && isSilent(now) && now - lastEcho >= silenceMax() + busyInterval;
  }

  // Records a request that is sent now. Returns true if an earlier request is overdue and so counts as lost.
  bool noteRequest(Micros now) {
    lastRequest = now;
    if (unansweredSince == 0) unansweredSince = now;
    probes++;
    unanswered++;
    if (!isOverdue(now)) return false;
    probesLost++;
    lostAt = now;
    echoesInRow = 0;
    return true;
  }

  void answered(Micros now, Micros sent) { answeredAfter(now, monotonicMicros() - sent); }

  void answeredAfter(Micros now, Micros time) {
    roundTrip.sample(time);
    lastEcho = now;
    unansweredSince = 0;
    unanswered = 0;
  }

  // Excludes the time `late`, during which the packet thread was not scheduled, from the path's silence.
  void pardon(Micros late, Micros now) {
    if (unansweredSince == 0) return;
    unansweredSince = std::min(unansweredSince + late, now);
    lastEcho = std::min(lastEcho + late, now);
  }
};

}  // namespace weave
