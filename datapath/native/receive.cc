// From UDP to the TAP, and relaying. No record changes any state before it is authenticated. In a mesh without password data
// records are only accepted from an address that an authenticated heartbeat came from.
#include "datapath.h"

namespace weave {
namespace {

constexpr uint16_t rarpEtherType = 0x8035;

// The source MAC of the frame that begins in this fragment, for the rate limit; 0: none.
uint64_t floodedBy(const uint8_t *content, size_t length) {
  constexpr size_t at = hopFloodBytes + fragmentHeaderBytes + bodyHeaderBytes + 6;
  return length < at + 6 ? 0 : loadMac(content + at);
}

bool isTcp(const Offload &offload) { return offload.kind == offloadTcp4 || offload.kind == offloadTcp6; }

}  // namespace

void Datapath::receiveRecord(uint8_t *record, size_t length, const Address &from) {
  size_t content = 0;
  Session *session = openRecord(record, length, &from, &content);
  if (session == nullptr) return;
  uint8_t *at = record + headerBytes;
  if (record[1] == recordHeartbeat) return receiveHeartbeat(*session, at, content, from);
  receiveHop(*session, at, content);
}

// A record that came through a relay, sealed end to end. If the source uses a session that we lack, we ask for a new one. The
// source would not notice by itself: we flood frames for its MACs until we learn them from its frames.
void Datapath::receiveInner(uint32_t source, Peer &via, uint8_t *record, size_t length) {
  size_t content = 0;
  Session *session = openRecord(record, length, nullptr, &content);
  if (session == nullptr) {
    Peer *peer = findPeer(source);
    if (peer != nullptr && peer->current == nullptr) wantSession(*peer);
    return;
  }
  uint8_t *at = record + headerBytes;
  if (record[1] == recordHeartbeat) return receiveRelayedHeartbeat(*session, via, at, content);
  if (content < hopDirectBytes) return drop(Counter::dropMalformed);
  if (at[0] != hopDirect) return drop(Counter::dropVersion);
  receiveDirect(*session->owner, at, content);
}

// Checks and opens a record in place; null when it was dropped. `from` is null for a record that came through a relay.
Session *Datapath::openRecord(uint8_t *record, size_t length, const Address *from, size_t *content) {
  if (length <= headerBytes) return drop(Counter::dropMalformed), nullptr;
  const uint8_t type = record[1];
  if (record[0] != wireVersion || (type != recordData && type != recordHeartbeat)) {
    return drop(Counter::dropVersion), nullptr;
  }
  Session *found = findSession(load32(record + 4));
  if (found == nullptr || now_ >= found->expires) return drop(Counter::dropUnknownSession), nullptr;
  Session &session = *found;
  if (type == recordData && session.suite == Suite::none) {
    if (requireSealed_) return drop(Counter::dropUnsealed, session.owner), nullptr;
    const Peer &peer = *session.owner;
    if (from != nullptr && (!from->isSet() || (*from != peer.endpoint && *from != peer.otherEndpoint))) {
      return drop(Counter::dropWrongAddress, session.owner), nullptr;
    }
    *content = length - headerBytes;
    return &session;
  }
  if (length <= headerBytes + tagBytes) return drop(Counter::dropMalformed), nullptr;
  const uint64_t counter = load64(record + 8);
  if (!session.window.isFresh(counter)) return drop(Counter::dropReplayed, session.owner), nullptr;
  *content = length - headerBytes - tagBytes;
  if (!session.receiveKey.open(record, *content)) return drop(Counter::dropBadTag, session.owner), nullptr;
  session.window.accept(counter);
  noteAuthentic(session, from);
  return &session;
}

void Datapath::noteAuthentic(Session &session, const Address *from) {
  Peer &peer = *session.owner;
  if (from != nullptr) peer.path.heard = now_;
  if (from != nullptr && natTest_.peer == peer.shortId) natTest_.heard++;
  if (from != nullptr && !from->isTcpFallback) peer.datagramAt = now_;
  if (!session.heard) {
    session.heard = true;
    emitSessionConfirmed(session);
    startSending(session);
  }
  if (from != nullptr && *from != peer.endpoint) receivedFrom(peer, *from);
}

void Datapath::receiveHop(Session &session, uint8_t *content, size_t length) {
  if (length < hopDirectBytes) return drop(Counter::dropMalformed);
  if (shortId_ == 0) return drop(Counter::dropNotConfigured);
  if (!isRelayedHeartbeat(content, length)) session.owner->path.lastUse = now_;
  switch (content[0]) {
    case hopDirect:
      return receiveDirect(*session.owner, content, length);
    case hopRelay:
      return receiveRelay(session, content, length);
    case hopFlood:
      return receiveFlood(session, content, length);
    default:
      return drop(Counter::dropVersion);
  }
}

void Datapath::receiveDirect(Peer &source, const uint8_t *content, size_t length) {
  receiveFragment(source, load16(content + hopNetworkAt), content + hopDirectBytes, length - hopDirectBytes, false);
}

void Datapath::receiveRelay(Session &session, uint8_t *content, size_t length) {
  if (length < hopRelayBytes) return drop(Counter::dropMalformed);
  const uint32_t source = load32(content + 4);
  const uint32_t destination = load32(content + 8);
  if (source == shortId_) return drop(Counter::dropOwnSource);
  Peer &from = *session.owner;
  if (destination == shortId_) return receiveInner(source, from, content + hopRelayBytes, length - hopRelayBytes);
  if (content[1] <= 1) return drop(Counter::dropHopLimit);
  const bool isFree = takeFree(from, content, length);
  // Before we ask for a session that only the relayed record needs.
  if (relayLimit_.isOff() && !isFree) return drop(Counter::dropRelayOff, &from);
  Peer *target = findPeer(destination);
  if (target == nullptr) return drop(Counter::dropUnknownPeer);
  bool isComing = false;
  Peer *hop = chooseHop(*target, &from, &isComing);
  if (hop == nullptr) return drop(isComing ? Counter::dropNoSession : Counter::dropNoRoute, target);
  if (isFree) {
    relayLimit_.spend(length, now_);
  } else {
    if (!relayLimit_.admits(from.relayShare, length, now_)) return drop(Counter::dropRelayLimited, &from);
    passOn(from, *hop, length);
  }
  content[1]--;
  sendRecord(*hop, content, length);
}

void Datapath::receiveFlood(Session &session, uint8_t *content, size_t length) {
  if (length < hopFloodBytes) return drop(Counter::dropMalformed);
  const uint32_t source = load32(content + 4);
  if (source == shortId_) return drop(Counter::dropOwnSource);
  Peer *peer = findPeer(source);
  if (peer == nullptr) return drop(Counter::dropUnknownPeer);
  if (!peer->floods.accept(load64(content + 8))) return drop(Counter::dropFloodRepeated);
  auto found = floods_.find(source);
  const size_t copies = 1 + (found == floods_.end() ? 0 : found->second.size());
  const Micros began = monotonicMicros();
  if (!peer->floodLimit.admits(floodedBy(content, length), length, copies, floodTime_.isLeft(began), began)) {
    return drop(Counter::dropFloodLimited, peer);
  }
  counters_.add(Counter::floodsIn);
  if (found != floods_.end() && content[1] > 1) {
    content[1]--;
    for (uint32_t shortId : found->second) {
      if (shortId == session.peer || shortId == source) continue;
      Peer *hop = findPeer(shortId);
      if (hop == nullptr) continue;
      // Floods have a rate limit of their own.
      relayLimit_.spend(length, now_);
      passOn(*session.owner, *hop, length);
      sendFloodFragment(*hop, content, length, now_);
    }
  }
  floodedBy_ = session.peer;
  receiveFragment(*peer, load16(content + hopNetworkAt), content + hopFloodBytes, length - hopFloodBytes, true);
  floodedBy_ = 0;
  floodTime_.spend(began, monotonicMicros());
}

void Datapath::receiveFragment(Peer &source, uint16_t network, const uint8_t *bytes, size_t length, bool flood) {
  if (!taps_.has(network)) return drop(Counter::dropOtherNetwork);
  Fragment fragment;
  fragment.network = network;
  if (!decodeFragment(bytes, length, &fragment)) return drop(Counter::dropMalformed, &source);
  if (fragment.count == 1) {
    if (!flood) recoverEarlier(source);
    return deliver(source, network, const_cast<uint8_t *>(fragment.bytes), fragment.length, true);
  }
  if (flood) return assemble(source, source.floodReassembly, fragment);
  if (run_.isOpen() && !run_.continues(source, fragment)) breakRun();
  Body *unfinished = source.reassembly.find(fragment.frame);
  if (unfinished != nullptr && unfinished->isRecovered) return deliverLateFragment(source, *unfinished, fragment);
  if (unfinished == nullptr && !run_.isOpen()) {
    recoverEarlier(source);
    if (fragment.index == 0) return run_.begin(source, fragment);
  }
  if (!run_.isOpen()) return assemble(source, source.reassembly, fragment);
  run_.add(fragment);
  if (run_.isComplete()) deliverRun();
}

void Datapath::assemble(Peer &source, Reassembly &reassembly, const Fragment &fragment) {
  Body body;
  if (reassembly.add(fragment, now_, counters_, &body)) {
    return deliver(source, body.network, body.bytes.get(), body.length, false);
  }
  if (&reassembly == &source.reassembly) scheduleRecovery(source);
}

// Writes a frame whose fragments came in a row without copying them.
void Datapath::deliverRun() {
  Peer &source = *run_.source();
  const size_t bytes = run_.length() - bodyHeaderBytes;
  Offload offload;
  VnetHeader vnet;
  uint8_t *frame = run_.body() + bodyHeaderBytes;
  // A frame that needs a closer look is put together first.
  const bool isPlain = run_.inRow() >= bodyHeaderBytes + ethernetBytes && run_.length() <= bodyBytesMax &&
                       isKnownBody(run_.body()) && loadOffload(run_.body(), &offload) &&
                       (offload.kind != offloadUdp || taps_.hasUso()) &&
                       !isGroupMac(loadMac(frame)) && !AddressTable::mayClaim(frame, run_.inRow() - bodyHeaderBytes) &&
                       deriveVnet(offload, frame, run_.inRow() - bodyHeaderBytes, bytes, &vnet);
  if (!isPlain) return breakRun();
  if (!isTcp(offload)) coalescer_.flush();
  noteDelivered(source, run_.network(), frame, bytes);
  noteWritten(taps_.write(run_.network(), vnet, run_.frameParts(), run_.partsTotal()), 1, bytes);
  run_.close();
}

void Datapath::breakRun() {
  Peer &source = *run_.source();
  run_.close([&](const Fragment &fragment) { assemble(source, source.reassembly, fragment); });
}

// `stays`: the memory is valid until the batch ends.
void Datapath::deliver(Peer &source, uint16_t network, uint8_t *body, size_t length, bool stays) {
  Offload offload;
  if (length < bodyHeaderBytes + ethernetBytes || length > bodyBytesMax) return drop(Counter::dropMalformed, &source);
  if (!isKnownBody(body)) return drop(Counter::dropVersion, &source);
  if (!loadOffload(body, &offload)) return drop(Counter::dropMalformed, &source);
  uint8_t *frame = body + bodyHeaderBytes;
  const size_t bytes = length - bodyHeaderBytes;
  if (AddressTable::mayClaim(frame, bytes) && !addresses_.admits(frame, bytes, senderOf(source))) {
    return drop(Counter::dropClaimed, &source);
  }
  if (isGroupMac(loadMac(frame)) && !admitsToGroup(network, frame, bytes)) return;
  // A UDP frame that may be joined with others gets its offload header later.
  const bool mayJoin = stays && taps_.hasUso() && offload.needsChecksum && offload.kind == offloadNone;
  if (mayJoin && coalescer_.add(network, frame, bytes)) return noteDelivered(source, network, frame, bytes);
  // Order holds within a flow, and TCP frames are never joined.
  if (!mayJoin && !isTcp(offload)) coalescer_.flush();
  deliverFrame(source, network, offload, frame, bytes);
}

// The host that is responsible for the frame. The source of a flood is not authenticated, but a linked neighbour sends its
// floods to us itself.
uint32_t Datapath::senderOf(const Peer &source) const {
  return floodedBy_ != 0 && isLinked(source) ? floodedBy_ : source.shortId;
}

void Datapath::deliverFrame(Peer &source, uint16_t network, const Offload &offload, uint8_t *frame, size_t bytes) {
  VnetHeader vnet;
  if (!deriveVnet(offload, frame, bytes, bytes, &vnet)) return drop(Counter::dropOffload, &source);
  noteDelivered(source, network, frame, bytes);
  if (vnet.gsoType != 0 && offload.kind == offloadUdp && !taps_.hasUso()) {
    segmentUdp(frame, bytes, vnet, scratch_.get(), [&](uint8_t *segment, size_t segmentBytes) {
      writeTap(network, VnetHeader{}, segment, segmentBytes);
    });
    return;
  }
  writeTap(network, vnet, frame, bytes);
}

void Datapath::noteDelivered(Peer &source, uint16_t network, const uint8_t *frame, size_t bytes) {
  learn(macIn(network, loadMac(frame + 6)), source.shortId, load16(frame + 12) == rarpEtherType);
  source.traffic.framesIn++;
  source.traffic.bytesIn += bytes;
}

void Datapath::writeTap(uint16_t network, const VnetHeader &vnet, const uint8_t *frame, size_t length) {
  noteWritten(taps_.write(network, vnet, frame, length), 1, length);
}

void Datapath::noteWritten(bool written, unsigned frames, size_t bytes) {
  if (!written) return counters_.add(Counter::dropTapWrite, frames);
  counters_.add(Counter::framesToTap, frames);
  counters_.add(Counter::bytesToTap, bytes);
}

void Datapath::endBatch() {
  if (run_.isOpen()) breakRun();
  coalescer_.flush();
}

void Datapath::learn(uint64_t mac, uint32_t owner, bool isAnnounced) {
  const Lesson lesson = macs_.learn(mac, owner, now_, isAnnounced);
  if (lesson.flaps) emitMacFlapping(mac, lesson.before, owner);
  switch (lesson.what) {
    case Learned::damped:
      return counters_.add(Counter::macsDamped);
    case Learned::fresh:
      counters_.add(Counter::macsLearned);
      return emitMac(mac, owner);
    case Learned::moved:
      counters_.add(Counter::macsMoved);
      return emitMac(mac, owner);
    case Learned::full:
    case Learned::held:
      return counters_.add(Counter::macsRefused);
    case Learned::known:
    case Learned::invalid:
      return;
  }
}

}  // namespace weave
