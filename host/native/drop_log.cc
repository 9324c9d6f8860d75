// Receives the packets that nftables rules log to a group (`log group N`), through nfnetlink_log. This file only strips the
// netlink framing; features/policy/logged-packet.ts parses the packets. A group has one listener in each network namespace, and
// is free again when the listener's socket closes.
#include <arpa/inet.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>

#include "addon.h"
#include "netlink.h"

namespace weave {
namespace {

// Bytes copied from each packet: enough for its headers, including IPv6 extensions.
constexpr uint32_t packetBytes = 128;
// How long the kernel gathers packets for one message, in hundredths of a second.
constexpr uint32_t gatheringTime = 5;
// The kernel's buffer for unread packets. Further ones are dropped.
constexpr int bufferBytes = 64 << 10;
// The limit for one call, however fast rules log. The rest waits for the next call.
constexpr uint32_t packetsMax = 1024;

// openLog(group): a descriptor, or a negative errno. One request, so that the group is ours and set up, or neither.
napi_value openLog(napi_env env, napi_callback_info info) {
  const nfgenmsg group{AF_UNSPEC, NFNETLINK_V0, htons(argument(env, info))};
  const nfulnl_msg_config_mode mode{htonl(packetBytes), NFULNL_COPY_PACKET, 0};
  Message request(NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_CONFIG, 0, group);
  request.addByte(NFULA_CFG_CMD, NFULNL_CFG_CMD_BIND)
      .add(NFULA_CFG_MODE, &mode, sizeof mode)
      .add(NFULA_CFG_TIMEOUT, htonl(gatheringTime));
  Netlink netlink(NETLINK_NETFILTER);
  const int error = netlink.send(request);
  if (error != 0) return integer(env, -error);
  const int descriptor = netlink.release();
  setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &bufferBytes, sizeof bufferBytes);
  return integer(env, descriptor);
}

// [the rule's prefix, the packet's first bytes from its IP header on]. Null for other messages, such as the end of a batch.
napi_value packetOf(napi_env env, const nlmsghdr *message) {
  if (message->nlmsg_type != (NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_PACKET)) return nullptr;
  const rtattr *found[NFULA_MAX + 1] = {};
  const char *body = static_cast<const char *>(NLMSG_DATA(message));
  auto *attribute = reinterpret_cast<const rtattr *>(body + sizeof(nfgenmsg));
  // Signed, as in `takeLogged`: the last part may end before its padding does, which makes it negative.
  int left = static_cast<int>(message->nlmsg_len) - static_cast<int>(NLMSG_LENGTH(sizeof(nfgenmsg)));
  for (; RTA_OK(attribute, left); attribute = RTA_NEXT(attribute, left))
    if (attribute->rta_type <= NFULA_MAX) found[attribute->rta_type] = attribute;
  const rtattr *prefix = found[NFULA_PREFIX], *packet = found[NFULA_PAYLOAD];
  if (prefix == nullptr || packet == nullptr) return nullptr;

  napi_value values[2] = {}, result = nullptr;
  const char *text = static_cast<const char *>(RTA_DATA(prefix));
  napi_create_string_utf8(env, text, strnlen(text, RTA_PAYLOAD(prefix)), &values[0]);
  napi_create_buffer_copy(env, RTA_PAYLOAD(packet), RTA_DATA(packet), nullptr, &values[1]);
  napi_create_array_with_length(env, 2, &result);
  for (uint32_t i = 0; i < 2; i++) napi_set_element(env, result, i, values[i]);
  return result;
}

// takeLogged(descriptor): the pending packets, oldest first, as a list of `packetOf`.
napi_value takeLogged(napi_env env, napi_callback_info info) {
  const int descriptor = argument(env, info);
  napi_value packets = nullptr;
  napi_create_array(env, &packets);
  // Larger than the kernel gathers (a page, 8 KiB at most).
  alignas(NLMSG_ALIGNTO) char bytes[16384];
  for (uint32_t count = 0; count < packetsMax;) {
    const ssize_t length = recv(descriptor, bytes, sizeof bytes, MSG_DONTWAIT);
    // An overflow is reported once, ahead of the packets that had room.
    if (length < 0 && (errno == EINTR || errno == ENOBUFS)) continue;
    if (length < 0) break;
    int left = static_cast<int>(length);
    auto *message = reinterpret_cast<const nlmsghdr *>(bytes);
    for (; NLMSG_OK(message, left); message = NLMSG_NEXT(message, left)) {
      const napi_value packet = packetOf(env, message);
      if (packet != nullptr) napi_set_element(env, packets, count++, packet);
    }
  }
  return packets;
}

}  // namespace

void defineDropLog(napi_env env, napi_value exports) {
  define(env, exports, "openLog", openLog);
  define(env, exports, "takeLogged", takeLogged);
}

}  // namespace weave
