// Fragments of one frame that came in order, beginning with the first, and still lie in the receive buffer. When the last one is
// there the frame is written to the TAP without a copy. If one is missing or out of order, or the batch ends, they go to
// `Reassembly`.
#pragma once
#include <sys/uio.h>

#include "reassembly.h"

namespace weave {

struct Peer;

class Run {
 public:
  bool isOpen() const { return source_ != nullptr; }
  Peer *source() const { return source_; }
  uint16_t network() const { return first_.network; }

  // `first`: fragment 0 of several.
  void begin(Peer &source, const Fragment &first) {
    source_ = &source;
    first_ = first;
    taken_ = 0;
    add(first);
  }

  bool continues(const Peer &source, const Fragment &fragment) const {
    return source_ == &source && fragment.frame == first_.frame && fragment.index == taken_ && fragment.count == first_.count &&
           fragment.stride == first_.stride && fragment.network == first_.network;
  }

  void add(const Fragment &fragment) {
    parts_[++taken_] = {const_cast<uint8_t *>(fragment.bytes), fragment.length};
    length_ = (taken_ - 1) * first_.stride + fragment.length;
  }

  bool isComplete() const { return taken_ == first_.count; }

  // The body's total length, and its start. Only the first stride is contiguous.
  size_t length() const { return length_; }
  uint8_t *body() const { return const_cast<uint8_t *>(first_.bytes); }
  size_t inRow() const { return first_.stride; }

  // For `Taps::write`, without the body header.
  iovec *frameParts() {
    parts_[1] = {body() + bodyHeaderBytes, first_.length - bodyHeaderBytes};
    return parts_;
  }
  unsigned partsTotal() const { return taken_ + 1; }

  // Calls `each(fragment)` in order and is closed then.
  template <typename Each>
  void close(Each each) {
    source_ = nullptr;
    Fragment fragment = first_;
    for (fragment.index = 0; fragment.index < taken_; fragment.index++) {
      const iovec &part = parts_[fragment.index + 1];
      // The first may have been shown without its body header.
      fragment.bytes = fragment.index == 0 ? first_.bytes : static_cast<const uint8_t *>(part.iov_base);
      fragment.length = fragment.index == 0 ? first_.length : part.iov_len;
      each(fragment);
    }
  }
  void close() { source_ = nullptr; }

 private:
  Peer *source_ = nullptr;
  Fragment first_ = {};
  unsigned taken_ = 0;
  size_t length_ = 0;
  // The first one is free for the offload header.
  iovec parts_[1 + fragmentsMax] = {};
};

}  // namespace weave
