#include "engine/scratch/checkpoint_salvage.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "aof/read/log_reader.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/store_persistence.h"
#include "engine/scratch/position_tracker.h"
#include "engine/scratch/scratch_store.h"
#include "engine/store.h"
#include "engine/support/printable.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/tier_repair.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/checkpoint/hot_list.h"
#include "snapshot/checkpoint/position_file.h"
#include "snapshot/repair/damaged_rows.h"

namespace holdfast {
namespace {

// The name is quoted in a way that redis-cli accepts as input.
std::string DescribeLostKey(const commands::DamageList::Key& key) {
  std::string name;
  for (const char c : key.name) {
    if (c == '"' || c == '\\') name += '\\';
    name += c;
  }
  return fmt::format("database {}: key \"{}\"", key.database, Printable(name));
}

std::vector<std::string> DescribeLosses(const commands::DamageList& list) {
  std::vector<std::string> lines;
  lines.reserve(list.keys.size() + list.ranges.size());
  for (const commands::DamageList::Key& key : list.keys) lines.push_back(DescribeLostKey(key));
  for (const commands::DamageList::Range& range : list.ranges) {
    lines.push_back(fmt::format("database {}: keys with unknown names in the hash slots {} to {}",
                                range.database, range.first_slot, range.last_slot));
  }
  return lines;
}

class CheckpointSalvage {
 public:
  CheckpointSalvage(FileSystem& files, const aof::SalvageRequest& request)
      : files_(files), request_(request), position_(files) {}

  Result<aof::SalvagedData> Run() {
    source_ = HF_TRY(ReadMetadata(request_.checkpoint));
    HF_TRY_STATUS(position_.StartFrom(request_.checkpoint));
    std::unique_ptr<ScratchStore> scratch = HF_TRY(OpenAt(request_.checkpoint, source_));
    if (!request_.keeps_log) {
      HF_TRY_STATUS(request_.log([&](const aof::LogBatch& batch, const std::string& file) {
        position_.Observe(batch);
        return scratch->Replay(batch, file);
      }));
    }
    Store& store = scratch->EndReplay();
    commands::DamageControl& damage = store.log().damage_repair();
    const uint64_t damaged_keys = HF_TRY(damage.Scrub());
    aof::SalvagedData data;
    if (!request_.keeps_log) {
      if (damaged_keys > 0) HF_TRY_STATUS(RebuildFromOlder(*scratch, store));
      data.lost = DescribeLosses(HF_TRY(damage.List()));
      HF_TRY(damage.Discard());
    }
    HF_TRY_STATUS(store.log().Save());
    HF_TRY_STATUS(TakeFiles(store, data));
    scratch.reset();
    HF_TRY_STATUS(Seal(data));
    return data;
  }

 private:
  Result<snapshot::CheckpointMetadata> ReadMetadata(const std::string& checkpoint) {
    return snapshot::ReadCheckpoint(files_, checkpoint, snapshot::TableChecks::kNone);
  }

  Result<std::unique_ptr<ScratchStore>> OpenAt(const std::string& checkpoint,
                                               const snapshot::CheckpointMetadata& metadata) {
    ScratchStore::Options options{.directory_prefix = aof::JoinPath(request_.scratch, "store-"),
                                  .checkpoint = checkpoint,
                                  .databases = request_.databases,
                                  .in_place = true};
    for (const auto* databases : {&std::as_const(source_).databases, &metadata.databases}) {
      if (!databases->empty())
        options.databases = std::max(options.databases, int64_t{databases->back().database} + 1);
    }
    return ScratchStore::Open(files_, options);
  }

  // An older checkpoint is damaged too, or aof-check would have gone back to it. Its damage may
  // affect other keys, though.
  Status RebuildFromOlder(ScratchStore& scratch, Store& store) {
    if (!request_.location.checkpoint) return {};
    for (const auto& older : std::views::reverse(request_.location.manifest.checkpoints)) {
      if (older.sequence >= request_.location.checkpoint->sequence) continue;
      if (!older.log_sequence) break;
      auto target = ReplayFrom(older);
      const auto tier = target ? (*target)->Finish() : std::unexpected(target.error());
      if (!tier && tier.error().code == ErrorCode::kCorruption) continue;
      if (!tier) return std::unexpected(tier.error());
      TierRepair& repair = store.cold_tier()->repair();
      snapshot::DamagedRows::Source rows{
          .tier = **tier, .spaces = {}, .before_row = [&repair](auto space, auto order) {
            repair.CountOneMore(space, order);
          }};
      for (int database = 0; database < store.keyspace().databases(); ++database)
        rows.spaces[scratch.SpaceOf(database)] = (*target)->SpaceOf(database);
      HF_TRY(snapshot::DamagedRows(store.cold_tier()->live_tier()).RebuildFrom(rows));
    }
    return {};
  }

