// Selects the path for frames to one peer, without I/O: which paths to measure and how often, and when to move. path_rank.h has
// the ranking, path_comparison.h sends the requests, and docs/design/paths.md#comparing-paths has the reasons.
//
// - A path that fails is replaced at once: a direct path by another address (endpoint.h) or by a relay, and a relay by
//   the cheapest relay that answers.
// - A path that works is replaced only by a *challenger*, a path that seems to outrank it. Both are then measured ten
//   times a second, until the difference is proven or gone. Loss counts only if it is significantly above that of the
//   other path. A relay that replaces a working direct path is a *detour*.
// - A path that was left is *held down*: it is not chosen again for a while. That time doubles if the path is left
//   again soon.
// - If a path with much traffic recovers as soon as it is left, our own traffic had congested it. The traffic returns.
//   The same loss, and any queueing delay, are then tolerated as long as we send at about the same rate.
#pragma once
#include <functional>
#include <vector>

#include "../address.h"
#include "../liveness/liveness.h"
#include "../liveness/path_mtu.h"
#include "path_history.h"
#include "path_rank.h"

namespace weave {

constexpr size_t relaysMax = 8;
constexpr size_t directPathsMax = 4;
// Our own traffic is not considered the cause of a path's loss or delay if it is below this rate, 128 kbit/s.
constexpr uint64_t loadedBytesPerSecond = 16'000;

// The state of a relay host and of our direct path to it, regardless of the destination.
struct RelaySigns {
  // True if we have a session with the relay, it answers by UDP, and it has relaying enabled.
  bool isUsable = false;
  // The load that the relay reports, from 0 (idle) to 255 (saturated).
  unsigned load = 0;
  // The round-trip time between this host and the relay.
  Micros roundTrip = 0;
};

// A function that returns the state of the relay with the given short id.
using SignsOfRelay = std::function<RelaySigns(uint32_t)>;

// The result of the last comparison of a path with the path in use. datapath/path-verdict.ts explains each value to
// users.
enum class Verdict : uint8_t { inUse, unmeasured, down, lossy, slower, loaded, similar, challenging, heldDown, ownTraffic };

struct Path : Liveness {
  // The id that identifies this path in measurement requests and their echoes.
  uint16_t id = 0;
  PathKind kind = PathKind::relay;
  // The relay's short id; 0 for a direct path.
  uint32_t relay = 0;
  RelaySigns signs;
  // The smallest path MTU behind the relay, as the last echo reported it.
  size_t mtu = PathMtu::base;
  // The peer's address on a direct path, with our source address.
  Address address;
  PathHistory history;
  Verdict verdict = Verdict::unmeasured;
  // Since when this path has seemed better than the path in use; 0 if it does not.
  Micros challengesSince = 0;

  // Describes the last time that traffic moved away from this path. `at` is 0 if that never happened.
  struct Departure {
    Micros at = 0;
    // For how long after `at` the path is not chosen again.
    Micros holdDown = 0;
    // The path's loss rate (0 to 1) when the traffic left it, and whether that loss was the reason.
    double loss = 0;
    bool isForLoss = false;
    // The rate at which this host was sending to the peer when the traffic left the path.
    uint64_t bytesPerSecond = 0;
    // True if the path ranked better than the path that replaced it just after the traffic left. That suggests that our
    // own traffic had congested it.
    bool hasRecoveredAtOnce = false;
  } departure;

  // The allowance for congestion that our own traffic causes. Until the time `until`, and while this host sends at
  // least `bytesPerSecond`, comparisons ignore the path's delay and a loss rate of up to `loss`.
  struct Tolerance {
    Micros until = 0;
    uint64_t bytesPerSecond = 0;
    double loss = 0;
    // When this host last sent at least `bytesPerSecond` on the path; 0 if the tolerance does not apply now.
    Micros appliedAt = 0;

    bool applies() const { return appliedAt != 0; }
  } tolerance;

  bool isRelay() const { return relay != 0; }
};

// The state of the peer's direct path and traffic, as the input of one tick.
struct PathChoiceInput {
  // The address of the direct path while the peer answers there by UDP, else null.
  const Address *endpoint = nullptr;
  // True if the direct path does not work, or is about to fail.
  bool needsRelay = false;
  // True if a better relay may replace a direct path that works.
  bool mayDetour = true;
  // When the direct path last lost a heartbeat; 0 if it never did.
  Micros heartbeatLostAt = 0;
  // The rate at which this host sends to the peer.
  uint64_t bytesPerSecond = 0;
};

struct Measurement {
  const Path *path;
  uint32_t sequence;
};

class PathChoice {
 public:
  // `seed` drives the random delays and the path ids. It must differ for each pair of hosts, and for each process.
  explicit PathChoice(uint32_t seed) : seed_(seed), nextId_(static_cast<uint16_t>(seed)) {}

