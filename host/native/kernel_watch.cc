// Receives the netlink notifications of this network namespace (rtnetlink(7), NETLINK_NETFILTER), for
// host/kernel/watch.ts. Messages about an interface are passed on whole. There may be millions of other messages, so
// only their kind and their nftables table are reported. This process's own nftables transactions (nftables.cc) are
// left out. A thread waits on the sockets, because Node cannot poll them.
#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <initializer_list>
#include <iterator>
#include <mutex>
#include <set>
#include <string>
#include <thread>

#include "addon.h"

namespace weave {
namespace {

// The size of each socket's receive buffer. After an overflow the router reads all state again, so no change is lost.
// It is large because kube-proxy rewrites thousands of rules at once, and each overflow makes the router rewrite all
// its tables.
constexpr int bufferBytes = 16 << 20;

// The bits that `takeChanges` returns; watch.ts has the same.
constexpr uint32_t routes = 1;
constexpr uint32_t rules = 2;
constexpr uint32_t allTables = 4;
constexpr uint32_t lostMessages = 8;

constexpr uint16_t tableName = 1;

int listenTo(int protocol, std::initializer_list<int> groups) {
  const int descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
  if (descriptor < 0) return -1;
  growBuffer(descriptor, false, bufferBytes);
  sockaddr_nl address = {};
  address.nl_family = AF_NETLINK;
  bool isHeard = bind(descriptor, reinterpret_cast<sockaddr *>(&address), sizeof address) == 0;
  for (int group : groups)
    isHeard = isHeard && setsockopt(descriptor, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group, sizeof group) == 0;
  if (isHeard) return descriptor;
  close(descriptor);
  return -1;
}

// Whether a message is about a link, a link's settings, or a route that the kernel created for a link's IPv6 address.
bool isAboutInterface(const nlmsghdr *message) {
  const uint16_t type = message->nlmsg_type;
  if (type != RTM_NEWROUTE && type != RTM_DELROUTE)
    return type == RTM_NEWLINK || type == RTM_DELLINK || type == RTM_NEWNETCONF || type == RTM_DELNETCONF;
  const auto *route = static_cast<const rtmsg *>(NLMSG_DATA(message));
  return route->rtm_family == AF_INET6 && route->rtm_protocol == RTPROT_KERNEL;
}

// Reads all pending rtnetlink messages, which arrive one per datagram. Appends those about interfaces to `messages`,
// and returns the change bits for the others. After an overflow the socket must be drained, or the next overflow would
// not be reported.
uint32_t drainRoutes(int descriptor, std::string &messages) {
  uint32_t changed = 0;
  alignas(NLMSG_ALIGNTO) char bytes[16384];
  for (;;) {
    const ssize_t length = recv(descriptor, bytes, sizeof bytes, 0);
    if (length < 0 && errno == EINTR) continue;
    if (length < 0 && errno != ENOBUFS) return errno == EAGAIN ? changed : lostMessages;
    const auto *message = reinterpret_cast<const nlmsghdr *>(bytes);
    if (length < 0 || !NLMSG_OK(message, length))
      changed |= lostMessages;
    else if (isAboutInterface(message))
      messages.append(bytes, NLMSG_ALIGN(message->nlmsg_len));
    else
      changed |= routes;
  }
}

// Attaches a filter that drops notifications of this process's own transactions, which may be many.
void ignoreOwn(int descriptor) {
  static std::set<int> ignoring;
  if (transactionsPort == 0 || !ignoring.insert(descriptor).second) return;
  // The port id is the last field of the header. Classic BPF reads numbers as big-endian.
  sock_filter program[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(nlmsghdr, nlmsg_pid)),
                           BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohl(transactionsPort), 0, 1), BPF_STMT(BPF_RET | BPF_K, 0),
                           BPF_STMT(BPF_RET | BPF_K, UINT32_MAX)};
  const sock_fprog filter = {std::size(program), program};
  setsockopt(descriptor, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter);
}

// Adds the name of the nftables table that a message is about to `tables`. Every object has that name as attribute 1.
void addTableOf(const nlmsghdr *message, std::set<std::string> &tables) {
  if (message->nlmsg_type == (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWGEN)) return;
  const auto *body = static_cast<const char *>(NLMSG_DATA(message));
  const auto *attribute = reinterpret_cast<const rtattr *>(body + sizeof(nfgenmsg));
  int left = static_cast<int>(message->nlmsg_len) - static_cast<int>(NLMSG_LENGTH(sizeof(nfgenmsg)));
  for (; RTA_OK(attribute, left); attribute = RTA_NEXT(attribute, left)) {
    if (attribute->rta_type != tableName) continue;
    const auto *text = static_cast<const char *>(RTA_DATA(attribute));
    tables.emplace(text, strnlen(text, RTA_PAYLOAD(attribute)));
    return;
  }
}

