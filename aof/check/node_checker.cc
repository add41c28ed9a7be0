#include "aof/check/node_checker.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "aof/check/checkpoint_choice.h"
#include "aof/check/data_salvage.h"
#include "aof/check/history_listing.h"
#include "aof/check/log_target.h"
#include "aof/check/moving_log.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr std::string_view kNodeRepairAdvice =
    "; a node of a cluster cannot be repaired: run 'cluster replace' on an empty directory, or "
    "restore a backup if no other node is left";

constexpr std::string_view kNodeTableAdvice =
    "; start the node, which repairs itself from its peers, or run 'cluster replace' on an empty "
    "directory; if no node has an intact copy, export this one with --skip-damaged and create a "
    "new cluster from that file";

}  // namespace

NodeChecker::NodeChecker(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
                         const CheckTools& tools)
    : fs_(fs),
      options_(options),
      console_(console),
      tools_(tools),
      checkpoints_(fs, tools.checkpoints, console.ProgressCallback()),
      report_(options.stats),
      sink_(fs, options, console, tools) {}

Status NodeChecker::Read() {
  // Only the cluster knows which entries are committed, and it relies on the node to keep them all.
  if (options_.changes_files()) {
    return MakeError(
        ErrorCode::kUnsupported,
        fmt::format("{} belongs to a node of a cluster, and cannot be repaired or "
                    "truncated: {}",
                    options_.path,
                    options_.fix
                        ? "start the node, which repairs a damaged checkpoint by itself, or run "
                          "'cluster replace' on an empty directory to replace it"
                        : "run 'cluster replace' on an empty directory to replace a damaged node, "
                          "or use --truncate-to-timestamp together with --export to get the data "
                          "of an earlier time"));
  }
  location_ = HF_TRY(FindLog(fs_, options_.path)).location;
  if (!location_.manifest.cluster || !tools_.store.open_node) {
    return MakeError(
        ErrorCode::kUnsupported,
        fmt::format("this program cannot read {} as a node of a cluster", options_.path));
  }
  const std::vector<Listed> listed = HF_TRY(ListCheckpoints());
  if (listed.empty() && (options_.exports() || options_.history)) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the node in {} has not received any data from its cluster: "
                                 "export another node",
                                 options_.path));
  }
  HF_TRY_STATUS(OpenLog(listed.empty() ? std::nullopt : std::optional(listed.back())));
  HF_TRY_STATUS(sink_.Begin());
  if (listed.empty()) return {};
  const NodeHistory& history = history_.emplace(HF_TRY(ReadHistory(listed)));
  if (options_.history) return {};
  const uint64_t checkpoint_index = HF_TRY(ReadCheckpoint(history));
  HF_TRY_STATUS(ReadEntries(checkpoint_index + 1, history));
  return summary_.verdict.unsupported || salvage_after_ ? Status() : sink_.EndOfSource();
}

// An export may be the last way to the data of a node that cannot start, so it goes on.
Status NodeChecker::NoteProblem(const std::string& problem) {
  HF_CHECK(!problem.empty());
  if (!options_.exports()) return MakeError(ErrorCode::kCorruption, problem);
  problems_.push_back(problem);
  return {};
}

// Returns the checkpoints whose metadata is intact, oldest first.
Result<std::vector<NodeChecker::Listed>> NodeChecker::ListCheckpoints() {
  const std::vector<CheckpointEntry>& all = location_.manifest.checkpoints;
  std::vector<Listed> listed;
  for (size_t i = 0; i < all.size(); ++i) {
    const auto source = checkpoints_.OpenListed(location_, all[i]);
    if (source) {
      listed.push_back({i, (*source)->cut_frame(), (*source)->cut_ms()});
      continue;
    }
    if (source.error().code != ErrorCode::kCorruption) return std::unexpected(source.error());
    if (i + 1 < all.size()) continue;  // The node does not need an older checkpoint.
    const std::string problem = fmt::format("{}{}", source.error().message,
                                            checkpoints_.last_damage_is_restorable()
                                                ? "; the node restores it when it starts"
                                                : kNodeRepairAdvice);
    if (listed.empty()) return MakeError(ErrorCode::kCorruption, problem);
    HF_TRY_STATUS(NoteProblem(problem));
  }
  return listed;
}

