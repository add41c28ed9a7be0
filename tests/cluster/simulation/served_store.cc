#include "tests/cluster/simulation/served_store.h"

#include <algorithm>
#include <cstdio>
#include <deque>
#include <string_view>
#include <utility>

#include "aof/read/settings_commands.h"
#include "engine/acl/sessions.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/applier.h"
#include "engine/execution/execution.h"
#include "engine/execution/executor.h"
#include "engine/execution/memory/eviction_cycle.h"
#include "engine/execution/memory/expire_cycle.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/store.h"
#include "holdfast/check.h"
#include "server/cluster/raft/store_effects.h"
#include "tests/sim/simulated_file_system.h"

namespace holdfast::cluster::simulation {
namespace {

using config::ReadConsistency;

constexpr UnixMs kBeforeAnyExpiryMs = 1;

void AppendCommand(std::string& text, const Command& command) {
  text += "*" + std::to_string(command.size()) + "\r\n";
  for (const std::string& word : command)
    text += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
}

// Only CLUSTER UPGRADE asks the node, and finds nothing against it.
class UpgradableNode final : public commands::ClusterNode {
 public:
  commands::ClusterView View() const override {
    commands::ClusterView view;
    commands::MemberView& self = view.members.emplace_back();
    self.connected = self.settings_are_known = true;
    self.newest_level = commands::kNewestLevel;
    return view;
  }
  commands::LeaderView Leader() const override { return {}; }
  uint64_t cluster_id() const override { return 1; }
  int64_t CountReplicas(uint64_t /*position*/) const override { return 0; }
  Status RequestTransfer(uint64_t /*id*/) override { return {}; }
  Status RequestRemoval(uint64_t /*id*/) override { return {}; }
};

// Returns nothing if the command is parked, which means that it has not run.
std::optional<Reply> ExecuteOn(Executor& executor, commands::Session& session,
                               const Command& command) {
  const std::vector<std::string_view> args(command.begin(), command.end());
  PreparedCommand prepared{.args = args, .entry = nullptr, .key = {}};
  ValueSink sink;
  executor.Prepare(session, prepared);
  const Outcome outcome = executor.Execute(session, prepared, sink);
  HF_CHECK(session.deferred == nullptr);
  if (outcome == Outcome::kParked) return std::nullopt;
  return sink.Take();
}

// An I/O thread with its clients. Each operation has a connection of its own.
class ClientThread {
 public:
  ClientThread(const ServedStoreOptions& options, Store& store, const StoreRole& role)
      : options_(options),
        log_(store.core().log()),
        settings_(store.core().settings()),
        role_(role),
        executor_(store.execution()),
        thread_(options.world, [this] { Step(); }) {
    thread_.WakeWithin(options_.load.most_pause);
  }
  ~ClientThread() {
    if (in_turn_) executor_.EndTurn();
  }
  ClientThread(const ClientThread&) = delete;
  ClientThread& operator=(const ClientThread&) = delete;

  Thread& thread() { return thread_; }
  bool IsIdle() const { return !in_turn_ && waiting_.empty(); }
  void ReleaseReplies() {
    if (!in_turn_) std::erase_if(waiting_, [this](const Answer& answer) { return Settle(answer); });
  }

 private:
  struct Answer {
    Operation operation;
    Reply reply;
    uint64_t log_position = 0;
    uint64_t written_position = 0;
    uint64_t password = 0;  // If it is set, the command has set it, and there is no operation.
  };

