// Selects the relay for frames to one peer, among those that the routes name: the one with the lowest cost to the peer and
// back, from its round trip, load and losses. hop_selector.h sends the probes.
//
// - A relay that answers is kept. If it stops answering, the best one that answers replaces it at once.
// - Another relay replaces it also if that is a quarter cheaper for a while. The next such change must wait, twice as long if
//   the last was recent: our own traffic raises the load of the relay that it takes, and would otherwise alternate.
// - While none answers the relay in use stays; the order of the routes decides on the first.
#pragma once
#include <array>
#include <vector>

#include "liveness.h"
#include "path_mtu.h"

namespace weave {

constexpr size_t relaysMax = 8;
constexpr unsigned echoesToTrust = 3;
// Drawn at random for each change: hosts that see the same relay become better must not all move there before its load shows,
// which takes about 3 s.
constexpr Micros betterForMin = 2_s;
constexpr Micros betterForMax = 12_s;
constexpr Micros waitMin = 10_s;
constexpr Micros waitMax = 320_s;
// Added to every round trip, so that on a fast network a few microseconds make no difference.
constexpr Micros relaysOwnWork = 1_ms;
// The cost of a lost packet: TCP's first retransmission timeout (RFC 6298).
constexpr double lossCosts = 1_s;
// The loss rate is smoothed over this many requests, because one may be lost by chance.
constexpr double lossMemory = 32;

// The state of the relay itself.
struct RelaySigns {
  // It has a session, answers, and relays.
  bool isUsable = false;
  // Its load in 1/255, as it reports it.
  unsigned load = 0;
};

struct RelayWay : Liveness {
  uint32_t hop = 0;
  // The relay's own load, at the last check.
  unsigned load = 0;
  // The smallest path MTU behind the relay, as the last answer reported it.
  size_t mtu = PathMtu::base;
  // Smoothed; there is one once `lastEcho` is set.
  Micros smoothed = 0;
  // The share of lost requests, while the relay answers.
  double loss = 0;
  // When the last requests left; 0: answered. One that makes room for the next is lost.
  std::array<Micros, 4> underWay = {};

  // Grows with the load as the wait in a queue does.
  Micros cost() const {
    const double lost = std::max(0.0, loss - 1 / lossMemory);
    const Micros time = smoothed + relaysOwnWork + static_cast<Micros>(lost * lossCosts);
    return time * 256 / (256 - std::min(load, 243U));
  }
  bool isTrusted() const { return state == PathState::alive && echoesInRow >= echoesToTrust; }

  void asked(Micros now) {
    Micros &oldest = underWay[probes++ % underWay.size()];
    // If no later request was answered either, it is an outage and not loss.
    if (oldest != 0 && state == PathState::alive && unanswered <= underWay.size()) {
      loss += (1 - loss) / lossMemory;
      echoesInRow = 0;
    }
    oldest = now;
  }

  // False unless it answers a request that took this relay.
  bool takeAnswer(Micros sent) {
    const auto place = std::find(underWay.begin(), underWay.end(), sent);
    if (sent == 0 || place == underWay.end()) return false;
    *place = 0;
    loss -= loss / lossMemory;
    return true;
  }

  void leave(PathState next) {
    state = next;
    echoesInRow = unanswered = 0;
    unansweredSince = 0;
    underWay = {};
  }
};

class RelayChoice {
 public:
  // `seed`: different for each pair of hosts.
  explicit RelayChoice(uint32_t seed) : seed_(seed) {}

  const std::vector<RelayWay> &ways() const { return ways_; }

  // In the order of the routes. Relays that stay keep their measurements.
  void setHops(const std::vector<uint32_t> &hops, uint32_t destination) {
    std::vector<RelayWay> ways;
    for (uint32_t hop : hops) {
      if (hop == destination || ways.size() >= relaysMax) continue;
      const RelayWay *known = find(hop);
      ways.push_back(known == nullptr ? RelayWay{} : *known);
      ways.back().hop = hop;
    }
    ways_ = std::move(ways);
    if (find(inUse_) == nullptr) inUse_ = 0;
  }

  // Whether a relay may lead to the peer: it answers, or was not probed for long enough.
  template <typename SignsOf>
  bool mayLead(SignsOf signsOf) const {
    return std::any_of(ways_.begin(), ways_.end(),
                       [&](const RelayWay &way) { return way.state != PathState::dead && signsOf(way.hop).isUsable; });
  }

  bool hasAnswerSince(Micros since) const {
    return std::any_of(ways_.begin(), ways_.end(), [since](const RelayWay &way) { return way.lastEcho > since; });
  }

  // The relay for the next frame; 0: none is usable.
  template <typename SignsOf>
  uint32_t choose(SignsOf signsOf) {
    RelayWay *way = find(inUse_);
    const bool isUsable = way != nullptr && signsOf(inUse_).isUsable;
    if (isUsable && way->state == PathState::alive) return inUse_;
    if (way != nullptr && !isUsable) way->leave(PathState::unknown);
    const RelayWay *best = isUsable ? way : nullptr;
    for (const RelayWay &other : ways_) {
      if (signsOf(other.hop).isUsable && (best == nullptr || isBetter(other, *best))) best = &other;
    }
    return inUse_ = best == nullptr ? 0 : best->hop;
  }

