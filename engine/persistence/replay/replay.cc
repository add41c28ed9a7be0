#include "engine/persistence/replay/replay.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "engine/config/memory_rules.h"
#include "engine/core/core.h"
#include "engine/core/primary_position.h"
#include "engine/execution/execution.h"
#include "engine/execution/replayer.h"
#include "engine/persistence/replay/bulk_load.h"
#include "engine/persistence/replay/replay_failures.h"
#include "engine/persistence/replay/replay_worker.h"
#include "engine/persistence/replay/unsupported_types.h"
#include "engine/support/thread_count.h"

namespace holdfast {
namespace {

using commands::Locking;

constexpr size_t kMaxWorkers = 16;

// The reader takes a core for itself, unless what the commands need of the tier takes much longer.
size_t WorkerCount(Core& core, size_t wanted) {
  if (wanted > 0) return std::min(wanted, kMaxWorkers);
  const uint64_t cores = ThreadCount(config::MaxmemoryBytes(core.config()));
  const bool cold = std::ranges::any_of(
      core.keyspace().shards(), [](const keyspace::Shard& shard) { return shard.cold_keys != 0; });
  return std::clamp<uint64_t>(cold ? cores : cores - 1, 1, kMaxWorkers);
}

// What scripts did is in the log, they themselves are not (but in logs of Redis 4 and before).
bool RunsScript(const commands::CommandEntry& entry) {
  const bool changes_libraries = entry.spec->log_rule == commands::LogRule::kVerbatim;
  const bool manages_cache = entry.spec->name.starts_with("script|");
  return entry.spec->locking == Locking::kScript && !changes_libraries && !manages_cache;
}

Status CheckNotCancelled(const ReplayProgress* progress) {
  if (progress == nullptr || !progress->cancelled.load(std::memory_order_relaxed)) return {};
  return MakeError(ErrorCode::kUnavailable, "cancelled: the log was not read to its end");
}

SkippedCommands SkippedCommandsOfLog(Core& core) {
  return SkippedCommands(
      [&core](const std::string& warning) { core.Report(LogLevel::kWarning, warning); });
}

// A batch that adds its bytes to the progress when the last worker releases it. The reader can be
// many seconds ahead of the workers, so its own position would overstate the progress.
class CountedBatch {
 public:
  explicit CountedBatch(ReplayProgress* progress) : progress_(progress) {}
  ~CountedBatch() {
    if (progress_ != nullptr) progress_->bytes.fetch_add(file_bytes_, std::memory_order_relaxed);
  }
  CountedBatch(const CountedBatch&) = delete;
  CountedBatch& operator=(const CountedBatch&) = delete;

  Result<bool> ReadFrom(aof::LogReader& reader) {
    const uint64_t before = reader.bytes_read();
    if (!HF_TRY(reader.Next(batch_))) return false;
    file_bytes_ = reader.bytes_read() - before;
    return true;
  }
  aof::LogBatch& batch() { return batch_; }

 private:
  ReplayProgress* const progress_;
  aof::LogBatch batch_;
  uint64_t file_bytes_ = 0;
};

// Deals the commands of batches to workers by shard.
class Dealer {
 public:
  Dealer(Execution& execution, const std::vector<aof::LogSource>& sources, size_t workers,
         const ReplayProgress* progress)
      : execution_(execution),
        sources_(sources),
        failures_(execution.core()),
        bulk_(execution,
              {.drain = [this] { return Drain(); },
               .apply = [this](aof::LogBatch batch) { return DealSorted(std::move(batch)); },
               .log = nullptr,
               .proceed = [progress] { return CheckNotCancelled(progress); }}) {
    for (size_t i = 0; i < workers; ++i) {
      const ReplayWorker::Position position{.index = i, .workers = workers};
      workers_.push_back(std::make_unique<ReplayWorker>(execution, sources, progress, position));
    }
    shares_.resize(workers);
  }

