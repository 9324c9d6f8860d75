#include "probes.h"

#include "../counters.h"
#include "../io/udp.h"
#include "../process/events.h"
#include "../wire.h"

namespace weave {
namespace {

// The limit for the probes of one pair of hosts from one source address. It allows a request, an answer, and two
// handshakes, in case both hosts start a handshake at the same time.
constexpr uint8_t probesPerSecondMax = 10;
// The limit for all pairs of hosts together. An eavesdropper can read the index that identifies a probe's pair, and can
// forge probes that only the router recognizes as forged. Such probes for many pairs must not add up to a flood.
constexpr unsigned allProbesPerSecondMax = 1000;
// The limit for beacons from one source address. A host sends one beacon to each of its LANs every few seconds.
constexpr uint8_t beaconsPerSecondMax = 2;

}  // namespace

void Probes::setIndexes(const std::vector<uint32_t> &indexes) {
  countsByIndex_.clear();
  for (uint32_t index : indexes) countsByIndex_[index] = {};
}

void Probes::send(const Address &to, const std::vector<uint8_t> &datagram) {
  counters_.add(Counter::probesOut);
  // Bypasses the outbox, which would count a probe to an unreachable address as a dropped packet.
  udp_.send(to, datagram.data(), datagram.size(), 0);
}

void Probes::receive(const uint8_t *datagram, size_t length, const Address &from) {
  if (length < probeBytesMin || length > probeBytesMax || !from.isSet() || from.isTcpFallback) {
    return counters_.add(Counter::dropMalformed);
  }
  const uint32_t index = load32(datagram + 4);
  if (index == beaconIndex && length == beaconBytes) return receiveBeacon(datagram, from);
  const auto found = countsByIndex_.find(index);
  if (found == countsByIndex_.end()) return counters_.add(Counter::dropUnknownSession);
  uint8_t &count = countOf(found->second, from);
  if (count >= probesPerSecondMax || passed_ >= allProbesPerSecondMax) return counters_.add(Counter::dropProbeLimited);
  count++;
  passed_++;
  counters_.add(Counter::probesIn);
  events_.probe(from, datagram, length);
}

// Passes a LAN beacon to the router. Any machine can send beacons, so they have a rate limit of their own, and do not
// use up the limits for members' probes.
void Probes::receiveBeacon(const uint8_t *datagram, const Address &from) {
  uint8_t &count = countOf(beacons_, from);
  if (count >= beaconsPerSecondMax) return counters_.add(Counter::dropProbeLimited);
  count++;
  events_.probe(from, datagram, beaconBytes);
}

uint8_t &Probes::countOf(Counts &counts, const Address &from) {
  size_t hash = 0;
  for (uint8_t byte : from.ip) hash = 31 * hash + byte;
  return counts[hash % counts.size()];
}

void Probes::beginSecond() {
  beacons_ = {};
  passed_ = 0;
  for (auto &entry : countsByIndex_) entry.second = {};
}

}  // namespace weave
