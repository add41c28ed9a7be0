#include "engine/execution/added_commands.h"

#include <fmt/core.h>

#include <exception>
#include <utility>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/cluster/sentinel.h"
#include "engine/commands/context.h"
#include "engine/core/core.h"
#include "engine/execution/cluster/sentinel_registration.h"
#include "engine/execution/execution.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/execution/stages/whole_reply.h"
#include "engine/script/host.h"

namespace holdfast {

using commands::AddedCommand;
using commands::CommandContext;

namespace {

void Write(const Reply& reply, ReplySink& sink) {
  switch (reply.type) {
    case Reply::Type::kNull:
      return sink.Null();
    case Reply::Type::kNullArray:
      return sink.NullArray();
    case Reply::Type::kSimpleString:
      return sink.SimpleString(reply.text);
    case Reply::Type::kError:
      return sink.Error(reply.text);
    case Reply::Type::kInteger:
      return sink.Integer(reply.integer);
    case Reply::Type::kBulkString:
      return sink.BulkString(reply.text);
    case Reply::Type::kArray:
    case Reply::Type::kPush:
      sink.Array(reply.elements.size());
      break;
    case Reply::Type::kMap:
      sink.Map(reply.elements.size() / 2);
      break;
    case Reply::Type::kSet:
      sink.Set(reply.elements.size());
      break;
    case Reply::Type::kDouble:
      return reply.text.empty() ? sink.Double(reply.number)
                                : sink.Decimal(reply.number, reply.text);
    case Reply::Type::kBoolean:
      return sink.Boolean(reply.integer != 0);
    case Reply::Type::kBigNumber:
      return sink.BigNumber(reply.text);
    case Reply::Type::kVerbatim:
      return sink.Verbatim("txt", reply.text);
  }
  for (const Reply& element : reply.elements) Write(element, sink);
}

class Call final : public CommandCall {
 public:
  Call(CommandContext& ctx, script::Host& host) : ctx_(ctx), host_(host), reply_(ctx.reply) {}

  std::span<const std::string_view> args() const override { return ctx_.args; }
  Reply Run(std::span<const std::string_view> args) override {
    ValueSink sink(3);
    if (args.empty()) {
      sink.Error("ERR empty command");
      return sink.Take();
    }
    is_ended_ = is_ended_ || !host_.Tick() || !host_.Call(args, sink);
    if (!is_ended_) return sink.Take();
    ValueSink refusal(3);
    refusal.Error("ERR The command was ended by SCRIPT KILL, or as the store closes");
    return refusal.Take();
  }
  ReplySink& reply() override { return reply_; }
  script::Host& host() { return host_; }
  void Answer(const Reply& reply) override { Write(reply, reply_); }
  UnixMs now_ms() const override { return ctx_.now_ms; }
  uint64_t Random() override { return ctx_.random.Next(); }

  // No exception of the handler's may leave the locks and the log behind.
  void Invoke(const CommandHandler& handler) {
    try {
      handler(*this);
    } catch (const std::exception& thrown) {
      reply_.Error(
          fmt::format("ERR The command '{}' has failed: {}", ctx_.entry.spec->name, thrown.what()));
    } catch (...) {
      reply_.Error(fmt::format("ERR The command '{}' has failed", ctx_.entry.spec->name));
    }
    if (reply_.Empty())
      reply_.Error(fmt::format("ERR The command '{}' gave no reply", ctx_.entry.spec->name));
    reply_.Finish();
  }

