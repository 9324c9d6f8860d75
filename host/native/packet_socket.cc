// A packet socket that receives the untagged frames of one EtherType on one interface, even if the interface is a
// bridge port. The socket can send frames on any interface.
#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/pkt_sched.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>

#include "addon.h"

namespace weave {
namespace {

template <typename Value>
bool setOption(int descriptor, int level, int name, const Value &value) {
  return setsockopt(descriptor, level, name, &value, sizeof value) == 0;
}

// openPacketSocket(interface index, EtherType, mark): a descriptor, or a negative errno.
napi_value openPacketSocket(napi_env env, napi_callback_info info) {
  const int index = argument<0>(env, info);
  // A socket for one EtherType would get nothing from a port of a bridge, so it takes all types and filters them.
  sock_filter code[] = {
      BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 12),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<uint32_t>(argument<1>(env, info)), 0, 5),
      // Reject frames with a VLAN tag, which belong to another network.
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, static_cast<uint32_t>(SKF_AD_OFF + SKF_AD_VLAN_TAG_PRESENT)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 3),
      BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0),
      BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, ETH_FRAME_LEN, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, ETH_FRAME_LEN),
      BPF_STMT(BPF_RET | BPF_K, 0),
  };
  const sock_fprog filter{sizeof code / sizeof code[0], code};
  const packet_mreq allGroups{index, PACKET_MR_ALLMULTI, 0, {}};
  sockaddr_ll address{};
  address.sll_family = AF_PACKET;
  address.sll_protocol = htons(ETH_P_ALL);
  address.sll_ifindex = index;
  const int descriptor = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return integer(env, -errno);
  if (setOption(descriptor, SOL_SOCKET, SO_ATTACH_FILTER, filter) &&
      setOption(descriptor, SOL_PACKET, PACKET_IGNORE_OUTGOING, 1) &&
      setOption(descriptor, SOL_SOCKET, SO_MARK, argument<2>(env, info)) &&
      setOption(descriptor, SOL_SOCKET, SO_PRIORITY, TC_PRIO_CONTROL) &&
      setOption(descriptor, SOL_PACKET, PACKET_ADD_MEMBERSHIP, allGroups) &&
      bind(descriptor, reinterpret_cast<const sockaddr *>(&address), sizeof address) == 0) {
    return integer(env, descriptor);
  }
  return integer(env, closeWith(descriptor, errno));
}

// takeFrames(descriptor, count): at most `count` waiting frames, oldest first.
napi_value takeFrames(napi_env env, napi_callback_info info) {
  const int descriptor = argument<0>(env, info);
  const int most = argument<1>(env, info);
  napi_value frames = nullptr, frame = nullptr;
  napi_create_array(env, &frames);
  char bytes[ETH_FRAME_LEN];
  for (int count = 0; count < most;) {
    const ssize_t length = recv(descriptor, bytes, sizeof bytes, 0);
    // After the interface was down, the kernel reports ENETDOWN once. Frames may still be queued.
    if (length < 0 && (errno == EINTR || errno == ENETDOWN)) continue;
    if (length < 0) break;
    napi_create_buffer_copy(env, static_cast<size_t>(length), bytes, nullptr, &frame);
    napi_set_element(env, frames, static_cast<uint32_t>(count++), frame);
  }
  return frames;
}

// sendFrame(descriptor, interface index, frame): 0, or an errno.
napi_value sendFrame(napi_env env, napi_callback_info info) {
  const auto [frame, length] = bytesArgument<2>(env, info);
  if (length == 0) return integer(env, EINVAL);
  sockaddr_ll to{};
  to.sll_family = AF_PACKET;
  to.sll_ifindex = argument<1>(env, info);
  const ssize_t sent = sendto(argument<0>(env, info), frame, length, 0, reinterpret_cast<const sockaddr *>(&to), sizeof to);
  return integer(env, sent < 0 ? errno : 0);
}

// hasCarrier(descriptor, interface index): 1 if the interface is up and has a link, else 0.
napi_value hasCarrier(napi_env env, napi_callback_info info) {
  const int descriptor = argument<0>(env, info);
  ifreq request{};
  request.ifr_ifindex = argument<1>(env, info);
  const bool isKnown = ioctl(descriptor, SIOCGIFNAME, &request) == 0 && ioctl(descriptor, SIOCGIFFLAGS, &request) == 0;
  return integer(env, isKnown && (request.ifr_flags & IFF_RUNNING) != 0);
}

}  // namespace

void definePacketSocket(napi_env env, napi_value exports) {
  define(env, exports, "openPacketSocket", openPacketSocket);
  define(env, exports, "takeFrames", takeFrames);
  define(env, exports, "sendFrame", sendFrame);
  define(env, exports, "hasCarrier", hasCarrier);
}

}  // namespace weave
