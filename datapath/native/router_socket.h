// The unix socket for the router, with the framing of datapath/process-stream.ts. A connection becomes the router's with its first
// message, and replaces the one before. A connection that only tests whether the process runs sends none.
#pragma once
#include <poll.h>

#include <functional>
#include <list>
#include <string>
#include <vector>

#include "bytes.h"
#include "descriptors.h"

namespace weave {

class RouterSocket {
 public:
  // They may throw std::exception, which closes the connection.
  struct Handlers {
    std::function<void(const std::string &line)> line;
    std::function<void(uint32_t peer, std::vector<uint8_t> datagrams)> batch;
  };

  // Whether a process accepts connections there.
  static bool isServed(const std::string &path);

  // Replaces the file at `path`. Throws std::exception if it cannot listen.
  RouterSocket(const std::string &path, Handlers handlers)
      : handlers_(std::move(handlers)), listener_(listenAt(path, SOCK_STREAM)) {}

  // Without a router these do nothing. If it reads too slowly, batches are dropped; if it does not read, it is disconnected.
  void sendLine(const std::string &line);
  void sendBatch(uint32_t peer, const std::vector<uint8_t> &datagrams);

  // Appends what `poll` must watch.
  void watch(std::vector<pollfd> *watched) const;
  // Accepts, reads and writes. `ready` points to the entries of `watch`, after `poll`.
  void serve(const pollfd *ready);

 private:
  struct Connection {
    int fd = -1;  // -1: closed.
    std::string received, unsent;
    // So many bytes of an unfinished line are known to have no newline.
    size_t searched = 0;
  };

  void accept();
  void receive(Connection &from);
  // Handles the message at `at` of the received bytes. Returns its length, or 0 if it is incomplete.
  size_t handleMessage(Connection &from, size_t at);
  void makeRouter(Connection &connection);
  static void flush(Connection &to);
  void disconnect(Connection &connection);

  const Handlers handlers_;
  const int listener_;
  // The oldest first.
  std::list<Connection> connections_;
  Connection *router_ = nullptr;
};

}  // namespace weave
