// aof-check: verifies, cuts back and exports append-only logs. Everything is in
// aof/check/checker.h; here is the terminal.
#include <fmt/core.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/check/check_report.h"
#include "aof/check/checker.h"
#include "aof/posix_file_system.h"
#include "engine/commands/spec/version.h"
#include "engine/core/progress_meter.h"
#include "engine/persistence/replay/unsupported_types.h"
#include "engine/scratch/checkpoint_repairer.h"
#include "engine/scratch/cluster_backup_check.h"
#include "engine/scratch/command_trial.h"
#include "engine/scratch/position_tracker.h"
#include "engine/scratch/rdb_file_export.h"
#include "engine/scratch/scratch_replay.h"
#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"
#include "engine/support/printable.h"
#include "engine/system_clock.h"
#include "server/cluster/files/node_inspection.h"
#include "server/process/data_owner.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/rdb/rdb_preamble.h"

namespace {

// Writes the lines of a ProgressMeter to the standard error. On a terminal, each replaces the last.
class ProgressLines final : public holdfast::Logger {
 public:
  void Write(holdfast::LogLevel /*level*/, std::string_view line) override {
    const holdfast::MutexLock lock(mutex_);
    const std::string text =
        is_terminal_ ? fmt::format("\r\x1b[K{}", line) : fmt::format("{}\n", line);
    // Unlike fmt::print, this does not throw if the write fails.
    static_cast<void>(fwrite(text.data(), 1, text.size(), stderr));
    is_shown_ = is_terminal_;
  }
  void Clear() {
    const holdfast::MutexLock lock(mutex_);
    if (std::exchange(is_shown_, false)) fputs("\r\x1b[K", stderr);
  }

 private:
  const bool is_terminal_ = isatty(STDERR_FILENO) != 0;
  holdfast::Mutex mutex_;
  bool is_shown_ HF_GUARDED_BY(mutex_) = false;
};

class Terminal final : public holdfast::aof::CheckConsole {
 public:
  // Without the thread, a step that reports no amounts stays silent.
  Terminal() {
    static_cast<void>(ticker_.TryStart({.name = "progress", .step = [this] {
                                          const holdfast::MutexLock lock(tick_mutex_);
                                          meter_.Tick();
                                          return std::chrono::seconds(1);
                                        }}));
  }
  ~Terminal() override { ClearProgress(); }
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;

  void Print(std::string_view line) override {
    ClearProgress();
    fmt::print("{}\n", line);
  }
  void PrintError(std::string_view line) override {
    ClearProgress();
    fmt::print(stderr, "{}\n", line);
  }
  void BeginStep(std::string_view name) override {
    step_name_ = name;
    StartMeter();
  }
  void Progress(uint64_t done_bytes, uint64_t all_bytes) override {
    if (!step_ || done_bytes < done_bytes_) StartMeter();
    done_bytes_ = done_bytes;
    meter_.SetTotal(all_bytes);
    meter_.Update(done_bytes);
  }
  bool Confirm(const std::string& question) override {
    ClearProgress();
    fflush(stdout);  // In a pipe, the question must not come before the lines that it is about.
    fmt::print(stderr, "{} [y/N] ", question);
    fflush(stderr);
    const int answer = getchar();
    if (answer == EOF) fmt::print(stderr, "\n");
    // The rest of the line is not the answer to the next question.
    for (int rest = answer; rest != '\n' && rest != EOF;) rest = getchar();
    return answer == 'y' || answer == 'Y';
  }

 private:
  void StartMeter() {
    ClearProgress();
    step_.emplace(meter_, step_name_, holdfast::ProgressUnit::kBytes);
  }
  void ClearProgress() {
    const holdfast::MutexLock lock(tick_mutex_);
    step_.reset();
    done_bytes_ = 0;
    lines_.Clear();
  }

  holdfast::SystemClock clock_;
  ProgressLines lines_;
  holdfast::ProgressMeter meter_{clock_, &lines_};
  std::string step_name_ = "Reading the files";
  std::optional<holdfast::ProgressMeter::Task> step_;
  uint64_t done_bytes_ = 0;
  holdfast::Mutex tick_mutex_;  // It keeps a line of progress from following the end of its step.
  holdfast::PeriodicThread ticker_;
};

holdfast::aof::CommandScreen ScreenOf(holdfast::CommandTrial& trial, bool skips_types) {
  return [screen = trial.Screen(), skips_types](std::span<const std::string_view> args,
                                                bool of_preamble) -> holdfast::Result<std::string> {
    if (skips_types && holdfast::WritesUnsupportedType(args)) return std::string();
    return screen(args, of_preamble);
  };
}

// A restore holds all files of a checkpoint and of the log open at once.
void RaiseOpenFileLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  static_cast<void>(::setrlimit(RLIMIT_NOFILE, &limit));
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string_view> args(argv + (argc > 0 ? 1 : 0), argv + argc);
  if (!args.empty() && (args[0] == "--version" || args[0] == "-v")) {
    fmt::print("aof-check (Holdfast) {}\n", holdfast::commands::kHoldfastVersion);
    return 0;
  }
  holdfast::aof::PosixFileSystem fs;
  Terminal terminal;
  const auto options = holdfast::aof::ParseCheckArguments(args);
  if (options && options->changes_files()) {
    if (const auto warning = holdfast::server::WarningOfRootFiles(options->path))
      terminal.PrintError("aof-check: " + holdfast::Printable(*warning));
    if (const auto kept = holdfast::server::KeepOwnerOfData(options->path); !kept) {
      terminal.PrintError("aof-check: " + holdfast::Printable(kept.error().message));
      return holdfast::aof::kCheckFailed;
    }
  }
  RaiseOpenFileLimit();
  holdfast::ScratchReplay replay(fs, /*in_place=*/true);
  holdfast::CommandTrial trial(fs);
  holdfast::RdbFileExport rdb_export(fs);
  holdfast::PositionTracker position(fs);
  holdfast::CheckpointRepairer repairer(fs);
  holdfast::aof::StoreTools store_tools{.rdb_export = &rdb_export,
                                        .sync_tracker = &position,
                                        .open_node = holdfast::cluster::InspectNode,
                                        .checkpoint_repair = &repairer,
                                        .replay = &replay};
  const bool skips = options && options->skip_unsupported_types;
  holdfast::SkippedCommands skipped(
      [&terminal](const std::string& warning) { terminal.PrintError("warning: " + warning); });
  if (skips) store_tools.skip_commands = [&skipped](auto& batch) { skipped.Filter(batch); };
  const auto check = [&](std::span<const std::string_view> words,
                         holdfast::aof::CheckConsole& out) {
    return holdfast::aof::RunAofCheck(
        fs, words, out, holdfast::snapshot::RdbPreambles({.skips_unsupported_types = skips}),
        holdfast::snapshot::Checkpoints(), ScreenOf(trial, skips), store_tools);
  };
  if (options && !options->help) {
    if (const auto status = holdfast::CheckClusterBackup(fs, *options, terminal, check))
      return *status;
  }
  return check(args, terminal);
}
