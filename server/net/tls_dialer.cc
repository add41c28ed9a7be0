#include "server/net/tls_dialer.h"

#include <cerrno>
#include <string>
#include <utility>

#include "server/tls/channel.h"
#include "server/tls/context.h"
#include "server/tls/settings.h"

namespace holdfast::server {
namespace {

class TlsLink final : public commands::Link {
 public:
  TlsLink(Socket socket, std::shared_ptr<const tls::Context> context)
      : socket_(std::move(socket)), channel_(std::move(context), socket_.fd()) {}

  Status Handshake(const commands::IoTimeout& io_timeout) {
    channel_.BecomeDialler({});
    while (true) {
      const tls::Channel::Progress progress = channel_.Handshake();
      if (progress == tls::Channel::Progress::kFailed) return Failure();
      HF_TRY_STATUS(Flush(io_timeout));
      if (progress == tls::Channel::Progress::kDone) return {};
      const Status answered = socket_.Await(Socket::Event::kReadable, io_timeout);
      if (!answered)
        return MakeError(ErrorCode::kUnavailable, "TLS handshake: " + answered.error().message);
    }
  }

  Result<size_t> Read(std::span<char> room, std::chrono::milliseconds wait) override {
    if (wait.count() > 0 && !channel_.HasInput() && !socket_.Poll(Socket::Event::kReadable, wait))
      return 0;
    const ssize_t read = channel_.Read(room.data(), room.size());
    if (read == 0) return Failure();
    return read < 0 ? 0 : static_cast<size_t>(read);
  }

  Status Write(std::string_view bytes, const commands::IoTimeout& io_timeout) override {
    while (!bytes.empty()) {
      const ssize_t taken = channel_.Write({&bytes, 1});
      if (taken < 0 && errno != EAGAIN) return Failure();
      if (taken > 0) bytes.remove_prefix(static_cast<size_t>(taken));
      HF_TRY_STATUS(Flush(io_timeout));
    }
    return {};
  }

  int FileDescriptor() const override { return socket_.fd(); }

 private:
  Status Flush(const commands::IoTimeout& io_timeout) {
    while (true) {
      if (!channel_.Flush()) return Failure();
      if (channel_.UnsentBytes() == 0) return {};
      HF_TRY_STATUS(socket_.Await(Socket::Event::kWritable, io_timeout));
    }
  }

  std::unexpected<Error> Failure() const {
    std::string reason = channel_.CertificateProblem();
    if (reason.empty()) reason = channel_.failure();
    return MakeError(ErrorCode::kUnavailable,
                     reason.empty() ? "the connection was closed" : "TLS failed: " + reason);
  }

  Socket socket_;  // It outlives the channel, which sends a last record when it is destroyed.
  tls::Channel channel_;
};

}  // namespace

TlsDialer::TlsDialer(const config::Config& config) : config_(config), plain_(config) {
  NoteCaFolders();
}

void TlsDialer::NoteCaFolders() {
  const tls::Settings settings = tls::Settings::ForDialling(config_);
  for (const std::string& path : settings.ca_paths) ca_rules_.NeedsHashNames(path);
}

Result<std::unique_ptr<commands::Link>> TlsDialer::Dial(const commands::Endpoint& endpoint,
                                                        bool tls,
                                                        const commands::IoTimeout& io_timeout) {
  if (!tls) return plain_.Dial(endpoint, false, io_timeout);
  const tls::Settings settings = tls::Settings::ForDialling(config_);
  if (settings.ca_paths.empty()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "set tls-ca-cert-file or tls-ca-cert-dir, so that the other server's "
                     "certificate can be verified");
  }
  std::shared_ptr<const tls::Context> context = HF_TRY(tls::Context::Make(settings, ca_rules_));
  if (!context->misnamed_cas().empty())
    return MakeError(ErrorCode::kInvalidArgument, context->misnamed_cas());
  auto link =
      std::make_unique<TlsLink>(HF_TRY(Socket::Connect(endpoint, io_timeout)), std::move(context));
  HF_TRY_STATUS(link->Handshake(io_timeout));
  return link;
}

}  // namespace holdfast::server
