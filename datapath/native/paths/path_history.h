// Measures the loss and delay of one path, in the direction in which this host sends. Numbered requests take the path,
// and each echo tells which of the last requests arrived and when (as a stateful reflector of STAMP does, RFC 8762).
// Round trips alone are not enough: they also grow when the peer's traffic fills a queue in the opposite direction.
#pragma once
#include <array>
#include <optional>
#include <vector>

#include "../bytes.h"

namespace weave {

// A path's history keeps the measurement requests of this period, and at most `historyRequestsMax` of them.
constexpr Micros historyLasts = 64_s;
constexpr unsigned historyRequestsMax = 512;

// The fields of an echo of a measurement (wire.h).
struct MeasurementEcho {
  uint32_t pathId = 0;
  uint32_t sequence = 0;
  // A bitmap of the eight previous requests. Bit n is set if request number `sequence` - 1 - n reached the peer.
  uint8_t arrivedBefore = 0;
  // The low bits of the peer's clock when the request arrived, in microseconds.
  uint32_t peerClock = 0;
  // For a path through a relay, the smallest path MTU behind the relay, as the relays report it.
  size_t mtu = 0;
};

// The requests of a path that are known to have arrived or been lost. Requests in flight do not count.
struct LossCount {
  unsigned requests = 0;
  unsigned lost = 0;

  double share() const { return requests == 0 ? 0 : static_cast<double>(lost) / requests; }
};

// The minimum delays among the last few echoes. The minimum is used because a single late echo says nothing about the
// path.
struct PathDelay {
  Micros roundTrip = 0;
  // The delay towards the peer plus the offset between the two clocks, modulo 2^32. Only the difference between two paths to the
  // same peer has a meaning.
  uint32_t forward = 0;
};

class PathHistory {
 public:
  // Notes a request that leaves now, and returns its sequence number.
  uint32_t addRequest(Micros now);
  // Records an echo and returns its round-trip time. Returns nothing for a duplicate, or if the request is not in the
  // history.
  std::optional<Micros> addEcho(const MeasurementEcho &echo, Micros now);
  // Counts the losses among the newest `most` requests that were sent at `since` or later.
  LossCount loss(Micros since, unsigned most = historyRequestsMax) const;
  // Returns the path's current delays, or nothing before the first echo.
  std::optional<PathDelay> delay() const;
  // Forgets all measurements, and frees their memory.
  void clear();

 private:
  enum class Fate : uint8_t { unknown, lost, arrived, answered };
  struct Request {
    Micros sent;
    Fate fate;
  };

  // The recent requests, oldest first. The last has the sequence number `nextSequence_` - 1.
  std::vector<Request> requests_;
  uint32_t nextSequence_ = 0;
  // A ring buffer with the delays of the latest echoes. `echoes_` modulo its size is the next index to write.
  std::array<PathDelay, 5> delays_ = {};
  size_t echoes_ = 0;
};

// The receiving side of the measurements: records which requests of a peer have arrived on each of its paths.
class ArrivedRequests {
 public:
  // Records a request, and returns the bitmap `MeasurementEcho::arrivedBefore` for its echo.
  uint8_t add(uint32_t pathId, uint32_t sequence);

 private:
  struct OfPath {
    uint32_t id;
    uint32_t highest;
    // Bit n is set if request number `highest` - n has arrived.
    uint64_t arrived;
  };

  // The peer's paths, with the most recently measured path last. The first is evicted when the list is full.
  std::vector<OfPath> paths_;
};

}  // namespace weave
