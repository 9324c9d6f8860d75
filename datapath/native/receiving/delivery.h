// Checks that the sender of a frame owns the addresses in it (ownership.h), learns its source MAC, and writes it to the TAP. UDP
// frames of one flow are joined (coalesce.h).
//
// A host uses new addresses at once, so its first frames may arrive before we learn that it owns them. Short frames
// that fail the ownership check are therefore held for a second, and checked again when the table changes.
#pragma once
#include <deque>
#include <memory>
#include <vector>

#include "../bytes.h"
#include "../frames/frame_addresses.h"
#include "coalesce.h"

namespace weave {

class Counters;
class MacLearning;
class Multicast;
class Peers;
class Run;
class SharedTables;
class Solicitations;
class Taps;
struct Ownership;
struct Peer;

class Delivery {
 public:
  Delivery(const Micros &now, Counters &counters, const Peers &peers, const Ownership &ownership, Taps &taps, MacLearning &macs,
           Multicast &multicast, Solicitations &solicitations, SharedTables &sharedTables)
      : now_(now), counters_(counters), peers_(peers), ownership_(ownership), taps_(taps), macs_(macs), multicast_(multicast),
        solicitations_(solicitations), sharedTables_(sharedTables) {}

  // Checks a complete frame and writes it to the TAP device. `body` is the body header, then the frame (wire.h).
  // `floodedBy` is the short id of the neighbour that sent us a flood, or 0 for unicast. `stays` is true if `body`
  // remains valid until `flush`, which allows coalescing.
  void deliver(Peer &source, uint32_t floodedBy, uint16_t network, uint8_t *body, size_t length, bool stays);
  // Writes a frame whose fragments arrived in order, without copying them. Returns false if the frame needs more
  // checks; the caller then reassembles it and calls `deliver`.
  bool deliverRun(Run &run);
  // Checks and writes the received part of a TCP or UDP super-frame that has lost fragments (loss_recovery.h).
  void deliverPart(Peer &source, uint16_t network, const Offload &offload, uint8_t *frame, size_t bytes);
  // Writes the UDP frames that wait to be coalesced to the TAP device.
  void flush() { coalescer_.flush(); }
  // Checks the held frames again, and delivers those that pass now. Call this when the ownership table has changed.
  void deliverHeld();
  void expireHeld();
  // Drops the held frames of a peer. Call this before the peer is removed.
  void forget(const Peer &peer);

 private:
  struct HeldFrame {
    uint32_t source;
    uint16_t network;
    uint32_t forged;
    Micros since;
    std::vector<uint8_t> body;
  };

  bool isOwnData(Peer &source, uint16_t network, const uint8_t *frame, size_t available) const;
  bool admitsMac(Peer &sender, uint16_t network, const uint8_t *frame) const;
  bool fitsTables(Peer &sender, uint16_t network, const Offload &offload, const uint8_t *frame, size_t available, size_t bytes);
  bool hasOthersBridge(const Peer &source, const uint8_t *frame) const;
  bool exceedsConfinement(const Peer &source, uint16_t network, const FrameAddresses &addresses) const;
  bool posesAsPublic(const Peer &sender, const FrameAddresses &addresses, const uint8_t *frame, size_t available) const;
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
  SharedTables &sharedTables_;
  // The frames that failed the ownership check and wait for a newer table, oldest first.
  std::deque<HeldFrame> held_;
  Coalescer coalescer_{taps_};
  // The buffer for segmenting UDP super-frames in software, if the kernel lacks UDP segmentation offload (USO).
  std::unique_ptr<uint8_t[]> scratch_{new uint8_t[bodyBytesMax]};
};

}  // namespace weave
