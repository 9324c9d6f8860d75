// Sockets that Node cannot open: those of the DNS server and of discovery, as descriptors that can be passed to another
// process (features/held-sockets.ts), and those that are bound to an interface.
#include <arpa/inet.h>
#include <linux/netlink.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cerrno>
#include <cstring>

#include "addon.h"

namespace weave {
namespace {

union Address {
  sockaddr any;
  sockaddr_in v4;
  sockaddr_in6 v6;
};

// The receive buffer of a UDP socket. The kernel doubles the value, so about 2,500 DNS queries can wait for a router
// that restarts.
constexpr int queueBytes = 1 << 20;

bool setOption(int socket, int level, int name, int value) { return setsockopt(socket, level, name, &value, sizeof value) == 0; }

int optionOf(int socket, int name) {
  int value = -1;
  socklen_t length = sizeof value;
  getsockopt(socket, SOL_SOCKET, name, &value, &length);
  return value;
}

// Parses an IPv4 or IPv6 address. The result's family is AF_UNSPEC if the text is not a valid address.
Address addressOf(const std::string &text, int port) {
  Address address = {};
  address.v6 = {};
  if (inet_pton(AF_INET, text.c_str(), &address.v4.sin_addr) == 1) address.any.sa_family = AF_INET;
  if (inet_pton(AF_INET6, text.c_str(), &address.v6.sin6_addr) == 1) address.any.sa_family = AF_INET6;
  // Both families have the port in the same place.
  address.v4.sin_port = htons(static_cast<uint16_t>(port));
  return address;
}

// openSocket(path of a network namespace, or "" for ours; whether it is TCP; address; port; mark; whether to share the
// port; address to connect to, or ""; its port): a descriptor that does not block, or a negative errno. A TCP socket
// that does not connect listens.
napi_value openSocket(napi_env env, napi_callback_info info) {
  const std::string netns = textArgument<0>(env, info);
  const bool isStream = flagArgument<1>(env, info);
  const Address own = addressOf(textArgument<2>(env, info), argument<3>(env, info));
  const Address peer = addressOf(textArgument<6>(env, info), argument<7>(env, info));
  const int descriptor = inNamespace(netns, [&] {
    const int opened = socket(own.any.sa_family, (isStream ? SOCK_STREAM : SOCK_DGRAM) | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return opened < 0 ? -errno : opened;
  });
  if (descriptor < 0) return integer(env, descriptor);
  // In a container, allow binding to an address that is not configured yet: its loopback interface may still be down.
  setOption(descriptor, IPPROTO_IP, IP_FREEBIND, !netns.empty());
  setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, flagArgument<5>(env, info));
  if (!isStream) growBuffer(descriptor, false, queueBytes);
  // Accepted connections inherit SO_LINGER with a timeout of 0, so they are reset when the router exits. glibc repeats
  // its DNS query only after a reset.
  const linger atOnce = {1, 0};
  if (isStream && peer.any.sa_family == AF_UNSPEC) setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &atOnce, sizeof atOnce);
  const auto begin = [&] {
    if (peer.any.sa_family == AF_UNSPEC) return !isStream || listen(descriptor, SOMAXCONN) == 0;
    return connect(descriptor, &peer.any, sizeof peer) == 0 || errno == EINPROGRESS;
  };
  const bool isOpen = setOption(descriptor, SOL_SOCKET, SO_MARK, argument<4>(env, info)) &&
                      bind(descriptor, &own.any, sizeof own) == 0 && begin();
  return integer(env, isOpen ? descriptor : closeWith(descriptor, errno));
}

// listenAtPath(path): a listening unix stream socket that does not block, or a negative errno.
napi_value listenAtPath(napi_env env, napi_callback_info info) {
  const std::string path = textArgument<0>(env, info);
  sockaddr_un own = {};
  own.sun_family = AF_UNIX;
  if (path.size() >= sizeof own.sun_path) return integer(env, -ENAMETOOLONG);
  path.copy(own.sun_path, path.size());
  const int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0) return integer(env, -errno);
  const bool isOpen =
      bind(descriptor, reinterpret_cast<const sockaddr *>(&own), sizeof own) == 0 && listen(descriptor, SOMAXCONN) == 0;
  return integer(env, isOpen ? descriptor : closeWith(descriptor, errno));
}

