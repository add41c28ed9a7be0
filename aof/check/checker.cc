#include "aof/check/checker.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "aof/check/check_report.h"
#include "aof/check/checkpoint_check.h"
#include "aof/check/checkpoint_choice.h"
#include "aof/check/cut_cost.h"
#include "aof/check/data_salvage.h"
#include "aof/check/data_sink.h"
#include "aof/check/history_check.h"
#include "aof/check/history_listing.h"
#include "aof/check/history_lookup.h"
#include "aof/check/layout_repair.h"
#include "aof/check/log_target.h"
#include "aof/check/manifest_rebuild.h"
#include "aof/check/moving_log.h"
#include "aof/check/node_checker.h"
#include "aof/check/start_forecast.h"
#include "aof/read/dump_record.h"
#include "aof/read/log_recovery.h"
#include "aof/read/single_file.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr int kMostReadings = 10;
// A replay begins again for more databases or for more keys, and each happens only a few times.
constexpr int kMostReplayRestarts = 32;
// As seconds, this is in the year 5138. As milliseconds, it is in 1973.
constexpr int64_t kLeastMillisecondTimestamp = 100'000'000'000;

class Checker {
 public:
  Checker(FileSystem& fs, CheckOptions options, CheckConsole& console, const CheckTools& tools,
          const LayoutRepair& layout)
      : fs_(fs),
        options_(std::move(options)),
        console_(console),
        tools_(tools),
        checkpoints_(fs, tools.checkpoints, console.ProgressCallback()),
        history_(fs, console, tools),
        report_(options_.stats),
        sink_(fs, options_, console, tools) {
    outcome_.fixed = layout.changed();
    outcome_.side_files = layout.side_files();
  }

  // Takes in everything, changes and prints nothing.
  Status Read() {
    target_ = HF_TRY(FindLog(fs_, options_.path));
    HF_TRY_STATUS(RefuseToChangeNode());
    if (Changes()) {
      if (!target_.checkpoint.empty())
        return MakeError(ErrorCode::kInvalidArgument,
                         "a checkpoint cannot be repaired or truncated; give the path of the data "
                         "directory instead");
      locks_ = HF_TRY(LockAround(fs_, target_.location.directory));
      target_ = HF_TRY(FindLog(fs_, options_.path));  // a server may have ended meanwhile
      HF_TRY_STATUS(RefuseToChangeNode());
    }
    HF_TRY_STATUS(ReadHistory());
    HF_TRY_STATUS(sink_.Begin());
    HF_TRY_STATUS(ReadCheckpoints());
    if (tools_.workspace != nullptr && !target_.location.checkpoint)
      HF_TRY_STATUS(tools_.workspace->Pin(target_.location));
    LogReadOptions read{.first_frame = target_.first_frame, .open_preamble = tools_.preambles};
    // A restored directory and selected keys do not need every command to be applied here.
    const bool needs_all_commands = !options_.export_directory && options_.patterns.empty();
    if (needs_all_commands && !options_.truncate_to_timestamp) read.screen = tools_.screen;
    read.stop = StopOfPlan();
    reader_ = std::make_unique<LogReader>(fs_, target_.location.sources, read);
    sink_.SetLog(target_.location, *reader_);
    HF_TRY_STATUS(ReadAll(*reader_));
    if (plan_) HF_TRY_STATUS(CheckPlanIsMet(*plan_, *reader_));
    return Damaged(*reader_) || NeedsSalvage() ? Status() : sink_.EndOfSource();
  }

  // What Read found wrong, in words; empty: nothing.
  std::string Wrong(const Status& read) const {
    std::string text = read ? "" : read.error().message;
    if (read && !Sound(*reader_)) text = reader_->verdict().Text();
    for (const CheckedCheckpoint& checked : checkpoints_.checked())
      text += checked.damage + checked.damaged_log + checked.damaged_hint + checked.damaged_copy;
    for (const std::string& damage : history_.damage()) text += damage;
    return text;
  }

