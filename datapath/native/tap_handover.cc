#include "tap_handover.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "bytes.h"
#include "tap_device.h"
#include "wire.h"

namespace weave {
namespace {

struct Message {
  Message() {
    header.msg_iov = &part;
    header.msg_iovlen = 1;
    header.msg_control = control;
    header.msg_controllen = sizeof control;
  }
  Message(const Message &) = delete;

  uint8_t network[2] = {};
  iovec part = {network, sizeof network};
  alignas(cmsghdr) char control[CMSG_SPACE(separateNetworkQueues * sizeof(int))] = {};
  msghdr header = {};
};

std::string failure(const std::string &what) { return what + ": " + strerror(errno); }

// A socket after `bind` or `connect`; -1, with errno, when that failed.
int socketAt(const std::string &path, int (*join)(int, const sockaddr *, socklen_t)) {
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) return errno = ENAMETOOLONG, -1;
  memcpy(address.sun_path, path.data(), path.size());
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0 || join(fd, reinterpret_cast<sockaddr *>(&address), sizeof address) == 0) return fd;
  const int problem = errno;
  close(fd);
  return errno = problem, -1;
}

std::string sendQueues(int socket, uint16_t network, const std::vector<int> &queues) {
  Message message;
  store16(message.network, network);
  cmsghdr *rights = CMSG_FIRSTHDR(&message.header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(queues.size() * sizeof(int));
  memcpy(CMSG_DATA(rights), queues.data(), queues.size() * sizeof(int));
  return sendmsg(socket, &message.header, MSG_NOSIGNAL) < 0 ? failure("send the TAP's queues") : "";
}

std::vector<int> descriptorsIn(const msghdr &header) {
  const cmsghdr *rights = CMSG_FIRSTHDR(&header);
  if (rights == nullptr || rights->cmsg_level != SOL_SOCKET || rights->cmsg_type != SCM_RIGHTS) return {};
  const int *first = reinterpret_cast<const int *>(CMSG_DATA(rights));
  return {first, first + (rights->cmsg_len - CMSG_LEN(0)) / sizeof(int)};
}

}  // namespace

std::string handOverTap(const std::string &socketPath, const std::string &tap, uint16_t network) {
  const int socket = socketAt(socketPath, connect);
  if (socket < 0) return failure("connect to " + socketPath);
  OpenTap opened;
  std::string problem = openTap(tap, separateNetworkQueues, &opened);
  if (problem.empty()) problem = sendQueues(socket, network, opened.queues);
  for (int fd : opened.queues) close(fd);
  close(socket);
  return problem;
}

std::string TapInbox::open(const std::string &socketPath) {
  unlink(socketPath.c_str());
  fd_ = socketAt(socketPath, bind);
  return fd_ < 0 ? failure("bind " + socketPath) : "";
}

bool TapInbox::take(uint16_t *network, std::vector<int> *queues) {
  for (;;) {
    Message message;
    const ssize_t length = recvmsg(fd_, &message.header, MSG_CMSG_CLOEXEC);
    if (length < 0) return false;
    *network = load16(message.network);
    *queues = descriptorsIn(message.header);
    // At the limit of descriptors the kernel closes those that do not fit, and the device has fewer queues.
    if (length == sizeof message.network && *network != defaultNetwork && !queues->empty()) return true;
    for (int fd : *queues) close(fd);
  }
}

}  // namespace weave