Status NodeChecker::OpenLog(const std::optional<Listed>& newest) {
  const auto open = [&] {
    return tools_.store.open_node(fs_, location_,
                                  newest ? std::optional(newest->cut_frame) : std::nullopt);
  };
  auto opened = open();
  if (!opened) {
    log_failed_ = true;
    if (opened.error().code == ErrorCode::kCorruption && newest) {
      opened.error().message += fmt::format(
          "; if no other node is left, restore a backup, or run 'cluster init' on an empty "
          "directory with --import {}, which lacks the latest writes",
          JoinPath(location_.directory, location_.manifest.checkpoints[newest->position].name));
    }
    return std::unexpected(std::move(opened).error());
  }
  source_ = *std::move(opened);
  const NodeState& state = source_->state();
  HF_CHECK(state.base_index <= state.last_index && state.segments.empty() == !newest);
  if (state.torn) {
    // A node that is running completes the write.
    const auto again = open();
    torn_ = again && (*again)->state().torn && (*again)->state().last_index == state.last_index;
  }
  for (const NodeSegment& segment : state.segments) {
    if (tools_.workspace != nullptr) HF_TRY_STATUS(tools_.workspace->files().Pin(segment.path));
    summary_.sources.push_back({segment.path, false, true, std::nullopt});
    LogSourceState& file = summary_.states.emplace_back();
    file.present = file.framed = true;
    file.size = segment.size;
    file.end = segment.end;
    file.frames = segment.entries;
  }
  summary_.next_frame = state.last_index + 1;
  return state.problem.empty() ? Status() : NoteProblem(state.problem);
}

Result<NodeHistory> NodeChecker::ReadHistory(const std::vector<Listed>& listed) {
  const NodeState& state = source_->state();
  std::vector<NodeHistory::Start> starts;
  for (const Listed& checkpoint : listed) {
    const uint64_t index = source_->IndexOfCheckpoint(checkpoint.cut_frame);
    if (index >= state.base_index && index <= state.last_index)
      starts.push_back({checkpoint.position, index, checkpoint.cut_ms});
  }
  NodeHistory history(std::move(starts), options_.request());
  DeletionFinder finder;
  HF_TRY_STATUS(ForEachBatch(state.base_index + 1, state.last_index, [&](LogBatch& batch) {
    history.Add(batch, options_.history ? &finder : nullptr);
    return true;
  }));
  HF_TRY_STATUS(history.Finish());
  deletions_ = finder.Finish();
  return history;
}

// A check reads the checkpoint that the node starts from. An export may use an older one instead.
Result<uint64_t> NodeChecker::ReadCheckpoint(const NodeHistory& history) {
  const std::vector<NodeHistory::Start> starts = history.UsableStarts();
  if (starts.empty()) {
    HF_CHECK(options_.exports() && options_.until_ms());
    return MakeError(
        ErrorCode::kInvalidArgument,
        fmt::format("the requested time is earlier than the oldest checkpoint that the "
                    "log continues, so nothing was exported: {}; try another node, or "
                    "restore a backup",
                    history.RangeText()));
  }
  for (const NodeHistory::Start& start : starts) {
    const CheckpointEntry& entry = location_.manifest.checkpoints[start.position];
    location_.checkpoint = entry;
    if (tools_.workspace != nullptr) HF_TRY_STATUS(tools_.workspace->Pin(location_));
    BeginCheckpointStep(console_, tools_, checkpoints_);
    Status read = checkpoints_.Read(location_, sink_);
    if (read) {
      console_.BeginStep("Verifying an older checkpoint");
      if (!options_.restores()) HF_TRY_STATUS(checkpoints_.ReadOlder(location_));
      RowStatistics rows = HF_TRY(sink_.EndOfCheckpoint(JoinPath(location_.directory, entry.name)));
      report_.AddCheckpoints(checkpoints_.checked(), std::move(rows));
      return start.index;
    }
    if (read.error().code != ErrorCode::kCorruption)
      return std::unexpected(std::move(read).error());
    if (!options_.exports() || (&start == &starts.back() && !CanSalvage()))
      return MakeError(ErrorCode::kCorruption,
                       read.error().message + std::string(kNodeTableAdvice));
    HF_TRY_STATUS(sink_.Begin());
  }
  HF_CHECK(CanSalvage());
  location_.checkpoint = location_.manifest.checkpoints[starts.front().position];
  salvage_after_ = starts.front().index;
  summary_.follows_damage = true;
  report_.AddCheckpoints(checkpoints_.checked(), {});
  return *salvage_after_;
}

