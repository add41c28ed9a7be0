// Who started the process and wants to be told that it serves: systemd (Type=notify) or upstart, by
// the parameter `supervised`. Owned by main(). Nobody there, or one that cannot be told, is
// reported and changes nothing else.
#pragma once

#include <string>
#include <string_view>

#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::server {

class Supervisor {
 public:
  // Tells upstart by stopping the process, until it is told to go on.
  Supervisor(const config::Config& config, Logger& logger);

  // The process stays in the foreground, whatever `daemonize` says.
  bool present() const { return name_ != kNobody; }
  // As INFO names it: "systemd", "upstart", "no".
  std::string_view name() const { return name_; }
  // Any thread.
  void Ready();
  void Stopping();

 private:
  void FindSystemd();
  void FindUpstart();
  bool Tell(std::string_view state);

  Logger& logger_;
  static constexpr std::string_view kNobody = "no";
  std::string_view name_ = kNobody;
  std::string socket_;  // systemd's; empty: it is not there
};

}  // namespace holdfast::server