uint32_t drainRules(int descriptor, std::set<std::string> &tables) {
  ignoreOwn(descriptor);
  uint32_t changed = 0;
  // The kernel batches a transaction's messages into datagrams of up to 8 KiB. If a longer datagram is truncated, the
  // lost part may be about any table.
  alignas(NLMSG_ALIGNTO) char bytes[16384];
  for (;;) {
    const ssize_t length = recv(descriptor, bytes, sizeof bytes, 0);
    if (length < 0 && errno == EINTR) continue;
    if (length < 0 && errno == ENOBUFS) {
      changed = rules | allTables;
      continue;
    }
    if (length < 0) return errno == EAGAIN ? changed : rules | allTables;
    ssize_t left = length;
    auto *message = reinterpret_cast<const nlmsghdr *>(bytes);
    // Skip this process's own notifications that were queued before the filter was attached. A datagram never mixes the
    // messages of several programs.
    if (transactionsPort != 0 && message->nlmsg_pid == transactionsPort) continue;
    for (; NLMSG_OK(message, left); message = NLMSG_NEXT(message, left)) addTableOf(message, tables);
    changed |= left > 0 ? rules | allTables : rules;
  }
}

// The two netlink sockets and the epoll descriptor. They are global, because a process has only one watch.
int routeSocket = -1;
int ruleSocket = -1;
int waiting = -1;

// Arms epoll to wake the waiting thread once, at the socket's next message.
bool arm(int operation, int descriptor) {
  epoll_event event = {EPOLLIN | EPOLLONESHOT, {}};
  return epoll_ctl(waiting, operation, descriptor, &event) == 0;
}

// Node may free the callback while the process exits, so the thread calls it under this lock.
std::mutex callbackLock;
napi_threadsafe_function callback = nullptr;

void forgetCallback(void *) {
  const std::lock_guard<std::mutex> lock(callbackLock);
  callback = nullptr;
}

void callOnMessages() {
  for (epoll_event event = {}; epoll_wait(waiting, &event, 1, -1) >= 0 || errno == EINTR;) {
    const std::lock_guard<std::mutex> lock(callbackLock);
    if (callback == nullptr) return;
    napi_call_threadsafe_function(callback, nullptr, napi_tsfn_nonblocking);
  }
}

// openWatch(function): 0, or an errno. The function is called when `takeChanges` has something to report.
napi_value openWatch(napi_env env, napi_callback_info info) {
  napi_value function = valueArgument<0>(env, info);
  napi_value name = nullptr;
  // Subscribe to IPv4 addresses too: if an address's local route was replaced, its removal causes no route message.
  routeSocket = listenTo(NETLINK_ROUTE, {RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_RULE,
                                         RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV6_RULE, RTNLGRP_IPV4_NETCONF, RTNLGRP_IPV6_NETCONF});
  if (routeSocket < 0) return integer(env, errno);
  ruleSocket = listenTo(NETLINK_NETFILTER, {NFNLGRP_NFTABLES});
  if (ruleSocket < 0) return integer(env, errno);
  waiting = epoll_create1(EPOLL_CLOEXEC);
  if (waiting < 0 || !arm(EPOLL_CTL_ADD, routeSocket) || !arm(EPOLL_CTL_ADD, ruleSocket)) return integer(env, errno);
  napi_create_string_utf8(env, "weave kernel watch", NAPI_AUTO_LENGTH, &name);
  napi_create_threadsafe_function(env, function, nullptr, name, 0, 1, nullptr, nullptr, nullptr, nullptr, &callback);
  napi_unref_threadsafe_function(env, callback);
  napi_add_env_cleanup_hook(env, forgetCallback, nullptr);
  std::thread(callOnMessages).detach();
  return integer(env, 0);
}

// takeChanges(): [bits, messages about interfaces, names of tables...] of the changes since the last call.
napi_value takeChanges(napi_env env, napi_callback_info) {
  std::set<std::string> tables;
  std::string messages;
  const uint32_t changed = drainRoutes(routeSocket, messages) | drainRules(ruleSocket, tables);
  arm(EPOLL_CTL_MOD, routeSocket);
  arm(EPOLL_CTL_MOD, ruleSocket);
  napi_value list = nullptr, name = nullptr, buffer = nullptr;
  napi_create_array(env, &list);
  uint32_t length = 0;
  napi_set_element(env, list, length++, integer(env, static_cast<int32_t>(changed)));
  napi_create_buffer_copy(env, messages.size(), messages.data(), nullptr, &buffer);
  napi_set_element(env, list, length++, buffer);
  for (const std::string &table : tables) {
    napi_create_string_latin1(env, table.data(), table.size(), &name);
    napi_set_element(env, list, length++, name);
  }
  return list;
}

}  // namespace

void defineKernelWatch(napi_env env, napi_value exports) {
  define(env, exports, "openWatch", openWatch);
  define(env, exports, "takeChanges", takeChanges);
}

}  // namespace weave
