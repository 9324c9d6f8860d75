// Which hosts may use each address of the mesh's range, as the router pushes it from the ring (decision 0065). The table stays
// while no router runs.
#pragma once
#include <vector>

#include "frame_addresses.h"
#include "host_key.h"

namespace weave {

// The addresses from `first` to `last`. `hosts` are indexes into `Ownership::hosts`.
struct OwnedBlock {
  uint32_t first;
  uint32_t last;
  std::vector<uint32_t> hosts;
};

struct Ownership {
  // The owner. Several hosts use an address that floats, moves or is disputed.
  const std::vector<uint32_t> &usersOf(uint32_t address) const;
  bool mayUse(const HostKey &host, uint32_t address) const;
  // As `mayUse`, or an admin lets the host route for the address.
  bool mayCarry(const HostKey &host, uint32_t address) const;
  // The first of the frame's sources and claims that the host may not use; 0: there is none.
  uint32_t forgedIn(const FrameAddresses &frame, const HostKey &host) const;
  // The block of `behindRoutes` that has the address, or null.
  const OwnedBlock *routeTo(uint32_t address) const;
  // Whether the frame is from or for an address behind a route that no admin has permitted this host, a confined one, to use.
  bool usesClosedRoute(const FrameAddresses &frame, const HostKey &host) const;

  AddressRange range;
  HostKey self = {};
  std::vector<HostKey> hosts;
  // Sorted and apart.
  std::vector<OwnedBlock> blocks;
  // In no order.
  std::vector<OwnedBlock> routed;
  // Both are in no order, and empty in a mesh without confined hosts (decision 0120).
  std::vector<OwnedBlock> behindRoutes;
  std::vector<OwnedBlock> permitted;
  // The sources of packets that a host may bring into the mesh's range, because it publishes ports (decision 0134).
  std::vector<OwnedBlock> clients;

 private:
  bool lists(const std::vector<OwnedBlock> &unordered, const HostKey &host, uint32_t address) const;
};

}  // namespace weave
