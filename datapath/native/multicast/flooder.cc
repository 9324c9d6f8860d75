#include "flooder.h"

#include <algorithm>

#include "../counters.h"
#include "../frames/fragmentation.h"
#include "../sending/sender.h"
#include "../tables/mac_table.h"
#include "../tables/peers.h"

namespace weave {

void Flooder::send(uint16_t network, const uint8_t *body, size_t length) {
  const std::vector<uint32_t> *hops = peers_.floodHops(peers_.ownId());
  if (hops == nullptr) return counters_.add(Counter::dropNoRoute);
  if (!peers_.mayFlood(network)) return sendCopies(network, body, length, Receivers::all);
  const Micros began = monotonicMicros();
  const uint64_t mac = loadMac(body + bodyHeaderBytes + 6);
  if (!limit_.admits(mac, length, hops->size(), floodTime_.isLeft(began), began)) {
    return counters_.add(Counter::dropFloodLimited);
  }
  counters_.add(Counter::floodsOut);
  size_t mtu = peers_.underlayMtu();
  const bool isRelayed = hops->size() < peers_.size();
  for (uint32_t shortId : *hops) {
    const Peer *hop = peers_.find(shortId);
    if (hop == nullptr || !hop->endpoint.isSet()) continue;
    const size_t wrapping = hop->needsRelay() ? relayOverhead - directOverhead : 0;
    // If other hosts forward the flood, it uses at most the base MTU of 1,280 bytes. The MTUs behind the first hop are
    // unknown, and a forwarding host cannot split a fragment that is too large for its next hop.
    mtu = std::min(mtu, (isRelayed || hop->needsRelay() ? std::min(hop->mtu.size(), PathMtu::base) : hop->mtu.size()) - wrapping);
  }
  const Fragmentation fragments(length, mtu - floodOverhead);
  const uint32_t frame = sender_.takeFrameId();
  for (size_t i = 0; i < fragments.count; i++) {
    const size_t bytes = fragments.bytesOf(i);
    uint8_t *content = content_.get();
    store32(content, static_cast<uint32_t>(hopFlood) << 24 | static_cast<uint32_t>(hopLimitStart) << 16);
    store16(content + hopNetworkAt, network);
    store32(content + 4, peers_.ownId());
    store32(content + 8, epoch_);
    store32(content + 12, count_);
    if (++count_ == 0) epoch_ = randombytes_random();
    writeFragmentHeader(content + hopFloodBytes, frame, i, fragments);
    memcpy(content + hopFloodBytes + fragmentHeaderBytes, body + i * fragments.stride, bytes);
    for (uint32_t shortId : *hops) {
      Peer *hop = peers_.find(shortId);
      if (hop != nullptr) sender_.sendFloodFragment(*hop, content, hopFloodBytes + fragmentHeaderBytes + bytes, now_);
    }
  }
  floodTime_.spend(began, monotonicMicros());
}

void Flooder::sendCopies(uint16_t network, const uint8_t *body, size_t length, Receivers receivers) {
  const Micros began = monotonicMicros();
  const uint64_t mac = loadMac(body + bodyHeaderBytes + 6);
  if (!limit_.admits(mac, length, peers_.size(), floodTime_.isLeft(began), began)) {
    return counters_.add(Counter::dropFloodLimited);
  }
  counters_.add(Counter::floodsOut);
  for (const auto &[shortId, peer] : peers_.all()) {
    if (!peer->mayJoin(network) || (receivers == Receivers::withSession && peer->current == nullptr)) continue;
    sender_.send(*peer, network, body, length);
  }
  floodTime_.spend(began, monotonicMicros());
}

}  // namespace weave
