// The packet thread: TAP on one side, UDP on the other, the pushed tables between them. Its methods are grouped by file:
//
//   loop.cc, tick.cc, tables.cc         the thread and its timers; what the router pushes
//   send.cc, send_zero_copy.cc          from the TAP to UDP
//   receive.cc, loss_recovery.cc        from UDP to the TAP, relaying; frames with lost fragments
//   heartbeat.cc                        liveness of paths and sessions
//   endpoint.cc, hole_punching.cc, nat_keepalive.cc, tcp_fallback.cc    NAT traversal
//   relay.cc, mtu_probe.cc, fast_path.cc    relay selection and limits, path MTU discovery, the kernel's own path
//   multicast.cc                        IGMP and MLD; frames for the listeners of a group
//   commands.cc, events.cc              messages from and to the router
//
// JavaScript calls `post` only; events leave by the `Emit` that it gave. The thread never waits for JavaScript.
#pragma once
#include <pthread.h>

#include <functional>
#include <mutex>

#include <nlohmann/json_fwd.hpp>

#include "address_table.h"
#include "coalesce.h"
#include "flood_rate_limit.h"
#include "mac_table.h"
#include "outbox.h"
#include "packet_socket.h"
#include "run.h"
#include "slots.h"
#include "tables.h"
#include "tap_handover.h"
#include "taps.h"
#include "used_keys.h"

namespace weave {

// Changes with the messages of datapath/process-messages.ts: a router replaces a process that has another one.
constexpr unsigned processProtocol = 2;

struct DatapathOptions {
  std::string tap;
  // Path of the socket that takes the TAP devices of separate networks.
  std::string tapSocket;
  uint16_t port = 0;
  size_t underlayMtu = 1500;
  bool allowUso = true;
  // Whether the kernel's own path may be used, which needs a packet socket.
  bool fastPath = false;
};

constexpr Micros tickInterval = 100_ms;
// While there is nothing to do, so that an idle host wakes up less often.
constexpr Micros restInterval = 500_ms;

constexpr size_t fastMtuMax = 9216;
constexpr size_t fastFrameBytesMax = ethernetBytes + fastMtuMax + 64;

// Devices of the kernel's own path, by interface index; 0: there is none.
struct FastDevices {
  uint32_t vxlan = 0;
  uint32_t vxlan6 = 0;
  uint32_t tap = 0;
  // Of containers' interfaces, and of probes.
  size_t mtu = 0;
  // Of our bridge.
  uint64_t mac = 0;
};

class Datapath {
  friend class FuzzGround;  // fuzz/fuzz.cc

 public:
  // Takes an event for the router. Called from the packet thread, so it must not block; false when the event was lost.
  using Emit = std::function<bool(nlohmann::json &&event)>;

  Datapath(DatapathOptions options, Emit emit);
  // Opens TAP and UDP and starts the thread. Returns what failed, or an empty text.
  std::string start();
  // Ends the thread and waits for it.
  void stop();
  // Runs `command` in the packet thread, in order.
  void post(std::function<void(Datapath &)> command);

  // For posted commands.
  void configure(uint32_t shortId, bool requireSealed);
  // Rate limit for relayed traffic, in bytes a second; 0: nothing is relayed.
  void setRelayLimit(uint64_t bytesPerSecond);
  void setPeer(PeerEntry entry);
  void removePeer(uint32_t shortId);
  void setSession(std::unique_ptr<Session> session);
  void removeSession(uint32_t localIndex);
  void setFlood(uint32_t source, std::vector<uint32_t> hops);
  void removeFlood(uint32_t source);
  void takeTaps();
  void setAddresses(bool isWhole, const uint8_t *ipv6Prefix, const std::vector<AddressBlock> &blocks);
  void setUnderlayMtu(size_t mtu);
  void setOwnAddresses(std::vector<Address> addresses);
  void receiveTcpFallback(uint32_t shortId, std::vector<uint8_t> &batch);
  void sendHandshake(uint32_t shortId, const std::vector<uint8_t> &payload);
  void setKeepAlive(Micros interval);
  void measureNatTimeout(uint32_t shortId, Micros silence);
  void probePath(uint32_t shortId);
  void setFastDevices(FastDevices devices);
  void setFastPath(const FastPathEntry &entry);
  void removeFastPath(uint32_t shortId);
  void startMulticast();
  // Without `groups` the peer gets the frames of all groups.
  void setGroups(uint32_t shortId, std::optional<PeerGroups> groups);
  void emitMacs();
  void emitState();
  void emitCounters();

