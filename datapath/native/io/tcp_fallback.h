// TCP fallback: if no UDP passes between two hosts whose routers are connected, the routers' control connection
// transports the datagrams. This process hands them to its router, which sends them to the peer's router, which hands
// them to the peer's process. The other parts treat the fallback like any address (`tcpFallbackTo`), and use it only if
// no UDP address answers. Its queues are bounded: excess datagrams are dropped, as on a network.
//
// Datagrams are handed over in batches, in which each is preceded by its length in two bytes. Every batch wakes four
// threads on its way, so bulk traffic waits a moment to fill a batch. Short sends get batches of their own: a router
// whose send window is full still sends short batches, so they get through when bulk traffic does not.
#pragma once
#include <map>
#include <vector>

#include "../bytes.h"
#include "../counters.h"
#include "../process/events.h"

namespace weave {

class TcpFallback {
 public:
  TcpFallback(const Micros &now, Counters &counters, Events &events) : now_(now), counters_(counters), events_(events) {}

  // Sends `length` bytes of datagrams to the peer. Each datagram but the last has `segment` bytes.
  void send(uint32_t shortId, const uint8_t *bytes, size_t length, size_t segment);

  // While datagrams wait, the loop must call `flushDue` each millisecond.
  bool isWaiting() const { return !waiting_.empty(); }
  void flushDue();

  // Calls `onDatagram(datagram, length)` for each datagram in a batch. Returns false if the batch is malformed.
  template <typename OnDatagram>
  static bool forEachDatagram(std::vector<uint8_t> &batch, OnDatagram onDatagram) {
    size_t at = 0;
    while (at + lengthBytes < batch.size()) {
      const size_t length = load16(batch.data() + at);
      at += lengthBytes;
      if (length == 0 || length > batch.size() - at) return false;
      onDatagram(batch.data() + at, length);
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
  // The batches that are being filled, by the short id of their peer.
  std::map<uint32_t, Batch> waiting_;
  Micros waitingSince_ = 0;
  Micros periodSince_ = 0;
  size_t periodBytes_ = 0;
  Micros bulkUntil_ = 0;
};

}  // namespace weave
