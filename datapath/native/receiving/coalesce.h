// Coalesces UDP frames of one flow that arrived in one batch into a super-frame (a GSO packet) for our own kernel,
// using UDP segmentation offload (USO). That takes one write instead of dozens, and one pass through the bridge.
//
// Where necessary the kernel must be able to restore the same datagrams. So frames are joined only if they differ in
// nothing but length, payload and IPv4 identification (which is consecutive, or meaningless because "don't fragment" is
// set, RFC 6864), and if all have the same size, except that the last may be shorter.
//
// Nothing is copied: the frames stay in the receive buffer until `flush`, which is called at the end of the batch. The
// order within a flow is preserved.
#pragma once
#include <sys/uio.h>

#include "../frames/offload.h"

namespace weave {

class Taps;

class Coalescer {
 public:
  explicit Coalescer(Taps &taps) : taps_(taps) {}

  // Takes a frame whose UDP checksum is not computed yet. Returns false if the frame cannot be coalesced. The caller
  // then writes the frame itself; any pending frames that it must not overtake have been written.
  bool add(uint16_t network, uint8_t *frame, size_t length);
  void flush();

 private:
  static constexpr unsigned flowsMax = 4;
  // The most datagrams in one super-frame. The kernel's own GRO has the same limit (UDP_GRO_CNT_MAX).
  static constexpr unsigned segmentsMax = 64;

  struct Flow {
    uint16_t network = 0;
    // The flow's first pending frame, whose headers become those of the super-frame.
    uint8_t *first = nullptr;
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
  // The index of the oldest entry in `flows_`, which the next new flow replaces.
  unsigned next_ = 0;
};

}  // namespace weave