  Status Deal(const std::shared_ptr<const aof::LogBatch>& batch) {
    batch_ = batch;
    source_ = batch->source;
    for (const aof::LogGroup& group : batch->groups) {
      for (const aof::LogCommand& command : batch->Commands(group)) {
        if (!HF_TRY(bulk_.Take(command.database, batch->Args(command))))
          HF_TRY_STATUS(DealCommand(*batch, group, command));
        execution_.core().position().Observe(batch->Args(command));
      }
    }
    SendShares();
    batch_.reset();
    return {};
  }

  bool Failed() const {
    return std::any_of(workers_.begin(), workers_.end(),
                       [](const auto& worker) { return worker->failed(); });
  }

  Status Finish() {
    Status result = Failed() ? Status() : bulk_.Finish();
    for (const auto& worker : workers_) {
      if (Status finished = worker->Finish(); !finished && result) result = finished;
    }
    failures_.ReportTotal();
    return result;
  }

 private:
  void SendShares() {
    for (size_t i = 0; i < workers_.size(); ++i) {
      if (shares_[i].items.empty()) continue;
      shares_[i].batch = batch_;
      shares_[i].failures = &failures_;
      workers_[i]->Deal(std::exchange(shares_[i], {}));
    }
  }

  Status Drain() {
    SendShares();
    for (const auto& worker : workers_) worker->Drain();
    return {};
  }

  // Deals the commands that the bulk load gives back, in the middle of another batch.
  Status DealSorted(aof::LogBatch sorted) {
    SendShares();
    sorted.source = source_;
    auto interrupted = std::exchange(batch_, std::make_shared<aof::LogBatch>(std::move(sorted)));
    for (const aof::LogGroup& group : batch_->groups)
      HF_TRY_STATUS(DealCommand(*batch_, group, batch_->Commands(group).front()));
    SendShares();
    batch_ = std::move(interrupted);
    return {};
  }

  Status DealCommand(const aof::LogBatch& batch, const aof::LogGroup& group,
                     const aof::LogCommand& logged) {
    ReplayItem item;
    item.command.args = batch.Args(logged);
    item.database = static_cast<int>(logged.database);
    item.offset = group.offset;
    item.logged_ms = batch.TimeOf(group);
    const std::string& file = sources_[batch.source].path;
    HF_TRY_STATUS(
        ResolveLogged(execution_.core(), item.command, item.database, file, group.offset));
    if (ChangesNoData(item.command)) return {};
    if (item.command.entry->one_key) {
      shares_[WorkerOf(*item.command.key.shard)].items.push_back(std::move(item));
      return {};
    }
    DealTo(Involved(item), item);
    return {};
  }

  size_t WorkerOf(const keyspace::Shard& shard) const { return shard.index % workers_.size(); }

  std::vector<bool> Involved(const ReplayItem& item) {
    std::vector<bool> involved(workers_.size(), true);
    if (item.command.entry->LockingFor(item.command.args) != Locking::kKeys) return involved;
    positions_.clear();
    if (!commands::CommandTable::FindKeys(*item.command.entry, item.command.args, positions_))
      return involved;
    involved.assign(workers_.size(), false);
    for (const commands::KeyPosition& position : positions_) {
      const std::string_view name = item.command.args[position.argument];
      involved[WorkerOf(*execution_.core().keyspace().Handle(item.database, name).shard)] = true;
    }
    return involved;
  }

  void DealTo(const std::vector<bool>& involved, const ReplayItem& item) {
    const auto parties = static_cast<size_t>(std::count(involved.begin(), involved.end(), true));
    std::shared_ptr<Rendezvous> rendezvous;
    if (parties > 1) rendezvous = std::make_shared<Rendezvous>(parties);
    for (size_t i = 0; i < involved.size(); ++i) {
      if (!involved[i]) continue;
      shares_[i].items.push_back(item);
      shares_[i].items.back().rendezvous = rendezvous;
    }
  }

