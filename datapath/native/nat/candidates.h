// The candidate addresses of a peer, which are alternatives to its endpoint, the address that we currently send to.
// Candidates are the source addresses of the peer's authenticated datagrams, the addresses that it listed in a hole
// punch (hole_punching.h), the address that the router configured, and earlier endpoints.
//
// A candidate is used only after it has answered. Each candidate gets a round of heartbeat requests with an id of its
// own, so an echo validates this address and no other (path validation, RFC 9000 sections 8.2 and 9.3). An address that
// never answers is probed with exponential backoff.
#pragma once
#include <algorithm>
#include <vector>

#include "../address.h"
#include "../paths/path_rank.h"
#include "../token_bucket.h"

namespace weave {

// A candidate address may become the peer's endpoint for this long after it has answered a probe.
constexpr Micros validatedFor = 2_s;

struct Candidate {
  Address address;
  // The random id in the probes to this address, by which their echoes are recognized.
  uint32_t id = 0;
  // The number of probes sent in the current round, and the time of the last probe.
  unsigned probed = 0;
  Micros probedAt = 0;
  // The number of probes that were charged to the rate limits and have not been refunded (`returnProbes`).
  unsigned charged = 0;
  // The number of consecutive rounds of probes that were answered.
  unsigned answersInRow = 0;
  // The number of rounds that sent all their probes. Each doubles the pause before the next round.
  unsigned rounds = 0;
  // The end of the pause after a round of probes. A new round begins earlier only if `add` is called with `isUrgent`.
  Micros restsUntil = 0;
  Micros firstLearnedAt = 0;
  Micros learnedAt = 0;
  // When the peer last answered a probe at this address; 0 if it never did.
  Micros validatedAt = 0;
  // The round-trip time of the last answered probe in microseconds; -1 if unknown.
  int64_t roundTrip = -1;
  // True if the peer listed this address as that of one of its interfaces.
  bool isOfInterface = false;
  // True if the last probe was not sent, because this host has no route from a private source address to this private
  // address (own_addresses.h).
  bool isUnroutable = false;
  // The kind of the path to this address. It is valid only after the candidate has answered.
  PathKind kind = PathKind::discovered;
  // This address's position in the order in which our NAT saw new destinations (nat_mappings.h); 0 if it has none. Port
  // prediction uses it.
  uint64_t natMapping = 0;
};

// Port prediction for symmetric NATs that allocate ports sequentially, one for each new destination. This process
// numbers the destinations that it sends to. The port that one peer observes, plus the difference between the numbers
// of two destinations, gives the port that the second destination sees.
struct PortPrediction {
  // `observed` is our public address as one peer sees it. `witness` is that peer's address, and `natMapping` is its
  // number among our destinations. If `natMapping` is 0, nothing can be predicted.
  Address observed;
  uint64_t natMapping = 0;
  Address witness;

  // Predicts the public address from which our datagrams reach the destination that has the number `mapping`. The
  // result is not set if the predicted port is unusable.
  Address predict(uint64_t mapping) const {
    Address guess = observed;
    const int64_t port = observed.port + static_cast<int64_t>(mapping - natMapping);
    const bool isPort = natMapping != 0 && mapping != 0 && port >= 1024 && port <= 65535;
    guess.port = isPort ? static_cast<uint16_t>(port) : 0;
    return guess;
  }
};

class Candidates {
 public:
  static constexpr size_t candidatesMax = 32;
  // The probes of a round leave at 0, 100, 300, 700 and 1500 ms, because the peer may need a moment to open its NAT.
  static constexpr unsigned probesMax = 5;
  static constexpr Micros firstPause = 100_ms;
  // The limits of the pause between two rounds of probes to one address.
  static constexpr Micros restMin = 1_s;
  static constexpr Micros restMax = 64_s;

  // Adds `address` if it is new, and begins a round of probes unless the last round is too recent. Returns true if a
  // round began. `isUrgent` shortens the pause between rounds, for when the endpoint in use does not answer.
  // If we have sent to the address before, `natMapping` is its number among our destinations (nat_mappings.h).
  bool add(const Address &address, bool isUrgent, Micros now, uint64_t natMapping = 0);
  // Like `add`, and marks the address as that of one of the peer's interfaces.
  void addOfInterface(const Address &address, Micros now);
  // Begins a new round of probes for every candidate. It is called when the path in use has failed.
  void restart();
  Candidate *find(uint32_t id);
  const Candidate *find(const Address &address) const;
  void remove(const Address &address);
  bool hasAnswered(const Address &address) const;
  // Returns the candidate with the lowest path cost among those that answered since `since`, or null. The TCP fallback
  // is the last resort.
  const Candidate *best(Micros since) const;
  const std::vector<Candidate> &all() const { return candidates_; }
  // Whether the round of any candidate still has probes to send.
  bool isProbing() const;

  // Calls `probe(candidate)` for each candidate whose next probe is due; the callback returns whether it sent the
  // probe. The pauses between probes are stretched so that a round lasts longer than `timeout`.
  template <typename Probe>
  void forEachDue(Micros now, Probe probe, Micros timeout = 0) {
    for (Candidate &candidate : candidates_) {
      if (candidate.probed >= probesMax) continue;
      const Micros pause = candidate.probed == 0 ? 0 : std::max(firstPause, timeout / 4) << (candidate.probed - 1);
      if (now - candidate.probedAt < pause || !probe(candidate)) continue;
      candidate.probedAt = now;
      if (++candidate.probed < probesMax) continue;
      const Micros rest = restMin << (candidate.rounds < 6 ? candidate.rounds : 6);
      candidate.restsUntil = now + (rest < restMax ? rest : restMax);
      candidate.answersInRow = 0;
      candidate.rounds++;
    }
  }

 private:
  std::vector<Candidate> candidates_;
};

// Rate limits for datagrams to addresses that never answered, so that no member can make this host flood third parties.
// There is a limit for each peer and a limit for all peers together, so a peer that invents addresses uses up its own
// budget first. The probes for a single hole punch need no more tokens than a peer's full bucket holds.
constexpr uint64_t peerProbesPerSecond = 8, probesPerSecond = 32;
constexpr Micros peerProbesBurst = 10_s, probesBurst = 8_s;

// Takes a token for one datagram to an unverified address from both buckets. Returns false if either is empty.
inline bool takeProbe(TokenBucket &ofPeer, TokenBucket &ofAll, Micros now) {
  return ofAll.has(1, probesPerSecond, probesBurst, now) && ofPeer.takeOne(peerProbesPerSecond, peerProbesBurst, now) &&
         ofAll.takeOne(probesPerSecond, probesBurst, now);
}

inline bool takeProbe(Candidate &candidate, TokenBucket &ofPeer, TokenBucket &ofAll, Micros now) {
  if (!takeProbe(ofPeer, ofAll, now)) return false;
  candidate.charged++;
  return true;
}

// Refunds the tokens that the probes of a candidate took, once it has answered, so that the rate limits do not slow
// down a mesh that is forming.
inline void returnProbes(Candidate &candidate, TokenBucket &ofPeer, TokenBucket &ofAll) {
  ofPeer.giveBack(candidate.charged, peerProbesPerSecond);
  ofAll.giveBack(candidate.charged, probesPerSecond);
  candidate.charged = 0;
}

}  // namespace weave
