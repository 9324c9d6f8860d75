#include "path_choice.h"

#include <cmath>
#include <utility>

namespace weave {
namespace {

constexpr unsigned echoesToTrust = 3;
// The measurement interval while two paths are compared, and for `disturbedFor` after the path in use has lost a
// request.
constexpr Micros comparingInterval = 100_ms;
constexpr Micros disturbedFor = 3_s;

// How long a challenger, a path that seems better than the path in use, must stay better before it replaces that path.
// Unless the challenger is of a preferred `PathKind`, the time is random. Otherwise all hosts that see the same relay
// become better would move there before its reported load rises, which takes about 3 s.
constexpr Micros challengeLastsAtLeast = 1_s;
constexpr Micros drawnChallengeMin = 2_s;
constexpr Micros drawnChallengeMax = 12_s;
// The limits of the hold-down, the time for which a path that was left is not chosen again.
constexpr Micros holdDownMin = 10_s;
constexpr Micros holdDownMax = 320_s;
// The hold-down of a relay that has answered measurements but dropped data.
constexpr Micros distrustLasts = 1800_s;

// A path is suspected of loss, which starts a comparison, if it loses `lostToSuspect` requests within
// `suspectedWithin`.
constexpr unsigned lostToSuspect = 3;
constexpr Micros suspectedWithin = 16_s;
// A lossy path may have recovered if this many of its latest requests have arrived.
constexpr unsigned requestsToSuspectRecovery = 8;
// By how many standard deviations the loss of two paths must differ to be significant. The test is repeated every tick,
// so the usual value of 2 would soon be reached by chance.
constexpr double significance = 3.5;
// The number of requests that measure a path before traffic returns to it, if it was left because of loss. There are so
// many that `lostIfUnchanged` of them would be lost at the old loss rate, but at most `requestsToReturnMax`.
constexpr double lostIfUnchanged = 12;
constexpr unsigned requestsToReturnMax = 300;
// A challenger's loss rate is computed over at least this many of its latest requests, if its history has that many.
constexpr unsigned lossSampleMin = 32;

// A smaller difference between the delays of the two directions is ignored, because it may be clock drift.
constexpr int64_t asymmetryMin = 5_ms;

// If a path is better again within this time after our traffic left it, that traffic may have caused its loss or delay.
constexpr Micros recoversAtOnceWithin = 5_s;
constexpr Micros toleranceLasts = 1800_s;
constexpr Micros toleranceOutlastsLoad = 4_s;
// The loss that our own traffic causes is tolerated (`Path::Tolerance`). That loss varies, so the tolerated rate is
// twice the observed rate plus this margin.
constexpr double toleratedLossMargin = 0.05;
// After our traffic has left a lossy path, the path counts as recovered if its loss rate falls below a third of the old
// rate, or below this rate.
constexpr double cleanLossMax = 0.02;

Micros before(Micros now, Micros time) { return now > time ? now - time : 0; }

bool isTrusted(const Path &path) { return path.state == PathState::alive && path.echoesInRow >= echoesToTrust; }

bool isUsable(const Path &path) { return !path.isRelay() || path.signs.isUsable; }

PathMeasure measureOf(const Path &path) {
  return {path.kind, path.history.delay().value_or(PathDelay{}).roundTrip, 0, path.signs.load};
}

void setState(Path &path, PathState state) {
  path.state = state;
  path.echoesInRow = path.unanswered = 0;
  path.unansweredSince = 0;
}

// Whether the relay `path` is better than the relay `rival`. This selects a new relay when the relay in use has failed.
bool isBetterRelay(const Path &path, const Path &rival) {
  if (path.state != PathState::alive) return false;
  if (rival.state != PathState::alive) return true;
  PathMeasure measure = measureOf(path);
  PathMeasure rivalMeasure = measureOf(rival);
  // A single lost request is ignored, because it may be chance.
  const auto lossOf = [](const LossCount &count) { return count.lost > 1 ? count.share() : 0; };
  measure.excessLoss = lossOf(path.history.loss(0));
  rivalMeasure.excessLoss = lossOf(rival.history.loss(0));
  return isCheaper(measure, rivalMeasure);
}

// Returns by how much the loss rate of `count` exceeds that of `reference` plus `tolerated`. Returns 0 unless the
// difference is significant (two-proportion z-test).
double significantExcess(const LossCount &count, const LossCount &reference, double tolerated) {
  if (count.requests == 0 || reference.requests == 0) return 0;
  const double excess = count.share() - reference.share() - tolerated;
  const double pooled = LossCount{count.requests + reference.requests, count.lost + reference.lost}.share();
  const double deviation = std::sqrt(pooled * (1 - pooled) * (1.0 / count.requests + 1.0 / reference.requests));
  return excess > significance * deviation ? excess : 0;
}

// Returns the largest significant excess of the loss of `path` over that of `reference`, in time windows of several
// lengths. Short windows detect new loss soon, and long windows detect low loss rates. Each window covers the same time
// on both paths, so that loss which began on both does not look like a difference.
double provenExcess(const Path &path, const Path &reference, double tolerated, Micros now) {
  double excess = 0;
  for (Micros window = historyLasts / 8; window <= historyLasts; window *= 2) {
    const Micros since = before(now, window);
    excess = std::max(excess, significantExcess(path.history.loss(since), reference.history.loss(since), tolerated));
  }
  return excess;
}

double suspectedLoss(const Path &path, Micros now) {
  const LossCount count = path.history.loss(before(now, suspectedWithin));
  return count.lost >= lostToSuspect ? count.share() : 0;
}

// The round trip that `path` would have if its return direction were as fast as that of `reference`.
Micros forwardRoundTrip(const PathDelay &path, const PathDelay &reference) {
  const int64_t later = static_cast<int32_t>(path.forward - reference.forward);
  const int64_t estimate = std::max<int64_t>(0, static_cast<int64_t>(reference.roundTrip) + 2 * later);
  const bool isAsymmetric = std::abs(estimate - static_cast<int64_t>(path.roundTrip)) > asymmetryMin;
  return isAsymmetric ? static_cast<Micros>(estimate) : path.roundTrip;
}

// Records that the traffic leaves the path, and starts its hold-down, during which the path is not chosen again. The
// hold-down doubles if the path was also left a short time ago.
void depart(Path &path, Micros now) {
  const Path::Departure last = path.departure;
  // A failure must not shorten the long hold-down of a relay that was caught dropping data (`distrustRelay`).
  if (now - last.at + holdDownMax < last.holdDown) return;
  const bool isRepeated = last.at != 0 && now - last.at < 8 * last.holdDown;
  path.departure = {now, isRepeated ? std::min(2 * last.holdDown, holdDownMax) : holdDownMin};
}

}  // namespace

void PathChoice::setRelays(const std::vector<uint32_t> &hops, uint32_t destination) {
  std::vector<Path> paths;
  for (uint32_t hop : hops) {
    if (hop == destination || hop == 0 || paths.size() >= relaysMax) continue;
    const Path *known = findRelay(hop);
    paths.push_back(known == nullptr ? Path{} : *known);
    paths.back().relay = hop;
    while (paths.back().id == 0) paths.back().id = nextId_++;
  }
  for (Path &path : paths_) {
    if (!path.isRelay()) paths.push_back(std::move(path));
  }
  paths_ = std::move(paths);
  if (findRelay(relay_) == nullptr) relay_ = 0;
}

void PathChoice::setDirect(const Address &address, PathKind kind, bool isEndpoint) {
  size_t count = 0;
  Path *worst = nullptr;
  const auto worth = [](const Path &path) { return std::make_pair(path.state == PathState::dead, path.kind); };
  for (Path &path : paths_) {
    if (path.isRelay()) continue;
    if (path.address == address) {
      path.address = address;
      path.kind = kind;
      return;
    }
    count++;
    if (path.id != inUse_ && (worst == nullptr || worth(path) > worth(*worst))) worst = &path;
  }
  Path added;
  added.kind = kind;
  added.address = address;
  while (added.id == 0) added.id = nextId_++;
  if (count < directPathsMax) return paths_.push_back(std::move(added));
  if (isEndpoint || worth(*worst) > worth(added)) *worst = std::move(added);
}

void PathChoice::removeDirect(const std::function<bool(const Path &)> &isGone) {
  const auto isRemoved = [&](const Path &path) { return !path.isRelay() && isGone(path); };
  std::erase_if(paths_, isRemoved);
}

void PathChoice::forgetMeasurements() {
  isDetour_ = false;
  inUse_ = 0;
  endChallenges();
  for (Path &path : paths_) {
    path.history.clear();
    path.verdict = Verdict::unmeasured;
  }
}

uint32_t PathChoice::chooseRelay(const SignsOfRelay &signsOf) {
  Path *current = findRelay(relay_);
  const bool isCurrentUsable = current != nullptr && signsOf(relay_).isUsable;
  if (isCurrentUsable && current->state == PathState::alive) return relay_;
  // The relay in use has failed. If it had replaced a working direct path (a detour), the traffic returns to the direct
  // path, because only this relay was shown to be better.
  isDetour_ = false;
  if (current != nullptr && !isCurrentUsable) setState(*current, PathState::unknown);
  const Path *best = isCurrentUsable ? current : nullptr;
  for (const Path &path : paths_) {
    if (path.isRelay() && signsOf(path.relay).isUsable && (best == nullptr || isBetterRelay(path, *best))) best = &path;
  }
  return relay_ = best == nullptr ? 0 : best->relay;
}

bool PathChoice::mayRelayLead(const SignsOfRelay &signsOf) const {
  return std::ranges::any_of(
      paths_, [&](const Path &path) { return path.isRelay() && path.state != PathState::dead && signsOf(path.relay).isUsable; });
}

bool PathChoice::hasRelayAnswerSince(Micros since) const {
  return std::ranges::any_of(paths_, [since](const Path &path) { return path.isRelay() && path.lastEcho > since; });
}

size_t PathChoice::mtuBehind(uint32_t relay) const {
  const auto found = std::ranges::find_if(paths_, [relay](const Path &path) { return path.relay == relay; });
  return found == paths_.end() ? PathMtu::base : found->mtu;
}

void PathChoice::update(Micros now, const PathChoiceInput &situation, const SignsOfRelay &signsOf) {
  needsRelay_ = situation.needsRelay;
  mayDetour_ = situation.mayDetour;
  heartbeatLostAt_ = situation.heartbeatLostAt;
  bytesPerSecond_ = situation.bytesPerSecond;
  isDirectAlive_ = situation.endpoint != nullptr;
  for (Path &path : paths_) {
    if (path.isRelay()) path.signs = signsOf(path.relay);
    updateTolerance(path, now);
    // Unanswered requests from before a pause in the measurements are forgotten, because they say nothing about the
    // present.
    if (now - path.lastRequest > 2 * std::max(idleInterval, path.replyTimeout())) path.unansweredSince = path.unanswered = 0;
    if (!isUsable(path)) {
      setState(path, PathState::unknown);
    } else if (path.hasFailed(now)) {
      setState(path, PathState::dead);
    }
  }
  if (isDetour_ || !isDirectAlive_) chooseRelay(signsOf);
  const auto isInUse = [&](const Path &path) {
    if (isDetour_ || !isDirectAlive_) return path.isRelay() && path.relay == relay_;
    return !path.isRelay() && path.address == *situation.endpoint;
  };
  const auto found = std::ranges::find_if(paths_, isInUse);
  const uint32_t inUse = found == paths_.end() ? 0 : found->id;
  if (inUse == inUse_) return;
  // The path in use has changed without a comparison, so the old path counts as failed and is not chosen again for a
  // while. The exception is a working relay that was only replaced by the direct path.
  Path *left = find(inUse_);
  const bool hasFailed = left != nullptr && left->lastEcho != 0 && (!left->isRelay() || left->state != PathState::alive);
  if (hasFailed) depart(*left, now);
  inUse_ = inUse;
  endChallenges();
}

std::vector<Measurement> PathChoice::due(Micros now) {
  std::vector<Measurement> due;
  for (Path &path : paths_) {
    if (!isUsable(path) || !isWanted(path, now) || !path.isDue(intervalOf(path, now), now)) continue;
    if (path.unansweredSince == 0) path.unansweredSince = now;
    path.lastRequest = now;
    path.unanswered++;
    path.probes++;
    due.push_back({&path, path.history.addRequest(now)});
  }
  return due;
}

const Path *PathChoice::improve(Micros now) {
  Path *inUse = find(inUse_);
  for (Path &path : paths_) path.verdict = &path == inUse ? Verdict::inUse : Verdict::unmeasured;
  if (inUse == nullptr) return nullptr;
  findChallengers(*inUse, now);
  Path *winner = nullptr;
  for (Path &path : paths_) {
    if (hasWon(path, *inUse, now) && (winner == nullptr || isCheaper(measureOf(path), measureOf(*winner)))) winner = &path;
  }
  if (winner == nullptr) return nullptr;
  move(*inUse, *winner, now);
  return winner->isRelay() ? nullptr : winner;
}

const Path *PathChoice::receiveEcho(const MeasurementEcho &echo, bool isRelayed, Micros now) {
  Path *path = find(echo.pathId);
  if (path == nullptr || path->isRelay() != isRelayed) return nullptr;
  const std::optional<Micros> roundTrip = path->history.addEcho(echo, now);
  if (!roundTrip.has_value() || *roundTrip > roundTripMax) return nullptr;
  path->answeredAfter(now, *roundTrip);
  if (path->history.loss(0, 2).lost > 0) path->lostAt = now;
  path->mtu = std::max(echo.mtu, underlayMtuMin);
  path->echoesInRow = std::min(path->echoesInRow + 1, echoesToTrust);
  path->state = PathState::alive;
  return path;
}

void PathChoice::distrustRelay(Micros now) {
  if (Path *relay = findRelay(relay_); relay != nullptr) relay->departure = {now, distrustLasts};
  isDetour_ = false;
}

// Whether the path is worth measuring. Requests cost bandwidth, so a path is not measured if it could not win even in
// the best case. For a relay, the best case is that the round trip through it equals the round trip to it.
bool PathChoice::isWanted(const Path &path, Micros now) const {
  if (path.id == inUse_ || path.challengesSince != 0) return true;
  if (path.isRelay() ? needsRelay_ || isDetour_ : isDetour_) return true;
  const Path *inUse = find(inUse_);
  if (inUse == nullptr || !isDirectAlive_ || (path.isRelay() && !mayDetour_)) return false;
  // Private paths are always measured. The fast path may use any private address, so the router must know which of them
  // work (datapath/fast-path.ts).
  if (isPrivate(path.kind)) return true;
  // Waits for several measurements of the path in use, because its first echo may have been unusually late.
  if (inUse->history.loss(0).requests < echoesToTrust) return false;
  PathMeasure measure = measureOf(*inUse);
  measure.excessLoss = suspectedLoss(*inUse, now);
  return outranks({path.kind, path.signs.roundTrip, 0, path.signs.load}, measure);
}

void PathChoice::pardon(Micros late, Micros now) {
  for (Path &path : paths_) path.pardon(late, now);
}

Path *PathChoice::find(uint32_t id) { return const_cast<Path *>(std::as_const(*this).find(id)); }

const Path *PathChoice::find(uint32_t id) const {
  const auto found = std::ranges::find_if(paths_, [id](const Path &path) { return path.id == id; });
  return found == paths_.end() ? nullptr : &*found;
}

Path *PathChoice::findRelay(uint32_t relay) {
  const auto found = std::ranges::find_if(paths_, [relay](const Path &path) { return path.relay == relay; });
  return relay == 0 || found == paths_.end() ? nullptr : &*found;
}

Micros PathChoice::intervalOf(const Path &path, Micros now) const {
  if (path.state == PathState::dead) return idleInterval;
  if (path.challengesSince != 0 || (path.id == inUse_ && challengeEndsAt_ != 0)) return comparingInterval;
  const Micros lostAt = std::max(path.lostAt, path.isRelay() ? 0 : heartbeatLostAt_);
  const bool isDisturbed = path.id == inUse_ && lostAt != 0 && now - lostAt < disturbedFor;
  // After a recent loss the path is measured more often. If there is no alternative path, the measurements only serve
  // the status output, so the slower `busyInterval` is enough.
  if (isDisturbed) return paths_.size() > 1 ? comparingInterval : busyInterval;
  if (path.echoesInRow < echoesToTrust || now - path.departure.at < recoversAtOnceWithin) return busyInterval;
  // Direct paths are measured slowly, because the endpoint's own heartbeats detect a failure (direct_paths.h). For a
  // relay only these requests do.
  if (!path.isRelay()) return idleInterval;
  if (path.isRepeating(now)) return repeatInterval;
  return path.id == inUse_ || path.isOverdue(now) ? busyInterval : idleInterval;
}

// Applies the path's tolerance for self-inflicted loss only while we send enough to cause that loss. Loss with another
// cause slows TCP down, which ends the tolerance.
void PathChoice::updateTolerance(Path &path, Micros now) const {
  Path::Tolerance &tolerance = path.tolerance;
  if (now < tolerance.until && path.id == inUse_ && bytesPerSecond_ >= tolerance.bytesPerSecond) {
    tolerance.appliedAt = now;
  } else if (tolerance.applies() && now - tolerance.appliedAt > toleranceOutlastsLoad) {
    tolerance.appliedAt = 0;
    // Clears the history, because it still contains the loss that was tolerated.
    if (path.id == inUse_) path.history.clear();
  }
}

// Returns the earlier loss rate of a challenger, or 0 if there is none. The challenger was left because of that loss,
// and must show that the loss is gone before it gets the traffic back. While a relay replaces a lossy direct path, this
// applies to all direct paths, because the peer's other addresses mostly share the lossy link.
double PathChoice::lossToDisprove(const Path &challenger) const {
  if (challenger.departure.isForLoss) return std::max(challenger.departure.loss, cleanLossMax);
  return isDetour_ && !challenger.isRelay() ? detourLoss_ : 0;
}

// How many requests a challenger needs before its loss is known.
unsigned PathChoice::requestsNeeded(const Path &challenger) const {
  const double loss = lossToDisprove(challenger);
  return loss == 0 ? echoesToTrust : static_cast<unsigned>(std::min<double>(requestsToReturnMax, lostIfUnchanged / loss));
}

// Returns the delay and loss with which a challenger and the path in use are ranked against each other. Both paths must
// have answered at least once.
PathChoice::Pair PathChoice::compare(const Path &challenger, const Path &inUse, Evidence evidence, Micros now) const {
  Pair pair = {measureOf(challenger), measureOf(inUse)};
  double challengerLoss = challenger.history.loss(0, std::max(requestsNeeded(challenger), lossSampleMin)).share();
  if (evidence == Evidence::suspected) {
    challengerLoss = std::min(challengerLoss, challenger.history.loss(0, requestsToSuspectRecovery).share());
  }
  // The loss and delay of the path in use may be caused by our own traffic. They are no reason to return to a
  // challenger that still has the loss because of which it was left.
  const bool isStillLossy = lossToDisprove(challenger) > 0 && challengerLoss > lossToDisprove(challenger) / 2;
  const bool isLoadExcused = inUse.tolerance.applies() || (isStillLossy && bytesPerSecond_ >= loadedBytesPerSecond);

  const PathDelay ofChallenger = *challenger.history.delay(), ofInUse = *inUse.history.delay();
  if (isLoadExcused) {
    pair.inUse.roundTrip = std::min(pair.inUse.roundTrip, pair.challenger.roundTrip);
  } else if (ofChallenger.roundTrip < ofInUse.roundTrip) {
    pair.inUse.roundTrip = forwardRoundTrip(ofInUse, ofChallenger);
  } else {
    pair.challenger.roundTrip = forwardRoundTrip(ofChallenger, ofInUse);
  }

  const double tolerated = inUse.tolerance.applies() ? inUse.tolerance.loss : 0;
  if (evidence == Evidence::proven) {
    pair.inUse.excessLoss = provenExcess(inUse, challenger, tolerated, now);
  } else {
    const double shared = challenger.history.loss(before(now, suspectedWithin)).share();
    pair.inUse.excessLoss = std::max(0.0, suspectedLoss(inUse, now) - shared - tolerated);
  }
  // The burden of proof is on the challenger: its loss counts even if it is not statistically significant.
  const double sharedLoss = isLoadExcused ? 0 : inUse.history.loss(0).share();
  if (pair.inUse.excessLoss == 0) pair.challenger.excessLoss = std::max(0.0, challengerLoss - sharedLoss);
  return pair;
}

Verdict PathChoice::evaluate(Path &path, const Path &inUse, Micros now) {
  if (path.state == PathState::dead) return Verdict::down;
  // Direct paths are compared only while the endpoint is alive. Otherwise endpoint.h takes the first address that
  // answers.
  const bool mayWin = path.isRelay() ? mayDetour_ || !isDirectAlive_ : isDirectAlive_;
  const bool isMeasured = mayWin && isWanted(path, now) && path.state == PathState::alive;
  if (!isMeasured || !path.history.delay().has_value() || !inUse.history.delay().has_value()) return Verdict::unmeasured;
  const Pair pair = compare(path, inUse, Evidence::suspected, now);
  if (outranks(pair.challenger, pair.inUse)) {
    const Micros away = now - path.departure.at;
    if (away < recoversAtOnceWithin) path.departure.hasRecoveredAtOnce = true;
    // A path that was left is not chosen again during its hold-down. It becomes a challenger `holdDownMin` before the
    // hold-down ends, so that its measurements are ready by then.
    return away + holdDownMin < path.departure.holdDown ? Verdict::heldDown : Verdict::challenging;
  }
  PathMeasure untolerated = measureOf(inUse);
  untolerated.excessLoss = suspectedLoss(inUse, now);
  if (inUse.tolerance.applies() && outranks(pair.challenger, untolerated)) return Verdict::ownTraffic;
  if (pair.challenger.excessLoss > 0) return Verdict::lossy;
  if (outranks({path.kind, pair.challenger.roundTrip}, pair.inUse)) return Verdict::loaded;
  return pair.challenger.roundTrip > pair.inUse.roundTrip + roundTripFloor ? Verdict::slower : Verdict::similar;
}

// Marks every path that seems better than the path in use as a challenger, so that all are measured at once. Measuring
// only the cheapest would often miss a better path. The cheapest is often the peer's address in the other IP family,
// which has the same loss as the path in use, and only seems better again and again by chance.
void PathChoice::findChallengers(const Path &inUse, Micros now) {
  bool hasChallenger = false;
  for (Path &path : paths_) {
    if (&path != &inUse) path.verdict = evaluate(path, inUse, now);
    const bool isChallenger = path.verdict == Verdict::challenging;
    if (!isChallenger || path.challengesSince == 0) path.challengesSince = isChallenger ? now : 0;
    hasChallenger = hasChallenger || isChallenger;
  }
  // The timer runs as long as there is any challenger, even if the set of challengers changes meanwhile.
  if (!hasChallenger || challengeEndsAt_ == 0) challengeEndsAt_ = hasChallenger ? now + drawChallengeTime() : 0;
}

bool PathChoice::hasWon(const Path &path, const Path &inUse, Micros now) const {
  if (path.challengesSince == 0 || now - path.challengesSince < challengeLastsAtLeast) return false;
  if (path.kind >= inUse.kind && now < challengeEndsAt_) return false;
  if (!isTrusted(path) || path.isOverdue(now) || now - path.departure.at < path.departure.holdDown) return false;
  if (path.history.loss(0).requests < requestsNeeded(path)) return false;
  const Pair proven = compare(path, inUse, Evidence::proven, now);
  return outranks(proven.challenger, proven.inUse);
}

void PathChoice::endChallenges() {
  challengeEndsAt_ = 0;
  for (Path &path : paths_) path.challengesSince = 0;
}

void PathChoice::move(Path &from, Path &to, Micros now) {
  const Path::Departure &last = to.departure;
  const bool hasStayedClean = to.history.loss(last.at).share() <= std::max(last.loss / 3, cleanLossMax);
  const bool wasLoaded = last.bytesPerSecond >= loadedBytesPerSecond;
  if (wasLoaded && last.hasRecoveredAtOnce && hasStayedClean && now - last.at < historyLasts) {
    to.tolerance = {now + toleranceLasts, last.bytesPerSecond / 2, 2 * last.loss + toleratedLossMargin, now};
  }
  depart(from, now);
  const bool isForLoss = compare(to, from, Evidence::proven, now).inUse.excessLoss > 0;
  from.departure.loss = suspectedLoss(from, now);
  from.departure.isForLoss = isForLoss;
  from.departure.bytesPerSecond = bytesPerSecond_;
  // Clears the history of the path that is left, so that it shows how the path behaves without our traffic.
  from.history.clear();
  from.verdict = isForLoss ? Verdict::lossy : Verdict::slower;
  to.verdict = Verdict::inUse;
  if (!from.isRelay()) detourLoss_ = isForLoss ? from.departure.loss : 0;
  isDetour_ = to.isRelay() && (isDetour_ || isDirectAlive_);
  if (to.isRelay()) relay_ = to.relay;
  inUse_ = to.id;
  endChallenges();
}

// Returns a random time between `drawnChallengeMin` and `drawnChallengeMax`. A linear congruential generator is random
// enough for that.
Micros PathChoice::drawChallengeTime() {
  seed_ = seed_ * 1'664'525 + 1'013'904'223;
  return drawnChallengeMin + ((drawnChallengeMax - drawnChallengeMin) * seed_ >> 32);
}

}  // namespace weave
