// Checks that the sender of a frame owns the addresses in it (ownership.h), learns its source MAC, and writes it to the TAP. UDP
// frames of one flow are joined (coalesce.h).
//
// A host uses new addresses at once, so its first frames may arrive before the ring's record does. Short frames that are refused
// wait a second for that record.
#pragma once
#include <deque>
#include <memory>
#include <vector>

#include "bytes.h"
#include "coalesce.h"
#include "frame_addresses.h"

namespace weave {

class Counters;
class MacLearning;
class Multicast;
class Peers;
class Run;
class Solicitations;
class Taps;
struct Ownership;
struct Peer;

class Delivery {
 public:
  Delivery(const Micros &now, Counters &counters, const Peers &peers, const Ownership &ownership, Taps &taps, MacLearning &macs,
           Multicast &multicast, Solicitations &solicitations)
      : now_(now), counters_(counters), peers_(peers), ownership_(ownership), taps_(taps), macs_(macs), multicast_(multicast),
        solicitations_(solicitations) {}

  // `floodedBy`: the neighbour that a flood came from; 0 for unicast. `stays`: the memory is valid until `flush`.
  void deliver(Peer &source, uint32_t floodedBy, uint16_t network, uint8_t *body, size_t length, bool stays);
  // Writes a frame whose fragments arrived in order, without copying them. False if it needs more checks: then the caller joins
  // it and calls `deliver`.
  bool deliverRun(Run &run);
  // For the part of a TCP or UDP super-frame that arrived.
  void deliverPart(Peer &source, uint16_t network, const Offload &offload, uint8_t *frame, size_t bytes);
  // Writes the frames that wait to be joined.
  void flush() { coalescer_.flush(); }
  // Call it when addresses have other owners.
  void deliverHeld();
  void expireHeld();
  // Call it before the peer is removed.
  void forget(const Peer &peer);

 private:
  struct HeldFrame {
    uint32_t source;
    uint16_t network;
    uint32_t forged;
    Micros since;
    std::vector<uint8_t> body;
  };

  bool isOwnData(const Peer &source, uint16_t network, const uint8_t *frame, size_t available) const;
  bool hasOthersBridge(const Peer &source, const uint8_t *frame) const;
  bool exceedsConfinement(const Peer &source, uint16_t network, const FrameAddresses &addresses) const;
  bool floodsRoute(uint16_t network, const uint8_t *frame, const FrameAddresses &addresses) const;
  bool admitsForwarded(const Peer &source, uint32_t floodedBy, const FrameAddresses &addresses) const;
  void hold(Peer &source, HeldFrame frame);
  void refuse(Peer &source, uint32_t forged);
  void write(Peer &source, uint16_t network, const Offload &offload, uint8_t *frame, size_t bytes);
  void noteDelivered(Peer &source, uint16_t network, const uint8_t *frame, size_t bytes);

  const Micros &now_;
  Counters &counters_;
  const Peers &peers_;
  const Ownership &ownership_;
  Taps &taps_;
  MacLearning &macs_;
  Multicast &multicast_;
  Solicitations &solicitations_;
  // Oldest first.
  std::deque<HeldFrame> held_;
  Coalescer coalescer_{taps_};
  // For UDP frames that are cut without USO.
  std::unique_ptr<uint8_t[]> scratch_{new uint8_t[bodyBytesMax]};
};

}  // namespace weave
