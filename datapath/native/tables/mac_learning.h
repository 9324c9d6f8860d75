// Learns from frames which host each MAC is behind (mac_table.h has the rules), and reports changes to the router.
// A container's MAC is normally derived from its IP address, and frames for such a MAC go to the host that owns the
// address. The learned entry of such a MAC is needed only for the fast path, and to decide between hosts that share the
// address. Each parameter `mac` here includes the number of its network (`macIn`).
#pragma once
#include <string>
#include <unordered_map>

#include "../bytes.h"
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

  // Learns a frame's source MAC. `owner` is the short id of the peer that sent the frame, or 0 for our own bridge.
  // `isAnnounced` is true if the frame announces that the MAC has moved (RARP).
  void learn(uint64_t mac, uint32_t owner, bool isAnnounced = false);
  // Returns the short id of the peer that has the MAC, 0 if it is behind our own bridge, or -1 if it is unknown.
  int64_t ownerOf(uint64_t mac) const;
  // Returns the short id of the peer whose bridge has this MAC, or 0 if there is no such peer.
  uint32_t bridgeOwnerOf(uint64_t mac) const;
  // Whether a frame from this MAC came from our own bridge within the last `macLocalHold`.
  bool isHere(uint64_t mac) const { return table_.isHere(mac, now_); }
  size_t size() const { return table_.size(); }

  // Registers `name` as the MAC of the peer's bridge. Call this while `peer.name` still has the old name.
  void rename(const Peer &peer, const std::string &name);
  void forget(const Peer &peer);
  // Forgets the MACs of a removed network, and tells the router to forget them too. They may be on other hosts when the
  // network returns.
  void forgetNetwork(uint16_t network);
  // Forgets the MACs that are derived from addresses which their hosts may no longer use, and tells the router.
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
  // Maps the MAC of each peer's bridge, which is also the peer's name, to its short id.
  std::unordered_map<uint64_t, uint32_t> names_;
};

}  // namespace weave
