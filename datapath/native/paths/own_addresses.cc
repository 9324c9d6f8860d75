#include "own_addresses.h"

#include <sys/socket.h>

#include <algorithm>

#include "../process/descriptors.h"
#include "../tables/peers.h"

namespace weave {
namespace {

// For this long after a datagram from an address, our request to that address counts as a reply, and not as
// unsolicited.
constexpr Micros repliesWithin = 2_s;

bool hasPrivateSource(const Address &address) {
  Address source;
  memcpy(source.ip, address.local.data(), sizeof source.ip);
  return isPrivate(source);
}

}  // namespace

std::string OwnAddresses::open() {
  const int off = 0;
  fd_ = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd_ >= 0) setsockopt(fd_, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  if (fd_ < 0) fd_ = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  return fd_ < 0 ? failure("open a socket for route look-ups") : "";
}

bool OwnAddresses::set(std::vector<OwnAddress> addresses) {
  for (OwnAddress &own : addresses) own.address.port = port_;
  if (addresses == addresses_) return false;
  addresses_ = std::move(addresses);
  return true;
}

bool OwnAddresses::contains(const Address &address) const {
  return std::ranges::any_of(addresses_, [&](const OwnAddress &own) { return own.address == address; });
}

PathKind OwnAddresses::kindOf(const Peer &peer, const Address &address) const {
  if (encryptsTwice(peer, address)) return PathKind::vpn;
  const OwnAddress *source = isPrivate(address) ? find(address.local) : nullptr;
  const bool isConfigured = address == peer.configured;
  // A discovered private address counts as a private path only if no NAT or forwarder is in between. Otherwise a
  // machine on our LAN could attract the traffic: it would take the private address that the peer has on its own LAN,
  // and forward our datagrams to the peer's public address.
  const bool isSameNetwork = isConfigured || address.isUntranslated;
  if (isSameNetwork && source != nullptr && isPrivate(source->address) && !source->isTunnel) {
    return isConfigured ? PathKind::privateConfigured : PathKind::privateDiscovered;
  }
  return isConfigured ? PathKind::configured : PathKind::discovered;
}

bool OwnAddresses::protectsPlaintext(const Peer &peer) const {
  return peer.current->suite == Suite::none && startsInTunnel(peer.endpoint);
}

bool OwnAddresses::encryptsTwice(const Peer &peer, const Address &address) const {
  return peer.current != nullptr && peer.current->suite != Suite::none && startsInTunnel(address);
}

bool OwnAddresses::isOfTunnel(const Address &address) const {
  const auto isIt = [&](const OwnAddress &own) { return own.isTunnel && own.address == address; };
  return std::ranges::any_of(addresses_, isIt);
}

bool OwnAddresses::startsInTunnel(const Address &address) const {
  const OwnAddress *source = find(address.local);
  return source != nullptr && source->isTunnel;
}

bool OwnAddresses::mayProbe(const Peer &peer, const Address &address) const {
  if (!isPrivate(address)) return true;
  // Some data centres route between public and private addresses. A control connection with the peer's private address,
  // or a datagram from it, proves such a route. It proves nothing if our end was a private address too, because the
  // interface with that address may have failed since.
  const bool isLinked = address == peer.configured && peers_.isLinked(peer);
  if (isLinked && !hasPrivateSource(address)) return true;
  if (address == peer.lastFrom && now_ - peer.lastFromAt < repliesWithin && !hasPrivateSource(peer.lastFrom)) return true;
  const bool isHeard = address == peer.endpoint && peer.endpointHeardAt != 0 && now_ - peer.endpointHeardAt < repliesWithin;
  if (isHeard && !hasPrivateSource(address)) return true;
  const Address source = sourceFor(address);
  // For an address that the peer is known to have, any private source will do, even one that the router did not list: a
  // host that is reached by BGP has its address on the loopback device.
  const bool isKnown = address == peer.configured || address == peer.endpoint || address == peer.lastFrom;
  return isPrivate(source) && (isKnown || contains(source));
}

const OwnAddress *OwnAddresses::find(const LocalIp &ip) const {
  const auto hasIp = [&](const OwnAddress &own) { return memcmp(own.address.ip, ip.data(), ip.size()) == 0; };
  const auto found = std::ranges::find_if(addresses_, hasIp);
  return found == addresses_.end() ? nullptr : &*found;
}

// Returns the source address that the kernel would use for `to`, with our UDP port. The result is not set if there is
// no route. Connecting a UDP socket looks up the route, with all routing rules, and sends nothing.
Address OwnAddresses::sourceFor(const Address &to) const {
  Address source;
  sockaddr_in6 name;
  socklen_t length = toSocketAddress(to, &name);
  if (connect(fd_, reinterpret_cast<sockaddr *>(&name), length) == 0) {
    length = sizeof name;
    if (getsockname(fd_, reinterpret_cast<sockaddr *>(&name), &length) == 0) {
      source = fromSocketAddress(name);
      source.port = port_;
    }
  }
  // Disconnects the socket, which would otherwise keep this source address for the next lookup.
  const sockaddr none = {AF_UNSPEC, {}};
  if (connect(fd_, &none, sizeof none) < 0) return {};
  return source;
}

}  // namespace weave
