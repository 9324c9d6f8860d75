// flood-sender INTERFACE RATE SECONDS FRAME: sends the IPv4 frame (hexadecimal) RATE times a second, or as often as it can for 0, each
// time from a random source in its /16. Prints the rate that it reached.
#include <linux/if_packet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <chrono>
#include <cstdio>
#include <random>
#include <string>
#include <thread>

// In bytes of the frame.
enum { ipId = 18, protocol = 23, sourceLow = 28, tcpSequenceLow = 40, frameBytes = 60 };
constexpr int batch = 64;

int main(int count, char **words) {
  if (count != 5 || std::string(words[4]).size() != 2 * frameBytes) return 64;
  const double rate = std::stod(words[2]), seconds = std::stod(words[3]);
  sockaddr_ll link{};
  link.sll_family = AF_PACKET;
  link.sll_ifindex = if_nametoindex(words[1]);
  const int packets = socket(AF_PACKET, SOCK_RAW, 0), on = 1;
  if (bind(packets, reinterpret_cast<sockaddr *>(&link), sizeof link) < 0) return std::perror("cannot open a packet socket"), 1;
  setsockopt(packets, SOL_PACKET, PACKET_QDISC_BYPASS, &on, sizeof on);

  unsigned char frames[batch][frameBytes];
  iovec parts[batch];
  mmsghdr messages[batch] = {};
  for (int i = 0; i < batch; i++) {
    for (int at = 0; at < frameBytes; at++) frames[i][at] = std::stoi(std::string(words[4] + 2 * at, 2), nullptr, 16);
    parts[i] = {frames[i], frameBytes};
    messages[i].msg_hdr.msg_iov = &parts[i];
    messages[i].msg_hdr.msg_iovlen = 1;
  }

  std::minstd_rand random;
  const auto began = std::chrono::steady_clock::now();
  double sent = 0, took = 0;
  while (took < seconds) {
    for (auto &frame : frames)
      for (int half : {0, 1}) {
        // A word and its complement add nothing to a checksum. The UDP datagrams have none.
        frame[sourceLow + half] = random() >> 8;
        frame[ipId + half] = ~frame[sourceLow + half];
        if (frame[protocol] == IPPROTO_TCP) frame[tcpSequenceLow + half] = frame[ipId + half];
      }
    if (const int taken = sendmmsg(packets, messages, batch, 0); taken > 0) sent += taken;
    if (rate != 0) std::this_thread::sleep_until(began + std::chrono::duration<double>(sent / rate));
    took = std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
  }
  std::printf("%.0f\n", sent / took);
}