  Result<std::unique_ptr<ScratchStore>> ReplayFrom(const aof::CheckpointEntry& older) {
    const aof::LogLocation& location = request_.location;
    const std::string path = aof::JoinPath(location.directory, older.name);
    const snapshot::CheckpointMetadata metadata = HF_TRY(ReadMetadata(path));
    if (metadata.id != older.id)
      return MakeError(ErrorCode::kCorruption, path + " is not the expected checkpoint");
    std::unique_ptr<ScratchStore> target = HF_TRY(OpenAt(path, metadata));
    std::vector<aof::LogSource> sources =
        HF_TRY(aof::SourcesOf(files_, location.manifest, location.directory, "", &older));
    sources.resize(location.manifest.FirstLogOf(*location.checkpoint) -
                   location.manifest.FirstLogOf(older));
    aof::LogReader reader(files_, sources, {.first_frame = metadata.cut_frame + 1});
    aof::LogBatch batch;
    while (HF_TRY(reader.Next(batch))) {
      const Status replayed = target->Replay(batch, sources[batch.source].path);
      if (!replayed && replayed.error().code == ErrorCode::kUnsupported) break;
      HF_TRY_STATUS(replayed);
      batch.Clear();
    }
    if (!batch.groups.empty() || reader.verdict().kind != aof::LogVerdict::Kind::kSound ||
        reader.next_frame() != source_.cut_frame + 1)
      return MakeError(ErrorCode::kCorruption, "no usable log follows " + path);
    HF_TRY_STATUS(request_.log([&](const aof::LogBatch& later, const std::string& file) {
      return target->Replay(later, file);
    }));
    return target;
  }

  // The store removes its directory when it is destroyed.
  Status TakeFiles(Store& store, aof::SalvagedData& data) {
    const DataDirectory& directory = store.log().directory();
    const aof::CheckpointEntry made = directory.catalog()->manifest().checkpoints.back();
    data.checkpoint = aof::JoinPath(request_.scratch, "checkpoint");
    data.id = made.id;
    HF_TRY_STATUS(
        files_.Rename(aof::JoinPath(directory.LogDirectory(), made.name), data.checkpoint));
    const std::string aside = store.cold_tier()->repair().AsideDirectory();
    if (!HF_TRY(files_.Exists(aside))) return {};
    const std::string kept = aof::JoinPath(request_.scratch, "damaged");
    HF_TRY_STATUS(files_.Rename(aside, kept));
    for (const std::string& name : HF_TRY(files_.List(kept)))
      data.damaged_files.push_back(aof::JoinPath(kept, name));
    return {};
  }

  // Data that lacks keys has no position in a replication stream, so that none is resumed with it.
  // It still has to say whether it is only a part of a full synchronization.
  Result<std::string> PositionNote() {
    if (request_.keeps_log) return snapshot::ReadPosition(files_, request_.checkpoint, source_);
    return position_.incomplete() ? FormatNote(position_.position()) : std::string();
  }

  // The scratch store's own position and hot keys mean nothing to the server.
  Status Seal(const aof::SalvagedData& data) {
    const std::string& path = data.checkpoint;
    snapshot::CheckpointMetadata metadata = HF_TRY(snapshot::ReadCheckpoint(files_, path));
    HF_CHECK(metadata.id == data.id && metadata.hash_key == source_.hash_key);
    if (request_.keeps_log) {
      metadata.cut_frame = source_.cut_frame;
      metadata.term = source_.term;
      metadata.cut_ms = source_.cut_ms;
    } else if (snapshot::HasDamagedKeys(metadata)) {
      return MakeError(ErrorCode::kIoError, "more keys were found damaged during the salvage");
    }
    HF_TRY_STATUS(RemoveIfPresent(aof::JoinPath(path, snapshot::kPositionFile)));
    HF_TRY_STATUS(snapshot::PutPosition(files_, path, HF_TRY(PositionNote())));
    const std::string hot_list = snapshot::HotListPath(path);
    HF_TRY_STATUS(RemoveIfPresent(hot_list));
    if (!snapshot::CopyHotList(files_, snapshot::HotListPath(request_.checkpoint), hot_list))
      HF_TRY_STATUS(RemoveIfPresent(hot_list));
    HF_TRY_STATUS(snapshot::SealCheckpoint(files_, path, std::move(metadata)));
    return snapshot::VerifyCheckpoint(files_, path, [](uint64_t, uint64_t) { return Status(); });
  }

  Status RemoveIfPresent(const std::string& path) {
    return HF_TRY(files_.Exists(path)) ? files_.Unlink(path) : Status();
  }

  FileSystem& files_;
  const aof::SalvageRequest& request_;
  PositionTracker position_;
  snapshot::CheckpointMetadata source_;
};

}  // namespace

Result<aof::SalvagedData> SalvageCheckpoint(FileSystem& files, const aof::SalvageRequest& request) {
  HF_CHECK(!request.scratch.empty() && request.databases > 0);
  return CheckpointSalvage(files, request).Run();
}

}  // namespace holdfast
