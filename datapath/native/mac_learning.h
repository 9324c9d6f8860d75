// Which host each MAC is behind. It learns from frames (mac_table.h has the rules), and reports changes to the router.
// A MAC that follows from an address goes to that address's owner, so its entry only serves the kernel's own path, and decides
// between the hosts that share the address. A MAC here includes its network (`macIn`).
#pragma once
#include <string>
#include <unordered_map>

#include "bytes.h"
#include "mac_table.h"

namespace weave {

class Counters;
class Events;
class Peers;
struct Ownership;
struct Peer;

class MacLearning {
 public:
  MacLearning(const Micros &now, Counters &counters, Events &events, const Peers &peers)
      : now_(now), counters_(counters), events_(events), peers_(peers) {}

  // `owner`: the peer that the frame came from, or 0 for our own bridge. `isAnnounced`: the frame announces a move.
  void learn(uint64_t mac, uint32_t owner, bool isAnnounced = false);
  // The owner's short id (0: our own bridge), or -1.
  int64_t ownerOf(uint64_t mac) const;
  // The peer whose bridge has this MAC, or 0.
  uint32_t bridgeOwnerOf(uint64_t mac) const;
  // Whether it sent from our own bridge just now.
  bool isHere(uint64_t mac) const { return table_.isHere(mac, now_); }
  size_t size() const { return table_.size(); }

  // Call it before the peer gets this name.
  void rename(const Peer &peer, const std::string &name);
  void forget(const Peer &peer);
  // The MACs may be elsewhere when the network returns, so the router forgets them as well.
  void forgetNetwork(uint16_t network);
  // Likewise the MACs that follow from addresses which their hosts may no longer use.
  void forgetMoved(const Ownership &ownership);
  void expire();
  // Reports the whole table, for a router that just connected.
  void reportAll();

 private:
  template <typename Predicate>
  void forgetAndReport(Predicate isForgotten);

  const Micros &now_;
  Counters &counters_;
  Events &events_;
  const Peers &peers_;
  MacTable table_;
  std::unordered_map<uint64_t, uint32_t> names_;  // Peers by the MAC that is their name.
};

}  // namespace weave
