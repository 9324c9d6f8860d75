// The TAP devices, one for each network that this host has. The process opens the default network's device before it
// drops its privileges, and gets the other devices from the router (tap_handover.h).
#pragma once
#include <sys/uio.h>

#include <map>
#include <string>
#include <vector>

#include "../counters.h"
#include "../frames/offload.h"
#include "poller.h"
#include "tap_queues.h"

namespace weave {

class Taps {
  friend class FuzzGround;  // fuzz/fuzz.cc

 public:
  Taps(Counters &counters, Poller &poller) : counters_(counters), poller_(poller) {}

  // Opens the default network's device. Returns an error message, or "".
  std::string open(const std::string &name);
  // Sets the descriptors of a network's TAP queues, and closes any earlier ones. `queues` must not be empty. Returns an
  // error message, or "" on success.
  std::string add(uint16_t network, const std::vector<int> &queues);
  void remove(uint16_t network);
  // Closes the queues of all devices. Call this only after the packet thread has ended.
  void closeAll();
  bool has(uint16_t network) const { return network < writers_.size() && writers_[network] >= 0; }
  // Returns the numbers of the networks that have a TAP device, in ascending order and without the default network.
  std::vector<uint16_t> separateNetworks() const;

  // Returns the list of the queues in which the poller has found frames. `read` reads only these queues.
  TapQueues &queues() { return queues_; }
  bool hasFrames() const { return !queues_.isEmpty(); }
  // Whether the kernel supports UDP segmentation offload (USO) on TAP devices, as Linux 6.2 and later do.
  bool hasUso() const { return uso_; }
  // Reads the next frame into `parts`, from index 1; the method uses `parts[0]` for the virtio header `vnet`. Sets
  // `network`, and returns the frame's length, 0 if no frame waits, or -1 if the device of `network` is gone.
  ssize_t read(uint16_t *network, VnetHeader *vnet, iovec *parts, unsigned count);
  bool write(uint16_t network, const VnetHeader &vnet, const uint8_t *frame, size_t length);
  // Writes a frame of `bytes` bytes that is scattered over `parts`, from index 1; the method uses `parts[0]` for the
  // virtio header. `frames` is the number of frames that were coalesced into it, for the counters.
  bool write(uint16_t network, const VnetHeader &vnet, iovec *parts, unsigned count, unsigned frames, size_t bytes);

 private:
  Counters &counters_;
  Poller &poller_;
  std::map<uint16_t, std::vector<int>> devices_;
  // For each network number, the descriptor to which frames are written (the device's first queue), or -1. It is a
  // vector because every received datagram needs this lookup.
  std::vector<int> writers_;
  TapQueues queues_;
  bool uso_ = false;
};

}  // namespace weave
