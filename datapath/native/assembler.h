// Turns fragments into frames for delivery. Fragments that come in order stay in the receive buffer (run.h); others are copied
// together (reassembly.h).
#pragma once
#include "bytes.h"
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

  // `bytes`: the fragment with its header. They must stay valid until `endBatch`.
  void addUnicast(Peer &source, uint16_t network, const uint8_t *bytes, size_t length);
  // Likewise. `floodedBy`: the neighbour that it came from.
  void addFlooded(Peer &source, uint32_t floodedBy, uint16_t network, const uint8_t *bytes, size_t length);
  // Call it after each batch of datagrams, before their memory is reused.
  void endBatch();
  // Drops the source's frames that stayed incomplete for too long.
  void expire(Peer &source);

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
