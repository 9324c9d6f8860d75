#include "forwarder.h"

#include "counters.h"
#include "flooder.h"
#include "mac_learning.h"
#include "multicast.h"
#include "packet_socket.h"
#include "peers.h"
#include "sender.h"
#include "tap_writer.h"
#include "too_big.h"

namespace weave {
namespace {

// Rate limit: a sender needs one answer for each path.
constexpr unsigned tooBigAnswersPerSecondMax = 100;

// A frame for rules of this host's kernel that another program removed.
bool isForRules(const uint8_t *frame) {
  return load16(frame + 12) == flipEtherType || load16(frame + 12) == probeEtherType;
}

}  // namespace

void Forwarder::forwardSlots(uint16_t network, VnetHeader &vnet, size_t length) {
  if (length >= ethernetBytes && sendZeroCopy(network, vnet, length)) return;
  uint8_t *body = body_.get();
  uint8_t *frame = body + bodyHeaderBytes;
  sender_.slots().gather(body, length);
  Offload offload;
  if (length < ethernetBytes || !describeOffload(vnet, frame, length, length, &offload)) {
    return counters_.add(Counter::dropOffload);
  }
  storeOffload(offload, body);
  forward(network, body, bodyHeaderBytes + length);
}

void Forwarder::forward(uint16_t network, uint8_t *body, size_t length) {
  if (peers_.ownId() == 0) return counters_.add(Counter::dropNotConfigured);
  const uint8_t *frame = body + bodyHeaderBytes;
  if (isForRules(frame)) return counters_.add(Counter::dropLocal);
  macs_.learn(macIn(network, loadMac(frame + 6)), 0);
  const uint64_t destination = macIn(network, loadMac(frame));
  if (isGroupMac(destination)) return multicast_.send(network, body, length);
  const int64_t owner = macs_.ownerOf(destination);
  if (owner == 0 && macs_.isHere(destination)) return counters_.add(Counter::dropLocal);
  Peer *peer = owner <= 0 ? nullptr : peers_.find(static_cast<uint32_t>(owner));
  if (peer == nullptr) return flooder_.send(network, body, length);
  if (peer->current != nullptr && peer->current->peerMtu > 0 && refuseTooBig(*peer, network, body, length)) return;
  sender_.send(*peer, network, body, length);
}

// False when the frame is for another peer than the slots were laid for, or needs more than headers.
bool Forwarder::sendZeroCopy(uint16_t network, VnetHeader &vnet, size_t length) {
  const Peer *peer = sender_.zeroCopyPeer();
  // Pending frames go first.
  if (peer == nullptr || peers_.ownId() == 0 || !peer->pending.isEmpty()) return false;
  const size_t mtu = peer->current->peerMtu;
  uint8_t *body = sender_.slots().body();
  uint8_t *frame = body + bodyHeaderBytes;
  if (isForRules(frame) || macs_.ownerOf(macIn(network, loadMac(frame))) != static_cast<int64_t>(peer->shortId)) return false;
  Offload offload;
  if (!describeOffload(vnet, frame, sender_.slots().inRow(length), length, &offload)) return false;
  if (mtu > 0 && isTooBig(offload, frame, length, mtu)) return false;
  macs_.learn(macIn(network, loadMac(frame + 6)), 0);
  storeOffload(offload, body);
  sender_.sendSlots(network, length);
  return true;
}

// True when the frame exceeds the MTU of the peer's overlay. The sender gets an ICMP error.
bool Forwarder::refuseTooBig(Peer &peer, uint16_t network, const uint8_t *body, size_t length) {
  const uint8_t *frame = body + bodyHeaderBytes;
  const size_t bytes = length - bodyHeaderBytes;
  const size_t mtu = peer.current->peerMtu;
  Offload offload;
  if (!loadOffload(body, &offload) || !isTooBig(offload, frame, bytes, mtu)) return false;
  counters_.drop(Counter::dropTooBig, peer.drops);
  if (++tooBigAnswers_ > tooBigAnswersPerSecondMax) return true;
  uint8_t answer[tooBigAnswerMax];
  const size_t answerBytes = answerTooBig(frame, bytes, mtu, answer);
  if (answerBytes == 0) return true;
  counters_.add(Counter::tooBigAnswered);
  tapWriter_.write(network, VnetHeader{}, answer, answerBytes);
  return true;
}

}  // namespace weave
