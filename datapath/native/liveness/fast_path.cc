#include "fast_path.h"

#include <linux/if_packet.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cmath>

#include "../counters.h"
#include "../frames/datagram.h"
#include "../process/events.h"
#include "../sessions/authenticator.h"
#include "../tables/mac_table.h"
#include "../tables/peers.h"

namespace weave {
namespace {

// The probe interval of a dead fast path while the two hosts exchange traffic.
constexpr Micros deadInterval = 1_s;
constexpr Micros idleDeadIntervalMax = 600_s;
// The probe interval while a path collects the consecutive echoes that make it alive, unless the round trip is longer.
constexpr Micros confirmInterval = 200_ms;
constexpr unsigned echoesMin = 3;
constexpr unsigned doublingsMax = 6;
// The half-life of the flap penalty, in microseconds.
constexpr double penaltyHalfLife = 60e6;
// How often a live path is switched on again, because the kernel's entry for it expires after a minute. Each renewal
// also shows whether the nftables rules still exist.
constexpr Micros renewInterval = 5_s;
constexpr Micros retryInterval = 1_s;
constexpr unsigned framesPerRound = 32;
constexpr size_t flipFrameBytes = 60;
constexpr uint8_t readyFlag = 1;

Micros knownRoundTrip(const FastPath &fast) { return static_cast<Micros>(std::max<int64_t>(fast.roundTrip.latest(), 0)); }

Micros confirmIntervalOf(const FastPath &fast) { return std::max(confirmInterval, knownRoundTrip(fast) * 5 / 4); }

double decayedPenalty(const FastPath &fast, Micros now) {
  return fast.penalty * std::exp2(-static_cast<double>(now - fast.penaltyAt) / penaltyHalfLife);
}

unsigned echoesNeeded(const FastPath &fast, Micros now) {
  const double doublings = std::round(decayedPenalty(fast, now) - 1);
  return echoesMin << static_cast<unsigned>(std::clamp(doublings, 0.0, static_cast<double>(doublingsMax)));
}

// Sends a raw Ethernet frame on an interface. Returns false, with errno set, if the frame was not sent.
bool sendFrame(int socket, uint32_t interface, const uint8_t *frame, size_t length) {
  sockaddr_ll to = {};
  to.sll_family = AF_PACKET;
  to.sll_ifindex = static_cast<int>(interface);
  return sendto(socket, frame, length, 0, reinterpret_cast<sockaddr *>(&to), sizeof to) >= 0;
}

}  // namespace

// The packet socket receives only the EtherType of probes, so that it adds no cost to the host's other packets.
void FastPaths::open() { socket_ = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, htons(probeEtherType)); }

void FastPaths::set(const FastPathEntry &entry) {
  Peer *peer = peers_.find(entry.peer);
  if (peer == nullptr) return;
  FastPath &fast = peer->fast;
  fast.agreed = true;
  fast.busy = entry.busy;
  fast.ipv6 = entry.ipv6;
  fast.mac = entry.mac;
}

void FastPaths::remove(uint32_t shortId) {
  Peer *peer = peers_.find(shortId);
  if (peer == nullptr || !peer->fast.agreed) return;
  leave(*peer);
  peer->fast = FastPath{};
}

void FastPaths::beat(Peer &peer) {
  FastPath &fast = peer.fast;
  if (!fast.agreed || socket_ < 0 || deviceOf(fast) == 0) return;
  if (peer.current == nullptr) {
    // Without a session the path cannot be probed, so its state becomes unknown. A path whose state is unknown already
    // is not switched off: an earlier process may have switched it on, and the session may come in a moment.
    if (fast.state == PathState::unknown) return;
    leave(peer);
    fast.state = PathState::unknown;
    fast.remoteReady = false;
    fast.unanswered = fast.echoesInRow = 0;
    fast.unansweredSince = 0;
    return;
  }
  if (mayRest(peer)) {
    if (!fast.isResting) flip(peer.shortId, false);
    fast.isResting = true;
    fast.flippedAt = 0;
    return;
  }
  const bool overdue = fast.isOverdue(now_);
  if (fast.hasFailed(now_)) noteDeath(peer);
  decide(peer);
  if (fast.isDue(intervalOf(peer, overdue), now_)) request(peer);
}

