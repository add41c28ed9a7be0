#include "engine/execution/script_run.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "engine/acl/sessions.h"
#include "engine/commands/arguments.h"
#include "engine/execution/added_commands.h"
#include "engine/execution/stages/reject.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/script/machine.h"
#include "engine/session/client_identity.h"
#include "engine/session/client_state.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::CommandEntry;

namespace {

constexpr int64_t kQuickNs = 200'000;
constexpr int64_t kSlowScriptNs = 1'000'000;

// Keeps a reply that is a string, an integer, a null or an error.
class ScalarSink final : public DiscardSink {
 public:
  void BulkString(std::string_view bytes) override { reply_ = std::string(bytes); }
  void Integer(int64_t value) override { reply_ = std::to_string(value); }
  Result<std::optional<std::string>> Take() { return std::move(reply_); }

 private:
  void WriteError(std::string_view text) override {
    reply_ = MakeError(ErrorCode::kUnavailable, std::string(text));
  }

  Result<std::optional<std::string>> reply_;
};

// Of what scripts may not call: it neither waits nor looks at the store as a whole.
bool IsHarmless(const CommandEntry& entry, std::span<const std::string_view> args) {
  if (entry.spec->name == "debug")
    return args.size() == 3 &&
           (commands::IsToken(args[1], "protocol") || commands::IsToken(args[1], "sleep"));
  return entry.spec->group == commands::Group::kConnection && !entry.Has(commands::kNoMulti);
}

script::Flags FlagsOf(const script::Script& script) { return script.flags; }
script::Flags FlagsOf(const script::Callee& function) { return function.function().flags; }
bool MayRepeat(const script::Script& script) { return script.may_repeat; }
bool MayRepeat(const script::Callee& function) { return function.function().may_repeat; }
bool KeepsState(const script::Script& /*script*/) { return false; }
bool KeepsState(const script::Callee& function) { return function.function().keeps_state; }
std::string_view ScriptName(const script::Script& script) { return script.sha; }
std::string_view ScriptName(const script::Callee& function) { return function.function().name; }

}  // namespace

// What is not there, or has a wrong first line, declares nothing.
script::Flags ScriptRun::DeclaredFlags(const script::Machine& machine, const CommandEntry& entry,
                                       std::span<const std::string_view> args) {
  if (entry.spec->group != commands::Group::kScripting) return script::kUndeclared;
  const std::string_view name = entry.spec->name;
  if (name.starts_with("fcall")) {
    const script::Callee* function = machine.libraries().FindFunction(args[1]);
    return function == nullptr ? script::kUndeclared : FlagsOf(*function);
  }
  if (name.starts_with("evalsha")) {
    const script::Script* script = machine.Find(args[1]);
    return script == nullptr ? script::kUndeclared : script->flags;
  }
  if (!name.starts_with("eval")) return script::kUndeclared;
  const auto header = script::ReadScriptHeader(args[1]);
  return header ? header->flags : script::kUndeclared;
}

// A replica without its primary does from its clients.
bool ScriptRun::HidesData() const {
  return !session_.is_applier && thread_.core.write_verdict().HidesData();
}

std::string ScriptRun::RefusalOfFlags(script::Flags flags, bool read_only) const {
  const bool may_write = (flags & (script::kUndeclared | script::kNoWrites)) == 0;
  if (may_write && !admission_.refusal_to_delete.empty()) return admission_.refusal_to_delete;
  if (HidesData() && (flags & script::kAllowStale) == 0)
    return std::string(WriteVerdict::kHidesDataText);
  if (!may_write) return {};
  if (read_only) return "ERR Can not execute a script with write flag using *_ro command.";
  // Only what its own transaction has loaded comes as far as this: see RefusalForMemory.
  if ((flags & script::kAllowOom) == 0 && !admission_.memory_full.empty()) {
    return "OOM allow-oom flag is not set on the script, can not run it when used memory > "
           "'maxmemory'";
  }
  return {};
}

std::string_view ScriptRun::RefusalForMemory(const CommandEntry& entry,
                                             std::span<const std::string_view> args) const {
  constexpr script::Flags kMayRun = script::kUndeclared | script::kNoWrites | script::kAllowOom;
  if (admission_.memory_full.empty()) return {};
  const bool may_run = (DeclaredFlags(scheduler_.machine(), entry, args) & kMayRun) != 0;
  return may_run ? std::string_view() : admission_.memory_full;
}

std::optional<std::string_view> ScriptRun::Find(std::string_view name) const {
  const script::Script* script = scheduler_.machine().Find(name);
  if (script == nullptr) return std::nullopt;
  return script->body;
}

