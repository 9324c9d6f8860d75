/** Common to all plugins: read the runtime's call, send it to the router's API, and print the answer. */
#pragma once

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <string>

constexpr size_t kConfigBytesMax = 8 << 20;
constexpr size_t kAnswerBytesMax = 8 << 20;
/**
 * How long to wait for the router's reply. The router may have to get an address from another host. Its own timeout for
 * that is shorter than this one.
 */
constexpr int kAnswerSeconds = 90;

inline std::string environment(const char *name) {
  const char *value = getenv(name);
  return value == nullptr ? "" : value;
}

inline bool writeAll(int file, const std::string &text) {
  for (size_t done = 0; done < text.size();) {
    ssize_t wrote = write(file, text.data() + done, text.size() - done);
    if (wrote < 0 && errno != EINTR) return false;
    if (wrote > 0) done += wrote;
  }
  return true;
}

/** Ignores write errors: the runtime may have closed the pipe. */
inline void print(const std::string &text) { static_cast<void>(writeAll(STDOUT_FILENO, text)); }

/** Reads to the end of the file, for at most `seconds` (0: no limit). Returns false with errno on failure. */
inline bool readAll(int file, std::string &text, size_t bytesMax, int seconds) {
  char chunk[65536];
  const time_t deadline = time(nullptr) + seconds;
  for (;;) {
    if (seconds > 0) {
      pollfd waiting{file, POLLIN, 0};
      int ready = poll(&waiting, 1, 1000);
      if (ready < 0 && errno != EINTR) return false;
      if (ready <= 0 && time(nullptr) > deadline) return errno = ETIMEDOUT, false;
      if (ready <= 0) continue;
    }
    ssize_t got = read(file, chunk, sizeof chunk);
    if (got == 0) return true;
    if (got < 0 && errno != EINTR) return false;
    if (got > 0) text.append(chunk, got);
    if (text.size() > bytesMax) return errno = EFBIG, false;
  }
}

struct Answer {
  int status = 0;
  std::string headers;
  std::string body;

  /** Returns the value of a header, or "" if it is missing. `name` must be in lower case, as the router writes it. */
  std::string header(const std::string &name) const {
    size_t at = headers.find("\r\n" + name + ": ");
    if (at == std::string::npos) return "";
    at += name.size() + 4;
    return headers.substr(at, headers.find("\r\n", at) - at);
  }
};

inline std::string runDirectory() {
  const std::string directory = environment("WEAVE_RUN_DIR");
  return directory.empty() ? "/run/weave" : directory;
}

inline std::string socketPath() { return runDirectory() + "/weave.sock"; }

/**
 * Posts the JSON `body` to `route` on the router's socket. Returns false and sets errno unless a complete reply
 * arrived.
 */
inline bool ask(const std::string &route, const std::string &body, Answer &answer) {
  const std::string path = socketPath();
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) return errno = ENAMETOOLONG, false;
  memcpy(address.sun_path, path.c_str(), path.size());
  int router = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (router < 0) return false;
  const std::string head =
      "POST " + route + " HTTP/1.1\r\nhost: weave\r\nconnection: close\r\ncontent-type: application/json\r\n";
  const std::string request = head + "content-length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
  std::string text;
  bool isAnswered = connect(router, reinterpret_cast<sockaddr *>(&address), sizeof address) == 0 && writeAll(router, request) &&
                    readAll(router, text, kAnswerBytesMax, kAnswerSeconds);
  int why = errno;
  close(router);
  if (!isAnswered) return errno = why, false;
  size_t end = text.find("\r\n\r\n");
  if (end == std::string::npos || text.compare(0, 9, "HTTP/1.1 ") != 0) return errno = ECONNRESET, false;
  answer.status = atoi(text.c_str() + 9);
  answer.headers = text.substr(0, end + 2);
  answer.body = text.substr(end + 4);
  // A truncated body means that the router exited while it was replying.
  if (answer.body.size() != strtoul(answer.header("content-length").c_str(), nullptr, 10)) return errno = ECONNRESET, false;
  return true;
}

/**
 * Opens the network namespace at `path`, and returns the JSON fields by which the router finds it, or "" if it cannot
 * be opened. The descriptor stays open until the process exits, because the router enters the namespace through /proc.
 */
inline std::string namespaceFields(const std::string &path) {
  struct stat file {};
  const int netns = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (netns < 0 || fstat(netns, &file) != 0) return "";
  return ",\"namespace\":\"/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(netns) + "\"" +
         ",\"namespaceIdentity\":\"" + std::to_string(file.st_dev) + ":" + std::to_string(file.st_ino) + "\"";
}