  // A server may have done that which goes on writing meanwhile.
  Result<bool> LogMovedOn() const {
    if (Changes() || target_.location.directory.empty() || sink_.has_failed_by_itself())
      return false;
    return LogMoved(fs_, target_.location, reader_.get());
  }

  // After Read: prints, changes, exports. The exit code.
  Result<int> Conclude() {
    const LogReader& reader = *reader_;
    HF_TRY_STATUS(CheckWritesWithoutTime(reader));
    LogSummary summary = SummaryOf(reader);
    summary.follows_damage = outcome_.damaged = NeedsSalvage();
    summary.has_at_option = options_.at;
    if (options_.prints_verdict()) HF_TRY_STATUS(PrintVerdict(summary));
    if (!options_.json) Print(report_.Lines(summary, options_.stats));
    StartFindings start{.checkpoint = choice_.newest, .log = reader.verdict()};
    outcome_.path = options_.path;
    outcome_.exit_code = Sound(reader) ? kCheckSound : kCheckDamaged;
    if (!Changes() && !options_.truncate_to_timestamp) SayWhatFixDoes(reader);
    if (plan_) ExplainPlan(*plan_, reader);
    if (options_.fix) HF_TRY_STATUS(RemoveDamagedHistory());
    if (options_.fix) HF_TRY_STATUS(RemoveDamagedOlder());
    if (Changes() && sink_.IsIncomplete())
      console_.PrintError("warning: the data that is left is a part of a full synchronization");
    if (Changes()) HF_TRY_STATUS(Repair(reader, start));
    // Nothing is lost by it, but it is damage.
    if (outcome_.damaged || !history_.damage().empty() ||
        !std::ranges::all_of(checkpoints_.checked(), &CheckedCheckpoint::sound))
      outcome_.exit_code = kCheckDamaged;
    if (!Changes()) HF_TRY_STATUS(FinishExport(reader));
    if (!options_.exports() && !options_.truncate_to_timestamp) HF_TRY_STATUS(Forecast(start));
    if (options_.json) console_.Print(report_.Json(summary, options_.stats, outcome_));
    return outcome_.exit_code;
  }

 private:
  bool Changes() const { return options_.changes_files(); }

  // A restore to an earlier time does not need the damaged keys to be given up.
  bool NeedsSalvage() const {
    return !choice_.damage.empty() && (options_.exports() || !options_.truncate_to_timestamp);
  }

  // A segment of a node's log, which lies beside raft.node, can only be checked by itself. A whole
  // node gets here only if the directory has become one just now.
  Status RefuseToChangeNode() const {
    if (!Changes() && !options_.exports()) return {};
    const std::string& directory = target_.location.directory;
    const bool is_segment =
        !directory.empty() && HF_TRY(fs_.Exists(JoinPath(directory, "raft.node")));
    if (!target_.location.manifest.cluster && !is_segment) return {};
    const std::string_view refusal =
        Changes() ? "repaired or truncated: run 'cluster replace' on an empty directory to replace "
                    "a damaged node, or work on a backup that BACKUP TO has made"
                  : "exported by itself: export the node's data directory, or a backup that "
                    "BACKUP TO has made";
    return MakeError(
        ErrorCode::kUnsupported,
        fmt::format("{} belongs to a node of a cluster, and cannot be {}", options_.path, refusal));
  }

  Status ReadHistory() {
    if (!target_.checkpoint.empty()) return {};
    if (const std::optional<HistoryRequest> request = options_.request()) {
      plan_ = HF_TRY(PlanRestore(fs_, console_, tools_, *request, target_));
    } else if (!options_.exports()) {
      HF_TRY_STATUS(history_.Read(target_));
      report_.AddHistoryDamage(history_.damage());
    }
    return {};
  }

  std::optional<LogPlace> StopOfPlan() const { return plan_ ? plan_->stop : std::nullopt; }