  const std::vector<Path> &paths() const { return paths_; }

  // --- The set of paths
  // Sets the possible relays to `hops`, which are in the router's order of preference, leaving out `destination`
  // itself. Relays that stay keep their measurements.
  void setRelays(const std::vector<uint32_t> &hops, uint32_t destination);
  // Adds or updates a direct path that has answered. If there are too many, it replaces a path that is dead or of a
  // worse kind. The endpoint's path is always added.
  void setDirect(const Address &address, PathKind kind, bool isEndpoint);
  // Removes the direct paths for which `isGone` is true.
  void removeDirect(const std::function<bool(const Path &)> &isGone);
  // Forgets all measurements, so that the next frames take the direct path. Call this when the traffic with the peer
  // has ended.
  void forgetMeasurements();

  // --- For each frame
  // Whether frames take a relay although the direct path may work.
  bool isDetour() const { return isDetour_; }
  // Returns the short id of the relay that frames take if they need a relay; 0 if there is none.
  uint32_t relay() const { return relay_; }
  // Returns the short id of the relay for the next frame, or 0 if none is usable. The current relay is kept while it
  // answers. While no relay answers, the router's order of preference decides.
  uint32_t chooseRelay(const SignsOfRelay &signsOf);
  // Whether any relay may reach the peer: a usable relay answers, or has not been measured long enough to count as
  // dead.
  bool mayRelayLead(const SignsOfRelay &signsOf) const;
  bool hasRelayAnswerSince(Micros since) const;
  size_t mtuBehind(uint32_t relay) const;

  // --- Call these three every tick, in this order, while there is traffic with the peer
  // Detects which paths have failed, and determines which path is in use.
  void update(Micros now, const PathChoiceInput &situation, const SignsOfRelay &signsOf);
  // Returns the measurement requests to send now. Their `path` pointers are valid until the set of paths changes.
  std::vector<Measurement> due(Micros now);
  // Moves the traffic to a challenger that has won, if any. Returns the new path if it is direct, and otherwise null.
  // The caller must make a returned path the peer's endpoint.
  const Path *improve(Micros now);

  // Records the echo of a measurement, and returns the measured path, or null if the echo is not valid. `isRelayed` is
  // true if the echo came through a relay.
  const Path *receiveEcho(const MeasurementEcho &echo, bool isRelayed, Micros now);
  // Stops using a relay that replaced the direct path and then dropped data, and holds that relay down for 30 minutes.
  void distrustRelay(Micros now);
  // Whether the path is worth measuring now. The result does not depend on whether its relay has a session yet.
  bool isWanted(const Path &path, Micros now) const;
  void pardon(Micros late, Micros now);

 private:
  // Whether loss counts as soon as it is suspected, or only when it is proven.
  enum class Evidence : uint8_t { suspected, proven };
  struct Pair {
    PathMeasure challenger;
    PathMeasure inUse;
  };

  Path *find(uint32_t id);
  const Path *find(uint32_t id) const;
  Path *findRelay(uint32_t relay);
  Micros intervalOf(const Path &path, Micros now) const;
  void updateTolerance(Path &path, Micros now) const;
  double lossToDisprove(const Path &challenger) const;
  unsigned requestsNeeded(const Path &challenger) const;
  Pair compare(const Path &challenger, const Path &inUse, Evidence evidence, Micros now) const;
  Verdict evaluate(Path &path, const Path &inUse, Micros now);
  void findChallengers(const Path &inUse, Micros now);
  bool hasWon(const Path &path, const Path &inUse, Micros now) const;
  void endChallenges();
  void move(Path &from, Path &to, Micros now);
  Micros drawChallengeTime();

  // All paths to the peer: first the relays, in the router's order of preference, then the direct paths.
  std::vector<Path> paths_;
  // These fields are copied from the `PathChoiceInput` of the last tick.
  bool needsRelay_ = false;
  bool mayDetour_ = true;
  Micros heartbeatLostAt_ = 0;
  uint64_t bytesPerSecond_ = 0;
  bool isDirectAlive_ = false;
  // The short id of the relay that frames take if they need a relay; 0 if there is none.
  uint32_t relay_ = 0;
  bool isDetour_ = false;
  // The loss rate of the direct path when a relay replaced it; 0 if loss was not the reason.
  double detourLoss_ = 0;
  // The id of the path in use; 0 if there is none.
  uint32_t inUse_ = 0;
  // The earliest time at which a challenger may replace the path in use; 0 if there is no challenger. A challenger of a
  // preferred `PathKind` need not wait for this time.
  Micros challengeEndsAt_ = 0;
  uint32_t seed_;
  uint16_t nextId_;
};

}  // namespace weave
