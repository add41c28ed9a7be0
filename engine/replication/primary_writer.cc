#include "engine/replication/primary_writer.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "aof/read/group_parser.h"
#include "engine/commands/network.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/library_keeper.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/decided_call.h"
#include "engine/execution/stages/lock_loaded.h"
#include "engine/execution/state/command_traits.h"
#include "engine/persistence/replay/replay.h"
#include "engine/persistence/replay/replay_failures.h"
#include "engine/support/printable.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast {
namespace {

// Readers wait for the shards that a slice has used, so it is kept to some hundred microseconds.
constexpr size_t kSliceCommands = 512;
constexpr uint64_t kSliceBytes = 128 << 10;
// Pings and messages move the offset without changing data. So many bytes of them get one note.
constexpr uint64_t kUnnotedBytes = 4 << 10;

// Redis before version 7 also sends the commands that fill its script cache.
bool IsStreamControl(const commands::CommandEntry& entry) {
  const std::string_view name = entry.spec->name;
  return name == "ping" || name == "replconf" || name == "script|load" || name == "script|flush";
}

// Such a command comes from a newer server, and would fail on any data.
bool NamesUnknownSyntax(std::string_view error) {
  constexpr std::string_view kStarts[] = {"ERR syntax error", "ERR unknown", "ERR Unknown",
                                          "ERR Unsupported", "ERR wrong number"};
  return std::ranges::any_of(kStarts, [error](auto start) { return error.starts_with(start); });
}

bool HasNoEffect(const PreparedCommand& command) {
  return !command.entry->Has(commands::kWrite) && ChangesNoData(command) &&
         !command.entry->Has(commands::kTellsOthers);
}

bool AddsNoData(const PreparedCommand& command) {
  return command.entry->Has(commands::kFrees) || !command.entry->Has(commands::kWrite);
}

// MONITOR and the slow log show it as the address of the client.
std::string AddressOfPrimary(Core& core, const PrimaryPosition& position) {
  if (position.primary) return position.primary->Text();
  const std::vector<std::string> words = core.config().Words("replicaof");
  if (words.size() != 2) return {};
  const auto port = static_cast<uint16_t>(ParseInteger(words[1]).value_or(0));
  return commands::Endpoint{words[0], port}.Text();
}

std::unexpected<Error> CannotApply(std::span<const std::string_view> args,
                                   std::string_view reason) {
  std::string message =
      PrintableExcerpt(fmt::format("cannot apply {}: {}", DescribeLogged(args), reason));
  if (WritesUnsupportedType(args))
    message += "; set 'skip-unsupported-types yes' to leave out the keys of that type";
  return MakeError(ErrorCode::kUnsupported, std::move(message));
}

}  // namespace

PrimaryWriter::PrimaryWriter(Execution& execution, std::function<bool()> is_awaited)
    : is_awaited_(std::move(is_awaited)),
      writer_(execution),
      skipped_([this](const std::string& warning) {
        thread_.core.Report(LogLevel::kWarning, "Replication: " + warning);
      }) {}

bool PrimaryWriter::Begin() {
  const bool leads = thread_.role.TryLead();
  if (leads) {
    position_ = thread_.core.position().Get();
    noted_ = position_.position;
    session_.peer_address = AddressOfPrimary(thread_.core, noted_);
  }
  thread_.EndTurn();
  return leads;
}

bool PrimaryWriter::StillLeads() {
  HF_DCHECK(!thread_.script.held());
  const bool leads = thread_.role.TryLead();
  thread_.role.EndTurn();
  return leads;
}

Status PrimaryWriter::Apply(const aof::LogBatch& batch, const PositionAfter& after,
                            const Waiting& waiting) {
  size_t groups = 0;
  Status resolved = Resolve(batch, groups);
  Slice slice;
  do {
    slice = NextSlice(batch, slice.end, groups);
    const Status applied = ApplySlice(batch, slice, after, waiting);
    writer_.EndSlice();
    slice_ended_ns_ = thread_.core.clock().MonotonicNs();
    HF_TRY_STATUS(applied);
  } while (slice.end < groups);
  return resolved;
}

