// The packet thread's state for one peer. It is a plain record, so that a single lookup serves all parts that handle a
// packet. The fields are grouped by the part that maintains them.
#pragma once
#include <algorithm>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "../address.h"
#include "../counters.h"
#include "../liveness/liveness.h"
#include "../liveness/path_mtu.h"
#include "../multicast/flood_rate_limit.h"
#include "../multicast/groups.h"
#include "../nat/candidates.h"
#include "../paths/path_choice.h"
#include "../paths/relay_rate_limit.h"
#include "../receiving/reassembly.h"
#include "../sending/pending_frames.h"
#include "../sessions/session.h"
#include "../sessions/window.h"
#include "host_key.h"
#include "mac_quota.h"
#include "table_usage.h"

namespace weave {

struct DirectPath : Liveness {
  // When data was last sent to or received from the peer; 0 if never.
  Micros lastUse = 0;
  // When the last authenticated datagram came directly from the peer; 0 if never.
  Micros heard = 0;
  // When the newest answered request was sent; 0 if none was answered yet.
  Micros answeredRequest = 0;
  // When the peer's last heartbeat request came from its endpoint (0 if never), and at which of our addresses it
  // arrived.
  Micros askedAt = 0;
  LocalIp askedIp = {};
  // The random id in all our heartbeat requests to the endpoint; 0 until the first is sent.
  uint32_t id = 0;
  // The number of our NAT mapping for the endpoint (nat_mappings.h), for port prediction; 0 if it has none.
  uint64_t natMapping = 0;
  // The load that the peer reports as a relay, from 0 (idle) to 255 (saturated).
  uint8_t load = 0;
  // When this peer was last needed as a relay to another peer.
  Micros relayAt = 0;
  // When the router last asked for the state of this path, which makes it probed more often for a while.
  Micros watchedAt = 0;

  // Whether the path is not alive or is about to fail. Requests then also try our other addresses as their source.
  bool isSuspect(Micros now) const { return state != PathState::alive || (isOverdue(now) && unanswered >= unansweredMin); }
  bool isInUse(Micros now) const { return lastUse != 0 && now - lastUse < inUseFor; }
  bool isProbedQuickly(Micros now) const {
    return (lastUse != 0 && now - lastUse < probedQuicklyFor) || (watchedAt != 0 && now - watchedAt < watchedFor);
  }
  bool isWatched(Micros now) const { return isInUse(now) || isProbedQuickly(now); }
};

// An echo that the peer has asked us to delay, to measure its NAT timeout (nat_keepalive.h). `at` is the time to send
// it, or 0 if no echo is pending.
struct DelayedEcho {
  Micros at = 0;
  Address to;
  uint8_t request[heartbeatBytes] = {};
};

// The state of the fast path to a peer, on which the kernel forwards by VXLAN (fast_path.h).
struct FastPath : Liveness {
  // True if both routers have agreed to use the fast path while it works.
  bool agreed = false;
  // True if the fast path has carried container traffic recently.
  bool busy = true;
  // True if the fast path runs over IPv6 on the underlay.
  bool ipv6 = false;
  // The MAC of the peer's bridge.
  uint64_t mac = 0;
  // True if the peer reports that its own probes on the fast path are answered.
  bool remoteReady = false;
  // True if the kernel sends unicast for the peer over the fast path, unless `isResting` is set.
  bool live = false;
  // True if the fast path is switched off for lack of traffic. The next echo of a probe switches it on again.
  bool isResting = false;
  // The flap damping penalty at the time `penaltyAt`. Each failure of the path adds 1, and it halves every minute.
  double penalty = 0;
  Micros penaltyAt = 0;
  // When the kernel was last told to switch the fast path on or off.
  Micros flippedAt = 0;
};

struct PeerTraffic {
  uint64_t framesOut = 0, bytesOut = 0, framesIn = 0, bytesIn = 0, relayed = 0, floodBytesOut = 0;
  // `relayedBytes` counts the bytes that we relayed to the peer, and `relayedFor` those that we relayed from it.
  // `relayedForRate` is the latter in bytes per second; `relayedForBefore` is its total at the last measurement.
  uint64_t relayedBytes = 0, relayedFor = 0, relayedForBefore = 0, relayedForRate = 0;
};

// How much this host sends to a peer.
struct PeerLoad {
  // The total number of bytes sent to the peer, as of the time `countedAt`.
  uint64_t bytes = 0;
  Micros countedAt = 0;
  // The sending rate during the second before `countedAt`.
  uint64_t bytesPerSecond = 0;
};

// The counters at the start of a check of how much of our data a relay delivers (`PathComparison::checkDelivery`).
struct DeliveryCheck {
  // The local index of the session whose datagrams are counted, and the relay's short id.
  uint32_t session = 0, relay = 0;
  uint32_t sent = 0, missing = 0;
  Micros at = 0;
};

// The duplicate detection and the rate limit of the floods that name one source.
struct FloodState {
  FloodWindow window;
  FloodRateLimit limit{peerFloodRates, randombytes_random()};
};

struct Peer {
  Peer(size_t &unfinishedBytes, size_t &pendingBytes)
      : pending(pendingBytes), reassembly(unfinishedBytes), floodReassembly(unfinishedBytes) {}