  void ExplainPlan(const RestorePlan& plan, const LogReader& reader) {
    if (plan.clock_step) {
      console_.PrintError(fmt::format(
          "warning: {}; the requested time stands for the position {}, and --history lists others",
          plan.clock_step->Text(), plan.point.position.Text()));
    }
    const std::string cut = plan.stop && !options_.frame
                                ? FindCutAtStop(fs_, *plan.stop, reader.verdict()).value_or("")
                                : "";
    if (!cut.empty()) {
      console_.PrintError(fmt::format(
          "warning: the log was once cut at this point, so writes that are earlier than the "
          "requested time may be missing; the removed bytes are in {}",
          Printable(cut)));
    }
    if (plan.point.precedes_damage && Damaged(reader)) {
      PrintRemark(console_, options_,
                  "the last state before the damage is " + plan.point.position.Text());
    }
  }

  Status RemoveDamagedHistory() {
    if (history_.damage().empty()) return {};
    if (!options_.yes &&
        !console_.Confirm("Remove the history up to its damage? The current data set does not need "
                          "it, but the times before the damage can no longer be restored.")) {
      Say("the damaged history was not removed");
      return {};
    }
    for (std::string& path : HF_TRY(history_.RemoveDamaged(target_.location))) {
      Say("kept: " + Printable(path));
      outcome_.side_files.push_back(std::move(path));
    }
    outcome_.fixed = true;
    Say("removed: the history up to its damage");
    return {};
  }

  // Redis logs no times by default. If later writes have times, the requested one may well lie just
  // before them, so that case is not refused.
  Status CheckWritesWithoutTime(const LogReader& reader) {
    if (!options_.until_ms() || !last_write_lacks_time_ || Damaged(reader)) return {};
    const bool reached_time = reader.verdict().kind == LogVerdict::Kind::kReachedTime;
    if (options_.at && !reached_time && !target_.location.manifest.hash_key) {
      return MakeError(ErrorCode::kInvalidArgument,
                       "the last writes of the log have no timestamps, so the requested time "
                       "cannot be found: omit --at to restore all of them");
    }
    if (reached_time || options_.exports()) {
      console_.PrintError(
          "warning: the last writes that are kept have no timestamps, so they may be later than "
          "the requested time");
    }
    return {};
  }

  // What stands before the log: verified, exported, counted.
  Status ReadCheckpoints() {
    if (target_.checkpoint.empty() && !target_.location.checkpoint) return {};
    if (plan_) HF_TRY_STATUS(checkpoints_.GoBackTo(plan_->checkpoint.value(), target_.location));
    CheckpointChooser chooser(options_, console_, tools_, checkpoints_, sink_);
    choice_ = HF_TRY(target_.checkpoint.empty() ? chooser.ReadListed(target_.location)
                                                : chooser.ReadAlone(target_.checkpoint));
    if (target_.checkpoint.empty()) target_.first_frame = choice_.first_frame;
    is_empty_ = choice_.keys == 0;
    report_.NoteDatabase(choice_.highest_database);
    report_.AddCheckpoints(
        checkpoints_.checked(),
        NeedsSalvage() ? RowStatistics() : HF_TRY(sink_.EndOfCheckpoint(choice_.path)));
    return {};
  }

  bool WentBack() const {
    const LogLocation& location = target_.location;
    return location.checkpoint && *location.checkpoint != location.manifest.checkpoints.back();
  }

  Status PrintVerdict(const LogSummary& summary) {
    const LogLocation& location = target_.location;
    if (is_empty_ && location.has_manifest && Wrong({}).empty() &&
        HF_TRY(FindAbandonedSingleFile(fs_, location, AppendFilenameIn(location.manifest_path)))) {
      Say("The data set is empty, but an unlisted log lies beside it. Import that log or move it.");
      return {};
    }
    std::string_view repair = "Stop the server, and run aof-check again with --fix.";
    if (!CheckCuttable(*reader_)) {
      repair = "Restore a backup.";
    } else if (!target_.checkpoint.empty() && NeedsSalvage()) {
      repair = "Restore a backup, or save the readable keys with --export FILE --skip-damaged.";
    }
    // A torn end can hold every write since the last sync that the log records.
    std::optional<CutCost> torn_end;
    if (summary.verdict.kind == LogVerdict::Kind::kTorn)
      torn_end = HF_TRY(MeasureCut(fs_, *reader_));
    Say(report_.VerdictLine(summary, options_.databases.value_or(kDefaultServerDatabases), repair,
                            torn_end));
    return {};
  }