  Execution& execution_;
  const std::vector<aof::LogSource>& sources_;
  ReplayFailures failures_;  // outlives the workers
  std::vector<std::unique_ptr<ReplayWorker>> workers_;
  std::vector<ReplayShare> shares_;
  std::vector<commands::KeyPosition> positions_;
  std::shared_ptr<const aof::LogBatch> batch_;  // The items of the shares refer to it.
  size_t source_ = 0;
  BulkLoad bulk_;
};

}  // namespace

Status ResolveLogged(Core& core, PreparedCommand& command, int database, const std::string& file,
                     uint64_t offset) {
  // A log of redis-server's has the names that rename-command gave there.
  command.entry = core.table().ResolveOriginal(command.args);
  if (command.entry == nullptr) command.entry = core.table().Resolve(command.args);
  const bool usable = command.entry != nullptr && command.entry->spec->handler != nullptr &&
                      !RunsScript(*command.entry) && command.entry->ArityFits(command.args.size());
  if (!usable || database >= core.keyspace().databases()) {
    return core.failures().Refuse(
        ErrorCode::kUnsupported,
        fmt::format("{}: the group at offset {} holds '{}' (database {}), which this "
                    "server cannot apply{}",
                    file, offset, command.args[0].substr(0, 64), database,
                    usable ? ": start with a higher value of 'databases'" : ""),
        usable ? FailureCause::kRefusalWithAdvice : FailureCause::kCommand);
  }
  if (command.entry->one_key) command.key = core.keyspace().Handle(database, command.args[1]);
  return {};
}

bool ChangesNoData(const PreparedCommand& command) {
  return command.entry->spec->log_rule == commands::LogRule::kNever &&
         !command.entry->Has(commands::kWrite);
}

Status ReplayLog(Execution& execution, aof::LogReader& reader, const ReplayOptions& options) {
  Dealer dealer(execution, reader.sources(), WorkerCount(execution.core(), options.workers),
                options.progress);
  const bool skips = execution.core().config().Bool("skip-unsupported-types");
  SkippedCommands skipped = SkippedCommandsOfLog(execution.core());
  while (!dealer.Failed()) {
    const auto counted = std::make_shared<CountedBatch>(options.progress);
    if (!HF_TRY(counted->ReadFrom(reader))) break;
    if (skips) skipped.Filter(counted->batch());
    const std::shared_ptr<const aof::LogBatch> batch(counted, &counted->batch());
    HF_TRY_STATUS(dealer.Deal(batch));
    if (options.progress == nullptr) continue;
    HF_TRY_STATUS(CheckNotCancelled(options.progress));
    if (!batch->frames.empty())
      options.progress->newest_ms.store(batch->frames.back().unix_ms, std::memory_order_relaxed);
    options.progress->commands.fetch_add(batch->commands.size(), std::memory_order_relaxed);
  }
  HF_TRY_STATUS(dealer.Finish());
  skipped.ReportTotal();
  // Workers drop what is still queued when the replay is cancelled, even after the last batch.
  return CheckNotCancelled(options.progress);
}

Status ReplayLogUnderGate(Execution& execution, aof::LogReader& reader) {
  Replayer replayer(execution);
  ReplayFailures failures(execution.core());
  const bool skips = execution.core().config().Bool("skip-unsupported-types");
  SkippedCommands skipped = SkippedCommandsOfLog(execution.core());
  aof::LogBatch batch;
  while (HF_TRY(reader.Next(batch))) {
    if (skips) skipped.Filter(batch);
    const std::string& file = reader.sources()[batch.source].path;
    for (const aof::LogGroup& group : batch.groups) {
      for (const aof::LogCommand& logged : batch.Commands(group)) {
        PreparedCommand command{.args = batch.Args(logged), .entry = nullptr, .key = {}};
        const int database = static_cast<int>(logged.database);
        HF_TRY_STATUS(ResolveLogged(execution.core(), command, database, file, group.offset));
        if (ChangesNoData(command)) continue;
        const Status applied = replayer.ReplayUnderGate(database, command, batch.TimeOf(group));
        if (!applied)
          HF_TRY_STATUS(failures.Judge(applied.error(), command.args, file, group.offset));
      }
    }
  }
  failures.ReportTotal();
  skipped.ReportTotal();
  return {};
}

}  // namespace holdfast
