// Measures the processor time that the kernel spends on traffic between two network namespaces.
//
//   exchange TRAFFIC ROUNDS PATH...
//
//   TRAFFIC  udp, roundTrip, stream or connect
//   PATH     CLIENT_NAMESPACE,SERVER_NAMESPACE,ADDRESS,PORT. The namespaces are files. The client sends to the IPv4 address, and the
//            server listens on all of its addresses, so a NAT may lie between them.
//
// Prints one line for each round, with one number for each path: nanoseconds for a datagram, a round trip, a byte or a connection.
//
// One thread is both the client and the server. The kernel delivers a packet over virtual devices inside the sender's system call, so
// the thread's processor time includes all of that work, and no time of other programs. A round takes a few milliseconds for each path,
// so that a change of the machine's speed affects all paths alike.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
  paths_max = 8,
  message_bytes = 64,
  // The first rounds fill caches and open TCP's windows, and are not printed.
  warm_up_rounds = 3,
  timeout_seconds = 20,
};

struct sockets {
  int client;
  int server;
};

struct path {
  int client_namespace;
  struct sockaddr_in destination;
  int listener;
  struct sockets udp;
  struct sockets tcp;
};

static char buffer[128 * 1024];

// Returns the result of a system call, or ends the program if the call failed.
static long checked(long result, const char *call) {
  if (result < 0) err(1, "%s", call);
  return result;
}
#define CHECKED(call) checked(call, #call)

static double thread_nanoseconds(void) {
  struct timespec time;
  CHECKED(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time));
  return time.tv_sec * 1e9 + time.tv_nsec;
}

// Opens a socket in the thread's current namespace. A lost packet ends the program after the time-out.
static int open_socket(int type) {
  const int on = 1;
  const struct timeval timeout = {.tv_sec = timeout_seconds};
  int fd = CHECKED(socket(AF_INET, type, 0));
  CHECKED(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout));
  CHECKED(setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout));
  CHECKED(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on));
  if (type == SOCK_STREAM) {
    // BBR would send from a timer, whose time is not this thread's.
    CHECKED(setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, "cubic", strlen("cubic")));
    CHECKED(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on));
  }
  return fd;
}

// The thread must be in the client's namespace.
static struct sockets connect_tcp(const struct path *path) {
  int client = open_socket(SOCK_STREAM);
  CHECKED(connect(client, (const struct sockaddr *)&path->destination, sizeof path->destination));
  return (struct sockets){.client = client, .server = CHECKED(accept(path->listener, NULL, NULL))};
}

static void send_message(int fd) { CHECKED(send(fd, buffer, message_bytes, 0)); }

static void receive_message(int fd) {
  long bytes = CHECKED(recv(fd, buffer, message_bytes, 0));
  if (bytes != message_bytes) errx(1, "received %ld bytes instead of %d", bytes, message_bytes);
}

static void round_trip(struct sockets tcp) {
  send_message(tcp.client);
  receive_message(tcp.server);
  send_message(tcp.server);
  receive_message(tcp.client);
}

// Exchanges one datagram in each direction, so that connection tracking regards the flow as established.
static void establish_udp(struct sockets udp) {
  struct sockaddr_in client;
  socklen_t size = sizeof client;
  send_message(udp.client);
  CHECKED(recvfrom(udp.server, buffer, message_bytes, 0, (struct sockaddr *)&client, &size));
  CHECKED(sendto(udp.server, buffer, message_bytes, 0, (struct sockaddr *)&client, size));
  receive_message(udp.client);
}

static struct path open_path(const char *argument) {
  char client[256], server[256], address[INET_ADDRSTRLEN];
  unsigned short port;
  struct path path = {.destination.sin_family = AF_INET};
  if (sscanf(argument, "%255[^,],%255[^,],%15[^,],%hu", client, server, address, &port) != 4 ||
      inet_pton(AF_INET, address, &path.destination.sin_addr) != 1)
    errx(64, "%s is not CLIENT_NAMESPACE,SERVER_NAMESPACE,ADDRESS,PORT", argument);
  path.destination.sin_port = htons(port);

