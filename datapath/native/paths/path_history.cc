#include "path_history.h"

#include <algorithm>

#include "../wire.h"

namespace weave {
namespace {

// At most this many consecutive lost requests are counted. An outage is a single event, and would look like a
// significant loss rate if all its requests counted.
constexpr unsigned lostInRowMax = 3;
// The most paths of one peer whose requests are tracked. A peer measures fewer paths than this (path_choice.h).
constexpr size_t pathsOfPeerMax = 16;

// How far `later` is ahead of `earlier`, where sequence numbers wrap around.
uint32_t distance(uint32_t earlier, uint32_t later) { return (later - earlier) & measurementSequenceMask; }

}  // namespace

uint32_t PathHistory::addRequest(Micros now) {
  const auto isKept = [now](const Request &request) { return now - request.sent < historyLasts; };
  requests_.erase(requests_.begin(), std::ranges::find_if(requests_, isKept));
  if (requests_.size() >= historyRequestsMax) requests_.erase(requests_.begin());
  requests_.push_back({now, Fate::unknown});
  return nextSequence_++ & measurementSequenceMask;
}

std::optional<Micros> PathHistory::addEcho(const MeasurementEcho &echo, Micros now) {
  const uint32_t age = distance(echo.sequence, nextSequence_ - 1);
  if (age >= requests_.size()) return std::nullopt;
  const size_t at = requests_.size() - 1 - age;
  Request &request = requests_[at];
  if (request.fate == Fate::answered) return std::nullopt;
  request.fate = Fate::answered;
  for (size_t bit = 0; bit < 8 && bit < at; bit++) {
    Fate &fate = requests_[at - 1 - bit].fate;
    // A request may change from `lost` to `arrived`, but never back. It may have looked lost only because of
    // reordering.
    fate = std::max(fate, (echo.arrivedBefore >> bit & 1) != 0 ? Fate::arrived : Fate::lost);
  }
  const Micros roundTrip = now - request.sent;
  delays_[echoes_++ % delays_.size()] = {roundTrip, echo.peerClock - static_cast<uint32_t>(request.sent)};
  return roundTrip;
}

LossCount PathHistory::loss(Micros since, unsigned most) const {
  LossCount count;
  unsigned lostInRow = 0;
  for (auto request = requests_.rbegin(); request != requests_.rend(); ++request) {
    if (request->sent < since || count.requests >= most) break;
    if (request->fate == Fate::unknown) continue;
    lostInRow = request->fate == Fate::lost ? lostInRow + 1 : 0;
    if (lostInRow > lostInRowMax) continue;
    count.requests++;
    if (lostInRow > 0) count.lost++;
  }
  return count;
}

std::optional<PathDelay> PathHistory::delay() const {
  if (echoes_ == 0) return std::nullopt;
  PathDelay least = delays_[0];
  for (size_t at = 1; at < std::min(echoes_, delays_.size()); at++) {
    least.roundTrip = std::min(least.roundTrip, delays_[at].roundTrip);
    if (static_cast<int32_t>(delays_[at].forward - least.forward) < 0) least.forward = delays_[at].forward;
  }
  return least;
}

void PathHistory::clear() {
  requests_ = std::vector<Request>();
  echoes_ = 0;
}

uint8_t ArrivedRequests::add(uint32_t pathId, uint32_t sequence) {
  OfPath path = {pathId, sequence, 0};
  const auto known = std::ranges::find_if(paths_, [pathId](const OfPath &entry) { return entry.id == pathId; });
  if (known != paths_.end()) {
    path = *known;
    paths_.erase(known);
  } else if (paths_.size() >= pathsOfPeerMax) {
    paths_.erase(paths_.begin());
  }
  uint32_t behind = distance(sequence, path.highest);
  if (behind >= 64) {
    const uint32_t ahead = distance(path.highest, sequence);
    path.arrived = ahead < 64 ? path.arrived << ahead : 0;
    path.highest = sequence;
    behind = 0;
  }
  path.arrived |= uint64_t{1} << behind;
  paths_.push_back(path);
  return static_cast<uint8_t>(path.arrived >> behind >> 1);
}

}  // namespace weave
