// The options with which the datapath process starts.
#pragma once
#include <cstdint>
#include <string>

namespace weave {

struct DatapathOptions {
  std::string tap;
  // Path of the socket that takes the TAP devices of separate networks.
  std::string tapSocket;
  uint16_t port = 0;
  size_t underlayMtu = 1500;
  // Whether the kernel's own path may be used, which needs a packet socket.
  bool fastPath = false;
};

}  // namespace weave
