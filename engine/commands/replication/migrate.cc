// MIGRATE. It runs in steps, as a script does, so it is atomic although no shard is locked while it
// waits for the target. Only the keys that the target has confirmed are deleted.
#include <algorithm>
#include <chrono>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/replication.h"
#include "engine/commands/replication/handlers.h"
#include "engine/commands/scripts.h"
#include "engine/support/request_text.h"
#include "holdfast/number.h"

namespace holdfast::commands {
namespace {

constexpr size_t kMigratedKey = 3;
constexpr size_t kFirstMigrateOption = 6;

struct MigrateRequest {
  Endpoint target;
  std::span<const std::string_view> keys;
  std::span<const std::string_view> login;  // These are the arguments of AUTH.
  int64_t database = 0;
  int64_t timeout_ms = 0;
  bool copy = false;
  bool replace = false;
};

size_t LoginArguments(std::string_view option) {
  if (IsToken(option, "auth")) return 1;
  return IsToken(option, "auth2") ? 2 : 0;
}

// Returns the error's text, or an empty one.
std::string_view ParseMigrateOptions(std::span<const std::string_view> args,
                                     MigrateRequest& request) {
  request.keys = args.subspan(3, 1);
  for (size_t i = kFirstMigrateOption; i < args.size(); ++i) {
    const size_t login = LoginArguments(args[i]);
    if (IsToken(args[i], "copy")) {
      request.copy = true;
    } else if (IsToken(args[i], "replace")) {
      request.replace = true;
    } else if (login > 0 && i + login < args.size()) {
      request.login = args.subspan(i + 1, login);
      i += login;
    } else if (!IsToken(args[i], "keys")) {
      return errors::kSyntax;
    } else if (!args[3].empty()) {
      return "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string";
    } else {
      request.keys = args.subspan(i + 1);
      break;
    }
  }
  return {};
}

std::optional<MigrateRequest> ParseMigrate(CommandContext& ctx) {
  constexpr int64_t kDefaultTimeoutMs = 1000;
  MigrateRequest request;
  if (const std::string_view error = ParseMigrateOptions(ctx.args, request); !error.empty()) {
    ctx.reply.Error(error);
    return std::nullopt;
  }
  const std::optional<int64_t> timeout_ms = IntegerArgument(ctx, 5);
  const std::optional<int64_t> database = timeout_ms ? IntegerArgument(ctx, 4) : std::nullopt;
  if (!timeout_ms || !database) return std::nullopt;
  request.timeout_ms =
      *timeout_ms <= 0 ? kDefaultTimeoutMs : std::min<int64_t>(*timeout_ms, INT_MAX);
  request.database = *database;
  // As in Redis, a wrong address is noticed only if there is a key to send.
  const int64_t port = ParseInteger(ctx.args[2]).value_or(0);
  if (IsHostName(ctx.args[1]) && port > 0 && port <= UINT16_MAX)
    request.target = {std::string(ctx.args[1]), static_cast<uint16_t>(port)};
  return request;
}

class Migration {
 public:
  Migration(CommandContext& ctx, MigrateRequest request)
      : ctx_(ctx),
        request_(std::move(request)),
        io_timeout_{.timeout = std::chrono::milliseconds(request_.timeout_ms),
                    .keep_going = [&ctx] { return !ctx.scripts->StoreIsClosing(); }} {}

  // The result is false if none of the keys exists. The message of an error is the reply.
  Result<bool> Run() {
    constexpr size_t kPieceBytes = 1 << 20;
    for (const std::string_view key : request_.keys) {
      HF_TRY_STATUS(AddKey(key));
      if (output_.size() >= kPieceBytes) HF_TRY_STATUS(SendOutput());
    }
    if (sent_.empty()) return false;
    HF_TRY_STATUS(SendOutput());
    const Status confirmed = ReadReplies();
    if (!request_.copy && deletion_.size() > 1) HF_TRY(ctx_.scripts->Step(ctx_.session, deletion_));
    HF_TRY_STATUS(confirmed);
    return true;
  }

 private:
  Result<std::optional<std::string>> Step(std::initializer_list<std::string_view> args) {
    return ctx_.scripts->Step(ctx_.session, {args.begin(), args.size()});
  }

  Status AddKey(std::string_view key) {
    const int64_t ttl_ms = ParseInteger(HF_TRY(Step({"pttl", key})).value_or("")).value_or(-1);
    if (ttl_ms < -1) return {};
    const std::optional<std::string> payload = HF_TRY(Step({"dump", key}));
    if (!payload) return {};
    if (sent_.empty()) AddPreface();
    const IntegerText ttl(ttl_ms < 0 ? 0 : std::max<int64_t>(ttl_ms, 1));
    const std::string_view restore[] = {"RESTORE", key, ttl.view(), *payload, "REPLACE"};
    AppendRequest(output_, std::span(restore).first(request_.replace ? 5 : 4));
    sent_.push_back(key);
    return {};
  }

