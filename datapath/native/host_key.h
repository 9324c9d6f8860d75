// A host's public key. Short ids can be claimed by any host, so anything that must not be forged names hosts by their keys.
#pragma once
#include <array>
#include <cstdint>

#include "bytes.h"

namespace weave {

using HostKey = std::array<uint8_t, 32>;

struct HostKeyHash {
  size_t operator()(const HostKey &key) const { return load64(key.data()); }
};

}  // namespace weave
