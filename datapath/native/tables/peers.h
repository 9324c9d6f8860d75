// The table of peers and the flood trees, as the router pushes them, and this host's own short id.
#pragma once
#include <memory>
#include <unordered_map>
#include <vector>

#include "peer.h"

namespace weave {

// The most peers in the table. The router pushes only the peers of its mesh; this limit protects against a faulty
// router.
constexpr size_t peersMax = 16384;

using PeerTable = std::unordered_map<uint32_t, std::unique_ptr<Peer>>;
// Maps the short id of a flood's source to the next hops to which this host forwards that source's floods.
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

  // These return the peer with the given short id or public key, or null if it is unknown.
  Peer *find(uint32_t shortId) const;
  Peer *find(const HostKey &key) const;
  // Returns the peer with this short id, and creates it if necessary. Returns null if the table is full.
  Peer *add(uint32_t shortId, const HostKey &key);
  // Deletes the peer. No other part may point to it any more; `Datapath::removePeer` ensures that.
  void remove(uint32_t shortId);
  const PeerTable &all() const { return peers_; }
  size_t size() const { return peers_.size(); }

  void setFlood(uint32_t source, std::vector<uint32_t> hops);
  void removeFlood(uint32_t source);
  // Returns the next hops to which the floods of `source` are forwarded, or null if the router has set none.
  const std::vector<uint32_t> *floodHops(uint32_t source) const;
  const FloodTable &floods() const { return floods_; }
  // Whether our router has a control connection with the peer. The first hops of our own floods are exactly these
  // peers.
  bool isLinked(const Peer &peer) const;

  // Whether the flood tree is sure to reach all hosts of the network. It is not if hosts must forward floods for each
  // other and an admin has confined some host to other networks, because the tree may lead through that host.
  bool mayFlood(uint16_t network) const;

  // The bytes of all peers' incomplete frames in reassembly, and of all frames that are queued for sending.
  size_t unfinishedBytes() const { return unfinishedBytes_; }
  size_t pendingBytes() const { return pendingBytes_; }

 private:
  uint32_t ownId_ = 0;
  size_t underlayMtu_;
  // These totals are declared before `peers_`, so that they outlive the peers, whose destructors update them.
  size_t unfinishedBytes_ = 0;
  size_t pendingBytes_ = 0;
  PeerTable peers_;
  std::unordered_map<HostKey, Peer *, HostKeyHash> byKey_;
  FloodTable floods_;
};

}  // namespace weave