  void SayWhatFixDoes(const LogReader& reader) {
    if (reader.verdict().unsupported) {
      Say("the file is intact: load it in the server that wrote it and import a dump.rdb from "
          "there, or use --fix to truncate the log before this command");
    }
    if (NeedsSalvage() && !options_.exports()) {
      Say(target_.checkpoint.empty() ? "--fix keeps all keys that can be read, and lists the "
                                       "others before it gives them up"
                                     : "--export with --skip-damaged saves all keys that can be "
                                       "read, and lists the others");
    }
    if (!WentBack() || NeedsSalvage()) return;
    const bool whole = reader.verdict().kind != LogVerdict::Kind::kDamage;
    Say(fmt::format("{}--fix goes back to {} and the log written after it{}",
                    whole ? "nothing is lost: " : "", Printable(target_.location.checkpoint->name),
                    whole ? ", which are sound" : ", up to the point where that log is damaged"));
  }

  // For a restore to an earlier time alone; the data set does without.
  Status RemoveDamagedOlder() {
    const std::string damaged = Printable(checkpoints_.DamagedOlder());
    if (damaged.empty()) return {};
    if (!options_.yes &&
        !console_.Confirm(fmt::format("Remove these damaged parts of older checkpoints: {}? The "
                                      "current data set does not need them.",
                                      damaged))) {
      Say("the damaged parts were not removed");
      return {};
    }
    HF_TRY_STATUS(checkpoints_.RemoveDamagedOlder(target_.location));
    outcome_.fixed = true;
    std::ranges::copy(checkpoints_.side_files(), std::back_inserter(outcome_.side_files));
    Say("removed: " + damaged);
    for (const std::string& path : checkpoints_.side_files()) Say("kept: " + Printable(path));
    return {};
  }

  static bool Sound(const LogReader& reader) {
    return reader.verdict().kind == LogVerdict::Kind::kSound ||
           reader.verdict().kind == LogVerdict::Kind::kReachedTime;
  }

  static bool Damaged(const LogReader& reader) {
    return reader.verdict().kind == LogVerdict::Kind::kDamage;
  }

  void Print(const std::vector<std::string>& lines) {
    for (const std::string& line : lines) console_.Print(line);
  }
  void Say(const std::string& line) {
    if (!options_.json) console_.Print(line);
  }

  // 0 if there is no such file: the reader says so.
  Result<uint64_t> SizeOf(const std::string& path) {
    auto file = fs_.Open(path, {});
    if (file) return (*file)->Size();
    if (file.error().code == ErrorCode::kNotFound) return uint64_t{0};
    return std::unexpected(std::move(file).error());
  }

  Status ReadAll(LogReader& reader) {
    console_.BeginStep("Reading the log");
    uint64_t all_bytes = 0;
    for (const LogSource& source : reader.sources()) {
      all_bytes += HF_TRY(SizeOf(source.path));
    }
    LogBatch batch;
    while (HF_TRY(reader.Next(batch))) {
      report_.Count(batch, HoldsKeys(reader, batch.source));
      if (!HoldsKeys(reader, batch.source))
        last_write_ms_ = std::max(last_write_ms_, batch.TimeOf(batch.groups.back()));
      last_write_lacks_time_ =
          reader.states()[batch.source].plain_commands && batch.TimeOf(batch.groups.back()) == 0;
      if (!options_.export_path.empty()) HF_TRY_STATUS(CheckExportable(batch));
      if (tools_.store.skip_commands) tools_.store.skip_commands(batch);
      if (!NeedsSalvage()) HF_TRY_STATUS(sink_.Add(batch, reader.sources()[batch.source].path));
      is_empty_ = false;
      console_.Progress(reader.bytes_read(), all_bytes);
    }
    report_.EndOfBatches();
    console_.Progress(all_bytes, all_bytes);
    return {};
  }

