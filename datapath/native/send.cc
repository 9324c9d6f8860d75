// From the TAP to UDP: selects the peer by the destination MAC and the hop by the order of the routes, cuts the frame into
// fragments and seals each. Frames for a peer without a session wait in its queue (pending_frames.h).
#include <algorithm>

#include "fragmentation.h"
#include "datapath.h"
#include "too_big.h"

namespace weave {
namespace {

constexpr Micros wantInterval = 1_s;
// Rate limit: a sender needs one answer for each path.
constexpr unsigned tooBigAnswersPerSecondMax = 100;

// The paths behind the first hop are unknown, and no host on them can cut a fragment again: a relay cannot read it, and IPv6
// routers do not fragment.
size_t relayedMtu(const Peer &hop) { return std::min(hop.mtu.size(), PathMtu::base); }

}  // namespace

void Datapath::sendFrame(uint16_t network, uint8_t *body, size_t length) {
  if (shortId_ == 0) return drop(Counter::dropNotConfigured);
  const uint8_t *frame = body + bodyHeaderBytes;
  if (isForRules(frame)) return drop(Counter::dropLocal);
  learn(macIn(network, loadMac(frame + 6)), 0);
  const uint64_t destination = macIn(network, loadMac(frame));
  if (isGroupMac(destination)) return sendToGroup(network, body, length);
  const int64_t owner = ownerOf(destination);
  if (owner == 0 && macs_.isHere(destination, now_)) return drop(Counter::dropLocal);
  Peer *peer = owner <= 0 ? nullptr : findPeer(static_cast<uint32_t>(owner));
  if (peer == nullptr) return sendFlood(network, body, length);
  if (peer->current != nullptr && peer->current->peerMtu > 0 && refuseTooBig(*peer, network, body, length)) return;
  noteUnicast(*peer, length - bodyHeaderBytes);
  sendUnicast(*peer, network, body, length, now_);
}

// A frame for rules of this host's kernel that another program removed.
bool Datapath::isForRules(const uint8_t *frame) {
  return load16(frame + 12) == flipEtherType || load16(frame + 12) == probeEtherType;
}

void Datapath::noteUnicast(Peer &peer, size_t bytes) {
  peer.traffic.framesOut++;
  peer.traffic.bytesOut += bytes;
}

// True when the frame exceeds the MTU of the peer's overlay. The sender gets an ICMP error.
bool Datapath::refuseTooBig(Peer &peer, uint16_t network, const uint8_t *body, size_t length) {
  const uint8_t *frame = body + bodyHeaderBytes;
  const size_t bytes = length - bodyHeaderBytes;
  const size_t mtu = peer.current->peerMtu;
  Offload offload;
  if (!loadOffload(body, &offload) || !isTooBig(offload, frame, bytes, mtu)) return false;
  drop(Counter::dropTooBig, &peer);
  if (++tooBigAnswers_ > tooBigAnswersPerSecondMax) return true;
  uint8_t answer[tooBigAnswerMax];
  const size_t answerBytes = answerTooBig(frame, bytes, mtu, answer);
  if (answerBytes == 0) return true;
  counters_.add(Counter::tooBigAnswered);
  writeTap(network, VnetHeader{}, answer, answerBytes);
  return true;
}

// `since`: when the frame came, for one that waited.
void Datapath::sendUnicast(Peer &peer, uint16_t network, const uint8_t *body, size_t length, Micros since) {
  Session *session = peer.current;
  if (session == nullptr) {
    wantSession(peer);
    return queueFrame(peer, network, body, length, false, since);
  }
  // Marks the direct path as used, so it is probed often, and hole punching goes on, while a relay replaces it.
  peer.path.lastUse = now_;
  bool isComing = false;
  Peer *hop = chooseHop(peer, nullptr, &isComing);
  peer.hopInUse = hop == nullptr ? 0 : hop->shortId;
  if (hop == nullptr && isComing) return queueFrame(peer, network, body, length, false, since);
  if (hop == nullptr) return drop(Counter::dropNoRoute, &peer);
  // Frames that waited for this hop's session or path go first.
  sendPending(peer);
  hop->path.lastUse = now_;
  const bool direct = hop == &peer;
  if (direct) zeroCopyPeer_ = &peer;
  const Fragmentation fragments(length, direct ? hop->mtu.size() - directOverhead : relayedMtu(*hop) - relayOverhead);
  const uint32_t frame = nextFrame_++;
  for (size_t i = 0; i < fragments.count; i++) {
    const size_t bytes = fragments.bytesOf(i);
    const size_t content = hopDirectBytes + fragmentHeaderBytes + bytes;
    const size_t inner = recordBytes(*session, recordData, content);
    const size_t outerContent = hopRelayBytes + inner;
    uint8_t *record;
    uint8_t *outer = nullptr;
    if (direct) {
      record = outbox_.reserve(peer.endpoint, inner);
    } else {
      outer = outbox_.reserve(hop->endpoint, recordBytes(*hop->current, recordData, outerContent));
      record = outer + headerBytes + hopRelayBytes;
    }
    uint8_t *at = record + headerBytes;
    writeFragment(at, network, frame, i, fragments);
    memcpy(at + hopDirectBytes + fragmentHeaderBytes, body + i * fragments.stride, bytes);
    finishRecord(record, *session, recordData, content);
    if (direct) continue;
    uint8_t *relay = outer + headerBytes;
    store32(relay, static_cast<uint32_t>(hopRelay) << 24 | static_cast<uint32_t>(hopLimitStart) << 16);
    store32(relay + 4, shortId_);
    store32(relay + 8, peer.shortId);
    finishRecord(outer, *hop->current, recordData, outerContent);
  }
}

void Datapath::sendFlood(uint16_t network, const uint8_t *body, size_t length) {
  auto found = floods_.find(shortId_);
  if (found == floods_.end()) return;
  const size_t hops = found->second.size();
  const Micros began = monotonicMicros();
  const uint64_t mac = loadMac(body + bodyHeaderBytes + 6);
  if (!ownFloods_.admits(mac, length, hops, floodTime_.isLeft(began), began)) return drop(Counter::dropFloodLimited);
  counters_.add(Counter::floodsOut);
  size_t mtu = underlayMtu_;
  const bool isRelayed = hops < peers_.size();
  for (uint32_t shortId : found->second) {
    const Peer *hop = findPeer(shortId);
    if (hop != nullptr && hop->endpoint.isSet()) mtu = std::min(mtu, isRelayed ? relayedMtu(*hop) : hop->mtu.size());
  }
  const Fragmentation fragments(length, mtu - floodOverhead);
  const uint32_t frame = nextFrame_++;
  for (size_t i = 0; i < fragments.count; i++) {
    const size_t bytes = fragments.bytesOf(i);
    uint8_t *content = scratch_.get();
    store32(content, static_cast<uint32_t>(hopFlood) << 24 | static_cast<uint32_t>(hopLimitStart) << 16);
    store16(content + hopNetworkAt, network);
    store32(content + 4, shortId_);
    store32(content + 8, floodEpoch_);
    store32(content + 12, floodCount_);
    if (++floodCount_ == 0) floodEpoch_ = randombytes_random();
    writeFragmentHeader(content + hopFloodBytes, frame, i, fragments);
    memcpy(content + hopFloodBytes + fragmentHeaderBytes, body + i * fragments.stride, bytes);
    for (uint32_t shortId : found->second) {
      Peer *hop = findPeer(shortId);
      if (hop != nullptr) sendFloodFragment(*hop, content, hopFloodBytes + fragmentHeaderBytes + bytes, now_);
    }
  }
  floodTime_.spend(began, monotonicMicros());
}

// `content`: hop record and fragment, not sealed yet.
void Datapath::sendFloodFragment(Peer &hop, const uint8_t *content, size_t length, Micros since) {
  if (hop.current == nullptr) {
    wantSession(hop);
    return queueFrame(hop, load16(content + hopNetworkAt), content, length, true, since);
  }
  if (!hop.endpoint.isSet()) return drop(Counter::dropNoRoute, &hop);
  sendRecord(hop, content, length);
}

// Sends a data record to a neighbour. A relayed record may be longer than the path's MTU.
void Datapath::sendRecord(Peer &hop, const uint8_t *content, size_t length) {
  const size_t bytes = recordBytes(*hop.current, recordData, length);
  if (bytes > Udp::datagramBytesMax) return drop(Counter::dropMalformed);
  if (!isRelayedHeartbeat(content, length)) hop.path.lastUse = now_;
  const bool fits = bytes + underlayHeaderBytes <= hop.mtu.size();
  if (!fits) outbox_.flush();
  uint8_t *record = outbox_.reserve(hop.endpoint, bytes);
  memcpy(record + headerBytes, content, length);
  finishRecord(record, *hop.current, recordData, length);
  if (!fits) outbox_.flushFragmented(std::max(hop.mtu.size(), PathMtu::base));
}

// Path selection: the first working hop in the order of the routes; never `except`, which the record came from. `isComing` is
// set when a hop lacks a session and one was asked for.
//
// - A direct path that never answered, to a peer without a control connection, is used only if no relay answers or may do so
//   in a moment: a frame that waits is not lost.
// - The TCP fallback is slow, so a source prefers any hop that UDP reaches. A relay does not, or frames for a host without UDP
//   would go in circles.
// - A source takes the relay with the lowest cost (relay.cc). A relay keeps to the order of the routes, along which distances
//   shrink, so that frames do not go in circles.
Peer *Datapath::chooseHop(Peer &destination, const Peer *except, bool *isComing) {
  Peer *unproven = nullptr, *slow = nullptr;
  for (uint32_t shortId : destination.hops) {
    Peer *hop = shortId == destination.shortId ? &destination : findPeer(shortId);
    if (hop == nullptr || hop == except || !hop->endpoint.isSet()) continue;
    if (hop->current == nullptr) {
      wantSession(*hop);
      *isComing = true;
      continue;
    }
    const bool isRelay = hop != &destination;
    if (isRelay && !hop->current->peerRelays) continue;
    if (hop->path.state == PathState::dead || (hop->path.state == PathState::unknown && unproven != nullptr)) continue;
    if (hop->endpoint.isTcpFallback && except == nullptr) {
      slow = slow == nullptr ? hop : slow;
      continue;
    }
    if (isRelay && except != nullptr) return hop;
    // A peer with TCP fallback answers probes through relays, so silence means that no relay leads there.
    if (isRelay && slow == &destination && !mayRelay(destination)) return slow;
    if (isRelay) return relayTo(destination, *hop);
    if (hop->path.state == PathState::alive || isLinked(*hop)) return hop;
    unproven = hop;
  }
  if (slow != nullptr) return slow;
  return *isComing ? nullptr : unproven;
}

// Whether a control connection leads to the peer: our floods go to these peers.
bool Datapath::isLinked(const Peer &peer) const {
  const auto found = floods_.find(shortId_);
  return found != floods_.end() && std::count(found->second.begin(), found->second.end(), peer.shortId) > 0;
}

void Datapath::wantSession(Peer &peer) {
  if (peer.lastWanted != 0 && now_ - peer.lastWanted < wantInterval) return;
  peer.lastWanted = now_;
  emitSessionWanted(peer);
}

void Datapath::queueFrame(Peer &peer, uint16_t network, const uint8_t *bytes, size_t length, bool flood, Micros since) {
  PendingFrame frame{{bytes, bytes + length}, flood, since, network};
  if (!peer.pending.add(std::move(frame))) drop(Counter::dropQueueFull, &peer);
}

void Datapath::sendPending(Peer &peer) {
  if (peer.current == nullptr || peer.pending.isEmpty()) return;
  for (const PendingFrame &frame : peer.pending.take()) {
    if (frame.flood) {
      sendFloodFragment(peer, frame.bytes.data(), frame.bytes.size(), frame.since);
    } else {
      sendUnicast(peer, frame.network, frame.bytes.data(), frame.bytes.size(), frame.since);
    }
  }
}

size_t Datapath::recordBytes(const Session &session, RecordType type, size_t content) const {
  const bool sealed = type == recordHeartbeat || session.suite != Suite::none;
  return headerBytes + content + (sealed ? tagBytes : 0);
}

void Datapath::writeHeader(uint8_t *record, Session &session, RecordType type) {
  record[0] = wireVersion;
  record[1] = type;
  store16(record + 2, 0);
  store32(record + 4, session.remoteIndex);
  store64(record + 8, ++session.sent);
}

void Datapath::finishRecord(uint8_t *record, Session &session, RecordType type, size_t content) {
  writeHeader(record, session, type);
  if (type == recordHeartbeat || session.suite != Suite::none) session.sendKey.seal(record, content);
}

}  // namespace weave