 private:
  CommandContext& ctx_;
  script::Host& host_;
  WholeReply reply_;
  bool is_ended_ = false;
};

}  // namespace

script::Host& AddedCommands::HostOf(CommandCall& call) { return static_cast<Call&>(call).host(); }

AddedCommands::AddedCommands(Execution& execution)
    : execution_(execution), core_(execution.core()) {
  UpdateSentinelRegistration(core_);
  if (core_.role() == nullptr) return;
  sentinel_name_ =
      core_.config().AfterChange({"cluster-sentinel-name"}, [this](const config::Config&) {
        const std::lock_guard lock(mutex_);
        UpdateSentinelRegistration(core_);
      });
}

// Users have their rights to it before anybody can call it.
Status AddedCommands::Declare(std::shared_ptr<AddedCommand> command) {
  const commands::CommandEntry* entry = HF_TRY(core_.changing_table().Declare(command));
  core_.users().FollowCommands();
  core_.changing_table().Open(*entry);
  if (entry->hidden != nullptr) {
    core_.Report(LogLevel::kWarning,
                 fmt::format("The added command '{}' hides the built-in command of that name from "
                             "clients and scripts. Rename it to use both.",
                             entry->name));
  }
  std::string name = command->declaration.name;
  added_.insert_or_assign(std::move(name), Added{std::move(command), entry});
  return {};
}

Status AddedCommands::Add(CommandDeclaration declaration, CommandHandler handler,
                          std::string_view module) {
  auto command =
      HF_TRY(commands::MakeAddedCommand(std::move(declaration), std::move(handler), module));
  const std::lock_guard lock(mutex_);
  const std::string_view name = command->name;
  const std::string_view container = name.substr(0, name.find('|'));
  YieldSentinelName(core_, container);
  const bool needs_container =
      container != name && (core_.table().FindOriginal(container) == nullptr ||
                            core_.table().FindHideable(container) != nullptr);
  if (needs_container) HF_TRY_STATUS(Declare(commands::MakeContainer(container, module)));
  return Declare(std::move(command));
}

Result<ScriptScheduler::Turn> AddedCommands::TakeTurn() {
  if (runs_on_.load(std::memory_order_relaxed) == std::this_thread::get_id())
    return MakeError(ErrorCode::kBusy,
                     "a command's handler cannot remove commands, nor load modules");
  return execution_.script_scheduler().Take();
}

Status AddedCommands::Remove(std::string_view name) {
  std::vector<CommandHandler> gone;
  const ScriptScheduler::Turn turn = HF_TRY(TakeTurn());
  return RemoveInTurn(name, gone);
}

void AddedCommands::Forget(const std::string& name, std::vector<CommandHandler>& gone) {
  const auto found = added_.find(name);
  if (found == added_.end()) return;
  gone.push_back(std::exchange(found->second.command->run, nullptr));
  added_.erase(found);
}

Status AddedCommands::RemoveInTurn(std::string_view given_name, std::vector<CommandHandler>& gone) {
  const std::lock_guard lock(mutex_);
  const std::string name = InLowerCase(given_name);
  const auto found = added_.find(name);
  if (found == added_.end())
    return MakeError(ErrorCode::kNotFound, fmt::format("no command '{}' was added", name));
  if (const auto* uncovered = core_.changing_table().Remove(*found->second.entry)) {
    core_.users().FollowCommands();
    core_.changing_table().Open(*uncovered);
  }
  Forget(name, gone);
  // A container goes with its last subcommand, and takes those that it has along.
  std::vector<std::string> lost;
  for (const auto& [other, added] : added_) {
    const commands::CommandEntry* entry = core_.table().FindOriginal(other);
    if (entry == nullptr || entry->Has(commands::kOfModuleType)) lost.push_back(other);
  }
  for (const std::string& other : lost) Forget(other, gone);
  if (name.substr(0, name.find('|')) == commands::kSentinelCommandName)
    UpdateSentinelRegistration(core_);
  return {};
}

void AddedCommands::Run(CommandContext& ctx, script::Host& host) {
  const auto& command = static_cast<const AddedCommand&>(*ctx.entry.spec);
  // It was queued or under way when it was removed.
  if (command.run == nullptr) return ctx.reply.Error(commands::UnknownCommandText(ctx.args));
  const std::thread::id before = runs_on_.exchange(std::this_thread::get_id());
  Call(ctx, host).Invoke(command.run);
  runs_on_.store(before);
}

}  // namespace holdfast
