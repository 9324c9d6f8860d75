#include "router_socket.h"

#include <unistd.h>

#include <stdexcept>
#include <string_view>
#include <utility>

#include "log.h"

namespace weave {
namespace {

// The limit for one line of JSON from the router. The longest command is `ownership`, which has about 30 bytes for each
// address block of a full ring, the record of which host owns which addresses.
constexpr size_t lineBytesMax = 64 << 20;
constexpr uint8_t batchMark = 0;
constexpr size_t batchHeaderBytes = 9;
constexpr size_t batchBytesMax = 66'000;
constexpr size_t unsentBytesMax = 8 << 20;
constexpr size_t unsentBytesOfBatchesMax = 256 << 10;
constexpr size_t connectionsMax = 8;

// Removes the first `bytes` bytes of the buffer. If that empties a buffer that a long message has grown, it frees the
// memory.
void removeFront(std::string &buffer, size_t bytes) {
  buffer.erase(0, bytes);
  if (buffer.empty() && buffer.capacity() > unsentBytesOfBatchesMax) buffer.shrink_to_fit();
}

}  // namespace

bool RouterSocket::isServed(const std::string &path) {
  const int fd = unixSocketAt(path, SOCK_STREAM, connect);
  const bool isListening = fd >= 0 || errno == EAGAIN;
  close(fd);
  return isListening;
}

void RouterSocket::sendLine(const std::string &line) {
  if (router_ == nullptr) return;
  if (router_->unsent.size() > unsentBytesMax) {
    logLine("the router has stopped reading events; closed its connection");
    return disconnect(*router_);
  }
  router_->unsent.append(line).push_back('\n');
  flush(*router_);
}

void RouterSocket::sendBatch(uint32_t peer, const std::vector<uint8_t> &datagrams) {
  if (router_ == nullptr || router_->unsent.size() > unsentBytesOfBatchesMax) return;
  uint8_t header[batchHeaderBytes] = {batchMark};
  store32(header + 1, peer);
  store32(header + 5, static_cast<uint32_t>(datagrams.size()));
  router_->unsent.append(std::begin(header), std::end(header)).append(datagrams.begin(), datagrams.end());
  flush(*router_);
}

void RouterSocket::watch(std::vector<pollfd> *watched) const {
  for (const Connection &connection : connections_) {
    watched->push_back({connection.fd, static_cast<short>(connection.unsent.empty() ? POLLIN : POLLIN | POLLOUT), 0});
  }
  watched->push_back({listener_, POLLIN, 0});
}

void RouterSocket::serve(const pollfd *ready) {
  for (Connection &connection : connections_) {
    const short events = (ready++)->revents;
    if (connection.fd < 0) continue;
    if ((events & POLLOUT) != 0) flush(connection);
    if ((events & ~POLLOUT) != 0) receive(connection);
  }
  connections_.remove_if([](const Connection &connection) { return connection.fd < 0; });
  if (ready->revents != 0) accept();
}

// Accepts a connection. At the limit, the oldest connection other than the router's is closed, so that idle connections
// cannot lock a router out.
void RouterSocket::accept() {
  const int fd = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (fd < 0) {
    // Sleeps briefly, because without free descriptors the listener stays readable and this thread would spin.
    if (errno != EAGAIN) usleep(10'000);
    return;
  }
  if (connections_.size() >= connectionsMax) {
    const auto oldest = connections_.begin();
    disconnect(&*oldest == router_ ? *std::next(oldest) : *oldest);
  }
  connections_.emplace_back().fd = fd;
}

void RouterSocket::receive(Connection &from) {
  char chunk[64 << 10];
  const ssize_t length = read(from.fd, chunk, sizeof chunk);
  if (length < 0 && errno == EAGAIN) return;
  if (length <= 0) return disconnect(from);
  from.received.append(chunk, static_cast<size_t>(length));
  try {
    size_t at = 0;
    while (const size_t bytes = handleMessage(from, at)) at += bytes;
    removeFront(from.received, at);
  } catch (const std::exception &error) {
    logLine(std::string("refused a command and closed the router's connection: ") + error.what());
    disconnect(from);
  }
}

size_t RouterSocket::handleMessage(Connection &from, size_t at) {
  const std::string_view rest = std::string_view(from.received).substr(at);
  if (rest.empty()) return 0;
  const auto *bytes = reinterpret_cast<const uint8_t *>(rest.data());
  if (bytes[0] == batchMark) {
    if (rest.size() < batchHeaderBytes) return 0;
    const size_t length = batchHeaderBytes + load32(bytes + 5);
    if (length > batchHeaderBytes + batchBytesMax) throw std::length_error("a batch of datagrams is too long");
    if (rest.size() < length) return 0;
    makeRouter(from);
    handlers_.batch(load32(bytes + 1), {bytes + batchHeaderBytes, bytes + length});
    return length;
  }
  const size_t end = rest.find('\n', std::exchange(from.searched, rest.size()));
  if (std::min(end, rest.size()) > lineBytesMax) throw std::length_error("a line is too long");
  if (end == std::string_view::npos) return 0;
  from.searched = 0;
  makeRouter(from);
  handlers_.line(std::string(rest.substr(0, end)));
  return end + 1;
}

void RouterSocket::makeRouter(Connection &connection) {
  if (router_ == &connection) return;
  if (Connection *before = std::exchange(router_, &connection)) disconnect(*before);
  logLine("a router connected");
}

// Writes as much of the unsent data as the socket takes. After a write error the data is discarded, but the connection
// stays open until its last commands are read.
void RouterSocket::flush(Connection &to) {
  const ssize_t sent = write(to.fd, to.unsent.data(), to.unsent.size());
  if (sent < 0 && errno == EAGAIN) return;
  removeFront(to.unsent, sent < 0 ? to.unsent.size() : static_cast<size_t>(sent));
}

void RouterSocket::disconnect(Connection &connection) {
  close(std::exchange(connection.fd, -1));
  if (router_ != &connection) return;
  router_ = nullptr;
  logLine("the router disconnected; forwarding continues");
}

}  // namespace weave
