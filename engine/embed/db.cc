#include "holdfast/db.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "aof/check/scratch_directory.h"
#include "engine/config/conf_line.h"
#include "engine/config/config_table.h"
#include "engine/config/loss_report.h"
#include "engine/config/storage_rules.h"
#include "engine/embed/embedded_parts.h"
#include "engine/embed/embedded_session.h"
#include "engine/embed/exit_registration.h"
#include "engine/embed/listener_registry.h"
#include "engine/embed/session_door.h"
#include "engine/execution/added_commands.h"
#include "engine/execution/execution.h"
#include "engine/store.h"
#include "engine/support/mutex.h"
#include "engine/support/open_files.h"
#include "holdfast/cluster.h"
#include "holdfast/logger.h"

namespace holdfast {
namespace {

// Only holdfast-server reads these parameters. ListenOptions replaces the first three.
constexpr std::string_view kOfServers[] = {"bind",
                                           "port",
                                           "io-threads",
                                           "daemonize",
                                           "supervised",
                                           "pidfile",
                                           "logfile",
                                           "shutdown-on-sigterm",
                                           "shutdown-on-sigint",
                                           "crash-log-enabled",
                                           "oom-score-adj",
                                           "oom-score-adj-values",
                                           "metrics-port",
                                           "metrics-tls"};

// These parameters, and those of TLS, apply to the clients of a listener.
constexpr std::string_view kOfListeners[] = {"tcp-backlog",     "unixsocket", "unixsocketperm",
                                             "unixsocketgroup", "timeout",    "tcp-keepalive",
                                             "protected-mode",  "maxclients", "maxmemory-clients"};

bool IsOfServers(const config::ConfigRow& row) {
  return std::ranges::find(kOfServers, row.name) != std::end(kOfServers);
}

// A TLS parameter that nothing reads is reported as one without effect instead.
bool IsOfListeners(const config::ConfigRow& row) {
  const bool is_of_tls = row.name.starts_with("tls-") && (row.flags & config::kInert) == 0;
  return is_of_tls || std::ranges::find(kOfListeners, row.name) != std::end(kOfListeners);
}

// Lists the settings whose parameter is `selected`, for a message.
std::string QuoteSettings(const Options& options, bool (*selected)(const config::ConfigRow&)) {
  std::string text;
  for (const auto& [name, value] : options.settings) {
    const auto row = config::FindRow(name);
    if (!row || !selected(config::kRows[row->index])) continue;
    text += fmt::format(" '{} {}'", name, config::Config::IsSensitive(name) ? "(redacted)" : value);
  }
  return text;
}

// The program may go to another folder later, as daemons do. (Names on a file system of the
// caller's are his.)
std::string HomeOf(const Options& options) {
  if (options.file_system != nullptr) return options.directory;
  std::error_code failed;
  const std::filesystem::path home = std::filesystem::absolute(options.directory, failed);
  return failed ? options.directory : home.string();
}

// An open store with all that it needs.
class EmbeddedStore {
 public:
  Status Start(const Options& options) {
    HF_TRY_STATUS(parts_.Prepare(options));
    HF_TRY_STATUS(CheckOpenFileLimit());
    store_ = HF_TRY(Store::Open(parts_.parts()));
    if (Logger* logger = parts_.parts().logger) {
      config::ReportLossesAtStart(store_->config(),
                                  {.has_cold_tier = store_->cold_tier() != nullptr}, *logger);
    }
    door_ = std::make_shared<SessionDoor>(*store_);
    return exit_.Register({.stop_clients = [this] { StopClientsAtExit(); },
                           .save = [this] { static_cast<void>(Close()); }});
  }
  void StopListeners() {
    store_->EndScripts();  // Otherwise a listener would wait for the reply of an endless script.
    listeners_->StopAllAndClose();
  }
  Status Close() {
    const ExitRegistration::Closing closing(exit_);
    HF_TRY_STATUS(listeners_->Close());
    store_->EndScripts();  // the door waits for who runs them
    door_->Close();
    const MutexLock lock(closing_mutex_);
    return store_->Close();
  }

  const std::shared_ptr<SessionDoor>& door() const { return door_; }
  const std::shared_ptr<ListenerRegistry>& listeners() const { return listeners_; }
  Store& store() { return *store_; }

