#include "direct_paths.h"

#include <utility>

#include "../counters.h"
#include "../frames/datagram.h"
#include "../nat/nat_mappings.h"
#include "../paths/own_addresses.h"
#include "../paths/relay.h"
#include "../process/events.h"
#include "../sending/datagram_sender.h"
#include "../tables/peers.h"

namespace weave {
namespace {

constexpr unsigned echoesToRevive = 2;

}  // namespace

void DirectPaths::sendRequest(Peer &peer) {
  DirectPath &path = peer.path;
  if (path.noteRequest(now_) && path.state == PathState::alive) events_.notePathNews();
  while (path.id == 0) path.id = randombytes_random();
  if (!own_.mayProbe(peer, peer.endpoint)) {
    // The endpoint is a private address that this host must not probe (own_addresses.h). Mark the path dead, so that no
    // frames go there either.
    return setState(peer, PathState::dead);
  }
  natMappings_.addEndpoint(peer);
  uint8_t heartbeat[heartbeatBytes] = {};
  writeRequest(heartbeat, path.id, now_);
  const auto sendFrom = [&](const LocalIp &source) {
    Address to = peer.endpoint;
    to.local = source;
    datagrams_.sendHeartbeat(*peer.current, to, heartbeat, heartbeatBytes);
  };
  sendFrom(peer.endpoint.local);
  if (!path.isSuspect(now_)) return;
  // The path is not alive or is about to fail, so the request is also sent from other source addresses, and the first
  // echo selects the source. On a host with one address the duplicate still helps against loss.
  const bool wasAsked = path.askedAt != 0 && now_ - path.askedAt < keepAliveMax;
  if (wasAsked && path.askedIp != peer.endpoint.local) sendFrom(path.askedIp);
  if (peer.endpoint.hasLocal()) sendFrom({});
}

void DirectPaths::watch(uint32_t shortId) {
  Peer *peer = peers_.find(shortId);
  if (peer == nullptr || peer->current == nullptr || !peer->endpoint.isSet()) return;
  if (!peer->path.isProbedQuickly(now_)) sendRequest(*peer);
  peer->path.watchedAt = now_;
}

void DirectPaths::sendEcho(Session &session, const uint8_t *request, size_t length, const Address &to) {
  uint8_t echo[heartbeatBytes + 1 + addressBytes] = {};
  echo[0] = heartbeatEcho;
  echo[1] = relay_.load();
  store16(echo + 2, static_cast<uint16_t>(headerBytes + length + tagBytes));
  memcpy(echo + 4, request + 4, heartbeatBytes - 4);
  if (to.isTcpFallback) return datagrams_.sendHeartbeat(session, to, echo, heartbeatBytes);
  echo[heartbeatBytes] = 1;
  storeAddress(echo + heartbeatBytes + 1, to);
  datagrams_.sendHeartbeat(session, to, echo, sizeof echo);
}

void DirectPaths::noteEcho(Peer &peer, Micros sent) {
  DirectPath &path = peer.path;
  path.answered(now_, sent);
  path.answeredRequest = sent;
  path.echoesInRow = path.echoesInRow < echoesToRevive ? path.echoesInRow + 1 : echoesToRevive;
  if (path.state == PathState::unknown || (path.state == PathState::dead && path.echoesInRow >= echoesToRevive)) {
    setState(peer, PathState::alive);
  }
}

void DirectPaths::setState(Peer &peer, PathState state) {
  if (peer.path.state == state) return;
  peer.path.state = state;
  events_.notePathNews();
  peer.path.echoesInRow = 0;
  peer.resetHolePunching();
  if (state == PathState::dead) {
    counters_.add(Counter::pathsDied);
    peer.mtu.restart();
    peer.candidates.restart();
    PendingFrame flood = std::exchange(peer.shortFlood, {});
    if (!flood.bytes.empty() && now_ - std::exchange(flood.since, now_) < 2 * peer.path.silenceMax()) {
      peer.pending.add(std::move(flood));
    }
  }
  events_.path(peer.shortId, state == PathState::alive);
}

}  // namespace weave
