#include "server/process/pid_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <fstream>
#include <iterator>

#include "engine/support/file_modes.h"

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
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, kFileMode);
  if (file < 0) return false;
  CloseToOthers(file);
  const std::string text = OwnText();
  const bool written = ::write(file, text.data(), text.size()) == std::ssize(text);
  return ::close(file) == 0 && written;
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
