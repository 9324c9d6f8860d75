#include "tap_queues.h"

#include <algorithm>

namespace weave {

void TapQueues::add(Queue queue) {
  if (find(queue.fd) == line_.end()) line_.push_back(queue);
}

void TapQueues::remove(int fd) {
  const auto found = find(fd);
  if (found == line_.begin()) bytes_ = frames_ = 0;
  if (found != line_.end()) line_.erase(found);
}

TapQueues::Queue TapQueues::current() {
  if (frames_ >= framesPerTurn || bytes_ >= bytesPerTurn) {
    std::rotate(line_.begin(), line_.begin() + 1, line_.end());
    bytes_ = frames_ = 0;
  }
  return line_.front();
}

std::vector<TapQueues::Queue>::iterator TapQueues::find(int fd) {
  return std::ranges::find_if(line_, [fd](const Queue &queue) { return queue.fd == fd; });
}

}  // namespace weave