  const struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(port)};
  CHECKED(setns(checked(open(server, O_RDONLY), server), CLONE_NEWNET));
  path.listener = open_socket(SOCK_STREAM);
  CHECKED(bind(path.listener, (const struct sockaddr *)&any, sizeof any));
  CHECKED(listen(path.listener, SOMAXCONN));
  path.udp.server = open_socket(SOCK_DGRAM);
  CHECKED(bind(path.udp.server, (const struct sockaddr *)&any, sizeof any));

  path.client_namespace = checked(open(client, O_RDONLY), client);
  CHECKED(setns(path.client_namespace, CLONE_NEWNET));
  path.tcp = connect_tcp(&path);
  path.udp.client = open_socket(SOCK_DGRAM);
  CHECKED(connect(path.udp.client, (const struct sockaddr *)&path.destination, sizeof path.destination));
  establish_udp(path.udp);
  return path;
}

// Each of the next four functions makes the traffic of one round, and returns the number of its units.

static long send_datagrams(const struct path *path) {
  // A burst fits into the server's receive buffer.
  const int bursts = 8, burst_datagrams = 32;
  for (int burst = 0; burst < bursts; burst++) {
    for (int i = 0; i < burst_datagrams; i++) send_message(path->udp.client);
    for (int i = 0; i < burst_datagrams; i++) receive_message(path->udp.server);
  }
  return bursts * burst_datagrams;
}

static long make_round_trips(const struct path *path) {
  const int count = 100;
  for (int i = 0; i < count; i++) round_trip(path->tcp);
  return count;
}

// Returns the bytes that a call with MSG_DONTWAIT moved.
static long moved_bytes(long result, const char *call) { return result < 0 && errno == EAGAIN ? 0 : checked(result, call); }

static long send_stream(const struct path *path) {
  const long total = 8 * 1024 * 1024;
  long unsent = total, unreceived = total;
  while (unreceived > 0) {
    size_t size = unsent < (long)sizeof buffer ? (size_t)unsent : sizeof buffer;
    long sent = size == 0 ? 0 : moved_bytes(send(path->tcp.client, buffer, size, MSG_DONTWAIT), "send");
    long received = moved_bytes(recv(path->tcp.server, buffer, sizeof buffer, MSG_DONTWAIT), "recv");
    unsent -= sent;
    unreceived -= received;
    if (sent > 0 || received > 0) continue;
    struct pollfd waits[] = {{.fd = path->tcp.server, .events = POLLIN},
                             {.fd = path->tcp.client, .events = unsent > 0 ? POLLOUT : 0}};
    if (CHECKED(poll(waits, 2, 1000 * timeout_seconds)) == 0) errx(1, "the stream stalled for %d s", timeout_seconds);
  }
  return total;
}

static long make_connections(const struct path *path) {
  const int count = 20;
  for (int i = 0; i < count; i++) {
    struct sockets tcp = connect_tcp(path);
    round_trip(tcp);
    // The server closes first, so that TIME_WAIT does not use up the client's ports.
    close(tcp.server);
    CHECKED(recv(tcp.client, buffer, 1, 0));
    close(tcp.client);
  }
  return count;
}

typedef long traffic_function(const struct path *);

static traffic_function *traffic_named(const char *name) {
  if (strcmp(name, "udp") == 0) return send_datagrams;
  if (strcmp(name, "roundTrip") == 0) return make_round_trips;
  if (strcmp(name, "stream") == 0) return send_stream;
  if (strcmp(name, "connect") == 0) return make_connections;
  errx(64, "unknown traffic %s. Use udp, roundTrip, stream or connect", name);
}

int main(int argc, char **argv) {
  const int path_count = argc - 3;
  if (path_count < 1 || path_count > paths_max)
    errx(64, "usage: exchange TRAFFIC ROUNDS PATH..., with at most %d paths", paths_max);
  traffic_function *make_traffic = traffic_named(argv[1]);
  const int rounds = atoi(argv[2]);
  struct path paths[paths_max];
  for (int i = 0; i < path_count; i++) paths[i] = open_path(argv[3 + i]);

  for (int round = -warm_up_rounds; round < rounds; round++) {
    double nanoseconds[paths_max];
    for (int i = 0; i < path_count; i++) {
      CHECKED(setns(paths[i].client_namespace, CLONE_NEWNET));
      double start = thread_nanoseconds();
      long units = make_traffic(&paths[i]);
      nanoseconds[i] = (thread_nanoseconds() - start) / units;
    }
    if (round < 0) continue;
    for (int i = 0; i < path_count; i++) printf("%g%c", nanoseconds[i], i + 1 < path_count ? ' ' : '\n');
  }
  return 0;
}
