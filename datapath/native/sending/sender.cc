#include "sender.h"

#include "../counters.h"
#include "../frames/compact_frame.h"
#include "../frames/datagram.h"
#include "../frames/fragmentation.h"
#include "../io/outbox.h"
#include "../paths/hop_selector.h"
#include "../tables/peers.h"
#include "datagram_sender.h"

namespace weave {
namespace {

constexpr size_t shortFloodBytesMax = 128;
// After this many consecutive frames that each fitted one datagram, the next frame is read into a single buffer, and
// not into one buffer for each fragment. For a short frame, the kernel spends more time on a list of fifty iovecs than
// on the frame itself. The price is that the next long frame has to be copied.
constexpr uint64_t shortFramesMin = 16;

// Whether the peer's direct path is the preferred one and works.
bool isZeroCopyPossible(const Peer &peer) {
  return peer.current != nullptr && !peer.hops.empty() && peer.hops.front() == peer.shortId && peer.endpoint.isSet() &&
         !peer.endpoint.isTcpFallback && !peer.needsRelay();
}

size_t directStrideMax(const Peer &peer) { return peer.mtuAsIpv6() - directOverhead; }

// Returns the fragment size on the direct path, in bytes of the body. For AES-GCM it is rounded down to whole AES
// blocks. That leaves up to 15 bytes of a datagram unused, but encryption is faster.
size_t directStride(const Peer &peer) {
  constexpr size_t aesBlockBytes = 16;
  const size_t most = directStrideMax(peer);
  if (peer.current->suite != Suite::aes256Gcm) return most;
  return most - (hopDirectBytes + fragmentHeaderBytes + most) % aesBlockBytes;
}

// Returns the fragment size through a relay. It must fit the whole path, because a relay cannot fragment again. It is
// not rounded down to AES blocks: smaller fragments mean more datagrams, each of which may be lost and slow TCP down.
size_t relayedStride(Peer &peer, const Peer &relay) {
  return std::min(relay.mtuAsIpv6(), peer.choice.mtuBehind(relay.shortId)) - relayOverhead;
}

void noteUnicast(Peer &peer, size_t bytes) {
  peer.traffic.framesOut++;
  peer.traffic.bytesOut += bytes;
}

}  // namespace

void Sender::send(Peer &peer, uint16_t network, const uint8_t *body, size_t length) {
  if (!peer.mayJoin(network)) return counters_.drop(Counter::dropConfined, peer.drops);
  noteUnicast(peer, length - bodyHeaderBytes);
  sendUnicast(peer, network, body, length, now_);
}

void Sender::sendFloodFragment(Peer &hop, const uint8_t *content, size_t length, Micros since) {
  if (!hop.mayJoin(load16(content + hopNetworkAt))) return counters_.drop(Counter::dropConfined, hop.drops);
  if (hop.current == nullptr) {
    hops_.wantSession(hop);
    return queueFrame(hop, load16(content + hopNetworkAt), content, length, true, since);
  }
  hop.path.lastUse = now_;
  hop.traffic.floodBytesOut += length;
  if (hop.needsRelay() || !hop.endpoint.isSet()) {
    bool isComing = false;
    Peer *relay = hops_.choose(hop, nullptr, &isComing);
    hop.hopInUse = relay == nullptr ? 0 : relay->shortId;
    const bool isDetourOver = relay == &hop && hop.isReachedByUdp();
    if (relay != nullptr && !isDetourOver) return datagrams_.sendDataBy(*relay, *hop.current, content, length);
  }
  if (!hop.endpoint.isSet()) return counters_.drop(Counter::dropNoRoute, hop.drops);
  if (hop.isReachedByUdp() && hop.hopInUse != 0) hop.hopInUse = hop.shortId;
  // Keeps a short flood, to repeat it if the direct path turns out to be dead: it may be an ARP request for an address
  // outside the mesh's range. If the flood did arrive, the receiver drops the duplicate.
  if (length <= shortFloodBytesMax) hop.shortFlood = {{content, content + length}, true, now_};
  datagrams_.sendData(hop, content, length);
}

void Sender::sendPending(Peer &peer) {
  if (peer.current == nullptr || peer.pending.isEmpty()) return;
  for (const PendingFrame &frame : peer.pending.take()) {
    if (frame.flood) {
      sendFloodFragment(peer, frame.bytes.data(), frame.bytes.size(), frame.since);
    } else if (!peer.mayJoin(frame.network)) {
      // The peer's access to the network was revoked while the frame was queued.
      counters_.drop(Counter::dropConfined, peer.drops);
    } else {
      sendUnicast(peer, frame.network, frame.bytes.data(), frame.bytes.size(), frame.since);
    }
  }
}

void Sender::expirePending(Peer &peer) {
  if (peer.pending.isEmpty()) return;
  counters_.drop(Counter::dropQueueExpired, peer.drops, peer.pending.expire(now_, hops_.exchangeTime(peer)));
}

void Sender::prepareSlots() {
  if (zeroCopyPeer_ != nullptr && !isZeroCopyPossible(*zeroCopyPeer_)) zeroCopyPeer_ = nullptr;
  if (zeroCopyPeer_ == nullptr) return slots_.lay(outbox_.room(), bodyBytesMax, 0);
  const size_t tag = zeroCopyPeer_->current->suite == Suite::none ? 0 : tagBytes;
  slots_.lay(outbox_.room(), shortFrames_ >= shortFramesMin ? bodyBytesMax : directStride(*zeroCopyPeer_), tag);
}

const Peer *Sender::noteFilled(size_t length) {
  if (zeroCopyPeer_ == nullptr) return nullptr;
  const size_t stride = directStride(*zeroCopyPeer_);
  // A frame that fits one datagram only in the compact format (compact_frame.h) has to be copied. The buffers that it
  // was read into leave room for headers that this format omits.
  if (fitsOnlyCompact(bodyHeaderBytes + length, stride, directStrideMax(*zeroCopyPeer_))) return nullptr;
  shortFrames_ = bodyHeaderBytes + length <= stride ? shortFrames_ + 1 : 0;
  return shortFrames_ > 0 || slots_.stride() == stride ? zeroCopyPeer_ : nullptr;
}

void Sender::sendSlots(uint16_t network, size_t length) {
  Peer &peer = *zeroCopyPeer_;
  Session &session = *peer.current;
  noteUnicast(peer, length);
  peer.hopInUse = peer.shortId;
  peer.path.lastUse = now_;
  const Fragmentation fragments(bodyHeaderBytes + length, slots_.stride());
  const uint32_t id = nextFrame_++;
  size_t bytes = 0;
  for (size_t i = 0; i < fragments.count; i++) {
    writeFragment(slots_.datagram(i) + headerBytes, network, id, i, fragments);
    bytes = fragments.bytesOf(i);
    finishDatagram(slots_.datagram(i), session, datagramData, hopDirectBytes + fragmentHeaderBytes + bytes);
  }
  const size_t segment = slots_.datagramBytes(slots_.stride());
  outbox_.take(peer.endpoint, segment, (fragments.count - 1) * segment + slots_.datagramBytes(bytes));
}

void Sender::forget(const Peer &peer) {
  if (zeroCopyPeer_ == &peer) zeroCopyPeer_ = nullptr;
}

// Sends a frame directly or through a relay, or queues it. `since` is when the frame was first read, so that a frame
// that is queued again still expires in time.
void Sender::sendUnicast(Peer &peer, uint16_t network, const uint8_t *body, size_t length, Micros since) {
  Session *session = peer.current;
  if (session == nullptr) {
    hops_.wantSession(peer);
    return queueFrame(peer, network, body, length, false, since);
  }
  // Marks the direct path as used even if a relay carries the frame, so that frequent probes and hole punching
  // continue.
  peer.path.lastUse = now_;
  bool isComing = false;
  Peer *hop = hops_.choose(peer, nullptr, &isComing);
  peer.hopInUse = hop == nullptr ? 0 : hop->shortId;
  if (hop == nullptr && isComing) return queueFrame(peer, network, body, length, false, since);
  if (hop == nullptr) hop = hops_.lastResort(peer, nullptr);
  if (hop == nullptr) return counters_.drop(Counter::dropNoRoute, peer.drops);
  // Frames that were queued for this peer are sent first, to keep the order.
  sendPending(peer);
  hop->path.lastUse = now_;
  const bool direct = hop == &peer;
  if (direct) zeroCopyPeer_ = &peer;
  const size_t stride = direct ? directStride(peer) : relayedStride(peer, *hop);
  const DatagramType type =
      fitsOnlyCompact(length, stride, direct ? directStrideMax(peer) : stride) ? compactTypeOf(body) : datagramData;
  const Fragmentation fragments(length, isCompact(type) ? length : stride);
  const uint32_t frame = nextFrame_++;
  for (size_t i = 0; i < fragments.count; i++) {
    const size_t bytes = fragments.bytesOf(i);
    const size_t content = isCompact(type) ? bytes - bodyHeaderBytes : hopDirectBytes + fragmentHeaderBytes + bytes;
    const size_t inner = datagramBytes(*session, type, content);
    const size_t outerContent = hopRelayBytes + inner;
    uint8_t *datagram;
    uint8_t *outer = nullptr;
    if (direct) {
      datagram = outbox_.reserve(peer.endpoint, inner);
    } else {
      outer = outbox_.reserve(hop->endpoint, datagramBytes(*hop->current, datagramData, outerContent));
      datagram = outer + headerBytes + hopRelayBytes;
    }
    uint8_t *at = datagram + headerBytes;
    if (isCompact(type)) {
      memcpy(at, body + bodyHeaderBytes, content);
    } else {
      writeFragment(at, network, frame, i, fragments);
      memcpy(at + hopDirectBytes + fragmentHeaderBytes, body + i * fragments.stride, bytes);
    }
    finishDatagram(datagram, *session, type, content, isCompact(type) ? network : 0);
    if (direct) continue;
    session->relayedOut++;
    uint8_t *relay = outer + headerBytes;
    store32(relay, static_cast<uint32_t>(hopRelay) << 24 | static_cast<uint32_t>(hopLimitStart) << 16);
    store32(relay + 4, peers_.ownId());
    store32(relay + 8, peer.shortId);
    finishDatagram(outer, *hop->current, datagramData, outerContent);
  }
}

void Sender::queueFrame(Peer &peer, uint16_t network, const uint8_t *bytes, size_t length, bool flood, Micros since) {
  PendingFrame frame{{bytes, bytes + length}, flood, since, network};
  if (!peer.pending.add(std::move(frame))) counters_.drop(Counter::dropQueueFull, peer.drops);
}

}  // namespace weave
