#include "commands.h"

#include <memory>
#include <stdexcept>
#include <unordered_map>

#include <sodium.h>
#include <nlohmann/json.hpp>

namespace weave {
namespace {

using Json = nlohmann::json;
using Command = std::function<void(Datapath &)>;

constexpr size_t entriesMax = 4096;
constexpr size_t ownedBlocksMax = 1 << 20;
constexpr size_t hopsMax = 4096;
constexpr size_t ownAddressesMax = 256;
constexpr size_t peerNameBytesMax = 64;
constexpr uint64_t lifetimeMsMax = 24 * 3'600'000;
constexpr uint32_t idMax = UINT32_MAX;

[[noreturn]] void refuse(const char *name, const std::string &problem) {
  throw std::invalid_argument(std::string(name) + ": " + problem);
}

// The following functions each read one field of a JSON command, and throw if it is invalid. `Json::at` throws if the
// field is missing or `from` is not an object.

uint64_t toNumber(const Json &value, const char *name, uint64_t min, uint64_t max) {
  if (!value.is_number_unsigned() || value.get<uint64_t>() < min || value.get<uint64_t>() > max) {
    refuse(name, "not an integer from " + std::to_string(min) + " to " + std::to_string(max));
  }
  return value.get<uint64_t>();
}

uint64_t number(const Json &from, const char *name, uint64_t min, uint64_t max) {
  return toNumber(from.at(name), name, min, max);
}

uint32_t id(const Json &from, const char *name) { return static_cast<uint32_t>(number(from, name, 1, idMax)); }

bool truth(const Json &from, const char *name) { return from.at(name).get<bool>(); }

const std::string &text(const Json &from, const char *name) { return from.at(name).get_ref<const std::string &>(); }

// Reads a JSON array of at most `max` elements, and converts each element with `read`.
template <typename Read>
auto list(const Json &from, const char *name, size_t max, Read read) {
  const Json &items = from.at(name);
  if (!items.is_array() || items.size() > max) refuse(name, "not a list of at most " + std::to_string(max));
  std::vector<decltype(read(items))> values;
  values.reserve(items.size());
  for (const Json &item : items) values.push_back(read(item));
  return values;
}

std::vector<uint32_t> ids(const Json &from, const char *name, size_t max = entriesMax) {
  return list(from, name, max, [=](const Json &item) { return static_cast<uint32_t>(toNumber(item, name, 1, idMax)); });
}

// Reads a field of `min` to `max` bytes in hexadecimal. Colons may separate the bytes, as in a MAC.
std::vector<uint8_t> bytes(const Json &from, const char *name, size_t min, size_t max) {
  const std::string &hex = text(from, name);
  std::vector<uint8_t> value(max);
  size_t length = 0;
  const char *end = nullptr;
  const bool isHex = sodium_hex2bin(value.data(), max, hex.data(), hex.size(), ":", &length, &end) == 0;
  if (!isHex || end != hex.data() + hex.size() || length < min) refuse(name, "not hexadecimal of the right length");
  value.resize(length);
  return value;
}

uint64_t mac(const Json &from, const char *name) { return loadMac(bytes(from, name, 6, 6).data()); }

Address toAddress(const std::string &host, uint16_t port) {
  const Address address = parseAddress(host, port);
  if (!address.isSet()) refuse("host", "not an IP address");
  return address;
}

Address endpoint(const Json &from) {
  return toAddress(text(from, "host"), static_cast<uint16_t>(number(from, "port", 1, 65535)));
}

HostKey toKey(const Json &value) {
  const std::string &hex = value.get_ref<const std::string &>();
  HostKey key;
  size_t length = 0;
  const bool isHex = sodium_hex2bin(key.data(), key.size(), hex.data(), hex.size(), nullptr, &length, nullptr) == 0;
  if (!isHex || length != key.size()) refuse("key", "not hexadecimal of the right length");
  return key;
}

PeerEntry peer(const Json &from) {
  PeerEntry entry;
  entry.shortId = id(from, "shortId");
  entry.name = text(from, "name");
  if (entry.name.size() > peerNameBytesMax) refuse("name", "too long");
  if (from.contains("endpoint")) entry.endpoint = endpoint(from["endpoint"]);
  entry.hops = ids(from, "hops", hopsMax);
  entry.key = toKey(from.at("key"));
  const auto network = [](const Json &item) { return static_cast<uint16_t>(toNumber(item, "networks", 0, UINT16_MAX)); };
  if (from.contains("networks")) entry.networks = list(from, "networks", entriesMax, network);
  return entry;
}

void setKey(const Json &from, const char *name, Suite suite, Direction direction, DatagramKey *key) {
  std::vector<uint8_t> secret = bytes(from, name, keyBytes, keyBytes);
  const bool isSet = key->set(suite, direction, secret.data());
  sodium_memzero(secret.data(), secret.size());
  if (!isSet) refuse(name, "not a valid key");
}

std::unique_ptr<Session> session(const Json &from) {
  std::unique_ptr<Session> session(new Session);
  session->localIndex = id(from, "localIndex");
  session->remoteIndex = id(from, "remoteIndex");
  session->peer = id(from, "peer");
  if (!suiteNamed(text(from, "suite"), &session->suite)) refuse("suite", "unknown");
  setKey(from, "sendKey", session->suite, Direction::sealing, &session->sendKey);
  setKey(from, "receiveKey", session->suite, Direction::opening, &session->receiveKey);
  session->sending = truth(from, "sending");
  session->lifetime = number(from, "lifetimeMs", 1, lifetimeMsMax) * 1_ms;
  if (from.contains("peerMtu")) session->peerMtu = number(from, "peerMtu", underlayMtuMin, 65535);
  session->peerRelays = truth(from, "relays");
  return session;
}

PublishedPorts toPublishedPorts(const Json &item) {
  return {static_cast<uint32_t>(toNumber(item.at(0), "container", 1, UINT32_MAX)),
          static_cast<uint32_t>(toNumber(item.at(1), "publisher", 1, UINT32_MAX)),
          static_cast<uint8_t>(toNumber(item.at(2), "protocol", 0, UINT8_MAX)),
          static_cast<uint16_t>(toNumber(item.at(3), "first", 0, UINT16_MAX)),
          static_cast<uint16_t>(toNumber(item.at(4), "last", 0, UINT16_MAX))};
}

Ownership parseOwnership(const Json &from) {
  Ownership table;
  table.range.first = static_cast<uint32_t>(number(from, "first", 1, UINT32_MAX));
  table.range.size = static_cast<uint32_t>(number(from, "size", 1, UINT32_MAX - table.range.first));
  memcpy(table.range.ipv6Prefix.data(), bytes(from, "ipv6Prefix", ipv6PrefixBytes, ipv6PrefixBytes).data(), ipv6PrefixBytes);
  table.range.macPrefix = load16(bytes(from, "macPrefix", 2, 2).data());
  table.self = toKey(from.at("self"));
  table.hosts = list(from, "hosts", ownedBlocksMax, toKey);
  const auto readBlock = [&](const Json &item) {
    const auto first = static_cast<uint32_t>(toNumber(item.at(0), "first", 0, UINT32_MAX));
    OwnedBlock block{first, static_cast<uint32_t>(toNumber(item.at(1), "last", first, UINT32_MAX)), {}};
    for (size_t at = 2; at < item.size(); at++) {
      block.hosts.push_back(static_cast<uint32_t>(toNumber(item[at], "host", 0, UINT32_MAX)));
      if (block.hosts.back() >= table.hosts.size()) refuse("host", "not an index into hosts");
    }
    return block;
  };
  table.blocks = list(from, "blocks", ownedBlocksMax, readBlock);
  table.routed = list(from, "routed", ownedBlocksMax, readBlock);
  table.behindRoutes = list(from, "behindRoutes", ownedBlocksMax, readBlock);
  table.permitted = list(from, "permitted", ownedBlocksMax, readBlock);
  table.clients = list(from, "clients", ownedBlocksMax, [&](const Json &item) {
    OwnedBlock block = readBlock(Json::array({item.at(0), item.at(1), item.at(2)}));
    block.network = static_cast<uint16_t>(toNumber(item.at(3), "network", 0, UINT16_MAX));
    return block;
  });
  if (from.contains("publicSources")) {
    const Json &sources = from.at("publicSources");
    table.publicSources.ipv4 = list(sources, "ipv4", ownedBlocksMax, readBlock);
    table.publicSources.gateways = list(sources, "gateways", ownedBlocksMax, readBlock);
    table.publicSources.exits = list(sources, "exits", ownedBlocksMax, toKey);
    table.publicSources.ports = list(sources, "ports", ownedBlocksMax, toPublishedPorts);
  }
  const auto isNotBefore = [](const OwnedBlock &a, const OwnedBlock &b) { return a.last >= b.first; };
  if (std::adjacent_find(table.blocks.begin(), table.blocks.end(), isNotBefore) != table.blocks.end()) {
    refuse("blocks", "not sorted, or overlapping");
  }
  return table;
}

// Each of the following functions parses one kind of command, and returns the action for the packet thread.

Command query(const Json &) {
  return [](Datapath &self) {
    self.reports.reportState();
    self.reports.reportCounters();
    self.macs.reportAll();
  };
}

Command report(const Json &) {
  return [](Datapath &self) {
    self.reports.noteActivity();
    self.reports.reportIfDue();
  };
}

Command configure(const Json &from) {
  const auto shortId = static_cast<uint32_t>(number(from, "shortId", 0, idMax));
  const bool requireSealed = truth(from, "requireSealed");
  const uint64_t relayLimit =
      from.contains("relayKbits") ? number(from, "relayKbits", 0, idMax) * 125 : RelayRateLimit::unlimited;
  return [=](Datapath &self) {
    self.peers.setOwnId(shortId);
    self.sessions.requireSealing(requireSealed);
    self.relay.setLimit(relayLimit);
  };
}

Command peers(const Json &from) {
  return [set = list(from, "set", entriesMax, peer), remove = ids(from, "remove")](Datapath &self) {
    for (uint32_t shortId : remove) self.removePeer(shortId);
    for (const PeerEntry &entry : set) self.setPeer(entry);
    self.forwarder.repeatSolicitations(true);
  };
}

Command sessions(const Json &from) {
  // The sessions are behind a shared_ptr, because std::function needs a copyable lambda.
  const auto set = std::make_shared<std::vector<std::unique_ptr<Session>>>(list(from, "set", entriesMax, session));
  return [set, remove = ids(from, "remove")](Datapath &self) {
    for (uint32_t localIndex : remove) self.sessions.remove(localIndex);
    for (std::unique_ptr<Session> &entry : *set) self.sessions.set(std::move(entry));
  };
}

Command floods(const Json &from) {
  const auto read = [](const Json &item) { return FloodTable::value_type(id(item, "source"), ids(item, "hops", hopsMax)); };
  return [set = list(from, "set", entriesMax, read), remove = ids(from, "remove")](Datapath &self) {
    for (uint32_t source : remove) self.peers.removeFlood(source);
    for (const auto &[source, hops] : set) self.peers.setFlood(source, hops);
  };
}

Command ownership(const Json &from) {
  return [table = parseOwnership(from)](Datapath &self) mutable { self.setOwnership(std::move(table)); };
}

Command takeTaps(const Json &) {
  return [](Datapath &self) { self.networks.takeTaps(); };
}

Command underlay(const Json &from) {
  const size_t mtu = number(from, "mtu", underlayMtuMin, underlayMtuMax);
  // The port 1 is a placeholder: `OwnAddresses::set` replaces it with this process's UDP port.
  const auto read = [](const Json &item) { return OwnAddress{toAddress(text(item, "address"), 1), truth(item, "isTunnel")}; };
  return [mtu, addresses = list(from, "addresses", ownAddressesMax, read)](Datapath &self) {
    self.peers.setUnderlayMtu(mtu);
    self.holePunching.setOwnAddresses(addresses);
  };
}

Command uplinks(const Json &from) {
  const auto readIp = [](const Json &item) {
    LocalIp ip;
    memcpy(ip.data(), toAddress(item.get<std::string>(), 1).ip, ip.size());
    return ip;
  };
  const auto readPrefix = [&](const Json &item) {
    const unsigned bits = text(item, "address").find(':') == std::string::npos ? 32 : 128;
    return IpPrefix{readIp(item.at("address")), 128 - bits + static_cast<unsigned>(number(item, "length", 0, bits))};
  };
  UplinkChoice choice;
  choice.ipv4Backup = static_cast<uint32_t>(number(from, "ipv4Backup", 0, INT32_MAX));
  choice.ipv6Backup = static_cast<uint32_t>(number(from, "ipv6Backup", 0, INT32_MAX));
  choice.exempt = list(from, "exempt", entriesMax, readPrefix);
  choice.retiredSources = list(from, "retiredSources", entriesMax, readIp);
  return [choice](Datapath &self) { self.setUplinks(choice); };
}

Command fastPaths(const Json &from) {
  FastDevices devices;
  const bool hasDevices = from.contains("devices");
  if (hasDevices) {
    const Json &given = from["devices"];
    const auto index = [&](const char *name) { return static_cast<uint32_t>(number(given, name, 0, INT32_MAX)); };
    devices.vxlan = index("vxlan");
    devices.vxlan6 = index("vxlan6");
    devices.tap = index("tap");
    devices.mtu = number(given, "mtu", underlayMtuMin, fastMtuMax);
    devices.mac = mac(given, "mac");
  }
  const auto read = [](const Json &item) {
    return FastPathEntry{id(item, "peer"), mac(item, "mac"), truth(item, "busy"), truth(item, "ipv6")};
  };
  return [=, set = list(from, "set", entriesMax, read), remove = ids(from, "remove")](Datapath &self) {
    if (hasDevices) self.fastPaths.setDevices(devices);
    for (uint32_t shortId : remove) self.fastPaths.remove(shortId);
    for (const FastPathEntry &entry : set) self.fastPaths.set(entry);
  };
}

Command startMulticast(const Json &) {
  return [](Datapath &self) { self.multicast.start(); };
}

// Sets the multicast groups to which a peer listens. The group addresses come from that peer, so an invalid address is
// no error; it just matches no frame.
Command groups(const Json &from) {
  std::optional<PeerGroups> all;
  const auto readGroup = [](const Json &item) {
    Group group;
    memcpy(group.data(), parseAddress(item.get<std::string>(), 1).ip, group.size());
    return group;
  };
  if (from.contains("networks")) {
    all.emplace();
    for (const Json &item : list(from, "networks", entriesMax, [](const Json &element) { return element; })) {
      const auto network = static_cast<uint16_t>(number(item, "network", 0, UINT16_MAX));
      if (!item.contains("groups")) {
        all->networksWithAllGroups.push_back(network);
        continue;
      }
      for (const Group &group : list(item, "groups", groupsMax, readGroup)) all->groups.emplace_back(network, group);
    }
    std::ranges::sort(all->groups);
    std::ranges::sort(all->networksWithAllGroups);
  }
  return [shortId = id(from, "peer"), all](Datapath &self) { self.multicast.setGroups(shortId, all); };
}

Command keepAlive(const Json &from) {
  const Micros interval = number(from, "intervalMs", 0, 600'000) * 1_ms;
  return [=](Datapath &self) { self.keepalive.setInterval(interval); };
}

Command measureNatTimeout(const Json &from) {
  const uint32_t shortId = id(from, "peer");
  // The silence is rounded down to whole seconds, the unit of the heartbeat's field.
  const Micros silence = number(from, "silenceMs", 1'000, 120'000) / 1'000 * 1_s;
  return [=](Datapath &self) { self.keepalive.measureTimeout(shortId, silence); };
}

Command probePath(const Json &from) {
  return [shortId = id(from, "peer")](Datapath &self) { self.paths.watch(shortId); };
}

Command segment(const Json &from) {
  return [shortId = id(from, "peer"), payload = bytes(from, "payload", 1, controlSegmentBytesMax)](Datapath &self) {
    self.heartbeats.sendSegment(shortId, payload);
  };
}

Command probeIndexes(const Json &from) {
  return [indexes = ids(from, "indexes")](Datapath &self) { self.probes.setIndexes(indexes); };
}

Command probe(const Json &from) {
  Address to = endpoint(from.at("endpoint"));
  if (from.contains("local")) memcpy(to.local.data(), toAddress(text(from, "local"), 1).ip, to.local.size());
  return
      [to, datagram = bytes(from, "datagram", probeBytesMin, probeBytesMax)](Datapath &self) { self.probes.send(to, datagram); };
}

const std::unordered_map<std::string, Command (*)(const Json &)> commands = {
    {"query", query},
    {"report", report},
    {"configure", configure},
    {"peers", peers},
    {"sessions", sessions},
    {"floods", floods},
    {"ownership", ownership},
    {"take-taps", takeTaps},
    {"underlay", underlay},
    {"uplinks", uplinks},
    {"fast-paths", fastPaths},
    {"start-multicast", startMulticast},
    {"groups", groups},
    {"probe-indexes", probeIndexes},
    {"probe", probe},
    {"keep-alive", keepAlive},
    {"measure-nat-timeout", measureNatTimeout},
    {"probe-path", probePath},
    {"segment", segment},
};

}  // namespace

std::function<void(Datapath &)> parseCommand(const std::string &line) {
  const Json message = Json::parse(line);
  const auto found = commands.find(text(message, "kind"));
  if (found == commands.end()) refuse("kind", "unknown");
  return found->second(message);
}

}  // namespace weave
