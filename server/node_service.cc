#include "server/node_service.h"

#include <asio/io_context.hpp>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/persistence/directory/start_advice.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "server/cluster/bootstrap/group_node.h"
#include "server/cluster/node/node_settings.h"
#include "server/cluster/node/served_node.h"
#include "server/cluster/raft/libraft.h"
#include "server/monitor/monitor.h"
#include "server/process/file_limit.h"
#include "server/process/pid_file.h"
#include "server/process/process_settings.h"
#include "server/process/start_summary.h"
#include "server/process/stop_signals.h"

namespace holdfast::server {

// The node has not been able to repair itself.
std::string NodeAdvice(const Error& error, const StoreParts& parts) {
  if (error.code != ErrorCode::kCorruption) return WithAdvice(error, parts).message;
  if (parts.failures->Of(error) == FailureCause::kDamageWithAdvice) return error.message;
  return error.message +
         "; if a majority of the members is intact, empty the data directory and use "
         "'holdfast-server cluster replace'";
}

namespace {

class NodeService {
 public:
  NodeService(const StoreParts& parts, Supervisor& supervisor)
      : parts_(parts),
        config_(*parts.config),
        log_(*parts.logger),
        supervisor_(supervisor),
        pid_file_(PidFilePath(config_, supervisor.present())) {}

  Status Start(const std::optional<cluster::NodeIdentity>& identity) {
    HF_TRY_STATUS(parts_.failures->Note(cluster::CheckLibraft(), FailureCause::kRefusalWithAdvice));
    HF_TRY_STATUS(PrepareProcess());
    HF_TRY_STATUS(monitor_.Start(config_, log_));
    cluster::ServedNodeOptions options{
        .server = {.io_threads = IoThreadCount(config_), .is_spare_file = IsSpareFile},
        .on_shutdown = [this](Shutdown::Ending ending) { OnShutdown(ending); },
        .on_failure = [this](const Error&) { context_->stop(); }};
    if (identity) {
      node_ = HF_TRY(cluster::ServedNode::Start(parts_, *identity, std::move(options)));
    } else {
      node_ = HF_TRY(cluster::StartGroupNode(parts_, std::move(options), [this] { NoteReady(); }));
    }
    monitor_.Attach([this](const monitor::StoreUse& use) {
      static_cast<void>(node_->WithStore({}, [&use](Store& store) -> Status {
        use(store);
        return {};
      }));
    });
    WritePidFileOrWarn(pid_file_, log_);
    if (identity) NoteReady();
    // A supervisor must not give up on a node that waits for the others.
    supervisor_.Ready();
    return {};
  }

  int Run() {
    context_->run();
    supervisor_.Stopping();
    // The handlers stay in place until the node has stopped, so that another SIGTERM is ignored.
    std::signal(SIGINT, SIG_DFL);  // A second SIGINT ends the process at once.
    monitor_.StopListening();
    const Status stopped = node_->Stop();
    if (!stopped) {
      log_.Write(LogLevel::kWarning, NodeAdvice(stopped.error(), parts_));
      Exit(1);  // A script may still be running in the store.
    }
    signals_.reset();
    std::signal(SIGTERM, SIG_IGN);
    if (!pid_file_.empty()) RemovePidFile(pid_file_);
    log_.Write(LogLevel::kWarning, "Holdfast is now ready to exit, bye bye...");
    return 0;
  }

 private:
  // A signal that arrives while the node starts is handled when Run begins.
  Status PrepareProcess() {
    return cluster::WithoutExceptions([this]() -> Status {
      context_.emplace();
      settings_.emplace(config_, log_);
      signals_.emplace(*context_, config_, log_,
                       [this](const commands::ShutdownRequest& request) { OnSignal(request); });
      return {};
    });
  }

  void NoteReady() const {
    WriteStartSummary(config_, {.cluster_port = cluster::PeerPort(config_).value_or(0)}, log_);
    log_.Write(LogLevel::kNotice, "Ready to accept connections");
  }

  void OnSignal(const commands::ShutdownRequest& request) {
    const Status asked = node_->WithStore({}, [&request](Store& store) -> Status {
      static_cast<void>(store.log().RequestShutdown(request));
      return {};
    });
    // There is nothing to save while the node is empty, or while its store is being reopened.
    if (!asked) context_->stop();
  }

  void OnShutdown(Shutdown::Ending ending) {
    if (ending == Shutdown::Ending::kInOrder) return context_->stop();
    supervisor_.Stopping();
    Exit(0);
  }

  [[noreturn]] void Exit(int status) const {
    if (!pid_file_.empty()) RemovePidFile(pid_file_);
    std::_Exit(status);
  }

  const StoreParts parts_;
  config::Config& config_;
  Logger& log_;
  Supervisor& supervisor_;
  const std::string pid_file_;
  std::optional<asio::io_context> context_;  // The main thread waits in it for a stop.
  std::optional<ProcessSettings> settings_;
  std::unique_ptr<cluster::ServedNode> node_;
  monitor::Monitor monitor_;
  std::optional<StopSignals> signals_;
};

}  // namespace

int RunNodeService(const StoreParts& parts, const std::optional<cluster::NodeIdentity>& identity,
                   Supervisor& supervisor) {
  NodeService service(parts, supervisor);
  const Status started = service.Start(identity);
  if (started) return service.Run();
  parts.logger->Write(LogLevel::kWarning, NodeAdvice(started.error(), parts));
  return 1;
}

}  // namespace holdfast::server