Status PrimaryWriter::Record(const PrimaryPosition& position, const Waiting& waiting) {
  return Apply({}, [&position](size_t) { return position; }, waiting);
}

Status PrimaryWriter::LogApplied(const aof::LogBatch& batch, const PrimaryPosition& position,
                                 const Waiting& waiting) {
  only_logs_ = true;
  Status logged = Apply(batch, [&position](size_t) { return position; }, waiting);
  only_logs_ = false;
  return logged;
}

Status PrimaryWriter::Clear(const PrimaryPosition& position, const Waiting& waiting) {
  constexpr std::string_view kTransaction =
      "*1\r\n$5\r\nMULTI\r\n*2\r\n$8\r\nFLUSHALL\r\n$5\r\nASYNC\r\n"
      "*2\r\n$8\r\nFUNCTION\r\n$5\r\nFLUSH\r\n*1\r\n$4\r\nEXEC\r\n";
  aof::LogBatch batch;
  batch.frames.emplace_back();
  uint32_t database = 0;
  HF_CHECK(aof::ScanGroups(kTransaction, 0, database, batch).size == kTransaction.size());
  const PrimaryPosition before = position_.position;
  return Apply(batch, [&](size_t groups) { return groups == 0 ? before : position; }, waiting);
}

// Counts the groups before the first one that has a command which this store does not know.
Status PrimaryWriter::Resolve(const aof::LogBatch& batch, size_t& groups) {
  commands_.clear();
  skips_unsupported_types_ = thread_.core.config().Bool("skip-unsupported-types");
  for (const aof::LogGroup& group : batch.groups) {
    HF_CHECK(group.first_command == commands_.size());
    for (const aof::LogCommand& logged : batch.Commands(group)) {
      PreparedCommand& command = commands_.emplace_back();
      command.args = batch.Args(logged);
      HF_TRY_STATUS(ResolveCommand(command, logged.database));
    }
    ++groups;
  }
  return {};
}

Status PrimaryWriter::ResolveCommand(PreparedCommand& command, uint32_t database) {
  // A PING takes the place of a skipped command, so that the slices need no special case for it.
  static constexpr std::string_view kPlaceholder[] = {"PING"};
  if (skips_unsupported_types_ && WritesUnsupportedType(command.args)) command.args = kPlaceholder;
  if (!ResolveLogged(thread_.core, command, static_cast<int>(database), {}, 0)) {
    if (command.entry == nullptr) return CannotApply(command.args, "the command is unknown");
    if (std::cmp_greater_equal(database, thread_.keyspace.databases())) {
      return CannotApply(command.args,
                         fmt::format("it is for database {}, so raise 'databases'", database));
    }
    return CannotApply(command.args, command.entry->ArityFits(command.args.size())
                                         ? "only the effects of scripts can be replicated"
                                         : "it has a wrong number of arguments");
  }
  if (HasNoEffect(command) && !IsStreamControl(*command.entry))
    return CannotApply(command.args, "it does not belong in a replication stream");
  if (const std::string refusal = thread_.core.settings().RefusalOfLogged(command.args);
      !refusal.empty())
    return CannotApply(command.args, refusal);
  return {};
}

PrimaryWriter::Slice PrimaryWriter::NextSlice(const aof::LogBatch& batch, size_t begin,
                                              size_t groups) const {
  HF_DCHECK(begin <= groups);
  Slice slice{.begin = begin, .end = begin};
  for (size_t count = 0; slice.end < groups && count < kSliceCommands && slice.bytes < kSliceBytes;
       ++slice.end) {
    const aof::LogGroup& group = batch.groups[slice.end];
    count += group.command_count;
    for (const PreparedCommand& command :
         std::span(commands_).subspan(group.first_command, group.command_count))
      slice.bytes += ArgumentBytes(command.args);
  }
  return slice;
}

