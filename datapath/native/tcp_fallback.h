// TCP fallback: where no UDP passes between two hosts whose routers are connected, the control connection transports the datagrams.
// This process hands them to its router, which sends them to the peer's router, which hands them to its process. For the rest of
// the thread that is an address like any other (`tcpFallbackTo`), used only when no UDP address answers. Its queues are bounded:
// excess datagrams are dropped, as on a network.
//
// In a batch each datagram follows its length in two bytes. A batch wakes four threads on its way, so bulk traffic waits a moment
// to share one. Short sends never share one with it, because a router whose window is full still sends short batches.
#pragma once
#include <map>
#include <vector>

#include "bytes.h"
#include "counters.h"
#include "events.h"

namespace weave {

class TcpFallback {
 public:
  TcpFallback(const Micros &now, Counters &counters, Events &events) : now_(now), counters_(counters), events_(events) {}

  // `length` bytes of datagrams for the peer, all of `segment` bytes but the last.
  void send(uint32_t shortId, const uint8_t *bytes, size_t length, size_t segment);

  // While datagrams wait, the loop must call `flushDue` each millisecond.
  bool isWaiting() const { return !waiting_.empty(); }
  void flushDue();

  // Calls `each(datagram, length)`. False when the batch is malformed.
  template <typename Each>
  static bool forEachDatagram(std::vector<uint8_t> &batch, Each each) {
    size_t at = 0;
    while (at + lengthBytes < batch.size()) {
      const size_t length = load16(batch.data() + at);
      at += lengthBytes;
      if (length == 0 || length > batch.size() - at) return false;
      each(batch.data() + at, length);
      at += length;
    }
    return at == batch.size();
  }

 private:
  static constexpr size_t lengthBytes = 2;

  struct Batch {
    std::vector<uint8_t> bytes;
    uint64_t datagrams = 0;
  };

  void add(uint32_t shortId, const uint8_t *datagram, size_t length);
  void flush(uint32_t shortId);
  bool noteBulk(size_t length);

  const Micros &now_;
  Counters &counters_;
  Events &events_;
  // By the peer's short id.
  std::map<uint32_t, Batch> waiting_;
  Micros waitingSince_ = 0;
  Micros periodSince_ = 0;
  size_t periodBytes_ = 0;
  Micros bulkUntil_ = 0;
};

}  // namespace weave
