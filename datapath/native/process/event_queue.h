// The queue that passes events from the packet thread to the main thread.
#pragma once
#include <sys/eventfd.h>

#include <mutex>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

namespace weave {

class EventQueue {
 public:
  // Returns an eventfd that is readable while the queue has events.
  int descriptor() const { return ready_; }

  // Appends an event, or returns false if the queue is full. Datagrams of the TCP fallback may fill only a part of the
  // queue. Dropping them is ordinary packet loss, and leaves room for the other events.
  bool push(nlohmann::json &&event) {
    const size_t bytes = event["kind"] == "tcp-fallback" ? event["datagrams"].get_binary().size() : 0;
    std::unique_lock<std::mutex> hold(lock_);
    if (events_.size() >= eventsMax || (bytes > 0 && datagramBytes_ > datagramBytesMax)) return false;
    const bool wasEmpty = events_.empty();
    datagramBytes_ += bytes;
    events_.push_back(std::move(event));
    hold.unlock();
    if (wasEmpty) eventfd_write(ready_, 1);
    return true;
  }

  std::vector<nlohmann::json> takeAll() {
    eventfd_t count;
    eventfd_read(ready_, &count);
    const std::lock_guard<std::mutex> hold(lock_);
    datagramBytes_ = 0;
    return std::exchange(events_, {});
  }

 private:
  static constexpr size_t eventsMax = 8192;
  static constexpr size_t datagramBytesMax = 512 << 10;

  const int ready_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  std::mutex lock_;
  std::vector<nlohmann::json> events_;
  size_t datagramBytes_ = 0;
};

}  // namespace weave
