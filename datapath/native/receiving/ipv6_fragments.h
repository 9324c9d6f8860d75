// Limits the memory that confined hosts' incomplete IPv6 datagrams occupy in the kernel's connection tracking. The
// kernel does not report that amount, so this class estimates it from above: a fragment counts until the kernel's
// timeout, unless its whole datagram arrives in order and in a form that the kernel is sure to reassemble.
#pragma once
#include <array>
#include <map>

#include "../bytes.h"

namespace weave {

// An upper bound of the kernel memory, in bytes, that holds a frame of `bytes` bytes.
constexpr int64_t memoryOfFrame(size_t bytes) { return 2 * static_cast<int64_t>(bytes) + 1536; }

// Half of the default of net.netfilter.nf_conntrack_frag6_high_thresh.
constexpr int64_t ipv6FragmentMemoryMax = 2 << 20;

class Ipv6Fragments {
 public:
  // Whether the frame, an IPv6 fragment, may pass; if so, it is counted. `available` of its `bytes` bytes are readable.
  bool admits(uint16_t network, const uint8_t *frame, size_t available, size_t bytes, Micros now);

 private:
  // The source, the destination and the identification.
  using Key = std::array<uint8_t, 36>;
  // The network and the header fields that must be equal in all fragments, so that no rule drops only some of them.
  using Headers = std::array<uint8_t, 23>;
  struct Datagram {
    Headers headers;
    Micros firstAt;
    Micros lastAt = 0;
    int64_t memory = 0;
    size_t nextOffset = 0;
    bool isRegular = true;
  };

  void expire(Micros now);

  std::map<Key, Datagram> incomplete_;
  int64_t memory_ = 0;
  Micros nextExpiry_ = 0;
};

}  // namespace weave