 private:
  // loop.cc
  void run();
  void runCommands();
  Poller::Ready wait();
  void drainTap();
  void takeFrame(uint16_t network, VnetHeader &vnet, size_t length);
  bool drainUdp();

  // tick.cc
  void tick();
  bool isAtRest() const;

  // tables.cc
  Peer *findPeer(uint32_t shortId);
  Session *findSession(uint32_t localIndex);
  void startSending(Session &session);
  void chooseCurrent(Peer &peer);
  void eraseSession(uint32_t localIndex);
  void removeNetwork(uint16_t network);

  // send_zero_copy.cc
  void prepareSlots();
  bool sendZeroCopy(uint16_t network, VnetHeader &vnet, size_t length);

  // send.cc
  static bool isForRules(const uint8_t *frame);
  void noteUnicast(Peer &peer, size_t bytes);
  void sendFrame(uint16_t network, uint8_t *body, size_t length);
  bool refuseTooBig(Peer &peer, uint16_t network, const uint8_t *body, size_t length);
  void sendUnicast(Peer &peer, uint16_t network, const uint8_t *body, size_t length, Micros since);
  void sendFlood(uint16_t network, const uint8_t *body, size_t length);
  void sendFloodFragment(Peer &hop, const uint8_t *content, size_t length, Micros since);
  Peer *chooseHop(Peer &destination, const Peer *except, bool *isComing);
  bool isLinked(const Peer &peer) const;
  void queueFrame(Peer &peer, uint16_t network, const uint8_t *bytes, size_t length, bool flood, Micros since);
  void sendPending(Peer &peer);
  void wantSession(Peer &peer);
  size_t recordBytes(const Session &session, RecordType type, size_t content) const;
  void writeHeader(uint8_t *record, Session &session, RecordType type);
  void finishRecord(uint8_t *record, Session &session, RecordType type, size_t content);
  void sendRecord(Peer &hop, const uint8_t *content, size_t length);

  // receive.cc
  void receiveRecord(uint8_t *record, size_t length, const Address &from);
  void receiveInner(uint32_t source, Peer &via, uint8_t *record, size_t length);
  Session *openRecord(uint8_t *record, size_t length, const Address *from, size_t *content);
  void receiveHop(Session &session, uint8_t *content, size_t length);
  void receiveRelay(Session &session, uint8_t *content, size_t length);
  void receiveFlood(Session &session, uint8_t *content, size_t length);
  void receiveDirect(Peer &source, const uint8_t *content, size_t length);
  void receiveFragment(Peer &source, uint16_t network, const uint8_t *bytes, size_t length, bool flood);
  void assemble(Peer &source, Reassembly &reassembly, const Fragment &fragment);
  void deliverRun();
  void breakRun();
  void deliver(Peer &source, uint16_t network, uint8_t *body, size_t length, bool stays);
  uint32_t senderOf(const Peer &source) const;
  void deliverFrame(Peer &source, uint16_t network, const Offload &offload, uint8_t *frame, size_t bytes);
  void writeTap(uint16_t network, const VnetHeader &vnet, const uint8_t *frame, size_t length);
  void noteDelivered(Peer &source, uint16_t network, const uint8_t *frame, size_t bytes);
  void noteWritten(bool written, unsigned frames, size_t bytes);
  // What was received may be gone after this.
  void endBatch();
  // `mac`: with its network (`macIn`).
  void learn(uint64_t mac, uint32_t owner, bool isAnnounced = false);
  int64_t ownerOf(uint64_t mac) const;
  void noteAuthentic(Session &session, const Address *from);

  // multicast.cc
  void sendToGroup(uint16_t network, const uint8_t *body, size_t length);
  bool isReachedByFloodsOnly(Peer &peer);
  bool admitsToGroup(uint16_t network, const uint8_t *frame, size_t bytes);
  void takeReport(uint16_t network, const uint8_t *frame, size_t bytes);
  void tickMulticast();
  void reportGroups();
  void emitGroupRates(Micros time);

  // loss_recovery.cc
  void scheduleRecovery(Peer &source);
  void recoverDue();
  void recoverEarlier(Peer &source);
  bool recoverBody(Peer &source, Body &body, bool overtaken);
  void deliverLateFragment(Peer &source, Body &body, const Fragment &fragment);

