// Decides where a frame from the TAP device goes. A frame for an address in the mesh's range goes only to a host that
// may use this address (ownership.h); that includes ARP requests and neighbour solicitations. Other frames are
// forwarded by their destination MAC: to one peer, to the listeners of a multicast group, or to all hosts.
#pragma once
#include <memory>

#include "../frames/frame_addresses.h"
#include "../frames/offload.h"

namespace weave {

class Counters;
class Flooder;
class MacLearning;
class Multicast;
class Peers;
class Sender;
class Solicitations;
class Taps;
struct Ownership;
struct Peer;

class Forwarder {
 public:
  Forwarder(Counters &counters, const Peers &peers, const Ownership &ownership, Taps &taps, Sender &sender, Flooder &flooder,
            MacLearning &macs, Multicast &multicast, Solicitations &solicitations)
      : counters_(counters), peers_(peers), ownership_(ownership), taps_(taps), sender_(sender), flooder_(flooder), macs_(macs),
        multicast_(multicast), solicitations_(solicitations) {}

  // Forwards a frame of `length` bytes that was read from the TAP device into the buffers of `Sender::slots`.
  void forwardSlots(uint16_t network, VnetHeader &vnet, size_t length);
  // Forwards a frame that is contiguous in memory. `body` is the body header, then the frame (wire.h).
  void forward(uint16_t network, uint8_t *body, size_t length);
  // Repeats unanswered ARP requests and neighbour solicitations, to the hosts that now own their target addresses. If a
  // path or a table has changed (`hasPathChanged`), all are repeated, and otherwise only those that are due.
  void repeatSolicitations(bool hasPathChanged);
  // Resets the per-second limit of ICMP errors.
  void beginSecond() { tooBigAnswers_ = 0; }

 private:
  Peer *receiverOf(uint16_t network, const uint8_t *frame, const FrameAddresses &addresses) const;
  void forwardGroupFrame(uint16_t network, const uint8_t *body, size_t length, const FrameAddresses &addresses);
  void sendToUsers(uint32_t address, uint16_t network, const uint8_t *body, size_t length);
  void send(Peer &peer, uint16_t network, const uint8_t *body, size_t length);
  bool sendZeroCopy(uint16_t network, VnetHeader &vnet, size_t length);
  bool refuseTooBig(Peer &peer, uint16_t network, const uint8_t *body, size_t length);

  Counters &counters_;
  const Peers &peers_;
  const Ownership &ownership_;
  Taps &taps_;
  Sender &sender_;
  Flooder &flooder_;
  MacLearning &macs_;
  Multicast &multicast_;
  Solicitations &solicitations_;
  // The number of ICMP "too big" errors that were due in the current second.
  unsigned tooBigAnswers_ = 0;
  // The buffer for a frame that cannot be sent without a copy, and is gathered from the sender's slots.
  std::unique_ptr<uint8_t[]> body_{new uint8_t[bodyBytesMax]};
};

}  // namespace weave
