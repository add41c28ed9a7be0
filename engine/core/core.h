// Holds what all parts of one store share: the keyspace, command table, configuration, clock,
// random source, file system, logger, statistics, clients and LogHandle. A part that needs only a
// few of these takes just those. The Store owns it and fills it in. Nothing here is global, so a
// process can have several. Any thread may call it, except where noted.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string_view>

#include "engine/acl/users.h"
#include "engine/commands/spec/command_table.h"
#include "engine/config/config.h"
#include "engine/core/eviction_rules.h"
#include "engine/core/failure_causes.h"
#include "engine/core/idle_detector.h"
#include "engine/core/log_handle.h"
#include "engine/core/write_verdict.h"
#include "engine/keyspace/keyspace.h"
#include "engine/pubsub/registry.h"
#include "engine/session/clients.h"
#include "engine/stats/statistics.h"
#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "holdfast/logger.h"
#include "holdfast/random.h"

namespace holdfast {

class ChangeFeed;
class ClusterRole;
class MapKeeper;
class PositionKeeper;
class SettingsKeeper;

namespace commands {
class Dialer;
}

// These are the dependencies and options of a store. The objects must outlive the store.
struct StoreParts {
  config::Config* config = nullptr;
  Clock* clock = nullptr;
  RandomSource* random = nullptr;
  FileSystem* file_system = nullptr;
  Logger* logger = nullptr;   // It may be null.
  bool in_memory = false;     // The store has no data directory, and must not create one.
  size_t replay_workers = 0;  // So many threads replay the log at startup. 0 chooses automatically.
  // The store waits this long for a locked data directory, whose owner may be about to exit.
  std::chrono::milliseconds lock_patience{0};
  // INFO shows this as the supervisor of the process.
  std::string_view supervised = "no";
  // It is null in a standalone store. In a cluster, the node keeps the log and replays it.
  ClusterRole* role = nullptr;
  // If it is null, the store opens no connections, so REPLICAOF and MIGRATE reach no server.
  commands::Dialer* dialer = nullptr;
  // A standalone store keeps a cluster's shared settings in its snapshots, without using them.
  bool keeps_shared_settings = false;
  // It lets a store without persistence leave the data directory unlocked for other servers.
  bool may_use_private_folder = false;
  // If it is set, a background thread calls it with the used memory, several times a second while
  // the store is busy.
  std::function<void(uint64_t used_bytes)> watch_memory = nullptr;
  // It is never null. Code that fails notes the cause here, for the advice after a failed start.
  std::shared_ptr<FailureCauses> failures = std::make_shared<FailureCauses>();
};

class Core {
 public:
  explicit Core(const StoreParts& parts);
  ~Core();
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  keyspace::Keyspace& keyspace() { return *keyspace_; }
  const commands::CommandTable& table() const { return table_; }
  commands::CommandTable& changing_table() { return table_; }  // Use it to add commands.
  acl::Users& users() { return users_; }
  config::Config& config() { return *parts_.config; }
  FailureCauses& failures() const { return *parts_.failures; }
  commands::Clients& clients() { return clients_; }
  commands::Statistics& statistics() { return statistics_; }
  Clock& clock() { return *parts_.clock; }
  RandomSource& random() { return *parts_.random; }
  FileSystem& file_system() { return *parts_.file_system; }
  const StoreParts& parts() const { return parts_; }
  bool in_memory() const { return parts_.in_memory; }
  ClusterRole* role() const { return parts_.role; }  // It is null in a standalone store.
  pubsub::Registry& pubsub() { return pubsub_; }
  LogHandle& log() { return log_; }
  const LogHandle& log() const { return log_; }
  ChangeFeed& feed() { return *feed_; }
  PositionKeeper& position() { return *position_; }
  SettingsKeeper& settings() { return *settings_; }
  MapKeeper& map() { return *map_; }
  SharedEvictionRules& eviction_rules() { return eviction_rules_; }
  IdleDetector& idle_detector() { return idle_detector_; }
  WriteVerdict& write_verdict() { return write_verdict_; }

  // Writes a line to the server's log. It does nothing if the store has no logger.
  void Report(LogLevel level, std::string_view line) {
    if (parts_.logger != nullptr) parts_.logger->Write(level, line);
  }
  Logger* logger() { return parts_.logger; }  // It may be null.

  // While the store loads its data, only commands with the flag `loading` run. An Executor notices
  // the end of loading only between two batches of commands.
  bool loading() const { return loading_.load(std::memory_order_acquire); }
  void set_loading(bool loading) { loading_.store(loading, std::memory_order_release); }
  // During an import, the data comes from files that are not the store's own and can be read again.
  bool importing() const { return importing_.load(std::memory_order_relaxed); }
  void set_importing(bool importing) { importing_.store(importing, std::memory_order_relaxed); }

  // Applies the `rename-command` directives. Call it before any other thread uses the table.
  Status RenameCommands() {
    for (const auto& [name, new_name] : config().directives().renamed_commands) {
      if (auto renamed = table_.Rename(name, new_name); !renamed) {
        std::string message = "rename-command ";
        message.append(name).append(" \"").append(new_name).append("\": ");
        return MakeError(renamed.error().code, message.append(renamed.error().message));
      }
    }
    return {};
  }

  // Call it once, before the first call of keyspace(). The constructor cannot create the keyspace,
  // because the seed comes from the data directory.
  void MakeKeyspace(const memtable::HashSeed& seed) {
    keyspace_ = std::make_unique<keyspace::Keyspace>(keyspace::KeyspaceOptions{
        .seed = seed, .databases = static_cast<int>(config().Integer("databases"))});
  }
  // Sets the writer, and counts the log's memory in the memory budget.
  void SetLogWriter(aof::LogFront* writer) {
    log_.set_writer(writer);
    log_.ReserveIn(keyspace_->budget());
  }

 private:
  const StoreParts parts_;
  commands::CommandTable table_;
  acl::Users users_{table_};
  commands::Statistics statistics_;
  commands::Clients clients_;
  pubsub::Registry pubsub_;
  std::unique_ptr<keyspace::Keyspace> keyspace_;
  LogHandle log_;
  std::unique_ptr<ChangeFeed> feed_;
  std::unique_ptr<PositionKeeper> position_;
  std::unique_ptr<SettingsKeeper> settings_;
  std::unique_ptr<MapKeeper> map_;
  SharedEvictionRules eviction_rules_;
  WriteVerdict write_verdict_;
  IdleDetector idle_detector_;
  std::atomic<bool> loading_{false};
  std::atomic<bool> importing_{false};
};

}  // namespace holdfast