  // Called every tick while relays are needed: marks those that do not answer, and returns those to probe now.
  template <typename SignsOf>
  std::vector<uint32_t> due(Micros now, SignsOf signsOf) {
    std::vector<uint32_t> asked;
    for (RelayWay &way : ways_) {
      const RelaySigns signs = signsOf(way.hop);
      way.load = signs.load;
      if (!signs.isUsable) {
        way.leave(PathState::unknown);
        continue;
      }
      if (way.hasFailed(now)) way.leave(PathState::dead);
      if (!way.isDue(intervalOf(way, now), now)) continue;
      request(way, now);
      asked.push_back(way.hop);
    }
    return asked;
  }

  // Called every tick while a relay is in use: changes to a cheaper one.
  template <typename SignsOf>
  void improve(Micros now, SignsOf signsOf) {
    const RelayWay *way = find(choose(signsOf));
    const RelayWay *best = nullptr;
    for (const RelayWay &other : ways_) {
      const bool isCheaper = way != nullptr && way->state == PathState::alive && 4 * other.cost() <= 3 * way->cost();
      if (!isCheaper || !other.isTrusted() || !signsOf(other.hop).isUsable) continue;
      if (best == nullptr || other.cost() < best->cost()) best = &other;
    }
    if (best == nullptr || now - changedAt_ < wait_) {
      betterSince_ = 0;
      return;
    }
    // The cheaper relay may change meanwhile; it only matters that there always is one.
    if (betterSince_ == 0) {
      betterSince_ = now;
      betterFor_ = drawBetterFor();
    }
    if (now - betterSince_ < betterFor_) return;
    wait_ = changedAt_ != 0 && now - changedAt_ < 4 * wait_ ? std::min(2 * wait_, waitMax) : waitMin;
    changedAt_ = now;
    betterSince_ = 0;
    inUse_ = best->hop;
  }

  // `sent`: when the request left, according to the answer. `mtu` is the relays' claim.
  void answered(uint32_t hop, Micros sent, Micros now, Micros roundTrip, size_t mtu) {
    RelayWay *way = find(hop);
    if (way == nullptr || !way->takeAnswer(sent)) return;
    const bool isFirst = way->lastEcho == 0 || way->state == PathState::dead;
    way->smoothed = isFirst ? roundTrip : (3 * way->smoothed + roundTrip) / 4;
    way->answeredAfter(now, roundTrip);
    way->mtu = std::max(mtu, underlayMtuMin);
    way->echoesInRow = std::min(way->echoesInRow + 1, echoesToTrust);
    way->state = PathState::alive;
  }

  size_t mtuBehind(uint32_t hop) {
    const RelayWay *way = find(hop);
    return way == nullptr ? PathMtu::base : way->mtu;
  }

  void pardon(Micros late, Micros now) {
    for (RelayWay &way : ways_) way.pardon(late, now);
  }

 private:
  // A linear congruential generator is random enough.
  Micros drawBetterFor() {
    seed_ = seed_ * 1'664'525 + 1'013'904'223;
    return betterForMin + ((betterForMax - betterForMin) * seed_ >> 32);
  }

  RelayWay *find(uint32_t hop) {
    for (RelayWay &way : ways_) {
      if (way.hop == hop) return &way;
    }
    return nullptr;
  }

  static bool isBetter(const RelayWay &one, const RelayWay &other) {
    if (one.state != PathState::alive) return false;
    return other.state != PathState::alive || one.cost() < other.cost();
  }

  Micros intervalOf(const RelayWay &way, Micros now) const {
    const bool isOpen = way.state != PathState::dead && (way.isOverdue(now) || way.echoesInRow < echoesToTrust);
    const bool isBusy = isOpen || (way.hop == inUse_ && way.state == PathState::alive);
    const Micros usual = isBusy ? busyInterval : idleInterval;
    // A request must stay in `underWay` until its answer is due.
    return std::max(way.isRepeating(now) ? repeatInterval : usual, way.patience() / (way.underWay.size() - 1));
  }

  static void request(RelayWay &way, Micros now) {
    // No request was sent for a while, so earlier losses are out of date.
    if (now - way.lastRequest > 2 * std::max(idleInterval, way.patience())) {
      way.unansweredSince = way.unanswered = 0;
      way.underWay = {};
    }
    if (way.unansweredSince == 0) way.unansweredSince = now;
    way.lastRequest = now;
    way.unanswered++;
    way.asked(now);
  }

  std::vector<RelayWay> ways_;
  uint32_t inUse_ = 0;
  // When another relay became better (0: none is), and how long it must stay so before we switch.
  Micros betterSince_ = 0;
  Micros betterFor_ = 0;
  // When we last switched to a better relay, and how long the next such switch waits.
  Micros changedAt_ = 0;
  Micros wait_ = 0;
  uint32_t seed_;
};

}  // namespace weave
