#include "mtu_probe.h"

#include "../counters.h"
#include "../frames/datagram.h"
#include "../io/udp.h"
#include "../process/events.h"
#include "../tables/peer.h"

namespace weave {
namespace {

constexpr Micros busyFor = 2_s;
constexpr Micros lossyFor = 10_s;
// The IPv4 header and the UDP header together.
constexpr size_t ipv4HeaderBytes = 28;

size_t headersTo(const Address &address) { return isMapped(address) ? ipv4HeaderBytes : underlayHeaderBytes; }

}  // namespace

void MtuProber::probe(Peer &peer) {
  const DirectPath &path = peer.path;
  if (path.state != PathState::alive) return;
  const bool busy = path.lastUse != 0 && now_ - path.lastUse < busyFor;
  const bool isLossy = path.lostAt != 0 && now_ - path.lostAt < lossyFor;
  const uint64_t blackHoles = peer.mtu.blackHoles();
  for (size_t size : peer.mtu.due({now_, busy, path.lastEcho, path.roundTrip.latest(), isLossy})) {
    if (sendPadded(peer, size)) continue;
    peer.mtu.refused(size);
    break;
  }
  counters_.add(Counter::mtuBlackHoles, peer.mtu.blackHoles() - blackHoles);
  report(peer);
}

void MtuProber::receiveEcho(Peer &peer, size_t datagramBytes, Micros sent) {
  peer.mtu.echoed(datagramBytes + headersTo(peer.endpoint), sent, now_);
  report(peer);
}

// Sends an MTU probe that is padded to an IP packet of `size` bytes. Returns false if the packet exceeds the MTU of our
// own interface.
bool MtuProber::sendPadded(Peer &peer, size_t size) {
  const size_t datagramSize = size - headersTo(peer.endpoint);
  const size_t content = datagramSize - headerBytes - tagBytes;
  uint8_t datagram[underlayMtuMax] = {};
  writeRequest(datagram + headerBytes, 0, now_);
  finishDatagram(datagram, *peer.current, datagramHeartbeat, content);
  return udp_.sendUnfragmented(peer.endpoint, datagram, datagramSize);
}

// Reports a new path MTU to the router.
void MtuProber::report(Peer &peer) {
  if (peer.mtu.state() != MtuState::complete || peer.mtu.size() == peer.mtuReported) return;
  peer.mtuReported = peer.mtu.size();
  events_.pathMtu(peer.shortId, peer.mtuReported);
}

}  // namespace weave
