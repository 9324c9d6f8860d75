// How the TAP device of a separate network gets to the datapath process, which can open nothing (decision 0002). The router
// opens the queues and sends their descriptors (SCM_RIGHTS) to a unix datagram socket that only root may write to. The
// datagram is the network's number, two bytes, big-endian. networks.h receives it.
#pragma once
#include <cstdint>
#include <string>

namespace weave {

// Runs in the router. Returns an error message, or "".
std::string handOverTap(const std::string &socketPath, const std::string &tap, uint16_t network);

}  // namespace weave
