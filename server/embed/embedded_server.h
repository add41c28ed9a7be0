// A Server on an embedded store, from its start to its stop. The Listening and the store's
// ListenerRegistry share it, and either of them may stop it. Any thread may use it.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/embed/listener_registry.h"
#include "engine/support/mutex.h"
#include "holdfast/listen.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"
#include "server/net/host_program.h"

namespace holdfast::server {

class Server;

class EmbeddedServer final : public ListenerRegistry::Member, private Logger {
 public:
  // `host` must stay valid until Stop has returned. After an error the store is unchanged.
  static Result<std::shared_ptr<EmbeddedServer>> Start(Db& db, const ListenOptions& options,
                                                       HostProgram& host);

  // Only Start calls the constructor.
  EmbeddedServer(Store& store, std::shared_ptr<ListenerRegistry> registry,
                 std::chrono::milliseconds stop_timeout);
  ~EmbeddedServer() override;
  EmbeddedServer(const EmbeddedServer&) = delete;
  EmbeddedServer& operator=(const EmbeddedServer&) = delete;

  // This may be repeated. Each call returns only when the server has stopped.
  void Stop() override HF_EXCLUDES(lifecycle_mutex_, mutex_);
  uint16_t port() HF_EXCLUDES(mutex_);
  Result<int> Connect() HF_EXCLUDES(mutex_);

 private:
  // Passes the server's messages to the store's logger.
  void Write(LogLevel level, std::string_view line) override;
  Status Serve(const ListenOptions& options, const ListenerRegistry::Resources& resources,
               HostProgram& host) HF_EXCLUDES(lifecycle_mutex_, mutex_);
  Status OverrideSettings(const ListenOptions& options) HF_REQUIRES(lifecycle_mutex_);
  void ReportFileLimit();
  void Drain(Server& server);

  Store& store_;  // It may be destroyed once the server has stopped.
  const std::shared_ptr<ListenerRegistry> registry_;
  const std::chrono::milliseconds stop_timeout_;
  // This is held during the start and the stop, and is taken before mutex_.
  Mutex lifecycle_mutex_;
  bool stopped_ HF_GUARDED_BY(lifecycle_mutex_) = false;
  // The names and former values of the parameters that the options have replaced.
  std::vector<std::pair<std::string, std::vector<std::string>>> overridden_
      HF_GUARDED_BY(lifecycle_mutex_);
  // Nothing waits for an I/O thread under this mutex, so a command handler may ask for the port.
  Mutex mutex_;
  std::unique_ptr<Server> server_ HF_GUARDED_BY(mutex_);
};

// Whether a new client's socket is one of the last descriptors, which are kept for the store.
bool IsReservedFile(int fd);

}  // namespace holdfast::server