  // A turn that stalls keeps its permit, and goes on with further commands afterwards.
  void Step() {
    options_.clock.Tick();
    Dice& dice = options_.world.dice();
    const Load& load = options_.load;
    const bool resumes = std::exchange(in_turn_, true);
    if (!resumes) executor_.BeginTurn();
    const bool serves = load.running && role_.phase() != StoreRole::Phase::kDiscarded;
    for (int64_t left = serves ? dice.Between(resumes ? 0 : 1, 2) : 0; left > 0; --left) Operate();
    if (serves && !resumes && dice.Percent(10)) {
      // A script keeps the script lock until the next command. Other threads would block on it.
      commands::Session session;
      static_cast<void>(ExecuteOn(executor_, session, {"PING"}));
      return thread_.WakeWithin(dice.Percent(10 * load.stall_percent) ? 700 * kMs : 2 * kMs);
    }
    executor_.EndTurn();
    in_turn_ = false;
    ReleaseReplies();
    const bool leads = role_.phase() == StoreRole::Phase::kLeading;
    thread_.WakeWithin(leads ? load.most_pause : std::max(load.most_pause, 60 * kMs));
  }

  void Operate() {
    Dice& dice = options_.world.dice();
    if (dice.Percent(options_.load.settings_percent)) return ChangeSettings();
    const bool writes = dice.Percent(options_.load.write_percent);
    const ReadConsistency consistency = dice.OneOf(
        {ReadConsistency::kLinearizable, ReadConsistency::kLease, ReadConsistency::kStale});
    Operation operation = options_.oracle.Begin(writes, consistency);
    commands::Session session;
    session.consistency = consistency;
    std::optional<Reply> reply;
    for (const Command& command : operation.commands) {
      reply = ExecuteOn(executor_, session, command);
      if (!reply) break;
    }
    executor_.ResetTransaction(session);
    if (!reply) return options_.oracle.NoteRefusal(operation);
    waiting_.push_back(
        {std::move(operation), *std::move(reply), session.log_position, session.written_position});
    Trace("runs", waiting_.back());
  }

  // At level 1 the user would be created on this node alone.
  void ChangeSettings() {
    commands::Session session;
    if (settings_.level() < commands::kSharedSettingsLevel) {
      static_cast<void>(ExecuteOn(executor_, session, {"CLUSTER", "UPGRADE"}));
      return;
    }
    const uint64_t password = options_.logins.BeginChange();
    const std::string rule = ">" + std::to_string(password);
    auto reply = ExecuteOn(executor_, session, {"ACL", "SETUSER", "app", "reset", "on", rule});
    if (!reply) return;
    if (reply->IsError()) return options_.world.Fail("ACL SETUSER has failed with " + reply->text);
    waiting_.push_back(
        {{}, *std::move(reply), session.log_position, session.written_position, password});
  }

  // This is the decision of LogWaiters::CoveredFor. Returns false if the reply still waits.
  bool Settle(const Answer& answer) {
    const uint64_t covered = log_.Covered();
    if (answer.log_position > covered) {
      if (!log_.GivenUp()) return false;
      if (answer.written_position > covered || !log_.KeepsUncoveredChanges()) {
        ++options_.world.counts().uncertain_replies;
        return true;
      }
    }
    if (answer.password != 0) {
      options_.world.Trace(options_.id, "confirms password " + std::to_string(answer.password));
      options_.logins.NoteAcknowledged(answer.password);
      return true;
    }
    Trace("answers", answer);
    options_.oracle.NoteReply(answer.operation, answer.reply);
    return true;
  }

  void Trace(const std::string& verb, const Answer& answer) const {
    if (!options_.world.verbose()) return;
    const Operation& operation = answer.operation;
    options_.world.Trace(options_.id, verb + " " + operation.commands.back()[0] + " " +
                                          operation.key + " " + operation.token +
                                          " with consistency " +
                                          std::to_string(static_cast<int>(operation.consistency)) +
                                          " at position " + std::to_string(answer.log_position));
  }