bool ScriptRun::HasFunction(std::string_view name) const {
  return scheduler_.machine().libraries().FindFunction(name) != nullptr;
}

void ScriptRun::Run(const commands::ScriptCall& call, ReplySink& reply) {
  script::Machine& machine = scheduler_.machine();
  if (call.kind == commands::ScriptKind::kFunction) {
    const script::Callee* function = machine.libraries().FindFunction(call.script);
    HF_CHECK(function != nullptr);
    return RunSubject(*function, call, reply);
  }
  if (call.kind == commands::ScriptKind::kName) {
    const script::Script* script = machine.cache().UseSha(call.script);
    return script == nullptr ? reply.Error(commands::kNoScriptText)
                             : RunSubject(*script, call, reply);
  }
  const script::Script* script = Compile(call.script, script::Retention::kEvictable, reply);
  if (script != nullptr) RunSubject(*script, call, reply);
}

// Compiling can take seconds, so a thread that serves other clients leaves it to the scripts'
// thread.
const script::Script* ScriptRun::Compile(std::string_view text, script::Retention retention,
                                         ReplySink& reply) {
  script::Machine& machine = scheduler_.machine();
  if (const script::Script* known = machine.cache().UseText(text, retention)) return known;
  must_move_ = thread_.script.abortable() || thread_.script.has_standby();
  if (must_move_) return nullptr;
  constexpr size_t kLongTextBytes = 16 << 10;
  const auto compiled = text.size() < kLongTextBytes ? machine.Compile(text, retention)
                                                     : CompileLong(text, retention);
  if (!compiled) reply.Error(compiled.error());
  return compiled.value_or(nullptr);
}

// It counts as a running script, so that SCRIPT KILL and a shutdown can end it.
std::expected<const script::Script*, std::string> ScriptRun::CompileLong(
    std::string_view text, script::Retention retention) {
  const ScriptScheduler::Subject shown{.name = {}, .command = {}};
  scheduler_.Begin(shown);
  compiles_ = true;
  auto compiled = scheduler_.machine().Compile(text, retention, this);
  compiles_ = false;
  if (scheduler_.Killed())
    compiled = std::unexpected(std::string(script::kKilledWhileCompilingText));
  scheduler_.End();
  return compiled;
}

template <typename Subject>
void ScriptRun::RunSubject(const Subject& subject, const commands::ScriptCall& call,
                           ReplySink& reply) {
  const script::Flags flags = FlagsOf(subject);
  if (const std::string refusal = RefusalOfFlags(flags, call.read_only); !refusal.empty())
    return reply.Error(refusal);
  // What a void run has done to a function's own variables would be there for the next.
  const auto suits_abortable_run = [&] { return subject.is_quick && !KeepsState(subject); };
  must_move_ = thread_.script.abortable() ? !suits_abortable_run()
                                          : thread_.script.has_standby() && subject.is_slow;
  needs_standby_ = !subject.is_slow;
  if (must_move_) return;
  may_repeat_ = MayRepeat(subject);
  caller_ = {.name = ScriptName(subject), .is_counted = false};
  const bool declares = (flags & script::kUndeclared) == 0;
  read_only_ = call.read_only || (declares && (flags & script::kNoWrites) != 0);
  allows_oom_ = declares && (flags & script::kAllowOom) != 0;
  inside_.emplace();
  commands::ActFor(session_, *inside_);
  inside_->in_script = true;
  inside_->SetProtocol(2);
  const ScriptScheduler::Subject shown{.is_function = call.kind == commands::ScriptKind::kFunction,
                                       .name = ScriptName(subject),
                                       .command = call.command};
  scheduler_.Begin(shown);
  const script::Ending ending = scheduler_.machine().Run(
      subject, {.keys = call.keys, .args = call.arguments, .seed = thread_.batch.random().Next()},
      *this, reply);
  const int64_t elapsed_ns = scheduler_.ElapsedNs();
  scheduler_.End();
  const bool writes_elsewhere =
      has_written_ && (may_repeat_ || (!must_move_ && runner_.MayMeetColdKeys()));
  subject.is_quick = elapsed_ns <= kQuickNs && !must_move_ && !writes_elsewhere;
  subject.is_slow = elapsed_ns > kSlowScriptNs;
  needs_standby_ = !subject.is_slow && !suits_abortable_run();
  if (must_move_) return lines_.clear();
  ReportLines();
  session_.log_position = std::max(session_.log_position, inside_->log_position);
  thread_.stats.counters().errors.Add(ending.uncounted_errors.size());
  for (const std::string& code : ending.uncounted_errors)
    thread_.core.statistics().CountError(code);
  session_.has_counted = ending.has_errors;
  if (ending.left) reply.Error("ERR Script killed by user with SCRIPT KILL... " + ending.place);
}

