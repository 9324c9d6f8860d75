#include "ownership.h"

#include <algorithm>

namespace weave {

const std::vector<uint32_t> &Ownership::usersOf(uint32_t address) const {
  static const std::vector<uint32_t> none;
  const auto found =
      std::partition_point(blocks.begin(), blocks.end(), [=](const OwnedBlock &block) { return block.last < address; });
  return found != blocks.end() && found->first <= address ? found->hosts : none;
}

bool Ownership::mayUse(const HostKey &host, uint32_t address) const {
  const std::vector<uint32_t> &users = usersOf(address);
  return std::any_of(users.begin(), users.end(), [&](uint32_t user) { return hosts[user] == host; });
}

bool Ownership::mayCarry(const HostKey &host, uint32_t address) const {
  const auto isHost = [&](uint32_t index) { return hosts[index] == host; };
  return mayUse(host, address) || std::any_of(routed.begin(), routed.end(), [&](const OwnedBlock &block) {
           return block.first <= address && address <= block.last && std::any_of(block.hosts.begin(), block.hosts.end(), isHost);
         });
}

uint32_t Ownership::forgedIn(const FrameAddresses &frame, const HostKey &host) const {
  if (frame.source != 0 && !(frame.kind == FrameKind::data ? mayCarry(host, frame.source) : mayUse(host, frame.source))) {
    return frame.source;
  }
  if (frame.advertised != 0 && !mayUse(host, frame.advertised)) return frame.advertised;
  return frame.sourceMac != 0 && !mayUse(host, frame.sourceMac) ? frame.sourceMac : 0;
}

}  // namespace weave
