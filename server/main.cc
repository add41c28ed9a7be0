// holdfast-server: configuration, store, server, in this order; stops with the log synced.
//   holdfast-server [conf file] [-] [--name value]...
//   holdfast-server cluster VERB [operands] [conf file] [--name value]...
//   holdfast-server health     (only in the container image)
#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "aof/posix_file_system.h"
#include "engine/commands/spec/version.h"
#include "engine/config/conf_file.h"
#include "engine/config/memory_rules.h"
#include "engine/persistence/directory/start_advice.h"
#include "engine/persistence/directory/temporary_places.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "engine/system_clock.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"
#include "holdfast/thread_stack.h"
#include "server/allocator.h"
#include "server/cluster/bootstrap/group_node.h"
#include "server/cluster/cli/cluster_command.h"
#include "server/cluster/files/node_directory.h"
#include "server/crash_report.h"
#include "server/monitor/health_socket.h"
#include "server/monitor/monitor.h"
#include "server/net/server.h"
#include "server/net/tls_dialer.h"
#include "server/node_service.h"
#include "server/process/container_check.h"
#include "server/process/container_settings.h"
#include "server/process/file_limit.h"
#include "server/process/password_variables.h"
#include "server/process/pid_file.h"
#include "server/process/process_settings.h"
#include "server/process/server_log.h"
#include "server/process/start_summary.h"
#include "server/process/startup_checks.h"
#include "server/process/stop_signals.h"
#include "server/process/supervisor.h"
#include "server/usage.h"

