// Keeps the sockets of the DNS server and of discovery open while the router restarts, so that the kernel queues
// queries and connections meanwhile (features/dns/README.md#dns-during-a-restart). The datapath process never reads or
// writes these sockets.
//
// The router connects to a unix socket of type SOCK_SEQPACKET that only root may open. A message is one byte, with file
// descriptors attached. The message `fetch` asks for the held sockets. A list of sockets travels in either direction as
// any number of `part` messages and one `last` message. A list from the router replaces the held sockets.
#pragma once
#include <poll.h>

#include <chrono>
#include <optional>

#include "descriptors.h"

namespace weave {

// Runs in the router: fetches the held sockets over its `connection` to the datapath process. It blocks for at most a
// second. The caller owns the descriptors, and must not trust them.
std::vector<int> fetchSockets(int connection);
// Runs in the router to hand over its sockets, and in the datapath process to return them. Returns false if sending
// failed; the connection is then unusable.
bool depositSockets(int connection, const std::vector<int> &sockets);

// Holds the router's sockets. It runs in the main thread of the datapath process.
class SocketHolder {
 public:
  // Listens at `path`, and replaces any file there. Throws std::exception if it cannot listen.
  explicit SocketHolder(const std::string &path) : listener_(listenAt(path, SOCK_SEQPACKET)) {}

  // Appends two entries to the list for `poll`. Returns the timeout for `poll`, or null if it may wait forever.
  const timespec *watch(std::vector<pollfd> *watched) const;
  // Handles what `poll` has indicated, and closes the held sockets when they expire. `ready` points to the first entry
  // that `watch` appended.
  void serve(const pollfd *ready);

 private:
  void receive();
  void disconnect();

  const int listener_;
  int router_ = -1;
  std::vector<int> held_, arriving_;
  // When the held DNS sockets are closed. It is set when a router disconnects, and cleared only when a router deposits new
  // sockets, so a router that fails at each start does not extend the time.
  std::optional<std::chrono::steady_clock::time_point> releaseAt_;
};

}  // namespace weave
