#include "server/cluster/import/snapshot_router.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/support/printable.h"
#include "holdfast/check.h"
#include "holdfast/text.h"
#include "server/cluster/move/checkpoint_commands.h"
#include "snapshot/checkpoint/library_file.h"
#include "snapshot/rdb/rdb_preamble.h"

namespace holdfast::cluster {
namespace {

constexpr size_t kStringPieceBytes = size_t{128} << 10;
constexpr uint64_t kUnsortedBytes = uint64_t{512} << 10;
constexpr uint64_t kSortRunBytes = uint64_t{4} << 20;

class BackupKeySink final : public MovedKeySink {
 public:
  explicit BackupKeySink(std::function<Status(const MovedCommand&)> add) : add_(std::move(add)) {}

  Status Add(const MovedCommand& command) override { return add_(command); }
  void EndKey() override {}

 private:
  const std::function<Status(const MovedCommand&)> add_;
};

std::unexpected<Error> UnreadableRdb(const ImportOrigin& origin, const Error& error) {
  return MakeError(error.code, fmt::format("the RDB file of {} cannot be imported: {}", origin.name,
                                           PrintableExcerpt(error.message)));
}

}  // namespace

Status SnapshotRouter::ReadFile(const FileSource& source) {
  const ImportOrigin origin{.name = source.path};
  if (!source.checkpoint.empty()) return ReadBackup(origin, source);
  const auto file = HF_TRY(scratch_.files->Open(source.path, {}));
  const uint64_t bytes = HF_TRY(file->Size());
  HF_TRY(ReadRdb(origin, *file, bytes));
  return {};
}

// Keys that have expired are sent too, because a live source may still give them a longer life.
Result<uint32_t> SnapshotRouter::ReadRdb(const ImportOrigin& origin, File& file, uint64_t bytes) {
  snapshot::RdbCounts counts;
  const auto opened = snapshot::RdbPreambles(
      {.counts = &counts, .skips_unsupported_types = output_.skips_unsupported_types})(file, bytes);
  if (!opened) return UnreadableRdb(origin, opened.error());
  aof::Preamble& rdb = **opened;
  for (aof::LogBatch batch;; batch.Clear()) {
    const Result<bool> has_more = rdb.Next(batch);
    if (!has_more) return UnreadableRdb(origin, has_more.error());
    if (!*has_more) break;
    for (const aof::LogGroup& group : batch.groups) {
      // Only the commands that stand for a large stream bring their own time.
      const bool has_time = batch.frames[group.frame].offset == aof::LogFrame::kNotInFile;
      const aof::LogCommand& command = batch.commands[group.first_command];
      HF_TRY_STATUS(
          Add(origin, {command.database, has_time ? batch.TimeOf(group) : 0, batch.Args(command)}));
    }
    HF_TRY_STATUS(Report(origin, rdb.offset(), bytes));
  }
  if (rdb.offset() != bytes)
    return UnreadableRdb(origin, {ErrorCode::kCorruption, "other bytes follow its end"});
  if (const std::string description = rdb.Describe(); description.contains("warning: "))
    progress_.Announce(fmt::format("{}: {}", origin.name, description));
  HF_TRY_STATUS(EndKey());
  return counts.stream_database.load();
}

Status SnapshotRouter::ReadBackup(const ImportOrigin& origin, const FileSource& source) {
  constexpr uint64_t kCommandsPerReport = 1024;
  FileSystem& files = *scratch_.files;
  const auto reader = HF_TRY(snapshot::CheckpointReader::Open(files, source.checkpoint));
  if (reader->has_damaged_keys()) {
    return MakeError(ErrorCode::kCorruption,
                     origin.name + ": the backup lacks keys that were damaged when it was made");
  }
  if (!source.shards.all() && reader->metadata().shards != commands::kMapShards)
    return MakeError(ErrorCode::kCorruption, origin.name + ": the backup does not fit its map");
  const auto codes = HF_TRY(snapshot::ReadLibraries(files, source.checkpoint, reader->metadata()));
  // The parts of a backup differ if a library has changed between their snapshots.
  for (const std::string& code : codes) {
    if (source.has_libraries) libraries_.Add(origin.name, code);
  }
  const uint64_t keys_before = keys_;
  uint64_t added = 0;
  BackupKeySink sink([&](const MovedCommand& command) -> Status {
    HF_TRY_STATUS(Add(origin, command));
    if (++added % kCommandsPerReport != 0) return {};
    return Report(origin, keys_ - keys_before, reader->keys());
  });
  commands::ShardSet shards = source.shards;
  if (reader->metadata().shards == commands::kMapShards) shards &= output_.shards;
  HF_TRY_STATUS(ReadShardsAsCommands(*reader, shards, sink));
  return EndKey();
}

Status SnapshotRouter::Report(const ImportOrigin& origin, uint64_t done, uint64_t all) {
  progress_.Update(fmt::format("{} {}: {}% are done, and all sources have had {} keys so far.",
                               output_.send ? "Loading" : "Checking", origin.name,
                               100 * done / std::max<uint64_t>(all, 1), keys_));
  return progress_.Check();
}

Status SnapshotRouter::Add(const ImportOrigin& origin, const MovedCommand& command) {
  const std::span<const std::string_view> args = command.args;
  HF_CHECK(args.size() >= 3);
  if (EqualIgnoringCase(args[0], "function")) return libraries_.Apply(origin.name, args);
  const std::string_view key = args[EqualIgnoringCase(args[0], "xgroup") ? 2 : 1];
  if (!has_key_ || command.database != database_ || key != key_) {
    if (!output_.shards[memtable::SlotOf(key) / commands::kSlotsPerShard]) return {};
    HF_TRY_STATUS(BeginKey(origin, command.database, key));
  }
  if (!output_.send || HF_TRY(Sort(command))) return {};
  HF_TRY_STATUS(SendSorted());
  if (args[0] == "SET" && args[2].size() > 2 * kStringPieceBytes) return SendString(command);
  return output_.send(group_, command);
}

Status SnapshotRouter::BeginKey(const ImportOrigin& origin, uint32_t database,
                                std::string_view key) {
  HF_TRY_STATUS(EndKey());
  if (database >= output_.databases) {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("{} has keys in database {}, so raise 'databases' on all nodes",
                                 origin.name, database));
  }
  const uint16_t slot = memtable::SlotOf(key);
  if (!origin.slots[slot]) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("{} has the key '{}' in the slot {}, which it does not own; "
                                 "repair the Redis Cluster with 'redis-cli --cluster fix HOST:PORT "
                                 "--cluster-search-multiple-owners'",
                                 origin.name, PrintableExcerpt(key), slot));
  }
  ++keys_;
  slots_.set(slot);
  has_key_ = true;
  database_ = database;
  key_ = key;
  group_ = output_.OwnerOf(slot);
  key_bytes_ = 0;
  if (!may_overlap_ || !output_.send) return {};
  const std::string_view check[] = {"EXISTS", key};
  return output_.send(group_, {.database = database, .args = check});
}

