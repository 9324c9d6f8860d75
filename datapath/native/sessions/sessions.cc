#include "sessions.h"

#include <algorithm>

#include "../counters.h"
#include "../frames/datagram.h"
#include "../liveness/direct_paths.h"
#include "../nat/nat_mappings.h"
#include "../paths/hop_selector.h"
#include "../paths/own_addresses.h"
#include "../process/events.h"
#include "../sending/datagram_sender.h"
#include "../sending/sender.h"
#include "../tables/peers.h"

namespace weave {
namespace {

// The router pushes only the sessions that its mesh needs; these limits protect against a faulty router.
constexpr size_t sessionsMax = 4 * peersMax;
constexpr size_t sessionsPerPeerMax = 8;
constexpr Micros probeInterval = 1_s;

}  // namespace

void Sessions::set(std::unique_ptr<Session> session) {
  Peer *peer = peers_.find(session->peer);
  if (peer == nullptr || sessions_.size() >= sessionsMax) return counters_.add(Counter::sessionsRefused);
  auto found = sessions_.find(session->localIndex);
  if (found != sessions_.end() && found->second->peer == session->peer) {
    // A known session keeps its keys, counters and lifetime, because a counter that started again would repeat nonces.
    if (session->sending) startSending(*found->second);
    return;
  }
  if (!usedKeys_.take(session->sendKey.bytes(), keyBytes)) return counters_.add(Counter::sessionsRefused);
  remove(session->localIndex);
  if (peer->sessions.size() >= sessionsPerPeerMax) remove(peer->sessions.front()->localIndex);
  session->expires = now_ + session->lifetime;
  session->owner = peer;
  const bool sending = session->sending;
  session->sending = false;
  Session *fresh = session.get();
  sessions_[fresh->localIndex] = std::move(session);
  peer->sessions.push_back(fresh);
  if (sending) startSending(*fresh);
}

void Sessions::remove(uint32_t localIndex) {
  auto found = sessions_.find(localIndex);
  if (found == sessions_.end()) return;
  Session *session = found->second.get();
  Peer &peer = *session->owner;
  auto &list = peer.sessions;
  list.erase(std::remove(list.begin(), list.end(), session), list.end());
  chooseCurrent(peer);
  // Without a session the path cannot be probed, so its state is unknown.
  if (list.empty() && peer.path.state != PathState::unknown) {
    const Micros lastUse = peer.path.lastUse;
    paths_.setState(peer, PathState::dead);
    peer.path = DirectPath{};
    peer.mtu.restart();
    peer.path.lastUse = lastUse;
  }
  sessions_.erase(found);
}

void Sessions::forget(const Peer &peer) {
  for (const Session *session : peer.sessions) sessions_.erase(uint32_t{session->localIndex});
}

Session *Sessions::find(uint32_t localIndex) {
  auto found = sessions_.find(localIndex);
  return found == sessions_.end() ? nullptr : found->second.get();
}

void Sessions::requireSealing(bool isRequired) {
  requireSealed_ = isRequired;
  // If encryption is now required, this stops the use of unencrypted sessions that an earlier router has left behind.
  for (const auto &entry : peers_.all()) chooseCurrent(*entry.second);
}

void Sessions::confirm(Session &session) {
  session.heard = true;
  events_.sessionConfirmed(session.localIndex);
  startSending(session);
}

void Sessions::tick() {
  std::vector<uint32_t> expired;
  for (auto &entry : sessions_) {
    if (now_ >= entry.second->expires) {
      expired.push_back(entry.first);
    } else {
      probe(*entry.second);
    }
  }
  for (uint32_t localIndex : expired) {
    counters_.add(Counter::sessionsExpired);
    remove(localIndex);
  }
}

// Allows sending on the session. The newest such session is the one in use, so an older session that the peer confirms
// late does not replace its successor.
void Sessions::startSending(Session &session) {
  if (session.sending) return;
  session.sending = true;
  chooseCurrent(*session.owner);
  probe(session);
  sender_.sendPending(*session.owner);
}

void Sessions::chooseCurrent(Peer &peer) {
  peer.current = nullptr;
  for (Session *session : peer.sessions) {
    if (session->sending && !(requireSealed_ && session->suite == Suite::none)) peer.current = session;
  }
}

// Sends a heartbeat, directly and through a relay, on a session that we send on but the peer has not used yet. That
// confirms the session to the peer, which then uses it as well.
void Sessions::probe(Session &session) {
  if (!session.sending || session.heard || now_ - session.lastProbe < probeInterval) return;
  Peer &peer = *session.owner;
  session.lastProbe = now_;
  uint8_t heartbeat[heartbeatBytes] = {};
  writeRequest(heartbeat, peer.path.id, now_);
  if (peer.endpoint.isSet() && own_.mayProbe(peer, peer.endpoint)) {
    natMappings_.addEndpoint(peer);
    datagrams_.sendHeartbeat(session, peer.endpoint, heartbeat, heartbeatBytes);
  }
  hops_.sendRelayed(peer, session, heartbeat, heartbeatBytes);
}

}  // namespace weave
