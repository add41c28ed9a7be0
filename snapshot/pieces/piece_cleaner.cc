#include "snapshot/pieces/piece_cleaner.h"

#include <algorithm>
#include <functional>
#include <set>
#include <thread>
#include <utility>

#include "engine/support/thread_cpu.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"
#include "snapshot/env/low_priority.h"
#include "snapshot/env/rocks_handles.h"
#include "snapshot/pieces/piece_family.h"

namespace holdfast::snapshot {
namespace {

// A job of this size takes about a tenth of a second, and cannot be interrupted.
constexpr uint64_t kLargestPieceTableBytes = uint64_t{16} << 20;
constexpr uint64_t kLargestGrownPieceTableBytes = uint64_t{128} << 20;
// A job needs memory for each piece, so a tiny piece counts as if it had this size.
constexpr uint64_t kLeastCountedPieceBytes = 256;

// Under load, a table is rewritten if it is mostly dead. If a quarter of all bytes is dead, the
// emptiest tables are rewritten until that is no longer so.
constexpr double kBusyLiveShare = 0.3;
constexpr double kBusyOverallLiveShare = 0.75;
// A cache soon deletes more values, and a table is cheaper to clean the longer it waits.
constexpr double kSteadyOverallLiveShare = 0.875;
constexpr double kIdleLiveShare = 0.875;
constexpr double kRoomLiveShare = 0.97;

// Under load many small tables die before they are worth merging.
constexpr uint64_t kFewSmallTables = 32;
constexpr uint64_t kManySmallTables = 384;
constexpr uint64_t kCongestingTables = 512;
constexpr uint64_t kCongestingDeadBytes = uint64_t{128} << 20;
constexpr uint64_t kCongestingUnsweptBytes = uint64_t{256} << 20;
constexpr uint64_t kLeastStaleBytes = uint64_t{16} << 20;
constexpr uint64_t kTablesOfSpareRoom = 8;

constexpr std::chrono::seconds kLongestCleanerPause{60};
constexpr std::chrono::seconds kLongestUnreadablePause{3600};

std::unexpected<Error> NoRoomToClean() {
  return MakeError(ErrorCode::kNoSpace, "there is no room to rewrite a table of cold pieces");
}

// The thread is lowered for good, so each job gets a new one.
void RunAtLowPriority(const std::function<void()>& work) {
  std::thread thread;
  const Status started = StartThread(thread, [&work] {
    NameThisThread("cold-clean");
    LowerThisThread();
    work();
  });
  if (started) {
    thread.join();
  } else {
    work();
  }
}

}  // namespace

void PieceCleaner::Backoff::Extend(Clock::time_point now, std::chrono::seconds longest) {
  pause = std::min(2 * pause + std::chrono::seconds(1), longest);
  until = now + pause;
}

PieceCleaner::PieceCleaner(RocksHandles& rocks, PieceFamily& family,
                           const std::atomic<uint64_t>& bytes_landed, uint64_t table_bytes,
                           bool zstd)
    : rocks_(rocks),
      family_(family),
      bytes_landed_(bytes_landed),
      tables_(family.tables()),
      table_bytes_(std::min(table_bytes, kLargestPieceTableBytes)),
      zstd_(zstd),
      tables_after_merges_(tables_.Sum().tables) {
  HF_CHECK(table_bytes_ > 0);
}

CleaningRules PieceCleaner::RulesFor(Effort effort) const {
  const uint64_t limited = limited_table_bytes_.load();
  const uint64_t usual_bytes = limited == 0 ? table_bytes_ : std::min(limited, table_bytes_);
  const uint64_t grown_bytes = std::min(grown_table_bytes_.load(), kLargestGrownPieceTableBytes);
  CleaningRules rules{.table_bytes = std::max(usual_bytes, grown_bytes),
                      .recompress = zstd_ && effort != Effort::kBusy};
  if (effort == Effort::kIdle) rules.least_live_share = kIdleLiveShare;
  if (effort == Effort::kRoom) rules.least_live_share = kRoomLiveShare;
  if (effort == Effort::kAll) rules.least_live_share = 1;
  if (effort != Effort::kBusy && effort != Effort::kSteady) return rules;
  const PieceTables::Totals totals = tables_.Sum();
  const uint64_t bytes = totals.bytes - std::min(totals.bytes, stuck_bytes_.load());
  const double overall = effort == Effort::kBusy ? kBusyOverallLiveShare : kSteadyOverallLiveShare;
  const bool wasteful =
      static_cast<double>(totals.live_bytes) < overall * static_cast<double>(bytes);
  rules.least_live_share = wasteful ? kBusyOverallLiveShare : kBusyLiveShare;
  // Tables grow when they are rewritten anyway. Those of the usual size are no reason for a merge.
  rules.most_tables =
      std::clamp<uint64_t>(tables_.most_open_files() / 2, kFewSmallTables, kManySmallTables) +
      totals.bytes / usual_bytes;
  return rules;
}

std::vector<PieceTableFacts> PieceCleaner::FactsOf(Tables tables) const {
  std::vector<PieceTableFacts> facts;
  facts.reserve(tables.size());
  for (const PieceTables::Table& table : tables) {
    const uint64_t pieces = table->marks().live_pieces();
    // A mark is counted in two steps, and only the number of pieces may say that all are dead.
    const double least_share = 1.0 / static_cast<double>(table->bytes());
    facts.push_back(
        {.live_share = pieces == 0 ? 0 : std::max(table->marks().LiveShare(), least_share),
         .live_bytes = std::max(table->LiveBytes(), pieces * kLeastCountedPieceBytes),
         .recompressed = table->recompressed(),
         .age = tables_.Clock() - table->queued_at()});
  }
  return facts;
}

// This needs no room and reads nothing, so it also works on a full disk and for damaged tables.
Result<bool> PieceCleaner::DropDead() {
  const auto all = tables_.All();
  const std::vector<PieceTableFacts> facts = FactsOf(*all);
  size_t done = 0;
  while (const std::optional<CleaningJob> job = PlanDrop(std::span(facts).subspan(done))) {
    HF_CHECK(job->count > 0 && done + job->first + job->count <= all->size());
    HF_TRY_STATUS(family_.Drop(Tables(*all).subspan(done + job->first, job->count)));
    done += job->first + job->count;
  }
  return done > 0;
}

Result<bool> PieceCleaner::Step(Effort effort, Clock::time_point now) {
  const MutexLock lock(mutex_);
  idle_and_clean_.store(false);
  if (family_.cancelled()) return false;
  if (HF_TRY(DropDead())) return true;
  if (now < backoff_.until) return false;
  const auto all = tables_.All();
  std::vector<PieceTableFacts> facts = FactsOf(*all);
  ExcludeUnreadable(*all, facts, now);
  const bool can_wait = effort == Effort::kIdle || effort == Effort::kRoom;
  waits_for_checkpoint_.store(can_wait && ExcludeLinked(*all, facts));
  const bool worked = HF_TRY(RewriteSome(*all, facts, effort, now));
  idle_and_clean_.store(!worked && effort == Effort::kIdle);
  return worked;
}

// Tables that appear meanwhile are left alone, so it ends however fast pieces land and die.
Status PieceCleaner::Run(Effort effort) {
  const uint64_t last_number = tables_.last_number();
  std::set<std::string> paths;
  for (const auto at_first = tables_.All(); const PieceTables::Table& table : *at_first)
    paths.insert(table->path());
  for (bool worked = true; worked;) {
    const MutexLock lock(mutex_);
    if (family_.cancelled()) return MakeError(ErrorCode::kUnavailable, "the cold tier is closing");
    worked = HF_TRY(DropDead());
    const auto all = tables_.All();
    std::vector<PieceTableFacts> facts = FactsOf(*all);
    for (size_t i = 0; i < facts.size(); ++i)
      facts[i].excluded = !paths.contains((*all)[i]->path());
    if (!worked) worked = HF_TRY(RewriteSome(*all, facts, effort, Clock::now()));
  }
  for (const auto all = tables_.All(); const PieceTables::Table& table : *all) {
    if (table->last() <= last_number) tables_.Settle(*table);
  }
  return {};
}

// No step can free anything in an unreadable table, so that must not make further steps due.
PieceTables::List PieceCleaner::TakeOldest(int64_t now_ms) {
  const MutexLock lock(mutex_);
  const auto all = tables_.All();
  std::vector<PieceTableFacts> facts = FactsOf(*all);
  ExcludeUnreadable(*all, facts, Clock::now());
  for (size_t i = 0; i < facts.size(); ++i) {
    if ((*all)[i]->expiry_ms() <= now_ms) facts[i].age = UINT64_MAX;
    if (facts[i].excluded) tables_.Settle(*(*all)[i]);
  }
  const std::optional<CleaningJob> job = PlanEviction(facts, RulesFor(Effort::kSteady));
  if (!job) return {};
  HF_CHECK(job->count > 0 && job->first + job->count <= all->size());
  const Tables chosen = Tables(*all).subspan(job->first, job->count);
  for (const PieceTables::Table& table : chosen) tables_.MoveToEndOfQueue(*table);
  return {chosen.begin(), chosen.end()};
}

bool PieceCleaner::HasTablesBefore(uint64_t clock) {
  const MutexLock lock(mutex_);
  const auto all = tables_.All();
  return std::ranges::any_of(*all, [&](const PieceTables::Table& table) HF_REQUIRES(mutex_) {
    return table->queued_at() < clock && !unreadable_.contains(table->path());
  });
}

// The background work may have rewritten some of the tables since they were chosen.
Result<uint64_t> PieceCleaner::CleanBetween(uint64_t first, uint64_t last, Effort effort) {
  HF_CHECK(first <= last);
  HF_CHECK(effort == Effort::kSteady || effort == Effort::kRoom);
  const MutexLock lock(mutex_);
  if (family_.cancelled()) return MakeError(ErrorCode::kUnavailable, "the cold tier is closing");
  const auto all = tables_.All();
  const auto from = std::ranges::lower_bound(*all, first, {}, &PieceTable::last);
  const Tables chosen(from,
                      std::ranges::upper_bound(from, all->end(), last, {}, &PieceTable::first));
  uint64_t bytes = 0;
  uint64_t live_bytes = 0;
  for (const PieceTables::Table& table : chosen) {
    bytes += table->bytes();
    live_bytes += table->LiveBytes();
  }
  const bool is_strict = effort == Effort::kRoom;
  const double least_share = is_strict ? kRoomLiveShare : kIdleLiveShare;
  const bool is_wasteful =
      static_cast<double>(live_bytes) < least_share * static_cast<double>(bytes);
  const bool may_shrink = chosen.size() >= kLeastTablesOfMerge ||
                          (zstd_ && !std::ranges::all_of(chosen, &PieceTable::recompressed));
  const bool rewrites = is_wasteful || (is_strict && may_shrink);
  if (rewrites) HF_TRY_STATUS(RunJob(chosen, zstd_, effort, Clock::now()));
  for (const PieceTables::Table& table : chosen) tables_.Settle(*table);
  HF_TRY(DropDead());  // Tables without any live piece are not rewritten.
  return rewrites ? bytes - live_bytes : 0;
}

uint64_t PieceCleaner::FreeBytes() const {
  uint64_t bytes = 0;
  return rocks_.env->GetFreeSpace(rocks_.directory, &bytes).ok() ? bytes : UINT64_MAX;
}

Result<bool> PieceCleaner::RewriteSome(Tables tables, std::span<const PieceTableFacts> facts,
                                       Effort effort, Clock::time_point now) {
  CleaningRules rules = RulesFor(effort);
  HF_CHECK(tables.size() == facts.size());
  if (!PlanMerge(facts, rules)) {
    tables_after_merges_.store(std::max<uint64_t>(tables.size(), rules.most_tables));
    if (!PlanRewrite(facts, rules)) return false;
  }
  rules.table_bytes = std::min(rules.table_bytes, FreeBytes() / 2);
  std::optional<CleaningJob> job = PlanRewrite(facts, rules);
  if (!job) job = PlanMerge(facts, rules);
  if (!job) return NoRoomToClean();
  HF_TRY_STATUS(RunJob(tables.subspan(job->first, job->count), rules.recompress, effort, now));
  return true;
}

// A job that cannot fit is not begun, because it would fill the disk before it fails.
Status PieceCleaner::RunJob(Tables tables, bool recompress, Effort effort, Clock::time_point now) {
  uint64_t bytes = 0;
  for (const PieceTables::Table& table : tables) bytes += table->LiveBytes();
  if (bytes + bytes / 4 > FreeBytes()) return NoRoomToClean();
  Status done = Rewrite(tables, recompress, effort);
  if (done) {
    backoff_ = {};
  } else {
    backoff_.Extend(now, kLongestCleanerPause);
    if (done.error().code != ErrorCode::kNoSpace) SetAsideUnreadable(tables, now);
  }
  return done;
}

Status PieceCleaner::Rewrite(Tables tables, bool recompress, Effort effort) {
  Result<PieceTables::Table> written;
  HF_CHECK(!tables.empty() && (zstd_ || !recompress));
  // A piece that zstd could not shrink is stored plain, and would be tried again with each copy.
  recompress = recompress && !std::ranges::all_of(tables, &PieceTable::recompressed);
  const auto work = [&] {
    const int64_t before_ns = ThreadCpuNs();
    written = family_.Rewrite(tables, recompress);
    rocks_.cpu_ns.fetch_add(ThreadCpuNs() - before_ns);
  };
  if (effort == Effort::kIdle) {
    RunAtLowPriority(work);
  } else {
    work();
  }
  if (!written) return std::unexpected(written.error());
  const PieceTables::Table& table = *written;
  const bool settled = effort != Effort::kBusy || std::ranges::all_of(tables, &PieceTable::settled);
  if (table != nullptr && settled) tables_.Settle(*table);
  return {};
}

// One bad table must not keep the others from being cleaned. A damaged one waits for its repair.
void PieceCleaner::SetAsideUnreadable(Tables tables, Clock::time_point now) {
  for (const PieceTables::Table& table : tables) {
    const Status verified = rocks_.VerifyTable(table->path());
    if (verified) continue;
    rocks_.errors->Note(verified.error());
    Backoff& backoff = unreadable_[table->path()];
    backoff.pause = std::max(backoff.pause, backoff_.pause);
    backoff.Extend(now, kLongestUnreadablePause);
    if (verified.error().code == ErrorCode::kCorruption) backoff.until = Clock::time_point::max();
  }
}

void PieceCleaner::ExcludeUnreadable(Tables tables, std::span<PieceTableFacts> facts,
                                     Clock::time_point now) {
  HF_CHECK(tables.size() == facts.size());
  std::map<std::string, Backoff> remaining;
  uint64_t stuck_bytes = 0;
  for (size_t i = 0; i < tables.size(); ++i) {
    const auto found = unreadable_.find(tables[i]->path());
    if (found == unreadable_.end() || tables[i]->TakeNewlyRepaired()) continue;
    remaining.insert(*found);
    facts[i].excluded = now < found->second.until;
    stuck_bytes += tables[i]->bytes() - tables[i]->LiveBytes();
  }
  unreadable_ = std::move(remaining);
  stuck_bytes_.store(stuck_bytes);
}

// Rewriting a table that the checkpoint links takes room, and frees none until the next checkpoint.
// Such rewrites may therefore use about half of the free space. Returns true if they must wait.
bool PieceCleaner::ExcludeLinked(Tables tables, std::span<PieceTableFacts> facts) const {
  HF_CHECK(tables.size() == facts.size());
  if (FreeBytes() >= tables_.released_bytes() + kTablesOfSpareRoom * table_bytes_) return false;
  for (size_t i = 0; i < tables.size(); ++i) facts[i].excluded |= tables[i]->linked();
  return true;
}

void PieceCleaner::NoteSweepBegun() { landed_before_sweep_.store(bytes_landed_.load()); }

bool PieceCleaner::Congested() const {
  const PieceTables::Totals totals = tables_.Sum();
  if (totals.tables > tables_after_merges_.load() + kCongestingTables) return true;
  const uint64_t tolerated =
      std::max(kCongestingDeadBytes, totals.live_bytes) + stuck_bytes_.load();
  if (totals.bytes - totals.live_bytes > tolerated) return true;
  const uint64_t before = landed_before_sweep_.load();
  return before != kNoSweep &&
         bytes_landed_.load() - before > std::max(kCongestingUnsweptBytes, totals.live_bytes);
}

bool PieceCleaner::CheckpointIsStale() const {
  const uint64_t released = tables_.released_bytes();
  return idle_and_clean_.load() && released >= kLeastStaleBytes &&
         (waits_for_checkpoint_.load() || released >= tables_.Sum().bytes / 4);
}

}  // namespace holdfast::snapshot
