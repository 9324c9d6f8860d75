// Reports the packet thread's state to the router, in the format of datapath/process-messages.ts: the tables that the
// router has pushed, and the counters. It only reads the other parts.
#pragma once
#include <nlohmann/json_fwd.hpp>

#include "../bytes.h"
#include "options.h"

namespace weave {

class Counters;
class Events;
class FastPaths;
class HolePunching;
class MacLearning;
class OwnAddresses;
class Peers;
class Relay;
class Taps;
struct Peer;

// The version of the messages in datapath/process-messages.ts; it changes when they do. A router replaces a datapath
// process that has another version.
constexpr unsigned processProtocol = 8;

class Reports {
 public:
  Reports(const Micros &now, const Counters &counters, Events &events, const Peers &peers, const Taps &taps,
          const MacLearning &macs, const Relay &relay, const OwnAddresses &own, const HolePunching &holePunching,
          const FastPaths &fastPaths, const DatapathOptions &options)
      : now_(now), counters_(counters), events_(events), peers_(peers), taps_(taps), macs_(macs), relay_(relay), own_(own),
        holePunching_(holePunching), fastPaths_(fastPaths), options_(options) {}

  void reportState();
  void reportCounters();
  // Reports the counters if they are due: once a second while the host is active, early if a path has changed, and
  // rarely while only keepalives pass.
  void reportIfDue();
  // Notes that the counters may be of interest, so that they are reported once a second for a while.
  void noteActivity() { activeAt_ = now_; }

 private:
  nlohmann::json countersOf(const Peer &peer) const;

  const Micros &now_;
  const Counters &counters_;
  Events &events_;
  const Peers &peers_;
  const Taps &taps_;
  const MacLearning &macs_;
  const Relay &relay_;
  const OwnAddresses &own_;
  const HolePunching &holePunching_;
  const FastPaths &fastPaths_;
  const DatapathOptions &options_;
  Micros lastCounters_ = 0;
  Micros activeAt_ = 0;
  // The sum of the counters that do not grow on an idle host, at the last call of `reportIfDue`.
  uint64_t activity_ = 0;
};

}  // namespace weave
