// The table of which hosts may use each address of the mesh's range. The router derives it from the ring, the hosts'
// shared record of who owns which addresses (decision 0065), and pushes it. It stays in force while no router runs.
#pragma once
#include <vector>

#include "../frames/frame_addresses.h"
#include "host_key.h"

namespace weave {

// The addresses from `first` to `last`. `hosts` are indexes into `Ownership::hosts`.
struct OwnedBlock {
  uint32_t first;
  uint32_t last;
  std::vector<uint32_t> hosts;
  // In `Ownership::clients`, the number of the network in which the block holds. Otherwise 0.
  uint16_t network = 0;
};

// Ports of a container on this host that another host may publish.
struct PublishedPorts {
  // The IPv4 addresses of the container and of the publishing host. They stand for both IP families.
  uint32_t container;
  uint32_t publisher;
  uint8_t protocol;
  uint16_t first;
  uint16_t last;
};

// Where confined hosts may use public source addresses (features/sources/README.md#public-sources-of-a-confined-host).
struct PublicSources {
  // All public IPv4 addresses, without hosts.
  std::vector<OwnedBlock> ipv4;
  // The addresses behind approved routes, with their gateways.
  std::vector<OwnedBlock> gateways;
  // The gateways of the route `default`, which may also use public IPv6 sources.
  std::vector<HostKey> exits;
  std::vector<PublishedPorts> ports;
};

struct Ownership {
  // Returns the hosts that may use the address, as indexes into `hosts`. Usually that is only its owner. There are
  // several if it is a floating address, which containers may pass on, or if its ownership is changing or disputed.
  const std::vector<uint32_t> &usersOf(uint32_t address) const;
  bool mayUse(const HostKey &host, uint32_t address) const;
  // Whether the host may send and receive packets of this address: it may use the address, or an admin has approved it
  // as a gateway for the address.
  bool mayCarry(const HostKey &host, uint32_t address) const;
  // Returns the first source address or advertised address in the frame that the host may not use, or 0 if there is
  // none.
  uint32_t forgedIn(const FrameAddresses &frame, const HostKey &host) const;
  // Returns the block of `behindRoutes` that contains the address, or null.
  const OwnedBlock *routeTo(uint32_t address) const;
  // Whether the frame is from or to an address behind a subnet route that no admin has permitted `host` to use. It
  // applies to confined hosts, which an admin has limited to some networks.
  bool usesClosedRoute(const FrameAddresses &frame, const HostKey &host, uint16_t network) const;
  // Whether a confined host sends to the mesh's range or to a group from a public address, other than as that address's
  // gateway or to a port that it may publish. `addresses` must be those of the frame's first `available` bytes.
  bool posesAsPublic(const FrameAddresses &addresses, const uint8_t *frame, size_t available, const HostKey &host) const;

  AddressRange range;
  HostKey self = {};
  std::vector<HostKey> hosts;
  // The blocks of the range with the hosts that may use them. They are sorted by address and do not overlap.
  std::vector<OwnedBlock> blocks;
  // The blocks within the range for which an admin has approved a host as a gateway, in no particular order.
  std::vector<OwnedBlock> routed;
  // The addresses behind subnet routes, and the parts of them that confined hosts are permitted to use. Both lists are
  // unordered, and empty in a mesh without confined hosts (mesh/members/README.md#demoting-a-server).
  std::vector<OwnedBlock> behindRoutes;
  std::vector<OwnedBlock> permitted;
  // The source addresses of outside clients whose packets a host may forward into the mesh's range, because that host
  // publishes ports (features/publish/README.md#published-ports).
  std::vector<OwnedBlock> clients;
  PublicSources publicSources;

 private:
  bool lists(const std::vector<OwnedBlock> &unordered, const HostKey &host, uint32_t address, uint16_t network = 0) const;
};

}  // namespace weave
