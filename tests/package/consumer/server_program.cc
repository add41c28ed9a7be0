// server_program DIRECTORY listens on a free port and prints it. It serves clients until the end of
// its input.
#include <cstdio>

#include "holdfast/db.h"
#include "holdfast/listen.h"

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  auto db = holdfast::Db::Open({.directory = argv[1]});
  if (!db) {
    std::fprintf(stderr, "%s\n", db.error().message.c_str());
    return 1;
  }
  const auto listening = holdfast::Listen(**db, {.port = 0});
  if (!listening) {
    std::fprintf(stderr, "%s\n", listening.error().message.c_str());
    return 1;
  }
  std::printf("%d\n", (*listening)->port());
  std::fflush(stdout);
  std::getchar();
}