  void AddPreface() {
    if (!request_.login.empty()) {
      std::vector<std::string_view> auth = {"AUTH"};
      auth.insert(auth.end(), request_.login.begin(), request_.login.end());
      AppendRequest(output_, auth);
    }
    const IntegerText database(request_.database);
    const std::string_view select[] = {"SELECT", database.view()};
    AppendRequest(output_, select);
  }

  // The target must not get a value that a crash of this store could still take back.
  Status SendOutput() {
    if (!ctx_.scripts->AwaitLog(request_.timeout_ms))
      return MakeError(ErrorCode::kIoError, "IOERR error or timeout writing to the local log");
    if (link_ == nullptr && request_.target.port != 0) {
      auto connected = ctx_.services.replication->Connect(request_.target, io_timeout_);
      if (!connected && connected.error().code != ErrorCode::kUnavailable)
        return MakeError(ErrorCode::kIoError, "IOERR " + connected.error().message);
      if (connected) link_ = *std::move(connected);
    }
    if (link_ == nullptr)
      return MakeError(ErrorCode::kIoError, "IOERR error or timeout connecting to the client");
    if (!link_->Write(std::exchange(output_, {}), io_timeout_))
      return MakeError(ErrorCode::kIoError, "IOERR error or timeout writing to target instance");
    return {};
  }

  // After a failed AUTH or SELECT no key counts as moved, whatever the replies to RESTORE say.
  Status ReadReplies() {
    LineReader replies(*link_);
    const size_t preface = request_.login.empty() ? 1 : 2;
    std::string first_error;
    bool preface_failed = false;
    for (size_t i = 0; i < preface + sent_.size(); ++i) {
      const Result<std::string> reply = replies.Next(io_timeout_);
      const bool failed = reply && reply->starts_with('-');
      if (!failed && reply != "+OK") {
        if (!first_error.empty()) return MakeError(ErrorCode::kIoError, first_error);
        return MakeError(ErrorCode::kIoError, "IOERR error or timeout reading to target instance");
      }
      if (failed && first_error.empty())
        first_error = "ERR Target instance replied with error: " + reply->substr(1);
      preface_failed |= failed && i < preface;
      if (i >= preface && !failed && !preface_failed) deletion_.push_back(sent_[i - preface]);
    }
    if (replies.TakeRest().empty())
      ctx_.services.replication->KeepLink(request_.target, std::move(link_));
    if (first_error.empty()) return {};
    return MakeError(ErrorCode::kIoError, first_error);
  }

  CommandContext& ctx_;
  const MigrateRequest request_;
  const IoTimeout io_timeout_;
  std::unique_ptr<Link> link_;
  std::string output_;
  std::vector<std::string_view> sent_;
  std::vector<std::string_view> deletion_ = {"DEL"};
};

// Returns the position of the option KEYS, or 0. A password that reads "keys" is not the option.
size_t FindKeysOption(std::span<const std::string_view> args) {
  for (size_t i = kFirstMigrateOption; i < args.size(); i += 1 + LoginArguments(args[i])) {
    if (IsToken(args[i], "keys")) return i;
  }
  return 0;
}

}  // namespace

size_t OneKeyOfMigrate(std::span<const std::string_view> args) {
  // Redis does not look for the option in the last argument unless it has seen the word before.
  const auto is_keys = [](std::string_view word) { return IsToken(word, "keys"); };
  const bool has_word = std::ranges::any_of(args.subspan(2, args.size() - 3), is_keys);
  return has_word && FindKeysOption(args) != 0 ? 0 : kMigratedKey;
}

size_t FirstListedKeyOfMigrate(std::span<const std::string_view> args) {
  const size_t option = FindKeysOption(args);
  return option != 0 && option + 1 < args.size() && args[kMigratedKey].empty() ? option + 1 : 0;
}

void Migrate(CommandContext& ctx) {
  if (ctx.scripts->LeaveToOthers()) return;
  std::optional<MigrateRequest> request = ParseMigrate(ctx);
  if (!request) return;
  const Result<bool> moved = Migration(ctx, *std::move(request)).Run();
  if (!moved) return ctx.reply.Error(moved.error().message);
  ctx.reply.SimpleString(*moved ? "OK" : "NOKEY");
}

}  // namespace holdfast::commands