 private:
  Status CheckOpenFileLimit() {
    const uint64_t limit = OpenFileLimit();
    if (!config::KeepsTier(*parts_.parts().config) || limit > FilesOfStore(limit, true)) return {};
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the process may open only {} files, which is too few for a store "
                                 "with a cold tier; raise the limit with 'ulimit -n 1024'",
                                 limit));
  }

  void StopClientsAtExit() {
    parts_.SilenceLogger();
    StopListeners();
    door_->Close();
  }

  EmbeddedParts parts_;
  std::unique_ptr<Store> store_;
  std::shared_ptr<SessionDoor> door_;  // the sessions have it too
  const std::shared_ptr<ListenerRegistry> listeners_ = std::make_shared<ListenerRegistry>();
  Mutex closing_mutex_;  // The exit handler and the program may close the store at the same time.
  ExitRegistration exit_;
};

class OpenDb final : public Db {
 public:
  explicit OpenDb(std::unique_ptr<EmbeddedStore> parts) : parts_(std::move(parts)) {}
  ~OpenDb() override {
    if (!parts_->door()->InForkedChild()) parts_->StopListeners();
    static_cast<void>(OpenDb::Close());
    // To end the parts in a forked child would join threads that are not there, and remove files
    // that the parent has in use.
    if (parts_->door()->InForkedChild()) static_cast<void>(parts_.release());
  }

  std::unique_ptr<DbSession> NewSession() override {
    return std::make_unique<EmbeddedSession>(parts_->door());
  }
  Status Close() override { return parts_->door()->InForkedChild() ? Status{} : parts_->Close(); }
  Status AddCommand(CommandDeclaration declaration, CommandHandler handler) override {
    HF_TRY_STATUS(IsOpen());
    return added_commands().Add(std::move(declaration), std::move(handler));
  }
  Status RemoveCommand(std::string_view name) override {
    HF_TRY_STATUS(InItsProcess());
    return added_commands().Remove(name);
  }
  Status LoadModule(const std::string& path, std::span<const std::string> args) override {
    HF_TRY_STATUS(IsOpen());
    const auto turn = HF_TRY(added_commands().TakeTurn());
    return parts_->store().modules().Load({.path = path, .args = {args.begin(), args.end()}},
                                          false);
  }
  Status UnloadModule(std::string_view name) override {
    HF_TRY_STATUS(InItsProcess());
    const auto turn = HF_TRY(added_commands().TakeTurn());
    return parts_->store().modules().Unload(name);
  }
  Store& store() override { return parts_->store(); }
  Result<std::shared_ptr<ListenerRegistry>> Listeners() const {
    HF_TRY_STATUS(IsOpen());
    return parts_->listeners();
  }

 private:
  Status InItsProcess() const {
    if (!parts_->door()->InForkedChild()) return {};
    return MakeError(ErrorCode::kUnavailable, "the store belongs to the process that opened it");
  }
  Status IsOpen() const {
    HF_TRY_STATUS(InItsProcess());
    if (!parts_->door()->Closed()) return {};
    return MakeError(ErrorCode::kUnavailable, "the store was closed");
  }
  AddedCommands& added_commands() { return parts_->store().execution().added_commands(); }

  std::unique_ptr<EmbeddedStore> parts_;
};

std::unexpected<Error> RefusePersistence() {
  return MakeError(ErrorCode::kInvalidArgument,
                   "a store without a directory persists nothing, so it cannot take the settings "
                   "dir, appendonly yes or save; pass the path as the store's directory");
}

Status CheckPersistsNothing(const config::Config& config) {
  if ((config.IsSet("appendonly") && config.Bool("appendonly")) ||
      (config.IsSet("save") && !config.SavePoints().empty()))
    return RefusePersistence();
  return {};
}

}  // namespace