  // A segment of a node's log may begin anywhere in the history, so it is no data set.
  static Status CheckExportable(const LogBatch& batch) {
    const bool raft =
        std::ranges::any_of(batch.frames, [](const LogFrame& f) { return f.term > 0; });
    if (!raft) return {};
    return MakeError(
        ErrorCode::kUnsupported,
        "this is a part of the log of a cluster node: export the node's data directory");
  }

  // Bytes that a cut removes, the later files included.
  Result<uint64_t> BytesBehind(const LogReader& reader) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < reader.sources().size(); ++i) {
      const LogSourceState& state = reader.states()[i];
      if (state.present) {
        bytes += state.size - state.end;
      } else {
        bytes += HF_TRY(SizeOf(reader.sources()[i].path));
      }
    }
    return bytes;
  }

  // Whether the files already are what a cut would leave.
  bool NothingToChange(const LogReader& reader) const {
    if (WentBack()) return false;
    if (reader.verdict().kind != LogVerdict::Kind::kSound || reader.written_again()) return false;
    for (size_t i = 0; i < reader.sources().size(); ++i) {
      const LogSourceState& state = reader.states()[i];
      if (!reader.sources()[i].listed || state.end != state.size) return false;
    }
    return true;
  }

  Result<std::string> Question(const LogReader& reader) {
    const LogVerdict& verdict = reader.verdict();
    std::string question;
    if (outcome_.cut) {
      question = fmt::format(
          "Truncate the log at offset {} of {}? {} The removed bytes will be saved in side files.",
          verdict.offset, Printable(verdict.file), outcome_.cut->Text());
    } else {
      question = fmt::format(
          "Truncate {} trailing zero bytes, and add to the manifest or remove the files that it "
          "does not list?",
          HF_TRY(BytesBehind(reader)));
    }
    if (WentBack()) {
      question += fmt::format(" The checkpoints that are newer than {} will be removed.",
                              Printable(target_.location.checkpoint->name));
    }
    if (target_.location.stored_manifest)
      question += " The later checkpoints and base files will be removed.";
    return question;
  }

  // No write of the log is later than the requested time, so there is nothing to go back from.
  Status ExplainLateTimestamp(int64_t seconds) {
    const std::string finding = last_write_ms_ == 0
                                    ? "no write in the log has a timestamp"
                                    : fmt::format("the log ends with a write at {} (Unix time {})",
                                                  UtcText(last_write_ms_), last_write_ms_ / 1000);
    if (seconds >= kLeastMillisecondTimestamp) {
      return MakeError(ErrorCode::kInvalidArgument,
                       fmt::format("--truncate-to-timestamp takes seconds, but {} looks like "
                                   "milliseconds or a smaller unit: {}; nothing was changed",
                                   seconds, finding));
    }
    PrintRemark(console_, options_,
                fmt::format("nothing to cut after {}: {}", UtcText(seconds * 1000), finding));
    return {};
  }

  // Returns false if something was to be cut and still is.
  Result<bool> Change(const LogReader& reader) {
    const LogVerdict& verdict = reader.verdict();
    if (options_.truncate_to_timestamp && !Sound(reader)) {
      Say(target_.location.stored_manifest && Damaged(reader)
              ? "not cut: the log is damaged before that time; choose an earlier time"
              : "not cut: the log is damaged; use --fix first");
      return false;
    }
    const bool read_to_end = verdict.kind == LogVerdict::Kind::kSound;
    if (options_.truncate_to_timestamp && read_to_end && !WentBack()) {
      HF_TRY_STATUS(ExplainLateTimestamp(*options_.truncate_to_timestamp));
      return true;
    }
    HF_TRY_STATUS(CheckCuttable(reader));
    if (NothingToChange(reader)) {
      if (!outcome_.fixed && !NeedsSalvage()) Say("nothing to cut");
      return true;
    }
    if (!read_to_end) outcome_.cut = HF_TRY(MeasureCut(fs_, reader));
    if (options_.yes && outcome_.cut) Say(outcome_.cut->Text());
    if (!options_.yes && !console_.Confirm(HF_TRY(Question(reader)))) {
      Say("nothing was changed");
      return false;
    }
    const LogEnd end = HF_TRY(CutBack(fs_, reader, target_.location));
    if (target_.location.has_manifest)
      checkpoints_.KeepListed(HF_TRY(ReadManifest(fs_, target_.location.manifest_path)));
    outcome_.fixed = true;
    outcome_.exit_code = kCheckSound;
    std::ranges::copy(end.side_files, std::back_inserter(outcome_.side_files));
    for (const std::string& path : end.side_files) Say("kept: " + Printable(path));
    Say(fmt::format("fixed: {} bytes are left", end.log_bytes));
    return true;
  }

  // `start` is brought up to date with what has been repaired.
  Status Repair(const LogReader& reader, StartFindings& start) {
    // A cut would give up sound writes, only because this program cannot replay them.
    if (NeedsSalvage() && reader.verdict().unsupported) {
      DataSalvage salvage(fs_, options_, console_, tools_, outcome_);
      if (!WentBack() && !checkpoints_.Of(choice_.path).damage.empty() &&
          HF_TRY(salvage.RepairTables(MakeSalvageRequest(), checkpoints_))) {
        start.checkpoint = StartFindings::Checkpoint::kHasDamagedKeys;
        Say("fixed: the tables were repaired");
      }
      Say("the log was not changed, because this program cannot replay that command: start the "
          "server that has it, and run DAMAGE LIST and DAMAGE DISCARD there");
      return {};
    }
    if (!HF_TRY(Change(reader))) return {};
    start.log = {};
    if (!NeedsSalvage()) {
      start.checkpoint = StartFindings::Checkpoint::kSound;
      return {};
    }
    // The cut has changed the files.
    target_.location = HF_TRY(FindLog(fs_, target_.location.manifest_path)).location;
    DataSalvage salvage(fs_, options_, console_, tools_, outcome_);
    if (!HF_TRY(salvage.Repair(MakeSalvageRequest(), checkpoints_))) {
      Say("the damaged keys were not given up");
      return {};
    }
    outcome_.damaged = false;
    start.checkpoint = StartFindings::Checkpoint::kSound;
    return {};
  }

  SalvageRequest MakeSalvageRequest() {
    const auto feed = [this](const TakeLogBatch& take) -> Status {
      LogReader reader(fs_, target_.location.sources,
                       {.first_frame = target_.first_frame, .stop = StopOfPlan()});
      LogBatch batch;
      while (HF_TRY(reader.Next(batch)))
        HF_TRY_STATUS(take(batch, reader.sources()[batch.source].path));
      if (!Damaged(reader)) return {};
      return MakeError(ErrorCode::kCorruption, reader.verdict().Text());
    };
    return {.checkpoint = choice_.path,
            .location = target_.location,
            .log = feed,
            .databases = report_.needed_databases()};
  }

  bool StoppedBeforeFirstWrite(const LogReader& reader) const {
    return reader.verdict().kind == LogVerdict::Kind::kReachedTime &&
           !target_.location.checkpoint &&
           std::ranges::all_of(reader.states(), [](const LogSourceState& state) {
             return state.commands == 0 && state.preamble.empty();
           });
  }

  Status FinishExport(const LogReader& reader) {
    if (options_.exports() && StoppedBeforeFirstWrite(reader)) {
      console_.PrintError(
          "warning: the requested time is earlier than the first write in the log, so there are no "
          "keys to restore; --history shows the times that the log covers");
    }
    if (options_.at && reader.verdict().kind == LogVerdict::Kind::kSound)
      PrintRemark(console_, options_, "the log has no write that is later than the requested time");
    if (!options_.exports() || !NeedsSalvage() || Damaged(reader))
      return sink_.Finish(Damaged(reader));
    return DataSalvage(fs_, options_, console_, tools_, outcome_)
        .Export(MakeSalvageRequest(), sink_);
  }

  // Returns whether the file is still there and keeps a server from starting.
  Result<bool> TreatAbandonedFile() {
    const LogLocation& location = target_.location;
    const auto path =
        HF_TRY(FindAbandonedSingleFile(fs_, location, AppendFilenameIn(location.manifest_path)));
    if (!path) return false;
    const std::string finding = Printable(DescribeAbandonedSingleFile(*path));
    if (!is_empty_) {
      console_.PrintError("warning: " + finding);
      return false;
    }
    PrintRemark(console_, options_, finding);
    const std::string question = "Rename that file, so that the server starts without its data?";
    if (!options_.fix || (!options_.yes && !console_.Confirm(question))) return true;
    outcome_.side_files.push_back(HF_TRY(SetAsideAsUnlisted(fs_, *path)));
    HF_TRY_STATUS(fs_.SyncDirectory(location.directory));
    outcome_.fixed = true;
    Say("kept: " + Printable(outcome_.side_files.back()));
    return false;
  }

  Status WarnOfUnknownDump() {
    const LogLocation& location = target_.location;
    const std::string dump = JoinPath(DirectoryOf(location.directory), "dump.rdb");
    if (!HF_TRY(fs_.Exists(dump))) return {};
    const std::string found = FingerprintDump(fs_, dump).value_or("");
    if (found.empty() || !location.manifest.hash_key) return {};
    const auto record = ReadDumpRecord(
        fs_, DumpRecordPath(location.directory, AppendFilenameIn(location.manifest_path)));
    if (record && IsKnownDump(*record, found)) return {};
    PrintRemark(console_, options_,
                "warning: " + Printable(DescribeUnknownDump(dump, location.directory)));
    return {};
  }

  Status Forecast(StartFindings& start) {
    HF_TRY_STATUS(WarnOfUnknownDump());
    start.needed_databases = report_.needed_databases();
    start.server_databases = options_.databases.value_or(kDefaultServerDatabases);
    if (target_.location.has_manifest) start.has_only_abandoned_file = HF_TRY(TreatAbandonedFile());
    if (start.has_only_abandoned_file ||
        (options_.databases && start.needed_databases > *options_.databases))
      outcome_.exit_code = kCheckDamaged;
    // No server starts on a checkpoint or on one file by itself.
    if (!target_.checkpoint.empty() ||
        (!target_.location.has_manifest && !HF_TRY(fs_.IsDirectory(options_.path))))
      return {};
    outcome_.start = ForecastStart(start);
    Say(outcome_.start->text);
    return {};
  }

  FileSystem& fs_;
  const CheckOptions options_;
  CheckConsole& console_;
  const CheckTools& tools_;
  CheckpointCheck checkpoints_;
  HistoryCheck history_;
  LogTarget target_;
  std::optional<RestorePlan> plan_;  // It is set if the options name a time.
  CheckpointChoice choice_;
  bool last_write_lacks_time_ = false;
  bool is_empty_ = true;  // The checkpoint has no keys, and the log has no commands.
  std::vector<std::unique_ptr<FileLock>> locks_;
  CheckReport report_;
  CheckReport::Outcome outcome_;
  DataSink sink_;
  std::unique_ptr<LogReader> reader_;
  UnixMs last_write_ms_ = 0;  // It is 0 if no command of the log has a timestamp.
};

