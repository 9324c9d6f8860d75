#include "forwarder.h"

#include "../counters.h"
#include "../frames/too_big.h"
#include "../io/taps.h"
#include "../multicast/flooder.h"
#include "../multicast/multicast.h"
#include "../tables/mac_learning.h"
#include "../tables/ownership.h"
#include "../tables/peers.h"
#include "sender.h"
#include "solicitations.h"

namespace weave {
namespace {

// Limits the ICMP "too big" errors that this process generates. A sender needs only one for each path.
constexpr unsigned tooBigAnswersPerSecondMax = 100;

// Whether this is a control frame of the fast path, which nftables rules normally consume. Such a frame reaches the TAP
// device only if another program has removed the rules.
bool isForRules(const uint8_t *frame) { return load16(frame + 12) == flipEtherType || load16(frame + 12) == probeEtherType; }

// Whether this is an ARP request for 169.254.67.83, the address at which each host answers its own containers
// (host/devices/bridge.ts).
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

// Returns the peer that has the frame's destination MAC. Returns null if no such peer is known, or if that peer is not
// allowed to use the frame's destination IP address.
Peer *Forwarder::receiverOf(uint16_t network, const uint8_t *frame, const FrameAddresses &addresses) const {
  Peer *peer = nullptr;
  const uint32_t ofMac = addresses.destinationMac;
  if (const std::vector<uint32_t> &users = ownership_.usersOf(ofMac); ofMac != 0 && users.size() == 1) {
    peer = peers_.find(ownership_.hosts[users[0]]);
  } else if (const int64_t learned = macs_.ownerOf(macIn(network, loadMac(frame))); learned > 0) {
    peer = peers_.find(static_cast<uint32_t>(learned));
    // A peer's name (its host id) is also its bridge's MAC, and may equal the MAC that is derived from another host's
    // IP address. So the peer of a learned MAC must also be allowed to use the address that the MAC encodes.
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
    // The announcement (such as a gratuitous ARP) skips hosts without a session. They have exchanged no frames with
    // this host for minutes, so their containers will resolve the address again anyway.
    if (addresses.claimsOtherMac) return flooder_.sendCopies(network, body, length, Flooder::Receivers::withSession);
    // This announces the MAC that is derived from the IP address. If only one host may use the address, it has always
    // had that MAC, so other hosts do not need the announcement.
    const uint32_t address = addresses.advertised != 0 ? addresses.advertised : addresses.source;
    if (address != 0 && ownership_.usersOf(address).size() == 1) return counters_.add(Counter::dropLocal);
  }
  if (addresses.needsSender()) return flooder_.sendCopies(network, body, length, Flooder::Receivers::all);
  multicast_.send(network, body, length);
}

void Forwarder::repeatSolicitations(bool hasPathChanged) {
  for (const Solicitation *solicitation : solicitations_.due(hasPathChanged)) {
    const std::vector<uint32_t> &users = ownership_.usersOf(solicitation->target);
    if (users.size() > 2 &&
        !flooder_.admitsCopies(solicitation->source, solicitation->body.size(), users.size(), monotonicMicros()))
      continue;
    for (uint32_t user : users) {
      Peer *peer = peers_.find(ownership_.hosts[user]);
      // Repeated solicitations must not fill the queue of frames that wait for a session.
      if (peer == nullptr || peer->pending.size() >= pendingFramesMax / 2 || !peer->mayJoin(solicitation->network)) continue;
      send(*peer, solicitation->network, solicitation->body.data(), solicitation->body.size());
    }
  }
}

// Sends the frame to every peer that may use `address`, according to the ownership table.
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

// Sends the frame without a copy, from the buffers into which it was read (slots.h). Returns false if these buffers
// were laid out for another peer, or if the frame needs more processing than writing headers.
bool Forwarder::sendZeroCopy(uint16_t network, VnetHeader &vnet, size_t length) {
  const Peer *peer = sender_.noteFilled(length);
  // Frames that are queued for the peer must be sent first, so the zero-copy path is not used while there are any.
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

// Drops a frame that exceeds the MTU of the peer's overlay network, and sends the container an ICMP error. Returns true
// if the frame was dropped.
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
