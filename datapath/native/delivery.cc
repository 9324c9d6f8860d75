#include "delivery.h"

#include "counters.h"
#include "mac_learning.h"
#include "multicast.h"
#include "peers.h"
#include "run.h"
#include "tap_writer.h"
#include "taps.h"

namespace weave {
namespace {

constexpr uint16_t rarpEtherType = 0x8035;

bool isTcp(const Offload &offload) { return offload.kind == offloadTcp4 || offload.kind == offloadTcp6; }

}  // namespace

void Delivery::deliver(Peer &source, uint32_t floodedBy, uint16_t network, uint8_t *body, size_t length, bool stays) {
  Offload offload;
  if (length < bodyHeaderBytes + ethernetBytes || length > bodyBytesMax) {
    return counters_.drop(Counter::dropMalformed, source.drops);
  }
  if (!isKnownBody(body)) return counters_.drop(Counter::dropVersion, source.drops);
  if (!loadOffload(body, &offload)) return counters_.drop(Counter::dropMalformed, source.drops);
  uint8_t *frame = body + bodyHeaderBytes;
  const size_t bytes = length - bodyHeaderBytes;
  if (AddressTable::mayClaim(frame, bytes) && !addresses_.admits(frame, bytes, senderOf(source, floodedBy))) {
    return counters_.drop(Counter::dropClaimed, source.drops);
  }
  if (isGroupMac(loadMac(frame)) && !multicast_.admits(network, frame, bytes)) return;
  // A UDP frame that may be joined with others gets its offload header later.
  const bool mayJoin = stays && taps_.hasUso() && offload.needsChecksum && offload.kind == offloadNone;
  if (mayJoin && coalescer_.add(network, frame, bytes)) return noteDelivered(source, network, frame, bytes);
  // Order holds within a flow, and TCP frames are never joined.
  if (!mayJoin && !isTcp(offload)) coalescer_.flush();
  deliverFrame(source, network, offload, frame, bytes);
}

bool Delivery::deliverRun(Run &run) {
  Peer &source = *run.source();
  const size_t bytes = run.length() - bodyHeaderBytes;
  Offload offload;
  VnetHeader vnet;
  uint8_t *frame = run.body() + bodyHeaderBytes;
  const bool isPlain = run.inRow() >= bodyHeaderBytes + ethernetBytes && run.length() <= bodyBytesMax &&
                       isKnownBody(run.body()) && loadOffload(run.body(), &offload) &&
                       (offload.kind != offloadUdp || taps_.hasUso()) &&
                       !isGroupMac(loadMac(frame)) && !AddressTable::mayClaim(frame, run.inRow() - bodyHeaderBytes) &&
                       deriveVnet(offload, frame, run.inRow() - bodyHeaderBytes, bytes, &vnet);
  if (!isPlain) return false;
  if (!isTcp(offload)) coalescer_.flush();
  noteDelivered(source, run.network(), frame, bytes);
  tapWriter_.write(run.network(), vnet, run.frameParts(), run.partsTotal(), 1, bytes);
  return true;
}

void Delivery::deliverFrame(Peer &source, uint16_t network, const Offload &offload, uint8_t *frame, size_t bytes) {
  VnetHeader vnet;
  if (!deriveVnet(offload, frame, bytes, bytes, &vnet)) return counters_.drop(Counter::dropOffload, source.drops);
  noteDelivered(source, network, frame, bytes);
  if (vnet.gsoType != 0 && offload.kind == offloadUdp && !taps_.hasUso()) {
    segmentUdp(frame, bytes, vnet, scratch_.get(), [&](uint8_t *segment, size_t segmentBytes) {
      tapWriter_.write(network, VnetHeader{}, segment, segmentBytes);
    });
    return;
  }
  tapWriter_.write(network, vnet, frame, bytes);
}

void Delivery::setAddresses(bool isWhole, const uint8_t *ipv6Prefix, const std::vector<AddressBlock> &blocks) {
  if (isWhole) addresses_.clear();
  addresses_.setPrefix(ipv6Prefix);
  for (const AddressBlock &block : blocks) addresses_.set(block);
}

// The host that is responsible for the frame. The source of a flood is not authenticated, but a linked neighbour sends its
// floods to us itself.
uint32_t Delivery::senderOf(const Peer &source, uint32_t floodedBy) const {
  return floodedBy != 0 && peers_.isLinked(source) ? floodedBy : source.shortId;
}

void Delivery::noteDelivered(Peer &source, uint16_t network, const uint8_t *frame, size_t bytes) {
  macs_.learn(macIn(network, loadMac(frame + 6)), source.shortId, load16(frame + 12) == rarpEtherType);
  source.traffic.framesIn++;
  source.traffic.bytesIn += bytes;
}

}  // namespace weave