bool NodeChecker::CanSalvage() const {
  return options_.skip_damaged && tools_.store.checkpoint_repair != nullptr;
}

Status NodeChecker::ExportSalvaged(CheckReport::Outcome& outcome) {
  HF_CHECK(salvage_after_ && history_ && location_.checkpoint);
  const uint64_t last =
      history_->stop() ? history_->stop()->frame - 1 : source_->state().last_index;
  const auto feed = [&](const TakeLogBatch& take) {
    return ForEachBatch(*salvage_after_ + 1, last, [&](LogBatch& batch) -> Result<bool> {
      HF_TRY_STATUS(take(batch, summary_.sources[batch.source].path));
      return true;
    });
  };
  outcome.damaged = true;
  return DataSalvage(fs_, options_, console_, tools_, outcome)
      .Export({.checkpoint = JoinPath(location_.directory, location_.checkpoint->name),
               .location = location_,
               .log = feed,
               .databases = report_.needed_databases()},
              sink_);
}

Status NodeChecker::ReadEntries(uint64_t first, const NodeHistory& history) {
  const NodeState& state = source_->state();
  const std::optional<LoggedWrite>& stop = history.stop();
  const uint64_t last = stop ? stop->frame - 1 : state.last_index;
  HF_CHECK(first > state.base_index && first <= last + 1);
  HF_TRY_STATUS(ForEachBatch(first, last, [this](LogBatch& batch) { return TakeBatch(batch); }));
  if (summary_.verdict.unsupported) return {};
  if (stop) {
    summary_.next_frame = stop->frame;
    summary_.has_at_option = options_.at;
    StopAt(LogVerdict::Kind::kReachedTime, stop->source, stop->offset,
           fmt::format("entry {} was written after the requested time", stop->frame));
  } else if (torn_) {
    StopAt(LogVerdict::Kind::kTorn, state.segments.size() - 1, state.segments.back().end,
           fmt::format("entry {} is incomplete; the node removes it when it starts", last + 1));
  }
  return {};
}

Result<bool> NodeChecker::TakeBatch(LogBatch& batch) {
  HF_CHECK(batch.source < summary_.states.size());
  // The replay of an export refuses the commands that it needs and cannot apply.
  const bool supported = options_.exports() || HF_TRY(Screen(batch));
  report_.Count(batch, false);
  summary_.states[batch.source].groups += batch.groups.size();
  summary_.states[batch.source].commands += batch.commands.size();
  if (!salvage_after_) HF_TRY_STATUS(sink_.Add(batch, summary_.sources[batch.source].path));
  return supported;
}

Result<bool> NodeChecker::Screen(LogBatch& batch) {
  if (!tools_.screen) return true;
  for (size_t i = 0; i < batch.groups.size(); ++i) {
    const LogGroup group = batch.groups[i];
    for (const LogCommand& command : batch.Commands(group)) {
      std::string refusal = HF_TRY(tools_.screen(batch.Args(command), false));
      if (refusal.empty()) continue;
      StopAt(LogVerdict::Kind::kDamage, batch.source, group.offset, std::move(refusal));
      summary_.verdict.unsupported = true;
      summary_.next_frame = batch.frames[group.frame].number;
      batch.groups.resize(i);
      batch.commands.resize(group.first_command);
      return false;
    }
  }
  return true;
}

Status NodeChecker::ForEachBatch(uint64_t first, uint64_t last,
                                 const std::function<Result<bool>(LogBatch&)>& take) {
  uint64_t log_bytes = 0;
  for (const NodeSegment& segment : source_->state().segments) log_bytes += segment.end;
  console_.BeginStep("Reading the log");
  LogBatch batch;
  for (uint64_t next = first; next <= last;) {
    const double share = static_cast<double>(next - first) / static_cast<double>(last + 1 - first);
    console_.Progress(static_cast<uint64_t>(share * static_cast<double>(log_bytes)), log_bytes);
    const auto entries = source_->Read(next, last);
    log_failed_ = !entries;
    if (!entries) return std::unexpected(entries.error());
    HF_CHECK(!entries->empty() && entries->front().index == next);
    HF_CHECK(entries->back().index <= last);
    batch.Clear();
    for (const NodeEntry& entry : *entries)
      HF_TRY_STATUS(AppendEntryToBatch(entry, summary_.sources[entry.segment].path, batch));
    if (!batch.groups.empty() && !HF_TRY(take(batch))) break;
    next += entries->size();
  }
  return {};
}