  // heartbeat.cc
  void beat(Peer &peer);
  void beatDirectly(Peer &peer);
  void probeSession(Session &session);
  void sendRequest(Peer &peer);
  void sendHeartbeat(Session &session, const Address &to, const uint8_t *heartbeat, size_t length);
  bool sendRelayed(Peer &peer, Session &session, const uint8_t *heartbeat, size_t length);
  void sendEcho(Session &session, const uint8_t *request, size_t length, const Address &to);
  void receiveHeartbeat(Session &session, const uint8_t *content, size_t length, const Address &from);
  void receiveEcho(Peer &peer, const uint8_t *content);
  void setPathState(Peer &peer, PathState state);

  // endpoint.cc
  void configureEndpoint(Peer &peer, const Address &configured);
  void receivedFrom(Peer &peer, const Address &from);
  void addCandidate(Peer &peer, const Address &address, bool isUrgent);
  void updateEndpoint(Peer &peer);
  void probeCandidates(Peer &peer);
  void receiveCandidateEcho(Peer &peer, uint32_t id, Micros sent);
  void selectEndpoint(Peer &peer);
  void changeEndpoint(Peer &peer, Candidate to);

  // nat_keepalive.cc
  Micros idleIntervalOf(const Peer &peer) const;
  bool isKeptSilent(const Peer &peer) const;
  void checkNatTest();
  void endNatTest(const char *outcome);
  void receiveNatTestEcho();
  void delayEcho(Peer &peer, const uint8_t *content, const Address &from);
  void sendDelayedEcho(Peer &peer);

  // hole_punching.cc
  bool isHolePunchDue(const Peer &peer) const;
  void punchHole(Peer &peer, bool wantsCandidates);
  bool isHeard(const Peer &peer) const;
  bool sendHolePunch(Peer &peer, const uint8_t *heartbeat, size_t length);
  void receiveHolePunch(Session &session, const uint8_t *content, size_t length);
  uint64_t countNatMapping(const Address &to);
  void countEndpointMapping(Peer &peer);
  void observedAs(Peer &peer, const Address &address);
  std::vector<Address> observedAddresses(PortPrediction *prediction) const;
  std::vector<Address> ownCandidates(Peer &peer);
  void burnPredictedPorts(Peer &peer, const PortPrediction &prediction);

  // tcp_fallback.cc
  void receiveHandshake(const Peer &peer, const uint8_t *payload, size_t length);
  bool sendTcpFallback(uint32_t shortId, const uint8_t *bytes, size_t length, size_t segment);

  // relay.cc
  RelaySigns relaySigns(uint32_t shortId);
  Peer *relayTo(Peer &destination, Peer &first);
  bool mayRelay(const Peer &destination);
  void beatRelays(Peer &peer);
  void sendHeartbeatBy(Peer &relay, Session &session, const uint8_t *heartbeat, size_t length);
  void receiveRelayedHeartbeat(Session &session, Peer &via, const uint8_t *content, size_t length);
  bool takeFree(Peer &from, const uint8_t *content, size_t length);
  void passOn(Peer &from, Peer &hop, size_t length);
  void noteRelayed(Micros time);

  // mtu_probe.cc
  void probeMtu(Peer &peer);
  bool sendPadded(Peer &peer, size_t size);
  void receiveMtuEcho(Peer &peer, size_t datagramBytes, Micros sent);
  void noteMtu(Peer &peer);

  // fast_path.cc
  void beatFast(Peer &peer);
  uint32_t fastDeviceOf(const FastPath &fast) const;
  unsigned fastAwaited(const FastPath &fast) const;
  Micros fastInterval(const Peer &peer, bool overdue) const;
  void requestFast(Peer &peer);
  void fastDied(Peer &peer);
  void leaveFastPath(Peer &peer);
  void decideFast(Peer &peer);
  bool flip(uint32_t shortId, bool live);
  void sendFast(Peer &peer, Session &session, HeartbeatKind kind, Micros sent, size_t content);
  void drainFast();
  void receiveFast(uint8_t *record, size_t length);
  void receiveFastEcho(Peer &peer, Micros sent);

