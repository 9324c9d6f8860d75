#include "events.h"

#include <sodium.h>

#include <cstdio>

#include <nlohmann/json.hpp>

#include "../counters.h"
#include "../tables/mac_table.h"
#include "../wire.h"

namespace weave {
namespace {

using Json = nlohmann::json;

// Limits the events about MACs, so that a MAC that moves with every frame cannot keep the router busy.
constexpr unsigned macEventsPerSecondMax = 1000;
// Limits the segments of control connections that arrive in heartbeats, because each costs the router work. The lower
// limit for each peer leaves room for the other peers.
constexpr unsigned segmentsPerSecondMax = 3000;
constexpr unsigned segmentsOfPeerPerSecondMax = 1000;
constexpr size_t macsPerEvent = 512;

std::string macText(uint64_t mac) {
  uint8_t bytes[6];
  storeMac(bytes, mac);
  char text[18];
  snprintf(text, sizeof text, "%02x:%02x:%02x:%02x:%02x:%02x", bytes[0], bytes[1], bytes[2], bytes[3], bytes[4], bytes[5]);
  return networkOf(mac) == defaultNetwork ? text : text + ("@" + std::to_string(networkOf(mac)));
}

std::string groupText(const Group &group) {
  Address address;
  memcpy(address.ip, group.data(), group.size());
  return formatHost(address);
}

}  // namespace

Json toJson(const Address &address) { return {{"host", formatHost(address)}, {"port", address.port}}; }

std::string hexOf(const uint8_t *bytes, size_t length) {
  std::vector<char> text(2 * length + 1);
  return sodium_bin2hex(text.data(), text.size(), bytes, length);
}

void Events::send(Json &&event) {
  if (!emit_(std::move(event))) counters_.add(Counter::eventsLost);
}

void Events::tapGone() { send({{"kind", "tap-gone"}}); }

void Events::networks(const std::vector<uint16_t> &separate) { send({{"kind", "networks"}, {"networks", separate}}); }

void Events::sessionWanted(uint32_t peer) { send({{"kind", "session-wanted"}, {"peer", peer}}); }

void Events::sessionConfirmed(uint32_t localIndex) { send({{"kind", "session-confirmed"}, {"localIndex", localIndex}}); }

void Events::path(uint32_t peer, bool isAlive) { send({{"kind", "path"}, {"peer", peer}, {"alive", isAlive}}); }

void Events::pathMtu(uint32_t peer, size_t mtu) { send({{"kind", "path-mtu"}, {"peer", peer}, {"mtu", mtu}}); }

void Events::fastPath(uint32_t peer, bool isLive) { send({{"kind", "fast-path"}, {"peer", peer}, {"live", isLive}}); }

void Events::endpointChanged(uint32_t peer, const Address &endpoint) {
  Json event = {{"kind", "endpoint-changed"}, {"peer", peer}};
  if (!endpoint.isTcpFallback) event["endpoint"] = toJson(endpoint);
  send(std::move(event));
  notePathNews();
}

void Events::natTimeout(uint32_t peer, Micros silence, const char *outcome) {
  send({{"kind", "nat-timeout"}, {"peer", peer}, {"silenceMs", silence / 1_ms}, {"outcome", outcome}});
  // The router starts the next test when it gets the counters.
  notePathNews();
}

void Events::segment(uint32_t peer, const uint8_t *payload, size_t length) {
  if (++segmentsOf_[peer] > segmentsOfPeerPerSecondMax || ++segments_ > segmentsPerSecondMax) {
    return counters_.add(Counter::eventsLost);
  }
  send({{"kind", "segment"}, {"peer", peer}, {"payload", hexOf(payload, length)}});
}

void Events::probe(const Address &from, const uint8_t *datagram, size_t length) {
  Json event = {{"kind", "probe"}, {"endpoint", toJson(from)}, {"datagram", hexOf(datagram, length)}};
  Address local;
  memcpy(local.ip, from.local.data(), from.local.size());
  if (from.hasLocal()) event["local"] = formatHost(local);
  send(std::move(event));
}

bool Events::tcpFallback(uint32_t peer, std::vector<uint8_t> batch) {
  return emit_({{"kind", "tcp-fallback"}, {"peer", peer}, {"datagrams", Json::binary(std::move(batch))}});
}

void Events::mac(uint64_t mac, uint32_t owner) {
  if (++macEvents_ > macEventsPerSecondMax) return counters_.add(Counter::eventsLost);
  send({{"kind", "mac"}, {"mac", macText(mac)}, {"peer", owner}});
}

void Events::macFlapping(uint64_t mac, uint32_t before, uint32_t owner) {
  if (++macEvents_ > macEventsPerSecondMax) return counters_.add(Counter::eventsLost);
  send({{"kind", "mac-flapping"}, {"mac", macText(withoutNetwork(mac))}, {"peers", {before, owner}}});
}

void Events::macs(const std::vector<std::pair<uint64_t, uint32_t>> &macs) {
  Json part = Json::array();
  const auto flush = [&] {
    if (!part.empty()) send({{"kind", "macs"}, {"macs", std::exchange(part, Json::array())}});
  };
  for (const auto &[mac, owner] : macs) {
    part.push_back(Json::array({macText(mac), owner}));
    if (part.size() >= macsPerEvent) flush();
  }
  flush();
}

bool Events::groups(const std::vector<NetworkGroups> &networks) {
  Json list = Json::array();
  for (const auto &[network, groups] : networks) {
    Json entry = {{"network", network}};
    if (groups.has_value()) {
      entry["groups"] = Json::array();
      for (const Group &group : *groups) entry["groups"].push_back(groupText(group));
    }
    list.push_back(std::move(entry));
  }
  return emit_({{"kind", "groups"}, {"networks", std::move(list)}});
}

void Events::groupRates(const std::map<NetworkGroup, GroupTraffic> &traffic, Micros time) {
  Json rates = Json::array();
  for (const auto &[group, bytes] : traffic) {
    rates.push_back({{"network", group.first},
                     {"group", groupText(group.second)},
                     {"sent", bytes.sent * 1_s / time},
                     {"received", bytes.received * 1_s / time}});
  }
  send({{"kind", "group-rates"}, {"rates", std::move(rates)}});
}

}  // namespace weave
