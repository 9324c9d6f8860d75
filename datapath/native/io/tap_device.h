// Opens the queues of a TAP device, which needs CAP_NET_ADMIN. The device is persistent, so the bridge port outlives the
// process. Its frames have the kernel's offload header in front, and up to 64 KB each.
//
// While the device is up, the kernel notifies all programs that watch interfaces of each queue that opens or closes. A
// burst of notifications overflows their netlink sockets, and wireguard-go then exits. So there is a pause of a
// millisecond for each queue. Setting the device down instead would delete the routes of a routed mesh.
#pragma once
#include <string>
#include <vector>

namespace weave {

// The number of queues of the default network's TAP device. A frame's queue is its container's interface index modulo
// this number. The indexes rise in steps of 1, or of 4 when Docker adds interfaces of its own. Because the number is
// prime, 127 containers in a row get different queues with either step. That is more than a Kubernetes node has pods
// (110).
constexpr unsigned defaultNetworkQueues = 127;
// Separate networks have fewer queues, because each queue is a descriptor. The queues of 64 networks fit in the
// kernel's default limit of 4,096 open files.
constexpr unsigned separateNetworkQueues = 31;

struct OpenTap {
  // The non-blocking descriptors of the queues. The caller must close them, even if `openTap` failed.
  std::vector<int> queues;
  // Whether the kernel supports UDP segmentation offload (USO) on TAP devices, as Linux 6.2 and later do.
  bool hasUso = false;
};

// Opens `queues` queues of the TAP device `name`, and enables its offloads. Returns an error message, or "" on success.
std::string openTap(const std::string &name, unsigned queues, OpenTap *tap);

void closeQueues(const std::vector<int> &queues);

}  // namespace weave
