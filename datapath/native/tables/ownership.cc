#include "ownership.h"

#include <algorithm>

#include "../frames/ip_packet.h"

namespace weave {

const std::vector<uint32_t> &Ownership::usersOf(uint32_t address) const {
  static const std::vector<uint32_t> none;
  const auto found =
      std::partition_point(blocks.begin(), blocks.end(), [=](const OwnedBlock &block) { return block.last < address; });
  return found != blocks.end() && found->first <= address ? found->hosts : none;
}

bool Ownership::mayUse(const HostKey &host, uint32_t address) const {
  const std::vector<uint32_t> &users = usersOf(address);
  return std::ranges::any_of(users, [&](uint32_t user) { return hosts[user] == host; });
}

bool Ownership::lists(const std::vector<OwnedBlock> &unordered, const HostKey &host, uint32_t address, uint16_t network) const {
  const auto isHost = [&](uint32_t index) { return hosts[index] == host; };
  return std::ranges::any_of(unordered, [&](const OwnedBlock &block) {
    if (block.network != network) return false;
    return block.first <= address && address <= block.last && std::ranges::any_of(block.hosts, isHost);
  });
}

bool Ownership::mayCarry(const HostKey &host, uint32_t address) const {
  return mayUse(host, address) || lists(routed, host, address);
}

const OwnedBlock *Ownership::routeTo(uint32_t address) const {
  if (address == 0) return nullptr;
  const auto found = std::ranges::find_if(
      behindRoutes, [=](const OwnedBlock &block) { return block.first <= address && address <= block.last; });
  return found == behindRoutes.end() ? nullptr : &*found;
}

bool Ownership::usesClosedRoute(const FrameAddresses &frame, const HostKey &host, uint16_t network) const {
  const auto isClosed = [&](uint32_t address) { return routeTo(address) != nullptr && !lists(permitted, host, address); };
  const bool isFromClient = frame.destination != 0 && lists(clients, host, frame.outsideSource, network);
  return (isClosed(frame.outsideSource) && !isFromClient) || isClosed(frame.outsideDestination);
}

bool Ownership::posesAsPublic(const FrameAddresses &addresses, const uint8_t *frame, size_t available,
                              const HostKey &host) const {
  if (addresses.source != 0 || addresses.kind != FrameKind::data) return false;
  const auto &[ipv4, gateways, exits, ports] = publicSources;
  const IpPacket packet(load16(frame + 12) == etherIpv6, frame + ethernetBytes, available - ethernetBytes);
  if (packet.isFromPublicIpv6()) {
    if (addresses.destination == 0 && !packet.isToIpv6LinkOrGroup()) return false;
    if (std::ranges::find(exits, host) != exits.end()) return false;
  } else {
    const uint32_t source = addresses.outsideSource;
    const auto hasSource = [=](const OwnedBlock &block) { return block.first <= source && source <= block.last; };
    if (addresses.outsideDestination != 0 || std::ranges::none_of(ipv4, hasSource)) return false;
    if (lists(gateways, host, source)) return false;
  }
  const std::optional<ServerPort> server = packet.serverPort();
  if (!server) return true;
  return std::ranges::none_of(ports, [&](const PublishedPorts &published) {
    if (published.container != addresses.destination || published.protocol != server->protocol) return false;
    // A later fragment has no port. The container discards it unless a first fragment arrives too.
    if (server->port && (*server->port < published.first || *server->port > published.last)) return false;
    return mayUse(host, published.publisher);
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
