// The host of a listener whose store is shared by several processes, any of which may own it next.
// It keeps a file up to date from which a successor restores the settings and the users.
//
// The Listening owns it. Start is called first, and then only the listener's single I/O thread uses
// it. If the file cannot be written after a command, that is logged and tried again later.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/config/value_text.h"
#include "holdfast/listen.h"
#include "holdfast/result.h"
#include "server/net/host_program.h"

namespace holdfast {
class Store;
}

namespace holdfast::server {

struct SharedPaths {
  std::string socket;
  std::string settings_file;
};

class SharedHost final : public HostProgram {
 public:
  SharedHost(Store& store, SharedPaths paths);

  // Writes the file. It fails only if no earlier owner has left one.
  Status Start();

  bool RequestShutdown() override { return false; }
  std::string_view SharedSocket() const override { return paths_.socket; }
  void AfterCommand(const commands::CommandEntry& entry) override;

 private:
  Status SaveIfChanged();
  void ReportFailure(const Error& error);

  Store& store_;
  const SharedPaths paths_;
  // These three describe what the file contains.
  std::vector<config::Value> saved_values_;
  size_t saved_set_count_ = 0;  // Setting a parameter to its default can change its meaning.
  uint64_t saved_users_generation_ = 0;
  bool failing_ = false;
};

// Implements hf_listen_shared. It is defined in listen.cc.
Result<std::unique_ptr<Listening>> ListenShared(Db& db, SharedPaths paths);

// Returns the value as CONFIG GET would show it if a store were opened with this setting.
Result<std::string> CanonicalSetting(const std::string& name, const std::string& value);

}  // namespace holdfast::server