// What is wrong in the same way twice is not the doing of a server that writes meanwhile.
template <typename MakeChecker>
Result<int> ReadUntilStable(const CheckOptions& options, const CheckTools& tools,
                            const MakeChecker& make_checker) {
  std::string wrong_before;
  for (int readings = 0, restarts = 0; readings < kMostReadings;) {
    if (tools.workspace != nullptr) HF_TRY_STATUS(tools.workspace->Reset());
    auto checker = make_checker();
    Status read = checker.Read();
    const bool replay_restarts = (options.export_rdb && tools.store.rdb_export->NeedsRestart()) ||
                                 (options.restores() && tools.store.replay->NeedsRestart());
    if (!read && replay_restarts && ++restarts <= kMostReplayRestarts) continue;
    if (!read && tools.workspace != nullptr && tools.workspace->SwitchToFullCheck(read.error()))
      continue;
    std::string wrong = checker.Wrong(read);
    if (wrong == wrong_before || !HF_TRY(checker.LogMovedOn())) {
      HF_TRY_STATUS(std::move(read));
      return checker.Conclude();
    }
    wrong_before = std::move(wrong);
    ++readings;
  }
  return MakeError(ErrorCode::kBusy,
                   fmt::format("the log changed during each of {} attempts to read it: stop the "
                               "server, or make a backup and check the backup",
                               kMostReadings));
}