Status SnapshotRouter::EndKey() {
  has_key_ = false;
  return SendSorted();
}

// A sorted set has two orders, so sorting it by its members would not help.
Result<bool> SnapshotRouter::Sort(const MovedCommand& command) {
  const auto type = SortedElements::TypeFilledBy(command.args[0]);
  if (!type || type == memtable::ValueType::kSortedSet) return false;
  for (const std::string_view arg : command.args.subspan(2)) key_bytes_ += arg.size() + 1;
  if (key_bytes_ < kUnsortedBytes) return false;
  if (sorted_ == nullptr) {
    sorted_type_ = *type;
    sorted_ = std::make_unique<SortedElements>(
        *type, output_.seed, ExternalSort([this] { return scratch_.CreateFile(); }, kSortRunBytes));
  }
  Result<bool> added = sorted_->AddCommand(command.args);
  if (!added) return scratch_.Explain(added.error());
  return added;
}

Status SnapshotRouter::SendSorted() {
  if (sorted_ == nullptr) return {};
  const std::unique_ptr<SortedElements> elements = std::move(sorted_);
  const auto send = [this](const aof::LogBatch& batch) -> Status {
    for (const aof::LogCommand& command : batch.commands)
      HF_TRY_STATUS(output_.send(group_, {.database = database_, .args = batch.Args(command)}));
    return {};
  };
  return ForEachElementBatch({database_, key_, sorted_type_}, *elements, send);
}

Status SnapshotRouter::SendString(const MovedCommand& command) {
  std::vector<std::string_view> args(command.args.begin(), command.args.end());
  for (std::string_view rest = args[2]; !rest.empty();) {
    args[2] = rest.substr(0, kStringPieceBytes);
    rest.remove_prefix(args[2].size());
    HF_TRY_STATUS(output_.send(group_, {.database = database_, .args = args}));
    args[0] = "APPEND";
    args.resize(3);
  }
  return {};
}

}  // namespace holdfast::cluster
