// Decides where a frame from the TAP goes. A frame for an address of the mesh's range goes only to a host that may use this
// address (ownership.h), also an ARP request or a neighbour solicitation. Other frames go by their destination MAC: to one peer,
// to the listeners of a group, or to all hosts.
#pragma once
#include <memory>

#include "frame_addresses.h"
#include "offload.h"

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

  // Forwards the frame of `length` bytes that was read into the sender's slots.
  void forwardSlots(uint16_t network, VnetHeader &vnet, size_t length);
  // `body`: the body header, then the frame (wire.h).
  void forward(uint16_t network, uint8_t *body, size_t length);
  // Sends unanswered solicitations again, to the hosts that may use their targets now.
  void repeatSolicitations(bool hasWayChanged);
  // Renews the rate limit for ICMP errors.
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
  unsigned tooBigAnswers_ = 0;  // In this second.
  // A frame that was copied out of the slots.
  std::unique_ptr<uint8_t[]> body_{new uint8_t[bodyBytesMax]};
};

}  // namespace weave
