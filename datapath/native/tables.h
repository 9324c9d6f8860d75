// The tables of the packet thread: peers, sessions, floods, and their state. Plain records; send.cc, receive.cc and
// heartbeat.cc have the rules. Only the packet thread touches them.
#pragma once
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "address.h"
#include "counters.h"
#include "flood_rate_limit.h"
#include "liveness.h"
#include "multicast.h"
#include "path_mtu.h"
#include "candidates.h"
#include "reassembly.h"
#include "relay_choice.h"
#include "relay_rate_limit.h"
#include "seal.h"
#include "pending_frames.h"
#include "window.h"

namespace weave {

// The router pushes only as much as its mesh has; these limits hold if it is wrong.
constexpr size_t peersMax = 16384;
constexpr size_t sessionsMax = 4 * peersMax;
constexpr size_t sessionsPerPeerMax = 8;

struct Peer;

struct Session {
  uint32_t localIndex = 0;
  uint32_t remoteIndex = 0;
  uint32_t peer = 0;
  // The peer itself, which outlives its sessions.
  Peer *owner = nullptr;
  Suite suite = Suite::none;
  RecordKey sendKey;
  RecordKey receiveKey;
  // MTU of the peer's overlay; 0: unknown.
  size_t peerMtu = 0;
  // The peer relays traffic of others.
  bool peerRelays = true;
  bool sending = false;
  // An authenticated record came on it.
  bool heard = false;
  Micros lifetime = 0;
  Micros expires = 0;
  Micros lastProbe = 0;
  uint64_t sent = 0;
  // A later session has a larger number.
  uint64_t order = 0;
  Window window;
};

struct DirectPath : Liveness {
  Micros lastUse = 0;
  Micros heard = 0;
  // The id in all requests to this address; 0: none was sent yet.
  uint32_t id = 0;
  // See PortPrediction.
  uint64_t natMapping = 0;
  // The peer's load as a relay, in 1/255, as it reports.
  uint8_t load = 0;
  // When it was last needed as a relay.
  Micros relayAt = 0;
  // When the router last asked for its state.
  Micros watchedAt = 0;

  bool isInUse(Micros now) const { return lastUse != 0 && now - lastUse < inUseFor; }
  bool isWatched(Micros now) const { return isInUse(now) || (watchedAt != 0 && now - watchedAt < watchedFor); }
};

// An echo that the peer wants later (nat_keepalive.cc). `at` 0: none.
struct DelayedEcho {
  Micros at = 0;
  Address to;
  uint8_t request[heartbeatBytes] = {};
};

// Measures how long NATs and firewalls between a peer and us remember a mapping without traffic (nat_keepalive.cc).
// `peer` 0: no test is running.
struct NatTimeoutTest {
  uint32_t peer = 0;
  uint32_t id = 0;
  Micros since = 0;
  Micros silence = 0;
  // Datagrams of the peer since then; the echo must be the first.
  unsigned heard = 0;
  // The echo did not come, and a request finds out whether the peer still answers.
  bool isOverdue = false;
};

// The kernel's own path (fast_path.cc), by VXLAN.
struct FastPath : Liveness {
  // Both routers agreed to use it while it works.
  bool agreed = false;
  // It transported container traffic lately.
  bool busy = true;
  // The underlay address is IPv6.
  bool ipv6 = false;
  // The MAC of the peer's bridge.
  uint64_t mac = 0;
  // The peer reports that its probes are answered.
  bool remoteReady = false;
  // The kernel sends the peer's unicast this way.
  bool live = false;
  // Grows with each death, as of `penaltyAt`.
  double penalty = 0;
  Micros penaltyAt = 0;
  Micros flippedAt = 0;
};

struct PeerTraffic {
  uint64_t framesOut = 0, bytesOut = 0, framesIn = 0, bytesIn = 0, relayed = 0;
  // Bytes of records that we relayed to the peer, and for the peer. The rate is of the last second.
  uint64_t relayedBytes = 0, relayedFor = 0, relayedForBefore = 0, relayedForRate = 0;
  // By reason, of packets whose peer is known.
  std::map<Counter, uint64_t> drops;
};

struct Peer {
  Peer(size_t &unfinishedBytes, PendingTotal &pendingTotal)
      : reassembly(unfinishedBytes), floodReassembly(unfinishedBytes), pending(pendingTotal) {}

  uint32_t shortId = 0;
  std::string name;
  // The underlay address that the router configured.
  Address configured;
  // Where its datagrams are sent: `configured`, until a candidate replaced it (endpoint.cc).
  Address endpoint;
  // Another address that was validated. Unsealed frames are accepted from here and from `endpoint` only.
  Address otherEndpoint;
  // Where its last authenticated datagram came from that came from neither, and when.
  Address lastFrom;
  Micros lastFromAt = 0;
  Candidates candidates;
  ProbeBudget probeBudget{peerProbesBurst, peerProbesPerSecond};
  // When a candidate last replaced `endpoint`; 0 never.
  Micros endpointChangedAt = 0;
  // Our address as the peer observes it.
  Address observedAddress;
  // When its last authenticated datagram came, from any address, but not over TCP; 0 never.
  Micros datagramAt = 0;
  // When it last reported that our datagrams arrive; 0 never.
  Micros hearsUsAt = 0;

  // Hole punching since the direct path was lost: when the last punch was sent, also one that was an answer, the interval,
  // and when the next is due.
  Micros punchedAt = 0;
  Micros punchInterval = 0;
  Micros nextPunchAt = 0;
  // The first NAT mapping after those whose ports were predicted to the peer.
  uint64_t predictedUntil = 0;
  void resetHolePunching() { punchInterval = 0, nextPunchAt = 0; }

  std::vector<uint32_t> hops;
  std::vector<Session *> sessions;
  // The newest session for sending; never an unsealed one while sealing is required.
  Session *current = nullptr;
  DirectPath path;
  DelayedEcho delayedEcho;
  PathMtu mtu;
  // The path MTU that the router knows; 0 none.
  size_t mtuReported = 0;
  FastPath fast;
  PeerTraffic traffic;
  FloodWindow floods;
  FloodRateLimit floodLimit{peerFloodRates, randombytes_random()};
  Reassembly reassembly;
  Reassembly floodReassembly;
  // It is in the list of peers with incomplete frames (loss_recovery.cc).
  bool isRecovering = false;
  PendingFrames pending;
  Micros lastWanted = 0;
  // The hop that the last frame took; 0 when none worked.
  uint32_t hopInUse = 0;
  RelayChoice relays{randombytes_random()};
  RelayShare relayShare;
  // Unset: it gets the frames of all groups.
  std::optional<PeerGroups> groups;
};

using PeerTable = std::unordered_map<uint32_t, std::unique_ptr<Peer>>;
using SessionTable = std::unordered_map<uint32_t, std::unique_ptr<Session>>;
// By source: the hops that its broadcasts are forwarded to.
using FloodTable = std::unordered_map<uint32_t, std::vector<uint32_t>>;

// A peer as the router pushes it.
struct PeerEntry {
  uint32_t shortId;
  std::string name;
  Address endpoint;
  std::vector<uint32_t> hops;
};

// A peer with which the routers agreed on the kernel's own path.
struct FastPathEntry {
  uint32_t peer;
  uint64_t mac;
  bool busy;
  bool ipv6;
};

}  // namespace weave
