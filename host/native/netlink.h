/**
 * A minimal, synchronous netlink client: each request is built in a fixed buffer, and answered before the next is sent.
 */
#pragma once

#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <string>
#include <utility>

namespace weave {

/**
 * A netlink message with its attributes, of at most 4,096 bytes.
 * `Netlink::send` refuses a message that did not fit.
 */
class Message {
 public:
  template <typename Body>
  Message(uint16_t type, uint16_t flags, const Body &body) {
    header()->nlmsg_type = type;
    header()->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags;
    header()->nlmsg_len = NLMSG_LENGTH(0);
    append(&body, sizeof body);
  }

  Message &add(uint16_t type, const void *value, size_t length) {
    const rtattr attribute{static_cast<unsigned short>(RTA_LENGTH(length)), type};
    append(&attribute, sizeof attribute);
    append(value, length);
    return *this;
  }
  Message &add(uint16_t type, uint32_t value) { return add(type, &value, sizeof value); }
  Message &addByte(uint16_t type, uint8_t value) { return add(type, &value, sizeof value); }
  Message &add(uint16_t type, const std::string &text) { return add(type, text.c_str(), text.size() + 1); }

  /** Adds a nested attribute. The callback `inner` adds the attributes inside it. */
  template <typename Inner>
  Message &nest(uint16_t type, Inner inner) {
    const size_t start = header()->nlmsg_len;
    add(type, nullptr, 0);
    inner(*this);
    if (!isTooLong_) reinterpret_cast<rtattr *>(bytes_ + start)->rta_len = header()->nlmsg_len - start;
    return *this;
  }

  /** Appends raw bytes, such as a nested link's header. */
  void append(const void *value, size_t length) {
    const size_t at = header()->nlmsg_len;
    if (at + NLMSG_ALIGN(length) > sizeof bytes_) isTooLong_ = true;
    if (isTooLong_) return;
    if (length > 0) memcpy(bytes_ + at, value, length);
    header()->nlmsg_len = at + NLMSG_ALIGN(length);
  }

  nlmsghdr *header() { return reinterpret_cast<nlmsghdr *>(bytes_); }
  bool isTooLong() const { return isTooLong_; }

 private:
  alignas(NLMSG_ALIGNTO) char bytes_[4096] = {};
  bool isTooLong_ = false;
};

/** A netlink socket. It stays in the network namespace in which it was opened. */
class Netlink {
 public:
  explicit Netlink(int protocol = NETLINK_ROUTE) : socket_(socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol)) {}
  ~Netlink() { close(socket_); }
  Netlink(const Netlink &) = delete;
  Netlink &operator=(const Netlink &) = delete;

  /** Returns the socket's descriptor and gives up its ownership. The caller must close it. */
  int release() { return std::exchange(socket_, -1); }

  /**
   * Sends a request and waits for the acknowledgement. Returns 0, or an errno. If the kernel sends a reply message
   * before the acknowledgement, that message is stored in `answer`.
   */
  int send(Message &message, std::string *answer = nullptr) {
    if (message.isTooLong()) return EMSGSIZE;
    message.header()->nlmsg_seq = ++sequence_;
    if (::send(socket_, message.header(), message.header()->nlmsg_len, 0) < 0) return errno;
    alignas(NLMSG_ALIGNTO) char bytes[32768];
    for (;;) {
      ssize_t got = recv(socket_, bytes, sizeof bytes, 0);
      if (got < 0 && errno == EINTR) continue;
      if (got < 0) return errno;
      size_t left = got;
      for (auto *reply = reinterpret_cast<nlmsghdr *>(bytes); NLMSG_OK(reply, left); reply = NLMSG_NEXT(reply, left)) {
        if (reply->nlmsg_seq != sequence_) continue;
        if (reply->nlmsg_type == NLMSG_ERROR) return -static_cast<nlmsgerr *>(NLMSG_DATA(reply))->error;
        if (answer != nullptr) answer->assign(reinterpret_cast<char *>(reply), reply->nlmsg_len);
      }
    }
  }

 private:
  int socket_;
  uint32_t sequence_ = 0;
};

}  // namespace weave
