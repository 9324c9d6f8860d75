// The buffers (*slots*) into which a frame is read from the TAP device, already split into fragments. Each slot has
// room for the headers before it and for the tag after it, so it can be sealed and sent in place. The kernel scatters
// the frame while it copies it (readv), so fragmentation costs nothing. The layout must be fixed before the frame is
// read. It is made for the peer that got the last frame on a direct path, and a frame for another peer is gathered into
// one buffer again.
#pragma once
#include <sys/uio.h>

#include <algorithm>
#include <cstring>

#include "../wire.h"

namespace weave {

class Slots {
 public:
  // The bytes of headers in front of each fragment's data.
  static constexpr size_t before = headerBytes + hopDirectBytes + fragmentHeaderBytes;

  // Lays out the slots in `room`, which must be large enough for the largest frame. Each slot takes `stride` bytes of
  // the body, followed by `tag` bytes for the authentication tag.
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

  // Returns the iovec list for readv. Entry 0 is left for the caller, which reads the virtio header into it.
  iovec *parts() { return parts_; }
  unsigned partsTotal() const { return static_cast<unsigned>(count_ + 1); }

  size_t stride() const { return stride_; }
  size_t datagramBytes(size_t bytes) const { return before + bytes + tag_; }
  uint8_t *datagram(size_t index) const { return room_ + index * datagramBytes(stride_); }
  // Returns the data of the first fragment: the body header, then the start of the frame.
  uint8_t *body() const { return room_ + before; }
  // The number of contiguous bytes at the start of a frame of `length` bytes.
  size_t inRow(size_t length) const { return std::min(length, stride_ - bodyHeaderBytes); }

  // Copies the frame of `length` bytes from the slots into the buffer `to`, and leaves room for a body header before
  // it.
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
