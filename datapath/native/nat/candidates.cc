#include "candidates.h"

#include <algorithm>

#include <sodium.h>

namespace weave {
namespace {

PathMeasure measureOf(const Candidate &candidate) { return {candidate.kind, static_cast<Micros>(candidate.roundTrip)}; }

}  // namespace

bool Candidates::add(const Address &address, bool isUrgent, Micros now, uint64_t natMapping) {
  auto known = std::ranges::find_if(candidates_, [&](const Candidate &candidate) { return candidate.address == address; });
  if (known == candidates_.end()) {
    if (candidates_.size() >= candidatesMax) {
      candidates_.erase(std::ranges::min_element(
          candidates_, [](const Candidate &a, const Candidate &b) { return a.learnedAt < b.learnedAt; }));
    }
    Candidate fresh;
    fresh.address = address;
    // The id must not be 0, which marks heartbeat requests that validate no address.
    while (fresh.id == 0) fresh.id = randombytes_random();
    fresh.firstLearnedAt = fresh.learnedAt = now;
    fresh.natMapping = natMapping;
    candidates_.push_back(fresh);
    return true;
  }
  known->learnedAt = now;
  if (address.hasLocal()) known->address.local = address.local;
  const bool isResting = isUrgent ? now - known->probedAt < restMin : now < known->restsUntil;
  if (known->probed < probesMax || isResting) return false;
  known->probed = 0;
  return true;
}

void Candidates::addOfInterface(const Address &address, Micros now) {
  add(address, false, now);
  for (Candidate &candidate : candidates_) candidate.isOfInterface |= candidate.address == address;
}

void Candidates::restart() {
  for (Candidate &candidate : candidates_) {
    candidate.probed = 0;
    candidate.validatedAt = 0;
  }
}

Candidate *Candidates::find(uint32_t id) {
  for (Candidate &candidate : candidates_) {
    if (candidate.id == id) return &candidate;
  }
  return nullptr;
}

const Candidate *Candidates::find(const Address &address) const {
  for (const Candidate &candidate : candidates_) {
    if (candidate.address == address) return &candidate;
  }
  return nullptr;
}

void Candidates::remove(const Address &address) {
  std::erase_if(candidates_, [&](const Candidate &candidate) { return candidate.address == address; });
}

bool Candidates::hasAnswered(const Address &address) const {
  const Candidate *candidate = find(address);
  return candidate != nullptr && candidate->validatedAt != 0;
}

const Candidate *Candidates::best(Micros since) const {
  const Candidate *best = nullptr;
  for (const Candidate &candidate : candidates_) {
    if (candidate.validatedAt < since || candidate.validatedAt == 0) continue;
    const bool isUdp = !candidate.address.isTcpFallback;
    if (best == nullptr || (isUdp && (best->address.isTcpFallback || isCheaper(measureOf(candidate), measureOf(*best))))) {
      best = &candidate;
    }
  }
  return best;
}

bool Candidates::isProbing() const {
  return std::ranges::any_of(candidates_, [](const Candidate &candidate) { return candidate.probed < probesMax; });
}

}  // namespace weave
