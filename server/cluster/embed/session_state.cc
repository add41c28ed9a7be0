#include "server/cluster/embed/session_state.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "engine/embed/session_door.h"
#include "holdfast/text.h"

namespace holdfast::cluster {
namespace {

struct SubscriptionVerb {
  std::string_view name;
  size_t kind;
  bool adds;
};

constexpr SubscriptionVerb kSubscriptionVerbs[] = {
    {"subscribe", 0, true},     {"unsubscribe", 0, false}, {"psubscribe", 1, true},
    {"punsubscribe", 1, false}, {"ssubscribe", 2, true},   {"sunsubscribe", 2, false}};

const SubscriptionVerb* FindSubscriptionVerb(std::string_view name) {
  for (const SubscriptionVerb& verb : kSubscriptionVerbs) {
    if (EqualIgnoringCase(verb.name, name)) return &verb;
  }
  return nullptr;
}

}  // namespace

bool IsCommand(Arguments args, std::string_view name, std::string_view subcommand) {
  if (args.empty() || !EqualIgnoringCase(args[0], name)) return false;
  return subcommand.empty() || (args.size() > 1 && EqualIgnoringCase(args[1], subcommand));
}

std::optional<SessionState::Setting> SessionState::SettingOf(Arguments args) {
  if (IsCommand(args, "auth")) return Setting::kLogin;
  if (IsCommand(args, "select")) return Setting::kDatabase;
  if (IsCommand(args, "readonly") || IsCommand(args, "readwrite") ||
      (IsCommand(args, "cluster", "consistency") && args.size() > 2))
    return Setting::kConsistency;
  if (IsCommand(args, "client", "setname")) return Setting::kName;
  if (IsCommand(args, "client", "no-touch")) return Setting::kNoTouch;
  if (IsCommand(args, "client", "no-evict")) return Setting::kNoEvict;
  return std::nullopt;
}

bool SessionState::IsLogin(Arguments args) {
  const auto is_auth = [](std::string_view word) { return EqualIgnoringCase(word, "auth"); };
  return IsCommand(args, "auth") ||
         (IsCommand(args, "hello") && std::ranges::any_of(args, is_auth));
}

void SessionState::Observe(Arguments args, const Reply& reply) {
  if (in_transaction_ && IsCommand(args, "exec")) {
    ApplyQueued(reply);
    return EndTransaction();
  }
  if (reply.IsError()) return;
  if (!in_transaction_ || reply.text != "QUEUED") return Apply(args);
  if (SettingOf(args) || IsCommand(args, "hello") || IsCommand(args, "client", "tracking"))
    queued_settings_.push_back({.index = queued_count_, .command = {args.begin(), args.end()}});
  ++queued_count_;
}

void SessionState::ObserveUnanswered(Arguments args) {
  if (in_transaction_ && (IsCommand(args, "exec") || IsCommand(args, "discard"))) EndTransaction();
  if (IsCommand(args, "watch")) watches_ = true;
}

void SessionState::Apply(Arguments args) {
  if (const std::optional<Setting> setting = SettingOf(args)) {
    settings_[*setting] = {args.begin(), args.end()};
  } else if (IsCommand(args, "multi")) {
    in_transaction_ = true;
  } else if (IsCommand(args, "watch")) {
    watches_ = true;
  } else if (IsCommand(args, "discard") || IsCommand(args, "unwatch")) {
    EndTransaction();
  } else if (IsCommand(args, "hello")) {
    ApplyHello(args);
  } else if (IsCommand(args, "client", "tracking") && args.size() > 2) {
    tracks_ = EqualIgnoringCase(args[2], "on");
  } else if (IsCommand(args, "reset")) {
    const bool had_logged_in = has_logged_in();
    *this = {};
    protocol_ = 2;
    // The session is now the default user's, and must not get full rights back.
    if (had_logged_in) settings_[Setting::kLogin] = {};
  }
}

void SessionState::ApplyHello(Arguments args) {
  if (args.size() > 1) protocol_ = args[1] == "2" ? 2 : 3;
  for (size_t i = 2; i + 1 < args.size(); i += 2) {
    if (EqualIgnoringCase(args[i], "setname")) {
      settings_[Setting::kName] = {"CLIENT", "SETNAME", std::string(args[i + 1])};
    } else if (i + 2 < args.size()) {
      settings_[Setting::kLogin] = {"AUTH", std::string(args[i + 1]), std::string(args[i + 2])};
      ++i;
    }
  }
}

void SessionState::ApplyQueued(const Reply& exec_reply) {
  for (const auto& [index, command] : std::exchange(queued_settings_, {})) {
    if (index < exec_reply.elements.size() && !exec_reply.elements[index].IsError())
      Apply(std::vector<std::string_view>(command.begin(), command.end()));
  }
}

void SessionState::EndTransaction() {
  in_transaction_ = watches_ = false;
  queued_count_ = 0;
  queued_settings_.clear();
  exec_failure_.reset();
}

void SessionState::FailTransaction(std::string_view error) {
  if (in_transaction_ && !exec_failure_) exec_failure_ = MakeErrorReply(error);
}

bool SessionState::LoseConnection() {
  // A lost watch counts as a changed key, so that the usual retry loops handle it.
  if (watches_ && !exec_failure_) exec_failure_.emplace().type = Reply::Type::kNullArray;
  FailTransaction("EXECABORT Transaction discarded because the connection to the node was lost.");
  const bool listened = std::exchange(tracks_, false) || IsSubscribed();
  subscriptions_ = {};
  return listened;
}

std::vector<SessionState::Command> SessionState::SetupCommands() const {
  std::vector<Command> commands;
  for (const auto& [setting, command] : settings_) {
    if (!command.empty()) commands.push_back(command);
  }
  if (protocol_ == 3) commands.push_back({"HELLO", "3"});
  return commands;
}

bool SessionState::ChangesSubscriptions(Arguments args) {
  return !args.empty() && FindSubscriptionVerb(args[0]) != nullptr;
}

size_t SessionState::CountConfirmations(Arguments args) const {
  if (args.size() > 1) return args.size() - 1;
  return std::max<size_t>(1, subscriptions_[FindSubscriptionVerb(args[0])->kind].size());
}

bool SessionState::TakeConfirmation(const Reply& frame) {
  if (frame.elements.size() != 3) return false;
  const SubscriptionVerb* verb = FindSubscriptionVerb(frame.elements[0].text);
  if (verb == nullptr) return false;
  if (verb->adds) {
    subscriptions_[verb->kind].insert(frame.elements[1].text);
  } else {
    subscriptions_[verb->kind].erase(frame.elements[1].text);
  }
  return true;
}

bool SessionState::IsSubscribed() const {
  return !std::ranges::all_of(subscriptions_, [](const auto& names) { return names.empty(); });
}

// A subscriber in RESP2 may run only commands whose replies cannot be mistaken for messages.
bool SessionState::IsMessage(const Reply& frame) const {
  if (frame.elements.empty()) return false;
  const std::string& kind = frame.elements[0].text;
  if (frame.type == Reply::Type::kPush) return FindSubscriptionVerb(kind) == nullptr;
  return protocol_ == 2 && IsSubscribed() &&
         (kind == "message" || kind == "pmessage" || kind == "smessage");
}

}  // namespace holdfast::cluster
