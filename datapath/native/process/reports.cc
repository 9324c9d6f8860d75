#include "reports.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "../counters.h"
#include "../io/taps.h"
#include "../liveness/fast_path.h"
#include "../nat/hole_punching.h"
#include "../paths/own_addresses.h"
#include "../paths/relay.h"
#include "../sessions/aead.h"
#include "../sessions/session.h"
#include "../tables/mac_learning.h"
#include "../tables/peers.h"
#include "events.h"

namespace weave {
namespace {

using Json = nlohmann::json;

// The intervals between reports of the counters: after a path has changed, while the host is active, and while it is
// idle. The router takes 10 s without a report for the death of all paths (datapath/liveness.ts).
constexpr Micros newsInterval = 300_ms;
constexpr Micros activeInterval = 1_s;
constexpr Micros quietInterval = 5_s;
// How long the host counts as active after the last sign of activity.
constexpr Micros activeFor = 1500_ms;
constexpr Micros forgeryReportedFor = 120_s;

// Whether keepalives, or the queries and reports of multicast listeners, advance the counter.
bool growsWhileIdle(Counter counter) {
  constexpr Counter idle[] = {Counter::datagramsIn,  Counter::bytesIn,       Counter::datagramsOut, Counter::bytesOut,
                              Counter::heartbeatsIn, Counter::framesFromTap, Counter::bytesFromTap, Counter::membershipFrames};
  return std::find(std::begin(idle), std::end(idle), counter) != std::end(idle);
}

const char *nameOf(PathState state) {
  return state == PathState::alive ? "alive" : state == PathState::dead ? "dead" : "unknown";
}

const char *nameOf(MtuState state) {
  return state == MtuState::base ? "base" : state == MtuState::searching ? "searching" : "complete";
}

// Returns the milliseconds since the time `at`, or -1 if `at` is 0, which means "never".
int64_t millisSince(Micros at, Micros now) { return at == 0 ? -1 : static_cast<int64_t>((now - at) / 1_ms); }

// The names of the values of `PathKind` and `Verdict` in reports, in the order of these enumerations.
constexpr const char *kindNames[] = {"private", "private", "direct", "direct", "vpn", "relay"};
constexpr const char *verdictNames[] = {"in-use", "unmeasured", "down",        "lossy",     "slower",
                                        "loaded", "similar",    "challenging", "held-down", "own-traffic"};

void addSource(Json &to, const LocalIp &ip) {
  Address source;
  memcpy(source.ip, ip.data(), sizeof source.ip);
  if (ip != LocalIp{}) to["source"] = formatHost(source);
}

// Lists the paths to a peer with their end-to-end measurements. Relays that were never measured are left out.
Json pathsOf(const PathChoice &choice, Micros now) {
  Json list = Json::array();
  for (const Path &path : choice.paths()) {
    if (path.isRelay() && path.probes == 0) continue;
    const std::optional<PathDelay> delay = path.history.delay();
    const LossCount loss = path.history.loss(now > historyLasts ? now - historyLasts : 0);
    Json entry = {{"kind", kindNames[static_cast<size_t>(path.kind)]},
                  {"state", nameOf(path.state)},
                  {"verdict", verdictNames[static_cast<size_t>(path.verdict)]},
                  {"rttMicros", delay.has_value() ? static_cast<int64_t>(delay->roundTrip) : path.roundTrip.latest()},
                  {"requests", loss.requests},
                  {"lost", loss.lost},
                  {"load", path.signs.load}};
    if (path.isRelay()) entry["relay"] = path.relay;
    if (!path.isRelay()) entry["endpoint"] = toJson(path.address);
    addSource(entry, path.address.local);
    list.push_back(std::move(entry));
  }
  return list;
}

// The addresses of the peer's interfaces at which it has not answered.
Json silentAddressesOf(const Peer &peer) {
  Json list = Json::array();
  for (const Candidate &candidate : peer.candidates.all()) {
    if (!candidate.isOfInterface || candidate.validatedAt != 0) continue;
    list.push_back({{"endpoint", toJson(candidate.address)}, {"isUnroutable", candidate.isUnroutable}});
  }
  return list;
}

}  // namespace

void Reports::reportState() {
  Json sessions = Json::array(), peers = Json::array(), floods = Json::array();
  for (const auto &[shortId, peer] : peers_.all()) {
    for (const Session *session : peer->sessions) {
      sessions.push_back({{"localIndex", session->localIndex}, {"peer", shortId}, {"sending", session->sending}});
    }
    Json entry = {
        {"shortId", shortId}, {"name", peer->name}, {"key", hexOf(peer->key.data(), peer->key.size())}, {"hops", peer->hops}};
    if (peer->networks.has_value()) entry["networks"] = *peer->networks;
    if (peer->configured.isSet()) entry["endpoint"] = toJson(peer->configured);
    peers.push_back(std::move(entry));
  }
  for (const auto &[source, hops] : peers_.floods()) floods.push_back({{"source", source}, {"hops", hops}});
  Json state = {{"kind", "state"},
                {"protocol", processProtocol},
                {"pid", getpid()},
                {"tap", options_.tap},
                {"networks", taps_.separateNetworks()},
                {"port", options_.port},
                {"fastPath", options_.fastPath},
                {"cryptoLibrary", Aead::library()},
                {"underlayMtu", peers_.underlayMtu()},
                {"shortId", peers_.ownId()},
                {"sessions", std::move(sessions)},
                {"peers", std::move(peers)},
                {"floods", std::move(floods)}};
  if (relay_.limit() != RelayRateLimit::unlimited) state["relayKbits"] = relay_.limit() / 125;
  events_.send(std::move(state));
}

void Reports::reportCounters() {
  lastCounters_ = now_;
  events_.clearPathNews();
  Json totals = Json::object(), peers = Json::array();
  for (size_t i = 0; i < countersTotal; i++) totals[counterName(i)] = counters_.at(i);
  for (const auto &entry : peers_.all()) peers.push_back(countersOf(*entry.second));
  events_.send({{"kind", "counters"}, {"totals", std::move(totals)}, {"peers", std::move(peers)}, {"macs", macs_.size()}});
}

void Reports::reportIfDue() {
  uint64_t activity = 0;
  for (size_t i = 0; i < countersTotal; i++) {
    if (!growsWhileIdle(static_cast<Counter>(i))) activity += counters_.at(i);
  }
  if (std::exchange(activity_, activity) != activity) noteActivity();
  const Micros interval = events_.hasPathNews() ? newsInterval : now_ - activeAt_ < activeFor ? activeInterval : quietInterval;
  if (now_ - lastCounters_ >= interval) reportCounters();
}

nlohmann::json Reports::countersOf(const Peer &peer) const {
  const PeerTraffic &traffic = peer.traffic;
  Json drops = Json::object();
  for (const auto &[reason, count] : peer.drops) drops[counterName(static_cast<size_t>(reason))] = count;
  Json counters = {{"peer", peer.shortId},
                   {"framesOut", traffic.framesOut},
                   {"bytesOut", traffic.bytesOut},
                   {"framesIn", traffic.framesIn},
                   {"bytesIn", traffic.bytesIn},
                   {"relayed", traffic.relayed},
                   {"relayedBytes", traffic.relayedBytes},
                   {"relayedFor", traffic.relayedFor},
                   {"relayedForRate", traffic.relayedForRate},
                   {"paths", peer.isCompared ? pathsOf(peer.choice, now_) : Json::array()},
                   {"hop", peer.choice.isDetour() ? peer.choice.relay() : peer.hopInUse},
                   {"rttMicros", peer.path.roundTrip.latest()},
                   {"path", nameOf(peer.path.state)},
                   {"heardMs", millisSince(peer.path.heard, now_)},
                   {"echoMs", millisSince(peer.path.lastEcho, now_)},
                   {"mtu", peer.mtu.size()},
                   {"mtuState", nameOf(peer.mtu.state())},
                   {"probes", peer.path.probes},
                   {"probesLost", peer.path.probesLost},
                   {"drops", std::move(drops)},
                   {"isTcpFallback", peer.endpoint.isTcpFallback},
                   {"isHeard", holePunching_.isHeard(peer)},
                   {"hearsUsMs", millisSince(peer.hearsUsAt, now_)}};
  if (peer.endpoint.isSet() && !peer.endpoint.isTcpFallback && peer.endpoint != peer.configured) {
    const Candidate *configured = peer.candidates.find(peer.configured);
    counters["endpoint"] = toJson(peer.endpoint);
    counters["configuredAnswers"] = configured != nullptr && configured->answersInRow > 0;
  }
  if (peer.isReachedByUdp()) {
    // If the kernel chooses our source address, as after a change of the uplink, we learn its choice from the address
    // to which the peer sends its requests.
    addSource(counters, peer.endpoint.hasLocal() ? peer.endpoint.local : peer.path.askedIp);
    if (isPrivate(own_.kindOf(peer, peer.endpoint))) counters["isPrivate"] = true;
  }
  if (peer.isCompared) counters["silentAddresses"] = silentAddressesOf(peer);
  if (peer.choice.isDetour()) counters["isDetour"] = true;
  if (peer.observedAddress.isSet()) {
    counters["observedAddress"] = toJson(peer.observedAddress);
    counters["isBehindNat"] = !own_.contains(peer.observedAddress);
  }
  if (peer.forgedAt != 0 && now_ - peer.forgedAt < forgeryReportedFor) counters["forgedAddress"] = peer.forged;
  if (peer.groups.has_value()) counters["hasGroups"] = true;
  const FastPath &fast = peer.fast;
  if (fast.agreed) {
    counters["fast"] = {{"state", nameOf(fast.state)},          {"live", fast.live},     {"remoteReady", fast.remoteReady},
                        {"rttMicros", fast.roundTrip.latest()}, {"probes", fast.probes}, {"probesLost", fast.probesLost},
                        {"awaited", fastPaths_.awaited(fast)}};
  }
  return counters;
}

}  // namespace weave
