// Limits the source MACs in the frames of a confined host. The kernel's bridge learns every MAC that reaches it, even
// those that our own table refuses (mac_table.h), so without this limit a peer could use up the kernel's memory.
#pragma once
#include <unordered_map>

#include "mac_table.h"

namespace weave {

// Half of a peer's share of the MAC table, so that floods forged in that peer's name cannot fill its share.
constexpr size_t macsOfConfinedMax = macsPerOwnerMax / 2;

class MacQuota {
 public:
  // Whether the host may send from `mac`, which includes its network (`macIn`). A MAC counts for as long as the bridge
  // remembers it.
  bool admits(uint64_t mac, Micros now) {
    if (now >= nextSweep_) sweep(now);
    if (lastUse_.size() >= macsOfConfinedMax && !lastUse_.contains(mac)) return false;
    lastUse_[mac] = now;
    return true;
  }

 private:
  void sweep(Micros now) {
    nextSweep_ = now + 10_s;
    for (auto at = lastUse_.begin(); at != lastUse_.end();) {
      at = now - at->second > macLifetime ? lastUse_.erase(at) : std::next(at);
    }
  }

  std::unordered_map<uint64_t, Micros> lastUse_;
  Micros nextSweep_ = 0;
};

}  // namespace weave
