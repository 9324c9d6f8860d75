// Sends frames to a peer: cuts them into fragments and seals each, for the direct path or for a relay. Frames for a peer
// without a session wait in its queue (pending_frames.h).
//
// Most frames are not copied. They are read from the TAP device straight into the buffers of their datagrams (slots.h),
// which are laid out for the peer that got the last frame on a direct path.
#pragma once
#include <sodium.h>

#include "../bytes.h"
#include "slots.h"

namespace weave {

class Counters;
class HopSelector;
class Outbox;
class Peers;
class DatagramSender;
struct Peer;

class Sender {
 public:
  Sender(const Micros &now, Counters &counters, const Peers &peers, Outbox &outbox, DatagramSender &datagrams, HopSelector &hops)
      : now_(now), counters_(counters), peers_(peers), outbox_(outbox), datagrams_(datagrams), hops_(hops) {}

  // Sends a unicast frame to the peer, or queues it. `body` is the body header, then the frame (wire.h).
  void send(Peer &peer, uint16_t network, const uint8_t *body, size_t length);
  // Sends a fragment of a flood to a next hop, through a relay if the hop's direct path is not usable. `content` is the
  // hop header and the fragment, in plaintext. `since` is when the fragment arrived, for its expiry in the queue.
  void sendFloodFragment(Peer &hop, const uint8_t *content, size_t length, Micros since);
  // Sends the frames that wait for the peer, if it has a session now.
  void sendPending(Peer &peer);
  // Drops the frames that have been queued for the peer for too long.
  void expirePending(Peer &peer);
  uint32_t takeFrameId() { return nextFrame_++; }

  // Lays out the buffers (slots) for reading the next frame from the TAP device. Any other use of the outbox
  // invalidates them.
  void prepareSlots();
  Slots &slots() { return slots_; }
  // Records that a frame of `length` bytes was read into the slots. Returns the peer to which the slots can be sent
  // without a copy, or null.
  const Peer *noteFilled(size_t length);
  // Sends the frame of `length` bytes in the slots to the peer that `noteFilled` returned. The caller must have written
  // the body header.
  void sendSlots(uint16_t network, size_t length);
  // Clears the sender's pointer to the peer. Call this before the peer is removed.
  void forget(const Peer &peer);

 private:
  void sendUnicast(Peer &peer, uint16_t network, const uint8_t *body, size_t length, Micros since);
  void queueFrame(Peer &peer, uint16_t network, const uint8_t *bytes, size_t length, bool flood, Micros since);

  const Micros &now_;
  Counters &counters_;
  const Peers &peers_;
  Outbox &outbox_;
  DatagramSender &datagrams_;
  HopSelector &hops_;
  uint32_t nextFrame_ = randombytes_random();
  Slots slots_;
  Peer *zeroCopyPeer_ = nullptr;
  // The number of consecutive frames that each fitted one datagram.
  uint64_t shortFrames_ = 0;
};

}  // namespace weave
