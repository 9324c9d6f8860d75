#include "uplinks.h"

#include <algorithm>

namespace weave {

bool IpPrefix::contains(const Address &address) const {
  const unsigned bytes = length / 8, bits = length % 8;
  return memcmp(ip.data(), address.ip, bytes) == 0 && (bits == 0 || (ip[bytes] ^ address.ip[bytes]) >> (8 - bits) == 0);
}

bool Uplinks::set(UplinkChoice choice, Micros now) {
  const bool hasRetired = !choice.retiredSources.empty() && choice.retiredSources != choice_.retiredSources;
  const bool hasMoved = hasRetired || choice.ipv4Backup != choice_.ipv4Backup || choice.ipv6Backup != choice_.ipv6Backup;
  choice_ = std::move(choice);
  expiresAt_ = now + uplinkChoiceLifetime;
  return hasMoved;
}

uint32_t Uplinks::backupFor(const Address &to) const {
  const uint32_t backup = isMapped(to) ? choice_.ipv4Backup : choice_.ipv6Backup;
  return backup == 0 || isExempt(to) ? 0 : backup;
}

bool Uplinks::refuses(const Address &to) const {
  const std::vector<LocalIp> &retired = choice_.retiredSources;
  return std::ranges::find(retired, to.local) != retired.end() && !isExempt(to);
}

bool Uplinks::isExempt(const Address &to) const {
  // An IPv4 destination must match an IPv4 prefix, because a short IPv6 prefix such as ::/8 also covers mapped
  // addresses.
  const auto covers = [&](const IpPrefix &prefix) { return prefix.contains(to) && (prefix.length >= 96 || !isMapped(to)); };
  return std::ranges::any_of(choice_.exempt, covers);
}

}  // namespace weave
