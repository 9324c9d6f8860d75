// Decides where a frame from the TAP goes, by its destination MAC: to one peer, to the listeners of a group, or to all hosts.
#pragma once
#include <memory>

#include "offload.h"

namespace weave {

class Counters;
class Flooder;
class MacLearning;
class Multicast;
class Peers;
class Sender;
class TapWriter;
struct Peer;

class Forwarder {
 public:
  Forwarder(Counters &counters, const Peers &peers, TapWriter &tapWriter, Sender &sender, Flooder &flooder,
            MacLearning &macs, Multicast &multicast)
      : counters_(counters), peers_(peers), tapWriter_(tapWriter), sender_(sender), flooder_(flooder), macs_(macs),
        multicast_(multicast) {}

  // Forwards the frame of `length` bytes that was read into the sender's slots.
  void forwardSlots(uint16_t network, VnetHeader &vnet, size_t length);
  // `body`: the body header, then the frame (wire.h).
  void forward(uint16_t network, uint8_t *body, size_t length);
  // Renews the rate limit for ICMP errors.
  void beginSecond() { tooBigAnswers_ = 0; }

 private:
  bool sendZeroCopy(uint16_t network, VnetHeader &vnet, size_t length);
  bool refuseTooBig(Peer &peer, uint16_t network, const uint8_t *body, size_t length);

  Counters &counters_;
  const Peers &peers_;
  TapWriter &tapWriter_;
  Sender &sender_;
  Flooder &flooder_;
  MacLearning &macs_;
  Multicast &multicast_;
  unsigned tooBigAnswers_ = 0;  // In this second.
  // A frame that was copied out of the slots.
  std::unique_ptr<uint8_t[]> body_{new uint8_t[bodyBytesMax]};
};

}  // namespace weave
