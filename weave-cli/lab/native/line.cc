// The lab's link emulator, called a line. It reads Ethernet frames from two interfaces and passes each frame to the
// opposite interface, with delay, loss, reordering, duplication, a rate limit and an MTU. These may differ by direction
// and by remote host. Frames whose remote MAC is not a lab host's (broadcasts, ARP requests) pass at once, unchanged.
//
//   weave-line NEAR FAR RULES
//
// NEAR leads to one host, FAR to the switch. The command returns when the line runs in the background, and the line
// ends when one of the interfaces is deleted. The file RULES is an array of `Rule`, which is read anew for each frame.
// The rule at index 2 * N is for frames from NEAR to the lab's host N, and that at 2 * N + 1 for frames from host N.
// Rules that the file lacks are zero.
//
// Checksums that the sender left to offloading are passed on unfinished, as a veth pair does. For that, both sockets
// use the virtio header. At most framesMax frames are queued, and further frames are dropped.
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <vector>

namespace {

constexpr size_t framesMax = 65536;
constexpr size_t frameBytesMax = 66 * 1024;
// The size of virtio_net_hdr. It is a number here, because Debian 12's header for that struct does not compile as C++.
constexpr size_t headerBytes = 10;
constexpr long long millisecond = 1000 * 1000;
// The last byte of a host's MAC is its number (state.ts).
constexpr unsigned char hostMacStart[] = {0x02, 0x99, 0, 0, 0};

enum Direction { out = 0, in = 1 };

// The impairments of one direction between two hosts. A value of zero turns an impairment off.
struct Rule {
  int64_t delayUs, lossPpm, reorderPpm, duplicatePpm;
  int64_t rateBps;  // the rate limit, in bits of Ethernet frames per second
  int64_t queueUs;  // how long a frame may queue behind the rate limit; zero means 200 ms
  int64_t mtu;      // longer IP packets are dropped silently, as in a black hole
};

struct Frame {
  Direction direction;
  std::vector<unsigned char> bytes;
};

int rulesFile;
int ports[2];                          // frames of direction d arrive at ports[d] and leave at ports[!d]
long long freeAt[2 * 256];             // for each rule, the time (ns) at which its rate limit admits the next frame
std::multimap<long long, Frame> held;  // delayed frames, ordered by the time (ns) to send them, then by arrival

long long now() {
  timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1000 * millisecond + t.tv_nsec;
}

bool happens(int64_t ppm) { return ppm > 0 && drand48() * 1e6 < ppm; }

int openPort(const char *name) {
  int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  int enabled = 1;
  int room = 8 << 20;
  sockaddr_ll address{};
  address.sll_family = AF_PACKET;
  address.sll_protocol = htons(ETH_P_ALL);
  address.sll_ifindex = static_cast<int>(if_nametoindex(name));
  packet_mreq promiscuous{};
  promiscuous.mr_ifindex = address.sll_ifindex;
  promiscuous.mr_type = PACKET_MR_PROMISC;
  setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &promiscuous, sizeof promiscuous);
  setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &enabled, sizeof enabled);
  setsockopt(fd, SOL_PACKET, PACKET_QDISC_BYPASS, &enabled, sizeof enabled);
  setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room);
  setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room);
  if (fd < 0 || address.sll_ifindex == 0 || setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &enabled, sizeof enabled) != 0 ||
      bind(fd, reinterpret_cast<sockaddr *>(&address), sizeof address) != 0) {
    perror(name);
    exit(1);
  }
  return fd;
}

// Exits if the last socket call failed because its interface is gone. Call it after every failure, because the kernel
// reports that only once, to the next call on the socket.
void endIfUnplugged() {
  if (errno == ENETDOWN) exit(0);
}

void pass(Direction direction, const unsigned char *bytes, size_t length) {
  // If the send buffer is full, the frame is lost, as with a real network card.
  if (send(ports[!direction], bytes, length, MSG_DONTWAIT) < 0) endIfUnplugged();
}

void impair(Direction direction, int index, const unsigned char *bytes, size_t length) {
  Rule rule{};
  if (pread(rulesFile, &rule, sizeof rule, static_cast<off_t>(index * sizeof rule)) < 0) return;
  auto frameBytes = static_cast<int64_t>(length - headerBytes);
  if ((rule.mtu > 0 && frameBytes - ETH_HLEN > rule.mtu) || happens(rule.lossPpm) || held.size() >= framesMax) return;
  long long t = now();
  long long due = t;
  long long delay = rule.delayUs * 1000;
  if (rule.rateBps > 0) {
    long long start = std::max(freeAt[index], t);
    if (start - t > (rule.queueUs > 0 ? rule.queueUs * 1000 : 200 * millisecond)) return;
    due = freeAt[index] = start + frameBytes * 8 * 1000 * millisecond / rule.rateBps;
  }
  due += delay;
  // To reorder a frame, delay it long enough for later frames to overtake it.
  if (happens(rule.reorderPpm)) due += std::max(delay / 4, 2 * millisecond);
  for (int copies = happens(rule.duplicatePpm) ? 2 : 1; copies > 0; copies--) {
    if (due <= t)
      pass(direction, bytes, length);
    else
      held.emplace(due, Frame{direction, {bytes, bytes + length}});
  }
}

void takeAll(Direction direction) {
  static unsigned char buffer[frameBytesMax];
  for (int i = 0; i < 64; i++) {
    ssize_t length = recv(ports[direction], buffer, sizeof buffer, MSG_DONTWAIT | MSG_TRUNC);
    if (length < 0) return endIfUnplugged();
    if (static_cast<size_t>(length) > sizeof buffer || static_cast<size_t>(length) < headerBytes + ETH_HLEN) continue;
    // Find the MAC of the remote host: the destination of an outgoing frame, or the source of an incoming frame.
    const unsigned char *mac = buffer + headerBytes + (direction == out ? 0 : ETH_ALEN);
    if (memcmp(mac, hostMacStart, sizeof hostMacStart) != 0)
      pass(direction, buffer, static_cast<size_t>(length));
    else
      impair(direction, 2 * mac[5] + direction, buffer, static_cast<size_t>(length));
  }
}

// Sends the frames that are due. Returns the time of the next one, or -1.
long long passDue() {
  long long t = now();
  for (auto next = held.begin(); next != held.end(); next = held.erase(next)) {
    if (next->first > t) return next->first;
    pass(next->second.direction, next->second.bytes.data(), next->second.bytes.size());
  }
  return -1;
}

}  // namespace

int main(int argc, char **argv) {
  if (argc != 4) {
    fprintf(stderr, "usage: weave-line NEAR FAR RULES\n");
    return 2;
  }
  srand48(static_cast<long>(now() ^ getpid()));
  ports[out] = openPort(argv[1]);
  ports[in] = openPort(argv[2]);
  rulesFile = open(argv[3], O_RDONLY | O_CLOEXEC);
  if (rulesFile < 0 || daemon(0, 0) != 0) {
    perror(argv[3]);
    return 1;
  }
  for (;;) {
    long long due = passDue();
    long long ns = std::max(0LL, due - now());
    timespec wait{ns / (1000 * millisecond), ns % (1000 * millisecond)};
    pollfd watched[2] = {{ports[out], POLLIN, 0}, {ports[in], POLLIN, 0}};
    if (ppoll(watched, 2, due < 0 ? nullptr : &wait, nullptr) < 0) continue;
    for (Direction direction : {out, in})
      if (watched[direction].revents) takeAll(direction);
  }
}
