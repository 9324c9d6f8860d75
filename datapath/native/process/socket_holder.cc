#include "socket_holder.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

namespace weave {
namespace {

using Clock = std::chrono::steady_clock;

enum class Kind : char { fetch = 'f', part = 'p', last = 'l' };

// How long the DNS sockets are kept open after the router has gone. glibc's resolver gives up after 10 seconds. After
// that the sockets would only swallow queries, and keep the containers' network namespaces alive.
constexpr std::chrono::seconds holdTime{10};
constexpr std::chrono::seconds fetchTimeMax{1};
// The most sockets that the router accepts back from the datapath process; each container has three. With this limit
// the router keeps enough free descriptors for its own work, whatever the datapath process sends.
constexpr size_t socketsMax = 16'384;

bool isUnixSocket(int socket) {
  int family = AF_UNSPEC;
  socklen_t length = sizeof family;
  getsockopt(socket, SOL_SOCKET, SO_DOMAIN, &family, &length);
  return family == AF_UNIX;
}

}  // namespace

std::vector<int> fetchSockets(int connection) {
  std::vector<int> sockets;
  Kind kind = Kind::fetch;
  if (!sendDescriptors(connection, &kind, 1, {})) return sockets;
  for (const auto deadline = Clock::now() + fetchTimeMax; kind != Kind::last && sockets.size() < socketsMax;) {
    const auto leftMs = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - Clock::now()).count();
    pollfd readable = {connection, POLLIN, 0};
    if (leftMs <= 0) break;
    if (poll(&readable, 1, static_cast<int>(leftMs)) > 0 && receiveDescriptors(connection, &kind, 1, &sockets) <= 0) break;
  }
  return sockets;
}

bool depositSockets(int connection, const std::vector<int> &sockets) {
  for (auto from = sockets.begin();;) {
    const auto to = from + std::min<ptrdiff_t>(descriptorsMax, sockets.end() - from);
    const Kind kind = to == sockets.end() ? Kind::last : Kind::part;
    if (!sendDescriptors(connection, &kind, 1, {from, to})) return false;
    if (kind == Kind::last) return true;
    from = to;
  }
}

const timespec *SocketHolder::watch(std::vector<pollfd> *watched) const {
  static constexpr timespec checkEvery = {0, 250'000'000};
  watched->push_back({router_, POLLIN, 0});
  watched->push_back({listener_, POLLIN, 0});
  return releaseAt_ ? &checkEvery : nullptr;
}

void SocketHolder::serve(const pollfd *ready) {
  // Pending messages are read before a new connection is accepted, so that the last socket list of a router that has
  // ended is there when the next router asks for it.
  if (ready[0].revents != 0) {
    receive();
  } else if (ready[1].revents != 0) {
    const int next = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    // Sleeps briefly, because without free descriptors the listener stays readable and this thread would spin.
    if (next < 0) return static_cast<void>(usleep(10'000));
    if (router_ >= 0) disconnect();
    router_ = next;
  }
  if (!releaseAt_ || Clock::now() < *releaseAt_) return;
  releaseAt_.reset();
  // Discovery's unix sockets stay open, because a proxy may drop all its sites when a connection is refused.
  const auto firstExpired = std::partition(held_.begin(), held_.end(), isUnixSocket);
  std::for_each(firstExpired, held_.end(), close);
  held_.erase(firstExpired, held_.end());
}

void SocketHolder::receive() {
  Kind kind = Kind::part;
  const ssize_t length = receiveDescriptors(router_, &kind, 1, &arriving_);
  if (length < 0 && errno == EAGAIN) return;
  if (length <= 0 || (kind == Kind::fetch && !depositSockets(router_, held_))) return disconnect();
  if (kind != Kind::last) return;
  held_.swap(arriving_);
  closeAll(&arriving_);
  releaseAt_.reset();
}

void SocketHolder::disconnect() {
  close(std::exchange(router_, -1));
  closeAll(&arriving_);
  if (!releaseAt_) releaseAt_ = Clock::now() + holdTime;
}

}  // namespace weave