// It ends the slice early if the values that it has read from the tier fill the memory, or if it
// has changed far more near a disk limit than it was admitted with.
Status PrimaryWriter::ApplySlice(const aof::LogBatch& batch, Slice& slice,
                                 const PositionAfter& after, const Waiting& waiting) {
  thread_.BeginTurn();
  bool frees = true;
  if (slice.end > slice.begin) {
    const aof::LogGroup& last = batch.groups[slice.end - 1];
    const size_t first_command = batch.groups[slice.begin].first_command;
    const size_t end_command = last.first_command + last.command_count;
    const auto sliced = std::span(commands_).subspan(first_command, end_command - first_command);
    // Nothing can be evicted between the steps, so room is made for all of them first.
    for (const PreparedCommand& command : sliced)
      HF_TRY_STATUS(writer_.remover.MakeRoomForReplay(command));
    // The cold keys are read before readers have to wait for the slice.
    const auto database_of = [&](size_t i) { return batch.commands[first_command + i].database; };
    if (!only_logs_) writer_.ReadAhead(sliced, database_of, /*skips_overwrites=*/false);
    frees = std::ranges::all_of(sliced, AddsNoData);
  }
  HF_TRY_STATUS(Enter(slice.bytes, frees, waiting));
  const bool may_end_early =
      thread_.batch.rules().spills && !thread_.batch.budget().FarAboveLimit();
  size_t done = slice.begin;
  for (; done < slice.end; ++done) {
    if (done > slice.begin && may_end_early && thread_.batch.budget().FarAboveLimit()) break;
    if (done > slice.begin && thread_.core.keyspace().dirtied_bytes().sum() > 2 * kSliceBytes)
      break;
    const uint64_t changes = thread_.stats.counters().changes.value();
    Status applied = RunGroup(batch, batch.groups[done]);
    if (applied) continue;
    PrimaryPosition position = after(done);
    if (thread_.stats.counters().changes.value() != changes && !position.incomplete)
      position = {.primary = position.primary};
    Commit(position);
    return applied;
  }
  slice.end = done;
  Commit(after(done));
  return {};
}

// Waits until the store takes writes, and begins the steps.
Status PrimaryWriter::Enter(uint64_t bytes, bool frees, const Waiting& waiting) {
  while (true) {
    if (!thread_.role.TryLead())
      return MakeError(ErrorCode::kUnavailable, "this node no longer leads the cluster");
    std::string reason;
    if (IsAdmitted(bytes, frees, reason)) {
      LetReadersIn();
      thread_.script.Hold(thread_.execution.script_scheduler().TryTake());
      if (thread_.script.held()) break;
    }
    writer_.claim.End();
    thread_.EndTurn();
    if (!waiting(reason)) return MakeError(ErrorCode::kUnavailable, "cancelled");
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    thread_.BeginTurn();
  }
  if (thread_.core.position().Get().version != position_.version)
    return MakeError(ErrorCode::kUnavailable, "another node has led the cluster in between");
  thread_.script.BeginSteps(/*on_io_thread=*/false);
  thread_.stats.RestartTimer();
  return {};
}

// Readers that have met a slice need a pause only while the slices follow each other without one.
// At any other time the pause would merely add to the lag.
void PrimaryWriter::LetReadersIn() {
  constexpr int64_t kSufficientGapNs = 200'000;
  constexpr int64_t kLongestBusyNs = 4'000'000;
  const int64_t now_ns = thread_.core.clock().MonotonicNs();
  if (now_ns - slice_ended_ns_ >= kSufficientGapNs) busy_since_ns_ = now_ns;
  if (now_ns - busy_since_ns_ >= kLongestBusyNs) thread_.keyspace.LetOthersIn();
}

