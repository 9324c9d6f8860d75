// The kernel's own path to a peer (VXLAN), if both routers agreed on it. It is probed with sealed, full-size frames through the
// VXLAN device, the underlay and the peer's bridge. To switch it on or off the thread sends a frame that changes a set of the
// kernel's rules (datapath/kernel/fast-path.ts), which needs neither the router nor any right.
//
// A path is used while our probes are answered and the peer reports that its own are, and left after 1.4 s without an answer.
// Flap damping as in RFC 2439: each death adds to a penalty that halves in a minute, and the penalty above one death doubles
// the number of successive answers that are needed before the path is used again.
//
// A path without traffic rests: it is switched off and not probed. So the next frame comes to this thread, which sends it through
// the sleeve and probes the path again.
#pragma once
#include <memory>

#include "bytes.h"
#include "wire.h"

namespace weave {

class Authenticator;
class Counters;
class Events;
class Peers;
struct FastPath;
struct Peer;
struct Session;

constexpr size_t fastMtuMax = 9216;
constexpr size_t fastFrameBytesMax = ethernetBytes + fastMtuMax + 64;

// Devices of the kernel's own path, by interface index; 0: there is none.
struct FastDevices {
  uint32_t vxlan = 0;
  uint32_t vxlan6 = 0;
  uint32_t tap = 0;
  // The MTU of containers' interfaces, and the size of probes.
  size_t mtu = 0;
  // The MAC of our bridge.
  uint64_t mac = 0;
};

// A peer with which the routers agreed on the kernel's own path.
struct FastPathEntry {
  uint32_t peer;
  uint64_t mac;
  bool busy;
  bool ipv6;
};

class FastPaths {
 public:
  FastPaths(const Micros &now, Counters &counters, Events &events, const Peers &peers, Authenticator &authenticator)
      : now_(now), counters_(counters), events_(events), peers_(peers), authenticator_(authenticator) {}

  // Opens the packet socket, which needs a right; sending and receiving need none. Without it no path is used.
  void open();
  // Readable when a probe waits; negative without the socket.
  int descriptor() const { return socket_; }
  // Their MTU must not exceed `fastMtuMax`.
  void setDevices(const FastDevices &devices) { devices_ = devices; }
  void set(const FastPathEntry &entry);
  void remove(uint32_t shortId);

  // Call it every tick for every peer.
  void beat(Peer &peer);
  // Reads probes. The next poll returns at once if some are left.
  void drain();
  // How many more successive answers a path needs before it is used again; 0 while it does not answer.
  unsigned awaited(const FastPath &fast) const;

 private:
  uint32_t deviceOf(const FastPath &fast) const;
  Micros intervalOf(const Peer &peer, bool overdue) const;
  bool mayRest(const Peer &peer) const;
  void request(Peer &peer);
  void noteDeath(Peer &peer);
  void leave(Peer &peer);
  void decide(Peer &peer);
  bool flip(uint32_t shortId, bool live);
  void send(Peer &peer, Session &session, HeartbeatKind kind, Micros sent, size_t content);
  void receive(uint8_t *datagram, size_t length);
  void receiveEcho(Peer &peer, Micros sent);

  const Micros &now_;
  Counters &counters_;
  Events &events_;
  const Peers &peers_;
  Authenticator &authenticator_;
  int socket_ = -1;
  FastDevices devices_;
  // Buffer for one probe, sent or received.
  std::unique_ptr<uint8_t[]> frame_{new uint8_t[fastFrameBytesMax]};
};

}  // namespace weave
