// The ARP requests and neighbour solicitations that have no reply yet (docs/design/datapath.md#repeated-arp-requests).
// Linux repeats them only after a second, but a stale table, on this host or on another along the path, is usually
// corrected much sooner. So `Forwarder` repeats them within that second.
#pragma once
#include <deque>
#include <vector>

#include "../bytes.h"

namespace weave {

struct Solicitation {
  uint16_t network;
  uint16_t etherType;
  // The source MAC of the solicitation.
  uint64_t source;
  // The IPv4 address in the mesh's range that is being resolved.
  uint32_t target;
  Micros since;
  Micros repeatAt;
  std::vector<uint8_t> body;
};

class Solicitations {
 public:
  explicit Solicitations(const Micros &now) : now_(now) {}

  // Remembers a solicitation for `target`. `body` is the body header, then the frame (wire.h). If a limit is exceeded
  // the solicitation is not kept, and its sender repeats it as usual.
  void add(uint16_t network, uint32_t target, const uint8_t *body, size_t length);
  // Forgets the solicitation for `target` that the frame `reply` answers.
  void answered(uint16_t network, uint32_t target, const uint8_t *reply);
  // Returns the solicitations to repeat now: each after 100, 300 and 700 ms, or all of them if a path or table has
  // changed (`hasPathChanged`). The pointers are valid until the next call of any method.
  std::vector<const Solicitation *> due(bool hasPathChanged);
  bool isEmpty() const { return waiting_.empty(); }

 private:
  void remove(uint16_t network, uint16_t etherType, uint64_t source, uint32_t target);

  const Micros &now_;
  // The unanswered solicitations, oldest first.
  std::deque<Solicitation> waiting_;
};

}  // namespace weave
