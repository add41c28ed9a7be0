// Does what `holdfast-server cluster init` does, but founds level 1, as the releases up to 0.6.0
// did. The tests of that level need it, because the server only founds level 2.
//
//   found_level_1 [conf file] [--name value]...
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "aof/posix_file_system.h"
#include "engine/commands/cluster_node.h"
#include "engine/config/conf_file.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/system_clock.h"
#include "server/cluster/node/node_setup.h"

namespace {

int Fail(const std::string& message) {
  static_cast<void>(std::fputs((message + "\n").c_str(), stderr));
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  holdfast::config::Config config;
  holdfast::aof::PosixFileSystem files;
  holdfast::SystemClock clock;
  holdfast::SystemRandom random;
  const std::vector<std::string_view> arguments(argv + 1, argv + argc);
  const auto loaded = holdfast::config::LoadConfiguration(
      config, files, holdfast::config::ParseCommandLine(arguments), "");
  if (!loaded) return Fail(loaded.error().Block("found_level_1"));
  const auto founded = holdfast::cluster::InitNode(
      {.config = &config, .clock = &clock, .random = &random, .file_system = &files},
      holdfast::commands::kFirstLevel);
  return founded ? 0 : Fail(founded.error().message);
}
