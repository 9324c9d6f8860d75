// Unix sockets that carry descriptors (SCM_RIGHTS) between the router and the datapath process.
#pragma once
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <vector>

namespace weave {

// The most file descriptors that the kernel accepts in one SCM_RIGHTS message.
constexpr size_t descriptorsMax = 253;

// Returns an error message that consists of `what` and the text of errno.
inline std::string failure(const std::string &what) { return what + ": " + strerror(errno); }

// Creates a non-blocking unix socket, and applies `join` (`bind` or `connect`) to `path`. Returns the descriptor, or -1
// with errno set.
int unixSocketAt(const std::string &path, int type, int (*join)(int, const sockaddr *, socklen_t));

// Listens at `path`, for root only, and replaces the file there. Throws std::exception if it cannot.
int listenAt(const std::string &path, int type);

// Sends a message with file descriptors attached. Returns false, with errno set, if it was not sent.
bool sendDescriptors(int socket, const void *bytes, size_t length, const std::vector<int> &descriptors);

// Receives a message without blocking, and appends its file descriptors to `descriptors`. Returns the result of
// recvmsg(2). If the process reaches its limit of open files, the kernel closes the descriptors that do not fit.
ssize_t receiveDescriptors(int socket, void *bytes, size_t length, std::vector<int> *descriptors);

// Closes all descriptors and clears the list.
void closeAll(std::vector<int> *descriptors);

}  // namespace weave
