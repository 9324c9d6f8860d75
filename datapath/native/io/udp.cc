#include "udp.h"

#include <netinet/udp.h>
#include <poll.h>
#include <unistd.h>

#include "../process/descriptors.h"
#include "tcp_fallback.h"

namespace weave {
namespace {

constexpr int udpSegment = 103;
constexpr int udpGro = 104;
// The size of the socket's buffers. Datagrams to a dead neighbour occupy the send buffer while they wait for an ARP
// reply, up to 208 KB for each neighbour. This size leaves room for the live neighbours even if several are dead.
constexpr int socketBufferBytes = 2 << 20;
// How long a full socket may hold up the thread before a datagram is dropped.
constexpr timespec sendTimeout = {0, 2'000'000};

void growBuffer(int fd, int force, int polite) {
  if (setsockopt(fd, SOL_SOCKET, force, &socketBufferBytes, sizeof socketBufferBytes) < 0) {
    setsockopt(fd, SOL_SOCKET, polite, &socketBufferBytes, sizeof socketBufferBytes);
  }
}

// The space for the control messages of one datagram: a GSO or GRO segment size, and our own address (PKTINFO).
constexpr size_t controlBytes = CMSG_SPACE(sizeof(int)) + CMSG_SPACE(sizeof(in6_pktinfo));

template <typename Value>
void addControl(msghdr &message, int level, int type, const Value &value) {
  auto *header = reinterpret_cast<cmsghdr *>(static_cast<char *>(message.msg_control) + message.msg_controllen);
  header->cmsg_level = level;
  header->cmsg_type = type;
  header->cmsg_len = CMSG_LEN(sizeof value);
  memcpy(CMSG_DATA(header), &value, sizeof value);
  message.msg_controllen += CMSG_SPACE(sizeof value);
}

// Sets the datagram's source address to `to.local`. It sets no interface, so that the host's routing rules choose the
// uplink.
void addSource(msghdr &message, const Address &to) {
  if (isMapped(to)) {
    in_pktinfo info = {};
    memcpy(&info.ipi_spec_dst, to.local.data() + 12, 4);
    return addControl(message, IPPROTO_IP, IP_PKTINFO, info);
  }
  in6_pktinfo info = {};
  memcpy(&info.ipi6_addr, to.local.data(), 16);
  addControl(message, IPPROTO_IPV6, IPV6_PKTINFO, info);
}

// Sets the datagram's egress interface. It sets no source address, because IPv6 would then ignore the interface.
void addInterface(msghdr &message, const Address &to, uint32_t index) {
  if (isMapped(to)) return addControl(message, IPPROTO_IP, IP_PKTINFO, in_pktinfo{static_cast<int>(index), {}, {}});
  addControl(message, IPPROTO_IPV6, IPV6_PKTINFO, in6_pktinfo{{}, index});
}

// Reads a received datagram's destination address from a PKTINFO control message into `local`. Other control messages
// leave `local` unchanged.
void readDestination(cmsghdr *header, LocalIp &local) {
  if (header->cmsg_level == IPPROTO_IPV6 && header->cmsg_type == IPV6_PKTINFO) {
    memcpy(local.data(), CMSG_DATA(header) + offsetof(in6_pktinfo, ipi6_addr), 16);
  } else if (header->cmsg_level == IPPROTO_IP && header->cmsg_type == IP_PKTINFO) {
    local[10] = local[11] = 0xff;
    memcpy(local.data() + 12, CMSG_DATA(header) + offsetof(in_pktinfo, ipi_addr), 4);
  }
}

}  // namespace

Udp::Udp(Counters &counters, TcpFallback &tcpFallback, const Uplinks &uplinks)
    : counters_(counters), tcpFallback_(tcpFallback), uplinks_(uplinks), inbox_(new Inbox) {}

std::string Udp::open(uint16_t port) {
  const int on = 1, off = 0;
  fd_ = socket(AF_INET6, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  sockaddr_in6 any = {};
  any.sin6_family = AF_INET6;
  any.sin6_port = htons(port);
  dualStack_ = fd_ >= 0 && setsockopt(fd_, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0 &&
               bind(fd_, reinterpret_cast<sockaddr *>(&any), sizeof any) == 0;
  if (!dualStack_ && errno != EADDRINUSE) {
    if (fd_ >= 0) close(fd_);
    fd_ = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd_ < 0) return failure("open a UDP socket");
    sockaddr_in four = {};
    four.sin_family = AF_INET;
    four.sin_port = htons(port);
    if (bind(fd_, reinterpret_cast<sockaddr *>(&four), sizeof four) < 0) return failure("bind the UDP port");
  } else if (!dualStack_) {
    return failure("bind the UDP port");
  }
  setFragmenting(IP_PMTUDISC_OMIT, IPV6_PMTUDISC_OMIT);
  setsockopt(fd_, IPPROTO_UDP, udpGro, &on, sizeof on);
  setsockopt(fd_, dualStack_ ? IPPROTO_IPV6 : IPPROTO_IP, dualStack_ ? IPV6_RECVPKTINFO : IP_PKTINFO, &on, sizeof on);
  growBuffer(fd_, SO_SNDBUFFORCE, SO_SNDBUF);
  growBuffer(fd_, SO_RCVBUFFORCE, SO_RCVBUF);
  return "";
}

// Sets the socket's IP_MTU_DISCOVER and IPV6_MTU_DISCOVER modes. Data is sent without "don't fragment" and ignores the
// kernel's path MTU, which a forged ICMP message can lower for ten minutes. Our own probes find the MTU instead. If an
// IPv4 path's MTU is smaller than the probes found, the network fragments the datagrams, which only costs speed.
void Udp::setFragmenting(int four, int six) {
  setsockopt(fd_, IPPROTO_IP, IP_MTU_DISCOVER, &four, sizeof four);
  if (dualStack_) setsockopt(fd_, IPPROTO_IPV6, IPV6_MTU_DISCOVER, &six, sizeof six);
}

bool Udp::sendUnfragmented(const Address &to, const uint8_t *bytes, size_t length) {
  setFragmenting(IP_PMTUDISC_PROBE, IPV6_PMTUDISC_PROBE);
  const bool isRefused = !send(to, bytes, length, 0) && errno == EMSGSIZE;
  setFragmenting(IP_PMTUDISC_OMIT, IPV6_PMTUDISC_OMIT);
  return !isRefused;
}

void Udp::limitFragments(const Address &to, size_t mtu) {
  const int limit = static_cast<int>(mtu);
  if (dualStack_ && !isMapped(to)) setsockopt(fd_, IPPROTO_IPV6, IPV6_MTU, &limit, sizeof limit);
}

bool Udp::send(const Address &to, const uint8_t *bytes, size_t length, size_t segment) {
  if (to.isTcpFallback) return tcpFallback_.send(load32(to.ip + 12), bytes, length, segment > 0 ? segment : length), true;
  if (!dualStack_ && !isMapped(to)) {
    errno = EAFNOSUPPORT;
    return false;
  }
  if (uplinks_.refuses(to)) return true;
  if (sendOnce(to, to.hasLocal(), bytes, length, segment)) return true;
  const bool mayBeSource = to.hasLocal() && (errno == EINVAL || errno == ENETUNREACH);
  if (!mayBeSource || !sendOnce(to, false, bytes, length, segment)) return false;
  lostSources_[isMapped(to) ? 0 : 1] = to.local;
  return true;
}

bool Udp::sendOnce(const Address &to, bool setsSource, const uint8_t *bytes, size_t length, size_t segment) {
  sockaddr_in6 name;
  iovec part = {const_cast<uint8_t *>(bytes), length};
  alignas(cmsghdr) char control[controlBytes] = {};
  msghdr message = {};
  message.msg_name = &name;
  message.msg_namelen = toSocketAddress(to, &name);
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control;
  if (segment > 0) addControl(message, IPPROTO_UDP, udpSegment, static_cast<uint16_t>(segment));
  if (const uint32_t backup = uplinks_.backupFor(to); backup != 0) {
    addInterface(message, to, backup);
  } else if (setsSource) {
    addSource(message, to);
  }
  ssize_t sent = sendmsg(fd_, &message, 0);
  if (sent < 0 && (errno == EAGAIN || errno == ENOBUFS)) {
    pollfd ready = {fd_, POLLOUT, 0};
    ppoll(&ready, 1, &sendTimeout, nullptr);  // The sandbox refuses poll().
    sent = sendmsg(fd_, &message, 0);
  }
  return sent >= 0;
}

bool Udp::read() {
  mmsghdr messages[batch] = {};
  iovec parts[batch];
  sockaddr_in6 names[batch];
  alignas(cmsghdr) char controls[batch][controlBytes];
  for (unsigned i = 0; i < wanted_; i++) {
    parts[i] = {inbox_->buffers[i], receiveBytes};
    msghdr &message = messages[i].msg_hdr;
    message.msg_name = &names[i];
    message.msg_namelen = sizeof names[i];
    message.msg_iov = &parts[i];
    message.msg_iovlen = 1;
    message.msg_control = controls[i];
    message.msg_controllen = sizeof controls[i];
  }
  const int received = recvmmsg(fd_, messages, wanted_, MSG_DONTWAIT, nullptr);
  received_ = received < 0 ? 0 : static_cast<unsigned>(received);
  const bool mayHoldMore = received_ == wanted_;
  wanted_ = batch;
  for (unsigned i = 0; i < received_; i++) {
    Arrival &arrival = arrivals_[i];
    arrival = {messages[i].msg_len, messages[i].msg_len, fromSocketAddress(names[i])};
    msghdr &message = messages[i].msg_hdr;
    for (cmsghdr *header = CMSG_FIRSTHDR(&message); header != nullptr; header = CMSG_NXTHDR(&message, header)) {
      readDestination(header, arrival.from.local);
      if (header->cmsg_level != IPPROTO_UDP || header->cmsg_type != udpGro) continue;
      int size = 0;
      memcpy(&size, CMSG_DATA(header), sizeof size);
      if (size > 0) arrival.segment = static_cast<size_t>(size);
    }
    if (arrival.length >= longBytes) wanted_ = batchOfLong;
    counters_.add(Counter::bytesIn, arrival.length);
    const size_t cut = arrival.length == 0 ? 1 : (arrival.length + arrival.segment - 1) / arrival.segment;
    counters_.add(Counter::datagramsIn, cut);
  }
  return mayHoldMore;
}

}  // namespace weave
