// Applies the router's choice among the host's uplinks (features/uplinks/). While the primary uplink is dead, datagrams
// that would take a default route are sent on the interface of a backup. The choice expires unless the router repeats
// it. An outdated choice could bypass a VPN that has taken over the default route, which only the router notices.
#pragma once
#include <vector>

#include "../address.h"

namespace weave {

constexpr Micros uplinkChoiceLifetime = 60_s;

// An IPv6 prefix, or an IPv4 prefix in the mapped form of `Address::ip`, whose `length` is then 96 bits more than
// usual.
struct IpPrefix {
  LocalIp ip = {};
  unsigned length = 0;

  bool contains(const Address &address) const;
};

struct UplinkChoice {
  // The interface indexes of the backup uplinks in use. 0 means that the kernel's routes choose the interface.
  uint32_t ipv4Backup = 0, ipv6Backup = 0;
  // The destinations that keep the kernel's route even while a backup uplink is in use.
  std::vector<IpPrefix> exempt;
  // The addresses of a backup uplink that the router has just stopped using. We stop sending from them so that peers
  // switch too: a peer keeps sending to an address as long as it gets answers from there.
  std::vector<LocalIp> retiredSources;
};

class Uplinks {
 public:
  // `set` applies the router's choice, and `expire` resets a choice that was not repeated in time. Both return true if
  // datagrams take another uplink from now on.
  bool set(UplinkChoice choice, Micros now);
  bool expire(Micros now) { return now >= expiresAt_ && set({}, now); }

  // Returns the index of the backup interface on which a datagram to `to` must leave, or 0 if the kernel chooses.
  uint32_t backupFor(const Address &to) const;
  // Whether a datagram must not be sent, because its source `to.local` belongs to a backup uplink no longer in use.
  bool refuses(const Address &to) const;
  bool isExempt(const Address &to) const;

 private:
  UplinkChoice choice_;
  Micros expiresAt_ = 0;
};

}  // namespace weave
