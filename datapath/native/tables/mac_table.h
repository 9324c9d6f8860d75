// The MAC table of a learning switch. It maps each MAC to the peer that it last sent from (0 for our own bridge), and
// learns from authenticated frames and from the TAP device. A peer's frame cannot take over a MAC that has just sent
// from our own bridge, unless the frame announces a move by RARP, as a LAN port does. Entries expire, and their number
// is limited for each owner and in total.
//
// A MAC that two hosts claim alternately *flaps* (RFC 7432 section 15.1: five moves within 180 s; here refused claims
// count too). A flapping MAC moves only after 5 s of silence, until no other host has claimed it for 180 s. So it moves
// at most every 5 s, and a MAC that has really moved is still found.
#pragma once
#include <cstdint>
#include <unordered_map>

#include "../bytes.h"

namespace weave {

constexpr size_t macsMax = 65536;
constexpr size_t macsPerOwnerMax = 8192;
constexpr Micros macLifetime = 300_s;
// For how long after its last frame a MAC behind our own bridge cannot be taken over by a peer.
constexpr Micros macLocalHold = 2_s;
constexpr unsigned macMovesMax = 5;
constexpr Micros macMovesWithin = 180_s;
constexpr Micros macDampedSilence = 5_s;
// If a peer's frames repeatedly fail to take over a local MAC, flap detection counts one claim in each such interval.
constexpr Micros macClaimInterval = 1_s;
// The interval at which a MAC that keeps flapping is reported to the router.
constexpr Micros macFlapsToldEach = 60_s;

// Reads a MAC as a 48-bit big-endian number.
inline uint64_t loadMac(const uint8_t *bytes) { return static_cast<uint64_t>(load16(bytes)) << 32 | load32(bytes + 2); }

inline void storeMac(uint8_t *bytes, uint64_t mac) {
  store16(bytes, static_cast<uint16_t>(mac >> 32));
  store32(bytes + 2, static_cast<uint32_t>(mac));
}

// Returns the key of a MAC in the table. The network's number is in the top 16 bits, so the same MAC in two networks
// has two entries.
inline uint64_t macIn(uint16_t network, uint64_t mac) { return static_cast<uint64_t>(network) << 48 | mac; }
inline uint16_t networkOf(uint64_t key) { return static_cast<uint16_t>(key >> 48); }
inline uint64_t withoutNetwork(uint64_t key) { return key & 0xffff'ffff'ffff; }

inline bool isGroupMac(uint64_t mac) { return (mac >> 40 & 1) != 0; }

// The outcome of learning a MAC. Two values mean that a move to another host was refused: `held` because the MAC was
// local a moment ago, and `damped` because it is flapping.
enum class Learned { known, fresh, moved, held, damped, full, invalid };

struct Lesson {
  Learned what;
  // True if the router should be told that the MAC flaps between the owner `before` and the host that claims it now. It
  // is set when the flapping begins, and once a minute while it continues.
  bool flaps = false;
  uint32_t before = 0;
};

class MacTable {
 public:
  Lesson learn(uint64_t mac, uint32_t owner, Micros now, bool isAnnounced = false) {
    if (withoutNetwork(mac) == 0 || isGroupMac(mac)) return {Learned::invalid};
    auto found = entries_.find(mac);
    if (found == entries_.end()) {
      if (entries_.size() >= macsMax || perOwner_[owner] >= macsPerOwnerMax) return {Learned::full};
      entries_.emplace(mac, Entry{owner, now});
      perOwner_[owner]++;
      return {Learned::fresh};
    }
    Entry &entry = found->second;
    if (entry.owner == owner) {
      entry.seen = now;
      return {Learned::known};
    }
    if (perOwner_[owner] >= macsPerOwnerMax) return {Learned::full};
    const Micros silence = now - entry.seen;
    if (entry.owner == 0 && silence < macLocalHold && !isAnnounced) {
      return {Learned::held, now - entry.claimed >= macClaimInterval && claim(entry, now), 0};
    }
    if (isFlapping(entry, now) && silence < macDampedSilence) {
      return {Learned::damped, claim(entry, now), entry.owner};
    }
    const Lesson lesson = {Learned::moved, claim(entry, now), entry.owner};
    release(entry.owner);
    perOwner_[owner]++;
    entry.owner = owner;
    entry.seen = now;
    return lesson;
  }

  // Returns the short id of the peer that has the MAC, 0 if it is behind our own bridge, or -1 if it is unknown.
  int64_t ownerOf(uint64_t mac) const {
    auto found = entries_.find(mac);
    return found == entries_.end() ? -1 : static_cast<int64_t>(found->second.owner);
  }

  // Whether a frame from this MAC came from our own bridge within the last `macLocalHold`. If the bridge sends us a
  // frame for a local MAC that has been silent for longer, the bridge has forgotten that MAC.
  bool isHere(uint64_t mac, Micros now) const {
    auto found = entries_.find(mac);
    return found != entries_.end() && found->second.owner == 0 && now - found->second.seen < macLocalHold;
  }

  // Calls `visit(mac, owner)` for each entry.
  template <typename Visit>
  void forEach(Visit visit) const {
    for (const auto &[mac, entry] : entries_) visit(mac, entry.owner);
  }

  // Removes the entries for which `isForgotten(mac, owner, seen)` is true.
  template <typename Predicate>
  void forgetWhere(Predicate isForgotten) {
    for (auto at = entries_.begin(); at != entries_.end();) {
      const bool isGone = isForgotten(at->first, at->second.owner, at->second.seen);
      if (isGone) release(at->second.owner);
      at = isGone ? entries_.erase(at) : std::next(at);
    }
  }

  size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    uint32_t owner;
    Micros seen;
    // The number of moves and refused claims of this MAC since `movesSince`, for flap detection.
    unsigned moves = 0;
    Micros movesSince = 0;
    // When another host last claimed the MAC, and when its flapping was last reported to the router.
    Micros claimed = 0;
    Micros told = 0;
  };

  static bool isFlapping(const Entry &entry, Micros now) {
    return entry.moves >= macMovesMax && now - entry.claimed < macMovesWithin;
  }

  // Counts a claim of the MAC by another host. Returns true if the MAC flaps and a report to the router is due.
  static bool claim(Entry &entry, Micros now) {
    const bool flapped = isFlapping(entry, now);
    if (!flapped && now - entry.movesSince >= macMovesWithin) {
      entry.moves = 0;
      entry.movesSince = now;
    }
    entry.claimed = now;
    if (!flapped && ++entry.moves < macMovesMax) return false;
    if (flapped && now - entry.told < macFlapsToldEach) return false;
    entry.told = now;
    return true;
  }

  void release(uint32_t owner) {
    auto found = perOwner_.find(owner);
    if (found != perOwner_.end() && --found->second == 0) perOwner_.erase(found);
  }

  std::unordered_map<uint64_t, Entry> entries_;
  std::unordered_map<uint32_t, size_t> perOwner_;
};

}  // namespace weave
