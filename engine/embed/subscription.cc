// Implements holdfast/subscription.h with a session of its own, so that it works with any Db.
#include "holdfast/subscription.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <string_view>
#include <utility>

#include "engine/embed/embedded_session.h"
#include "engine/embed/pollable_session.h"
#include "holdfast/reply.h"

namespace holdfast {
namespace {

Error SubscriptionError(const Reply& reply, ErrorCode usual_code) {
  constexpr std::string_view kUnavailableCodes[] = {
      "CLOSED", "FORKED", "BUSY", "LOADING", "CLUSTERDOWN", "UNCERTAIN", "DISCONNECTED"};
  const std::string_view code = std::string_view(reply.text).substr(0, reply.text.find(' '));
  const bool unavailable =
      std::ranges::find(kUnavailableCodes, code) != std::end(kUnavailableCodes);
  if (unavailable) return {ErrorCode::kUnavailable, reply.text};
  const bool denied = reply.text.starts_with("NOPERM ") || reply.text.starts_with("NOAUTH ");
  return {denied ? ErrorCode::kDenied : usual_code, reply.text};
}

class SessionSubscription final : public Subscription {
 public:
  explicit SessionSubscription(std::unique_ptr<DbSession> session)
      : session_(std::move(session)), embedded_(dynamic_cast<EmbeddedSession*>(session_.get())) {}

  Status Add(std::string_view command, std::span<const std::string> names) {
    if (names.empty()) return {};
    std::vector<std::string_view> args = {command};
    args.insert(args.end(), names.begin(), names.end());
    const Reply reply = session_->Execute(args);
    if (!reply.IsError()) return {};
    return std::unexpected(SubscriptionError(reply, ErrorCode::kInvalidArgument));
  }

  Result<std::optional<Message>> Next(std::chrono::milliseconds timeout) override {
    if (failure_) return std::unexpected(*failure_);
    std::optional<Reply> push = session_->NextMessage(timeout.count());
    if (push && push->IsError()) return Fail(SubscriptionError(*push, ErrorCode::kNoSpace));
    if (descriptor_ >= 0) embedded_->UpdateDescriptor();
    if (!push) return std::nullopt;
    // The parts are the kind of the message, the pattern if there is one, the channel and the
    // payload.
    std::vector<Reply>& parts = push->elements;
    if (parts.size() != 3 && parts.size() != 4)
      return Fail({ErrorCode::kUnsupported, "the session returned something other than a message"});
    return Message{.channel = std::move(parts[parts.size() - 2].text),
                   .pattern = parts.size() == 4 ? std::move(parts[1].text) : std::string(),
                   .payload = std::move(parts.back().text)};
  }

  int descriptor() override {
    if (auto* pollable = dynamic_cast<PollableSession*>(session_.get()))
      return pollable->MessageDescriptor();
    if (embedded_ == nullptr || embedded_->InForkedChild()) return -1;
    if (descriptor_ < 0) {
      descriptor_ = embedded_->OpenDescriptor().value_or(-1);
      if (failure_) embedded_->SignalDescriptor();
    }
    return descriptor_;
  }

 private:
  std::unexpected<Error> Fail(Error error) {
    if (descriptor_ >= 0) embedded_->SignalDescriptor();
    failure_ = error;
    return std::unexpected(std::move(error));
  }

  const std::unique_ptr<DbSession> session_;
  EmbeddedSession* const embedded_;  // It is null if the session is of another class.
  int descriptor_ = -1;
  std::optional<Error> failure_;
};

}  // namespace

Result<std::unique_ptr<Subscription>> Subscribe(Db& db, const SubscribeOptions& options) {
  if (options.channels.empty() && options.patterns.empty() && options.shard_channels.empty())
    return MakeError(ErrorCode::kInvalidArgument, "a subscription needs a channel or a pattern");
  auto subscription = std::make_unique<SessionSubscription>(db.NewSession());
  HF_TRY_STATUS(subscription->Add("SUBSCRIBE", options.channels));
  HF_TRY_STATUS(subscription->Add("PSUBSCRIBE", options.patterns));
  HF_TRY_STATUS(subscription->Add("SSUBSCRIBE", options.shard_channels));
  return subscription;
}

}  // namespace holdfast
