// Keeps confined hosts from filling the kernel's tables that all networks of this host share: tracked connections,
// neighbours, and fragments that wait for reassembly (docs/design/datapath.md#shared-kernel-tables).
//
// Nothing is limited until a table is three quarters full. Then each confined host may add only a little per minute,
// and from seven eighths nothing. Frames for entries that it has added before still pass.
#pragma once
#include <sodium.h>

#include "../frames/frame_addresses.h"
#include "../tables/kernel_gauge.h"
#include "../tables/table_usage.h"
#include "ipv6_fragments.h"

namespace weave {

class SharedTables {
 public:
  explicit SharedTables(const Micros &now) : now_(now) {}

  // Opens the kernel's files below `proc`, which is where procfs is mounted. A table without its files has no limit.
  void open(const std::string &proc);
  // Whether a confined host's frame may be written to the TAP device; if so, it is counted in `usages`. `addresses`
  // are those of the frame, and `available` of its `bytes` bytes are readable.
  bool admits(TableUsages &usages, uint16_t network, const FrameAddresses &addresses, const uint8_t *frame, size_t available,
              size_t bytes);

 private:
  struct Table {
    KernelGauge gauge;
    std::optional<KernelGauge::Reading> reading;
    // When the gauge is read again, and the amount that may be added before then without another reading.
    Micros readAgainAt = 0;
    int64_t credit = 0;
  };
  class Key;

  bool admitsNeighbour(TableUsages &usages, uint16_t network, const FrameAddresses &addresses, const uint8_t *frame,
                       size_t available);
  bool admitsConnection(TableUsage &usage, const uint8_t *frame, size_t available);
  bool admitsKey(Table &table, TableUsage &usage, const Key &key, size_t keysRemembered);
  bool admitsAmount(Table &table, TableUsage &usage, int64_t amount);

  const Micros &now_;
  Table connections_, ipv4Neighbours_, ipv6Neighbours_, ipv4Fragments_;
  Ipv6Fragments ipv6Fragments_;
  // Keeps a sender from finding keys with the same hash.
  uint8_t hashKey_[crypto_shorthash_KEYBYTES] = {};
};

}  // namespace weave
