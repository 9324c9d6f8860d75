#include "endpoint.h"

#include "../counters.h"
#include "../frames/datagram.h"
#include "../io/udp.h"
#include "../liveness/direct_paths.h"
#include "../paths/own_addresses.h"
#include "../process/events.h"
#include "../sending/sender.h"
#include "../tables/peers.h"
#include "nat_mappings.h"

namespace weave {
namespace {

// If datagrams keep coming from one address other than the endpoint, it is added as a candidate at most this often.
constexpr Micros consideredAgainAfter = 100_ms;

bool isAnswered(const DirectPath &path, Micros now) { return path.state == PathState::alive && !path.isOverdue(now); }

// Whether a candidate that answers should replace an endpoint that does not. A few lost requests are not enough, unless
// the peer has appeared at a new address since the endpoint's last echo.
bool isReplacedBy(const DirectPath &path, const Candidate &candidate, Micros now) {
  if (path.state == PathState::unknown) return true;
  if (path.state == PathState::dead) return path.echoesInRow == 0;
  if (candidate.validatedAt < path.unansweredSince) return false;
  const bool hasMoved = !candidate.address.isTcpFallback && candidate.firstLearnedAt > path.lastEcho;
  return hasMoved ? path.isSuspect(now) : path.isSilent(now);
}

}  // namespace

void Endpoints::configure(Peer &peer, const Address &configured) {
  peer.configured = configured;
  if (peer.endpoint == configured) return;
  if (peer.path.state == PathState::alive) {
    if (configured.isSet()) addCandidate(peer, configured, true);
    return;
  }
  if (peer.endpoint.isSet() && !peer.endpoint.isTcpFallback) {
    peer.candidates.add(peer.endpoint, true, now_, peer.path.natMapping);
  }
  peer.candidates.remove(configured);
  peer.endpoint = configured;
  peer.endpointHeardAt = 0;
  peer.path = DirectPath{};
  peer.mtu.restart();
  if (configured.isSet() && peer.current != nullptr) paths_.sendRequest(peer);
}

void Endpoints::receivedFrom(Peer &peer, const Address &from) {
  // A source address that has answered before is not probed again while the endpoint works. Otherwise two hosts that
  // each receive from another address than they send to would answer each other's probes with probes forever.
  if (peer.isValidated(from) && peer.isReachedByUdp() && now_ - peer.path.lastEcho < peer.path.silenceMax() &&
      !peer.path.isOverdue(now_))
    return;
  if (from == peer.lastFrom && now_ - peer.lastFromAt < consideredAgainAfter) return;
  peer.lastFrom = from;
  peer.lastFromAt = now_;
  addCandidate(peer, from, !isAnswered(peer.path, now_));
}

void Endpoints::update(Peer &peer) {
  const DirectPath &path = peer.path;
  const bool isSilent = path.state == PathState::dead || path.isSilent(now_);
  if (isSilent && !peer.endpoint.isTcpFallback && peers_.isLinked(peer)) {
    peer.candidates.add(tcpFallbackTo(peer.shortId), true, now_);
  }
  // Retries the configured address, which may have failed only briefly. Once it answers, it is compared with the
  // endpoint that replaced it.
  const bool isWanted = !peer.isReachedByUdp() || (peer.hasTraffic(now_) && !peer.candidates.hasAnswered(peer.configured));
  if (peer.configured.isSet() && peer.endpoint != peer.configured && isWanted) {
    peer.candidates.add(peer.configured, false, now_);
  }
  if (peer.candidates.all().empty()) return;
  probeCandidates(peer);
  select(peer);
}

void Endpoints::probeCandidates(Peer &peer) {
  if (peer.current == nullptr) return;
  const auto probe = [&](Candidate &candidate) {
    const bool isAllowed = candidate.address.isTcpFallback || takeProbe(candidate, peer.probeBudget, probeBudget_, now_);
    if (!isAllowed) return counters_.add(Counter::candidateProbesLimited), false;
    candidate.isUnroutable = !own_.mayProbe(peer, candidate.address);
    if (candidate.isUnroutable) {
      // Ends the round of probes. The next round repeats the route lookup, after a pause that grows exponentially.
      candidate.probed = Candidates::probesMax - 1;
      return true;
    }
    if (candidate.natMapping == 0) candidate.natMapping = natMappings_.add(candidate.address);
    counters_.add(Counter::candidateProbes);
    uint8_t datagram[headerBytes + heartbeatBytes + tagBytes] = {};
    writeRequest(datagram + headerBytes, candidate.id, now_);
    finishDatagram(datagram, *peer.current, datagramHeartbeat, heartbeatBytes);
    // The local address to which the peer sent may not work as a source, so every second probe lets the kernel choose.
    Address to = candidate.address;
    if (candidate.probed % 2 == 1) to.local = {};
    // Bypasses the outbox, which would count a probe to an unreachable candidate as a dropped packet.
    udp_.send(to, datagram, sizeof datagram, 0);
    return true;
  };
  peer.candidates.forEachDue(now_, probe, peer.isReachedByUdp() ? peer.path.roundTrip.timeout() : 0);
}

// Our source address changes only if the path is in doubt or we have lost that address. The echo may be a copy that an
// attacker sent to another of our addresses, so it is no reason to give up a source address that works.
void Endpoints::confirmSource(Peer &peer, const Address &from) {
  const bool mayChange = peer.path.isSuspect(now_) || udp_.hasLost(peer.endpoint.local);
  if (mayChange && from == peer.endpoint) peer.endpoint.local = from.local;
}

void Endpoints::receiveEcho(Peer &peer, uint32_t id, Micros sent, const Address &from, const Address &observed) {
  Candidate *candidate = id == 0 ? nullptr : peer.candidates.find(id);
  // The candidate may have been removed since the probe was sent.
  if (candidate == nullptr) return;
  returnProbes(*candidate, peer.probeBudget, probeBudget_);
  // Only the first echo of a round of probes counts as an answered round.
  if (candidate->probed < Candidates::probesMax) candidate->answersInRow++;
  candidate->probed = Candidates::probesMax;
  candidate->validatedAt = now_;
  if (from == candidate->address) candidate->address.local = from.local;
  candidate->address.isUntranslated = own_.contains(observed);
  candidate->kind = own_.kindOf(peer, candidate->address);
  candidate->roundTrip = static_cast<int64_t>(monotonicMicros() - sent);
  peer.otherEndpoint = candidate->address;
  select(peer);
}

void Endpoints::moveTo(Peer &peer, const Address &address, int64_t roundTrip) {
  const Candidate *known = peer.candidates.find(address);
  Candidate to = known == nullptr ? Candidate{} : *known;
  to.address = address;
  to.validatedAt = now_;
  to.roundTrip = roundTrip;
  change(peer, to);
}

bool Endpoints::takeBudget(Peer &peer) { return takeProbe(peer.probeBudget, probeBudget_, now_); }

// Adds a candidate and probes it. Also probes the endpoint, so that we notice soon if the peer has left that address.
void Endpoints::addCandidate(Peer &peer, const Address &address, bool isUrgent) {
  if (!peer.candidates.add(address, isUrgent, now_)) return;
  probeCandidates(peer);
  if (peer.current != nullptr && peer.endpoint.isSet() && peer.path.unansweredSince == 0) paths_.sendRequest(peer);
}

// Replaces an endpoint that does not answer, the TCP fallback, or an idle path through a VPN, by the best candidate that
// has just answered. Paths with traffic are compared instead (path_comparison.h).
void Endpoints::select(Peer &peer) {
  const bool works = isAnswered(peer.path, now_) && !peer.endpoint.isTcpFallback;
  if (works && (peer.hasTraffic(now_) || !own_.encryptsTwice(peer, peer.endpoint))) return;
  const Candidate *best = peer.candidates.best(now_ < validatedFor ? 0 : now_ - validatedFor);
  if (best == nullptr) return;
  if (works) {
    if (!best->address.isTcpFallback && best->kind < PathKind::vpn) change(peer, *best);
    return;
  }
  if (peer.endpoint.isTcpFallback ? !best->address.isTcpFallback : isReplacedBy(peer.path, *best, now_)) change(peer, *best);
}

void Endpoints::change(Peer &peer, Candidate to) {
  const DirectPath before = peer.path;
  peer.candidates.remove(to.address);
  // The old endpoint becomes a candidate, because the peer may return to it.
  if (peer.endpoint.isSet() && !peer.endpoint.isTcpFallback) {
    peer.candidates.add(peer.endpoint, false, now_, before.natMapping);
  }
  peer.endpointChangedAt = now_;
  // Datagrams that are still in flight from the old endpoint must be accepted.
  peer.otherEndpoint = peer.endpoint;
  peer.endpoint = to.address;
  peer.endpointHeardAt = to.validatedAt;
  // The peer's view of our address is out of date, because some NATs use another port for the new destination.
  peer.observedAddress = Address{};
  peer.mtu.restart();
  DirectPath path;
  path.id = to.id;
  path.natMapping = to.natMapping;
  path.lastEcho = to.validatedAt;
  path.roundTrip.sample(static_cast<Micros>(to.roundTrip));
  path.lastRequest = now_;
  path.lastUse = before.lastUse;
  path.heard = before.heard;
  path.probes = before.probes;
  path.probesLost = before.probesLost;
  path.state = before.state;
  peer.path = path;
  events_.endpointChanged(peer.shortId, peer.endpoint);
  paths_.setState(peer, PathState::alive);
  sender_.sendPending(peer);
}

}  // namespace weave
