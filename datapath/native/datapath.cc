// The operations that involve several parts of the packet thread: adding and removing peers, and the timers. The timers
// run in a tick, every 100 ms, or every 500 ms while the host is idle.
#include "datapath.h"

namespace weave {
namespace {

// If a tick is late by more than this, the thread was starved of CPU, and the delay does not count as peers' silence.
constexpr Micros starvedAfter = 150_ms;

}  // namespace

void Datapath::setPeer(PeerEntry entry) {
  reports.noteActivity();
  // If the key differs, another host has taken this short id. It must not inherit the old host's sessions.
  if (const Peer *known = peers.find(entry.shortId); known != nullptr && known->key != entry.key) removePeer(entry.shortId);
  Peer *peer = peers.add(entry.shortId, entry.key);
  if (peer == nullptr) return;
  peer->networks = std::move(entry.networks);
  if (peer->name != entry.name) {
    macs.rename(*peer, entry.name);
    peer->name = std::move(entry.name);
  }
  peer->hops = std::move(entry.hops);
  peer->choice.setRelays(peer->hops, peer->shortId);
  if (peer->configured != entry.endpoint) endpoints.configure(*peer, entry.endpoint);
}

void Datapath::removePeer(uint32_t shortId) {
  const Peer *peer = peers.find(shortId);
  if (peer == nullptr) return;
  reports.noteActivity();
  fastPaths.remove(shortId);
  sessions.forget(*peer);
  macs.forget(*peer);
  counters.add(Counter::dropUnknownPeer, peer->pending.size());
  sender.forget(*peer);
  delivery.forget(*peer);
  peers.remove(shortId);
}

void Datapath::setOwnership(Ownership table) {
  ownership = std::move(table);
  macs.forgetMoved(ownership);
  delivery.deliverHeld();
  forwarder.repeatSolicitations(true);
}

void Datapath::setUplinks(UplinkChoice choice) {
  if (uplinks.set(std::move(choice), now)) restartPaths();
}

// Probes all paths anew after a change of the uplink, because the new uplink has another source address, another NAT
// and another MTU.
void Datapath::restartPaths() {
  for (const auto &entry : peers.all()) {
    Peer &peer = *entry.second;
    if (!uplinks.isExempt(peer.endpoint)) {
      peer.endpoint.local = {};
      peer.mtu.restart();
    }
    peer.candidates.restart();
    peer.resetHolePunching();
    paths.watch(entry.first);
  }
}

void Datapath::tick() {
  const Micros late = now - lastTick_ > tickPause_ + starvedAfter ? now - lastTick_ - tickPause_ : 0;
  lastTick_ = now;
  bool hasPathChanged = false;
  for (const auto &entry : peers.all()) {
    Peer &peer = *entry.second;
    peer.path.pardon(late, now);
    peer.fast.pardon(late, now);
    peer.choice.pardon(late, now);
    const PathState before = peer.path.state;
    // Send the probes that measure loss and delay before the large MTU probes. If they followed a large probe, a short
    // queue in the network would drop them more often than it drops frames, and the measured loss would be too high.
    comparison.tick(peer);
    outbox.flush();
    heartbeats.beat(peer);
    hasPathChanged = hasPathChanged || peer.path.state != before;
    fastPaths.beat(peer);
    // The router needs the counters of a peer that it watches, even if that peer has no endpoint and so no timers.
    if (peer.path.isWatched(now)) reports.noteActivity();
    // Sends the frames that were queued while a next hop had no session or had not answered yet.
    sender.sendPending(peer);
    assembler.expire(peer);
    sender.expirePending(peer);
  }
  delivery.expireHeld();
  forwarder.repeatSolicitations(hasPathChanged);
  keepalive.tick();
  multicast.tick();
  sessions.tick();
  outbox.flush();
  const Activity activity = currentActivity();
  tickPause_ = activity == Activity::busy ? tickInterval : activity == Activity::awaitingEcho ? timeoutMin : restInterval;
  if (activity == Activity::busy) reports.noteActivity();
  if (now - lastSecond_ >= 1_s) beginSecond();
  reports.reportIfDue();
}

void Datapath::beginSecond() {
  relay.measureLoad(now - lastSecond_, slept);
  multicast.reportRates(now - lastSecond_);
  lastSecond_ = now;
  slept = 0;
  events.beginSecond();
  forwarder.beginSecond();
  probes.beginSecond();
  if (uplinks.expire(now)) restartPaths();
  if (++seconds_ % 10 == 0) macs.expire();
}

Datapath::Activity Datapath::currentActivity() const {
  if (peers.unfinishedBytes() > 0 || peers.pendingBytes() > 0 || !solicitations.isEmpty()) return Activity::busy;
  Activity activity = Activity::resting;
  for (const auto &entry : peers.all()) {
    const Peer &peer = *entry.second;
    if ((peer.fast.agreed && !fastPaths.mayRest(peer)) || peer.candidates.isProbing()) return Activity::busy;
    if (peer.current == nullptr || !peer.endpoint.isSet()) continue;
    const DirectPath &path = peer.path;
    if (path.state != PathState::alive || path.isWatched(now) || peer.mtu.state() == MtuState::searching) return Activity::busy;
    if (path.silence(now) > 0) return Activity::busy;
    if (path.unansweredSince != 0) activity = Activity::awaitingEcho;
  }
  return activity;
}

}  // namespace weave
