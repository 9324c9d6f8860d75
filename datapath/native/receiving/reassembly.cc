#include "reassembly.h"

namespace weave {

bool decodeFragment(const uint8_t *bytes, size_t length, Fragment *fragment) {
  if (length <= fragmentHeaderBytes) return false;
  fragment->frame = load32(bytes);
  fragment->index = bytes[4];
  fragment->count = bytes[5];
  fragment->stride = load16(bytes + 6);
  fragment->bytes = bytes + fragmentHeaderBytes;
  fragment->length = length - fragmentHeaderBytes;
  if (fragment->count == 0 || fragment->index >= fragment->count) return false;
  if (fragment->count == 1) return fragment->length <= bodyBytesMax;
  const bool isLast = fragment->index == fragment->count - 1;
  if (isLast ? fragment->length > fragment->stride : fragment->length != fragment->stride) return false;
  return (fragment->count - 1) * fragment->stride < bodyBytesMax && fragment->count * fragment->stride < 2 * bodyBytesMax;
}

Reassembly::~Reassembly() {
  while (!bodies_.empty()) dropOldest();
}

// Searches from the newest frame backwards, because the fragments of one frame mostly arrive consecutively.
std::list<Body>::iterator Reassembly::findAt(uint32_t frame, uint32_t floodSource) {
  for (auto body = bodies_.end(); body != bodies_.begin();) {
    --body;
    if (body->frame == frame && body->floodSource == floodSource) return body;
  }
  return bodies_.end();
}

Body *Reassembly::find(uint32_t frame) {
  const auto body = findAt(frame, 0);
  return body == bodies_.end() ? nullptr : &*body;
}

// Frees all but fragment 0 of a frame that was delivered in part. Its headers are needed for late fragments.
void Reassembly::shrink(Body &body) {
  std::unique_ptr<uint8_t[]> first(new uint8_t[body.stride]);
  memcpy(first.get(), body.bytes.get(), body.stride);
  body.bytes = std::move(first);
  body.isRecovered = true;
}

void Reassembly::dropOldest() {
  unfinishedBytes_ -= bodies_.front().room();
  bodies_.pop_front();
}

bool Reassembly::add(const Fragment &fragment, Micros now, Counters &counters, Body *finished) {
  auto body = findAt(fragment.frame, fragment.floodSource);
  if (body == bodies_.end()) {
    const size_t room = fragment.count * fragment.stride;
    // To make room, only this source's own older frames are dropped, and never those of another peer.
    while (!bodies_.empty() && (bodies_.size() >= unfinishedBodiesMax || unfinishedBytes_ + room > unfinishedBytesMax)) {
      if (isLoss(bodies_.front())) counters.add(Counter::dropReassemblyFull);
      dropOldest();
    }
    if (unfinishedBytes_ + room > unfinishedBytesMax) {
      counters.add(Counter::dropReassemblyFull);
      return false;
    }
    body = bodies_.emplace(bodies_.end());
    body->network = fragment.network;
    body->floodSource = fragment.floodSource;
    body->frame = fragment.frame;
    body->count = fragment.count;
    body->stride = fragment.stride;
    body->started = now;
    body->bytes.reset(new uint8_t[room]);
    unfinishedBytes_ += room;
  }
  if (!body->matches(fragment)) {
    counters.add(Counter::dropMalformed);
    return false;
  }
  if (body->seen[fragment.index]) return false;
  body->seen[fragment.index] = true;
  body->latest = now;
  memcpy(body->bytes.get() + fragment.index * fragment.stride, fragment.bytes, fragment.length);
  if (fragment.index == fragment.count - 1) body->length = fragment.index * fragment.stride + fragment.length;
  if (++body->present < body->count) return false;
  unfinishedBytes_ -= body->room();
  *finished = std::move(*body);
  bodies_.erase(body);
  return true;
}

void Reassembly::expire(Micros now, Counters &counters) {
  while (!bodies_.empty() && now - bodies_.front().latest > unfinishedBodyLifetime) {
    if (isLoss(bodies_.front())) counters.add(Counter::dropReassemblyTimeout);
    dropOldest();
  }
}

}  // namespace weave
