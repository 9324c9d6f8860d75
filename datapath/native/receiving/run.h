// A *run* is a sequence of fragments of one frame that arrived in order, beginning with the first, and are still in the
// receive buffer. When the last fragment arrives, the frame is written to the TAP device without a copy. If a fragment
// is missing or out of order, or the batch ends, the fragments are copied to `Reassembly`.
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

  // Starts a run with fragment 0 of a frame that has several fragments.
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

  // `length` returns the body's total length, and `body` a pointer to its start. Only the first `inRow` bytes, those of
  // fragment 0, are contiguous.
  size_t length() const { return length_; }
  uint8_t *body() const { return const_cast<uint8_t *>(first_.bytes); }
  size_t inRow() const { return first_.stride; }

  // Returns the frame without its body header, as an iovec list for `Taps::write`.
  iovec *frameParts() {
    parts_[1] = {body() + bodyHeaderBytes, first_.length - bodyHeaderBytes};
    return parts_;
  }
  unsigned partsTotal() const { return taken_ + 1; }

  // Ends the run, and calls `onFragment(fragment)` for each of its fragments in order.
  template <typename OnFragment>
  void close(OnFragment onFragment) {
    source_ = nullptr;
    Fragment fragment = first_;
    for (fragment.index = 0; fragment.index < taken_; fragment.index++) {
      const iovec &part = parts_[fragment.index + 1];
      // Fragment 0 is taken from `first_`, because `frameParts` may have cut the body header off its iovec.
      fragment.bytes = fragment.index == 0 ? first_.bytes : static_cast<const uint8_t *>(part.iov_base);
      fragment.length = fragment.index == 0 ? first_.length : part.iov_len;
      onFragment(fragment);
    }
  }
  void close() { source_ = nullptr; }

 private:
  Peer *source_ = nullptr;
  Fragment first_ = {};
  unsigned taken_ = 0;
  size_t length_ = 0;
  // The fragments' bytes, from index 1. Index 0 is reserved for the virtio header that `Taps::write` adds.
  iovec parts_[1 + fragmentsMax] = {};
};

}  // namespace weave
