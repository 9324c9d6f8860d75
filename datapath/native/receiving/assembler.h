// Joins fragments to frames and passes these to `Delivery`. Fragments that arrive in order stay in the receive buffer
// (run.h); all others are copied into a reassembly buffer (reassembly.h).
#pragma once
#include "../bytes.h"
#include "run.h"

namespace weave {

class Counters;
class Delivery;
class LossRecovery;
class Taps;
struct Peer;

class Assembler {
 public:
  Assembler(const Micros &now, Counters &counters, const Taps &taps, Delivery &delivery, LossRecovery &recovery)
      : now_(now), counters_(counters), taps_(taps), delivery_(delivery), recovery_(recovery) {}

  // Adds a fragment of a unicast frame. `bytes` begins with the fragment header, and must stay valid until `endBatch`.
  void addUnicast(Peer &source, uint16_t network, const uint8_t *bytes, size_t length);
  // Like `addUnicast`, for a fragment of a flooded frame. `neighbour` sent the fragment to us.
  void addFlooded(Peer &source, Peer &neighbour, uint16_t network, const uint8_t *bytes, size_t length);
  // Delivers or copies all frames and fragments that are still in the receive buffer. Call this after each batch of
  // datagrams, before the buffer is reused.
  void endBatch();
  // Drops the source's frames that stayed incomplete for too long.
  void expire(Peer &source);
  // Whether this host has the network, so that its frames are delivered.
  bool hasNetwork(uint16_t network) const;

 private:
  bool decode(Peer &source, uint16_t network, const uint8_t *bytes, size_t length, Fragment *fragment);
  void assemble(Peer &source, const Fragment &fragment);
  void endEarlier(Peer &source);
  void breakRun();

  const Micros &now_;
  Counters &counters_;
  const Taps &taps_;
  Delivery &delivery_;
  LossRecovery &recovery_;
  Run run_;
};

}  // namespace weave
