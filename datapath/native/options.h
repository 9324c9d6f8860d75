// The options with which the datapath process starts.
#pragma once
#include <cstdint>
#include <string>

namespace weave {

struct DatapathOptions {
  // Path of the router's socket. The socket that takes the TAP devices of separate networks has ".taps" appended, and
  // that of socket_holder.h ".held".
  std::string socket;
  std::string tap = "weave-tap";
  uint16_t port = 6783;
  size_t underlayMtu = 1500;
  // Whether the kernel's own path may be used, which needs a packet socket.
  bool fastPath = false;
};

}  // namespace weave