void NodeChecker::StopAt(LogVerdict::Kind kind, size_t segment, uint64_t offset,
                         std::string reason) {
  HF_CHECK(summary_.verdict.kind == LogVerdict::Kind::kSound);
  const NodeSegment& file = source_->state().segments.at(segment);
  summary_.verdict = {
      kind, segment, file.path, offset, file.size - std::min(file.size, offset), std::move(reason)};
}

std::string NodeChecker::Wrong(const Status& read) const {
  std::string text = read ? "" : read.error().message;
  for (const std::string& problem : problems_) text += problem;
  for (const CheckedCheckpoint& checked : checkpoints_.checked())
    text += checked.damage + checked.damaged_hint + checked.damaged_copy;
  return text;
}

// The manifest does not list the segments, so a failure in them is always tried a second time.
Result<bool> NodeChecker::LogMovedOn() const {
  if (log_failed_) return true;
  if (sink_.has_failed_by_itself()) return false;
  return LogMoved(fs_, location_, nullptr);
}

std::vector<std::string> NodeChecker::NodeLines() const {
  const NodeState& state = source_->state();
  const std::string node =
      fmt::format("this is node {:016x} of cluster {:016x}", state.node_id,
                  location_.manifest.cluster.value_or(ClusterMark{}).cluster_id);
  if (!history_) return {node + ", which has no checkpoint yet"};
  std::vector<std::string> lines = {fmt::format("{}; its log ends with term {}, entry {}", node,
                                                state.last_term, state.last_index),
                                    history_->RangeText()};
  for (const Timeline::ClockStep& step : history_->timeline().clock_steps())
    lines.push_back(step.Text());
  if (options_.stats) std::ranges::move(history_->FlushLines(), std::back_inserter(lines));
  if (options_.until_ms() && !history_->stop())
    lines.emplace_back("this node has no write that is later than the requested time");
  if (summary_.verdict.unsupported) {
    lines.emplace_back(
        "the file is intact: the node needs the module or the version that has this command");
  }
  return lines;
}

Result<int> NodeChecker::Conclude() {
  HF_CHECK(source_ != nullptr);
  if (options_.history && history_) {
    PrintHistory(console_, options_, history_->timeline(), deletions_);
    return kCheckSound;
  }
  if (options_.prints_verdict()) {
    console_.Print(report_.VerdictLine(summary_,
                                       options_.databases.value_or(kDefaultServerDatabases),
                                       "Let the node run, which repairs or replaces these files."));
  }
  if (!options_.json) {
    for (const std::string& line : report_.Lines(summary_, options_.stats)) console_.Print(line);
  }
  for (const std::string& line : NodeLines()) PrintRemark(console_, options_, line);
  for (const std::string& problem : problems_)
    console_.PrintError("warning: the node cannot start: " + Printable(problem));
  const LogVerdict::Kind kind = summary_.verdict.kind;
  CheckReport::Outcome outcome;
  HF_TRY_STATUS(salvage_after_ ? ExportSalvaged(outcome)
                               : sink_.Finish(kind == LogVerdict::Kind::kDamage));
  if (options_.exports()) {
    console_.PrintError(
        "warning: a node may lack writes that the cluster has acknowledged, and may hold writes "
        "that were never committed; export the node whose log ends with the highest term, and "
        "among those the highest entry");
  }
  const bool sound = (kind == LogVerdict::Kind::kSound || kind == LogVerdict::Kind::kReachedTime) &&
                     Wrong({}).empty() &&
                     report_.needed_databases() <= options_.databases.value_or(INT64_MAX);
  outcome.path = options_.path;
  outcome.exit_code = sound ? kCheckSound : kCheckDamaged;
  if (options_.json) console_.Print(report_.Json(summary_, options_.stats, outcome));
  return outcome.exit_code;
}

}  // namespace holdfast::aof
