// This class infers the state of a session's connection to its node from the session's commands and
// their replies. The session uses it to set up a new connection, and to fail what was lost with the
// old one. One thread uses it at a time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "holdfast/reply.h"
#include "server/cluster/embed/node_socket.h"

namespace holdfast::cluster {

class SessionState {
 public:
  using Command = std::vector<std::string>;

  // Notes the effect of a command that was answered, or whose outcome is unknown.
  void Observe(Arguments args, const Reply& reply);
  void ObserveUnanswered(Arguments args);
  // Returns true if subscriptions or the tracking of keys have ended with the connection.
  bool LoseConnection();
  // The commands that give a new connection this state.
  std::vector<Command> SetupCommands() const;
  // A session that has not logged in has full rights.
  bool has_logged_in() const { return settings_.contains(Setting::kLogin); }
  // Whether the command is AUTH, or HELLO with that option.
  static bool IsLogin(Arguments args);

  int protocol() const { return protocol_; }
  void set_protocol(int version) { protocol_ = version; }
  bool in_transaction() const { return in_transaction_; }
  // The reply that EXEC has to give instead of running, if there is one.
  const std::optional<Reply>& exec_failure() const { return exec_failure_; }
  // It does nothing outside a transaction.
  void FailTransaction(std::string_view error);

  // Whether the command subscribes or unsubscribes. The node confirms each name separately.
  static bool ChangesSubscriptions(Arguments args);
  size_t CountConfirmations(Arguments args) const;
  // Notes the effect of a frame if it is a confirmation, and tells whether it is one.
  bool TakeConfirmation(const Reply& frame);
  // Whether the frame is a message of a subscription, or another push that answers no command.
  bool IsMessage(const Reply& frame) const;

 private:
  // A new connection gets them in this order.
  enum class Setting : uint8_t { kLogin, kDatabase, kConsistency, kName, kNoTouch, kNoEvict };
  struct QueuedSetting {
    size_t index = 0;  // The position of its reply in that of EXEC.
    Command command;
  };

  static std::optional<Setting> SettingOf(Arguments args);
  void Apply(Arguments args);
  void ApplyHello(Arguments args);
  void ApplyQueued(const Reply& exec_reply);
  void EndTransaction();
  bool IsSubscribed() const;

  int protocol_ = 3;
  std::map<Setting, Command> settings_;
  bool tracks_ = false;
  bool watches_ = false;
  bool in_transaction_ = false;
  size_t queued_count_ = 0;
  std::vector<QueuedSetting> queued_settings_;
  std::optional<Reply> exec_failure_;
  // These are the channels, the patterns and the shard channels.
  std::array<std::set<std::string, std::less<>>, 3> subscriptions_;
};

// Whether the command has this name, and this subcommand unless that is empty.
bool IsCommand(Arguments args, std::string_view name, std::string_view subcommand = {});

}  // namespace holdfast::cluster
