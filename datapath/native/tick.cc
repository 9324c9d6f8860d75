// Timers: heartbeats, expiry, counters for the router. A tick every 100 ms, or every 500 ms while there is nothing to do.
#include "datapath.h"

namespace weave {
namespace {

// If the thread was not scheduled for so much longer than it wanted to sleep, missing answers do not count against peers.
constexpr Micros starvedAfter = 150_ms;
// Changes of paths are reported sooner than after a second.
constexpr Micros newsInterval = 300_ms;

}  // namespace

void Datapath::tick() {
  const Micros late = now_ - lastTick_ > tickPause_ + starvedAfter ? now_ - lastTick_ - tickPause_ : 0;
  lastTick_ = now_;
  for (auto &entry : peers_) {
    Peer &peer = *entry.second;
    peer.path.pardon(late, now_);
    peer.fast.pardon(late, now_);
    peer.relays.pardon(late, now_);
    beat(peer);
    beatRelays(peer);
    beatFast(peer);
    // Waiting frames whose hop had no session.
    sendPending(peer);
    peer.reassembly.expire(now_, counters_);
    peer.floodReassembly.expire(now_, counters_);
    drop(Counter::dropQueueExpired, &peer, peer.pending.expire(now_));
    drop(Counter::dropQueueFull, &peer, peer.pending.displaced());
  }
  checkNatTest();
  tickMulticast();
  std::vector<uint32_t> expired;
  for (auto &entry : sessions_) {
    if (now_ >= entry.second->expires) {
      expired.push_back(entry.first);
    } else {
      probeSession(*entry.second);
    }
  }
  for (uint32_t localIndex : expired) {
    counters_.add(Counter::sessionsExpired);
    eraseSession(localIndex);
  }
  outbox_.flush();
  tickPause_ = isAtRest() ? restInterval : tickInterval;
  if (hasNews_ && now_ - lastCounters_ >= newsInterval) emitCounters();
  if (now_ - lastSecond_ < 1_s) return;
  noteRelayed(now_ - lastSecond_);
  emitGroupRates(now_ - lastSecond_);
  lastSecond_ = now_;
  macEvents_ = 0;
  tooBigAnswers_ = 0;
  handshakes_ = 0;
  if (++seconds_ % 10 == 0) macs_.expire(now_, [this](uint32_t owner) {
    // The kernel receives the frames of such a peer.
    const Peer *peer = findPeer(owner);
    return peer != nullptr && peer->fast.live;
  });
  emitCounters();
}

}  // namespace weave