Result<int> ReadAndConclude(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
                            const CheckTools& tools) {
  if (options.exports() && options.truncate_to_timestamp >= kLeastMillisecondTimestamp) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "--truncate-to-timestamp takes seconds, but the time looks like milliseconds "
                     "or a smaller unit; nothing was exported");
  }
  // A manifest that is damaged or missing is left to the repair of the layout.
  const Result<LogTarget> target = FindLog(fs, options.path);
  if (!target &&
      (target.error().code == ErrorCode::kIoError || target.error().code == ErrorCode::kNoSpace))
    return std::unexpected(target.error());
  if (target && target->location.manifest.cluster) {
    return ReadUntilStable(options, tools,
                           [&] { return NodeChecker(fs, options, console, tools); });
  }
  LayoutRepair layout(fs, options, console, tools);
  HF_TRY_STATUS(layout.Run());
  if (options.history) {
    return ReadUntilStable(options, tools,
                           [&] { return HistoryListing(fs, options, console, tools); });
  }
  if (layout.left_no_log()) {
    const CheckReport::Outcome outcome{
        .path = options.path, .fixed = true, .side_files = layout.side_files()};
    if (options.json) console.Print(CheckReport(false).Json({}, false, outcome));
    return kCheckSound;
  }
  // The small files are all that can be repaired in a checkpoint by itself.
  CheckOptions remaining = options;
  if (layout.changed() && HF_TRY(fs.IsDirectory(options.path)) &&
      HF_TRY(fs.Exists(JoinPath(options.path, kCheckpointFile))))
    remaining.fix = false;
  return ReadUntilStable(options, tools,
                         [&] { return Checker(fs, remaining, console, tools, layout); });
}

