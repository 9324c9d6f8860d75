// Sends frames to a peer: cuts them into fragments and seals each, for the direct path or for a relay. Frames for a peer
// without a session wait in its queue (pending_frames.h).
//
// Most frames are not copied: they are read from the TAP into slots (slots.h) that were laid for the peer that got the last
// frame directly.
#pragma once
#include <sodium.h>

#include "bytes.h"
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

  // `body`: the body header, then the frame (wire.h).
  void send(Peer &peer, uint16_t network, const uint8_t *body, size_t length);
  // `content`: hop header and fragment, not sealed yet. `since`: when it came. It takes a relay if the hop's path is dead.
  void sendFloodFragment(Peer &hop, const uint8_t *content, size_t length, Micros since);
  // Sends the frames that wait for the peer, if it has a session now.
  void sendPending(Peer &peer);
  // Drops those that waited too long.
  void expirePending(Peer &peer);
  uint32_t takeFrameId() { return nextFrame_++; }

  // Lays the slots for the next frame from the TAP. They are void after any other use of the outbox.
  void prepareSlots();
  Slots &slots() { return slots_; }
  // Notes that a frame of `length` bytes was read into the slots. Returns the peer whose datagrams they fit, or null.
  const Peer *noteFilled(size_t length);
  // Sends the frame of `length` bytes in the slots to that peer. The caller has written the body header.
  void sendSlots(uint16_t network, size_t length);
  // Call it before the peer is removed.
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
  // Successive frames that took one datagram.
  uint64_t shortFrames_ = 0;
};

}  // namespace weave
