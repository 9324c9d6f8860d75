// The entries that one confined host has recently added to the kernel's shared tables (receiving/shared_tables.h).
#pragma once
#include <vector>

#include "../bytes.h"

namespace weave {

struct TableUsage {
  // Hashes of the keys that the host has been allowed to add, in a direct-mapped cache.
  std::vector<uint64_t> known;
  // The amount that it has added to a nearly full table in the minute after `since`, in the table's unit.
  int64_t added = 0;
  Micros since = 0;
};

struct TableUsages {
  TableUsage connections, ipv4Neighbours, ipv6Neighbours, ipv4Fragments;
};

}  // namespace weave
