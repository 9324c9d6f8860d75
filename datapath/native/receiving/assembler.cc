#include "assembler.h"

#include "../counters.h"
#include "../io/taps.h"
#include "../tables/peer.h"
#include "delivery.h"
#include "loss_recovery.h"

namespace weave {

void Assembler::addUnicast(Peer &source, uint16_t network, const uint8_t *bytes, size_t length) {
  Fragment fragment;
  if (!decode(source, network, bytes, length, &fragment)) return;
  if (fragment.count == 1) {
    endEarlier(source);
    return delivery_.deliver(source, 0, network, const_cast<uint8_t *>(fragment.bytes), fragment.length, true);
  }
  if (run_.isOpen() && !run_.continues(source, fragment)) breakRun();
  Body *unfinished = source.reassembly.find(fragment.frame);
  if (unfinished != nullptr && unfinished->isRecovered) return recovery_.deliverLateFragment(source, *unfinished, fragment);
  if (unfinished == nullptr && !run_.isOpen()) {
    endEarlier(source);
    if (fragment.index == 0) return run_.begin(source, fragment);
  }
  if (!run_.isOpen()) return assemble(source, fragment);
  run_.add(fragment);
  if (!run_.isComplete()) return;
  if (delivery_.deliverRun(run_)) return run_.close();
  breakRun();
}

void Assembler::addFlooded(Peer &source, Peer &neighbour, uint16_t network, const uint8_t *bytes, size_t length) {
  Fragment fragment;
  if (!decode(source, network, bytes, length, &fragment)) return;
  if (fragment.count == 1) {
    return delivery_.deliver(source, neighbour.shortId, network, const_cast<uint8_t *>(fragment.bytes), fragment.length, true);
  }
  fragment.floodSource = source.shortId;
  Body body;
  if (!neighbour.floodReassembly.add(fragment, now_, counters_, &body)) return;
  delivery_.deliver(source, neighbour.shortId, body.network, body.bytes.get(), body.length, false);
}

void Assembler::endBatch() {
  if (run_.isOpen()) breakRun();
  delivery_.flush();
}

void Assembler::expire(Peer &source) {
  source.reassembly.expire(now_, counters_);
  source.floodReassembly.expire(now_, counters_);
}

bool Assembler::hasNetwork(uint16_t network) const { return taps_.has(network); }

// Parses a fragment's header. Counts a drop and returns false if the fragment is malformed, or belongs to a network
// that this host does not have.
bool Assembler::decode(Peer &source, uint16_t network, const uint8_t *bytes, size_t length, Fragment *fragment) {
  if (!taps_.has(network)) return counters_.add(Counter::dropOtherNetwork), false;
  fragment->network = network;
  if (!decodeFragment(bytes, length, fragment)) return counters_.drop(Counter::dropMalformed, source.drops), false;
  return true;
}

void Assembler::assemble(Peer &source, const Fragment &fragment) {
  Body body;
  if (!source.reassembly.add(fragment, now_, counters_, &body)) return recovery_.schedule(source);
  delivery_.deliver(source, 0, body.network, body.bytes.get(), body.length, false);
}

// Called when a new frame of `source` begins. Delivers the received parts of its earlier frames first.
void Assembler::endEarlier(Peer &source) {
  if (run_.isOpen() && run_.source() == &source) breakRun();
  if (!source.reassembly.isIdle()) recovery_.recoverEarlier(source);
}

// Gives up the zero-copy delivery of the fragments that have arrived in order so far (the run, see run.h), and copies
// them into the reassembly buffer.
void Assembler::breakRun() {
  Peer &source = *run_.source();
  run_.close([&](const Fragment &fragment) { assemble(source, fragment); });
}

}  // namespace weave
