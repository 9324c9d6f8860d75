// What host/nftables/ asks the kernel, sent by a thread of libuv's pool: the kernel carries a transaction out within the system
// call, which for a large one takes a while.
#include <fcntl.h>
#include <linux/membarrier.h>
#include <linux/netlink.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <functional>
#include <string>
#include <utility>

#include "addon.h"

namespace weave {

uint32_t transactionsPort = 0;

namespace {

// Something that a thread of libuv's pool does, and the promise of what it returns: a number, or the bytes if there are any.
struct Work {
  std::function<int(std::string &)> act;
  int result = 0;
  std::string bytes;
  napi_deferred deferred = nullptr;
  napi_async_work work = nullptr;
};

napi_value promiseOf(napi_env env, std::function<int(std::string &)> act) {
  auto *work = new Work{std::move(act), 0, {}, nullptr, nullptr};
  napi_value promise = nullptr, name = nullptr;
  napi_create_promise(env, &work->deferred, &promise);
  napi_create_string_utf8(env, "weave nftables", NAPI_AUTO_LENGTH, &name);
  const auto execute = [](napi_env, void *data) {
    auto &one = *static_cast<Work *>(data);
    one.result = one.act(one.bytes);
  };
  const auto complete = [](napi_env env, napi_status, void *data) {
    auto *done = static_cast<Work *>(data);
    napi_value value = nullptr;
    if (done->bytes.empty())
      value = integer(env, done->result);
    else
      napi_create_buffer_copy(env, done->bytes.size(), done->bytes.data(), nullptr, &value);
    napi_resolve_deferred(env, done->deferred, value);
    napi_delete_async_work(env, done->work);
    delete done;
  };
  napi_create_async_work(env, nullptr, name, execute, complete, work, &work->work);
  napi_queue_async_work(env, work->work);
  return promise;
}

// openNftables(path of a network namespace, or "" for ours; whether our own changes go through it): a descriptor, or a negative errno.
// A netlink socket belongs to the namespace in which it was opened.
napi_value openNftables(napi_env env, napi_callback_info info) {
  char path[4096] = {};
  size_t count = 2;
  napi_value values[2] = {};
  bool isForChanges = false;
  napi_get_cb_info(env, info, &count, values, nullptr, nullptr);
  napi_get_value_string_utf8(env, values[0], path, sizeof path, nullptr);
  napi_get_value_bool(env, values[1], &isForChanges);
  const int own = path[0] == 0 ? -1 : open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
  const int other = path[0] == 0 ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  int descriptor = path[0] == 0 || (own >= 0 && other >= 0 && setns(other, CLONE_NEWNET) == 0) ? 0 : -errno;
  if (descriptor == 0) {
    descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    if (descriptor < 0) descriptor = -errno;
    // The rest of this thread's work belongs to our own namespace.
    if (path[0] != 0 && setns(own, CLONE_NEWNET) != 0) abort();
  }
  if (own >= 0) close(own);
  if (other >= 0) close(other);
  // Otherwise the kernel answers a refused message with the whole of it, which may be longer than `ask` reads.
  const int capped = 1;
  if (descriptor >= 0) setsockopt(descriptor, SOL_NETLINK, NETLINK_CAP_ACK, &capped, sizeof capped);
  // Bound now, so that its port is known.
  sockaddr_nl address = {};
  address.nl_family = AF_NETLINK;
  auto *any = reinterpret_cast<sockaddr *>(&address);
  socklen_t length = sizeof address;
  if (descriptor >= 0 && isForChanges && bind(descriptor, any, length) == 0 && getsockname(descriptor, any, &length) == 0)
    transactionsPort = address.nl_pid;
  return integer(env, descriptor);
}

// Whether these messages end an answer: an acknowledgement, an error or the end of a list.
bool isEnd(const char *bytes, ssize_t length) {
  int left = static_cast<int>(length);
  for (auto *one = reinterpret_cast<const nlmsghdr *>(bytes); NLMSG_OK(one, left); one = NLMSG_NEXT(one, left))
    if (one->nlmsg_type == NLMSG_ERROR || one->nlmsg_type == NLMSG_DONE) return true;
  return false;
}

// 0 with an answer, or an errno.
int ask(int descriptor, const std::string &messages, std::string &answer) {
  alignas(NLMSG_ALIGNTO) char bytes[32768];
  // What is left of an earlier answer: a transaction may be refused for several reasons, and a list may have been too fast for us.
  while (recv(descriptor, bytes, sizeof bytes, MSG_DONTWAIT) >= 0 || errno == ENOBUFS) continue;
  // The kernel takes a transaction whole.
  const int room = static_cast<int>(2 * messages.size());
  setsockopt(descriptor, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room);
  if (send(descriptor, messages.data(), messages.size(), 0) < 0) return errno;
  for (;;) {
    const ssize_t length = recv(descriptor, bytes, sizeof bytes, 0);
    if (length < 0 && errno == EINTR) continue;
    if (length < 0) {
      const int error = errno;
      answer.clear();
      return error;
    }
    answer.append(bytes, static_cast<size_t>(length));
    if (isEnd(bytes, length)) return 0;
  }
}

// askNftables(descriptor of `openNftables`, messages, whether to close it afterwards): a promise of the kernel's messages in answer, or
// of an errno. One at a time.
napi_value askNftables(napi_env env, napi_callback_info info) {
  size_t count = 3, length = 0;
  napi_value values[3] = {};
  void *messages = nullptr;
  int32_t descriptor = -1;
  bool isLast = false;
  napi_get_cb_info(env, info, &count, values, nullptr, nullptr);
  napi_get_value_int32(env, values[0], &descriptor);
  napi_get_buffer_info(env, values[1], &messages, &length);
  napi_get_value_bool(env, values[2], &isLast);
  return promiseOf(env,
                   [descriptor, isLast, all = std::string(static_cast<const char *>(messages), length)](std::string &answer) {
                     const int error = ask(descriptor, all, answer);
                     if (isLast) close(descriptor);
                     return error;
                   });
}

// packetsGone(): a promise that every packet that was among rules when this was called has left them (membarrier(2) waits for all
// readers under RCU). 0, or an errno where the kernel does not offer that.
napi_value packetsGone(napi_env env, napi_callback_info) {
  return promiseOf(env, [](std::string &) { return syscall(SYS_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0) < 0 ? errno : 0; });
}

}  // namespace

void defineNftables(napi_env env, napi_value exports) {
  define(env, exports, "openNftables", openNftables);
  define(env, exports, "askNftables", askNftables);
  define(env, exports, "packetsGone", packetsGone);
}

}  // namespace weave
