// Unix sockets that carry descriptors (SCM_RIGHTS) between the router and the datapath process.
#pragma once
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <vector>

namespace weave {

// The kernel's limit for one message.
constexpr size_t descriptorsMax = 253;

// An error message: what failed, and errno's text.
inline std::string failure(const std::string &what) { return what + ": " + strerror(errno); }

// A socket that does not block, after `bind` or `connect`; -1, with errno, when that failed.
int unixSocketAt(const std::string &path, int type, int (*join)(int, const sockaddr *, socklen_t));

// Listens at `path`, for root only, and replaces the file there. Throws std::exception if it cannot.
int listenAt(const std::string &path, int type);

// False, with errno, if the message was not sent.
bool sendDescriptors(int socket, const void *bytes, size_t length, const std::vector<int> &descriptors);

// Returns as recvmsg(2), and appends to `descriptors`. At the limit of descriptors the kernel closes those that do not fit.
ssize_t receiveDescriptors(int socket, void *bytes, size_t length, std::vector<int> *descriptors);

// Leaves the list empty.
void closeAll(std::vector<int> *descriptors);

}  // namespace weave
