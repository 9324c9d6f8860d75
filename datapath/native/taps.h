// The TAP devices, one for each network that this host has. The process opens the default network's before it gives up its
// rights, and gets the others from the router (tap_handover.h).
#pragma once
#include <sys/uio.h>

#include <map>
#include <string>
#include <vector>

#include "counters.h"
#include "offload.h"
#include "poller.h"
#include "tap_queues.h"

namespace weave {

class Taps {
  friend class FuzzGround;  // fuzz/fuzz.cc

 public:
  Taps(Counters &counters, Poller &poller) : counters_(counters), poller_(poller) {}

  // Opens the default network's device. Returns an error message, or "".
  std::string open(const std::string &name);
  // Replaces the network's descriptors; `queues` must not be empty. Returns an error message, or "".
  std::string add(uint16_t network, const std::vector<int> &queues);
  void remove(uint16_t network);
  // Only after the packet thread has ended.
  void closeAll();
  bool has(uint16_t network) const { return network < writers_.size() && writers_[network] >= 0; }
  // Ascending, without the default network.
  std::vector<uint16_t> separateNetworks() const;

  // The queues in which the poller found frames. `read` reads no others.
  TapQueues &queues() { return queues_; }
  bool hasFrames() const { return !queues_.isEmpty(); }
  // Whether the kernel takes and gives UDP super-frames (6.2 and later).
  bool hasUso() const { return uso_; }
  // Bytes of the frame, which is spread over `parts` but the first (free, for the offload header); 0 when nothing waits,
  // -1 when the device of `network` is gone.
  ssize_t read(uint16_t *network, VnetHeader *vnet, iovec *parts, unsigned count);
  bool write(uint16_t network, const VnetHeader &vnet, const uint8_t *frame, size_t length);
  // A frame of `bytes` in several parts, which came as `frames` frames. The first of `parts` is free, for the offload header.
  bool write(uint16_t network, const VnetHeader &vnet, iovec *parts, unsigned count, unsigned frames, size_t bytes);

 private:
  Counters &counters_;
  Poller &poller_;
  std::map<uint16_t, std::vector<int>> devices_;
  // The first queue of each device, or -1, indexed by network: every datagram needs it.
  std::vector<int> writers_;
  TapQueues queues_;
  bool uso_ = false;
};

}  // namespace weave
