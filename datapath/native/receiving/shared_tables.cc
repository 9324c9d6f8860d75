#include "shared_tables.h"

#include "../frames/ip_packet.h"
#include "../tables/mac_table.h"

namespace weave {
namespace {

constexpr Micros readingLifetime = 100_ms;
// The part of a table that all confined hosts may add between two readings, and each of them in a minute to a table
// that is three quarters full.
constexpr int64_t stepsInTable = 32;
// A known key passes even if the kernel has dropped its entry. So these numbers must be well below an eighth of their
// tables, which by default hold 1,024 neighbours and, with 1 GB of memory or more, 65,536 connections.
constexpr size_t neighboursRemembered = 64, connectionsRemembered = 2048;
// Each container that answers a broadcast or multicast may add a neighbour.
constexpr int64_t neighboursOfGroupFrame = 16;

}  // namespace

// The header fields that identify an entry of a table.
class SharedTables::Key {
 public:
  Key &add(const void *field, size_t length) {
    memcpy(bytes_ + length_, field, length);
    length_ += length;
    return *this;
  }
  Key &addAddresses(const uint8_t *frame) {
    return load16(frame + 12) == etherIpv6 ? add(frame + ethernetBytes + 8, 32) : add(frame + ethernetBytes + 12, 8);
  }
  uint64_t hash(const uint8_t *secret) const {
    uint8_t result[crypto_shorthash_BYTES];
    crypto_shorthash(result, bytes_, length_, secret);
    return load64(result);
  }

 private:
  uint8_t bytes_[40] = {};
  size_t length_ = 0;
};

void SharedTables::open(const std::string &proc) {
  randombytes_buf(hashKey_, sizeof hashKey_);
  const std::string settings = proc + "/sys/net/";
  connections_.gauge.open({settings + "netfilter/nf_conntrack_count"}, {settings + "netfilter/nf_conntrack_max"});
  ipv4Neighbours_.gauge.open({proc + "/net/stat/arp_cache", "\n", 16}, {settings + "ipv4/neigh/default/gc_thresh3"});
  ipv6Neighbours_.gauge.open({proc + "/net/stat/ndisc_cache", "\n", 16}, {settings + "ipv6/neigh/default/gc_thresh3"});
  ipv4Fragments_.gauge.open({proc + "/net/sockstat", " memory "}, {settings + "ipv4/ipfrag_high_thresh"});
}

bool SharedTables::admits(TableUsages &usages, uint16_t network, const FrameAddresses &addresses, const uint8_t *frame,
                          size_t available, size_t bytes) {
  const uint16_t type = load16(frame + 12);
  if (type != etherIpv4 && type != etherIpv6 && type != etherArp) return true;
  if (!admitsNeighbour(usages, network, addresses, frame, available)) return false;
  if (addresses.kind != FrameKind::data) return true;
  if (!admitsConnection(usages.connections, frame, available)) return false;
  if (!addresses.isFragment) return true;
  if (type == etherIpv6) return ipv6Fragments_.admits(network, frame, available, bytes, now_);
  return admitsAmount(ipv4Fragments_, usages.ipv4Fragments, memoryOfFrame(bytes));
}

// Any frame can add a neighbour: its receiver either learns the sender from it, or resolves the sender to reply.
bool SharedTables::admitsNeighbour(TableUsages &usages, uint16_t network, const FrameAddresses &addresses, const uint8_t *frame,
                                   size_t available) {
  const uint16_t type = load16(frame + 12);
  Table &table = type == etherIpv6 ? ipv6Neighbours_ : ipv4Neighbours_;
  TableUsage &usage = type == etherIpv6 ? usages.ipv6Neighbours : usages.ipv4Neighbours;
  const uint8_t *packet = frame + ethernetBytes;
  constexpr size_t solicitedAt = ipv6Bytes + 8;
  Key key;
  key.add(&network, sizeof network);
  if (type == etherArp) {
    key.add(packet + 14, 4).add(packet + 24, 4);
  } else if (!isGroupMac(loadMac(frame))) {
    key.addAddresses(frame);
  } else if (addresses.kind == FrameKind::solicitation && packet[6] == IPPROTO_ICMPV6 &&
             available >= ethernetBytes + solicitedAt + 16) {
    key.add(packet + 8, 16).add(packet + solicitedAt, 16);
  } else {
    return admitsAmount(table, usage, neighboursOfGroupFrame);
  }
  return admitsKey(table, usage, key, neighboursRemembered);
}

bool SharedTables::admitsConnection(TableUsage &usage, const uint8_t *frame, size_t available) {
  const IpPacket packet(load16(frame + 12) == etherIpv6, frame + ethernetBytes, available - ethernetBytes);
  const std::optional<IpPacket::Transport> transport = packet.transport();
  // A later fragment has no effect without the first.
  if (transport && transport->header == nullptr) return true;
  const bool hasPorts = transport && (transport->protocol == IPPROTO_TCP || transport->protocol == IPPROTO_UDP);
  if (!hasPorts) return admitsAmount(connections_, usage, 1);
  return admitsKey(connections_, usage, Key().addAddresses(frame).add(&transport->protocol, 1).add(transport->header, 4),
                   connectionsRemembered);
}

bool SharedTables::admitsKey(Table &table, TableUsage &usage, const Key &key, size_t keysRemembered) {
  usage.known.resize(keysRemembered);
  const uint64_t hash = key.hash(hashKey_);
  uint64_t &slot = usage.known[hash % keysRemembered];
  if (slot == hash) return true;
  if (!admitsAmount(table, usage, 1)) return false;
  slot = hash;
  return true;
}

bool SharedTables::admitsAmount(Table &table, TableUsage &usage, int64_t amount) {
  if (now_ >= table.readAgainAt || table.credit < 0) {
    table.reading = table.gauge.read();
    table.readAgainAt = now_ + readingLifetime;
    table.credit = table.reading ? table.reading->limit / stepsInTable : 0;
  }
  if (!table.reading) return true;
  const auto [used, limit] = *table.reading;
  if (used >= limit - limit / 8) return false;
  if (used >= limit - limit / 4) {
    if (now_ - usage.since >= 60_s) usage.since = now_, usage.added = 0;
    if (usage.added >= limit / stepsInTable) return false;
    usage.added += amount;
  }
  table.credit -= amount;
  return true;
}

}  // namespace weave
