// Changes that the router pushes. A peer that is set again keeps its sessions, counters and the state of its path, unless its
// endpoint changes: then the path is unknown again.
#include <sodium.h>

#include <algorithm>

#include "datapath.h"

namespace weave {

void Datapath::configure(uint32_t shortId, bool requireSealed) {
  shortId_ = shortId;
  requireSealed_ = requireSealed;
  // An unsealed session of an earlier router is no longer used if sealing is required.
  for (auto &entry : peers_) chooseCurrent(*entry.second);
}

// The MAC that a peer's name is; 0 if it is none.
static uint64_t macNamed(const std::string &name) {
  uint8_t bytes[6];
  size_t length = 0;
  const bool isHex = sodium_hex2bin(bytes, sizeof bytes, name.data(), name.size(), ":", &length, nullptr) == 0;
  return isHex && length == sizeof bytes ? loadMac(bytes) : 0;
}

// A peer's bridge has the peer's name as MAC in every network, so frames from others cannot move that MAC.
int64_t Datapath::ownerOf(uint64_t mac) const {
  auto named = names_.find(withoutNetwork(mac));
  return named == names_.end() ? macs_.ownerOf(mac) : static_cast<int64_t>(named->second);
}

Peer *Datapath::findPeer(uint32_t shortId) {
  auto found = peers_.find(shortId);
  return found == peers_.end() ? nullptr : found->second.get();
}

// Successive records mostly have the same session.
Session *Datapath::findSession(uint32_t localIndex) {
  if (lastSession_ != nullptr && lastSession_->localIndex == localIndex) return lastSession_;
  auto found = sessions_.find(localIndex);
  return found == sessions_.end() ? nullptr : lastSession_ = found->second.get();
}

void Datapath::setPeer(PeerEntry entry) {
  const uint32_t shortId = entry.shortId;
  if (peers_.size() >= peersMax && findPeer(shortId) == nullptr) return;
  std::unique_ptr<Peer> &slot = peers_[shortId];
  if (!slot) {
    slot.reset(new Peer(unfinishedBytes_, pendingTotal_));
    slot->shortId = shortId;
    slot->mtu.setCeiling(underlayMtu_);
  }
  Peer &peer = *slot;
  if (peer.name != entry.name) {
    names_.erase(macNamed(peer.name));
    if (const uint64_t mac = macNamed(entry.name)) names_[mac] = shortId;
    peer.name = std::move(entry.name);
  }
  peer.hops = std::move(entry.hops);
  peer.relays.setHops(peer.hops, shortId);
  if (peer.configured != entry.endpoint) configureEndpoint(peer, entry.endpoint);
}

void Datapath::removePeer(uint32_t shortId) {
  Peer *peer = findPeer(shortId);
  if (peer == nullptr) return;
  if (peer->fast.agreed) leaveFastPath(*peer);
  const std::vector<Session *> sessions = peer->sessions;
  for (Session *session : sessions) sessions_.erase(session->localIndex);
  lastSession_ = nullptr;
  macs_.forgetOwner(shortId);
  auto named = names_.find(macNamed(peer->name));
  if (named != names_.end() && named->second == shortId) names_.erase(named);
  if (zeroCopyPeer_ == peer) zeroCopyPeer_ = nullptr;
  peers_.erase(shortId);
}

void Datapath::setSession(std::unique_ptr<Session> session) {
  Peer *peer = findPeer(session->peer);
  if (peer == nullptr || sessions_.size() >= sessionsMax) return counters_.add(Counter::sessionsRefused);
  auto found = sessions_.find(session->localIndex);
  if (found != sessions_.end() && found->second->peer == session->peer) {
    // Known: keys, counters and lifetime stay, because a counter that starts again would repeat nonces.
    if (session->sending) startSending(*found->second);
    return;
  }
  if (!usedKeys_.take(session->sendKey.bytes(), keyBytes)) return counters_.add(Counter::sessionsRefused);
  eraseSession(session->localIndex);
  if (peer->sessions.size() >= sessionsPerPeerMax) eraseSession(peer->sessions.front()->localIndex);
  session->expires = now_ + session->lifetime;
  session->order = ++sessionOrder_;
  session->owner = peer;
  const bool sending = session->sending;
  session->sending = false;
  Session *fresh = session.get();
  sessions_[fresh->localIndex] = std::move(session);
  peer->sessions.push_back(fresh);
  if (sending) startSending(*fresh);
}

// The newest sending session is used, so one that is confirmed late does not replace its successor.
void Datapath::startSending(Session &session) {
  if (session.sending) return;
  session.sending = true;
  chooseCurrent(*session.owner);
  probeSession(session);
  sendPending(*session.owner);
}

void Datapath::removeSession(uint32_t localIndex) { eraseSession(localIndex); }

void Datapath::eraseSession(uint32_t localIndex) {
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
    setPathState(peer, PathState::dead);
    peer.path = DirectPath{};
    peer.mtu.restart();
    peer.path.lastUse = lastUse;
  }
  lastSession_ = nullptr;
  sessions_.erase(found);
}

void Datapath::chooseCurrent(Peer &peer) {
  peer.current = nullptr;
  for (Session *session : peer.sessions) {
    const bool mayCarry = session->sending && !(requireSealed_ && session->suite == Suite::none);
    if (mayCarry && (peer.current == nullptr || session->order > peer.current->order)) peer.current = session;
  }
}

// Always reports, because the router waits for the result.
void Datapath::takeTaps() {
  uint16_t network;
  for (std::vector<int> queues; tapInbox_.take(&network, &queues);) {
    taps_.add(network, queues);
    if (taps_.has(network)) multicast_.queriers.try_emplace(network);
  }
  emitNetworks();
}

// The network's device is gone. Its MACs may be elsewhere when it returns, so the router forgets them as well.
void Datapath::removeNetwork(uint16_t network) {
  multicast_.queriers.erase(network);
  multicast_.isReportDue = true;
  taps_.remove(network);
  std::vector<std::pair<uint64_t, uint32_t>> forgotten;
  macs_.forEach([&](uint64_t mac, uint32_t) {
    if (networkOf(mac) == network) forgotten.emplace_back(mac, 0);
  });
  macs_.forgetNetwork(network);
  emitMacs(forgotten);
  emitNetworks();
}

void Datapath::setAddresses(bool isWhole, const uint8_t *ipv6Prefix, const std::vector<AddressBlock> &blocks) {
  if (isWhole) addresses_.clear();
  addresses_.setPrefix(ipv6Prefix);
  for (const AddressBlock &block : blocks) addresses_.set(block);
}

void Datapath::setUnderlayMtu(size_t mtu) {
  underlayMtu_ = mtu;
  for (auto &entry : peers_) entry.second->mtu.setCeiling(mtu);
}

void Datapath::setOwnAddresses(std::vector<Address> addresses) {
  for (Address &address : addresses) address.port = options_.port;
  if (addresses == ownAddresses_) return;
  ownAddresses_ = std::move(addresses);
  for (auto &entry : peers_) {
    // A peer that never answered may answer now, and one with an idle path must learn our new address.
    entry.second->resetHolePunching();
    probePath(entry.first);
  }
}

void Datapath::setFlood(uint32_t source, std::vector<uint32_t> hops) {
  if (floods_.size() > peersMax && floods_.count(source) == 0) return;
  floods_[source] = std::move(hops);
}

void Datapath::removeFlood(uint32_t source) { floods_.erase(source); }

}  // namespace weave
