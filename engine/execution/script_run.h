// Connects the scripts and functions of one command or transaction to the store. Each command that
// they call is a step of the executor that runs them (script_runner.h).
//
// It lives for that execution, whose thread holds the script lock (ScriptScheduler).
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/scripts.h"
#include "engine/core/core.h"
#include "engine/execution/admission.h"
#include "engine/execution/cluster/slot_gate.h"
#include "engine/execution/execution.h"
#include "engine/execution/script_runner.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/state/thread_state.h"
#include "engine/script/host.h"

namespace holdfast {

class ScriptRun final : public commands::Scripts, private script::Host {
 public:
  // `session`: whose scripts they are. `holds_clients`: others wait for this thread until the end.
  ScriptRun(ThreadState& thread, ScriptRunner& runner, commands::Session& session,
            const ScriptAdmission& admission, bool holds_clients = false)
      : thread_(thread),
        runner_(runner),
        scheduler_(thread.execution.script_scheduler()),
        session_(session),
        admission_(admission),
        holds_clients_(holds_clients),
        changes_at_start_(thread.stats.counters().changes.value()) {}
  // Nothing was replied or changed: that takes longer than others can wait for this thread.
  bool must_move() const { return must_move_; }
  // The script is fast enough for an I/O thread, but cannot be aborted whenever it has to block.
  bool needs_standby() const { return needs_standby_; }
  // The number of the scripts' commands that were admitted, and then lacked memory.
  uint64_t memory_failures() const { return memory_failures_; }
  // Of what EVAL and its kin are given.
  static script::Flags DeclaredFlags(const script::Machine& machine,
                                     const commands::CommandEntry& entry,
                                     std::span<const std::string_view> args);

  // What a call is refused with, before all else of it is looked at, if there is no memory left and
  // its script declares what it is, but not that it needs none. Else nothing.
  std::string_view RefusalForMemory(const commands::CommandEntry& entry,
                                    std::span<const std::string_view> args) const;

  void Run(const commands::ScriptCall& call, ReplySink& reply) override;
  void Load(std::string_view text, ReplySink& reply) override;
  std::optional<std::string_view> Find(std::string_view name) const override;
  bool HasFunction(std::string_view name) const override;
  void Flush() override { scheduler_.machine().FlushScripts(); }
  bool LeaveToOthers() override { return must_move_ = thread_.script.abortable(); }
  void CallAdded(commands::CommandContext& ctx) override;
  Result<std::optional<std::string>> Step(commands::Session& session,
                                          std::span<const std::string_view> args) override;
  bool AwaitLog(int64_t timeout_ms) override;
  bool StoreIsClosing() const override { return scheduler_.Stopping(); }

 private:
  // script::Host
  // An exception in the middle of a command ends the process. Neither Lua nor the handler of an
  // added command may catch it and continue after half a command.
  bool Call(std::span<const std::string_view> args, ReplySink& reply) noexcept override;
  bool Tick() override;
  bool BeginLongReply() override { return !LeaveToOthers(); }
  void Log(LogLevel level, std::string_view line) override;
  Permission Check(std::span<const std::string_view> args) override;
  // All changes are logged: what a log lacks is lost by a restart.
  void SetPropagation(bool /*to_log*/, bool /*to_replicas*/) override {}

  // Returns null if the error was replied, or if the run must move.
  const script::Script* Compile(std::string_view text, script::Retention retention,
                                ReplySink& reply);
  std::expected<const script::Script*, std::string> CompileLong(std::string_view text,
                                                                script::Retention retention);
  bool CallInside(const commands::CommandEntry& entry, std::span<const std::string_view> args,
                  ReplySink& reply);
  // `subject`: a script or a function.
  template <typename Subject>
  void RunSubject(const Subject& subject, const commands::ScriptCall& call, ReplySink& reply);
  bool HidesData() const;
  std::string RefusalOfFlags(script::Flags flags, bool read_only) const;
  std::string RefusalOf(const commands::CommandEntry* entry,
                        std::span<const std::string_view> args);
  bool MayExceedDiskLimit() const;
  std::string RefusalToWrite(const commands::CommandEntry& entry) const;
  void NoteDenial(const commands::CommandEntry& entry, std::span<const std::string_view> args,
                  const acl::Verdict& verdict);
  void ReportLines();

  struct LoggedLine {
    LogLevel level;
    std::string text;
  };

  ThreadState& thread_;
  ScriptRunner& runner_;
  ScriptScheduler& scheduler_;
  commands::Session& session_;
  const ScriptAdmission& admission_;
  const bool holds_clients_;
  const uint64_t changes_at_start_;
  std::optional<commands::Session> inside_;  // in whose name the commands of the script run
  SlotGate::Caller caller_;
  uint64_t memory_failures_ = 0;
  bool read_only_ = false;
  bool allows_oom_ = false;
  bool may_repeat_ = false;
  bool has_written_ = false;
  bool must_move_ = false;
  bool needs_standby_ = false;
  bool compiles_ = false;
  int calls_inside_ = 0;           // of added commands, by scripts and by each other
  std::vector<LoggedLine> lines_;  // of a run that may begin anew, and log them again
};

}  // namespace holdfast
