// The packet thread forwards between TAP devices and a UDP socket, by the tables that the router pushes. `Datapath`
// owns the thread's parts, and runs the event loop (loop.cc) and the timers (datapath.cc). README.md lists the parts.
//
// The main thread calls only `open`, `start`, `stop` and `post`. The packet thread reports events through the `Emit`
// function that the constructor gets, and never waits for the main thread.
#pragma once
#include <pthread.h>

#include <functional>
#include <mutex>

#include "counters.h"
#include "io/moderation.h"
#include "io/networks.h"
#include "io/outbox.h"
#include "io/poller.h"
#include "io/taps.h"
#include "io/tcp_fallback.h"
#include "io/udp.h"
#include "liveness/direct_paths.h"
#include "liveness/fast_path.h"
#include "liveness/heartbeat.h"
#include "liveness/mtu_probe.h"
#include "multicast/flood_rate_limit.h"
#include "multicast/flooder.h"
#include "multicast/multicast.h"
#include "nat/endpoint.h"
#include "nat/hole_punching.h"
#include "nat/nat_keepalive.h"
#include "nat/nat_mappings.h"
#include "nat/probes.h"
#include "paths/hop_selector.h"
#include "paths/own_addresses.h"
#include "paths/path_comparison.h"
#include "paths/relay.h"
#include "process/events.h"
#include "process/options.h"
#include "process/reports.h"
#include "receiving/assembler.h"
#include "receiving/delivery.h"
#include "receiving/loss_recovery.h"
#include "receiving/receiver.h"
#include "receiving/shared_tables.h"
#include "sending/datagram_sender.h"
#include "sending/forwarder.h"
#include "sending/sender.h"
#include "sending/solicitations.h"
#include "sessions/authenticator.h"
#include "sessions/sessions.h"
#include "tables/mac_learning.h"
#include "tables/ownership.h"
#include "tables/peers.h"

namespace weave {

constexpr Micros tickInterval = 100_ms;
// The interval between ticks while there is nothing to do, so that an idle host wakes up less often.
constexpr Micros restInterval = 500_ms;

// A peer's entry in the router's command `peers`. The fields are explained in `Peer` (peer.h).
struct PeerEntry {
  uint32_t shortId;
  std::string name;
  Address endpoint;
  std::vector<uint32_t> hops;
  HostKey key;
  std::optional<std::vector<uint16_t>> networks;
};

class Datapath {
 public:
  Datapath(DatapathOptions given, Events::Emit emit) : options(std::move(given)), events(counters, emit) {}
  // Opens the TAP device and the sockets, which needs privileges. Returns an error message, or "" on success.
  std::string open();
  // Starts the packet thread. Returns an error message, or "" on success.
  std::string start();
  // Ends the thread and waits for it.
  void stop();
  // Queues `command` for the packet thread, which runs commands in the order in which they were posted.
  void post(std::function<void(Datapath &)> command);

  // Only the packet thread may use the members below. They are public for posted commands, and for fuzzers, which call
  // the steps of the event loop themselves.

  // Adds or updates a peer. A known peer keeps its sessions, its counters and the state of its path, unless its
  // endpoint or its key changes.
  void setPeer(PeerEntry entry);
  void removePeer(uint32_t shortId);
  void setOwnership(Ownership table);
  void setUplinks(UplinkChoice choice);
  // These handle one batch of frames or of datagrams. `drainUdp` returns false if the socket has no more datagrams.
  void drainTap();
  bool drainUdp();
  void tick();

  const DatapathOptions options;
  // The current time, which all parts share. The event loop reads the clock once for each batch.
  Micros now = monotonicMicros();
  // How long the event loop has waited for input in the current second. The busy remainder of the second is reported to
  // peers as this host's load as a relay.
  Micros slept = 0;

  // The parts of the packet thread. Each gets references only to parts that are declared above it, and never to the
  // `Datapath`, so there are no dependency cycles.
  Counters counters;
  Events events;
  Peers peers{options.underlayMtu};
  OwnAddresses ownAddresses{now, peers, options.port};
  Ownership ownership;
  Poller poller;
  Taps taps{counters, poller};
  TcpFallback tcpFallback{now, counters, events};
  Uplinks uplinks;
  Udp udp{counters, tcpFallback, uplinks};
  Outbox outbox{udp, counters};
  FloodTime floodTime;
  NatMappings natMappings;
  DatagramSender datagrams{now, counters, peers, outbox};
  HopSelector hops{now, events, peers, datagrams};
  Sender sender{now, counters, peers, outbox, datagrams, hops};
  Flooder flooder{now, counters, peers, floodTime, sender};
  MacLearning macs{now, counters, events, peers};
  Multicast multicast{now, counters, events, peers, taps, floodTime, hops, sender, flooder};
  Networks networks{events, taps, macs, multicast};
  Solicitations solicitations{now};
  Forwarder forwarder{counters, peers, ownership, taps, sender, flooder, macs, multicast, solicitations};
  SharedTables sharedTables{now};
  Delivery delivery{now, counters, peers, ownership, taps, macs, multicast, solicitations, sharedTables};
  LossRecovery recovery{now, counters, peers, delivery};
  Assembler assembler{now, counters, taps, delivery, recovery};
  Relay relay{now, counters, peers, datagrams, hops};
  DirectPaths paths{now, counters, events, peers, ownAddresses, datagrams, relay, natMappings};
  Sessions sessions{now, counters, events, peers, ownAddresses, datagrams, hops, sender, natMappings, paths};
  Endpoints endpoints{now, counters, events, peers, ownAddresses, udp, sender, natMappings, paths};
  HolePunching holePunching{now, counters, peers, udp, datagrams, hops, natMappings, paths, endpoints, ownAddresses};
  PathComparison comparison{now, counters, events, peers, ownAddresses, datagrams, hops, endpoints};
  NatKeepalive keepalive{now, events, peers, datagrams, paths};
  MtuProber mtuProber{now, counters, events, udp};
  Heartbeats heartbeats{now,       counters,     events,    peers,     datagrams, paths,
                        endpoints, holePunching, keepalive, mtuProber, comparison};
  Authenticator authenticator{now, counters, sessions, endpoints, keepalive};
  Probes probes{counters, events, udp};
  Receiver receiver{now, counters, peers, floodTime, hops, sender, assembler, relay, sessions, heartbeats, authenticator, probes};
  FastPaths fastPaths{now, counters, events, peers, authenticator};
  Reports reports{now, counters, events, peers, taps, macs, relay, ownAddresses, holePunching, fastPaths, options};

 private:
  void run();
  void runCommands();
  Poller::Ready wait();
  void beginSecond();
  void restartPaths();
  // How much the timers have to do. While `resting`, nothing is due before the next keepalive request on an idle path.
  // `awaitingEcho` is the same, except that such a request has just been sent and may become overdue.
  enum class Activity { resting, awaitingEcho, busy };
  Activity currentActivity() const;

  pthread_t thread_ = {};
  bool started_ = false;
  int wakeup_ = -1;
  std::mutex commandsLock_;
  std::vector<std::function<void(Datapath &)>> commands_;
  bool stopping_ = false;

  Moderation moderation_;
  Micros lastTick_ = now;
  // The time from the last tick to the next: `tickInterval`, or up to `restInterval` while idle.
  Micros tickPause_ = tickInterval;
  Micros lastSecond_ = now;
  unsigned seconds_ = 0;
};

}  // namespace weave
