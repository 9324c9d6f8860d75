// Sends netlink messages for host/netlink/socket.ts, on a thread of libuv's pool. The kernel executes an nftables
// transaction within the system call, so a large transaction would block the event loop.
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/membarrier.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "addon.h"

namespace weave {

uint32_t transactionsPort = 0;

int inNamespace(const std::string &path, const std::function<int()> &act) {
  if (path.empty()) return act();
  const int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
  const int target = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const bool isInside = own >= 0 && target >= 0 && setns(target, CLONE_NEWNET) == 0;
  const int result = isInside ? act() : -errno;
  // Abort if the thread cannot return to its own namespace, because all its later work would affect the wrong one.
  if (isInside && setns(own, CLONE_NEWNET) != 0) abort();
  if (own >= 0) close(own);
  if (target >= 0) close(target);
  return result;
}

namespace {

// A job for libuv's thread pool. Its promise resolves to `bytes`, or to the number `result` if `bytes` is empty.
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
    auto &job = *static_cast<Work *>(data);
    job.result = job.act(job.bytes);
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

// createTap(path of a network namespace, or "" for ours; name): 0, or a negative errno.
napi_value createTap(napi_env env, napi_callback_info info) {
  ifreq request = {};
  textArgument<1>(env, info).copy(request.ifr_name, sizeof request.ifr_name - 1);
  request.ifr_flags = static_cast<short>(IFF_TAP | IFF_NO_PI | IFF_MULTI_QUEUE | IFF_TUN_EXCL);
  const auto create = [&request] {
    const int tap = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
    if (tap < 0) return -errno;
    const int result = ioctl(tap, TUNSETIFF, &request) == 0 && ioctl(tap, TUNSETPERSIST, 1) == 0 ? 0 : -errno;
    close(tap);
    return result;
  };
  return integer(env, inNamespace(textArgument<0>(env, info), create));
}

// writeSysctl(path of a network namespace, file, value): 0, or a negative errno. /proc/sys/net shows the namespace of
// the thread.
napi_value writeSysctl(napi_env env, napi_callback_info info) {
  const std::string path = textArgument<1>(env, info), value = textArgument<2>(env, info);
  const auto store = [&] {
    const int file = open(path.c_str(), O_WRONLY | O_CLOEXEC);
    const int result = file >= 0 && write(file, value.data(), value.size()) >= 0 ? 0 : -errno;
    if (file >= 0) close(file);
    return result;
  };
  return integer(env, inNamespace(textArgument<0>(env, info), store));
}

// openNetlink(path of a network namespace, or "" for ours; protocol; whether our own changes of nftables go through
// it): a descriptor, or a negative errno. A netlink socket belongs to the namespace in which it was opened.
napi_value openNetlink(napi_env env, napi_callback_info info) {
  const int protocol = argument<1>(env, info);
  const bool isForChanges = flagArgument<2>(env, info);
  const int descriptor = inNamespace(textArgument<0>(env, info), [protocol] {
    const int opened = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);
    return opened < 0 ? -errno : opened;
  });
  // NETLINK_CAP_ACK: an error does not echo the request, which may be longer than the buffer of `ask`. NETLINK_EXT_ACK:
  // an error includes a reason. NETLINK_GET_STRICT_CHK: dumps apply the filters in the request.
  const int on = 1;
  for (const int option : {NETLINK_CAP_ACK, NETLINK_EXT_ACK, NETLINK_GET_STRICT_CHK})
    if (descriptor >= 0) setsockopt(descriptor, SOL_NETLINK, option, &on, sizeof on);
  // Bind the socket now to learn its port id, by which kernel_watch.cc recognizes this process's own changes.
  sockaddr_nl address = {};
  address.nl_family = AF_NETLINK;
  auto *any = reinterpret_cast<sockaddr *>(&address);
  socklen_t length = sizeof address;
  if (descriptor >= 0 && isForChanges && bind(descriptor, any, length) == 0 && getsockname(descriptor, any, &length) == 0)
    transactionsPort = address.nl_pid;
  return integer(env, descriptor);
}

// Whether one of these messages ends a reply: an acknowledgement, an error, or the end of a dump.
bool isEnd(const char *bytes, ssize_t length) {
  ssize_t left = length;
  for (auto *reply = reinterpret_cast<const nlmsghdr *>(bytes); NLMSG_OK(reply, left); reply = NLMSG_NEXT(reply, left))
    if (reply->nlmsg_type == NLMSG_ERROR || reply->nlmsg_type == NLMSG_DONE) return true;
  return false;
}

// Appends to `answer` the control messages, and the messages that contain one of the byte strings in `wanted` (all, if
// `wanted` is empty). The filter keeps the answer small, because a busy host tracks a million connections.
void appendWanted(const char *bytes, ssize_t length, const std::vector<std::string> &wanted, std::string &answer) {
  ssize_t left = length;
  for (auto *reply = reinterpret_cast<const nlmsghdr *>(bytes); NLMSG_OK(reply, left); reply = NLMSG_NEXT(reply, left)) {
    const auto isIn = [reply](const std::string &part) {
      return memmem(reply, reply->nlmsg_len, part.data(), part.size()) != nullptr;
    };
    if (wanted.empty() || reply->nlmsg_type < NLMSG_MIN_TYPE || std::ranges::any_of(wanted, isIn))
      answer.append(reinterpret_cast<const char *>(reply), NLMSG_ALIGN(reply->nlmsg_len));
  }
}

// Sends netlink messages. Returns 0, or an errno.
int sendRequest(int descriptor, const std::string &messages) {
  // Discard the rest of an earlier answer: a transaction may get several errors, and a dump may have been abandoned.
  char discarded = 0;
  while (recv(descriptor, &discarded, sizeof discarded, MSG_DONTWAIT) >= 0 || errno == ENOBUFS) continue;
  // Enlarge the send buffer, because the kernel needs the whole transaction in a single datagram.
  growBuffer(descriptor, true, static_cast<int>(2 * messages.size()));
  return send(descriptor, messages.data(), messages.size(), 0) < 0 ? errno : 0;
}

// Collects the kernel's reply in `answer`, until the reply ends or `answer` has at least `enoughBytes`. The kernel
// produces a dump only as fast as it is read. Returns 0, or an errno.
int receiveReply(int descriptor, const std::vector<std::string> &wanted, size_t enoughBytes, std::string &answer) {
  alignas(NLMSG_ALIGNTO) char bytes[32768];
  // The kernel has answered all messages when `send` returns. So block only until one message has ended a reply
  // (`isEnd`), and read the rest without blocking.
  for (bool hasEnded = false; hasEnded || answer.size() < enoughBytes;) {
    const ssize_t length = recv(descriptor, bytes, sizeof bytes, hasEnded ? MSG_DONTWAIT : 0);
    if (length < 0 && errno == EINTR) continue;
    if (length < 0 && hasEnded) return 0;
    if (length < 0) {
      const int error = errno;
      answer.clear();
      return error;
    }
    appendWanted(bytes, length, wanted, answer);
    hasEnded = hasEnded || isEnd(bytes, length);
  }
  return 0;
}

std::string bytesOf(napi_env env, napi_value buffer) {
  void *data = nullptr;
  size_t length = 0;
  napi_get_buffer_info(env, buffer, &data, &length);
  return {static_cast<const char *>(data), length};
}

// askNetlink(descriptor from `openNetlink`; messages, or none to continue a dump; whether to close the descriptor
// afterwards; filter for `appendWanted`; bytes after which to interrupt a dump, or 0): returns a promise of the
// kernel's reply, or of an errno. Calls on one descriptor must not overlap.
napi_value askNetlink(napi_env env, napi_callback_info info) {
  const int descriptor = argument<0>(env, info);
  const bool isLast = flagArgument<2>(env, info);
  napi_value messages = valueArgument<1>(env, info);
  napi_value list = valueArgument<3>(env, info);
  const int limit = argument<4>(env, info);
  const size_t enoughBytes = limit > 0 ? limit : SIZE_MAX;
  napi_value part = nullptr;
  uint32_t parts = 0;
  napi_get_array_length(env, list, &parts);
  std::vector<std::string> wanted;
  for (uint32_t at = 0; at < parts && napi_get_element(env, list, at, &part) == napi_ok; at++)
    wanted.push_back(bytesOf(env, part));
  return promiseOf(env, [descriptor, isLast, wanted, enoughBytes, all = bytesOf(env, messages)](std::string &answer) {
    int result = all.empty() ? 0 : sendRequest(descriptor, all);
    if (result == 0) result = receiveReply(descriptor, wanted, enoughBytes, answer);
    if (isLast) close(descriptor);
    return result;
  });
}

// packetsGone(): returns a promise that resolves when netfilter has finished with all packets that it is evaluating
// now. This works because membarrier(2) waits for an RCU grace period. The result is 0, or an errno if the kernel does
// not support that.
napi_value packetsGone(napi_env env, napi_callback_info) {
  return promiseOf(env, [](std::string &) { return syscall(SYS_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0) < 0 ? errno : 0; });
}

}  // namespace

void defineNftables(napi_env env, napi_value exports) {
  define(env, exports, "openNetlink", openNetlink);
  define(env, exports, "askNetlink", askNetlink);
  define(env, exports, "writeSysctl", writeSysctl);
  define(env, exports, "createTap", createTap);
  define(env, exports, "packetsGone", packetsGone);
}

}  // namespace weave
