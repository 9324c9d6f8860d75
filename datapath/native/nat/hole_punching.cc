#include "hole_punching.h"

#include <algorithm>

#include "../counters.h"
#include "../frames/datagram.h"
#include "../io/udp.h"
#include "../liveness/direct_paths.h"
#include "../paths/hop_selector.h"
#include "../sending/datagram_sender.h"
#include "../tables/peers.h"
#include "endpoint.h"
#include "nat_mappings.h"

namespace weave {
namespace {

constexpr Micros punchIntervalMin = 2_s;
constexpr Micros punchIntervalMax = 256_s;
// A hole punch is not answered if we sent our addresses less than this long ago. Both peers may begin at the same time,
// and each would answer the other.
constexpr Micros answerAfter = 300_ms;
// For how long after its last datagram `isHeard` is true for a peer. This must exceed 64 s, because a peer that gets no
// answers from us backs off to one round of probes every 64 s.
constexpr Micros heardWithin = Candidates::restMax + 6_s;

constexpr size_t observedMax = 4;
constexpr uint64_t predictedPorts = 4;
// How many further ports are guessed beyond the predicted port. The prediction starts from the port that another peer
// observed, and other hosts behind our NAT may have taken ports since we first sent to that peer.
constexpr uint64_t portsSkippedMax = 2;

// Returns false for addresses that no peer can have, such as loopback, link-local and multicast. A peer must not be
// able to direct our datagrams there, nor to many hosts at once.
bool isPlausible(const Address &address) {
  if (address.port == 0) return false;
  if (isMapped(address)) {
    const uint8_t *ip = address.ip + 12;
    const bool isLinkLocal = ip[0] == 169 && ip[1] == 254;
    return ip[0] != 0 && ip[0] != 127 && ip[0] < 224 && !isLinkLocal;
  }
  const bool isGlobal = (address.ip[0] & 0xe0) == 0x20;
  const bool isUniqueLocal = (address.ip[0] & 0xfe) == 0xfc;
  return isGlobal || isUniqueLocal;
}

}  // namespace

void HolePunching::setOwnAddresses(std::vector<OwnAddress> addresses) {
  if (!own_.set(std::move(addresses))) return;
  for (const auto &entry : peers_.all()) {
    // Our addresses have changed. A peer that never answered may answer now, and a peer with an idle path must learn
    // our new address.
    entry.second->resetHolePunching();
    paths_.watch(entry.first);
  }
}

void HolePunching::punchIfDue(Peer &peer) {
  const bool isDirect = peer.isReachedByUdp();
  // Even an idle path tries to leave a VPN, until the back-off reaches its limit. Only a path outside the VPN shows us
  // our public address, which hole punching to other peers needs.
  const bool mayLeaveVpn = peer.punchInterval < punchIntervalMax && own_.encryptsTwice(peer, peer.endpoint);
  const bool isWanted = isDirect ? peer.hasTraffic(now_) || mayLeaveVpn : peer.path.isWatched(now_);
  if (!isWanted || (isDirect && own_.protectsPlaintext(peer)) || now_ < peer.nextPunchAt) return;
  if (std::count(peer.hops.begin(), peer.hops.end(), peer.shortId) > 0) punch(peer, true, isDirect);
}

void HolePunching::punch(Peer &peer, bool wantsCandidates, bool isDirect) {
  (isDirect ? peer.exchangedAt : peer.punchedAt) = now_;
  if (wantsCandidates) peer.punchInterval = std::min(punchIntervalMax, std::max(punchIntervalMin, 2 * peer.punchInterval));
  // An answer to the peer's hole punch also postpones our own next hole punch, which would list the same addresses.
  peer.nextPunchAt = now_ + std::max({punchIntervalMin, peer.punchInterval, hops_.exchangeTime(peer)});
  // A working path needs no NAT traversal, unless it runs through a VPN.
  const bool needsTraversal = !isDirect || own_.encryptsTwice(peer, peer.endpoint);
  const std::vector<Address> candidates = needsTraversal ? ownCandidates(peer) : interfaceAddresses();
  uint8_t heartbeat[heartbeatBytes + 1 + candidatesPerPunchMax * addressBytes] = {};
  writeRequest(heartbeat, 0, now_);
  heartbeat[1] = static_cast<uint8_t>(heartbeatHasCandidates | (wantsCandidates ? heartbeatWantsCandidates : 0) |
                                      (isHeard(peer) ? heartbeatHears : 0));
  heartbeat[heartbeatBytes] = static_cast<uint8_t>(candidates.size());
  uint8_t *at = heartbeat + heartbeatBytes + 1;
  for (const Address &candidate : candidates) storeAddress(at, candidate), at += addressBytes;
  const auto length = static_cast<size_t>(at - heartbeat);
  if (isDirect) return datagrams_.sendHeartbeat(*peer.current, peer.endpoint, heartbeat, length);
  if (send(peer, heartbeat, length)) counters_.add(Counter::holePunchesOut);
}

void HolePunching::receive(Session &session, const uint8_t *content, size_t length, bool isDirect) {
  const uint8_t flags = content[1];
  if ((flags & heartbeatHasCandidates) == 0 || length <= heartbeatBytes) return;
  const size_t count = content[heartbeatBytes];
  if (count > candidatesPerPunchMax || length < heartbeatBytes + 1 + count * addressBytes) {
    return counters_.add(Counter::dropMalformed);
  }
  Peer &peer = *session.owner;
  if (!isDirect) {
    counters_.add(Counter::holePunchesIn);
    peer.hearsUsAt = (flags & heartbeatHears) != 0 ? now_ : 0;
  }
  if (peer.current == nullptr || (isDirect && own_.protectsPlaintext(peer))) return;
  // While the direct path works, a relayed hole punch is ignored: its predicted ports are no better than that path.
  if (isDirect || !peer.isReachedByUdp()) {
    for (size_t i = 0; i < count; i++) {
      const Address candidate = loadAddress(content + heartbeatBytes + 1 + i * addressBytes);
      // Our own addresses are skipped. A peer behind another NAT may have the same private address as this host.
      const bool isOurs = own_.contains(candidate);
      if (!isPlausible(candidate) || isOurs || candidate == peer.endpoint) continue;
      if (!isDirect) {
        peer.candidates.add(candidate, false, now_);
      } else if (peer.current->suite != Suite::none || isPrivate(candidate)) {
        // Without encryption only private addresses become candidates. If the endpoint failed, the traffic would move
        // to the candidate, and a failover must not send plaintext across the internet.
        peer.candidates.addOfInterface(candidate, now_);
      }
    }
  }
  // Our answer must be sent before our probes, because it predicts the NAT ports that these probes will get.
  const bool mayAnswer =
      isDirect ? peer.isReachedByUdp() && now_ - peer.exchangedAt >= answerAfter : now_ - peer.punchedAt >= answerAfter;
  if ((flags & heartbeatWantsCandidates) != 0 && mayAnswer) punch(peer, false, isDirect);
  endpoints_.probeCandidates(peer);
}

bool HolePunching::isHeard(const Peer &peer) const {
  const Micros lostAt = peer.endpoint.isTcpFallback ? peer.endpointChangedAt : peer.path.unansweredSince;
  return lostAt != 0 && peer.datagramAt > lostAt && now_ - peer.datagramAt < heardWithin;
}

void HolePunching::observedAs(Peer &peer, const Address &address) {
  // If the observed address has changed, our NAT has expired the old mapping and created a new one.
  if (peer.observedAddress.isSet() && peer.observedAddress != address) {
    peer.path.natMapping = natMappings_.add(peer.endpoint);
  }
  peer.observedAddress = address;
}

// Sends a hole punch through the relay in use, else over the control connection, else through any neighbour: even a
// host that has relaying switched off forwards hole punches. Returns false if no path leads to the peer.
bool HolePunching::send(Peer &peer, const uint8_t *heartbeat, size_t length) {
  if (hops_.sendRelayed(peer, *peer.current, heartbeat, length)) return true;
  if (peers_.isLinked(peer)) return datagrams_.sendHeartbeat(*peer.current, tcpFallbackTo(peer.shortId), heartbeat, length), true;
  for (uint32_t shortId : peer.hops) {
    Peer *hop = shortId == peer.shortId ? nullptr : peers_.find(shortId);
    if (hop == nullptr || hop->current == nullptr || hop->path.state != PathState::alive) continue;
    datagrams_.sendHeartbeatBy(*hop, *peer.current, heartbeat, length);
    return true;
  }
  return false;
}

// Our addresses as peers observe them. Sets `prediction` unless the NAT keeps one port for all destinations.
std::vector<Address> HolePunching::observedAddresses(PortPrediction *prediction) const {
  std::vector<Address> addresses;
  bool isSameForSome = false;
  for (const auto &entry : peers_.all()) {
    const Peer &peer = *entry.second;
    const Address &observed = peer.observedAddress;
    // A peer that sees our address in a VPN tells us nothing about our NAT.
    if (!peer.isReachedByUdp() || !observed.isSet() || own_.isOfTunnel(observed)) continue;
    const bool isNew = std::ranges::find(addresses, observed) == addresses.end();
    isSameForSome |= !isNew && isMapped(observed);
    if (isNew && addresses.size() < observedMax) addresses.push_back(observed);
    // The prediction is based on the newest mapping, which shows best how far the NAT's port counter has advanced.
    if (peer.path.natMapping > prediction->natMapping) *prediction = {observed, peer.path.natMapping, peer.endpoint};
  }
  const bool isPortKept = !own_.all().empty() && own_.all().front().address.port == prediction->observed.port;
  if (isSameForSome || isPortKept) *prediction = PortPrediction{};
  return addresses;
}

// Uses up the NAT ports that an earlier, failed hole punch predicted. The peer may have probed these ports from other
// ports than it had announced to us. Its NAT would keep those mappings, and the two hosts would miss each other every
// time. So the next attempt uses new ports on both sides. To use up one port of our NAT, an empty datagram is sent to
// an unused port of `prediction.witness`, the peer that observed our public address.
void HolePunching::burnPredictedPorts(Peer &peer, const PortPrediction &prediction) {
  while (natMappings_.count() < peer.predictedUntil && endpoints_.takeBudget(peer)) {
    Address unused = prediction.witness;
    unused.port = static_cast<uint16_t>(1024 + randombytes_uniform(64512));
    natMappings_.add(unused);
    udp_.send(unused, nullptr, 0, 0);
  }
  peer.predictedUntil = natMappings_.count() + predictedPorts;
}

// The addresses at which `peer` may reach us.
std::vector<Address> HolePunching::ownCandidates(Peer &peer) {
  std::vector<Address> candidates;
  const auto add = [&](const Address &address) {
    const bool isNew = std::ranges::find(candidates, address) == candidates.end();
    if (isNew && address.isSet() && candidates.size() < candidatesPerPunchMax) candidates.push_back(address);
  };
  PortPrediction prediction;
  const std::vector<Address> observed = observedAddresses(&prediction);
  if (prediction.natMapping != 0) burnPredictedPorts(peer, prediction);
  // The predicted ports come first and in ascending order, because the peer probes them one by one. If the peer's NAT
  // also allocates ports sequentially, the peer has listed its ports in the same order. Our first new port then probes
  // its first new port, and each probe finds the other NAT open.
  for (uint64_t next = 1; next <= predictedPorts; next++) add(prediction.predict(natMappings_.count() + next));
  for (const Address &address : observed) add(address);
  for (const Address &own : interfaceAddresses()) add(own);
  // Adds the predicted ports of the NAT mappings that our earlier probes to this peer have created.
  const uint64_t before = peer.path.natMapping;
  for (uint64_t skipped = 0; before != 0 && skipped <= portsSkippedMax; skipped++) add(prediction.predict(before + skipped));
  for (const Candidate &candidate : peer.candidates.all()) add(prediction.predict(candidate.natMapping));
  return candidates;
}

// Returns the addresses of our interfaces for a hole punch. Public and private addresses alternate, so that many
// addresses of one kind cannot crowd out the other kind.
std::vector<Address> HolePunching::interfaceAddresses() const {
  std::vector<Address> privates, publics, addresses;
  for (const OwnAddress &own : own_.all()) (isPrivate(own.address) ? privates : publics).push_back(own.address);
  for (size_t at = 0; at < std::max(privates.size(), publics.size()); at++) {
    if (at < publics.size()) addresses.push_back(publics[at]);
    if (at < privates.size()) addresses.push_back(privates[at]);
  }
  addresses.resize(std::min(addresses.size(), candidatesPerPunchMax));
  return addresses;
}

}  // namespace weave
