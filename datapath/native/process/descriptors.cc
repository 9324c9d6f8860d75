#include "descriptors.h"

#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <stdexcept>

namespace weave {
namespace {

struct Message {
  Message(void *bytes, size_t length) : part{bytes, length} {
    header.msg_iov = &part;
    header.msg_iovlen = 1;
    header.msg_control = control;
    header.msg_controllen = sizeof control;
  }
  Message(const Message &) = delete;

  iovec part;
  alignas(cmsghdr) char control[CMSG_SPACE(descriptorsMax * sizeof(int))] = {};
  msghdr header = {};
};

}  // namespace

int unixSocketAt(const std::string &path, int type, int (*join)(int, const sockaddr *, socklen_t)) {
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) return errno = ENAMETOOLONG, -1;
  memcpy(address.sun_path, path.data(), path.size());
  const int fd = socket(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0 || join(fd, reinterpret_cast<sockaddr *>(&address), sizeof address) == 0) return fd;
  const int problem = errno;
  close(fd);
  return errno = problem, -1;
}

int listenAt(const std::string &path, int type) {
  unlink(path.c_str());
  const int fd = unixSocketAt(path, type, bind);
  if (fd < 0 || chmod(path.c_str(), 0600) < 0 || listen(fd, SOMAXCONN) < 0)
    throw std::runtime_error(failure("listen on " + path));
  return fd;
}

bool sendDescriptors(int socket, const void *bytes, size_t length, const std::vector<int> &descriptors) {
  if (descriptors.size() > descriptorsMax) return errno = EINVAL, false;
  Message message(const_cast<void *>(bytes), length);
  const size_t size = descriptors.size() * sizeof(int);
  cmsghdr *rights = CMSG_FIRSTHDR(&message.header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(size);
  if (size > 0) memcpy(CMSG_DATA(rights), descriptors.data(), size);
  message.header.msg_controllen = size > 0 ? CMSG_SPACE(size) : 0;
  return sendmsg(socket, &message.header, MSG_NOSIGNAL) >= 0;
}

ssize_t receiveDescriptors(int socket, void *bytes, size_t length, std::vector<int> *descriptors) {
  Message message(bytes, length);
  const ssize_t received = recvmsg(socket, &message.header, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
  const cmsghdr *rights = received < 0 ? nullptr : CMSG_FIRSTHDR(&message.header);
  if (rights == nullptr || rights->cmsg_level != SOL_SOCKET || rights->cmsg_type != SCM_RIGHTS) return received;
  const int *first = reinterpret_cast<const int *>(CMSG_DATA(rights));
  descriptors->insert(descriptors->end(), first, first + (rights->cmsg_len - CMSG_LEN(0)) / sizeof(int));
  return received;
}

void closeAll(std::vector<int> *descriptors) {
  for (int fd : *descriptors) close(fd);
  descriptors->clear();
}

}  // namespace weave
