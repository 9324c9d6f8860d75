// Keeps the DNS server's sockets open while the router restarts, so that queries wait in them (decision 0124). The process never
// reads or writes them.
//
// The router connects to a unix socket of type SOCK_SEQPACKET that only root may open. A message is one byte, with descriptors:
// `fetch` asks for the held list; any number of `part`, and then `last`, carry a list in either direction. The router's list
// replaces the held one.
#pragma once
#include <poll.h>

#include <chrono>
#include <optional>

#include "descriptors.h"

namespace weave {

// These run in the router, with its connection to the holder's socket.
// Blocks for a second at most. The caller owns the descriptors, and must not trust them.
std::vector<int> fetchSockets(int connection);
// False: the connection is of no use any more.
bool depositSockets(int connection, const std::vector<int> &sockets);

// In the datapath process.
class SocketHolder {
 public:
  // Replaces the file at `path`. Throws std::exception if it cannot listen.
  explicit SocketHolder(const std::string &path) : listener_(listenAt(path, SOCK_SEQPACKET)) {}

  // Appends two entries for `poll`. Returns how long it may wait; null: without a limit.
  const timespec *watch(std::vector<pollfd> *watched) const;
  // `ready` points to the entries of `watch`, after `poll`.
  void serve(const pollfd *ready);

 private:
  void receive();
  void disconnect();

  const int listener_;
  int router_ = -1;
  std::vector<int> held_, arriving_;
  // Set from the end of a router until the next one's list, so a router that fails at each start does not prolong it.
  std::optional<std::chrono::steady_clock::time_point> releaseAt_;
};

}  // namespace weave
