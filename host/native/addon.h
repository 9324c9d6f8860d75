// Helpers that all parts of the Node addon share. They define JavaScript functions and convert their arguments and
// results.
#pragma once
#include <node_api.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <functional>
#include <string>

namespace weave {

// Sets the size of a socket's send or receive buffer. In a user namespace, `wmem_max` and `rmem_max` of the outer host
// limit it.
inline void growBuffer(int socket, bool isForSending, int bytes) {
  if (setsockopt(socket, SOL_SOCKET, isForSending ? SO_SNDBUFFORCE : SO_RCVBUFFORCE, &bytes, sizeof bytes) == 0) return;
  setsockopt(socket, SOL_SOCKET, isForSending ? SO_SNDBUF : SO_RCVBUF, &bytes, sizeof bytes);
}

inline void define(napi_env env, napi_value exports, const char *name, napi_callback function) {
  napi_value value = nullptr;
  napi_create_function(env, name, NAPI_AUTO_LENGTH, function, nullptr, &value);
  napi_set_named_property(env, exports, name, value);
}

inline napi_value integer(napi_env env, int32_t value) {
  napi_value result = nullptr;
  napi_create_int32(env, value, &result);
  return result;
}

// Returns the JavaScript call's argument at position `index`, counted from 0.
template <size_t index>
napi_value valueArgument(napi_env env, napi_callback_info info) {
  size_t count = index + 1;
  napi_value values[index + 1] = {};
  napi_get_cb_info(env, info, &count, values, nullptr, nullptr);
  return values[index];
}

// Returns an integer argument, or -1 if the argument is not a number.
template <size_t index = 0>
int32_t argument(napi_env env, napi_callback_info info) {
  int32_t value = -1;
  napi_get_value_int32(env, valueArgument<index>(env, info), &value);
  return value;
}

template <size_t index>
bool flagArgument(napi_env env, napi_callback_info info) {
  bool flag = false;
  napi_get_value_bool(env, valueArgument<index>(env, info), &flag);
  return flag;
}

// Returns a string argument, truncated to 4,095 bytes, the length of the longest path.
template <size_t index>
std::string textArgument(napi_env env, napi_callback_info info) {
  char text[4096] = {};
  napi_get_value_string_utf8(env, valueArgument<index>(env, info), text, sizeof text, nullptr);
  return text;
}

struct Bytes {
  void *start = nullptr;
  size_t length = 0;
};

// Returns the memory of a buffer argument. The result is empty if the argument is not a buffer.
template <size_t index>
Bytes bytesArgument(napi_env env, napi_callback_info info) {
  Bytes bytes;
  napi_get_buffer_info(env, valueArgument<index>(env, info), &bytes.start, &bytes.length);
  return bytes;
}

// Closes the descriptor after a failure, and returns the errno `error` as a negative number.
inline int closeWith(int descriptor, int error) {
  close(descriptor);
  return -error;
}

// The netlink port id of the socket through which this process changes nftables in its own namespace; 0 until it is
// opened.
extern uint32_t transactionsPort;  // nftables.cc

// Calls `act` in the network namespace at `path`, or in the current namespace if `path` is empty. Returns the result of
// `act`, or a negative errno if the namespace cannot be entered.
int inNamespace(const std::string &path, const std::function<int()> &act);  // nftables.cc

void defineBpf(napi_env env, napi_value exports);           // bpf.cc
void defineEventLoop(napi_env env, napi_value exports);     // event_loop.cc
void defineKernelWatch(napi_env env, napi_value exports);   // kernel_watch.cc
void defineLeases(napi_env env, napi_value exports);        // leases.cc
void defineMemory(napi_env env, napi_value exports);        // memory.cc
void defineNftables(napi_env env, napi_value exports);      // nftables.cc
void definePacketSocket(napi_env env, napi_value exports);  // packet_socket.cc
void defineProbe(napi_env env, napi_value exports);         // probe.cc
void defineSockets(napi_env env, napi_value exports);       // sockets.cc

}  // namespace weave
