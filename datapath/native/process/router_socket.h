// The unix socket to which the router connects, with the framing of datapath/process-stream.ts. The process serves one
// router at a time. A new connection becomes the router's connection with its first message, and the previous one is
// closed. So a program can test whether the process runs by connecting without sending a message.
#pragma once
#include <poll.h>

#include <functional>
#include <list>
#include <string>
#include <vector>

#include "../bytes.h"
#include "descriptors.h"

namespace weave {

class RouterSocket {
 public:
  // The callbacks for the router's messages. If a callback throws std::exception, the connection is closed.
  struct Handlers {
    std::function<void(const std::string &line)> line;
    std::function<void(uint32_t peer, std::vector<uint8_t> datagrams)> batch;
  };

  // Whether a process is listening on the unix socket at `path`.
  static bool isServed(const std::string &path);

  // Listens at `path`, and replaces any file there. Throws std::exception if it cannot listen.
  RouterSocket(const std::string &path, Handlers handlers)
      : handlers_(std::move(handlers)), listener_(listenAt(path, SOCK_STREAM)) {}

  // These send an event, or a batch of datagrams of the TCP fallback, to the router; they do nothing if no router is
  // connected. If the router reads too slowly, batches are dropped. If it stops reading, it is disconnected.
  void sendLine(const std::string &line);
  void sendBatch(uint32_t peer, const std::vector<uint8_t> &datagrams);

  // Appends the descriptors of the connections and of the listener to the list for `poll`.
  void watch(std::vector<pollfd> *watched) const;
  // Accepts, reads and writes as `poll` has indicated. `ready` points to the first entry that `watch` appended.
  void serve(const pollfd *ready);

 private:
  struct Connection {
    // The connection's descriptor; -1 after it was closed.
    int fd = -1;
    std::string received, unsent;
    // How many bytes of an incomplete line were already searched for a newline, so that they are not searched again.
    size_t searched = 0;
  };

  void accept();
  void receive(Connection &from);
  // Handles the message at the offset `at` in `from.received`. Returns its length, or 0 if it is incomplete.
  size_t handleMessage(Connection &from, size_t at);
  void makeRouter(Connection &connection);
  static void flush(Connection &to);
  void disconnect(Connection &connection);

  const Handlers handlers_;
  const int listener_;
  // The open connections, oldest first.
  std::list<Connection> connections_;
  Connection *router_ = nullptr;
};

}  // namespace weave
