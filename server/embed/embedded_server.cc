#include "server/embed/embedded_server.h"

#include <fmt/core.h>

#include <algorithm>
#include <asio/error.hpp>
#include <exception>

#include "engine/commands/replication.h"
#include "engine/config/config.h"
#include "engine/store.h"
#include "engine/support/open_files.h"
#include "holdfast/check.h"
#include "server/net/server.h"

namespace holdfast::server {
namespace {

// Asio's error categories are static objects. Because they are constructed before the program's
// globals, they outlive those and the exit handler (engine/embed/exit_registration.h).
[[gnu::constructor(101)]] void ConstructErrorCategories() {
  static_cast<void>(asio::error::get_system_category());
  static_cast<void>(asio::error::get_netdb_category());
  static_cast<void>(asio::error::get_addrinfo_category());
  static_cast<void>(asio::error::get_misc_category());
}

Status CheckOptions(const ListenOptions& options, const config::Config& config) {
  const auto invalid = [](std::string message) {
    return MakeError(ErrorCode::kInvalidArgument, std::move(message));
  };
  if (options.threads < 1) return invalid("a listener needs at least one thread");
  if (options.stop_timeout.count() < 0) return invalid("stop_timeout must not be negative");
  if (options.socket_pairs_only) return {};
  for (const std::string& address : options.addresses) {
    if (address.empty() || address.contains(' ') || address.contains('\0'))
      return invalid(fmt::format("'{}' is not an address", address));
  }
  if (options.tls_only && !options.addresses.empty() && config.Integer("tls-port") == 0 &&
      config.Text("unixsocket").empty())
    return invalid("there is nothing to listen on: the store has neither tls-port nor unixsocket");
  return {};
}

}  // namespace

// The kernel hands out the lowest free number, so all descriptors below `fd` are in use.
bool IsReservedFile(int fd) {
  const uint64_t limit = OpenFileLimit();
  return static_cast<uint64_t>(fd) + TemporaryFilesOfTier(limit) >= limit;
}

Result<std::shared_ptr<EmbeddedServer>> EmbeddedServer::Start(Db& db, const ListenOptions& options,
                                                              HostProgram& host) {
  const std::shared_ptr<ListenerRegistry> registry = HF_TRY(ListenersOf(db));
  HF_TRY_STATUS(CheckOptions(options, db.store().config()));
  auto server = std::make_shared<EmbeddedServer>(db.store(), registry, options.stop_timeout);
  const ListenerRegistry::Resources resources =
      HF_TRY(registry->Add(server, {.tcp = !options.socket_pairs_only && !options.addresses.empty(),
                                    .unix_socket = !options.socket_pairs_only,
                                    .threads = static_cast<size_t>(options.threads)}));
  Status started;
  try {
    started = server->Serve(options, resources, host);
  } catch (const std::exception& error) {
    // Asio and std::thread throw if the system has no descriptors, threads or memory left.
    started = MakeError(ErrorCode::kIoError, fmt::format("could not listen: {}", error.what()));
  }
  if (started) return server;
  server->Stop();
  return std::unexpected(std::move(started).error());
}

EmbeddedServer::EmbeddedServer(Store& store, std::shared_ptr<ListenerRegistry> registry,
                               std::chrono::milliseconds stop_timeout)
    : store_(store),
      registry_(std::move(registry)),
      // A longer time could overflow the clock's nanoseconds.
      stop_timeout_(std::min<std::chrono::milliseconds>(stop_timeout, std::chrono::years(1))) {}

EmbeddedServer::~EmbeddedServer() = default;

void EmbeddedServer::Write(LogLevel level, std::string_view line) {
  store_.core().Report(level, line);
}

Status EmbeddedServer::Serve(const ListenOptions& options,
                             const ListenerRegistry::Resources& resources, HostProgram& host) {
  const MutexLock lifecycle(lifecycle_mutex_);
  HF_CHECK(!stopped_);
  if (resources.tcp) HF_TRY_STATUS(OverrideSettings(options));
  auto server = std::make_unique<Server>(
      store_, store_.config(), static_cast<Logger&>(*this),
      ServerOptions{.io_threads = resources.threads,
                    .is_spare_file = IsReservedFile,
                    .host = &host,
                    .tcp = resources.tcp,
                    .any_port = resources.tcp && !options.tls_only && options.port == 0,
                    .unix_socket = resources.unix_socket});
  HF_TRY_STATUS(server->Listen());
  server->StartInBackground();
  if (server->ListensAnywhere()) ReportFileLimit();
  const MutexLock lock(mutex_);
  server_ = std::move(server);
  return {};
}

// The server reads its addresses from the configuration, where CONFIG and INFO find them too.
Status EmbeddedServer::OverrideSettings(const ListenOptions& options) {
  config::Config& config = store_.config();
  HF_CHECK(overridden_.empty());
  overridden_ = {{"bind", config.Words("bind")},
                 {"port", {std::to_string(config.Integer("port"))}},
                 {"io-threads", {std::to_string(config.Integer("io-threads"))}}};
  if (const auto set = config.SetAtStart("bind", options.addresses); !set)
    return MakeError(ErrorCode::kInvalidArgument, "addresses: " + set.error());
  const std::string port[] = {std::to_string(options.tls_only ? 0 : options.port)};
  HF_CHECK(config.SetAtStart("port", port));
  const std::string threads[] = {std::to_string(options.threads)};
  HF_CHECK(config.SetAtStart("io-threads", threads));
  return {};
}

void EmbeddedServer::ReportFileLimit() {
  const auto clients = static_cast<uint64_t>(store_.config().Integer("maxclients"));
  const uint64_t limit = OpenFileLimit();
  if (limit >= clients + FilesOfStore(limit, /*keeps_tier=*/true)) return;
  Write(LogLevel::kWarning,
        fmt::format("maxclients is {}, but the process may open only {} files, so fewer clients "
                    "can connect; raise 'ulimit -n' or lower maxclients",
                    clients, limit));
}

// Replicas first get the writes that have been acknowledged. Both steps share the timeout.
void EmbeddedServer::Drain(Server& server) {
  using std::chrono::milliseconds;
  commands::Replication& replication = *store_.services().replication;
  const milliseconds longest_wait = std::min<milliseconds>(
      stop_timeout_ / 2, std::chrono::seconds(store_.config().Integer("shutdown-timeout")));
  if (longest_wait.count() <= 0 || !replication.HasReplicas()) return server.Drain(stop_timeout_);
  store_.core().clients().HoldWrites(true);
  replication.AwaitReplicas({.timeout = longest_wait, .keep_going = [] { return true; }});
  server.Drain(stop_timeout_ - longest_wait);
  store_.core().clients().HoldWrites(false);
}

void EmbeddedServer::Stop() {
  const MutexLock lifecycle(lifecycle_mutex_);
  if (std::exchange(stopped_, true)) return;
  std::unique_ptr<Server> server;
  {
    const MutexLock lock(mutex_);
    server = std::move(server_);
  }
  if (server != nullptr) Drain(*server);
  server.reset();
  for (const auto& [name, words] : overridden_) HF_CHECK(store_.config().SetAtStart(name, words));
  registry_->Remove(*this);
}

uint16_t EmbeddedServer::port() {
  const MutexLock lock(mutex_);
  return server_ == nullptr ? 0 : server_->port();
}

Result<int> EmbeddedServer::Connect() {
  const MutexLock lock(mutex_);
  if (server_ == nullptr) return MakeError(ErrorCode::kUnavailable, "the store was closed");
  return server_->Connect();
}

}  // namespace holdfast::server