  // events.cc
  void emit(nlohmann::json &&event);
  void emitTapGone();
  void emitNetworks();
  void emitMacs(const std::vector<std::pair<uint64_t, uint32_t>> &macs);
  void emitSessionWanted(const Peer &peer);
  void emitSessionConfirmed(const Session &session);
  void emitPath(const Peer &peer);
  void emitPathMtu(const Peer &peer);
  void emitFastPath(const Peer &peer);
  void emitEndpointChanged(const Peer &peer);
  void emitNatTimeout(const NatTimeoutTest &test, const char *outcome);
  void emitHandshake(const Peer &peer, const uint8_t *payload, size_t length);
  bool emitTcpFallback(uint32_t shortId, const std::vector<uint8_t> &batch);
  void emitMac(uint64_t mac, uint32_t owner);
  void emitMacFlapping(uint64_t mac, uint32_t before, uint32_t owner);
  nlohmann::json countersOf(const Peer &peer) const;

  void drop(Counter counter) { counters_.add(counter); }
  // Counts it for the peer as well: the session's, whether or not the packet is authentic, or the destination.
  void drop(Counter counter, Peer *peer, size_t times = 1) {
    counters_.add(counter, times);
    if (peer != nullptr && times > 0) peer->traffic.drops[counter] += times;
  }

  const DatapathOptions options_;
  const Emit emit_;
  Counters counters_;
  Poller poller_;
  Taps taps_{poller_};
  TapInbox tapInbox_;
  Udp udp_;
  Outbox outbox_;
  Coalescer coalescer_;
  PacketSocket packets_;
  FastDevices fastDevices_;
  pthread_t thread_ = {};
  bool started_ = false;
  int wakeup_ = -1;
  std::mutex commandsLock_;
  std::vector<std::function<void(Datapath &)>> commands_;
  bool stopping_ = false;
  Micros lastFromTap_ = 0;

  Micros now_ = 0;
  Micros lastTick_ = 0;
  Micros tickPause_ = tickInterval;  // Until the next one.
  Micros lastSecond_ = 0;
  Micros lastCounters_ = 0;
  bool hasNews_ = false;  // Since then a path died, lives again, or lost a request.
  unsigned seconds_ = 0;

  uint32_t shortId_ = 0;
  size_t underlayMtu_;  // The largest that any interface towards peers has.
  bool requireSealed_ = true;
  // Both outlive the peers, which count in them.
  size_t unfinishedBytes_ = 0;
  PendingTotal pendingTotal_;
  std::vector<uint32_t> recovering_;  // Sources that may have bodies to recover, each once.
  Micros recoverAt_ = 0;
  PeerTable peers_;
  SessionTable sessions_;
  Session *lastSession_ = nullptr;
  FloodTable floods_;
  MacTable macs_;
  AddressTable addresses_;
  uint32_t floodedBy_ = 0;  // The neighbour that the flood came from that is being delivered.
  std::unordered_map<uint64_t, uint32_t> names_;  // Peers by the MAC that is their name.
  FloodRateLimit ownFloods_{ownFloodRates, randombytes_random()};
  FloodTime floodTime_;
  Multicast multicast_;
  RelayRateLimit relayLimit_;
  // In 1/255: of our limit, or of the thread's time, whichever is nearer to its end.
  uint8_t relayLoad_ = 0;
  Micros slept_ = 0;  // In this second.
  uint64_t sessionOrder_ = 0;
  UsedKeys usedKeys_;
  // Of this host's interfaces towards others, with our port.
  std::vector<Address> ownAddresses_;
  ProbeBudget probeBudget_{probesBurst, probesPerSecond};
  uint64_t natMappings_ = 0;
  // Of idle direct paths that are alive.
  Micros keepAlive_ = idleInterval;
  NatTimeoutTest natTest_;
  unsigned macEvents_ = 0;      // In this second.
  unsigned tooBigAnswers_ = 0;  // In this second.
  unsigned handshakes_ = 0;        // In this second.

  uint32_t nextFrame_ = 0;
  uint32_t floodEpoch_ = 0;
  uint32_t floodCount_ = 0;

  Slots slots_;                         // What the TAP is read into,
  Peer *zeroCopyPeer_ = nullptr;            // laid for this peer.
  std::unique_ptr<uint8_t[]> body_;     // A frame from the TAP for another host.
  Run run_;
  std::unique_ptr<uint8_t[]> fastFrame_;  // A probe that comes or goes.
  std::unique_ptr<uint8_t[]> scratch_;  // For UDP frames cut without USO, and for records to relay.
};

}  // namespace weave
