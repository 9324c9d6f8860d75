// Loss recovery: when a frame with lost fragments is delivered in part (partial_frames.h). TCP: as soon as the source's next
// frame begins (fragments on one path come in order, so the missing ones are lost or late), when no fragment came for 1 ms, or
// after 5 ms, so that segments on a slow path do not wait for each other. UDP loses datagrams that are cut, so it waits longer.
// Fragments that come later are delivered one by one, like single segments.
#pragma once
#include <memory>
#include <vector>

#include "bytes.h"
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

  // Checks the source's unfinished frames again until they are complete or recovered.
  void schedule(Peer &source);
  // Whether `recoverDue` has work soon.
  bool isWaiting() const { return !recovering_.empty(); }
  void recoverDue();
  // The source's next frame begins: delivers the received parts of its earlier frames.
  void recoverEarlier(Peer &source);
  // For a fragment of a frame that was delivered in part.
  void deliverLateFragment(Peer &source, Body &body, const Fragment &fragment);

 private:
  bool recoverBody(Peer &source, Body &body, bool overtaken);

  const Micros &now_;
  Counters &counters_;
  const Peers &peers_;
  Delivery &delivery_;
  std::vector<uint32_t> recovering_;  // Sources that may have bodies to recover, each once.
  Micros recoverAt_ = 0;
  // For a late fragment with its headers.
  std::unique_ptr<uint8_t[]> scratch_{new uint8_t[bodyBytesMax]};
};

}  // namespace weave