// A command of the primary cannot be refused, so the writer waits where a client would get an
// error.
bool PrimaryWriter::IsAdmitted(uint64_t bytes, bool frees, std::string& reason) {
  constexpr uint64_t kNoteBytes = 512;
  SliceWriter::DiskAnswer disk = writer_.AskDisk(frees, 2 * bytes + kNoteBytes);
  reason = std::move(disk.refusal);
  const ColdTier* tier = thread_.execution.cold_tier();
  if (reason.empty() && !frees && tier != nullptr && tier->Failing() &&
      thread_.batch.budget().FarAboveLimit())
    reason = "memory is full, and the cold tier cannot be written: " + tier->WriteError().message;
  WriteVerdict& verdict = thread_.core.write_verdict();
  const bool is_admitted = reason.empty() && disk.state == aof::AdmissionState::kOpen &&
                           (!thread_.batch.paused() || is_awaited_()) &&
                           verdict.TryAdmit(bytes, /*adds_data=*/!frees);
  if (is_admitted) verdict.ChargeDirtied(thread_.core.keyspace().dirtied_bytes().Take(), !frees);
  return is_admitted;
}

Status PrimaryWriter::RunGroup(const aof::LogBatch& batch, const aof::LogGroup& group) {
  // Only the commands that stand for a stream in an RDB file bring their own time.
  const bool has_time = batch.frames[group.frame].offset == aof::LogFrame::kNotInFile;
  const UnixMs now_ms = has_time ? batch.TimeOf(group) : thread_.batch.now_ms();
  const bool is_transaction = group.command_count > 1;
  Select(static_cast<int>(batch.commands[group.first_command].database));
  if (is_transaction) CountFraming({"MULTI"});
  for (size_t i = group.first_command; i < group.first_command + group.command_count; ++i) {
    if (i % kMaxPrefetchedCommands == 0) thread_.locker.Prefetch(std::span(commands_).subspan(i));
    Select(static_cast<int>(batch.commands[i].database));
    const std::span<const std::string_view> args = batch.Args(batch.commands[i]);
    const bool is_skipped = args.data() != commands_[i].args.data();
    if (!is_skipped && HasNoEffect(commands_[i])) {
      CountCall(commands_[i], DiscardSink());
      continue;
    }
    const Status applied = is_skipped ? SkipCommand(session_.database, args, now_ms)
                                      : ApplyCommand(session_.database, commands_[i], now_ms);
    thread_.loader.Unpin();
    HF_TRY_STATUS(applied);
  }
  if (is_transaction) CountFraming({"EXEC"});
  return {};
}

void PrimaryWriter::CountCall(const PreparedCommand& command, const ReplySink& reply) {
  if (!IsCounted()) return;
  thread_.stats.EndNested({.started_ticks = thread_.stats.last_ticks(), .errors_before = 0},
                          session_, command, reply);
}

// The parser takes SELECT, MULTI and EXEC out of the stream, so they are inferred from its groups.
void PrimaryWriter::CountFraming(std::initializer_list<std::string_view> args) {
  PreparedCommand command{.args = args, .entry = nullptr, .key = {}};
  command.entry = thread_.core.table().ResolveOriginal(command.args);
  HF_CHECK(command.entry != nullptr);
  CountCall(command, DiscardSink());
}

void PrimaryWriter::Select(int database) {
  if (database == session_.database) return;
  session_.SetDatabase(database);
  CountFraming({"SELECT", IntegerText(database).view()});
}

// The command has taken effect on the primary. If a RENAME or a COPY finds no source here, that key
// has been skipped.
Status PrimaryWriter::ApplyCommand(int database, const PreparedCommand& command, UnixMs now_ms) {
  const std::string_view name = command.entry->spec->name;
  if (!skips_unsupported_types_ || only_logs_ || (name != "copy" && !name.starts_with("rename")))
    return RunCommand(database, command, now_ms);
  const uint64_t changes = thread_.stats.counters().changes.value();
  Status applied = RunCommand(database, command, now_ms);
  const bool lacks_source = applied ? thread_.stats.counters().changes.value() == changes
                                    : applied.error().message.ends_with("ERR no such key");
  if (!lacks_source || !KeyOverwrittenBy(static_cast<uint32_t>(database), command.args))
    return applied;
  data_differs_ = false;
  thread_.loader.Unpin();
  return SkipCommand(database, command.args, now_ms);
}

