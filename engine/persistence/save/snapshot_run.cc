#include "engine/persistence/save/snapshot_run.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>

#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "aof/write/log_front.h"
#include "engine/core/core.h"
#include "engine/core/map_keeper.h"
#include "engine/core/primary_position.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/library_keeper.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/persistence/damage_repair.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/save/checkpoint_order.h"
#include "engine/persistence/save/key_recount.h"
#include "engine/persistence/save/walk_progress.h"
#include "engine/support/in_parallel.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/hot_listing.h"
#include "engine/tier/tier_repair.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/damage_file.h"
#include "snapshot/checkpoint/library_file.h"
#include "snapshot/checkpoint/linked_tables.h"
#include "snapshot/checkpoint/map_file.h"
#include "snapshot/checkpoint/position_file.h"
#include "snapshot/checkpoint/settings_file.h"
#include "snapshot/checkpoint/text_file.h"
#include "snapshot/checkpoint/type_files.h"

namespace holdfast {

using keyspace::CutWalk;
using keyspace::Keyspace;
using keyspace::LockedShards;
using keyspace::Shard;

namespace {

// Keeps what is newer than the cut out of the checkpoint. At first such writes stay in memory (R8).
// After Freeze they land again, but stay in the spill log.
class Hold {
 public:
  explicit Hold(ColdTier& tier, Keyspace& keyspace) : tier_(tier), keyspace_(keyspace) {
    tier_.KeepSpaces();
    keyspace_.write_back().HoldNewWrites();
  }
  ~Hold() {
    if (frozen_) {
      tier_.live_tier().Thaw();
    } else {
      keyspace_.write_back().ReleaseNewWrites();
    }
    // A probe names its cut with only 8 bits, so it must not stay open across many of them.
    if (!linked_) static_cast<void>(tier_.live_tier().AnswerProbes());
    tier_.LetSpacesGo();
  }
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;

  // `at_cut` sees the tier as it is in the checkpoint.
  template <typename Look>
  void Freeze(const Look& at_cut) {
    tier_.live_tier().Freeze();
    frozen_ = true;
    at_cut();
    keyspace_.write_back().ReleaseNewWrites();
  }
  void NoteLinked() { linked_ = true; }

