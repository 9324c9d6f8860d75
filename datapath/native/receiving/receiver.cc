#include "receiver.h"

#include "../counters.h"
#include "../frames/compact_frame.h"
#include "../io/tcp_fallback.h"
#include "../liveness/heartbeat.h"
#include "../multicast/flood_rate_limit.h"
#include "../nat/probes.h"
#include "../paths/hop_selector.h"
#include "../paths/relay.h"
#include "../sending/sender.h"
#include "../sessions/authenticator.h"
#include "../sessions/sessions.h"
#include "../tables/mac_table.h"
#include "../tables/peers.h"
#include "assembler.h"

namespace weave {
namespace {

// Returns the source MAC of the frame that begins in this flood fragment, for the rate limit. Returns 0 if the fragment
// is too short.
uint64_t sourceMacOf(const uint8_t *content, size_t length) {
  constexpr size_t at = hopFloodBytes + fragmentHeaderBytes + bodyHeaderBytes + 6;
  return length < at + 6 ? 0 : loadMac(content + at);
}

}  // namespace

void Receiver::receive(uint8_t *datagram, size_t length, const Address &from) {
  if (length > headerBytes && datagram[0] == wireVersion && datagram[1] == datagramProbe)
    return probes_.receive(datagram, length, from);
  size_t content = 0;
  Session *session = authenticator_.open(datagram, length, &from, &content);
  if (session == nullptr) return;
  uint8_t *at = datagram + headerBytes;
  if (datagram[1] == datagramHeartbeat) return heartbeats_.receive(*session, at, content, from);
  if (isCompact(datagram[1])) return receiveHop(*session, datagram, expandCompact(datagram, content));
  receiveHop(*session, at, content);
}

void Receiver::receiveTcpFallback(uint32_t shortId, std::vector<uint8_t> &batch) {
  const bool isValid = TcpFallback::forEachDatagram(batch, [&](uint8_t *datagram, size_t length) {
    const Session *session = length <= headerBytes ? nullptr : sessions_.find(load32(datagram + 4));
    if (session == nullptr || session->peer != shortId) return counters_.add(Counter::dropUnknownSession);
    receive(datagram, length, tcpFallbackTo(shortId));
  });
  if (!isValid) return counters_.add(Counter::dropMalformed);
  assembler_.endBatch();
}

void Receiver::receiveHop(Session &session, uint8_t *content, size_t length) {
  if (length < hopDirectBytes) return counters_.add(Counter::dropMalformed);
  if (peers_.ownId() == 0) return counters_.add(Counter::dropNotConfigured);
  if (!isRelayedHeartbeat(content, length)) session.owner->path.lastUse = now_;
  switch (content[0]) {
    case hopDirect: return receiveDirect(*session.owner, content, length);
    case hopRelay: return receiveRelay(session, content, length);
    case hopFlood: return receiveFlood(session, content, length);
    default: return counters_.add(Counter::dropVersion);
  }
}

void Receiver::receiveDirect(Peer &source, const uint8_t *content, size_t length) {
  const uint16_t network = load16(content + hopNetworkAt);
  if (!source.mayJoin(network)) return counters_.drop(Counter::dropConfined, source.drops);
  assembler_.addUnicast(source, network, content + hopDirectBytes, length - hopDirectBytes);
}

void Receiver::receiveRelay(Session &session, uint8_t *content, size_t length) {
  if (length < hopRelayBytes) return counters_.add(Counter::dropMalformed);
  const uint32_t source = load32(content + 4);
  const uint32_t destination = load32(content + 8);
  if (source == peers_.ownId()) return counters_.add(Counter::dropOwnSource);
  Peer &from = *session.owner;
  if (destination == peers_.ownId()) return receiveInner(source, from, content, length);
  relay_.forward(from, destination, content, length);
}

// Handles a datagram for this host that came through a relay and is sealed end to end. If we have no session with its
// source, we ask the router for a new session, because the source would not notice the problem by itself.
void Receiver::receiveInner(uint32_t source, Peer &via, uint8_t *outer, size_t length) {
  uint8_t *datagram = outer + hopRelayBytes;
  size_t content = 0;
  Session *session = authenticator_.open(datagram, length - hopRelayBytes, nullptr, &content);
  if (session == nullptr) {
    Peer *peer = peers_.find(source);
    if (peer != nullptr && peer->current == nullptr) hops_.wantSession(*peer);
    return;
  }
  uint8_t *at = datagram + headerBytes;
  if (datagram[1] == datagramHeartbeat) return heartbeats_.receiveRelayed(*session, via, load16(outer + hopMtuAt), at, content);
  if (isCompact(datagram[1])) {
    content = expandCompact(datagram, content);
    at = datagram;
  }
  if (content < hopDirectBytes) return counters_.add(Counter::dropMalformed);
  if (at[0] != hopDirect && at[0] != hopFlood) return counters_.add(Counter::dropVersion);
  session->relayedIn++;
  heartbeats_.noteRelayedData(*session->owner);
  if (at[0] == hopFlood) return receiveFlood(*session, at, content);
  receiveDirect(*session->owner, at, content);
}

void Receiver::receiveFlood(Session &session, uint8_t *content, size_t length) {
  if (length < hopFloodBytes) return counters_.add(Counter::dropMalformed);
  const uint32_t source = load32(content + 4);
  if (source == peers_.ownId()) return counters_.add(Counter::dropOwnSource);
  Peer *peer = peers_.find(source);
  if (peer == nullptr) return counters_.add(Counter::dropUnknownPeer);
  const uint16_t network = load16(content + hopNetworkAt);
  if (!peer->mayJoin(network) || !session.owner->mayJoin(network)) {
    return counters_.drop(Counter::dropConfined, session.owner->drops);
  }
  FloodState &state = assembler_.hasNetwork(network) ? peer->floodsByNetwork[network] : peer->transitFloods;
  if (!state.window.accept(load64(content + 8))) return counters_.add(Counter::dropFloodRepeated);
  const std::vector<uint32_t> *hops = peers_.floodHops(source);
  const size_t copies = 1 + (hops == nullptr ? 0 : hops->size());
  const Micros began = monotonicMicros();
  if (!state.limit.admits(sourceMacOf(content, length), length, copies, floodTime_.isLeft(began), began)) {
    return counters_.drop(Counter::dropFloodLimited, peer->drops);
  }
  if (hops != nullptr && content[1] > 1) {
    content[1]--;
    for (uint32_t shortId : *hops) {
      if (shortId == session.peer || shortId == source) continue;
      Peer *hop = peers_.find(shortId);
      if (hop == nullptr) continue;
      relay_.countFlood(*session.owner, *hop, length);
      sender_.sendFloodFragment(*hop, content, length, now_);
    }
  }
  assembler_.addFlooded(*peer, *session.owner, network, content + hopFloodBytes, length - hopFloodBytes);
  floodTime_.spend(began, monotonicMicros());
}

}  // namespace weave
