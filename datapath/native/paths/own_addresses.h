// This host's addresses on the underlay, and the source address that the kernel's routes choose for a destination.
// These determine the kind of a direct path (`PathKind`), and whether a private address may be probed at all.
#pragma once
#include <string>
#include <vector>

#include "../address.h"
#include "path_rank.h"

namespace weave {

class Peers;
struct Peer;

struct OwnAddress {
  Address address;
  // True if the address belongs to the interface of a VPN or another tunnel.
  bool isTunnel = false;

  bool operator==(const OwnAddress &other) const { return address == other.address && isTunnel == other.isTunnel; }
};

class OwnAddresses {
 public:
  OwnAddresses(const Micros &now, const Peers &peers, uint16_t port) : now_(now), peers_(peers), port_(port) {}
  // Opens the socket for route look-ups. Returns an error message, or "".
  std::string open();
  // Returns the socket for route lookups, the only descriptor on which the sandbox must allow connect().
  int descriptor() const { return fd_; }

  // Sets the addresses at which other hosts may reach this host, best first. Their ports are replaced by our UDP port.
  // Returns false if nothing has changed.
  bool set(std::vector<OwnAddress> addresses);
  // Returns this host's underlay addresses, each with our UDP port.
  const std::vector<OwnAddress> &all() const { return addresses_; }
  bool contains(const Address &address) const;
  // Whether `address` is our own address on the interface of a VPN or another tunnel.
  bool isOfTunnel(const Address &address) const;

  // Classifies the direct path from our source address `address.local` to the peer's `address`.
  PathKind kindOf(const Peer &peer, const Address &address) const;
  // Whether a VPN protects the peer's unencrypted frames: the session has no cipher, and the endpoint is reached
  // through a tunnel. The thread then looks for no better path. The peer must have a session.
  bool protectsPlaintext(const Peer &peer) const;
  // Whether the session with the peer is encrypted, and the path to its `address` runs through a VPN as well. The thread
  // then looks for a path outside the VPN.
  bool encryptsTwice(const Peer &peer, const Address &address) const;
  // Whether an unsolicited request may go to this address of the peer. Private addresses need care. Hosting providers
  // treat packets to private addresses as a network scan if they leave through a public interface. And if the route
  // leads to a local container bridge, the address belongs to a container and not to the peer.
  bool mayProbe(const Peer &peer, const Address &address) const;

 private:
  const OwnAddress *find(const LocalIp &ip) const;
  bool startsInTunnel(const Address &address) const;
  Address sourceFor(const Address &to) const;

  const Micros &now_;
  const Peers &peers_;
  const uint16_t port_;
  int fd_ = -1;
  std::vector<OwnAddress> addresses_;
};

}  // namespace weave
