// Whether anything changed in this network namespace, as the kernel tells it (rtnetlink(7), groups of NETLINK_NETFILTER):
// interfaces, addresses' routes and rules, nftables. Nothing is read of what changed but its kind, and whether it is our table
// of policies or a container's port (host/kernel-watch.ts). What this process changed of nftables itself (nftables.cc) it
// knows. A watch is two sockets that are never waited on: to look costs a system call or two, where to ask what there is costs a
// program. Sockets that overflowed say that everything changed.
#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <initializer_list>
#include <iterator>
#include <set>
#include <string_view>

#include "addon.h"

namespace weave {
namespace {

// The kernel's memory for unread messages. After an overflow everything is read again, so no change is lost.
constexpr int bufferBytes = 1 << 20;

// What `takeChanges` returns, as kernel-watch.ts reads it.
constexpr uint32_t interfaces = 1;
constexpr uint32_t routes = 2;
constexpr uint32_t rules = 4;
constexpr uint32_t policy = 8;
constexpr uint32_t ports = 16;
constexpr uint32_t host = 32;
constexpr uint32_t anyOfRouteSocket = interfaces | routes | ports | host;

// How the names of containers' ports (attachment.ts) and of our bridges (network-devices.ts) begin.
constexpr std::string_view portPrefix = "vethwepl";
constexpr std::string_view bridgePrefix = "weave";
constexpr char policyTable[] = "weave_policy";
constexpr uint16_t tableName = 1;

int listenTo(int protocol, std::initializer_list<int> groups) {
  const int descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
  if (descriptor < 0) return -1;
  setsockopt(descriptor, SOL_SOCKET, SO_RCVBUFFORCE, &bufferBytes, sizeof bufferBytes);
  sockaddr_nl address = {};
  address.nl_family = AF_NETLINK;
  bool isHeard = bind(descriptor, reinterpret_cast<sockaddr *>(&address), sizeof address) == 0;
  for (int group : groups)
    isHeard = isHeard && setsockopt(descriptor, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group, sizeof group) == 0;
  if (isHeard) return descriptor;
  close(descriptor);
  return -1;
}

// The start of a message about an interface. The kernel writes the name first.
struct LinkMessage {
  nlmsghdr header;
  ifinfomsg link;
  rtattr attribute;
  char name[portPrefix.size()];

  // The kernel reports the bridge too, whenever a port comes or goes.
  bool isAboutPort() const {
    const std::string_view start(name, sizeof name);
    return attribute.rta_type == IFLA_IFNAME && (start == portPrefix || start.substr(0, bridgePrefix.size()) == bridgePrefix);
  }
};

// The kinds of all that waits. Only the start of a datagram is read: the kernel does not mix kinds in one. An overflow is
// told once; what came before it still waits, and must go, or the next one would not be told.
uint32_t drainRoutes(int descriptor) {
  uint32_t changed = 0;
  for (;;) {
    LinkMessage message = {};
    const ssize_t length = recv(descriptor, &message, sizeof message, 0);
    if (length < 0 && errno == EINTR) continue;
    if (length < 0 && errno == ENOBUFS) {
      changed = anyOfRouteSocket;
      continue;
    }
    if (length < 0) return errno == EAGAIN ? changed : anyOfRouteSocket;
    const bool isLink = message.header.nlmsg_type == RTM_NEWLINK || message.header.nlmsg_type == RTM_DELLINK;
    changed |= (isLink ? interfaces : routes) | (isLink && message.isAboutPort() ? ports : host);
  }
}

// From now on the kernel keeps back from a socket what this process changes by transactions, of which there may be a lot.
void ignoreOwn(int descriptor) {
  static std::set<int> ignoring;
  if (transactionsPort == 0 || !ignoring.insert(descriptor).second) return;
  // The port is what a header ends with; such programs read numbers as big-endian.
  sock_filter program[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(nlmsghdr, nlmsg_pid)),
                           BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohl(transactionsPort), 0, 1), BPF_STMT(BPF_RET | BPF_K, 0),
                           BPF_STMT(BPF_RET | BPF_K, UINT32_MAX)};
  const sock_fprog filter = {std::size(program), program};
  setsockopt(descriptor, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter);
}

// Whether a message is about the table of policies: of all but the generation's number the first attribute names the table.
bool isAboutPolicy(const nlmsghdr *message) {
  if (message->nlmsg_type == (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWGEN)) return false;
  const auto *body = static_cast<const char *>(NLMSG_DATA(message));
  const auto *attribute = reinterpret_cast<const rtattr *>(body + sizeof(nfgenmsg));
  int left = static_cast<int>(message->nlmsg_len) - static_cast<int>(NLMSG_LENGTH(sizeof(nfgenmsg)));
  for (; RTA_OK(attribute, left); attribute = RTA_NEXT(attribute, left))
    if (attribute->rta_type == tableName)
      return RTA_PAYLOAD(attribute) == sizeof policyTable && memcmp(RTA_DATA(attribute), policyTable, sizeof policyTable) == 0;
  return false;
}

uint32_t drainRules(int descriptor) {
  ignoreOwn(descriptor);
  uint32_t changed = 0;
  // The kernel puts a transaction's messages together, up to 8 KiB. Of a longer one the rest is lost, and may be about anything.
  alignas(NLMSG_ALIGNTO) char bytes[16384];
  for (;;) {
    const ssize_t length = recv(descriptor, bytes, sizeof bytes, 0);
    if (length < 0 && errno == EINTR) continue;
    if (length < 0 && errno == ENOBUFS) {
      changed = rules | policy;
      continue;
    }
    if (length < 0) return errno == EAGAIN ? changed : rules | policy;
    int left = static_cast<int>(length);
    auto *one = reinterpret_cast<const nlmsghdr *>(bytes);
    // A datagram is all ours or all another program's. Ours may wait from before the filter.
    if (transactionsPort != 0 && one->nlmsg_pid == transactionsPort) continue;
    for (; NLMSG_OK(one, left); one = NLMSG_NEXT(one, left)) changed |= isAboutPolicy(one) ? rules | policy : rules;
    if (left > 0) changed |= rules | policy;
  }
}

// openWatch(): [descriptor for interfaces and routes, descriptor for rules], -1 where the kernel does not tell.
napi_value openWatch(napi_env env, napi_callback_info) {
  const int descriptors[] = {
      listenTo(NETLINK_ROUTE, {RTNLGRP_LINK, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_RULE, RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV6_RULE}),
      listenTo(NETLINK_NETFILTER, {NFNLGRP_NFTABLES})};
  napi_value list = nullptr;
  napi_create_array_with_length(env, 2, &list);
  for (uint32_t i = 0; i < 2; i++) napi_set_element(env, list, i, integer(env, descriptors[i]));
  return list;
}

// takeChanges(both descriptors of `openWatch`): what changed since it was last asked.
napi_value takeChanges(napi_env env, napi_callback_info info) {
  const int routeSocket = argument<0>(env, info);
  const int ruleSocket = argument<1>(env, info);
  return integer(env, (routeSocket < 0 ? anyOfRouteSocket : drainRoutes(routeSocket)) |
                          (ruleSocket < 0 ? rules | policy : drainRules(ruleSocket)));
}

}  // namespace

void defineKernelWatch(napi_env env, napi_value exports) {
  define(env, exports, "openWatch", openWatch);
  define(env, exports, "takeChanges", takeChanges);
}

}  // namespace weave
