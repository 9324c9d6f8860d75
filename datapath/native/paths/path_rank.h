// Ranks the paths to a peer, direct paths and relays alike (docs/design/paths.md#comparing-paths). The cost of a path
// is a time: the sum of its round trip, a handicap for its kind, and a penalty for the packets that it loses.
#pragma once
#include <algorithm>

#include "../bytes.h"

namespace weave {

// The kinds of path, in order of preference. A direct path leads either to the address that the router configured, or
// to an address that this process discovered. It is private if it runs between two private addresses and not through a
// VPN; clouds do not bill such traffic. A path through a VPN encrypts twice, and has a smaller MTU. A relay comes last,
// because it uses another host's bandwidth.
enum class PathKind : uint8_t { privateConfigured, privateDiscovered, configured, discovered, vpn, relay };

constexpr bool isPrivate(PathKind kind) { return kind <= PathKind::privateDiscovered; }

// Returns the time that is added to a path's round trip for its kind, so that preferred kinds win at similar delays.
constexpr Micros handicapOf(PathKind kind) {
  constexpr Micros handicaps[] = {0, 2_ms, 10_ms, 12_ms, 17_ms, 20_ms};
  return handicaps[static_cast<size_t>(kind)];
}

// Added to every round trip, so that on a fast network a few microseconds make no difference.
constexpr Micros roundTripFloor = 1_ms;
// The cost of 100 % loss, in microseconds. So 1 % of loss weighs as much as 20 ms of round trip.
constexpr double fullLossCosts = 2_s;

struct PathMeasure {
  PathKind kind;
  Micros roundTrip;
  // By how much the path's loss rate exceeds that of the path that it is compared with, from 0 to 1.
  double excessLoss = 0;
  // The load that a relay reports, from 0 (idle) to 255 (saturated).
  unsigned load = 0;
};

// Returns the cost of `path` in a comparison with a path of the kind `rival`. The cost grows with a relay's load like
// the waiting time in a queue, by the factor 1 / (1 - load).
inline Micros costOf(const PathMeasure &path, PathKind rival) {
  // A relay has its full handicap against a VPN too, because the path through the relay may cross the same VPN.
  if (path.kind == PathKind::relay && rival == PathKind::vpn) rival = PathKind::configured;
  const Micros handicap = handicapOf(path.kind) - handicapOf(std::min(path.kind, rival));
  const Micros time = path.roundTrip + roundTripFloor + handicap + static_cast<Micros>(path.excessLoss * fullLossCosts);
  return time * 256 / (256 - std::min(path.load, 243U));
}

// Whether `path` costs less than `rival`. Unlike `outranks` this has no hysteresis, so it suits paths that are not in
// use.
inline bool isCheaper(const PathMeasure &path, const PathMeasure &rival) {
  return costOf(path, rival.kind) < costOf(rival, path.kind);
}

// Whether `challenger` should replace the path in use. It must be a quarter cheaper, so that noise does not move
// traffic. A challenger of a preferred `PathKind` needs no such margin. Otherwise traffic would not return from a relay
// to a direct path that has recovered and is equally fast.
inline bool outranks(const PathMeasure &challenger, const PathMeasure &inUse) {
  if (challenger.kind < inUse.kind) return isCheaper(challenger, inUse);
  return 4 * costOf(challenger, inUse.kind) <= 3 * costOf(inUse, challenger.kind);
}

}  // namespace weave
