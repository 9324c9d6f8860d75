// Reassembles the frames of one source from fragments that arrive in any order. After a partial delivery
// (partial_frames.h) only fragment 0 is kept, so that late fragments can still be delivered with its headers. There are
// limits on the incomplete frames of each source (the oldest is dropped), on the bytes of all sources, and on time.
// The source of a flood can be forged, so floods have a separate `Reassembly` for each neighbour that sends them. A
// neighbour can therefore neither add to nor displace the frames of another.
#pragma once
#include <bitset>
#include <list>
#include <memory>

#include "../bytes.h"
#include "../counters.h"
#include "../wire.h"

namespace weave {

constexpr unsigned unfinishedBodiesMax = 32;
// An incomplete frame is dropped this long after its latest fragment, and not after its first, because a long frame
// takes seconds on a slow link.
constexpr Micros unfinishedBodyLifetime = 1_s;
// The most bytes in the incomplete frames of all sources. It is twice what sixty sources need if each loses a fragment
// of every super-frame (GSO packet).
constexpr size_t unfinishedBytesMax = 32 << 20;

struct Fragment {
  // The number of the frame's network, from the hop header.
  uint16_t network = defaultNetwork;
  // For a flood, the short id of the source that it names; otherwise 0.
  uint32_t floodSource = 0;
  uint32_t frame;
  unsigned index;
  unsigned count;
  size_t stride;  // Length of every fragment but the last.
  const uint8_t *bytes;
  size_t length;
};

// Parses a fragment header and the data after it. Returns false if the fields contradict each other or the length.
bool decodeFragment(const uint8_t *bytes, size_t length, Fragment *fragment);

// A frame in reassembly. `bytes` holds the body header and the frame (wire.h), and `seen` marks the fragments that
// arrived.
struct Body {
  uint16_t network = defaultNetwork;
  uint32_t floodSource = 0;
  uint32_t frame = 0;
  unsigned count = 0;
  unsigned present = 0;
  size_t stride = 0;
  // The total length in bytes; 0 until the fragment with the last index has arrived.
  size_t length = 0;
  Micros started = 0;
  // When the most recent fragment of this frame arrived.
  Micros latest = 0;
  // True if the frame was found not to be a super-frame (GSO packet), so that it cannot be delivered in part.
  bool isPlain = false;
  bool isRecovered = false;
  std::bitset<fragmentsMax> seen;
  std::unique_ptr<uint8_t[]> bytes;

  // Whether a fragment with this frame's id agrees with the earlier fragments.
  bool matches(const Fragment &fragment) const {
    return fragment.network == network && fragment.count == count && fragment.stride == stride;
  }
  // Returns the number of bytes that are allocated for the frame.
  size_t room() const { return isRecovered ? stride : count * stride; }
};

class Reassembly {
 public:
  // `unfinishedBytes` is the shared count of the bytes in all sources' incomplete frames, which this object keeps up to
  // date.
  explicit Reassembly(size_t &unfinishedBytes) : unfinishedBytes_(unfinishedBytes) {}
  ~Reassembly();
  Reassembly(const Reassembly &) = delete;
  Reassembly &operator=(const Reassembly &) = delete;

  // Adds a fragment. Returns true if it completes a frame, which is then moved to `finished`.
  bool add(const Fragment &fragment, Micros now, Counters &counters, Body *finished);
  void expire(Micros now, Counters &counters);
  bool isIdle() const { return bodies_.empty(); }
  // Returns the incomplete frame with this id, or null if there is none.
  Body *find(uint32_t frame);
  // Calls `cut(body)` for each incomplete frame that has fragment 0 and was not delivered in part yet, oldest first.
  // `cut` returns whether it delivered the received parts. Returns true if frames remain that should be tried again
  // later.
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
  std::list<Body>::iterator findAt(uint32_t frame, uint32_t floodSource);
  static void shrink(Body &body);
  void dropOldest();
  // Whether discarding this incomplete frame counts as a drop. It does not if the frame was delivered in part.
  static bool isLoss(const Body &body) { return !body.isRecovered; }

  size_t &unfinishedBytes_;
  // The incomplete frames, oldest first.
  std::list<Body> bodies_;
};

}  // namespace weave