namespace {

using holdfast::LogLevel;
using holdfast::config::Config;
using holdfast::server::ServerLog;
using holdfast::server::Supervisor;

// As long as a server may take to end that has closed its port.
constexpr auto kLockPatience = std::chrono::seconds(10);
// Commands wait this long for the data to be loaded before they are answered with LOADING. With
// little to load they wait longer, because only a busy machine can make such a start slow.
constexpr auto kLoadingWait = std::chrono::milliseconds(500);
constexpr auto kSmallLoadingWait = std::chrono::milliseconds(2000);
constexpr uint64_t kSmallLoadBytes = uint64_t{16} << 20;

std::string Product() { return fmt::format("Holdfast {}", holdfast::commands::kHoldfastVersion); }

// Installers parse this line if they have started the program under the name of Redis or Valkey.
std::string VersionLine() {
  const std::string_view name = program_invocation_short_name;
  if (name != "redis-server" && name != "valkey-server") return Product() + "\n";
  return fmt::format("Redis server v={} sha=00000000:0 malloc=jemalloc bits=64 build=0 ({})\n",
                     holdfast::commands::kCompatibleVersion, Product());
}

// Every user can read the arguments of a process. `secrets` refer to those of main().
void HideFromProcessList(std::span<const std::string_view> secrets) {
  for (const std::string_view secret : secrets)
    std::fill_n(const_cast<char*>(secret.data()), secret.size(), '*');
}

// Returns the exit status if the program ends here.
std::optional<int> ApplyEnvironment(Config& config) {
  const bool is_in_image = holdfast::server::RunsInContainerImage();
  holdfast::Status applied = holdfast::server::ApplyPasswordVariables(config);
  if (applied && is_in_image) applied = holdfast::server::RefusePasswordOfOtherImage(config);
  if (!applied) {
    fmt::print(stderr, "{} {}\n", Product(), applied.error().message);
    return 1;
  }
  if (is_in_image) holdfast::server::ApplyContainerSettings(config);
  config.TrySetProcessMemory(holdfast::config::ReadProcessMemory());
  return std::nullopt;
}

// Returns the exit status if the program ends here. Otherwise the configuration is complete.
std::optional<int> LoadConfig(std::span<const std::string_view> arguments, Config& config,
                              holdfast::FileSystem& files) {
  const holdfast::config::CommandLine line = holdfast::config::ParseCommandLine(arguments);
  HideFromProcessList(line.secrets);
  if (line.show_version || line.show_help) {
    fmt::print("{}", line.show_version ? VersionLine() : holdfast::server::kServerUsage);
    return 0;
  }
  const char* compatible = std::getenv("HOLDFAST_REDIS_COMPATIBLE");
  if (compatible != nullptr && std::string_view(compatible) == "1")
    config.SetDefault("redis-compatible", 1);
  std::string input;
  if (line.read_stdin) input.assign(std::istreambuf_iterator<char>(std::cin), {});
  const auto loaded = holdfast::config::LoadConfiguration(config, files, line, input);
  if (loaded) {
    const std::string directory[] = {holdfast::config::AbsolutePath(config.Text("dir"))};
    HF_CHECK(config.SetAtStart("dir", directory));
    return ApplyEnvironment(config);
  }
  fmt::print(stderr, "{}", loaded.error().Block(Product()));
  return 1;
}

// Runs `holdfast-server cluster ARGUMENTS`, and returns the exit status.
int RunClusterTool(std::span<const std::string_view> arguments, const holdfast::StoreParts& parts) {
  const auto command = holdfast::cluster::ParseClusterCommand(arguments);
  if (!command) return holdfast::cluster::ReportFailure(command.error());
  if (const auto status = LoadConfig(command->configuration, *parts.config, *parts.file_system))
    return *status;
  return holdfast::cluster::RunClusterCommand(*command, parts);
}

// Runs `holdfast-server health`, and returns the exit status.
int RunHealthCheck(const std::string& socket_name) {
  const holdfast::Status ready = holdfast::monitor::AskForHealth(socket_name);
  fmt::print("{}\n", ready ? "The server is ready." : ready.error().message);
  return ready ? 0 : 1;
}

void Daemonize() {
  if (::fork() != 0) ::_exit(0);
  ::setsid();
  const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  for (int i = 0; i < 3 && null >= 0; ++i) ::dup2(null, i);
  holdfast::server::AllocateAfterFork();
}

std::optional<LogLevel> LevelOf(const Config& config) {
  const auto level = config.Enum<holdfast::config::LogLevel>("loglevel");
  if (level == holdfast::config::LogLevel::kNothing) return std::nullopt;
  return static_cast<LogLevel>(level);
}

// The directory of a new store is not there yet.
holdfast::Status OpenLog(const Config& config, holdfast::FileSystem& files, ServerLog& log) {
  const std::string path = config.Path("logfile");
  if (path != config.Text("logfile")) HF_TRY_STATUS(files.CreateDirectory(config.Text("dir")));
  return log.Open(path);
}

holdfast::Status Announce(Config& config, holdfast::FileSystem& files, ServerLog& log) {
  log.Write(LogLevel::kNotice, Product() + " starts");
  const std::string lowered = HF_TRY(holdfast::server::FitClientsToFiles(config));
  if (!lowered.empty()) log.Write(LogLevel::kWarning, lowered);
  for (const std::string& finding : holdfast::server::CheckMachine(config, files))
    log.Write(LogLevel::kWarning, finding);
  holdfast::server::ReportPasswordVariables(log);
  holdfast::server::ReportContainerSettings(config, log);
  holdfast::server::WarnIfContainerIsTooSmall(config, log);
  std::string inert;
  for (const std::string& setting : config.InertSettings()) inert += " '" + setting + "'";
  if (!inert.empty())
    log.Write(LogLevel::kWarning, "these parameters are accepted but have no effect:" + inert);
  config.ReportTo(log);
  return {};
}

int Fail(ServerLog& log, const holdfast::StoreParts& parts, const holdfast::Error& error) {
  log.Write(LogLevel::kWarning, holdfast::WithAdvice(error, parts).message);
  return 1;
}

// Reads the log beside the serving threads, and ends them if it cannot be read.
class Recovery {
 public:
  Recovery(holdfast::Store& store, holdfast::server::Server& server, Supervisor& supervisor,
           ServerLog& log)
      : store_(store), thread_(holdfast::NewThread([this, &server, &supervisor, &log] {
          holdfast::NameThisThread("recovery");
          recovered_ = store_.Recover();
          done_.store(true);
          if (recovered_) {
            log.Write(LogLevel::kNotice, "Ready to accept connections");
            server.ReleaseClients();
            supervisor.Ready();
          } else {
            server.Stop();
          }
        })) {}
  Recovery(const Recovery&) = delete;
  Recovery& operator=(const Recovery&) = delete;
  ~Recovery() { static_cast<void>(Finish()); }

  // Nobody serves any more. Ok, too, if it was this that ended it: nothing of the log was touched.
  holdfast::Status Finish() {
    if (!thread_.joinable()) return recovered_;
    const bool ends_it = !done_.load();
    store_.CancelRecovery();
    thread_.join();
    const bool cancelled =
        !recovered_ && recovered_.error().code == holdfast::ErrorCode::kUnavailable;
    if (ends_it && cancelled) recovered_ = {};
    return recovered_;
  }

