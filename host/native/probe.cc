// Sends test packets, and listens to the kernel's trace of them (host/probe/probe.ts).
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/netfilter/nfnetlink.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <sys/ioctl.h>

#include "addon.h"
#include "traffic_program.h"

namespace weave {
namespace {

// openTrace(): subscribes to the trace messages of nftables. Returns a non-blocking descriptor, or a negative errno.
napi_value openTrace(napi_env env, napi_callback_info) {
  const int descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
  if (descriptor < 0) return integer(env, -errno);
  // The buffer is large, because the kernel sends a trace message for each rule that matches.
  constexpr int bufferBytes = 32 << 20;
  growBuffer(descriptor, false, bufferBytes);
  const sockaddr_nl address{AF_NETLINK, 0, 0, 1U << (NFNLGRP_NFTRACE - 1)};
  const bool isBound = bind(descriptor, reinterpret_cast<const sockaddr *>(&address), sizeof address) == 0;
  return integer(env, isBound ? descriptor : closeWith(descriptor, errno));
}

// openInjector(descriptor of the program in probe.bpf.c): creates a TAP device with that program. Returns the device's
// descriptor, or a negative errno. The kernel deletes the device when the descriptor is closed.
napi_value openInjector(napi_env env, napi_callback_info info) {
  const TrafficProgram program("weave_probe", argument<0>(env, info));
  const int tap = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
  if (tap < 0) return integer(env, -errno);
  ifreq request{};
  strcpy(request.ifr_name, "weave-probe%d");
  request.ifr_flags = IFF_TAP | IFF_NO_PI;
  if (ioctl(tap, TUNSETIFF, &request) != 0) return integer(env, closeWith(tap, errno));
  const unsigned index = if_nametoindex(request.ifr_name);
  Netlink netlink;
  if (!program.attachByFilter(netlink, index, Direction::ingress) && !program.attachByTcx(index, Direction::ingress))
    return integer(env, closeWith(tap, ENOTSUP));
  // This MTU is too small for IPv6, so the device gets no link-local address.
  constexpr uint32_t mtu = 1000;
  Message up(RTM_NEWLINK, 0, ifinfomsg{AF_UNSPEC, 0, 0, static_cast<int>(index), IFF_UP, IFF_UP});
  const int error = netlink.send(up.add(IFLA_MTU, mtu));
  return integer(env, error == 0 ? tap : closeWith(tap, error));
}

template <typename Address>
int sendRaw(int family, const Address &to, const void *packet, size_t length) {
  const int descriptor = socket(family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_RAW);
  if (descriptor < 0) return -errno;
  const ssize_t sent = sendto(descriptor, packet, length, 0, reinterpret_cast<const sockaddr *>(&to), sizeof to);
  return closeWith(descriptor, sent < 0 ? errno : 0);
}

// sendPacket(path of a network namespace, or "" for ours; IP packet): 0, or a negative errno.
napi_value sendPacket(napi_env env, napi_callback_info info) {
  const Bytes bytes = bytesArgument<1>(env, info);
  if (bytes.length < sizeof(ip)) return integer(env, -EINVAL);
  const auto send = [packet = bytes.start, length = bytes.length] {
    ip header{};
    memcpy(&header, packet, sizeof header);
    if (header.ip_v == 4) return sendRaw(AF_INET, sockaddr_in{AF_INET, 0, header.ip_dst, {}}, packet, length);
    ip6_hdr header6{};
    if (length < sizeof header6) return -EINVAL;
    memcpy(&header6, packet, sizeof header6);
    return sendRaw(AF_INET6, sockaddr_in6{AF_INET6, 0, 0, header6.ip6_dst, 0}, packet, length);
  };
  return integer(env, inNamespace(textArgument<0>(env, info), send));
}

}  // namespace

void defineProbe(napi_env env, napi_value exports) {
  define(env, exports, "openTrace", openTrace);
  define(env, exports, "openInjector", openInjector);
  define(env, exports, "sendPacket", sendPacket);
}

}  // namespace weave
