// Puts UDP frames of one flow that came in one batch together into a super-frame for our own kernel (USO): one write instead of
// dozens, and one walk through the bridge. The kernel cuts it into the same datagrams again where it must: only frames that
// differ in nothing but length, IPv4 identification (consecutive, or meaningless because "don't fragment" is set, RFC 6864) and
// payload are joined, all of one size, the last one shorter or equal. Nothing is copied: frames stay where they came in until
// `flush`, which belongs to the end of the batch. Order holds within a flow.
#pragma once
#include <sys/uio.h>

#include "offload.h"

namespace weave {

class Taps;

class Coalescer {
 public:
  explicit Coalescer(Taps &taps) : taps_(taps) {}

  // Takes a frame whose UDP checksum is not computed yet. Returns false if it cannot be joined: then the caller writes it, and
  // any waiting frames that it must not overtake are already written.
  bool add(uint16_t network, uint8_t *frame, size_t length);
  void flush();

 private:
  static constexpr unsigned flowsMax = 4;
  // As many as the kernel joins itself (UDP_GRO_CNT_MAX).
  static constexpr unsigned segmentsMax = 64;

  struct Flow {
    uint16_t network = 0;
    uint8_t *first = nullptr;  // Its headers become the super-frame's.
    Transport transport;
    size_t segment = 0;
    size_t payload = 0;
    unsigned count = 0;
    iovec parts[segmentsMax + 1];
  };

  bool continues(const Flow &flow, const uint8_t *frame, const Transport &transport, size_t payload) const;
  void write(Flow &flow);

  Taps &taps_;
  Flow flows_[flowsMax];
  unsigned next_ = 0;  // The slot that a new flow replaces: the oldest one.
};

}  // namespace weave
