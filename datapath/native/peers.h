// The peers and the flood trees as the router pushes them, and this host's own place among them.
#pragma once
#include <memory>
#include <unordered_map>
#include <vector>

#include "peer.h"

namespace weave {

// The router pushes only as much as its mesh has; the limit holds if it is wrong.
constexpr size_t peersMax = 16384;

using PeerTable = std::unordered_map<uint32_t, std::unique_ptr<Peer>>;
// By source: the hops that its broadcasts are forwarded to.
using FloodTable = std::unordered_map<uint32_t, std::vector<uint32_t>>;

class Peers {
 public:
  explicit Peers(size_t underlayMtu) : underlayMtu_(underlayMtu) {}

  // This host's short id; 0 until the router sets it.
  uint32_t ownId() const { return ownId_; }
  void setOwnId(uint32_t shortId) { ownId_ = shortId; }
  // The largest MTU of any interface towards peers.
  size_t underlayMtu() const { return underlayMtu_; }
  void setUnderlayMtu(size_t mtu);

  // Null when it is unknown.
  Peer *find(uint32_t shortId) const;
  Peer *find(const HostKey &key) const;
  // Finds the peer or creates it. Null when the table is full.
  Peer *add(uint32_t shortId, const HostKey &key);
  // No other part may point to it any more: see `Datapath::removePeer`.
  void remove(uint32_t shortId);
  const PeerTable &all() const { return peers_; }
  size_t size() const { return peers_.size(); }

  void setFlood(uint32_t source, std::vector<uint32_t> hops);
  void removeFlood(uint32_t source);
  // The hops that floods of `source` are forwarded to; null when the router set none.
  const std::vector<uint32_t> *floodHops(uint32_t source) const;
  const FloodTable &floods() const { return floods_; }
  // Whether a control connection leads to the peer: our floods go to these peers.
  bool isLinked(const Peer &peer) const;

  // Whether floods of the network reach all of its hosts: none of them would have to pass a host that is confined to others.
  bool mayFlood(uint16_t network) const;

  // Totals over all peers: bytes of frames that lack fragments, and of frames that wait to be sent.
  size_t unfinishedBytes() const { return unfinishedBytes_; }
  size_t pendingBytes() const { return pendingBytes_; }

 private:
  uint32_t ownId_ = 0;
  size_t underlayMtu_;
  // Both outlive the peers, which count in them.
  size_t unfinishedBytes_ = 0;
  size_t pendingBytes_ = 0;
  PeerTable peers_;
  std::unordered_map<HostKey, Peer *, HostKeyHash> byKey_;
  FloodTable floods_;
};

}  // namespace weave