void FastPaths::drain() {
  for (unsigned frames = 0; frames < framesPerRound; frames++) {
    const ssize_t length = recv(socket_, frame_.get(), fastFrameBytesMax, 0);
    if (length <= 0) return;
    if (static_cast<size_t>(length) > ethernetBytes) receive(frame_.get() + ethernetBytes, length - ethernetBytes);
  }
}

unsigned FastPaths::awaited(const FastPath &fast) const {
  const unsigned needed = echoesNeeded(fast, now_);
  return fast.echoesInRow == 0 || fast.state == PathState::alive || fast.echoesInRow >= needed ? 0 : needed - fast.echoesInRow;
}

// Returns the interface index of the VXLAN device for the path's IP family, or 0 if there is no such device.
uint32_t FastPaths::deviceOf(const FastPath &fast) const { return fast.ipv6 ? devices_.vxlan6 : devices_.vxlan; }

Micros FastPaths::intervalOf(const Peer &peer, bool overdue) const {
  const FastPath &fast = peer.fast;
  // Traffic on either path counts: the kernel counts that of the fast path, and this thread that of the UDP tunnel.
  const bool busy = fast.busy || peer.path.isProbedQuickly(now_);
  if (fast.isRepeating(now_)) return repeatInterval;
  switch (fast.state) {
    case PathState::alive: return busy || overdue ? busyInterval : idleInterval;
    case PathState::unknown: return fast.echoesInRow > 0 ? confirmIntervalOf(fast) : busyInterval;
    case PathState::dead: break;
  }
  if (fast.echoesInRow > 0) return confirmIntervalOf(fast);
  if (busy) return deadInterval;
  return peer.path.isInUse(now_) ? idleInterval : fast.backoff(idleDeadIntervalMax, now_);
}

bool FastPaths::mayRest(const Peer &peer) const {
  const FastPath &fast = peer.fast;
  return fast.live && fast.unansweredSince == 0 && !fast.busy && peer.isReachedByUdp() && !peer.path.isWatched(now_);
}

// Sends a probe of full MTU size through the fast path. The probe also tells the peer whether our side is alive.
void FastPaths::request(Peer &peer) {
  FastPath &fast = peer.fast;
  if (fast.noteRequest(now_) && fast.state == PathState::alive) events_.notePathNews();
  send(peer, *peer.current, heartbeatFastRequest, now_, devices_.mtu - headerBytes - tagBytes);
}

void FastPaths::noteDeath(Peer &peer) {
  FastPath &fast = peer.fast;
  if (fast.state == PathState::alive) {
    counters_.add(Counter::fastPathsDied);
    fast.penalty = decayedPenalty(fast, now_) + 1;
    fast.penaltyAt = now_;
  }
  fast.state = PathState::dead;
  fast.echoesInRow = 0;
  leave(peer);
}

// Switches the fast path off in the kernel. It does so even if this process did not switch the path on, because an
// earlier process may have.
void FastPaths::leave(Peer &peer) {
  FastPath &fast = peer.fast;
  flip(peer.shortId, false);
  fast.flippedAt = now_;
  if (!fast.live) return;
  fast.live = false;
  events_.fastPath(peer.shortId, fast.live);
}

// Switches the fast path on if both hosts find it alive, and off otherwise.
void FastPaths::decide(Peer &peer) {
  FastPath &fast = peer.fast;
  // The fast path is not used while a relay replaces the direct path: VXLAN would take the same route through the
  // underlay as the direct path that is being avoided.
  const bool wanted = fast.state == PathState::alive && fast.remoteReady && !peer.choice.isDetour();
  if (!wanted) {
    if (fast.live) leave(peer);
    return;
  }
  if (fast.isResting) return;
  if (now_ - fast.flippedAt < (fast.live ? renewInterval : retryInterval) && fast.flippedAt != 0) return;
  fast.flippedAt = now_;
  const bool taken = flip(peer.shortId, true);
  if (taken == fast.live) return;
  fast.live = taken;
  events_.fastPath(peer.shortId, fast.live);
}

