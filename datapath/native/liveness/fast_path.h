// Monitors the fast path to a peer, on which the kernel forwards by VXLAN if both routers have agreed on that. The path
// is probed with encrypted, full-size frames through the VXLAN device, the underlay and the peer's bridge. To switch it
// on or off, the packet thread sends a frame that changes an nftables set (datapath/kernel/fast-path.ts), which needs
// neither the router nor any privilege.
//
// A path is used while our probes are answered and the peer reports the same of its probes. It is left after 1.4 s
// without an answer. Flap damping follows RFC 2439: each failure adds 1 to a penalty that halves in a minute. Each unit
// of penalty above 1 doubles the number of consecutive answers that are needed before the path is used again.
//
// A path without traffic is *resting*: it is switched off and not probed. The next frame therefore comes to the packet
// thread, which sends it through the UDP tunnel (the sleeve) and probes the path again.
#pragma once
#include <memory>

#include "../bytes.h"
#include "../wire.h"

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

// The interface indexes of the devices that the fast path uses. An index of 0 means that the device does not exist.
struct FastDevices {
  uint32_t vxlan = 0;
  uint32_t vxlan6 = 0;
  uint32_t tap = 0;
  // The MTU of containers' interfaces, and the size of probes.
  size_t mtu = 0;
  // The MAC of our bridge.
  uint64_t mac = 0;
};

// A peer with which our router has agreed on a fast path (VXLAN). `FastPath` in peer.h explains the fields.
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

  // Opens the packet socket for probes. Opening needs privileges, but sending and receiving do not. Without the socket
  // no fast path is used.
  void open();
  // Returns the packet socket, which is readable when a probe has arrived, or a negative number if it is not open.
  int descriptor() const { return socket_; }
  // Sets the devices that fast paths use. `devices.mtu` must not exceed `fastMtuMax`.
  void setDevices(const FastDevices &devices) { devices_ = devices; }
  void set(const FastPathEntry &entry);
  void remove(uint32_t shortId);

  // Probes the peer's fast path if that is due, and switches it on or off. Call this every tick for every peer.
  void beat(Peer &peer);
  // Reads and handles a batch of probes. If more are waiting, the next poll returns at once.
  void drain();
  // Returns how many more consecutive echoes the path needs before it is used again. Returns 0 if the path is alive or
  // does not answer at all.
  unsigned awaited(const FastPath &fast) const;
  // Whether the fast path to the peer works and has no traffic, so that it needs no probes.
  bool mayRest(const Peer &peer) const;

 private:
  uint32_t deviceOf(const FastPath &fast) const;
  Micros intervalOf(const Peer &peer, bool overdue) const;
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