bool ScriptRun::Tick() {
  // A compilation holds no keys, so other clients have no reason to get BUSY.
  if (compiles_ && !holds_clients_) return !scheduler_.Killed() && !scheduler_.Stopping();
  if (holds_clients_ && scheduler_.Busy())
    scheduler_.KillAny();  // who would ask for it may be among them
  must_move_ = thread_.script.abortable() && scheduler_.ElapsedNs() > kQuickNs;
  return !must_move_ && scheduler_.GoesOn();
}

void ScriptRun::Log(LogLevel level, std::string_view line) {
  if (thread_.script.abortable()) {
    lines_.push_back({.level = level, .text = std::string(line)});
  } else {
    thread_.core.Report(level, line);
  }
}

void ScriptRun::ReportLines() {
  for (const LoggedLine& line : lines_) thread_.core.Report(line.level, line.text);
  lines_.clear();
}

void ScriptRun::Load(std::string_view text, ReplySink& reply) {
  const script::Script* script = Compile(text, script::Retention::kUntilFlush, reply);
  if (script != nullptr) reply.BulkString(script->sha);
}

script::Host::Permission ScriptRun::Check(std::span<const std::string_view> args) {
  const CommandEntry* entry = thread_.core.table().Resolve(args);
  if (entry == nullptr) return Permission::kNoSuchCommand;
  return acl::StillMay(*inside_, thread_.core.users(), *entry, args) ? Permission::kGranted
                                                                     : Permission::kDenied;
}

// There is no undo, so a script or a transaction that has changed data runs to its end. A store
// that refuses even deletions lacks more than room, and stays closed to all writes.
bool ScriptRun::MayExceedDiskLimit() const {
  return admission_.refusal_to_delete.empty() &&
         thread_.stats.counters().changes.value() != changes_at_start_;
}

std::string ScriptRun::RefusalToWrite(const CommandEntry& entry) const {
  if (read_only_ && (entry.Has(commands::kWrite) || entry.Has(commands::kMayReplicate)))
    return "ERR Write commands are not allowed from read-only scripts.";
  if (!entry.Has(commands::kWrite)) return {};
  const std::string& refusal = entry.Has(commands::kDenyOom) ? admission_.refusal_to_add
                               : entry.Has(commands::kFrees) ? admission_.refusal_to_delete
                                                             : admission_.refusal_to_write;
  if (!refusal.empty() && !MayExceedDiskLimit()) return refusal;
  // What it has begun it may end, even without memory, as in Redis.
  if (has_written_) return {};
  const bool grows = entry.Has(commands::kDenyOom) && !allows_oom_;
  return grows ? admission_.memory_full : std::string();
}

void ScriptRun::NoteDenial(const CommandEntry& entry, std::span<const std::string_view> args,
                           const acl::Verdict& verdict) {
  const std::vector<std::string> kept(args.begin(), args.end());
  thread_.stats.RecordUnlessAborted([this, &entry, kept, verdict] {
    const std::vector<std::string_view> words(kept.begin(), kept.end());
    LogDenial(thread_.core, *inside_, {.args = words, .entry = &entry, .key = {}}, verdict,
              acl::Place::kScript);
  });
}

std::string ScriptRun::RefusalOf(const CommandEntry* entry,
                                 std::span<const std::string_view> args) {
  if (entry == nullptr || !entry->Runs()) {
    const bool lacks_subcommand = args.size() == 1 && thread_.core.table().Find(args[0]) != nullptr;
    if (!lacks_subcommand) return "ERR Unknown Redis command called from script";
  }
  if (entry == nullptr || !entry->Runs() || !entry->ArityFits(args.size()))
    return "ERR Wrong number of args calling Redis command from script";
  if (entry->Has(commands::kNoScript) && !(scheduler_.allows_denied() && IsHarmless(*entry, args)))
    return "ERR This Redis command is not allowed from script";
  if (HidesData() && !entry->Has(commands::kStale))
    return "ERR Can not execute the command on a stale replica";
  const acl::Users& users = thread_.core.users();
  if (!acl::IsFree(*inside_, users)) {
    if (!acl::Refresh(*inside_, users)) return "ERR ACL failure in script: the user was deleted";
    const acl::Verdict verdict = acl::Check(*inside_, *entry, args);
    if (!verdict.allowed()) {
      NoteDenial(*entry, args, verdict);
      return "ERR ACL failure in script: " +
             acl::RefusalText(verdict, inside_->user->name(), *entry, args, false);
    }
  }
  std::string refusal = RefusalToWrite(*entry);
  if (refusal.empty() && thread_.role.in_cluster()) [[unlikely]]
    refusal = runner_.slots().RefusalInScript(session_, caller_, *entry, args);
  return refusal;
}

