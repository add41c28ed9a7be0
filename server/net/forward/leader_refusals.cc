#include "server/net/forward/leader_refusals.h"

#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <span>
#include <vector>

#include "engine/commands/sharded_view.h"
#include "engine/execution/cluster/command_route.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/execution/state/command_traits.h"
#include "engine/keyspace/keyspace.h"
#include "server/net/connection.h"

namespace holdfast::server {
namespace {

// The channels of sharded pub/sub are declared like keys, but every node serves them.
std::optional<uint16_t> SlotOfFirstKey(const commands::CommandEntry& entry,
                                       std::span<const std::string_view> args) {
  if (entry.spec->group == commands::Group::kPubSub) return std::nullopt;
  std::vector<commands::KeyPosition> keys;
  if (!commands::CommandTable::FindKeys(entry, args, keys) || keys.empty()) return std::nullopt;
  return memtable::SlotOf(args[keys.front().argument]);
}

std::optional<uint16_t> SlotOfTransaction(const commands::Transaction& transaction) {
  for (const commands::QueuedCommand& queued : transaction.queue) {
    const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
    if (const std::optional<uint16_t> slot = SlotOfFirstKey(*queued.entry, args)) return slot;
  }
  return std::nullopt;
}

}  // namespace

int64_t LeaderWaitNs(const config::Config& config) {
  constexpr int64_t kNsPerMs = 1'000'000;
  return config.Integer("cluster-leader-wait-ms") * kNsPerMs;
}

int64_t RetryTimeFor(keyspace::ShardState state, int64_t now_ns, int64_t until_ns) {
  constexpr int64_t kSealPollNs = 3'000'000;
  return state == keyspace::ShardState::kSealed || state == keyspace::ShardState::kArriving
             ? std::min(until_ns, now_ns + kSealPollNs)
             : until_ns;
}

std::string MovedText(uint16_t slot, const commands::LeaderView& leader) {
  return fmt::format("MOVED {} {}:{}", slot, leader.address.host, leader.address.port);
}

std::optional<std::string> MovedText(const config::Config& config, Connection& connection,
                                     const PreparedCommand& command,
                                     const commands::LeaderView& leader) {
  if (commands::SeesOneStore(connection.session(), config) || leader.address.port == 0 ||
      IsStaleScriptCall(connection.session(), *command.entry, config))
    return std::nullopt;
  const std::optional<uint16_t> slot = IsExec(*command.entry)
                                           ? SlotOfTransaction(connection.session().transaction)
                                           : SlotOfFirstKey(*command.entry, command.args);
  if (!slot) return std::nullopt;
  return MovedText(*slot, leader);
}

void EndLocalWait(commands::Session& session) {
  session.wait = {};
  session.blocking.reset();
  session.shared.timed_wait.store(commands::TimedWait::kNone, std::memory_order_relaxed);
  session.shared.blocked.store(false, std::memory_order_relaxed);
}

void RefuseUnrun(Executor& executor, Connection& connection, const PreparedCommand& command,
                 std::string_view error) {
  using commands::ReplyMode;
  commands::Session& session = connection.session();
  EndLocalWait(session);
  PreparedCommand refused = command;
  if (IsExec(*command.entry)) {
    executor.ResetTransaction(session);
    refused.entry = nullptr;
  }
  if (session.reply_mode == ReplyMode::kOn)
    return executor.Refuse(session, refused, connection.reply(), error);
  DiscardSink nowhere;
  executor.Refuse(session, refused, nowhere, error);
  if (session.reply_mode != ReplyMode::kOff) session.reply_mode = ReplyMode::kOn;
}

void AnswerUnrun(Connection& connection, std::string_view reply) {
  using commands::ReplyMode;
  commands::Session& session = connection.session();
  EndLocalWait(session);
  if (session.reply_mode == ReplyMode::kOn) return connection.output().AppendPush(reply);
  if (session.reply_mode != ReplyMode::kOff) session.reply_mode = ReplyMode::kOn;
}

}  // namespace holdfast::server