 private:
  holdfast::Store& store_;
  holdfast::Status recovered_;
  std::atomic<bool> done_{false};
  std::thread thread_;
};

// The kernel closes sockets in any order: who sees its connection end must find the port closed
// too.
[[noreturn]] void LeaveAtOnce(holdfast::server::Server& server, const std::string& pid_file) {
  server.StopListening();
  if (!pid_file.empty()) holdfast::server::RemovePidFile(pid_file);
  std::_Exit(0);
}

// The store and the server around it, from the start to the exit status.
class Service {
 public:
  Service(const holdfast::StoreParts& parts, Supervisor& supervisor, ServerLog& log)
      : parts_(parts), config_(*parts.config), supervisor_(supervisor), log_(log) {}

  holdfast::Status Start() {
    try {
      return StartParts();
    } catch (const std::exception& error) {
      return holdfast::CouldNotStart(error);
    }
  }

  // Nothing catches an exception from here on. It is a crash on any thread, and is reported with
  // the backtrace of the place that threw it.
  int Run() {
    server_->Run();
    monitor_.Stop();
    settings_.reset();
    store_->log().LetWaitersGo();  // The thread of the signals may be waiting for a snapshot.
    signals_.reset();
    std::signal(SIGTERM, SIG_IGN);  // it is being obeyed; SIGINT insists, and ends the process
    const holdfast::Status recovered = recovery_->Finish();
    const holdfast::Status closed = store_->Close();
    if (!pid_file_.empty()) holdfast::server::RemovePidFile(pid_file_);
    if (!recovered) return Fail(log_, parts_, recovered.error());
    if (!closed) {
      log_.Write(LogLevel::kWarning, closed.error().message);
      return 1;
    }
    log_.Write(LogLevel::kWarning, "Holdfast is now ready to exit, bye bye...");
    return 0;
  }

 private:
  holdfast::Status StartParts() {
    HF_TRY_STATUS(monitor_.Start(config_, log_));
    store_ = HF_TRY(holdfast::Store::Create(parts_));
    server_.emplace(*store_, config_, log_,
                    holdfast::server::ServerOptions{
                        .io_threads = holdfast::server::IoThreadCount(config_),
                        .is_spare_file = holdfast::server::IsSpareFile,
                        .explains_default_bind =
                            holdfast::server::RunsInContainerImage() && !config_.IsSet("bind")});
    const bool small = store_->log().Load().total_bytes <= kSmallLoadBytes;
    server_->HoldClients(small ? kSmallLoadingWait : kLoadingWait);
    HF_TRY_STATUS(server_->Listen());
    holdfast::server::WriteStartSummary(
        config_, {.has_cold_tier = store_->keyspace().cold_store() != nullptr}, log_);
    settings_.emplace(config_, log_);
    pid_file_ = holdfast::server::PidFilePath(config_, supervisor_.present());
    store_->log().set_shutdown_handler([this](holdfast::Shutdown::Ending ending) {
      supervisor_.Stopping();
      if (ending == holdfast::Shutdown::Ending::kAtOnce) LeaveAtOnce(*server_, pid_file_);
      store_->EndScripts();  // An I/O thread cannot stop while it runs one.
      server_->Stop();
    });
    signals_.emplace(server_->context(), config_, log_, [this](const auto& request) {
      static_cast<void>(store_->log().RequestShutdown(request));
    });
    server_->StartThreads();
    monitor_.Attach([this](const holdfast::monitor::StoreUse& use) { use(*store_); });
    holdfast::server::WritePidFileOrWarn(pid_file_, log_);
    recovery_.emplace(*store_, *server_, supervisor_, log_);
    return {};
  }

