// Events and counters for the router, as datapath/process-messages.ts describes them. JavaScript's thread turns them into
// text (addon.cc), so that the packet thread spends less time here.
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include <nlohmann/json.hpp>

#include "datapath.h"

namespace weave {
namespace {

using Json = nlohmann::json;

// Rate limit: MACs that move with every frame must not keep the router busy.
constexpr unsigned macEventsPerSecondMax = 1000;
constexpr size_t macsPerEvent = 512;

Json toJson(const Address &address) { return {{"host", formatHost(address)}, {"port", address.port}}; }

std::string macText(uint64_t mac) {
  uint8_t bytes[6];
  storeMac(bytes, mac);
  char text[18];
  snprintf(text, sizeof text, "%02x:%02x:%02x:%02x:%02x:%02x", bytes[0], bytes[1], bytes[2], bytes[3], bytes[4], bytes[5]);
  return networkOf(mac) == defaultNetwork ? text : text + ("@" + std::to_string(networkOf(mac)));
}

const char *nameOf(PathState state) {
  return state == PathState::alive ? "alive" : state == PathState::dead ? "dead" : "unknown";
}

// -1: never.
int64_t millisSince(Micros at, Micros now) { return at == 0 ? -1 : static_cast<int64_t>((now - at) / 1_ms); }

// The relays that were probed, with the round trip from end to end.
Json toJson(const RelayChoice &relays) {
  Json list = Json::array();
  for (const RelayWay &way : relays.ways()) {
    if (way.probes == 0) continue;
    const int64_t roundTrip = way.lastEcho == 0 ? -1 : static_cast<int64_t>(way.smoothed);
    list.push_back({{"hop", way.hop}, {"state", nameOf(way.state)}, {"rttMicros", roundTrip}, {"load", way.load}});
  }
  return list;
}

}  // namespace

void Datapath::emit(Json &&event) {
  if (!emit_(std::move(event))) counters_.add(Counter::eventsLost);
}

void Datapath::emitTapGone() { emit({{"kind", "tap-gone"}}); }

void Datapath::emitNetworks() { emit({{"kind", "networks"}, {"networks", taps_.separateNetworks()}}); }

void Datapath::emitSessionWanted(const Peer &peer) { emit({{"kind", "session-wanted"}, {"peer", peer.shortId}}); }

void Datapath::emitSessionConfirmed(const Session &session) {
  emit({{"kind", "session-confirmed"}, {"localIndex", session.localIndex}});
}

void Datapath::emitPath(const Peer &peer) {
  emit({{"kind", "path"}, {"peer", peer.shortId}, {"alive", peer.path.state == PathState::alive}});
}

void Datapath::emitPathMtu(const Peer &peer) {
  emit({{"kind", "path-mtu"}, {"peer", peer.shortId}, {"mtu", peer.mtu.size()}});
}

void Datapath::emitFastPath(const Peer &peer) {
  emit({{"kind", "fast-path"}, {"peer", peer.shortId}, {"live", peer.fast.live}});
}

void Datapath::emitEndpointChanged(const Peer &peer) {
  Json event = {{"kind", "endpoint-changed"}, {"peer", peer.shortId}};
  if (!peer.endpoint.isTcpFallback) event["endpoint"] = toJson(peer.endpoint);
  emit(std::move(event));
}

void Datapath::emitNatTimeout(const NatTimeoutTest &test, const char *outcome) {
  emit({{"kind", "nat-timeout"}, {"peer", test.peer}, {"silenceMs", test.silence / 1_ms}, {"outcome", outcome}});
}

void Datapath::emitHandshake(const Peer &peer, const uint8_t *payload, size_t length) {
  std::string hex(2 * length + 1, '\0');
  sodium_bin2hex(&hex[0], hex.size(), payload, length);
  hex.pop_back();
  emit({{"kind", "handshake"}, {"peer", peer.shortId}, {"payload", std::move(hex)}});
}

// False when the queue is full.
bool Datapath::emitTcpFallback(uint32_t shortId, const std::vector<uint8_t> &batch) {
  std::string text(sodium_base64_encoded_len(batch.size(), sodium_base64_VARIANT_ORIGINAL), '\0');
  sodium_bin2base64(&text[0], text.size(), batch.data(), batch.size(), sodium_base64_VARIANT_ORIGINAL);
  text.pop_back();
  return emit_({{"kind", "tcp-fallback"}, {"peer", shortId}, {"records", std::move(text)}});
}

void Datapath::emitMac(uint64_t mac, uint32_t owner) {
  if (++macEvents_ > macEventsPerSecondMax) return counters_.add(Counter::eventsLost);
  emit({{"kind", "mac"}, {"mac", macText(mac)}, {"peer", owner}});
}

void Datapath::emitMacFlapping(uint64_t mac, uint32_t before, uint32_t owner) {
  counters_.add(Counter::macsFlapping);
  if (++macEvents_ > macEventsPerSecondMax) return counters_.add(Counter::eventsLost);
  emit({{"kind", "mac-flapping"}, {"mac", macText(withoutNetwork(mac))}, {"peers", {before, owner}}});
}

// The whole table, for a router that just connected.
void Datapath::emitMacs() {
  std::vector<std::pair<uint64_t, uint32_t>> macs;
  macs_.forEach([&](uint64_t mac, uint32_t owner) { macs.emplace_back(mac, owner); });
  emitMacs(macs);
}

void Datapath::emitMacs(const std::vector<std::pair<uint64_t, uint32_t>> &macs) {
  Json part = Json::array();
  const auto send = [&] {
    if (!part.empty()) emit({{"kind", "macs"}, {"macs", std::exchange(part, Json::array())}});
  };
  for (const auto &[mac, owner] : macs) {
    part.push_back(Json::array({macText(mac), owner}));
    if (part.size() >= macsPerEvent) send();
  }
  send();
}

void Datapath::emitState() {
  Json sessions = Json::array(), peers = Json::array(), floods = Json::array();
  for (const auto &[localIndex, session] : sessions_) {
    sessions.push_back({{"localIndex", localIndex}, {"peer", session->peer}, {"sending", session->sending}});
  }
  for (const auto &[shortId, peer] : peers_) {
    Json entry = {{"shortId", shortId}, {"name", peer->name}, {"hops", peer->hops}};
    if (peer->configured.isSet()) entry["endpoint"] = toJson(peer->configured);
    peers.push_back(std::move(entry));
  }
  for (const auto &[source, hops] : floods_) floods.push_back({{"source", source}, {"hops", hops}});
  Json state = {{"kind", "state"},
                {"protocol", processProtocol},
                {"pid", getpid()},
                {"tap", options_.tap},
                {"networks", taps_.separateNetworks()},
                {"port", options_.port},
                {"fastPath", options_.fastPath},
                {"multicast", true},
                {"underlayMtu", underlayMtu_},
                {"shortId", shortId_},
                {"sessions", std::move(sessions)},
                {"peers", std::move(peers)},
                {"floods", std::move(floods)}};
  if (relayLimit_.rate() != RelayRateLimit::unlimited) state["relayKbits"] = relayLimit_.rate() / 125;
  emit(std::move(state));
}

nlohmann::json Datapath::countersOf(const Peer &peer) const {
  const PeerTraffic &traffic = peer.traffic;
  Json drops = Json::object();
  for (const auto &[reason, count] : traffic.drops) drops[counterName(static_cast<size_t>(reason))] = count;
  Json counters = {{"peer", peer.shortId},
                   {"framesOut", traffic.framesOut},
                   {"bytesOut", traffic.bytesOut},
                   {"framesIn", traffic.framesIn},
                   {"bytesIn", traffic.bytesIn},
                   {"relayed", traffic.relayed},
                   {"relayedBytes", traffic.relayedBytes},
                   {"relayedFor", traffic.relayedFor},
                   {"relayedForRate", traffic.relayedForRate},
                   {"relays", toJson(peer.relays)},
                   {"hop", peer.hopInUse},
                   {"rttMicros", peer.path.roundTrip},
                   {"path", nameOf(peer.path.state)},
                   {"heardMs", millisSince(peer.path.heard, now_)},
                   {"echoMs", millisSince(peer.path.lastEcho, now_)},
                   {"mtu", peer.mtu.size()},
                   {"mtuState", mtuStateName(peer.mtu.state())},
                   {"probes", peer.path.probes},
                   {"probesLost", peer.path.probesLost},
                   {"drops", std::move(drops)},
                   {"isTcpFallback", peer.endpoint.isTcpFallback},
                   {"isHeard", isHeard(peer)},
                   {"hearsUsMs", millisSince(peer.hearsUsAt, now_)}};
  if (peer.endpoint.isSet() && !peer.endpoint.isTcpFallback && peer.endpoint != peer.configured) {
    const Candidate *configured = peer.candidates.find(peer.configured);
    counters["endpoint"] = toJson(peer.endpoint);
    counters["configuredAnswers"] = configured != nullptr && configured->answersInRow > 0;
  }
  if (peer.observedAddress.isSet()) {
    counters["observedAddress"] = toJson(peer.observedAddress);
    counters["isBehindNat"] = std::count(ownAddresses_.begin(), ownAddresses_.end(), peer.observedAddress) == 0;
  }
  if (peer.groups.has_value()) counters["hasGroups"] = true;
  const FastPath &fast = peer.fast;
  if (fast.agreed) {
    counters["fast"] = {{"state", nameOf(fast.state)},   {"live", fast.live},
                        {"remoteReady", fast.remoteReady}, {"rttMicros", fast.roundTrip},
                        {"probes", fast.probes},         {"probesLost", fast.probesLost},
                        {"awaited", fastAwaited(fast)}};
  }
  return counters;
}

void Datapath::emitCounters() {
  lastCounters_ = now_;
  hasNews_ = false;
  Json totals = Json::object(), peers = Json::array();
  for (size_t i = 0; i < countersTotal; i++) totals[counterName(i)] = counters_.at(i);
  for (const auto &entry : peers_) peers.push_back(countersOf(*entry.second));
  emit({{"kind", "counters"}, {"totals", std::move(totals)}, {"peers", std::move(peers)}, {"macs", macs_.size()}});
}

}  // namespace weave