Status PrimaryWriter::SkipCommand(int database, std::span<const std::string_view> args,
                                  UnixMs now_ms) {
  skipped_.Note(static_cast<uint32_t>(database), args);
  const std::optional<OverwrittenKey> key = KeyOverwrittenBy(static_cast<uint32_t>(database), args);
  if (!key) return {};
  const std::string_view deletion[] = {"DEL", key->name};
  PreparedCommand command{.args = deletion, .entry = nullptr, .key = {}};
  HF_TRY_STATUS(ResolveCommand(command, key->database));
  Select(static_cast<int>(key->database));
  return RunCommand(session_.database, command, now_ms);
}

Status PrimaryWriter::RunCommand(int database, const PreparedCommand& command, UnixMs now_ms) {
  HF_DCHECK(thread_.script.running());
  if (only_logs_) {
    thread_.log.group().set_transaction(true);  // This makes the log copy the arguments.
    if (keyspace::ChangeLog* log = thread_.log.ChangeLog()) log->Record(database, command.args);
    return {};
  }
  keyspace::LockedShards locks(thread_.keyspace);
  std::span<const keyspace::KeyHandle> keys;
  if (NeedsScriptLock(*command.entry)) {
    libraries_changed_ = true;  // Scripts are refused, so this is FUNCTION.
  } else {
    keys = HF_TRY(LockLoaded(thread_, database, command, locks));
  }
  thread_.notifier.BeginNested();
  thread_.log.group().set_transaction(true);  // This makes the log copy the arguments.
  keyspace::AccessOptions options = OwnAccess(thread_);
  options.replaying = true;
  options.keeps_expired = false;
  options.due_keys = nullptr;
  if (position_.position.incomplete) options.events = nullptr;  // Loading a file has no events.
  keyspace::KeyAccess access(thread_.keyspace, options);
  DecidedCall call(thread_, session_, command, keys, access, locks);
  call.context.now_ms = now_ms;
  call.context.outbox = &thread_.notifier.outbox();
  Invoke(thread_, call.context);
  HF_CHECK(!call.IsUnfinished());
  thread_.notifier.EndNested();
  HF_TRY_STATUS(call.read);
  CountCall(command, call.reply);
  if (call.reply.errors() == 0) return {};
  data_differs_ = !position_.position.incomplete && !NamesUnknownSyntax(call.reply.text());
  return CannotApply(command.args, call.reply.text());
}

// The position is set before the script lock is released, and so before a snapshot can begin.
void PrimaryWriter::Commit(const PrimaryPosition& position) {
  keyspace::LockedShards locks(thread_.keyspace);
  thread_.script.LockMarked(locks);
  keyspace::KeyAccess access(thread_.keyspace, OwnAccess(thread_));
  // The waiters that are served here could change keys, and the note has to come last.
  if (thread_.notifier.HasReadyKeys()) writer_.committer.blocked().ServeReadyKeys(access, locks);
  PrimaryPosition moved = noted_;
  moved.offset = position.offset;
  moved.database = position.database;
  if (!thread_.log.group().Empty() || moved != position ||
      position.offset - noted_.offset > kUnnotedBytes) {
    const std::string note = FormatNote(position);
    const std::string_view command[] = {kNoteCommand, note};
    if (access.log() != nullptr) access.log()->Record(session_.database, command);
    noted_ = position;
  }
  log_position_ = std::max(log_position_, writer_.committer.Commit(access, locks));
  thread_.script.Unmark();
  locks.Release();
  writer_.committer.Finish();
  session_.log_position = log_position_;
  thread_.stats.FlushMonitorLines(session_);
  if (std::exchange(libraries_changed_, false)) {
    thread_.execution.libraries().set_log_position(log_position_);
    thread_.batch.CountBytes(thread_.execution.script_scheduler().NoteFigures());
  }
  position_ = {position, thread_.core.position().Set(position)};
}

}  // namespace holdfast
