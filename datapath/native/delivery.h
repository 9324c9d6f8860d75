// Checks frames from other hosts, learns their source MACs, and writes them to the TAP. UDP frames of one flow are joined
// (coalesce.h).
#pragma once
#include <memory>
#include <vector>

#include "address_table.h"
#include "coalesce.h"

namespace weave {

class Counters;
class MacLearning;
class Multicast;
class Peers;
class Run;
class TapWriter;
class Taps;
struct Peer;

class Delivery {
 public:
  Delivery(Counters &counters, const Peers &peers, const Taps &taps, TapWriter &tapWriter, MacLearning &macs,
           Multicast &multicast)
      : counters_(counters), peers_(peers), taps_(taps), tapWriter_(tapWriter), macs_(macs), multicast_(multicast) {}

  // `floodedBy`: the neighbour that a flood came from; 0 for unicast. `stays`: the memory is valid until `flush`.
  void deliver(Peer &source, uint32_t floodedBy, uint16_t network, uint8_t *body, size_t length, bool stays);
  // Writes a frame whose fragments came in a row, without copying them. False when it needs a closer look: the caller puts
  // it together and calls `deliver`.
  bool deliverRun(Run &run);
  // Checks only the offload. For parts of TCP and UDP super-frames.
  void deliverFrame(Peer &source, uint16_t network, const Offload &offload, uint8_t *frame, size_t bytes);
  // Writes the frames that wait to be joined.
  void flush() { coalescer_.flush(); }
  // The addresses that other hosts cannot claim (address_table.h). `isWhole`: they replace all earlier ones.
  void setAddresses(bool isWhole, const uint8_t *ipv6Prefix, const std::vector<AddressBlock> &blocks);

 private:
  uint32_t senderOf(const Peer &source, uint32_t floodedBy) const;
  void noteDelivered(Peer &source, uint16_t network, const uint8_t *frame, size_t bytes);

  Counters &counters_;
  const Peers &peers_;
  const Taps &taps_;
  TapWriter &tapWriter_;
  MacLearning &macs_;
  Multicast &multicast_;
  AddressTable addresses_;
  Coalescer coalescer_{tapWriter_};
  // For UDP frames that are cut without USO.
  std::unique_ptr<uint8_t[]> scratch_{new uint8_t[bodyBytesMax]};
};

}  // namespace weave
