#include "loss_recovery.h"

#include "../counters.h"
#include "../tables/peers.h"
#include "delivery.h"
#include "partial_frames.h"

namespace weave {
namespace {

constexpr Micros recoverTcpAfter = 1_ms;
constexpr Micros recoverTcpAtLatest = 5_ms;
constexpr Micros recoverUdpAfter = 50_ms;

}  // namespace

void LossRecovery::schedule(Peer &source) {
  if (source.isRecovering) return;
  source.isRecovering = true;
  if (recovering_.empty()) recoverAt_ = now_ + recoverTcpAfter;
  recovering_.push_back(source.shortId);
}

void LossRecovery::recoverDue() {
  if (recovering_.empty() || now_ < recoverAt_) return;
  std::vector<uint32_t> waiting;
  for (uint32_t shortId : recovering_) {
    Peer *source = peers_.find(shortId);
    if (source == nullptr) continue;
    source->isRecovering = source->reassembly.recover([&](Body &body) { return recoverBody(*source, body, false); });
    if (source->isRecovering) waiting.push_back(shortId);
  }
  recovering_.swap(waiting);
  recoverAt_ = now_ + recoverTcpAfter;
}

void LossRecovery::recoverEarlier(Peer &source) {
  source.reassembly.recover([&](Body &body) { return recoverBody(source, body, true); });
}

void LossRecovery::deliverLateFragment(Peer &source, Body &body, const Fragment &fragment) {
  if (!body.matches(fragment)) return counters_.drop(Counter::dropMalformed, source.drops);
  if (body.seen[fragment.index]) return;
  body.seen[fragment.index] = true;
  body.latest = now_;
  SuperHeaders headers;
  if (!readSuperHeaders(body, body.bytes.get(), body.stride, &headers)) return;
  if (headers.offload.kind == offloadUdp) return counters_.drop(Counter::dropReassemblyTimeout, source.drops);
  const size_t at = fragment.index * fragment.stride;
  const PayloadRange range = payloadOf(headers, at, at + fragment.length);
  if (range.from >= range.to) return;
  const size_t headerLength = headers.transport.payload;
  memcpy(scratch_.get(), body.bytes.get() + bodyHeaderBytes, headerLength);
  memcpy(scratch_.get() + headerLength, fragment.bytes + (range.from + bodyHeaderBytes - at), range.to - range.from);
  counters_.add(Counter::framesRecovered);
  delivery_.deliverPart(source, body.network, headers.offload, scratch_.get(), narrowHeaders(scratch_.get(), headers, range));
}

// Delivers the received parts of an incomplete frame. Returns false if the frame should wait longer for its fragments,
// or cannot be split. `overtaken` is true if the source's next frame has begun to arrive.
bool LossRecovery::recoverBody(Peer &source, Body &body, bool overtaken) {
  SuperHeaders headers;
  if (!readSuperHeaders(body, body.bytes.get(), body.stride, &headers)) return body.isPlain = true, false;
  const Micros silence = now_ - body.latest;
  const bool isUdp = headers.offload.kind == offloadUdp;
  const bool isTcpDue = overtaken || silence >= recoverTcpAfter || now_ - body.started >= recoverTcpAtLatest;
  if (isUdp ? silence < recoverUdpAfter : !isTcpDue) return false;
  uint8_t *frame = body.bytes.get() + bodyHeaderBytes;
  const size_t headerLength = headers.transport.payload;
  uint8_t saved[recoveredHeadersMax];
  memcpy(saved, frame, headerLength);
  for (unsigned index = 0, end; index < body.count; index = end + 1) {
    for (end = index; end < body.count && body.seen[end];) end++;
    const PayloadRange range = payloadOf(headers, index * body.stride, end * body.stride);
    if (range.from >= range.to) continue;
    // The headers are copied in front of the part's payload, over a missing fragment or bytes that were delivered
    // already.
    uint8_t *part = frame + range.from - headerLength;
    memcpy(part, saved, headerLength);
    counters_.add(Counter::framesRecovered);
    delivery_.deliverPart(source, body.network, headers.offload, part, narrowHeaders(part, headers, range));
  }
  memcpy(frame, saved, headerLength);
  return true;
}

}  // namespace weave