 private:
  ColdTier& tier_;
  Keyspace& keyspace_;
  bool linked_ = false;
  bool frozen_ = false;
};

constexpr auto kCongestedPause = std::chrono::milliseconds(1);

}  // namespace

SnapshotRun::SnapshotRun(RewriteEnvironment environment, ColdTier& tier)
    : environment_(std::move(environment)), tier_(tier) {}

std::string SnapshotRun::PathOf(const std::string& name) const {
  return aof::JoinPath(environment_.directory, name);
}

SaveSize SnapshotRun::size() const {
  uint64_t keys = 0;
  for (const snapshot::CheckpointDatabase& database : metadata_.databases) {
    for (const snapshot::CheckpointCounts& shard : database.shards) keys += shard.keys;
  }
  return {keys, sealed_bytes_};
}

void SnapshotRun::Image(const keyspace::CutImage& image) {
  Keyspace& keyspace = environment_.core->keyspace();
  keyspace.write_back().QueueImage(keyspace.Handle(image.database, image.entry.key()), image.entry,
                                   image.changes);
}

// Under the gate.
void SnapshotRun::TakeCounts() {
  Keyspace& keyspace = environment_.core->keyspace();
  metadata_.next_space = keyspace.next_space();
  metadata_.shards = static_cast<uint32_t>(keyspace.shards().size());
  for (int database = 0; database < keyspace.databases(); ++database) {
    snapshot::CheckpointDatabase& counted = metadata_.databases.emplace_back();
    counted.database = static_cast<uint32_t>(database);
    counted.space = keyspace.space(database);
    for (Shard& shard : keyspace.shards()) {
      if (database == 0) shard.residency->BeginCut();
      const keyspace::ColdCount& cold = shard.residency->cold(database);
      snapshot::CheckpointCounts count{.keys = cold.keys, .expiring = cold.expiring};
      if (const memtable::Table* table = shard.table(database)) {
        count.keys += table->live();
        count.expiring += table->expiring();
      }
      counted.shards.push_back(count);
    }
  }
}

// All that was there at the cut has landed: what it replaced in the tier is known.
void SnapshotRun::CorrectCounts() {
  for (Shard& shard : environment_.core->keyspace().shards()) {
    shard.lock.Lock();
    const auto corrections = shard.residency->cut_corrections();
    shard.lock.Unlock();
    for (const auto& correction : corrections) {
      const auto counted = std::ranges::find(metadata_.databases, correction.space,
                                             &snapshot::CheckpointDatabase::space);
      if (counted == metadata_.databases.end()) continue;  // of an earlier cut that was given up
      snapshot::CheckpointCounts& count = counted->shards[shard.index];
      HF_CHECK(count.keys >= correction.keys && count.expiring >= correction.expiring);
      count.keys -= correction.keys;
      count.expiring -= correction.expiring;
    }
  }
}

void SnapshotRun::TakeDamage() {
  const snapshot::DamageLedger& ledger = tier_.live_tier().ledger();
  damage_ = ledger.Record();
  recounts_ = ledger.Recounts();
  std::set<keyspace::SpaceId> spaces;
  for (const snapshot::CheckpointDatabase& database : metadata_.databases)
    spaces.insert(database.space);
  damage_.KeepSpaces(spaces);
}

Result<RewriteOutcome> SnapshotRun::Run() {
  HF_TRY_STATUS(environment_.repair->BeforeSnapshot());
  Result<RewriteOutcome> outcome = Take();
  if (outcome && *outcome != RewriteOutcome::kDone) return outcome;
  return environment_.repair->ShouldRepeat(outcome.has_value()) ? RewriteOutcome::kDamaged
                                                                : outcome;
}

Result<RewriteOutcome> SnapshotRun::Take() {
  Core& core = *environment_.core;
  aof::LogFront* writer = environment_.writer;
  // The disk may work again, or have room, and nobody has tried since.
  if (tier_.Failing()) HF_TRY_STATUS(tier_.WaitUntilLanded());
  if (writer != nullptr) HF_TRY_STATUS(writer->PrepareRotation());
  if (environment_.before_cut) environment_.before_cut();
  CutWalk walk(core.keyspace(), *this);
  WalkProgress progress(core.keyspace(), *environment_.progress);
  std::optional<Hold> hold;
  {
    LockedShards gate(core.keyspace());
    const auto turn = core.keyspace().LockWhole(gate);
    if (writer != nullptr) HF_TRY_STATUS(writer->Rotate());
    if (environment_.turns_log_on) core.log().set_active(writer);
    hold.emplace(tier_, core.keyspace());
    position_note_ = core.position().Note();
    shared_settings_ = core.settings().Record();
    slot_map_ = core.map().FileText();
    TakeCounts();
    libraries_ = environment_.libraries->Codes();
    walk.Begin(gate);
    progress.CountKeys();
    environment_.order->NoteCut();
  }
  aof::RotationPoint point;
  if (writer != nullptr) point = HF_TRY(writer->FinishRotation());
  metadata_.cut_frame = point.last_frame;
  metadata_.term = point.term;
  metadata_.cut_ms = core.clock().NowMs();  // no frame before the cut is newer
  if (const RewriteOutcome walked = HF_TRY(Walk(walk, progress)); walked != RewriteOutcome::kDone)
    return walked;
  HF_TRY_STATUS(tier_.WaitUntilLanded());
  hold->Freeze([this] {
    TakeDamage();
    tier_.stored_types().CheckAtCut(tier_, metadata_);
  });
  HF_TRY_STATUS(CheckTrust());
  const std::string name = environment_.catalog->NextCheckpointName();
  Status made =
      snapshot::LinkCheckpoint(tier_.live_tier(), environment_.core->file_system(), PathOf(name));
  if (made) hold->NoteLinked();
  hold.reset();
  if (made) CorrectCounts();
  if (made) made = Verify(name);
  if (made) made = Seal(name);
  if (!made) {
    // Its links would keep on a full disk what the tier gives up.
    static_cast<void>(aof::RemoveCheckpointDirectory(core.file_system(), PathOf(name)));
    return std::unexpected(std::move(made).error());
  }
  if (!environment_.catalog->lists_checkpoint()) return KeepUnlisted(name);
  HF_TRY_STATUS(Publish(name, point.name));
  if (writer != nullptr) writer->SetBase(0, point);
  return RewriteOutcome::kDone;
}

RewriteOutcome SnapshotRun::KeepUnlisted(const std::string& name) {
  HF_CHECK(environment_.writer == nullptr);
  RemoveSuperseded(environment_.core->file_system(), environment_.directory,
                   environment_.catalog->KeepUnlisted(name, metadata_.id));
  return RewriteOutcome::kDone;
}

Status SnapshotRun::CheckTrust() {
  const std::optional<std::string> damage = tier_.Damage();
  if (!damage) return {};
  return MakeError(ErrorCode::kCorruption, "the cold tier cannot be trusted: " + *damage);
}

// D4 and D5. The probes, and readers meanwhile, may have met damage too.
Status SnapshotRun::Verify(const std::string& name) {
  Core& core = *environment_.core;
  Status read = snapshot::VerifyNewTables(tier_.live_tier(), core.file_system(), PathOf(name),
                                          PreviousCheckpoint());
  if (read) read = RecountKeys(core.keyspace(), PathOf(name), recounts_, damage_, metadata_);
  if (!read) {
    tier_.repair().NoteFailure(read.error());
    return read;
  }
  tier_.live_tier().ledger().ForgetRecounts(recounts_.size());
  return CheckTrust();
}

// The first checkpoint of a store that imported one follows that.
std::string SnapshotRun::PreviousCheckpoint() const {
  const std::vector<aof::CheckpointEntry> kept = environment_.catalog->manifest().checkpoints;
  return kept.empty() ? environment_.began_with : PathOf(kept.back().name);
}

// S5.
Status SnapshotRun::Seal(const std::string& name) {
  Core& core = *environment_.core;
  FileSystem& files = environment_.core->file_system();
  metadata_.id = core.random().NextRandom();
  metadata_.hash_key = environment_.catalog->manifest().hash_key.value();
  // An operator may have copied the checkpoint that the store began with, and not synced it.
  std::string durable = PreviousCheckpoint();
  if (durable == environment_.began_with) durable.clear();
  if (Status synced = HF_TRY(snapshot::SyncCheckpoint(files, PathOf(name), durable)); !synced) {
    tier_.Distrust(synced.error());
    return synced;
  }
  HF_TRY_STATUS(
      environment_.hot_listing->Put(PathOf(name), PreviousCheckpoint(), environment_.at_stop));
  HF_TRY_STATUS(snapshot::PutDamage(files, PathOf(name), damage_));
  HF_TRY_STATUS(snapshot::PutLibraries(files, PathOf(name), libraries_));
  HF_TRY_STATUS(snapshot::PutPosition(files, PathOf(name), position_note_));
  HF_TRY_STATUS(snapshot::PutSharedSettings(files, PathOf(name), shared_settings_));
  HF_TRY_STATUS(snapshot::PutTextFile(files, PathOf(name), snapshot::kMapFile, slot_map_));
  HF_TRY_STATUS(PutTypes(PathOf(name)));
  // A salvage starts from an imported checkpoint even if its tables do not match their checksums.
  const bool follows_own = !environment_.catalog->manifest().checkpoints.empty();
  return snapshot::SealCheckpoint(files, PathOf(name), metadata_, /*tables_are_synced=*/true,
                                  &sealed_bytes_, follows_own ? PreviousCheckpoint() : "");
}

// A shutdown does not wait for a search through more than about a million rows.
Status SnapshotRun::PutTypes(const std::string& checkpoint) {
  constexpr int kMostQuestionsAtStop = 256;
  int questions = 0;
  const auto proceed = [&]() -> Status {
    const bool is_late = environment_.at_stop && ++questions > kMostQuestionsAtStop;
    if (!is_late && !cancelled_.load(std::memory_order_relaxed)) return {};
    return MakeError(ErrorCode::kUnavailable, "the store is closing");
  };
  const bool has_damage = HF_TRY(
      environment_.core->file_system().Exists(aof::JoinPath(checkpoint, snapshot::kDamageFile)));
  return snapshot::PutTypeFiles(
      environment_.core->file_system(), checkpoint,
      tier_.stored_types().Settle(checkpoint, metadata_, has_damage, proceed));
}

// S6 to S8.
Status SnapshotRun::Publish(const std::string& name, const std::string& first_log) {
  Core& core = *environment_.core;
  const auto keep = static_cast<size_t>(core.config().Integer("snapshot-keep"));
  const Superseded old =
      HF_TRY(environment_.catalog->SwitchToCheckpoint(name, metadata_.id, first_log, keep));
  // The switch is durable: what came before is garbage. The writers of a full store wait for that
  // space, and each removal may wait for the disk to discard its blocks.
  RemoveSuperseded(core.file_system(), environment_.directory, old, kParallelFileCalls);
  return {};
}

// Images of the walk wait for room; those of writers do not, so the walk leaves them some.
Result<RewriteOutcome> SnapshotRun::Walk(CutWalk& walk, WalkProgress& progress) {
  while (walk.Step()) {
    progress.Update();
    while (tier_.Congested() && !cancelled_.load(std::memory_order_relaxed)) {
      if (tier_.Failing()) return std::unexpected(tier_.WriteError());
      std::this_thread::sleep_for(kCongestedPause);
    }
    if (cancelled_.load(std::memory_order_relaxed)) return RewriteOutcome::kCancelled;
  }
  return walk.aborted() ? RewriteOutcome::kFlushed : RewriteOutcome::kDone;
}

}  // namespace holdfast
