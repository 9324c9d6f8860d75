// Buffers that a frame is read into from the TAP, already cut into fragments: the bytes of each lie behind room for its headers
// and before room for its tag, ready to be sealed and sent. The kernel distributes the frame while it copies it (readv), so cutting
// costs nothing. The layout must be known before the frame is read: it is made for the peer that got the last frame
// directly, and a frame for another peer is copied together again.
#pragma once
#include <sys/uio.h>

#include <algorithm>
#include <cstring>

#include "wire.h"

namespace weave {

class Slots {
 public:
  static constexpr size_t before = headerBytes + hopDirectBytes + fragmentHeaderBytes;

  // `stride`: bytes of body in each fragment; `tag`: bytes behind it; `room` holds a frame of any size in such fragments.
  void lay(uint8_t *room, size_t stride, size_t tag) {
    if (room == room_ && stride == stride_ && tag == tag_) return;
    room_ = room;
    stride_ = stride;
    tag_ = tag;
    count_ = (bodyBytesMax + stride - 1) / stride;
    parts_[1] = {body() + bodyHeaderBytes, stride - bodyHeaderBytes};
    for (size_t i = 1; i < count_; i++) parts_[i + 1] = {datagram(i) + before, stride};
    parts_[count_].iov_len -= count_ * stride - bodyBytesMax;
  }

  // For readv; the first one is the caller's.
  iovec *parts() { return parts_; }
  unsigned partsTotal() const { return static_cast<unsigned>(count_ + 1); }

  size_t stride() const { return stride_; }
  size_t datagramBytes(size_t bytes) const { return before + bytes + tag_; }
  uint8_t *datagram(size_t index) const { return room_ + index * datagramBytes(stride_); }
  // The first fragment's bytes: the body header, then the frame.
  uint8_t *body() const { return room_ + before; }
  // The number of contiguous bytes at the start of a frame of `length` bytes.
  size_t inRow(size_t length) const { return std::min(length, stride_ - bodyHeaderBytes); }

  // The frame of `length` bytes, put together behind the room for a body header.
  void gather(uint8_t *to, size_t length) const {
    to += bodyHeaderBytes;
    for (unsigned i = 1; length > 0; i++) {
      const size_t bytes = std::min(length, parts_[i].iov_len);
      memcpy(to, parts_[i].iov_base, bytes);
      to += bytes;
      length -= bytes;
    }
  }

 private:
  uint8_t *room_ = nullptr;
  size_t stride_ = 0;
  size_t tag_ = 0;
  size_t count_ = 0;
  iovec parts_[1 + fragmentsMax] = {};
};

}  // namespace weave
