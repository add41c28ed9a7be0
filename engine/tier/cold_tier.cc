#include "engine/tier/cold_tier.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/commands/cluster_node.h"
#include "engine/core/cluster_role.h"
#include "engine/core/core.h"
#include "engine/keyspace/key_installer.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/stats/info_field.h"
#include "engine/tier/ordered_values.h"
#include "engine/tier/tier_repair.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/env/read_batch.h"
#include "snapshot/env/watched_disk.h"

namespace holdfast {

using keyspace::ColdAddress;
using keyspace::ColdHint;
using keyspace::ColdValue;
using keyspace::Load;
using keyspace::SpaceId;
using memtable::KeyOrder;

namespace {

// With fewer threads, clients that do not pipeline leave much of a cloud disk's queue unused. More
// threads gain little, and their smaller batches cost more CPU time.
constexpr int64_t kReadThreads = 8;
constexpr size_t kKeysPerRead = 32;
constexpr size_t kValuesPerSweep = 64;
constexpr uint64_t kMostWorkingBytes = uint64_t{16} << 20;
constexpr uint64_t kWorkingPart = 16;

// Under heavy spills the index of the spill log grows by several percent of the limit at once.
// Eviction cannot follow that, so the budget is told in small steps.
uint64_t NextHeldBytes(const eviction::MemoryBudget& budget, uint64_t counted, uint64_t measured) {
  constexpr uint64_t kStepPart = 100;
  if (!budget.limited() || budget.ahead() == 0) return measured;
  return std::min(measured, counted + budget.limit() / kStepPart);
}

uint64_t CountKeys(keyspace::Keyspace& keyspace) {
  keyspace::LockedShards none(keyspace);
  uint64_t keys = 0;
  for (int database = 0; database < keyspace.databases(); ++database)
    keys += keyspace.SizeOf(none, database).keys;
  return keys;
}

}  // namespace

ColdTier::ColdTier(Core& core, std::unique_ptr<snapshot::LiveTier> tier)
    : core_(core),
      tier_(std::move(tier)),
      repair_(std::make_unique<TierRepair>(core, *tier_, *this)),
      rows_(*tier_),
      collector_(*tier_, [this](uint64_t value_id) { return IsReferenced(value_id); }),
      key_counter_(core.keyspace()) {
  writes_ = std::make_unique<ColdWrites>(ColdWritesParts{
      .rows = &rows_,
      .budget = &core.keyspace().budget(),
      .probed =
          [&keyspace = core.keyspace()](std::span<const keyspace::ColdProbed> found) {
            keyspace.write_back().Probed(found);
          },
      .landed =
          [&keyspace = core.keyspace()](std::span<const keyspace::ColdLanded> items) {
            keyspace.write_back().Landed(items);
          },
      // The key may now be counted twice, and it is not known which one it is.
      .damaged =
          [this](const Error& error) {
            tier_->ledger().Recount(
                {.first = "", .last = std::string(snapshot::kColdKeyNameOffset, '\xff')});
            repair_->NoteFailure(error);
          },
      .logger = core.logger(),
      .loading = [&core] { return core.loading(); },
      .pace = [this] { tier_->Pace(); }});
  const int64_t threads = core.config().Integer("cold-read-threads");
  reads_ = std::make_unique<ColdReads>(ColdReadsParts{
      .rows = &rows_,
      .loaded = [this](const std::shared_ptr<Load>& load,
                       Result<std::optional<ColdValue>> found) { Loaded(load, std::move(found)); },
      .references = &references_,
      .threads = static_cast<size_t>(threads > 0 ? threads : kReadThreads),
      .seed = core.keyspace().seed()});
}

ColdTier::~ColdTier() { Stop(); }

Result<std::unique_ptr<ColdTier>> ColdTier::Open(Core& core,
                                                 const snapshot::LiveTierOptions& options) {
  snapshot::LiveTierOptions watched = options;
  if (DiskWatch* watch = core.role() != nullptr ? core.role()->node().disk_watch() : nullptr)
    watched.disk = snapshot::WithDiskWatch(options.disk, *watch);
  watched.probed = [&core](std::span<const snapshot::ProbeAnswers> answers) {
    ReportProbeAnswers(answers, [&core](std::span<const keyspace::ColdProbed> found) {
      core.keyspace().write_back().Probed(found);
    });
  };
  watched.lost_probe_tag = [&core](KeyOrder order) {
    return ProbeTagOfShard(core.keyspace().ShardAt(order).index);
  };
  std::vector<snapshot::TypeExample> examples;
  if (!options.checkpoint.empty())
    examples = HF_TRY(snapshot::ReadTypeFiles(core.file_system(), options.checkpoint));
  std::unique_ptr<snapshot::LiveTier> live = HF_TRY(snapshot::LiveTier::Open(watched));
  std::unique_ptr<ColdTier> tier(new ColdTier(core, std::move(live)));
  tier->stored_types_.Begin(examples);
  return tier;
}

void ColdTier::SetCompactionRate(int64_t bytes_per_s) {
  HF_CHECK(bytes_per_s >= 0);
  tier_->SetCompactionRate(static_cast<uint64_t>(bytes_per_s));
}

void ColdTier::Start() {
  MeasureMemory();  // Otherwise a replay or the warm-up could take the tier's share of the limit.
  writes_->Start();
  reads_->Start();
  sweep_thread_.Start({.name = "cold-sweep",
                       .step = [this] { return CollectPieces(); },
                       .first_pause = snapshot::PiecePace::kLongPause});
  hint_sweep_thread_.Start();
}

PeriodicThread::Duration ColdTier::CollectPieces() {
  const std::chrono::milliseconds pause = collector_.RunRound();
  const bool rests = pause == snapshot::PiecePace::kLongPause && collector_.is_settled() &&
                     core_.idle_detector().is_idle();
  return rests ? IdleDetector::kIdlePause : pause;
}

void ColdTier::Stop() {
  sweep_thread_.RequestStop();
  collector_.Cancel();
  sweep_thread_.Stop();
  hint_sweep_thread_.Stop();
  reads_->Stop();
  writes_->Stop();
  key_counter_.Stop();
}

void ColdTier::Close() {
  Stop();
  tier_.reset();
}

Status ColdTier::WaitUntilProbed() {
  HF_TRY_STATUS(WaitUntilLanded());
  return tier_->AnswerProbes();
}

void ColdTier::Distrust(const Error& error) {
  const std::lock_guard lock(damage_mutex_);
  if (damage_) return;
  damage_ = error.message;
  core_.Report(
      LogLevel::kWarning,
      fmt::format("The cold tier cannot be trusted, so snapshots are disabled until {}: {}",
                  core_.role() != nullptr
                      ? "the node has repaired itself"
                      : "a restart, which recovers from the last snapshot and the log",
                  *damage_));
}

std::optional<std::string> ColdTier::Damage() {
  const std::optional<Error> met = tier_->Damage();
  if (met && core_.role() != nullptr) Distrust(*met);
  const std::lock_guard lock(damage_mutex_);
  return damage_ || !met ? damage_ : met->message;
}

// A key that comes back is as new to the policy.
void ColdTier::Loaded(const std::shared_ptr<Load>& load, Result<std::optional<ColdValue>> found) {
  if (!found) repair_->NoteFailure(found.error(), *load);
  const EvictionRules rules = core_.eviction_rules().Get();
  keyspace::KeyInstaller(core_.keyspace())
      .Loaded(load, std::move(found),
              eviction::AccessRule::At(core_.clock().NowMs(), rules.use, rules.tuning));
}

Result<KeyOrder> ColdTier::List(SpaceId space, KeyOrder from, KeyOrder end, size_t enough,
                                const TakeName& take) {
  auto next = tier_->List(space, from, end, enough,
                          [&](const snapshot::ColdKey& key, const snapshot::ColdHeader& header) {
                            take({key.space, key.order, key.name}, FactsOf(header));
                          });
  if (!next) repair_->NoteFailure(next.error());
  return next;
}

std::optional<KeyOrder> ColdTier::ListKnown(SpaceId space, KeyOrder from, KeyOrder end,
                                            size_t enough, const TakeName& take) {
  return tier_->ListKnown(space, from, end, enough,
                          [&](const snapshot::ColdKey& key, const snapshot::ColdHeader& header) {
                            take({key.space, key.order, key.name}, FactsOf(header));
                          });
}

Status ColdTier::ReadEach(std::span<const ColdAddress> keys, const TakeValue& take) {
  std::vector<snapshot::ColdKey> row_keys;
  while (!keys.empty()) {
    const auto some = keys.first(std::min(keys.size(), kKeysPerRead));
    keys = keys.subspan(some.size());
    row_keys.clear();
    for (const ColdAddress& key : some) row_keys.push_back(RowKeyOf(key));
    auto values = tier_->Read(row_keys, snapshot::ReadDepth::kValue);
    if (!values) {
      repair_->NoteFailure(values.error());
      return std::unexpected(std::move(values).error());
    }
    for (size_t i = 0; i < some.size(); ++i) {
      std::optional<snapshot::ColdValue>& value = (*values)[i];
      if (!value) continue;
      const auto found = ValueOf(*value, core_.keyspace().seed());
      if (!found) repair_->NoteFailure(found.error());
      if (!found) return std::unexpected(found.error());
      take(some[i], *found);
    }
  }
  return {};
}

Status ColdTier::LandPieces(const memtable::CollectionImage& image) {
  if (writes_->Failing()) return std::unexpected(writes_->LastError());
  for (bool complete = false; !complete;)
    complete = HF_TRY(tier_->LandPieces(image, /*urgent=*/true));
  return {};
}

std::shared_ptr<memtable::Collection> ColdTier::OpenString(const CountedBlock& reference) {
  const snapshot::ColdHeader header = HeaderOfReference(reference);
  HF_CHECK(IsPlainBytes(header.type));
  return tier_->OpenChunks(header.value_id, header.size);
}

Result<ColdValue> ColdTier::ReadReferenced(const CountedBlock& reference) {
  auto row = ReadNamed(rows_, HeaderOfReference(reference));
  auto value = row ? ValueOf(*row, core_.keyspace().seed())
                   : Result<ColdValue>(std::unexpected(std::move(row).error()));
  if (!value) repair_->NoteFailure(value.error());
  return value;
}

Status ColdTier::ReadOrders(SpaceId space, std::span<const KeyOrder> orders, KeyOrder near,
                            uint64_t longest, const TakeOrdered& take) {
  return ReadRows(longest, take, [&](const snapshot::LiveTier::TakeOrdered& take_row) {
    return tier_->ReadOrders(space, orders, near, take_row);
  });
}

Status ColdTier::ReadRange(SpaceId space, KeyOrder from, KeyOrder end, uint64_t longest,
                           const TakeOrdered& take) {
  return ReadRows(longest, take, [&](const snapshot::LiveTier::TakeOrdered& take_row) {
    return tier_->ReadRange(space, from, end, take_row);
  });
}

Status ColdTier::ReadRows(
    uint64_t longest, const TakeOrdered& take,
    const std::function<Status(const snapshot::LiveTier::TakeOrdered&)>& read_rows) {
  const snapshot::BackgroundReads background;
  OrderedValues values(*tier_, core_.keyspace().seed(), longest, take);
  Status read = read_rows([&values](const snapshot::ColdKey& key, const snapshot::ColdRow& row) {
    return values.Add(key, row);
  });
  if (read) read = values.Finish();
  if (!read) repair_->NoteFailure(read.error());
  return read;
}

void ColdTier::ReadInBackground(keyspace::LoadSet& loads) {
  const snapshot::BackgroundReads background;
  loads.ReadInPlace(core_.keyspace());
}

Result<std::vector<ColdHint>> ColdTier::DueHints(UnixMs now_ms, size_t at_most) {
  std::vector<ColdHint> hints;
  const auto due = tier_->DueHints(now_ms, at_most);
  if (!due) repair_->NoteFailure(due.error());
  if (!due) return std::unexpected(due.error());
  for (const auto& hint : *due) {
    const auto key = snapshot::DecodeColdKey(hint.cold_key);
    if (!key)
      return MakeError(ErrorCode::kCorruption, "an entry in the expiry index has an invalid key");
    hints.push_back({.expiry_ms = hint.expiry_ms,
                     .space = key->space,
                     .order = key->order,
                     .name = std::string(key->name)});
  }
  return hints;
}

Status ColdTier::ForgetHints(std::span<const ColdHint> hints) {
  std::vector<snapshot::LiveTier::ExpiryHint> rows;
  for (const ColdHint& hint : hints)
    rows.push_back({.expiry_ms = hint.expiry_ms,
                    .cold_key = snapshot::EncodeWholeKey({hint.space, hint.order, hint.name})});
  return tier_->ForgetHints(rows);
}

// They take room, and nothing else: if they cannot be looked for the next start does.
void ColdTier::ForgetDeadSpaces() {
  for (SpaceId from = 0;;) {
    const Result<std::optional<SpaceId>> space = tier_->NextSpace(from);
    if (!space) repair_->NoteFailure(space.error());
    if (!space || !*space || **space >= core_.keyspace().next_space()) return;
    if (core_.keyspace().DatabaseOf(**space) < 0) ForgetSpace(**space);
    from = **space + 1;
  }
}

void ColdTier::Add(commands::TierFields& fields) const {
  using commands::kBytesCounter, commands::kBytesGauge, commands::kCountGauge,
      commands::kEventCounter, commands::kMicrosecondsGauge, commands::kStatusGauge;
  const ColdWritesFigures writes = writes_->Figures();
  const snapshot::LiveTierFigures tier = tier_->Figures();
  fields.emplace_back("cold_writes_queued", kCountGauge, writes.queued_items);
  fields.emplace_back("cold_writes_queued_bytes", kBytesGauge, writes.queued_bytes);
  fields.emplace_back("cold_probes", kEventCounter, writes.probed_items);
  fields.emplace_back("cold_writes_landed", kEventCounter, writes.landed_items);
  fields.emplace_back("cold_writes_landed_bytes", kBytesCounter,
                      writes.landed_bytes + tier.piece_bytes_landed);
  fields.emplace_back("cold_landings", kEventCounter, writes.landings);
  fields.emplace_back("cold_landings_failed", kEventCounter, writes.failed_landings);
  fields.emplace_back("cold_landings_held_by_compaction", kEventCounter,
                      writes.waits_for_compaction);
  fields.emplace_back("cold_spill_log_rows", kCountGauge, tier.spill_log.rows);
  fields.emplace_back("cold_spill_log_bytes", kBytesGauge, tier.spill_log.disk_bytes);
  fields.emplace_back("cold_spill_log_flushes", kEventCounter, tier.spill_log.flushes);
  fields.emplace_back("cold_spill_log_flushes_failed", kEventCounter,
                      tier.spill_log.failed_flushes);
  fields.emplace_back("cold_last_landing_status", kStatusGauge, !writes.failing);
  const ColdReadsFigures reads = reads_->Figures();
  fields.emplace_back("cold_read_batches", kEventCounter, reads.batches);
  fields.emplace_back("cold_reads_inline", kEventCounter, reads.inline_reads);
  fields.emplace_back("cold_reads_absent", kEventCounter, reads.absent);
  fields.emplace_back("cold_reads_failed", kEventCounter, reads.errors);
  fields.emplace_back("cold_reads_waiting", kCountGauge, reads.waiting);
  fields.emplace_back("cold_read_bytes", kBytesCounter, reads.bytes + tier.piece_bytes_read);
  fields.emplace_back("cold_long_values_read", kEventCounter, reads.long_values);
  fields.emplace_back("cold_read_latency_p50_usec", kMicrosecondsGauge, reads.p50_us);
  fields.emplace_back("cold_read_latency_p99_usec", kMicrosecondsGauge, reads.p99_us);
  fields.emplace_back("cold_pages_read", kEventCounter, tier.pieces_read);
  fields.emplace_back("cold_pages_read_inline", kEventCounter, reads.inline_pieces);
  fields.emplace_back("cold_pages_evicted_bytes", kBytesCounter,
                      core_.keyspace().paging().evicted_bytes());
  fields.emplace_back("cold_page_faults", kEventCounter, tier.faults);
  fields.emplace_back("cold_pieces_swept", kEventCounter, collector_.pieces_deleted());
  fields.emplace_back("cold_memory_bytes", kBytesGauge, tier.memory_bytes);
  fields.emplace_back("cold_disk_bytes", kBytesGauge, tier.disk_bytes);
  fields.emplace_back("cold_name_list_bytes", kBytesGauge, tier.name_list_bytes);
  fields.emplace_back("cold_compacted_bytes", kBytesCounter, tier.compacted_bytes);
  fields.emplace_back("cold_filter_stops", kEventCounter, tier.filter_stops);
  fields.emplace_back("cold_filter_passes", kEventCounter, tier.filter_passes);
  fields.emplace_back("cold_filter_true_passes", kEventCounter, tier.filter_true_passes);
}

uint64_t ColdTier::MemoryBytes() const {
  return static_cast<uint64_t>(counted_bytes_.load(std::memory_order_relaxed)) +
         writes_->Figures().queued_bytes;
}

// Compactions and landings come and go, too fast for a budget to follow: some is always set aside
// for them (measured at 256 MB: 15 to 30 MB that nobody else counts).
uint64_t ColdTier::WorkingBytes() const {
  const eviction::MemoryBudget& budget = core_.keyspace().budget();
  return budget.limited() ? std::min(kMostWorkingBytes, budget.limit() / kWorkingPart) : 0;
}

void ColdTier::MeasureMemory() {
  const uint64_t measured = tier_->Figures().memory_bytes + references_.MemoryBytes();
  held_bytes_.store(NextHeldBytes(core_.keyspace().budget(), held_bytes_.load(), measured));
  CountMemory();
}

void ColdTier::CountMemory() {
  const std::lock_guard lock(count_mutex_);
  const auto bytes = static_cast<int64_t>(held_bytes_.load() + WorkingBytes());
  core_.keyspace().budget().Add(bytes - counted_bytes_.exchange(bytes));
}

// This cannot wait for Housekeep: the share of the old limit may exceed the whole new one.
void ColdTier::FollowMemoryLimit() { CountMemory(); }

void ColdTier::FollowSpills(int64_t now_ns) {
  const uint64_t ahead = spill_pace_.Update(now_ns, writes_->Figures().spilled_bytes);
  tier_->SetSpilling(ahead > 0);
  // With `drop`, keys may still return to the tier, but working ahead would delete others.
  // CONFIG SET may switch to it between the first check and the store, so it is checked again.
  eviction::MemoryBudget& budget = core_.keyspace().budget();
  if (core_.eviction_rules().Get().spills) budget.SetAhead(ahead);
  if (!core_.eviction_rules().Get().spills) budget.SetAhead(0);
  if (budget.ahead() != 0) MeasureMemory();
}

ColdTier::Work ColdTier::WorkDone() const {
  const ColdWritesFigures writes = writes_->Figures();
  return {.cpu_ns = writes.cpu_ns + tier_->CpuNs(),
          .landed_bytes = writes.landed_bytes + tier_->PieceBytesLanded(),
          .spilled_bytes = writes.spilled_bytes,
          .dropped_bytes = dropped_bytes_.load(std::memory_order_relaxed)};
}

void ColdTier::Housekeep() {
  const eviction::MemoryBudget& budget = core_.keyspace().budget();
  tier_->SetMemoryLimit(budget.limited() ? budget.limit() : 0);
  MeasureMemory();
  SweepSome();
  filter_builder_.BuildSome(core_.keyspace(), *tier_);
  const bool full = writes_->Failing() && writes_->LastError().code == ErrorCode::kNoSpace;
  tier_->CompactDead(full, [this] { return CountKeys(core_.keyspace()); });
  static_cast<void>(Damage());  // is reported once it is known
}

// The collector keeps up with new values and deletions. This finds the values that have died in
// other ways or before the start, and checks more as long as many are dead. An idle store does the
// work of several seconds at once, because each batch also wakes the allocator's thread.
void ColdTier::SweepSome() {
  constexpr int64_t kMostNs = 50'000'000;
  const int64_t started_ns = core_.clock().MonotonicNs();
  const bool changed = value_sweep_.Look({writes_->Figures().landings, tier_->Figures().disk_bytes,
                                          tier_->ValuesReleased(), references_.CountHeld()});
  ++seconds_without_sweep_;
  if (!changed && core_.idle_detector().is_idle() &&
      seconds_without_sweep_ < IdleDetector::kIdlePause.count())
    return;
  uint64_t left = kValuesPerSweep * static_cast<uint64_t>(std::exchange(seconds_without_sweep_, 0));
  while (!value_sweep_.resting() &&
         core_.clock().MonotonicNs() - started_ns < (changed ? kMostNs : 3 * kMostNs) &&
         (left > 0 || (!changed && value_sweep_.TakeSavedValues(kValuesPerSweep)))) {
    const uint64_t freed = tier_->ValuesFreed();
    const auto next = Sweep(value_sweep_.next_id(), kValuesPerSweep);
    if (!next) return;
    value_sweep_.Advance(*next);
    if (*next == 0 && changed) return;  // all were seen
    if (tier_->ValuesFreed() - freed > kValuesPerSweep / 8) continue;
    left -= std::min<uint64_t>(left, kValuesPerSweep);
  }
}

// A row on its way brings its value along, or holds the reference to it.
Result<uint64_t> ColdTier::Sweep(uint64_t from, size_t at_most) {
  return tier_->SweepValues(from, at_most,
                            [this](uint64_t value_id) { return IsReferenced(value_id); });
}

}  // namespace holdfast