  const ServedStoreOptions& options_;
  LogHandle& log_;
  const SettingsKeeper& settings_;
  const StoreRole& role_;
  Executor executor_;
  Thread thread_;
  bool in_turn_ = false;
  std::vector<Answer> waiting_;
};

class RealStore final : public ServedStore {
 public:
  explicit RealStore(const ServedStoreOptions& options)
      : options_(options),
        random_(options.world.dice().NextRandom()),
        applier_(options.world, [this] { Apply(); }),
        saver_(options.world, [this] { Save(); }),
        role_(std::make_shared<StoreRole>(
            StoreRoleOptions{.node = &node_,
                             .config = &options.config,
                             .clock = &options.clock,
                             .snapshot_index = options.checkpoint.index,
                             .wake_raft = [&raft = options.raft_thread] { raft.WakeWithin(300); },
                             .wake_store = [this] { applier_.WakeWithin(500); }})),
        store_(OpenStore()),
        effects_(*store_, [](uint64_t /*term*/) {}),
        login_executor_(store_->execution()),
        acknowledged_before_(options.logins.acknowledged()) {
    if (options.checkpoint.index != 0 && !options.checkpoint.commands.empty()) {
      const Entry entry = MakeEntry(1, kBeforeAnyExpiryMs, options.checkpoint.commands);
      HF_CHECK(
          effects_.Apply(options.checkpoint.index, {&entry, 1}, [](bool /*whole*/) {}).has_value());
    }
    store_->core().settings().AwaitCatchUp();
    for (int i = 0; i < 2; ++i) clients_.emplace_back(options_, *store_, *role_);
    applier_.WakeWithin(kMs);
    saver_.WakeWithin(options.load.most_checkpoint_pause);
  }

  const std::shared_ptr<StoreRole>& role() const override { return role_; }
  void ReleaseReplies() override {
    for (ClientThread& client : clients_) client.ReleaseReplies();
  }
  void RequestDiscard() override {
    must_discard_ = true;
    applier_.WakeWithin(kMs);
  }
  bool IsIdle() const override { return std::ranges::all_of(clients_, &ClientThread::IsIdle); }
  void CheckLogins() override {
    constexpr uint64_t kTriedPasswords = 8;
    const uint64_t least = std::max(acknowledged_before_, options_.logins.KnownBy(options_.id));
    if (least == 0 || role_->phase() == StoreRole::Phase::kDiscarded) return;
    if (Accepts(options_.logins.acknowledged())) ++options_.world.counts().logins;
    for (uint64_t old = least - 1; old > 0 && old + kTriedPasswords >= least; --old) {
      if (!Accepts(old)) continue;
      options_.world.Fail("node " + std::to_string(options_.id) + " accepts the old password " +
                          std::to_string(old) +
                          (old < acknowledged_before_ ? " in a new store" : " after OK"));
    }
  }
  void StallApplying(Micros until) override { applier_.StallUntil(until); }
  void StallAll(Micros until) override {
    applier_.StallUntil(until);
    saver_.StallUntil(until);
    for (ClientThread& client : clients_) client.thread().StallUntil(until);
  }

  Reply Inspect(const Command& command) override {
    const std::vector<std::string_view> args(command.begin(), command.end());
    ValueSink sink;
    store_->execution().applier().Apply({kBeforeAnyExpiryMs, 0}, args, sink);
    Reply reply = sink.Take();
    if (reply.IsError()) options_.world.Fail(command[0] + " has failed with " + reply.text);
    return reply;
  }

  std::string Dump() override {
    std::vector<Reply> keys = Inspect({"KEYS", "*"}).elements;
    std::ranges::sort(keys, {}, &Reply::text);
    std::string text;
    if (const std::string record = store_->core().settings().Record(); !record.empty())
      AppendCommand(text, {std::string(aof::kSettingsCommand), record});
    for (const Reply& key : keys) {
      AppendCommand(text, {"RESTORE", key.text, "0", Inspect({"DUMP", key.text}).text});
      if (const int64_t at_ms = Inspect({"PEXPIRETIME", key.text}).integer; at_ms > 0)
        AppendCommand(text, {"PEXPIREAT", key.text, std::to_string(at_ms)});
    }
    return text;
  }

 private:
  enum class Saving : uint8_t { kIdle, kPrepared, kCut, kFinished };

