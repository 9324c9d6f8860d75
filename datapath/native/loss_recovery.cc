// Loss recovery: when a frame with lost fragments is delivered in part (partial_frames.h). TCP: as soon as the source's next
// frame begins (fragments on one path come in order, so the missing ones are lost or late), when no fragment came for 1 ms, or
// after 5 ms, so that segments on a slow path do not wait for each other. UDP loses datagrams that are cut, so it waits longer.
// Fragments that come later are delivered one by one, like single segments.
#include <algorithm>

#include "datapath.h"
#include "partial_frames.h"

namespace weave {
namespace {

constexpr Micros recoverTcpAfter = 1_ms;
constexpr Micros recoverTcpAtLatest = 5_ms;
constexpr Micros recoverUdpAfter = 50_ms;

}  // namespace

// Checks the source's unfinished frames again until they are complete or recovered.
void Datapath::scheduleRecovery(Peer &source) {
  if (source.isRecovering) return;
  source.isRecovering = true;
  if (recovering_.empty()) recoverAt_ = now_ + recoverTcpAfter;
  recovering_.push_back(source.shortId);
}

void Datapath::recoverDue() {
  if (recovering_.empty() || now_ < recoverAt_) return;
  std::vector<uint32_t> waiting;
  for (uint32_t shortId : recovering_) {
    Peer *source = findPeer(shortId);
    if (source == nullptr) continue;
    source->isRecovering = source->reassembly.recover([&](Body &body) { return recoverBody(*source, body, false); });
    if (source->isRecovering) waiting.push_back(shortId);
  }
  recovering_.swap(waiting);
  recoverAt_ = now_ + recoverTcpAfter;
}

// Delivers the source's earlier frames, as far as they came, before the one that begins now.
void Datapath::recoverEarlier(Peer &source) {
  if (run_.isOpen() && run_.source() == &source) breakRun();
  if (source.reassembly.isIdle()) return;
  source.reassembly.recover([&](Body &body) { return recoverBody(source, body, true); });
}

// False when the frame stays as it is, because it is too young or cannot be cut. `overtaken`: the source's next frame begins.
bool Datapath::recoverBody(Peer &source, Body &body, bool overtaken) {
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
    // The headers overwrite the gap in front of the part, or bytes that were delivered already.
    uint8_t *part = frame + range.from - headerLength;
    memcpy(part, saved, headerLength);
    counters_.add(Counter::framesRecovered);
    deliverFrame(source, body.network, headers.offload, part, narrowHeaders(part, headers, range));
  }
  memcpy(frame, saved, headerLength);
  return true;
}

void Datapath::deliverLateFragment(Peer &source, Body &body, const Fragment &fragment) {
  if (!body.matches(fragment)) return drop(Counter::dropMalformed, &source);
  if (body.seen[fragment.index]) return;
  body.seen[fragment.index] = true;
  SuperHeaders headers;
  if (!readSuperHeaders(body, body.bytes.get(), body.stride, &headers)) return;
  if (headers.offload.kind == offloadUdp) return drop(Counter::dropReassemblyTimeout, &source);
  const size_t at = fragment.index * fragment.stride;
  const PayloadRange range = payloadOf(headers, at, at + fragment.length);
  if (range.from >= range.to) return;
  const size_t headerLength = headers.transport.payload;
  memcpy(scratch_.get(), body.bytes.get() + bodyHeaderBytes, headerLength);
  memcpy(scratch_.get() + headerLength, fragment.bytes + (range.from + bodyHeaderBytes - at), range.to - range.from);
  counters_.add(Counter::framesRecovered);
  deliverFrame(source, body.network, headers.offload, scratch_.get(), narrowHeaders(scratch_.get(), headers, range));
}

}  // namespace weave
