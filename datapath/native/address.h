// An underlay address: IPv6, or IPv4 in its mapped form, with a port.
#pragma once
#include <arpa/inet.h>
#include <netinet/in.h>

#include <array>
#include <cstring>
#include <string>

#include "bytes.h"

namespace weave {

// An IP address of this host: IPv6, or IPv4 in its mapped form. All zero means that the kernel chooses the source.
using LocalIp = std::array<uint8_t, 16>;

struct Address {
  uint8_t ip[16] = {};
  // The UDP port in host byte order. 0 means that the address is not set.
  uint16_t port = 0;
  // True for a pseudo-address that stands for the TCP fallback: the routers' control connection transports the
  // datagrams. The last four bytes of `ip` are then the peer's short id.
  bool isTcpFallback = false;
  // True if a request that we sent to this address arrived with our own address as its source, so no NAT or forwarder
  // is in between. `operator==` ignores this field.
  bool isUntranslated = false;
  // Our own address on this path: the destination of a received datagram, or the source for sending. NATs and firewalls
  // accept a reply only from the address to which the request went. `operator==` ignores this field.
  LocalIp local = {};

  bool hasLocal() const { return local != LocalIp{}; }
  bool isSet() const { return port != 0; }
  bool operator==(const Address &other) const {
    return port == other.port && isTcpFallback == other.isTcpFallback && memcmp(ip, other.ip, 16) == 0;
  }
  bool operator!=(const Address &other) const { return !(*this == other); }
};

// Whether the address is IPv4, in the IPv4-mapped form ::ffff:a.b.c.d.
inline bool isMapped(const Address &address) {
  static const uint8_t prefix[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
  return memcmp(address.ip, prefix, 12) == 0;
}

// Whether the address is in a range of RFC 1918, RFC 6598 (carrier-grade NAT, and some clouds) or RFC 4193.
// The same as `isPrivate` in base/ip.ts.
inline bool isPrivate(const Address &address) {
  if (!isMapped(address)) return (address.ip[0] & 0xfe) == 0xfc;
  const uint8_t *ip = address.ip + 12;
  return ip[0] == 10 || (ip[0] == 172 && (ip[1] & 0xf0) == 16) || (ip[0] == 192 && ip[1] == 168) ||
         (ip[0] == 100 && (ip[1] & 0xc0) == 64);
}

// Returns the pseudo-address whose datagrams travel over the control connection to this peer (tcp_fallback.h).
inline Address tcpFallbackTo(uint32_t shortId) {
  Address address;
  address.port = 1;
  address.isTcpFallback = true;
  store32(address.ip + 12, shortId);
  return address;
}

// Reads an address in its wire format: 16 bytes of IP address, then 2 bytes of port.
inline Address loadAddress(const uint8_t *p) {
  Address address;
  memcpy(address.ip, p, 16);
  address.port = load16(p + 16);
  return address;
}

inline void storeAddress(uint8_t *p, const Address &address) {
  memcpy(p, address.ip, 16);
  store16(p + 16, address.port);
}

// Parses an IPv4 or IPv6 literal. If `host` is neither, `isSet()` of the result is false.
inline Address parseAddress(const std::string &host, uint16_t port) {
  Address address;
  in_addr four;
  if (inet_pton(AF_INET, host.c_str(), &four) == 1) {
    address.ip[10] = address.ip[11] = 0xff;
    memcpy(address.ip + 12, &four, 4);
    address.port = port;
  } else if (inet_pton(AF_INET6, host.c_str(), address.ip) == 1) {
    address.port = port;
  }
  return address;
}

inline std::string formatHost(const Address &address) {
  char text[INET6_ADDRSTRLEN] = "";
  if (isMapped(address)) {
    inet_ntop(AF_INET, address.ip + 12, text, sizeof text);
  } else {
    inet_ntop(AF_INET6, address.ip, text, sizeof text);
  }
  return text;
}

// Writes the address to `storage` as a sockaddr_in or sockaddr_in6, and returns the length of that structure. A
// dual-stack socket accepts both.
inline socklen_t toSocketAddress(const Address &address, sockaddr_in6 *storage) {
  if (!isMapped(address)) {
    *storage = {};
    storage->sin6_family = AF_INET6;
    storage->sin6_port = htons(address.port);
    memcpy(&storage->sin6_addr, address.ip, 16);
    return sizeof(sockaddr_in6);
  }
  auto *four = reinterpret_cast<sockaddr_in *>(storage);
  *four = {};
  four->sin_family = AF_INET;
  four->sin_port = htons(address.port);
  memcpy(&four->sin_addr, address.ip + 12, 4);
  return sizeof(sockaddr_in);
}

inline Address fromSocketAddress(const sockaddr_in6 &storage) {
  Address address;
  if (storage.sin6_family == AF_INET6) {
    memcpy(address.ip, &storage.sin6_addr, 16);
    address.port = ntohs(storage.sin6_port);
  } else {
    const auto &four = reinterpret_cast<const sockaddr_in &>(storage);
    address.ip[10] = address.ip[11] = 0xff;
    memcpy(address.ip + 12, &four.sin_addr, 4);
    address.port = ntohs(four.sin_port);
  }
  return address;
}

}  // namespace weave