bool ScriptRun::Call(std::span<const std::string_view> args, ReplySink& reply) noexcept {
  if (scheduler_.Killed()) return false;
  must_move_ = thread_.script.abortable() && scheduler_.MustVoid();
  if (must_move_) return false;
  const CommandEntry* entry = thread_.core.table().Resolve(args);
  if (const std::string refusal = RefusalOf(entry, args); !refusal.empty()) {
    reply.Error(refusal);
    thread_.stats.RecordError(*inside_, reply);
    if (entry != nullptr) {
      thread_.stats.RecordUnlessAborted([&all = thread_.stats.counters(), entry] {
        all.per_command[entry->index].rejected.Add(1);
      });
    }
    return true;
  }
  if (entry->spec->locking == commands::Locking::kScript) return CallInside(*entry, args, reply);
  if (entry->Has(commands::kWrite) || entry->Has(commands::kMayReplicate)) {
    // From here on it cannot begin anew elsewhere: others would wait for however long it takes,
    // and a later command would read a cold key on this thread.
    must_move_ = thread_.script.abortable() && (may_repeat_ || runner_.MayMeetColdKeys());
    if (must_move_) return false;
    if (thread_.script.abortable()) {
      runner_.EndAbortable();
      ReportLines();
    }
    has_written_ = true;
    if (entry->Has(commands::kWrite)) scheduler_.HasWritten();
    if (scheduler_.Killed()) return false;  // in that moment
  }
  const uint64_t errors = reply.errors();
  must_move_ = runner_.RunStep(*inside_, *entry, args, reply) == Outcome::kParked;
  if (reply.errors() != errors && reply.error_code() == "OOM") ++memory_failures_;
  return !must_move_;
}

// A command that the program has added is a script of its. It begins once alone: not where it might
// have to move.
void ScriptRun::CallAdded(commands::CommandContext& ctx) {
  AddedCommands& added = thread_.execution.added_commands();
  if (calls_inside_ != 0) return added.Run(ctx, *this);
  if (LeaveToOthers()) return;
  read_only_ = !ctx.entry.Has(commands::kWrite);
  allows_oom_ = may_repeat_ = false;
  caller_ = {.name = ctx.entry.spec->name, .is_counted = false};
  inside_.emplace();
  commands::ActFor(session_, *inside_);
  inside_->in_script = true;
  const ScriptScheduler::Subject shown{.name = ctx.entry.spec->name, .command = ctx.args};
  scheduler_.Begin(shown);
  added.Run(ctx, *this);
  scheduler_.End();
  session_.log_position = std::max(session_.log_position, inside_->log_position);
}

Result<std::optional<std::string>> ScriptRun::Step(commands::Session& session,
                                                   std::span<const std::string_view> args) {
  const CommandEntry* entry = thread_.core.table().ResolveOriginal(args);
  HF_CHECK(entry != nullptr && !thread_.script.abortable());
  ScalarSink reply;
  HF_CHECK(runner_.RunUnseenStep(session, *entry, args, reply) == Outcome::kReplied);
  return reply.Take();
}

// It polls, because a leader that steps down needs the script lock before it ends other waits.
bool ScriptRun::AwaitLog(int64_t timeout_ms) {
  LogHandle& log = thread_.core.log();
  if (log.active() == nullptr) return true;
  const uint64_t position = log.active()->tail();
  log.FlushTurn();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout_ms);
  while (log.Covered() < position) {
    if (log.GivenUp() || scheduler_.Stopping() || std::chrono::steady_clock::now() >= deadline)
      return false;
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
  return true;
}

// Of a script, or of another one: a part of what that does.
bool ScriptRun::CallInside(const CommandEntry& entry, std::span<const std::string_view> args,
                           ReplySink& reply) {
  constexpr int kMostInside = 16;
  if (LeaveToOthers()) return false;
  const PreparedCommand command{.args = args, .entry = &entry, .key = {}};
  const CallStats::NestedCall call = thread_.stats.BeginNested(reply);
  if (calls_inside_ == kMostInside) {
    reply.Error("ERR Too many commands that call each other");
  } else {
    const bool was_read_only =
        std::exchange(read_only_, read_only_ || !entry.Has(commands::kWrite));
    ++calls_inside_;
    runner_.CallHandler(*inside_, command, *this, reply);
    --calls_inside_;
    read_only_ = was_read_only;
  }
  thread_.stats.EndNested(call, *inside_, command, reply);
  return !scheduler_.Killed();
}

}  // namespace holdfast
