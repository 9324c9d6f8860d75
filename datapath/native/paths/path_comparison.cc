#include "path_comparison.h"

#include "../counters.h"
#include "../nat/endpoint.h"
#include "../process/events.h"
#include "../sending/datagram_sender.h"
#include "../tables/peers.h"
#include "hop_selector.h"
#include "own_addresses.h"

namespace weave {
namespace {

// A relay is abandoned if it drops more than half of the data, measured over at least this many datagrams and at least
// this time. Chance, a short outage or TCP's slow start do not cause such loss.
constexpr uint32_t deliveryCheckDatagrams = 20;
constexpr Micros deliveryCheckLasts = 5_s;
// A direct path that has been silent for this long is no longer measured. The next exchange of addresses may find it
// again (hole_punching.h).
constexpr Micros deadPathKeptFor = 60_s;

bool isMarkedRelayed(const uint8_t *heartbeat) { return (heartbeat[8] & heartbeatIsRelayed) != 0; }

uint32_t sequenceOf(const uint8_t *heartbeat) { return load16(heartbeat + 8) & measurementSequenceMask; }

uint32_t pathIdOf(const uint8_t *heartbeat) { return load16(heartbeat + 10); }

MeasurementEcho readEcho(const uint8_t *echo) {
  return {pathIdOf(echo), sequenceOf(echo), echo[1], load32(echo + 12), load16(echo + 2)};
}

}  // namespace

void PathComparison::tick(Peer &peer) {
  const DirectPath &direct = peer.path;
  const bool isUnanswered = direct.unanswered >= unansweredMin && direct.isOverdue(now_);
  // Any relay is better than the TCP fallback.
  const bool needsRelay = peer.endpoint.isTcpFallback || isUnanswered || (peer.hopInUse != 0 && peer.hopInUse != peer.shortId);
  // Paths are compared while there is traffic. They are also compared if the router watches an idle path that needs a
  // relay, so that it can show which relays would work.
  const bool isCompared = peer.current != nullptr && (peer.hasTraffic(now_) || (needsRelay && direct.isWatched(now_)));
  if (!isCompared && peer.isCompared) peer.choice.forgetMeasurements();
  peer.isCompared = isCompared;
  if (!isCompared) return;

  noteLoad(peer);
  updateDirectPaths(peer);
  const Address *endpoint = peer.isReachedByUdp() ? &peer.endpoint : nullptr;
  const Micros lostAt = std::max(direct.lostAt, peer.fast.live ? peer.fast.lostAt : 0);
  peer.choice.update(now_, {endpoint, needsRelay, !own_.protectsPlaintext(peer), lostAt, peer.load.bytesPerSecond},
                     hops_.signsOfRelay());
  sendRequests(peer);
  const bool wasDetour = peer.choice.isDetour();
  if (!wasDetour) peer.deliveryCheck = {};
  const Path *better = peer.choice.improve(now_);
  if (better != nullptr && better->address != peer.endpoint) endpoints_.moveTo(peer, better->address, better->roundTrip.latest());
  if (better == nullptr && peer.choice.isDetour() == wasDetour) return;
  counters_.add(Counter::pathMoves);
  events_.notePathNews();
}

// Ignores a measurement that is marked as relayed but arrived directly; `receiveRelayed` ignores the reverse. A relay
// could unwrap or wrap a heartbeat, and must not be able to make the other path look good that way.
void PathComparison::receive(Session &session, const uint8_t *content, const Address &from) {
  if (isMarkedRelayed(content) || from.isTcpFallback) return;
  Peer &peer = *session.owner;
  if (content[0] == heartbeatMeasurementEcho) return void(peer.choice.receiveEcho(readEcho(content), false, now_));
  uint8_t echo[heartbeatBytes] = {};
  writeEcho(session, content, echo);
  datagrams_.sendHeartbeat(session, from, echo, heartbeatBytes);
}

void PathComparison::receiveRelayed(Session &session, Peer &via, uint16_t mtu, const uint8_t *content) {
  if (!isMarkedRelayed(content)) return;
  Peer &peer = *session.owner;
  if (content[0] == heartbeatMeasurementEcho) {
    const Path *path = peer.choice.receiveEcho(readEcho(content), true, now_);
    if (path != nullptr && peer.choice.isDetour() && path->relay == peer.choice.relay())
      checkDelivery(session, load32(content + 4));
    return;
  }
  if (via.current == nullptr || !via.endpoint.isSet()) return;
  uint8_t echo[heartbeatBytes] = {};
  writeEcho(session, content, echo);
  store16(echo + 2, mtu);
  datagrams_.sendHeartbeatBy(via, session, echo, heartbeatBytes);
}

// Checks that a relay which has replaced a direct path also delivers data. Measurements do not prove that: a relay can
// tell them from data, and a relay with a rate limit always passes them. `missing` is the number of our relayed data
// datagrams that the peer has not received, as the peer reported it in an echo through the relay in use.
void PathComparison::checkDelivery(const Session &session, uint32_t missing) {
  Peer &peer = *session.owner;
  DeliveryCheck &check = peer.deliveryCheck;
  const uint32_t relay = peer.choice.relay();
  if (check.relay == relay && check.session == session.localIndex) {
    const uint32_t sent = session.relayedOut - check.sent;
    if (sent < deliveryCheckDatagrams || now_ - check.at < deliveryCheckLasts) return;
    const int64_t lost = static_cast<int32_t>(missing - check.missing);
    if (2 * lost > sent) peer.choice.distrustRelay(now_);
  }
  check = {session.localIndex, relay, session.relayedOut, missing, now_};
}

void PathComparison::noteLoad(Peer &peer) {
  PeerLoad &load = peer.load;
  if (now_ - load.countedAt < 1_s) return;
  const uint64_t bytes = peer.traffic.bytesOut + peer.traffic.relayedBytes + peer.traffic.floodBytesOut;
  load.bytesPerSecond = (bytes - load.bytes) * 1_s / (now_ - load.countedAt);
  // This thread does not see the traffic on the fast path. So a busy fast path counts as `loadedBytesPerSecond`, the
  // lowest rate at which our own traffic is considered a possible cause of loss or delay.
  if (peer.fast.live && peer.fast.busy) load.bytesPerSecond += loadedBytesPerSecond;
  load.bytes = bytes;
  load.countedAt = now_;
}

void PathComparison::updateDirectPaths(Peer &peer) {
  const auto hasJustAnswered = [this](const Candidate &candidate) {
    return candidate.validatedAt != 0 && now_ - candidate.validatedAt < validatedFor;
  };
  peer.choice.removeDirect([&](const Path &path) {
    if (path.address == peer.endpoint) return false;
    const bool isLongDead = path.state == PathState::dead && now_ - path.lastEcho > deadPathKeptFor;
    if (isLongDead) peer.resetHolePunching();
    return isLongDead || !mayTake(peer, path.address);
  });
  if (!peer.isReachedByUdp()) return;
  peer.choice.setDirect(peer.endpoint, own_.kindOf(peer, peer.endpoint), true);
  for (const Candidate &candidate : peer.candidates.all()) {
    if (!hasJustAnswered(candidate) || !mayTake(peer, candidate.address)) continue;
    peer.choice.setDirect(candidate.address, own_.kindOf(peer, candidate.address), false);
  }
}

// Whether the comparison may move traffic to this address. Unencrypted traffic must not leave the network that the user
// chose for it just because another network is faster.
bool PathComparison::mayTake(const Peer &peer, const Address &address) const {
  if (address.isTcpFallback || own_.protectsPlaintext(peer)) return false;
  return peer.current->suite != Suite::none || address == peer.configured || isPrivate(own_.kindOf(peer, address));
}

void PathComparison::sendRequests(Peer &peer) {
  for (const auto &[path, sequence] : peer.choice.due(now_)) {
    uint8_t request[heartbeatBytes] = {heartbeatMeasurement};
    store32(request + 4, peer.current->relayedOut);
    store16(request + 8, static_cast<uint16_t>(sequence));
    store16(request + 10, path->id);
    if (path->isRelay()) {
      datagrams_.sendHeartbeatBy(*peers_.find(path->relay), *peer.current, request, heartbeatBytes);
    } else if (own_.mayProbe(peer, path->address)) {
      datagrams_.sendHeartbeat(*peer.current, path->address, request, heartbeatBytes);
    }
  }
  // Requests a session with each relay that is worth measuring. Without a session it could be neither measured nor used
  // at once.
  for (const Path &path : peer.choice.paths()) {
    Peer *relay = path.isRelay() && peer.choice.isWanted(path, now_) ? peers_.find(path.relay) : nullptr;
    if (relay == nullptr) continue;
    relay->path.relayAt = now_;
    if (relay->current == nullptr && relay->endpoint.isSet()) hops_.wantSession(*relay);
  }
}

// Writes the echo of a measurement request into `echo`, which must be filled with zeros.
void PathComparison::writeEcho(const Session &session, const uint8_t *request, uint8_t *echo) const {
  echo[0] = heartbeatMeasurementEcho;
  echo[1] = session.owner->arrivedRequests.add(pathIdOf(request), sequenceOf(request));
  store32(echo + 4, load32(request + 4) - session.relayedIn);
  memcpy(echo + 8, request + 8, 4);
  store32(echo + 12, static_cast<uint32_t>(now_));
}

}  // namespace weave