Result<int> RestoreInWorkspace(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
                               const CheckTools& tools) {
  if (tools.store.replay == nullptr || !tools.checkpoints)
    return MakeError(ErrorCode::kUnsupported, "this program cannot restore data");
  RestoreWorkspace workspace(fs, options, console, *tools.store.replay);
  HF_TRY_STATUS(workspace.Open());
  const CheckpointOpener pinned = [&](FileSystem& files, const std::string& path) {
    return tools.checkpoints(files, workspace.Resolve(path));
  };
  return ReadAndConclude(workspace.files(), options, console,
                         {tools.preambles, pinned, tools.screen, tools.store, &workspace});
}

int CodeOf(const Error& error) {
  return error.code == ErrorCode::kCorruption ? kCheckDamaged : kCheckFailed;
}

}  // namespace

int RunAofCheck(FileSystem& fs, std::span<const std::string_view> args, CheckConsole& console,
                const PreambleOpener& preambles, const CheckpointOpener& checkpoints,
                const CommandScreen& screen, const StoreTools& store_tools) {
  auto options = ParseCheckArguments(args);
  if (options && options->export_rdb && store_tools.rdb_export == nullptr)
    options = MakeError(ErrorCode::kUnsupported, "this program cannot write RDB files");
  if (!options) {
    console.PrintError(fmt::format("aof-check: {}", Printable(options.error().message)));
    console.PrintError("usage: aof-check [options] PATH (--help has examples and all options)");
    return kCheckFailed;
  }
  if (options->help) {
    console.Print(CheckUsage());
    return kCheckSound;
  }
  const bool json = options->json;
  const std::string path = options->path;
  const CheckTools tools{preambles, checkpoints, screen, store_tools};
  const auto code = options->restores() ? RestoreInWorkspace(fs, *options, console, tools)
                                        : ReadAndConclude(fs, *options, console, tools);
  if (code) return *code;
  const int exit_code = CodeOf(code.error());
  if (json) console.Print(CheckReport::JsonError(path, code.error().message, exit_code));
  console.PrintError(fmt::format("aof-check: {}", Printable(code.error().message)));
  return exit_code;
}

}  // namespace holdfast::aof
