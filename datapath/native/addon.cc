// The router's addon for the datapath process. Node itself cannot open a TAP device, send descriptors, or name a socket's peer.
#include <unistd.h>

#include <csignal>

#include "addon_values.h"
#include "descriptors.h"
#include "socket_holder.h"
#include "tap_handover.h"

namespace weave {
namespace {

// handOverTap(socket, tap, network): returns an error message, or "".
napi_value handOver(napi_env env, const Values &values) {
  const auto network = static_cast<uint16_t>(numberOf(env, values.at(2)));
  return toText(env, handOverTap(textOf(env, values.at(0)), textOf(env, values.at(1)), network));
}

// killListener(socket): returns an error message, or "". The kernel names the process, which might lie about its id.
napi_value killListener(napi_env env, const Values &values) {
  const int fd = unixSocketAt(textOf(env, values.at(0)), SOCK_STREAM, connect);
  ucred listener = {};
  socklen_t length = sizeof listener;
  getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &listener, &length);
  close(fd);
  // The id is 0 for a process outside our PID namespace.
  return toText(env, listener.pid > 0 && kill(listener.pid, SIGKILL) == 0 ? "" : "cannot kill it from here");
}

// connectToHolder(socket): returns a list with the connection's descriptor, or an empty one.
napi_value connectHolder(napi_env env, const Values &values) {
  const int connection = unixSocketAt(textOf(env, values.at(0)), SOCK_SEQPACKET, connect);
  return connection < 0 ? toNumbers(env, {}) : toNumbers(env, {static_cast<size_t>(connection)});
}

// fetchSockets(connection): returns descriptors.
napi_value fetch(napi_env env, const Values &values) {
  const std::vector<int> sockets = fetchSockets(static_cast<int>(numberOf(env, values.at(0))));
  return toNumbers(env, {sockets.begin(), sockets.end()});
}

// depositSockets(connection, descriptors): returns an error message, or "".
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
