// Path MTU discovery as in RFC 8899 (DPLPMTUD): the largest IP packet that reaches a peer, found by padded probes that must not be
// fragmented. Without I/O, in the caller's time. Each end searches for its own sending direction.
//
//   base       no probe has passed: fragments have 1,280 bytes, which every IPv6 link can transport
//   searching  probes are under way; a size that was echoed is used at once
//   complete   found, and probed again every second while there is traffic. Three losses while short requests are answered mean
//              a black hole: back to the base, and a new search
//
// Each round probes several sizes, so that a search takes a few round trips: the ceiling, then common sizes, then five sizes
// between the largest that passed and the smallest that did not, until the gap is 8 bytes. Below the ceiling it searches again
// after 5 s, and after twice as long each time without a larger size, up to 600 s. The timer of a probe follows the measured round
// trip (RFC 8899 wants at least a second, which would leave a black hole for too long).
#pragma once
#include <vector>

#include "bytes.h"
#include "wire.h"

namespace weave {

enum class MtuState : uint8_t { base, searching, complete };

// The current state of the path, apart from its MTU.
struct PathSigns {
  Micros now = 0;
  // Data was sent or received just now.
  bool busy = false;
  // When a short request was last answered; 0 never.
  Micros lastEcho = 0;
  // -1 unknown.
  int64_t roundTrip = -1;
  // Short requests were lost lately, so it takes more lost probes to blame their size.
  bool isLossy = false;
};

class PathMtu {
 public:
  static constexpr size_t base = 1280;

  // The datagram size for fragments, including IP headers. Never less than `underlayMtuMin`.
  size_t size() const { return size_; }
  MtuState state() const { return state_; }
  // How often a size that had passed stopped passing.
  uint64_t blackHoles() const { return blackHoles_; }

  // The interface's MTU: never probed beyond.
  void setCeiling(size_t ceiling);
  // Another address, or a path that was dead: nothing is known any more.
  void restart();
  // Every tick while the path lives. The sizes to probe now, ascending.
  std::vector<size_t> due(const PathSigns &signs);
  // A probe of `size` that left at `sent` was echoed in full.
  void echoed(size_t size, Micros sent, Micros now);
  // Our own interface does not send a packet of `size`.
  void refused(size_t size);

 private:
  // The probes that are not answered yet.
  struct Round {
    std::vector<size_t> sizes;  // Ascending; empty between rounds.
    bool endsFirst = false;     // The first try sends the smallest and the largest only.
    unsigned tries = 0;
    Micros started = 0;
    Micros sent = 0;
  };

  void beginSearch(Micros now);
  void searchOn(Micros now);
  void beginRound(std::vector<size_t> sizes, Micros now);
  void endRound(Micros now);
  void complete(Micros now);
  void fallBack(size_t size);
  void forgetFrom(size_t size);
  std::vector<size_t> ask(Micros now);

  size_t ceiling_ = base;
  size_t size_ = base;
  size_t proven_ = underlayMtuMin;    // The largest size that was echoed since nothing was known.
  size_t failed_ = base + 1;          // The smallest that was not, or one more than the ceiling.
  size_t lastGood_ = underlayMtuMin;  // Before a black hole.
  MtuState state_ = MtuState::base;
  Round round_;
  Micros confirmedAt_ = 0;
  Micros raiseAt_ = 0;
  Micros raiseWait_ = 0;
  uint64_t blackHoles_ = 0;
};

}  // namespace weave
