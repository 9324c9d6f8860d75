// Netlink messages to the kernel (host/netlink/socket.ts), sent by a thread of libuv's pool: the kernel carries a transaction out within the system
// call, which for a large one takes a while.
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
  const int other = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const bool isInside = own >= 0 && other >= 0 && setns(other, CLONE_NEWNET) == 0;
  const int result = isInside ? act() : -errno;
  // The rest of this thread's work belongs to our own namespace.
  if (isInside && setns(own, CLONE_NEWNET) != 0) abort();
  if (own >= 0) close(own);
  if (other >= 0) close(other);
  return result;
}

namespace {

// A job for libuv's thread pool, and the promise of its result: a number, or the bytes if there are any.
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

// writeSysctl(path of a network namespace, file, value): 0, or a negative errno. /proc/sys/net shows the namespace of the thread.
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

// openNetlink(path of a network namespace, or "" for ours; protocol; whether our own changes of nftables go through it): a
// descriptor, or a negative errno. A netlink socket belongs to the namespace in which it was opened.
napi_value openNetlink(napi_env env, napi_callback_info info) {
  const int protocol = argument<1>(env, info);
  const bool isForChanges = flagArgument<2>(env, info);
  const int descriptor = inNamespace(textArgument<0>(env, info), [protocol] {
    const int opened = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);
    return opened < 0 ? -errno : opened;
  });
  // A refusal does not repeat the whole message, which may be longer than `ask` reads. It says why. Lists honour filters.
  const int on = 1;
  for (const int option : {NETLINK_CAP_ACK, NETLINK_EXT_ACK, NETLINK_GET_STRICT_CHK})
    if (descriptor >= 0) setsockopt(descriptor, SOL_NETLINK, option, &on, sizeof on);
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

// Appends the messages that contain one of `wanted`, and those that end an answer. A busy host tracks a million connections.
void appendWanted(const char *bytes, ssize_t length, const std::vector<std::string> &wanted, std::string &answer) {
  int left = static_cast<int>(length);
  for (auto *one = reinterpret_cast<const nlmsghdr *>(bytes); NLMSG_OK(one, left); one = NLMSG_NEXT(one, left)) {
    const auto isIn = [one](const std::string &part) { return memmem(one, one->nlmsg_len, part.data(), part.size()) != nullptr; };
    if (wanted.empty() || one->nlmsg_type < NLMSG_MIN_TYPE || std::any_of(wanted.begin(), wanted.end(), isIn))
      answer.append(reinterpret_cast<const char *>(one), NLMSG_ALIGN(one->nlmsg_len));
  }
}

// 0 with an answer, or an errno.
int ask(int descriptor, const std::string &messages, const std::vector<std::string> &wanted, std::string &answer) {
  alignas(NLMSG_ALIGNTO) char bytes[32768];
  // Discard the rest of an earlier answer: a transaction may get several errors, and a dump may have overflowed.
  while (recv(descriptor, bytes, sizeof bytes, MSG_DONTWAIT) >= 0 || errno == ENOBUFS) continue;
  // The kernel takes a transaction whole.
  growBuffer(descriptor, true, static_cast<int>(2 * messages.size()));
  if (send(descriptor, messages.data(), messages.size(), 0) < 0) return errno;
  // The kernel has answered all messages when `send` returns, so nothing is waited for after the first end.
  for (bool hasEnded = false;;) {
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
}

std::string bytesOf(napi_env env, napi_value buffer) {
  void *data = nullptr;
  size_t length = 0;
  napi_get_buffer_info(env, buffer, &data, &length);
  return {static_cast<const char *>(data), length};
}

// askNetlink(descriptor of `openNetlink`, messages, whether to close it afterwards, optional list for `appendWanted`): a promise of
// the kernel's messages in answer, or of an errno. One at a time.
napi_value askNetlink(napi_env env, napi_callback_info info) {
  const int descriptor = argument<0>(env, info);
  const bool isLast = flagArgument<2>(env, info);
  napi_value messages = valueArgument<1>(env, info), list = valueArgument<3>(env, info), part = nullptr;
  uint32_t parts = 0;
  napi_get_array_length(env, list, &parts);
  std::vector<std::string> wanted;
  for (uint32_t at = 0; at < parts && napi_get_element(env, list, at, &part) == napi_ok; at++)
    wanted.push_back(bytesOf(env, part));
  return promiseOf(env, [descriptor, isLast, wanted, all = bytesOf(env, messages)](std::string &answer) {
    const int error = ask(descriptor, all, wanted, answer);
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
  define(env, exports, "openNetlink", openNetlink);
  define(env, exports, "askNetlink", askNetlink);
  define(env, exports, "writeSysctl", writeSysctl);
  define(env, exports, "createTap", createTap);
  define(env, exports, "packetsGone", packetsGone);
}

}  // namespace weave
