#include "server/process/supervisor.h"

#include <fmt/core.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <cstring>

namespace holdfast::server {
namespace {

constexpr char kSystemdVariable[] = "NOTIFY_SOCKET";
constexpr char kUpstartVariable[] = "UPSTART_JOB";

// sd_notify's protocol: one datagram. A name that begins with @ is no file. 0, or errno.
int SendTo(const std::string& name, std::string_view state) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (name.size() >= sizeof(address.sun_path)) return ENAMETOOLONG;
  std::copy(name.begin(), name.end(), address.sun_path);
  if (name.starts_with('@')) address.sun_path[0] = '\0';
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  const ssize_t sent = ::sendto(fd, state.data(), state.size(), MSG_NOSIGNAL,
                                reinterpret_cast<const sockaddr*>(&address), length);
  const int error = sent < 0 ? errno : 0;
  ::close(fd);
  return error;
}

}  // namespace

Supervisor::Supervisor(const config::Config& config, Logger& logger) : logger_(logger) {
  using config::Supervised;
  Supervised by = config.Enum<Supervised>("supervised");
  if (by == Supervised::kAuto) {
    by = Supervised::kNo;
    if (std::getenv(kSystemdVariable) != nullptr) by = Supervised::kSystemd;
    if (std::getenv(kUpstartVariable) != nullptr) by = Supervised::kUpstart;
  }
  if (by == Supervised::kSystemd) FindSystemd();
  if (by == Supervised::kUpstart) FindUpstart();
}

void Supervisor::FindSystemd() {
  const char* socket = std::getenv(kSystemdVariable);
  if (socket == nullptr || *socket == '\0')
    return logger_.Write(LogLevel::kWarning, "systemd supervision error: NOTIFY_SOCKET not found!");
  socket_ = socket;
  if (!Tell("STATUS=Holdfast is loading...\n")) return socket_.clear();
  name_ = "systemd";
  logger_.Write(LogLevel::kNotice,
                "Supervised by systemd. Please make sure you set appropriate values for "
                "TimeoutStartSec and TimeoutStopSec in your service unit.");
}

void Supervisor::FindUpstart() {
  if (std::getenv(kUpstartVariable) == nullptr)
    return logger_.Write(LogLevel::kWarning,
                         "upstart supervision requested, but UPSTART_JOB not found!");
  logger_.Write(LogLevel::kNotice, "supervised by upstart, will stop to signal readiness.");
  name_ = "upstart";
  static_cast<void>(std::raise(SIGSTOP));
}

bool Supervisor::Tell(std::string_view state) {
  const int error = SendTo(socket_, state);
  if (error == 0) return true;
  logger_.Write(LogLevel::kWarning,
                fmt::format("systemd supervision error: {}: {}", socket_, std::strerror(error)));
  return false;
}

void Supervisor::Ready() {
  if (!socket_.empty()) Tell("STATUS=Ready to accept connections\nREADY=1\n");
}

// Not before it is certain: systemd kills who does not end in time after this.
void Supervisor::Stopping() {
  if (!socket_.empty()) Tell("STOPPING=1\n");
}

}  // namespace holdfast::server
