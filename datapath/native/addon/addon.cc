// The Node addon through which the router manages the datapath process. Node itself cannot open a TAP device, send file
// descriptors, or find out which process is at the other end of a unix socket.
#include <unistd.h>

#include <csignal>

#include "../io/tap_handover.h"
#include "../process/descriptors.h"
#include "../process/socket_holder.h"
#include "addon_values.h"

namespace weave {
namespace {

// handOverTap(socket, tap, network): opens a TAP device and sends its queues to the datapath process. Returns an error
// message, or "" on success.
napi_value handOver(napi_env env, const Values &values) {
  const auto network = static_cast<uint16_t>(numberOf(env, values.at(2)));
  return toText(env, handOverTap(textOf(env, values.at(0)), textOf(env, values.at(1)), network));
}

// killListener(socket): sends SIGKILL to the process that listens on a unix socket. The process id comes from the
// kernel (SO_PEERCRED), because the process itself might lie. Returns an error message, or "" on success.
napi_value killListener(napi_env env, const Values &values) {
  const int fd = unixSocketAt(textOf(env, values.at(0)), SOCK_STREAM, connect);
  ucred listener = {};
  socklen_t length = sizeof listener;
  getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &listener, &length);
  close(fd);
  // The kernel reports the process id 0 for a process outside our PID namespace.
  return toText(env, listener.pid > 0 && kill(listener.pid, SIGKILL) == 0 ? "" : "cannot kill it from here");
}

// connectToHolder(socket): connects to the datapath process's `SocketHolder`. Returns a list with the connection's
// descriptor, or an empty list on failure.
napi_value connectHolder(napi_env env, const Values &values) {
  const int connection = unixSocketAt(textOf(env, values.at(0)), SOCK_SEQPACKET, connect);
  return connection < 0 ? toNumbers(env, {}) : toNumbers(env, {static_cast<size_t>(connection)});
}

// fetchSockets(connection): returns the descriptors of the DNS sockets that the datapath process has kept open.
napi_value fetch(napi_env env, const Values &values) {
  const std::vector<int> sockets = fetchSockets(static_cast<int>(numberOf(env, values.at(0))));
  return toNumbers(env, {sockets.begin(), sockets.end()});
}

// depositSockets(connection, descriptors): gives DNS sockets to the datapath process, which keeps them open while the
// router restarts. Returns an error message, or "" on success.
napi_value deposit(napi_env env, const Values &values) {
  const std::vector<uint32_t> sockets = numbersOf(env, values.at(1));
  const bool isSent = depositSockets(static_cast<int>(numberOf(env, values.at(0))), {sockets.begin(), sockets.end()});
  return toText(env, isSent ? "" : "cannot send the sockets");
}

}  // namespace
}  // namespace weave

NAPI_MODULE_INIT() {
  weave::define<weave::handOver, 3>(env, exports, "handOverTap");
  weave::define<weave::killListener, 1>(env, exports, "killListener");
  weave::define<weave::connectHolder, 1>(env, exports, "connectToHolder");
  weave::define<weave::fetch, 1>(env, exports, "fetchSockets");
  weave::define<weave::deposit, 2>(env, exports, "depositSockets");
  return exports;
}
