#include "peers.h"

#include <algorithm>

namespace weave {

void Peers::setUnderlayMtu(size_t mtu) {
  underlayMtu_ = mtu;
  for (const auto &entry : peers_) entry.second->mtu.setCeiling(mtu);
}

Peer *Peers::find(uint32_t shortId) const {
  auto found = peers_.find(shortId);
  return found == peers_.end() ? nullptr : found->second.get();
}

Peer *Peers::find(const HostKey &key) const {
  auto found = byKey_.find(key);
  return found == byKey_.end() ? nullptr : found->second;
}

Peer *Peers::add(uint32_t shortId, const HostKey &key) {
  if (Peer *known = find(shortId)) return byKey_[key] = known;
  if (peers_.size() >= peersMax) return nullptr;
  std::unique_ptr<Peer> &peer = peers_[shortId] = std::make_unique<Peer>(unfinishedBytes_, pendingBytes_);
  peer->shortId = shortId;
  peer->key = key;
  peer->mtu.setCeiling(underlayMtu_);
  return byKey_[key] = peer.get();
}

void Peers::remove(uint32_t shortId) {
  const Peer *peer = find(shortId);
  // A host that has changed its short id has two entries for a while, so its key may point to the other entry.
  if (peer != nullptr && find(peer->key) == peer) byKey_.erase(peer->key);
  peers_.erase(shortId);
}

void Peers::setFlood(uint32_t source, std::vector<uint32_t> hops) {
  if (floods_.size() > peersMax && !floods_.contains(source)) return;
  floods_[source] = std::move(hops);
}

void Peers::removeFlood(uint32_t source) { floods_.erase(source); }

const std::vector<uint32_t> *Peers::floodHops(uint32_t source) const {
  const auto found = floods_.find(source);
  return found == floods_.end() ? nullptr : &found->second;
}

bool Peers::isLinked(const Peer &peer) const {
  const std::vector<uint32_t> *hops = floodHops(ownId_);
  return hops != nullptr && std::count(hops->begin(), hops->end(), peer.shortId) > 0;
}

bool Peers::mayFlood(uint16_t network) const {
  const std::vector<uint32_t> *hops = floodHops(ownId_);
  if (hops == nullptr || hops->size() >= peers_.size()) return true;
  return std::ranges::all_of(peers_, [=](const auto &entry) { return entry.second->mayJoin(network); });
}

}  // namespace weave
