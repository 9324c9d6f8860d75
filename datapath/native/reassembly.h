// Reassembles frames of one source from fragments, in any order. After a partial delivery (partial_frames.h) only fragment 0 is
// kept, so that late fragments can still be delivered with its headers. Limits: unfinished frames for each source, of which the
// oldest gives way; bytes for all sources; and time. Floods have a `Reassembly` of their own, because a relay could forge their
// fragments and displace authenticated ones.
#pragma once
#include <bitset>
#include <list>
#include <memory>

#include "bytes.h"
#include "counters.h"
#include "wire.h"

namespace weave {

constexpr unsigned unfinishedBodiesMax = 32;
// Since its latest fragment, because a slow link takes seconds for a long frame.
constexpr Micros unfinishedBodyLifetime = 1_s;
// For all sources. Twice the need of sixty sources that lose a fragment of every super-frame.
constexpr size_t unfinishedBytesMax = 32 << 20;

struct Fragment {
  uint16_t network = defaultNetwork;  // From the hop header.
  uint32_t floodedBy = 0;             // The neighbour that sent this fragment of a flood.
  uint32_t frame;
  unsigned index;
  unsigned count;
  size_t stride;  // Length of every fragment but the last.
  const uint8_t *bytes;
  size_t length;
};

// False when its fields contradict each other.
bool decodeFragment(const uint8_t *bytes, size_t length, Fragment *fragment);

struct Body {
  uint16_t network = defaultNetwork;
  uint32_t floodedBy = 0;
  uint32_t frame = 0;
  unsigned count = 0;
  unsigned present = 0;
  size_t stride = 0;
  size_t length = 0;  // Known with the last fragment.
  Micros started = 0;
  // When its latest fragment came.
  Micros latest = 0;
  // It is not a super-frame, so it cannot be delivered in part.
  bool isPlain = false;
  bool isRecovered = false;
  std::bitset<fragmentsMax> seen;
  std::unique_ptr<uint8_t[]> bytes;

  // Whether a fragment with this frame's id agrees with the earlier ones. A flood is checked by the neighbour that sent it,
  // so another neighbour must not add to it.
  bool matches(const Fragment &fragment) const {
    return fragment.network == network && fragment.floodedBy == floodedBy && fragment.count == count && fragment.stride == stride;
  }
  // Its size in memory.
  size_t room() const { return isRecovered ? stride : count * stride; }
};

class Reassembly {
 public:
  // `unfinishedBytes`: of all sources' unfinished frames.
  explicit Reassembly(size_t &unfinishedBytes) : unfinishedBytes_(unfinishedBytes) {}
  ~Reassembly();
  Reassembly(const Reassembly &) = delete;
  Reassembly &operator=(const Reassembly &) = delete;

  // True when this fragment completes a body, which is then moved to `finished`.
  bool add(const Fragment &fragment, Micros now, Counters &counters, Body *finished);
  void expire(Micros now, Counters &counters);
  bool isIdle() const { return bodies_.empty(); }
  // The unfinished frame; null if no fragment of it arrived.
  Body *find(uint32_t frame);
  // Calls `cut` for each unfinished frame with fragment 0 that was not recovered yet, oldest first; it returns whether it
  // recovered the frame. True when some are left to try again later.
  template <typename Cut>
  bool recover(Cut cut) {
    bool someRemain = false;
    for (Body &body : bodies_) {
      if (body.isPlain || body.isRecovered) continue;
      if (body.seen[0] && cut(body)) {
        unfinishedBytes_ -= body.room();
        shrink(body);
        unfinishedBytes_ += body.room();
      } else if (body.seen[0] && !body.isPlain) {
        someRemain = true;
      }
    }
    return someRemain;
  }

 private:
  std::list<Body>::iterator findAt(uint32_t frame);
  static void shrink(Body &body);
  void dropOldest();
  // A recovered frame does not count as dropped.
  static bool isLoss(const Body &body) { return !body.isRecovered; }

  size_t &unfinishedBytes_;
  std::list<Body> bodies_;  // Oldest first.
};

}  // namespace weave
