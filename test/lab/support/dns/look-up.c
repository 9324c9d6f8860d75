// look-up NAME...: starts a look-up of each name every 100 ms with the C library's resolver, until it is ended.
// Prints a line for each: its number, the start and the duration in milliseconds, the name, and the address or the error.
#include <arpa/inet.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static long long nowMs(void) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

static char **names;
static long nameCount;

static void *lookUp(void *number) {
  const char *name = names[(long)number % nameCount];
  const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
  struct addrinfo *found = NULL;
  char address[INET_ADDRSTRLEN] = "";
  const long long start = nowMs();
  const int error = getaddrinfo(name, NULL, &hints, &found);
  if (error == 0) {
    inet_ntop(AF_INET, &((struct sockaddr_in *)found->ai_addr)->sin_addr, address, sizeof address);
    freeaddrinfo(found);
  }
  printf("%ld %lld %lld %s %s\n", (long)number, start, nowMs() - start, name, error == 0 ? address : gai_strerror(error));
  fflush(stdout);
  return NULL;
}

int main(int count, char **words) {
  names = words + 1;
  nameCount = count - 1;
  for (long number = 0;; number++) {
    pthread_t thread;
    if (pthread_create(&thread, NULL, lookUp, (void *)number) != 0) return 1;
    pthread_detach(thread);
    usleep(100000 / nameCount);
  }
}