  const holdfast::StoreParts parts_;
  Config& config_;
  Supervisor& supervisor_;
  ServerLog& log_;
  std::string pid_file_;
  std::unique_ptr<holdfast::Store> store_;
  std::optional<holdfast::server::Server> server_;
  holdfast::monitor::Monitor monitor_;
  std::optional<holdfast::server::ProcessSettings> settings_;
  std::optional<holdfast::server::StopSignals> signals_;
  std::optional<Recovery> recovery_;
};

// Without `cluster-initial-group`, the data directory decides whether this is a node of a cluster.
// It returns the exit status.
int Serve(const holdfast::StoreParts& parts, Supervisor& supervisor, ServerLog& log) {
  Config& config = *parts.config;
  if (auto lasting = holdfast::RefuseTemporaryDataDirectory(parts); !lasting)
    return Fail(log, {.config = &config}, lasting.error());
  if (holdfast::cluster::HasInitialGroup(config))
    return holdfast::server::RunNodeService(parts, std::nullopt, supervisor);
  auto identity = holdfast::cluster::ReadNodeIdentity(parts);
  if (!identity) {
    log.Write(LogLevel::kWarning, holdfast::server::NodeAdvice(identity.error(), parts));
    return 1;
  }
  if (identity->has_value()) return holdfast::server::RunNodeService(parts, *identity, supervisor);
  // A node whose volume is missing must not serve an empty store at the cluster's address.
  if (!config.Text("cluster-tls-cert-file").empty()) {
    return Fail(log, parts,
                {holdfast::ErrorCode::kInvalidArgument,
                 "cluster-tls-cert-file is set, but the data directory does not belong to a "
                 "cluster. Run 'holdfast-server cluster init', 'join' or 'replace' with this "
                 "configuration, set cluster-initial-group, or remove the parameter to run "
                 "standalone"});
  }
  if (config.Bool("cluster-enabled")) {
    log.Write(LogLevel::kWarning,
              "cluster-enabled is set, but the data directory does not belong to a cluster, so the "
              "server runs standalone. Stop it and run 'holdfast-server cluster init' or "
              "'holdfast-server cluster join' with this configuration to make it a node.");
  }
  holdfast::StoreParts standalone = parts;
  standalone.may_use_private_folder = true;
  Service service(standalone, supervisor, log);
  if (auto started = service.Start(); !started) return Fail(log, parts, started.error());
  return service.Run();
}

}  // namespace

int main(int argc, char** argv) {
  holdfast::aof::KeepStandardDescriptors();
  holdfast::UseLargeStacksByDefault();
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);  // a file that reaches `ulimit -f` is a write error
  std::signal(SIGHUP, SIG_IGN);
  Config config;
  holdfast::aof::PosixFileSystem files;
  holdfast::SystemClock clock;
  holdfast::SystemRandom random;
  holdfast::StoreParts parts{
      .config = &config, .clock = &clock, .random = &random, .file_system = &files};
  const std::vector<std::string_view> arguments(argv + 1, argv + argc);
  if (!arguments.empty() && arguments[0] == "cluster")
    return RunClusterTool(std::span(arguments).subspan(1), parts);
  if (arguments.size() == 1 && arguments[0] == "health") {
    if (const std::string name = holdfast::monitor::HealthSocketName(); !name.empty())
      return RunHealthCheck(name);
  }
  if (const auto status = LoadConfig(arguments, config, files)) return *status;
  ServerLog log;
  log.SetLevel(LevelOf(config));
  if (holdfast::server::RunsInContainerImage()) {
    if (auto usable = holdfast::server::PrepareContainerVolume(config); !usable)
      return Fail(log, {.config = &config}, usable.error());
  }
  if (auto opened = OpenLog(config, files, log); !opened)
    return Fail(log, {.config = &config}, opened.error());
  const holdfast::server::CrashReport crash_report(config, log);
  const auto level =
      config.AfterChange({"loglevel"}, [&log](const Config& now) { log.SetLevel(LevelOf(now)); });
  holdfast::server::AllocatorMode allocator(config);
  const auto memory = config.AfterChange({"maxmemory"}, [&](const Config& now) {
    allocator.Follow(/*used_bytes=*/0);
    holdfast::server::WarnIfContainerIsTooSmall(now, log);
  });
  parts.watch_memory = [&allocator](uint64_t used_bytes) { allocator.Follow(used_bytes); };
  Supervisor supervisor(config, log);
  if (config.Bool("daemonize") && !supervisor.present()) Daemonize();
  if (auto fit = Announce(config, files, log); !fit)
    return Fail(log, {.config = &config}, fit.error());
  holdfast::server::TlsDialer dialer(config);
  const auto authorities =
      config.AfterChange({"tls-ca-cert-dir", "tls-ca-cert-file", "tls-extra-ca-certs"},
                         [&dialer](const Config&) { dialer.NoteCaFolders(); });
  parts.dialer = &dialer;
  parts.logger = &log;
  parts.lock_patience = kLockPatience;
  parts.supervised = supervisor.name();
  return Serve(parts, supervisor, log);
}
