#include "server/net/tls_door.h"

#include <asio/post.hpp>
#include <chrono>
#include <utility>

#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::server {

namespace {

bool MetricsUseTls(const config::Config& config) {
  return config.Integer("metrics-port") != 0 && config.Bool("metrics-tls");
}

}  // namespace

config::Subscription OnTlsChange(config::Config& config, config::Config::Listener listener) {
  return config.OnChange(
      {"tls-cert-file", "tls-key-file", "tls-key-file-pass", "tls-extra-cert-files",
       "tls-ca-cert-file", "tls-ca-cert-dir", "tls-extra-ca-certs", "tls-auth-clients",
       "tls-auth-clients-user", "tls-protocols", "tls-ciphers", "tls-ciphersuites",
       "tls-prefer-server-ciphers", "tls-dh-params-file", "tls-session-caching",
       "tls-session-cache-size", "tls-session-cache-timeout"},
      std::move(listener));
}

bool TlsDoor::IsWanted() const {
  if (port_ == Port::kMetrics) return MetricsUseTls(config_);
  return config_.Integer("tls-port") != 0 || kept_->plain_port_uses_tls.load();
}

Status TlsDoor::Load() {
  const std::lock_guard turn(loading_);
  if (!IsWanted()) {
    const bool dials_with_tls = config_.Bool("tls-replication") || config_.Bool("tls-cluster");
    if (!config_.Text("tls-cert-file").empty() && !MetricsUseTls(config_) && !dials_with_tls) {
      logger_.Write(LogLevel::kWarning,
                    "tls-cert-file is set, but tls-port is 0: no connection uses TLS, and the "
                    "tls-* parameters have no effect");
    }
    Take(nullptr);
    return {};
  }
  const tls::Settings settings = tls::Settings::From(config_);
  const std::string files = settings.FileStamp();
  const auto made = HF_TRY(tls::Context::Make(settings, kept_->ca_folders));
  // A reload goes on, or else the previous context would keep trusting a retired last authority.
  if (context_ == nullptr && !made->misnamed_cas().empty())
    return MakeError(ErrorCode::kInvalidArgument, made->misnamed_cas());
  // Those in use may have expired since: that is no reason to refuse another setting.
  const bool is_new = context_ == nullptr || context_->credentials() != made->credentials();
  for (const tls::Credentials& shown : made->credentials()) {
    if (is_new) HF_TRY_STATUS(shown.CheckTimes());
    // Clients that verify nothing can use such a certificate, so it is only worth a warning.
    if (const Status fits = shown.CheckServerPurpose(); !fits)
      logger_.Write(LogLevel::kWarning, fits.error().message);
  }
  for (const tls::Credentials& shown : made->credentials())
    logger_.Write(LogLevel::kNotice, "TLS certificate: " + shown.Text());
  for (const std::string& warning : made->Warnings()) logger_.Write(LogLevel::kWarning, warning);
  files_ = files;
  Take(made);
  return {};
}

void TlsDoor::Take(std::shared_ptr<const tls::Context> context) {
  const std::lock_guard lock(mutex_);
  context_ = std::move(context);
}

Status TlsDoor::Prepare() {
  {
    const std::lock_guard lock(mutex_);
    if ((context_ != nullptr) == IsWanted()) return {};
  }
  return Load();
}

std::unique_ptr<tls::Channel> TlsDoor::Meet(int fd) const {
  const std::lock_guard lock(mutex_);
  return context_ == nullptr ? nullptr : std::make_unique<tls::Channel>(context_, fd);
}

void TlsDoor::WatchFiles() {
  asio::post(timer_.get_executor(), [this] { ScheduleCheck(); });
}

void TlsDoor::ScheduleCheck() {
  timer_.cancel();
  const int64_t pause_s = config_.Integer("tls-auto-reload-interval");
  if (pause_s == 0) return;
  timer_.expires_after(std::chrono::seconds(pause_s));
  timer_.async_wait([this](asio::error_code cancelled) {
    if (!cancelled) StartCheck();
  });
}

// A check that is still running schedules the next one when it ends.
void TlsDoor::StartCheck() {
  if (checking_) return;
  const Status started = StartThread(reader_, [this] {
    NameThisThread("tls-files");
    LoadIfReplaced();
    asio::post(timer_.get_executor(), [this] {
      checking_ = false;
      ScheduleCheck();
    });
  });
  checking_ = started.has_value();
  if (checking_) return;
  logger_.Write(LogLevel::kWarning,
                "the TLS files will not be reloaded automatically: " + started.error().message);
  ScheduleCheck();
}

// Certificate and key are replaced one after the other, or get their owner last: until all fits, it
// is tried again.
void TlsDoor::LoadIfReplaced() {
  if (!IsWanted()) return;
  {
    const std::lock_guard turn(loading_);
    if (tls::Settings::From(config_).FileStamp() == files_) return;
  }
  const Status loaded = Load();
  const std::string failure = loaded ? "" : loaded.error().message;
  if (!failure.empty() && failure != last_failure_) {
    logger_.Write(
        LogLevel::kWarning,
        "the changed TLS files could not be loaded, so the previous ones stay in use: " + failure);
  }
  last_failure_ = failure;
}

}  // namespace holdfast::server
