// Path MTU discovery as in RFC 8899 (DPLPMTUD): finds the largest IP packet that reaches a peer, with padded probes
// that must not be fragmented. This class does no I/O and reads no clock. Each host searches for its own sending
// direction.
//
//   base       no probe has passed: fragments have 1,280 bytes, which every IPv6 link can transport
//   searching  probes are under way; a size that was echoed is used at once
//   complete   the MTU is known, and is probed again every second while there is traffic. If three probes are lost
//              while unpadded requests are answered, the path is a black hole: the search restarts from `base`
//
// Each round probes several sizes, so that a search takes only a few round trips: first the ceiling (the interface's
// MTU), then common sizes, then four sizes between the largest that passed and the smallest that failed, until the gap
// is 8 bytes. If the result is below the ceiling, the search is repeated after 5 s. That wait doubles each time that no
// larger size is found, up to 600 s. A probe's timeout follows the measured round trip; RFC 8899 wants at least a
// second, which would leave a black hole undetected for too long.
#pragma once
#include <vector>

#include "../bytes.h"
#include "../wire.h"

namespace weave {

enum class MtuState : uint8_t { base, searching, complete };

// The current state of the path, apart from its MTU.
struct PathSigns {
  Micros now = 0;
  // True if data was sent or received on the path recently.
  bool busy = false;
  // When a short heartbeat request was last answered; 0 if none ever was.
  Micros lastEcho = 0;
  // The path's round-trip time in microseconds; -1 if it is unknown.
  int64_t roundTrip = -1;
  // True if unpadded requests were lost recently. More probes must then be lost before their size counts as too large.
  bool isLossy = false;
};

class PathMtu {
 public:
  static constexpr size_t base = 1280;

  // Returns the path MTU in use, in bytes including the IP header. It is never less than `underlayMtuMin`.
  size_t size() const { return size_; }
  MtuState state() const { return state_; }
  // The number of black holes so far: how often packets of a size that had reached the peer stopped reaching it.
  uint64_t blackHoles() const { return blackHoles_; }

  // Sets the MTU of our own interface, which is the largest size that is probed.
  void setCeiling(size_t ceiling);
  // Forgets all results except the ceiling. Call this when the peer's address changes or the path has died.
  void restart();
  // Returns the sizes to probe now, in ascending order. Call this every tick while the path is alive.
  std::vector<size_t> due(const PathSigns &signs);
  // Records that a probe of `size` bytes, which was sent at the time `sent`, has reached the peer.
  void echoed(size_t size, Micros sent, Micros now);
  // Records that our own interface refused to send a packet of `size` bytes.
  void refused(size_t size);

 private:
  // The probes that are not answered yet.
  struct Round {
    // The sizes of the unanswered probes in ascending order; empty between rounds.
    std::vector<size_t> sizes;
    // If true, the round's first try sends only the smallest and the largest size.
    bool endsFirst = false;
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
  // The largest size that was echoed since the last restart or black hole.
  size_t proven_ = underlayMtuMin;
  // The smallest size that got no echo. If no size has failed, it is 1 more than the MTU of our interface.
  size_t failed_ = base + 1;
  // The result of the last complete search. The search after a black hole probes this size again.
  size_t lastGood_ = underlayMtuMin;
  MtuState state_ = MtuState::base;
  Round round_;
  Micros confirmedAt_ = 0;
  // When to search for a larger MTU again, and the current wait between such searches.
  Micros raiseAt_ = 0;
  Micros raiseWait_ = 0;
  uint64_t blackHoles_ = 0;
};

}  // namespace weave