  bool Accepts(uint64_t password) {
    options_.clock.Tick();
    commands::Session session;
    acl::Begin(session, store_->core().users());
    login_executor_.BeginTurn();
    const auto reply =
        ExecuteOn(login_executor_, session, {"AUTH", "app", std::to_string(password)});
    login_executor_.EndTurn();
    return reply && !reply->IsError();
  }

  // The store's own threads run by the real time, so they are stopped at once.
  std::unique_ptr<Store> OpenStore() {
    Result<std::unique_ptr<Store>> store = Store::Open({.config = &options_.config,
                                                        .clock = &options_.clock,
                                                        .random = &random_,
                                                        .file_system = &unused_disk_,
                                                        .in_memory = true,
                                                        .role = role_.get()});
    if (!store) std::fprintf(stderr, "%s\n", store.error().message.c_str());
    HF_CHECK(store.has_value());
    (*store)->execution().expire_cycle().Stop();
    (*store)->execution().eviction_cycle().Stop();
    return *std::move(store);
  }

  // This is one round of StoreThread::Run.
  void Apply() {
    if (role_->phase() == StoreRole::Phase::kDiscarded) return;
    options_.clock.Tick();
    const Result<bool> worked = role_->Turn(effects_);
    // A store that cannot read the log is given up, and is opened again.
    if (!worked && worked.error().code != ErrorCode::kIoError)
      return options_.world.Fail("a store has failed: " + worked.error().message);
    if (role_->phase() == StoreRole::Phase::kDiscarded) ++options_.world.counts().discards;
    if (!worked || must_discard_) role_->Discard(effects_);
    if (role_->phase() == StoreRole::Phase::kDiscarded) {
      options_.world.Trace(options_.id, "discards its store");
      ReleaseReplies();
      return options_.owner.WakeWithin(20 * kMs);
    }
    if (worked.value_or(false)) return applier_.WakeWithin(200);
    applier_.WakeAt(options_.world.now() + (role_->NeedsPolling() ? kMs : 100 * kMs));
  }

  // Each call is one step of a snapshot.
  void Save() {
    options_.clock.Tick();
    ReplicatedLog& log = role_->log();
    switch (saving_) {
      case Saving::kIdle:
        if (log.PrepareRotation()) saving_ = Saving::kPrepared;
        break;
      case Saving::kPrepared:
        HF_CHECK(log.Rotate().has_value());
        dump_ = Dump();
        saving_ = Saving::kCut;
        break;
      case Saving::kCut:
        if (const auto outcome = log.TryFinishRotation()) {
          saving_ = *outcome ? Saving::kFinished : Saving::kIdle;
          if (*outcome) cut_ = **outcome;
        }
        break;
      case Saving::kFinished:
        options_.checkpoint = {cut_.last_frame, std::move(dump_)};
        log.SetBase(0, cut_);
        ++options_.world.counts().checkpoints;
        options_.world.Trace(options_.id, "saves entry " + std::to_string(cut_.last_frame));
        saving_ = Saving::kIdle;
        break;
    }
    saver_.WakeWithin(saving_ == Saving::kIdle ? options_.load.most_checkpoint_pause : 10 * kMs);
  }

  const ServedStoreOptions options_;
  Dice random_;
  UpgradableNode node_;
  sim::SimulatedFileSystem unused_disk_;
  Thread applier_;
  Thread saver_;
  const std::shared_ptr<StoreRole> role_;
  const std::unique_ptr<Store> store_;
  StoreEffects effects_;
  Executor login_executor_;
  const uint64_t acknowledged_before_;  // This password was acknowledged when the store opened.
  std::deque<ClientThread> clients_;
  bool must_discard_ = false;
  Saving saving_ = Saving::kIdle;
  std::string dump_;
  aof::RotationPoint cut_;
};

}  // namespace

std::unique_ptr<ServedStore> ServedStore::Open(const ServedStoreOptions& options) {
  return std::make_unique<RealStore>(options);
}

}  // namespace holdfast::cluster::simulation
