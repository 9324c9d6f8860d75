// Hands the TAP device of a separate network to the datapath process, which cannot open devices in its sandbox
// (docs/design/datapath.md#descriptors-and-privileges). The router opens the queues and sends their descriptors
// (SCM_RIGHTS) to a unix datagram socket that only root may write to. The datagram contains the network's number in two
// bytes, big-endian. networks.h receives it.
#pragma once
#include <cstdint>
#include <string>

namespace weave {

// Runs in the router: opens the device `tap`, and sends its queues to the datapath process's socket at `socketPath`.
// Returns an error message, or "" on success.
std::string handOverTap(const std::string &socketPath, const std::string &tap, uint16_t network);

}  // namespace weave