// Switches the peer's fast path on or off, by sending a control frame that the nftables rules act on. Returns true if
// the rules took the frame: they drop it, so the send fails with ENOBUFS.
bool FastPaths::flip(uint32_t shortId, bool live) {
  if (socket_ < 0 || devices_.tap == 0) return false;
  uint8_t frame[flipFrameBytes] = {0x03, 0, 0, 0, 0, 0, 0x02, 0, 0, 0, 0, static_cast<uint8_t>(live ? 1 : 2)};
  store16(frame + 12, flipEtherType);
  // The short id is in host byte order, because the nftables rules load it into a packet mark unchanged.
  memcpy(frame + ethernetBytes, &shortId, sizeof shortId);
  return !sendFrame(socket_, devices_.tap, frame, sizeof frame) && errno == ENOBUFS;
}

// Sends a probe or its echo through the VXLAN device. `content` is the length of the heartbeat with its padding, which
// makes the frame as long as the longest that a container sends.
void FastPaths::send(Peer &peer, Session &session, HeartbeatKind kind, Micros sent, size_t content) {
  const FastPath &fast = peer.fast;
  uint8_t *frame = frame_.get();
  memset(frame, 0, ethernetBytes + headerBytes + content + tagBytes);
  storeMac(frame, fast.mac);
  storeMac(frame + 6, devices_.mac);
  store16(frame + 12, probeEtherType);
  uint8_t *datagram = frame + ethernetBytes;
  uint8_t *heartbeat = datagram + headerBytes;
  heartbeat[0] = kind;
  heartbeat[1] = fast.state == PathState::alive ? readyFlag : 0;
  store64(heartbeat + 8, sent);
  finishDatagram(datagram, session, datagramHeartbeat, content);
  sendFrame(socket_, deviceOf(fast), frame, ethernetBytes + headerBytes + content + tagBytes);
}

void FastPaths::receive(uint8_t *datagram, size_t length) {
  if (length <= headerBytes || datagram[1] != datagramHeartbeat) return counters_.add(Counter::dropMalformed);
  size_t content = 0;
  Session *session = authenticator_.open(datagram, length, nullptr, &content);
  if (session == nullptr) return;
  if (content < heartbeatBytes) return counters_.add(Counter::dropMalformed);
  Peer &peer = *session->owner;
  FastPath &fast = peer.fast;
  // Probes are ignored until our router has agreed to the fast path. The peer's router may agree a moment earlier.
  if (!fast.agreed || deviceOf(fast) == 0) return;
  const uint8_t *heartbeat = datagram + headerBytes;
  fast.remoteReady = (heartbeat[1] & readyFlag) != 0;
  const Micros sent = load64(heartbeat + 8);
  if (heartbeat[0] == heartbeatFastRequest) {
    send(peer, *session, heartbeatFastEcho, sent, content);
    // The peer's probes reach us, so a path that is not alive may work again. Probe it now.
    const bool asks = fast.state != PathState::alive && peer.current != nullptr;
    if (asks && fast.isDue(confirmIntervalOf(fast), now_)) request(peer);
  } else if (heartbeat[0] == heartbeatFastEcho) {
    receiveEcho(peer, sent);
  } else {
    return counters_.add(Counter::dropVersion);
  }
  decide(peer);
}

void FastPaths::receiveEcho(Peer &peer, Micros sent) {
  FastPath &fast = peer.fast;
  if (sent > now_ || now_ - sent > roundTripMax) return;
  fast.answered(now_, sent);
  fast.isResting = false;
  if (fast.state == PathState::alive) return;
  if (++fast.echoesInRow < echoesNeeded(fast, now_)) return;
  fast.state = PathState::alive;
  // The peer uses the path only after we report it alive, so tell the peer at once with another probe.
  if (peer.current != nullptr) request(peer);
}

}  // namespace weave
