#include "server/process/pid_file.h"

#include <unistd.h>

#include <fstream>
#include <iterator>

namespace holdfast::server {
namespace {

std::string TextOf(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::string OwnText() { return std::to_string(::getpid()) + "\n"; }

}  // namespace

bool WritePidFile(const std::string& path) {
  if (TextOf(path).find_first_not_of("0123456789 \n") != std::string::npos) return false;
  std::ofstream file(path);
  file << OwnText();
  return static_cast<bool>(file.flush());
}

void RemovePidFile(const std::string& path) {
  if (TextOf(path) == OwnText()) ::unlink(path.c_str());
}

std::string PidFilePath(const config::Config& config, bool supervised) {
  const std::string path = config.Path("pidfile");
  const bool daemonized = config.Bool("daemonize") && !supervised;
  return path.empty() && daemonized ? "/var/run/redis.pid" : path;
}

void WritePidFileOrWarn(const std::string& path, Logger& logger) {
  if (path.empty() || WritePidFile(path)) return;
  logger.Write(LogLevel::kWarning, "can't write the pid file " + path);
}

}  // namespace holdfast::server
