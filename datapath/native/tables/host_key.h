// A host's public key. Any host can claim any short id (the 32-bit number of a host in datagrams and tables), so all
// checks against forgery identify hosts by their keys.
#pragma once
#include <array>
#include <cstdint>

#include "../bytes.h"

namespace weave {

using HostKey = std::array<uint8_t, 32>;

struct HostKeyHash {
  size_t operator()(const HostKey &key) const { return load64(key.data()); }
};

}  // namespace weave
