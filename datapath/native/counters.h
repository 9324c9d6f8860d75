// The counters of the whole process. A packet that is not delivered increments exactly one counter whose name begins
// with `drop`. Users see these names in `weave report` and in metrics.
#pragma once
#include <cstddef>
#include <cstdint>
#include <map>

namespace weave {

// clang-format off
#define WEAVE_COUNTERS(count)                                                                                          \
  count(framesFromTap) count(bytesFromTap) count(framesToTap) count(bytesToTap)                                        \
  count(datagramsIn) count(bytesIn) count(datagramsOut) count(bytesOut)                                                \
  count(floodsOut) count(relayed) count(relayedBytes)                                                                  \
  count(heartbeatsIn) count(sessionsExpired) count(pathsDied)                                                          \
  /* Switches from a path that still worked to a better path. */                                                       \
  count(pathMoves)                                                                                                     \
  /* Probes to candidate addresses, and probes that the rate limit held back. */                                       \
  count(candidateProbes) count(candidateProbesLimited)                                                                 \
  /* Hole punches: addresses sent through relays, so that both ends open their NATs. */                                \
  count(holePunchesOut) count(holePunchesIn)                                                                           \
  /* Probes between routers without a session, and those over the rate limit. */                                       \
  count(probesOut) count(probesIn) count(dropProbeLimited)                                                             \
  /* TCP fallback: datagrams over control connections. */                                                              \
  count(tcpFallbackOut)                                                                                                \
  /* Path MTU discovery: how often a packet size that had worked stopped working. */                                   \
  count(mtuBlackHoles)                                                                                                 \
  /* Intact parts of GSO packets that were delivered although other fragments were lost. */                            \
  count(framesRecovered)                                                                                               \
  count(fastPathsDied)                                                                                                 \
  /* Sessions refused for an unknown peer, a full table, or a send key that was used before. */                        \
  count(sessionsRefused)                                                                                               \
  count(macsLearned) count(macsMoved) count(macsRefused) count(eventsLost)                                             \
  /* Claims of a MAC that were ignored, because two hosts claim it in turn. */                                         \
  count(macsDamped)                                                                                                    \
  /* IGMP and MLD frames, which this process consumes and does not forward. */                                         \
  count(membershipFrames)                                                                                              \
  /* No other host listens to the multicast group. */                                                                  \
  count(dropNoListener)                                                                                                \
  /* The datagram is too short or contradicts itself. */                                                               \
  count(dropMalformed)                                                                                                 \
  /* The datagram has another wire format version, or an unknown type, kind or critical flag. */                       \
  count(dropVersion)                                                                                                   \
  count(dropUnknownSession) count(dropBadTag) count(dropReplayed)                                                      \
  /* An unencrypted data frame arrived although encryption is required. */                                             \
  count(dropUnsealed)                                                                                                  \
  /* An unencrypted data frame came from an address that the session's peer does not have. */                          \
  count(dropWrongAddress)                                                                                              \
  count(dropUnknownPeer) count(dropOwnSource) count(dropFloodRepeated) count(dropHopLimit)                             \
  /* No hop to the destination works. */                                                                               \
  count(dropNoRoute)                                                                                                   \
  /* A next hop has no session yet. */                                                                                 \
  count(dropNoSession)                                                                                                 \
  count(dropQueueFull) count(dropQueueExpired)                                                                         \
  count(dropReassemblyTimeout) count(dropReassemblyFull)                                                               \
  /* The offloads (checksum, GSO) that the frame asks for do not match its content. */                                 \
  count(dropOffload)                                                                                                   \
  /* The frame's source, or an address that it claims, belongs to another host than its sender. */                     \
  count(dropForged)                                                                                                    \
  /* The frame belongs to a network that its sender or receiver is not admitted to. */                                 \
  count(dropConfined)                                                                                                  \
  /* A confined host's frame would add to a table of the kernel that is nearly full. */                                \
  count(dropTableFull)                                                                                                 \
  /* The frame's destination is behind our own bridge. */                                                              \
  count(dropLocal)                                                                                                     \
  /* The frame belongs to a network that this host does not have. */                                                   \
  count(dropOtherNetwork)                                                                                              \
  /* The router has not given this host a short id yet, so nothing is forwarded. */                                    \
  count(dropNotConfigured)                                                                                             \
  count(dropTapWrite) count(dropSend)                                                                                  \
  /* Frames longer than the MTU of the peer's overlay, and the rate-limited ICMP errors for them. */                   \
  count(dropTooBig) count(tooBigAnswered)                                                                              \
  /* One source has exceeded the rate limit for frames that are flooded to all hosts. */                               \
  count(dropFloodLimited)                                                                                              \
  /* A frame to relay was dropped, because relaying is off or over its rate limit (`weave launch --relay`). */         \
  count(dropRelayOff) count(dropRelayLimited)
// clang-format on

enum class Counter : unsigned {
#define WEAVE_COUNTER_NAME(name) name,
  WEAVE_COUNTERS(WEAVE_COUNTER_NAME)
#undef WEAVE_COUNTER_NAME
      countersEnd
};

constexpr size_t countersTotal = static_cast<size_t>(Counter::countersEnd);

inline const char *counterName(size_t index) {
  static const char *const names[] = {
#define WEAVE_COUNTER_TEXT(name) #name,
      WEAVE_COUNTERS(WEAVE_COUNTER_TEXT)
#undef WEAVE_COUNTER_TEXT
  };
  return names[index];
}

// The dropped packets of one peer, by reason. An incoming packet counts for the peer of its session, even if it is not
// authentic. An outgoing packet counts for its destination.
using Drops = std::map<Counter, uint64_t>;

class Counters {
 public:
  void add(Counter counter, uint64_t by = 1) { values_[static_cast<size_t>(counter)] += by; }
  // Counts dropped packets both in the process's totals and in a peer's own counters, `ofPeer`.
  void drop(Counter reason, Drops &ofPeer, size_t times = 1) {
    add(reason, times);
    if (times > 0) ofPeer[reason] += times;
  }
  uint64_t at(size_t index) const { return values_[index]; }

 private:
  uint64_t values_[countersTotal] = {};
};

}  // namespace weave
