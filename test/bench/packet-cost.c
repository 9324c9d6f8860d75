// packet-cost udp|tcp ROUNDS (FROM TO ADDRESS)...: the time that one thread needs to send a message in the network namespace FROM
// and to receive it in TO. The kernel's paths run completely inside these two calls. Each round prints one line, with the median
// in nanoseconds for each way. A round takes milliseconds, so other load on the machine affects all ways alike.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { ways_max = 64, messages = 51, udp_bytes = 64, tcp_bytes = 60000 };

struct way {
  int sender, receiver;
};

static int socket_in(const char *netns, int type) {
  if (setns(open(netns, O_RDONLY), CLONE_NEWNET) != 0) err(1, "%s", netns);
  return socket(AF_INET, type, 0);
}

static struct way connect_way(char **words, int type) {
  struct way way = {socket_in(words[0], type), socket_in(words[1], type)};
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {inet_addr(words[2])}};
  socklen_t length = sizeof address;
  if (bind(way.receiver, &address, length) != 0 || getsockname(way.receiver, &address, &length) != 0) err(1, "bind");
  if (type == SOCK_STREAM) {
    listen(way.receiver, 1);
    // BBR would pace the segments.
    setsockopt(way.sender, IPPROTO_TCP, TCP_CONGESTION, "cubic", strlen("cubic"));
    setsockopt(way.sender, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  }
  if (connect(way.sender, &address, length) != 0) err(1, "connect");
  if (type == SOCK_STREAM) way.receiver = accept(way.receiver, NULL, NULL);
  return way;
}

static long now_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000000000L + time.tv_nsec;
}

static int ascending(const void *a, const void *b) {
  return (*(const long *)a > *(const long *)b) - (*(const long *)a < *(const long *)b);
}

static long median_ns(struct way way, long bytes) {
  static _Alignas(4096) char sent[tcp_bytes], received[tcp_bytes];
  long times[messages];
  for (int at = 0; at < messages; at++) {
    const long began = now_ns();
    if (send(way.sender, sent, bytes, 0) != bytes) err(1, "send");
    if (recv(way.receiver, received, bytes, MSG_WAITALL) != bytes) err(1, "recv");
    times[at] = now_ns() - began;
  }
  qsort(times, messages, sizeof times[0], ascending);
  return times[messages / 2];
}

int main(int count, char **words) {
  const int way_count = (count - 3) / 3;
  if (way_count < 1 || way_count > ways_max) errx(2, "usage: packet-cost udp|tcp ROUNDS (FROM TO ADDRESS)...");
  const int type = strcmp(words[1], "tcp") == 0 ? SOCK_STREAM : SOCK_DGRAM;
  struct way ways[ways_max];
  for (int at = 0; at < way_count; at++) ways[at] = connect_way(words + 3 + 3 * at, type);
  for (int round = atoi(words[2]); round > 0; round--)
    for (int at = 0; at < way_count; at++)
      printf("%ld%c", median_ns(ways[at], type == SOCK_STREAM ? tcp_bytes : udp_bytes), at + 1 < way_count ? ' ' : '\n');
}
