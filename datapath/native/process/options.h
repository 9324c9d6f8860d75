// The options with which the datapath process starts.
#pragma once
#include <cstdint>
#include <string>

namespace weave {

struct DatapathOptions {
  // The path of the unix socket to which the router connects. Two more sockets have this path with a suffix: ".taps"
  // receives the TAP devices of separate networks, and ".held" belongs to socket_holder.h.
  std::string socket;
  std::string tap = "weave-tap";
  uint16_t port = 6783;
  size_t underlayMtu = 1500;
  // Whether fast paths (forwarding by the kernel's VXLAN) may be used. Probing them needs a packet socket.
  bool fastPath = false;
};

}  // namespace weave