  // Whether the direct path is alive, and not by the TCP fallback.
  bool isReachedByUdp() const { return path.state == PathState::alive && !endpoint.isTcpFallback; }
  // Whether our own frames for this peer take a relay, because the direct path is dead or the relay is better.
  bool needsRelay() const { return path.state == PathState::dead || choice.isDetour(); }
  // Whether data was exchanged with the peer within the last minute, through this thread or on the fast path.
  bool hasTraffic(Micros now) const { return path.isInUse(now) || (fast.live && fast.busy); }
  // Whether the peer has answered at this address.
  bool isValidated(const Address &address) const {
    return address == endpoint || address == otherEndpoint || candidates.hasAnswered(address);
  }
  bool mayJoin(uint16_t network) const {
    return !networks.has_value() || std::find(networks->begin(), networks->end(), network) != networks->end();
  }

  // --- Set by the router
  // The number that stands for the peer in datagrams, commands and events.
  uint32_t shortId = 0;
  HostKey key = {};
  std::string name;
  // The short ids of the possible next hops to the peer, in order of preference. Its own id stands for the direct path.
  std::vector<uint32_t> hops;
  // The networks to which an admin has confined the peer. If this is unset, the peer may join all networks.
  std::optional<std::vector<uint16_t>> networks;
  // The multicast groups to which the peer listens. If this is unset, the peer gets the frames of all groups.
  std::optional<PeerGroups> groups;

  // --- Sessions
  // All sessions with the peer, oldest first.
  std::vector<Session *> sessions;
  // The session that is used for sending: the newest that may send, or null. While encryption is required, it is never
  // an unencrypted session.
  Session *current = nullptr;

  // --- Endpoints
  // The underlay address that the router configured.
  Address configured;
  // The address to which the peer's datagrams are sent. It equals `configured` until a candidate address replaces it.
  Address endpoint;
  // When the last authenticated datagram came from `endpoint`; 0 if none did.
  Micros endpointHeardAt = 0;
  // A second address at which the peer is validated: the previous endpoint, or the candidate that answered last.
  Address otherEndpoint;
  // The source and time of the peer's last authenticated datagram that did not come from `endpoint`.
  Address lastFrom;
  Micros lastFromAt = 0;
  Candidates candidates;
  TokenBucket probeBudget;
  // When a candidate address last replaced `endpoint`; 0 if that never happened.
  Micros endpointChangedAt = 0;

  // --- HolePunching
  // Our address as the peer observes it.
  Address observedAddress;
  // When the peer's last authenticated datagram came by UDP, from any address; 0 if none did.
  Micros datagramAt = 0;
  // When the peer last reported in a hole punch that our datagrams reach it directly; 0 if it does not report that.
  Micros hearsUsAt = 0;
  // When we last sent a hole punch or answered one, the current backoff interval, and when the next hole punch is due.
  // The backoff starts again when the direct path changes its state.
  Micros punchedAt = 0;
  Micros punchInterval = 0;
  Micros nextPunchAt = 0;
  // When our addresses were last sent on the direct path.
  Micros exchangedAt = 0;
  // The highest number of a NAT mapping (nat_mappings.h) whose predicted port we have sent to this peer in a hole
  // punch. `HolePunching::burnPredictedPorts` uses up the ports up to this number.
  uint64_t predictedUntil = 0;
  void resetHolePunching() { punchInterval = 0, nextPunchAt = 0; }

  // --- DirectPaths, NatKeepalive, MtuProber, FastPaths
  DirectPath path;
  DelayedEcho delayedEcho;
  PathMtu mtu;
  // Returns the path MTU as if the path were IPv6: an IPv4 path gets 20 bytes more, for its shorter header. So fragment
  // sizes can be computed in the same way for both families.
  size_t mtuAsIpv6() const { return mtu.size() + (isMapped(endpoint) ? ipv6Bytes - ipv4Bytes : 0); }
  // The path MTU that was last reported to the router; 0 if none was.
  size_t mtuReported = 0;
  FastPath fast;

  // --- HopSelector
  // When the router was last asked for a session with this peer; 0 if never.
  Micros lastWanted = 0;

  // --- PathComparison
  PathChoice choice{randombytes_random()};
  // Whether `choice` is measuring the paths to this peer, as it does while there is traffic.
  bool isCompared = false;
  PeerLoad load;
  DeliveryCheck deliveryCheck;
  ArrivedRequests arrivedRequests;

  // --- Sender
  PendingFrames pending;
  // The last short flood fragment that we sent to this peer. It is sent again if the direct path turns out to be dead.
  PendingFrame shortFlood;
  // The short id of the next hop that the last frame took; 0 if no hop worked.
  uint32_t hopInUse = 0;

  // --- Receiver, Relay
  // Any host of a network can forge this peer's floods there, so each network of this host has a separate state.
  std::unordered_map<uint16_t, FloodState> floodsByNetwork;
  // The networks whose floods this host only forwards share one state, because a peer can name any number of them.
  FloodState transitFloods;
  RelayShare relayShare;

  // --- Assembler, LossRecovery
  Reassembly reassembly;
  // The floods that this peer sent or forwarded to us, whichever source they name.
  Reassembly floodReassembly;
  // True while `LossRecovery` has this peer in its list of peers with incomplete frames.
  bool isRecovering = false;

  // --- Delivery
  // The last IPv4 address that the peer used without owning it, and when. Both are 0 if that never happened.
  uint32_t forged = 0;
  Micros forgedAt = 0;
  MacQuota macQuota;
  TableUsages tableUsages;

  // --- For reports
  PeerTraffic traffic;
  Drops drops;
};

}  // namespace weave
