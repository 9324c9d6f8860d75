/* Resolves a name with the C library and prints its addresses, one a line. Exit status 1: none. */
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>

int main(int count, char **words) {
  struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
  char text[INET6_ADDRSTRLEN];
  if (count != 2 || getaddrinfo(words[1], NULL, &hints, &found) != 0) return 1;
  for (struct addrinfo *one = found; one != NULL; one = one->ai_next)
    if (getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST) == 0) puts(text);
  freeaddrinfo(found);
  return 0;
}
