#include "forwarder.h"

#include "counters.h"
#include "flooder.h"
#include "mac_learning.h"
#include "multicast.h"
#include "ownership.h"
#include "peers.h"
#include "sender.h"
#include "solicitations.h"
#include "taps.h"
#include "too_big.h"

namespace weave {
namespace {

// Rate limit: a sender needs one answer for each path.
constexpr unsigned tooBigAnswersPerSecondMax = 100;

// A frame for rules of this host's kernel that another program removed.
bool isForRules(const uint8_t *frame) { return load16(frame + 12) == flipEtherType || load16(frame + 12) == probeEtherType; }

// Each host answers its own containers at 169.254.67.83 (host/bridge.ts).
bool asksForOwnHost(const uint8_t *frame, const FrameAddresses &addresses) {
  return addresses.kind == FrameKind::solicitation && load16(frame + 12) == etherArp && load32(frame + 38) == 0xa9fe4353;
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
  const FrameAddresses addresses = readAddresses(ownership_.range, frame, length - bodyHeaderBytes);
  if (addresses.kind == FrameKind::unreadable) return counters_.add(Counter::dropMalformed);
  if (isForRules(frame) || asksForOwnHost(frame, addresses)) return counters_.add(Counter::dropLocal);
  macs_.learn(macIn(network, loadMac(frame + 6)), 0);
  const uint64_t mac = macIn(network, loadMac(frame));
  if (isGroupMac(mac)) return forwardGroupFrame(network, body, length, addresses);
  if (Peer *peer = receiverOf(network, frame, addresses)) return send(*peer, network, body, length);
  if (macs_.isHere(mac)) return counters_.add(Counter::dropLocal);
  const uint32_t address = addresses.destination != 0 ? addresses.destination : addresses.destinationMac;
  if (address != 0) return sendToUsers(address, network, body, length);
  if (addresses.needsSender()) return flooder_.sendCopies(network, body, length, Flooder::Receivers::all);
  flooder_.send(network, body, length);
}

// The peer that has the frame's destination MAC. Null if that is unknown, or if the peer may not have the frame's IP address.
Peer *Forwarder::receiverOf(uint16_t network, const uint8_t *frame, const FrameAddresses &addresses) const {
  Peer *peer = nullptr;
  const uint32_t ofMac = addresses.destinationMac;
  if (const std::vector<uint32_t> &users = ownership_.usersOf(ofMac); ofMac != 0 && users.size() == 1) {
    peer = peers_.find(ownership_.hosts[users[0]]);
  } else if (const int64_t learned = macs_.ownerOf(macIn(network, loadMac(frame))); learned > 0) {
    peer = peers_.find(static_cast<uint32_t>(learned));
    // A host's name may look like the MAC of an address.
    if (peer != nullptr && ofMac != 0 && !ownership_.mayUse(peer->key, ofMac)) return nullptr;
  }
  const uint32_t address = addresses.destination;
  return peer == nullptr || address == 0 || address == ofMac || ownership_.mayCarry(peer->key, address) ? peer : nullptr;
}

void Forwarder::forwardGroupFrame(uint16_t network, const uint8_t *body, size_t length, const FrameAddresses &addresses) {
  if (addresses.kind == FrameKind::solicitation && addresses.destination != 0) {
    solicitations_.add(network, addresses.destination, body, length);
    return sendToUsers(addresses.destination, network, body, length);
  }
  if (addresses.kind == FrameKind::announcement) {
    // A host without a session has not exchanged frames with ours for minutes, so its containers will ask again.
    if (addresses.claimsOtherMac) return flooder_.sendCopies(network, body, length, Flooder::Receivers::withSession);
    // The address has had this MAC all along.
    const uint32_t address = addresses.advertised != 0 ? addresses.advertised : addresses.source;
    if (address != 0 && ownership_.usersOf(address).size() == 1) return counters_.add(Counter::dropLocal);
  }
  if (addresses.needsSender()) return flooder_.sendCopies(network, body, length, Flooder::Receivers::all);
  multicast_.send(network, body, length);
}

void Forwarder::repeatSolicitations(bool hasWayChanged) {
  for (const Solicitation *one : solicitations_.due(hasWayChanged)) {
    const std::vector<uint32_t> &users = ownership_.usersOf(one->target);
    if (users.size() > 2 && !flooder_.admitsCopies(one->source, one->body.size(), users.size(), monotonicMicros())) continue;
    for (uint32_t user : users) {
      Peer *peer = peers_.find(ownership_.hosts[user]);
      // Copies must not fill the queue of frames that wait for a session.
      if (peer == nullptr || peer->pending.size() >= pendingFramesMax / 2 || !peer->mayJoin(one->network)) continue;
      send(*peer, one->network, one->body.data(), one->body.size());
    }
  }
}

void Forwarder::sendToUsers(uint32_t address, uint16_t network, const uint8_t *body, size_t length) {
  const std::vector<uint32_t> &users = ownership_.usersOf(address);
  const uint64_t source = loadMac(body + bodyHeaderBytes + 6);
  if (users.size() > 2 && !flooder_.admitsCopies(source, length, users.size(), monotonicMicros())) {
    return counters_.add(Counter::dropFloodLimited);
  }
  bool isSent = false;
  for (uint32_t user : users) {
    Peer *peer = peers_.find(ownership_.hosts[user]);
    if (peer != nullptr) send(*peer, network, body, length);
    isSent = isSent || peer != nullptr;
  }
  if (!isSent) counters_.add(ownership_.mayUse(ownership_.self, address) ? Counter::dropLocal : Counter::dropNoRoute);
}

void Forwarder::send(Peer &peer, uint16_t network, const uint8_t *body, size_t length) {
  if (peer.current != nullptr && peer.current->peerMtu > 0 && refuseTooBig(peer, network, body, length)) return;
  sender_.send(peer, network, body, length);
}

// False when the frame is for another peer than the slots were laid for, or needs more than headers.
bool Forwarder::sendZeroCopy(uint16_t network, VnetHeader &vnet, size_t length) {
  const Peer *peer = sender_.noteFilled(length);
  // Pending frames go first.
  if (peer == nullptr || peers_.ownId() == 0 || !peer->pending.isEmpty()) return false;
  const size_t mtu = peer->current->peerMtu;
  uint8_t *body = sender_.slots().body();
  uint8_t *frame = body + bodyHeaderBytes;
  const size_t inRow = sender_.slots().inRow(length);
  const FrameAddresses addresses = readAddresses(ownership_.range, frame, inRow);
  if (addresses.kind != FrameKind::data || isForRules(frame) || isGroupMac(loadMac(frame))) return false;
  if (receiverOf(network, frame, addresses) != peer || !peer->mayJoin(network)) return false;
  Offload offload;
  if (!describeOffload(vnet, frame, inRow, length, &offload)) return false;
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
  taps_.write(network, VnetHeader{}, answer, answerBytes);
  return true;
}

}  // namespace weave
