// Holds the certificates and TLS settings for new clients of `tls-port`. They are loaded at the
// start, by CONFIG SET, and, with `tls-auto-reload-interval`, when a file has been replaced.
// Connected clients keep the ones that they connected with.
//
// The Server owns it, and any thread may call Load and Meet. The thread that runs the context
// watches the files. A separate thread reads them, so many files or a slow disk delay no client. If
// a file is invalid, the error is logged and the old certificates stay in use.
#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "engine/config/config.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"
#include "server/tls/channel.h"
#include "server/tls/context.h"

namespace holdfast::server {

// The protection that no reload and no CONFIG SET takes away. A node of a cluster keeps it when it
// reopens its store and replaces its Server.
struct KeptTlsRules {
  tls::CaFolderRules ca_folders;
  std::atomic<bool> plain_port_uses_tls{false};  // This concerns `cluster-plain-port`.
};

class TlsDoor {
 public:
  // The port whose clients it meets. `metrics-port` may use TLS even if there is no `tls-port`.
  enum class Port { kClients, kMetrics };

  TlsDoor(asio::io_context& context, const config::Config& config, Logger& logger, Port port,
          std::shared_ptr<KeptTlsRules> kept = std::make_shared<KeptTlsRules>())
      : config_(config), logger_(logger), port_(port), kept_(std::move(kept)), timer_(context) {}
  TlsDoor(const TlsDoor&) = delete;
  TlsDoor& operator=(const TlsDoor&) = delete;

  // It does nothing while no port uses TLS. After an error those of before are still in use.
  Status Load();
  // Before ports are opened, or after they were closed: only if tls-port has come or gone.
  Status Prepare();
  // Returns null if no port uses TLS any more.
  std::unique_ptr<tls::Channel> Meet(int fd) const;
  // Starts the checks for replaced files. Any thread may call it, and must call it again after a
  // change of `tls-auto-reload-interval`.
  void WatchFiles();

 private:
  bool IsWanted() const;
  void Take(std::shared_ptr<const tls::Context> context);
  void ScheduleCheck();
  void StartCheck();
  void LoadIfReplaced();

  const config::Config& config_;
  Logger& logger_;
  const Port port_;
  const std::shared_ptr<KeptTlsRules> kept_;
  asio::steady_timer timer_;
  bool checking_ = false;     // Only the context's thread uses it and the timer.
  std::string last_failure_;  // of LoadIfReplaced
  std::mutex loading_;        // what is read last is what stays; guards files_
  std::string files_;         // as they were when they were loaded
  mutable std::mutex mutex_;  // guards context_, which changes under both
  std::shared_ptr<const tls::Context> context_;
  std::jthread reader_;  // the last member: it uses the others
};

// Registers `listener` for changes of the parameters that TlsDoor::Load reads.
[[nodiscard]] config::Subscription OnTlsChange(config::Config& config,
                                               config::Config::Listener listener);

}  // namespace holdfast::server