Status EmbeddedParts::Prepare(const Options& options) {
  HF_TRY_STATUS(ExitRegistration::CheckNotExiting());
  config_.SetDefault("port", 0);  // nobody listens, and INFO says so
  for (const auto& [name, value] : options.settings) HF_TRY_STATUS(Set(name, value));
  if (options.directory.empty()) HF_TRY_STATUS(KeepNothing());
  const std::string directory = options.directory.empty() ? scratch_.path() : HomeOf(options);
  if (!directory.empty()) {
    HF_TRY_STATUS(Set("dir", directory));
    uninherited_files_.emplace(directory, config_.Text("appenddirname"),
                               config_.Text("dbfilename"));
  }
  if (options.file_system != nullptr) HF_TRY_STATUS(LeaveTheMachineAlone());
  if (options.logger != nullptr) {
    logger_.emplace(level_filter_.emplace(config_, *options.logger));
    ReportWithoutEffect(options);
    config_.ReportTo(*logger_);
  }
  memory_share_.emplace(config_);
  parts_ = {.config = &config_,
            .clock = options.clock != nullptr ? options.clock : &clock_,
            .random = options.random != nullptr ? options.random : &random_,
            .file_system = options.file_system != nullptr ? options.file_system : &file_system_,
            .logger = logger_ ? &*logger_ : nullptr,
            .in_memory = directory.empty(),
            .dialer = &dialer_,
            .watch_memory = [this](uint64_t) {
              memory_share_->Follow();
              memory_share_->ReturnFreedPages();
            }};
  return {};
}

Status EmbeddedParts::Set(const std::string& name, const std::string& value) {
  std::optional<std::vector<std::string>> words = std::vector{value};
  // A value such as "3600 1" for `save` consists of several words, but "" is a word of its own.
  const auto row = config::FindRow(name);
  if (row && config::TakesManyArguments(config::kRows[row->index].kind) && !value.empty())
    words = config::SplitArguments(value);
  if (!words) return MakeError(ErrorCode::kInvalidArgument, name + ": unbalanced quotes");
  if (auto set = config_.SetAtStart(name, *words); !set)
    return MakeError(ErrorCode::kInvalidArgument, fmt::format("{}: {}", name, set.error()));
  return {};
}

void EmbeddedParts::SilenceLogger() {
  if (level_filter_) level_filter_->Silence();
}

void EmbeddedParts::ReportWithoutEffect(const Options& options) {
  std::string settings;
  for (const std::string& setting : config_.InertSettings()) settings += " '" + setting + "'";
  settings += QuoteSettings(options, IsOfServers);
  if (!settings.empty()) {
    logger_->Write(LogLevel::kWarning,
                   "These settings have no effect in an embedded store:" + settings);
  }
  if (const std::string later = QuoteSettings(options, IsOfListeners); !later.empty())
    logger_->Write(LogLevel::kNotice, "These settings apply only while the store listens:" + later);
}

// On a file system of the caller's there is a tier only if it is asked for by name.
Status EmbeddedParts::LeaveTheMachineAlone() {
  using config::EvictionAction;
  config_.SetDefault("eviction-action", static_cast<int64_t>(EvictionAction::kDrop));
  const bool spills = config_.Enum<EvictionAction>("eviction-action") == EvictionAction::kSpill;
  return spills ? Status{} : Set("save", "");
}

// Without a directory of its own a store may still have more than fits in memory, for as long as
// it is open.
Status EmbeddedParts::KeepNothing() {
  if (config_.IsSet("dir")) return RefusePersistence();
  HF_TRY_STATUS(CheckPersistsNothing(config_));
  HF_TRY_STATUS(Set("appendonly", "no"));
  HF_TRY_STATUS(Set("save", ""));
  const bool spills = config_.IsSet("eviction-action") && config::KeepsTier(config_);
  if (!spills) return {};
  scratch_ = HF_TRY(aof::ScratchDirectory::Make());
  // The store takes this directory for a lasting one, so it would not refuse these changes itself.
  stays_transient_ = config_.OnChange({"appendonly", "save"}, CheckPersistsNothing);
  return {};
}

Result<std::shared_ptr<ListenerRegistry>> ListenersOf(Db& db) {
  const auto* open = dynamic_cast<const OpenDb*>(&db);
  if (open != nullptr) return open->Listeners();
  return MakeError(ErrorCode::kUnsupported,
                   "only a standalone Db that Db::Open has returned can listen; a node of a "
                   "cluster has the option client_port instead");
}

Result<std::unique_ptr<Db>> Db::Open(const Options& options) {
  const ExitRegistration::Opening opening;
  if (options.cluster != nullptr) return options.cluster->Open(options);
  auto parts = std::make_unique<EmbeddedStore>();
  HF_TRY_STATUS(parts->Start(options));
  return std::make_unique<OpenDb>(std::move(parts));
}

}  // namespace holdfast
