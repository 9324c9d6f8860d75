// Decides when the received parts of a super-frame (GSO packet) with lost fragments are delivered (partial_frames.h).
//
// The parts of a TCP frame are delivered at the first of these moments:
// - The source's next frame begins. Fragments on one path arrive in order, so the missing ones are lost or late.
// - No fragment has come for 1 ms.
// - 5 ms have passed since the first fragment, so that segments on a slow path do not wait for each other.
// TCP fragments that arrive later are delivered one by one, like single segments. UDP frames wait longer, because every
// datagram that overlaps a missing fragment is lost for good.
#pragma once
#include <memory>
#include <vector>

#include "../bytes.h"
#include "reassembly.h"

namespace weave {

class Counters;
class Delivery;
class Peers;
struct Peer;

class LossRecovery {
 public:
  LossRecovery(const Micros &now, Counters &counters, const Peers &peers, Delivery &delivery)
      : now_(now), counters_(counters), peers_(peers), delivery_(delivery) {}

  // Makes `recoverDue` check the incomplete frames of `source` until they are complete or delivered in part.
  void schedule(Peer &source);
  // Whether incomplete frames are waiting, so that the event loop must call `recoverDue` soon.
  bool isWaiting() const { return !recovering_.empty(); }
  void recoverDue();
  // Delivers the received parts of the source's incomplete frames. Call this when its next frame begins.
  void recoverEarlier(Peer &source);
  // Handles a fragment that arrives after its frame was delivered in part. TCP data is delivered; UDP data is dropped.
  void deliverLateFragment(Peer &source, Body &body, const Fragment &fragment);

 private:
  bool recoverBody(Peer &source, Body &body, bool overtaken);

  const Micros &now_;
  Counters &counters_;
  const Peers &peers_;
  Delivery &delivery_;
  // The short ids of the peers that may have incomplete frames, without duplicates.
  std::vector<uint32_t> recovering_;
  Micros recoverAt_ = 0;
  // The buffer in which a late fragment is joined with its frame's headers.
  std::unique_ptr<uint8_t[]> scratch_{new uint8_t[bodyBytesMax]};
};

}  // namespace weave
