// ARP requests and neighbour solicitations that have no reply yet (decision 0112). Linux asks again only after a second, while a
// table that is late, here or on the way, is usually right much sooner. So the forwarder repeats them within that second.
#pragma once
#include <deque>
#include <vector>

#include "bytes.h"

namespace weave {

struct Solicitation {
  uint16_t network;
  uint16_t etherType;
  // The MAC that asks.
  uint64_t source;
  // The address of the range that it asks for.
  uint32_t target;
  Micros since;
  Micros repeatAt;
  std::vector<uint8_t> body;
};

class Solicitations {
 public:
  explicit Solicitations(const Micros &now) : now_(now) {}

  // `body`: the body header, then the frame (wire.h). Beyond the limits it is not kept, and its sender asks again.
  void add(uint16_t network, uint32_t target, const uint8_t *body, size_t length);
  // `reply`: a frame that resolves `target`.
  void answered(uint16_t network, uint32_t target, const uint8_t *reply);
  // Those to repeat now: after 100, 300 and 700 ms, and all if the way may have changed. Valid until the next call of any method.
  std::vector<const Solicitation *> due(bool hasWayChanged);
  bool isEmpty() const { return waiting_.empty(); }

 private:
  void remove(uint16_t network, uint16_t etherType, uint64_t source, uint32_t target);

  const Micros &now_;
  // Oldest first.
  std::deque<Solicitation> waiting_;
};

}  // namespace weave
