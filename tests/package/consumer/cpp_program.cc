// cpp_program DIRECTORY COMMAND... runs the command and prints its reply. It then waits for the end
// of its input with the store still open.
#include <cstdio>
#include <string_view>
#include <vector>

#include "holdfast/db.h"

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  auto db = holdfast::Db::Open({.directory = argv[1]});
  if (!db) {
    std::fprintf(stderr, "%s\n", db.error().message.c_str());
    return 1;
  }
  const std::vector<std::string_view> command(argv + 2, argv + argc);
  std::puts((*db)->NewSession()->Execute(command).text.c_str());
  std::fflush(stdout);
  std::getchar();
}
