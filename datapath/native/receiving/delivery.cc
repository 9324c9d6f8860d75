#include "delivery.h"

#include <utility>

#include "../counters.h"
#include "../io/taps.h"
#include "../multicast/multicast.h"
#include "../sending/solicitations.h"
#include "../tables/mac_learning.h"
#include "../tables/ownership.h"
#include "../tables/peers.h"
#include "run.h"
#include "shared_tables.h"

namespace weave {
namespace {

constexpr uint16_t rarpEtherType = 0x8035;
// The longest frame that is kept for a second check if its sender does not seem to own its addresses (delivery.h). That
// is enough for ARP and neighbour discovery, and for the first packet of most protocols.
constexpr size_t heldBytesMax = 256;
constexpr size_t heldFramesMax = 256, heldFramesPerPeerMax = 32;
constexpr Micros heldFor = 1_s;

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
  const FrameAddresses addresses = readAddresses(ownership_.range, frame, bytes);
  if (addresses.kind == FrameKind::unreadable) return counters_.drop(Counter::dropMalformed, source.drops);
  if (exceedsConfinement(source, network, addresses) || posesAsPublic(source, addresses, frame, bytes)) {
    return counters_.drop(Counter::dropConfined, source.drops);
  }
  const uint32_t forged = ownership_.forgedIn(addresses, source.key);
  if (floodedBy != 0 && floodedBy != source.shortId) {
    // Another host forwarded this flood and could have forged its source, so drops are not counted against `source`.
    if (floodsRoute(network, frame, addresses) || posesAsPublic(*peers_.find(floodedBy), addresses, frame, bytes)) {
      return counters_.add(Counter::dropConfined);
    }
    if (forged != 0 || hasOthersBridge(source, frame) || !admitsForwarded(source, floodedBy, addresses)) {
      return counters_.add(Counter::dropForged);
    }
  } else if (hasOthersBridge(source, frame)) {
    return counters_.drop(Counter::dropForged, source.drops);
  } else if (forged != 0) {
    if (length > heldBytesMax) return refuse(source, forged);
    return hold(source, {source.shortId, network, forged, now_, {body, body + length}});
  }
  // A confined neighbour pays for the floods that it forwards, because it may have forged their source.
  Peer *neighbour = peers_.find(floodedBy);
  Peer &payer = neighbour != nullptr && neighbour->networks.has_value() ? *neighbour : source;
  if (!admitsMac(payer, network, frame)) return counters_.drop(Counter::dropConfined, payer.drops);
  if (addresses.kind == FrameKind::resolution) {
    solicitations_.answered(network, addresses.advertised != 0 ? addresses.advertised : addresses.source, frame);
  }
  if (isGroupMac(loadMac(frame)) && !multicast_.admits(network, frame, bytes)) return;
  if (!fitsTables(payer, network, offload, frame, bytes, bytes)) return counters_.drop(Counter::dropTableFull, payer.drops);
  // A UDP frame may be coalesced with others of its flow. `Coalescer` then derives the offload header when it writes.
  const bool mayJoin = stays && taps_.hasUso() && offload.needsChecksum && offload.kind == offloadNone;
  if (mayJoin && coalescer_.add(network, frame, bytes)) return noteDelivered(source, network, frame, bytes);
  // Pending coalesced frames are written first, to keep the order within a flow. A TCP frame need not wait for them,
  // because TCP is never coalesced.
  if (!mayJoin && !isTcp(offload)) coalescer_.flush();
  write(source, network, offload, frame, bytes);
}

bool Delivery::deliverRun(Run &run) {
  Peer &source = *run.source();
  const size_t bytes = run.length() - bodyHeaderBytes;
  Offload offload;
  VnetHeader vnet;
  uint8_t *frame = run.body() + bodyHeaderBytes;
  const bool isPlain = run.inRow() >= bodyHeaderBytes + ethernetBytes && run.length() <= bodyBytesMax &&
                       isKnownBody(run.body()) && loadOffload(run.body(), &offload) &&
                       (offload.kind != offloadUdp || taps_.hasUso()) && !isGroupMac(loadMac(frame)) &&
                       isOwnData(source, run.network(), frame, run.inRow() - bodyHeaderBytes) &&
                       deriveVnet(offload, frame, run.inRow() - bodyHeaderBytes, bytes, &vnet) &&
                       fitsTables(source, run.network(), offload, frame, run.inRow() - bodyHeaderBytes, bytes);
  if (!isPlain) return false;
  if (!isTcp(offload)) coalescer_.flush();
  noteDelivered(source, run.network(), frame, bytes);
  taps_.write(run.network(), vnet, run.frameParts(), run.partsTotal(), 1, bytes);
  return true;
}

void Delivery::deliverPart(Peer &source, uint16_t network, const Offload &offload, uint8_t *frame, size_t bytes) {
  if (!isOwnData(source, network, frame, bytes)) return counters_.drop(Counter::dropForged, source.drops);
  if (!fitsTables(source, network, offload, frame, bytes, bytes)) return counters_.drop(Counter::dropTableFull, source.drops);
  write(source, network, offload, frame, bytes);
}

void Delivery::write(Peer &source, uint16_t network, const Offload &offload, uint8_t *frame, size_t bytes) {
  VnetHeader vnet;
  if (!deriveVnet(offload, frame, bytes, bytes, &vnet)) return counters_.drop(Counter::dropOffload, source.drops);
  noteDelivered(source, network, frame, bytes);
  if (vnet.gsoType != 0 && offload.kind == offloadUdp && !taps_.hasUso()) {
    segmentUdp(frame, bytes, vnet, scratch_.get(),
               [&](uint8_t *segment, size_t segmentBytes) { taps_.write(network, VnetHeader{}, segment, segmentBytes); });
    return;
  }
  taps_.write(network, vnet, frame, bytes);
}

void Delivery::deliverHeld() {
  for (HeldFrame &held : std::exchange(held_, {})) {
    Peer *source = peers_.find(held.source);
    if (source == nullptr || !taps_.has(held.network)) {
      counters_.add(source == nullptr ? Counter::dropUnknownPeer : Counter::dropOtherNetwork);
      continue;
    }
    uint8_t *frame = held.body.data() + bodyHeaderBytes;
    const FrameAddresses addresses = readAddresses(ownership_.range, frame, held.body.size() - bodyHeaderBytes);
    if (ownership_.forgedIn(addresses, source->key) != 0) {
      held_.push_back(std::move(held));
    } else {
      deliver(*source, 0, held.network, held.body.data(), held.body.size(), false);
    }
  }
}

void Delivery::expireHeld() {
  for (; !held_.empty() && now_ - held_.front().since >= heldFor; held_.pop_front()) {
    if (Peer *source = peers_.find(held_.front().source)) refuse(*source, held_.front().forged);
  }
}

void Delivery::forget(const Peer &peer) {
  const auto isOfPeer = [&](const HeldFrame &held) { return held.source == peer.shortId; };
  counters_.add(Counter::dropUnknownPeer, std::ranges::count_if(held_, isOfPeer));
  std::erase_if(held_, isOfPeer);
}

bool Delivery::isOwnData(Peer &source, uint16_t network, const uint8_t *frame, size_t available) const {
  const FrameAddresses addresses = readAddresses(ownership_.range, frame, available);
  return addresses.kind == FrameKind::data && ownership_.forgedIn(addresses, source.key) == 0 &&
         !hasOthersBridge(source, frame) && !exceedsConfinement(source, network, addresses) &&
         !posesAsPublic(source, addresses, frame, available) && admitsMac(source, network, frame);
}

// Counts the frame's source MAC against the quota of a confined sender. Returns false if the quota is used up.
bool Delivery::admitsMac(Peer &sender, uint16_t network, const uint8_t *frame) const {
  return !sender.networks.has_value() || sender.macQuota.admits(macIn(network, loadMac(frame + 6)), now_);
}

// Whether the kernel's shared tables have room for what a confined sender's frame may add. This must be the last check,
// because `Ipv6Fragments` assumes that the kernel gets each fragment that it has counted. For the same reason a
// fragment may not ask for an offload, which would fail later.
bool Delivery::fitsTables(Peer &sender, uint16_t network, const Offload &offload, const uint8_t *frame, size_t available,
                          size_t bytes) {
  if (!sender.networks.has_value()) return true;
  const FrameAddresses addresses = readAddresses(ownership_.range, frame, available);
  if (addresses.isFragment && offload.needsChecksum) return false;
  return sharedTables_.admits(sender.tableUsages, network, addresses, frame, available, bytes);
}

// Whether a confined host, which an admin has limited to some networks, sent a frame that it must not: in a network
// that it may not join, or over a subnet route that it may not use. receiver.cc has checked the network already, but
// the host may have lost access while the frame was held.
bool Delivery::exceedsConfinement(const Peer &source, uint16_t network, const FrameAddresses &addresses) const {
  if (!source.mayJoin(network)) return true;
  // Only the default network has routes. But a container's policies trust an address behind a route on all of its
  // networks, so the host must not pose as such an address in any frame for a container.
  const bool areRoutesChecked = network == defaultNetwork || addresses.destination != 0;
  return source.networks.has_value() && areRoutesChecked && ownership_.usesClosedRoute(addresses, source.key, network);
}

bool Delivery::posesAsPublic(const Peer &sender, const FrameAddresses &addresses, const uint8_t *frame, size_t available) const {
  return sender.networks.has_value() && ownership_.posesAsPublic(addresses, frame, available, sender.key);
}

// Whether a flooded frame is addressed to a machine behind a subnet route. Such floods are dropped, because a host that
// may not use the route could send them in another host's name. The broadcast address of the routed network is exempt,
// so that broadcasts still work on a LAN that is both routed and bridged to the mesh (by a LAN port).
bool Delivery::floodsRoute(uint16_t network, const uint8_t *frame, const FrameAddresses &addresses) const {
  const OwnedBlock *route = network == defaultNetwork ? ownership_.routeTo(addresses.outsideDestination) : nullptr;
  return route != nullptr && !(isGroupMac(loadMac(frame)) && addresses.outsideDestination == route->last);
}

// Whether the frame's source MAC is that of the bridge of a peer other than `source`.
bool Delivery::hasOthersBridge(const Peer &source, const uint8_t *frame) const {
  const uint32_t owner = macs_.bridgeOwnerOf(loadMac(frame + 6));
  return owner != 0 && owner != source.shortId;
}

// Whether to accept a flood of `source` that the neighbour `floodedBy` forwarded. That neighbour can claim any source.
// A source with a control connection to us sends us its floods directly, so a forwarded flood in its name is suspect.
// Such a flood is accepted only if `floodedBy` itself may use the addresses in it.
bool Delivery::admitsForwarded(const Peer &source, uint32_t floodedBy, const FrameAddresses &addresses) const {
  if (addresses.needsSender()) return false;
  return !peers_.isLinked(source) || ownership_.forgedIn(addresses, peers_.find(floodedBy)->key) == 0;
}

void Delivery::hold(Peer &source, HeldFrame frame) {
  const auto isOfSource = [&](const HeldFrame &held) { return held.source == source.shortId; };
  const size_t ofSource = std::ranges::count_if(held_, isOfSource);
  if (held_.size() >= heldFramesMax || ofSource >= heldFramesPerPeerMax) return refuse(source, frame.forged);
  held_.push_back(std::move(frame));
}

void Delivery::refuse(Peer &source, uint32_t forged) {
  counters_.drop(Counter::dropForged, source.drops);
  source.forged = forged;
  source.forgedAt = now_;
}

void Delivery::noteDelivered(Peer &source, uint16_t network, const uint8_t *frame, size_t bytes) {
  macs_.learn(macIn(network, loadMac(frame + 6)), source.shortId, load16(frame + 12) == rarpEtherType);
  source.traffic.framesIn++;
  source.traffic.bytesIn += bytes;
}

}  // namespace weave
