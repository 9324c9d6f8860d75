// Sends a frame from the TAP to UDP without copying it: the frame is read into slots (slots.h) that were prepared for the peer
// that got the last frame directly. Frames for other peers, or that need more than headers, are sent by send.cc.
#include "fragmentation.h"
#include "datapath.h"
#include "too_big.h"

namespace weave {
namespace {

// Whether the peer's direct path is the preferred one and works.
bool isZeroCopyPossible(const Peer &peer) {
  return peer.current != nullptr && !peer.hops.empty() && peer.hops.front() == peer.shortId && peer.endpoint.isSet() &&
         !peer.endpoint.isTcpFallback && peer.path.state != PathState::dead;
}

}  // namespace

void Datapath::prepareSlots() {
  if (zeroCopyPeer_ != nullptr && !isZeroCopyPossible(*zeroCopyPeer_)) zeroCopyPeer_ = nullptr;
  if (zeroCopyPeer_ == nullptr) return slots_.lay(outbox_.room(), bodyBytesMax, 0);
  const size_t tag = zeroCopyPeer_->current->suite == Suite::none ? 0 : tagBytes;
  slots_.lay(outbox_.room(), zeroCopyPeer_->mtu.size() - directOverhead, tag);
}

// Sends the frame of `length` bytes that was read into the slots; false when send.cc must do it.
bool Datapath::sendZeroCopy(uint16_t network, VnetHeader &vnet, size_t length) {
  if (zeroCopyPeer_ == nullptr || shortId_ == 0) return false;
  Peer &peer = *zeroCopyPeer_;
  // Pending frames go first.
  if (!peer.pending.isEmpty()) return false;
  Session &session = *peer.current;
  uint8_t *body = slots_.body();
  uint8_t *frame = body + bodyHeaderBytes;
  if (isForRules(frame) || ownerOf(macIn(network, loadMac(frame))) != static_cast<int64_t>(peer.shortId)) return false;
  Offload offload;
  if (!describeOffload(vnet, frame, slots_.inRow(length), length, &offload)) return false;
  if (session.peerMtu > 0 && isTooBig(offload, frame, length, session.peerMtu)) return false;
  learn(macIn(network, loadMac(frame + 6)), 0);
  storeOffload(offload, body);
  noteUnicast(peer, length);
  peer.hopInUse = peer.shortId;
  peer.path.lastUse = now_;
  const Fragmentation fragments(bodyHeaderBytes + length, slots_.stride());
  const uint32_t id = nextFrame_++;
  size_t bytes = 0;
  for (size_t i = 0; i < fragments.count; i++) {
    writeFragment(slots_.record(i) + headerBytes, network, id, i, fragments);
    bytes = fragments.bytesOf(i);
    finishRecord(slots_.record(i), session, recordData, hopDirectBytes + fragmentHeaderBytes + bytes);
  }
  const size_t segment = slots_.recordBytes(slots_.stride());
  outbox_.take(peer.endpoint, segment, (fragments.count - 1) * segment + slots_.recordBytes(bytes));
  return true;
}

}  // namespace weave