// openOnDevice(whether it is IPv6; interface index): a TCP socket that is not connected and does not block, or a
// negative errno.
napi_value openOnDevice(napi_env env, napi_callback_info info) {
  const int descriptor = socket(flagArgument<0>(env, info) ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0) return integer(env, -errno);
  const bool isBound = setOption(descriptor, SOL_SOCKET, SO_BINDTOIFINDEX, argument<1>(env, info));
  return integer(env, isBound ? descriptor : closeWith(descriptor, errno));
}

// sharePort(descriptor, whether other sockets may bind its port)
napi_value sharePort(napi_env env, napi_callback_info info) {
  setOption(argument<0>(env, info), SOL_SOCKET, SO_REUSEADDR, flagArgument<1>(env, info));
  return nullptr;
}

// sendEmpty(descriptor, address, port): sends a datagram without content, if that is possible at once.
napi_value sendEmpty(napi_env env, napi_callback_info info) {
  const Address to = addressOf(textArgument<1>(env, info), argument<2>(env, info));
  sendto(argument<0>(env, info), "", 0, MSG_DONTWAIT, &to.any, sizeof to);
  return nullptr;
}

// Identifies a socket's network namespace as "DEVICE:INODE". Returns "" if that fails.
std::string namespaceOf(int socket) {
  const int netns = ioctl(socket, SIOCGSKNS);
  if (netns < 0) return "";
  struct stat file = {};
  fstat(netns, &file);
  close(netns);
  return std::to_string(file.st_dev) + ":" + std::to_string(file.st_ino);
}

// Returns the last component of the path to which a unix socket was bound.
std::string fileNameOf(int socket) {
  sockaddr_un own = {};
  socklen_t length = sizeof own;
  getsockname(socket, reinterpret_cast<sockaddr *>(&own), &length);
  const std::string path(own.sun_path, strnlen(own.sun_path, sizeof own.sun_path));
  return path.substr(path.rfind('/') + 1);
}

std::string description(int socket) {
  const int family = optionOf(socket, SO_DOMAIN);
  const int protocol = optionOf(socket, SO_PROTOCOL);
  if (family == AF_NETLINK && protocol == NETLINK_NETFILTER) return namespaceOf(socket) + " nftables";
  if (family == AF_UNIX && optionOf(socket, SO_TYPE) == SOCK_STREAM && optionOf(socket, SO_ACCEPTCONN) == 1)
    return namespaceOf(socket) + " unix " + fileNameOf(socket);
  const bool isListener = protocol == IPPROTO_TCP && optionOf(socket, SO_ACCEPTCONN) == 1;
  if ((family != AF_INET && family != AF_INET6) || (!isListener && protocol != IPPROTO_UDP)) return "";
  Address own = {};
  socklen_t length = sizeof own;
  char text[INET6_ADDRSTRLEN] = {};
  if (getsockname(socket, &own.any, &length) < 0) return "";
  inet_ntop(family, family == AF_INET ? static_cast<void *>(&own.v4.sin_addr) : &own.v6.sin6_addr, text, sizeof text);
  return namespaceOf(socket) + (isListener ? " tcp " : " udp ") + text + " " + std::to_string(ntohs(own.v4.sin_port));
}

// describeSocket(descriptor): "NAMESPACE udp|tcp ADDRESS PORT", "NAMESPACE unix FILE", "NAMESPACE nftables", or ""
// for all other descriptors.
napi_value describeSocket(napi_env env, napi_callback_info info) {
  napi_value text = nullptr;
  napi_create_string_utf8(env, description(argument<0>(env, info)).c_str(), NAPI_AUTO_LENGTH, &text);
  return text;
}

}  // namespace

void defineSockets(napi_env env, napi_value exports) {
  define(env, exports, "openSocket", openSocket);
  define(env, exports, "listenAtPath", listenAtPath);
  define(env, exports, "openOnDevice", openOnDevice);
  define(env, exports, "sharePort", sharePort);
  define(env, exports, "sendEmpty", sendEmpty);
  define(env, exports, "describeSocket", describeSocket);
}

}  // namespace weave
