/* A preloaded library that resolves every name that ends with ".test" without a name server. The
 * symbolic link $HOLDFAST_NAMES/NAME says how: it points to "hangs", "fails", "deleted" or an
 * address. Without a link, the name stands for 127.0.0.1. */
#define _GNU_SOURCE  // NOLINT(readability-identifier-naming): glibc defines this name.
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char* name, const char* service, const struct addrinfo* hints,
                struct addrinfo** found) {
  const __typeof__(&getaddrinfo) real = (__typeof__(&getaddrinfo))dlsym(RTLD_NEXT, "getaddrinfo");
  if (name == NULL || strstr(name, ".test") == NULL ||
      (hints != NULL && (hints->ai_flags & AI_NUMERICHOST) != 0))
    return real(name, service, hints, found);
  char path[4096];
  snprintf(path, sizeof(path), "%s/%s", getenv("HOLDFAST_NAMES"), name);
  while (1) {
    char answer[64] = "";
    if (readlink(path, answer, sizeof(answer) - 1) < 0) strcpy(answer, "127.0.0.1");
    if (strcmp(answer, "fails") == 0) return EAI_AGAIN;
    if (strcmp(answer, "deleted") == 0) return EAI_NONAME;
    if (strcmp(answer, "hangs") != 0) return real(answer, service, hints, found);
    usleep(20000);
  }
}
