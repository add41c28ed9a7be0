#include "engine/persistence/directory/data_directory.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "aof/read/single_file.h"
#include "aof/volume_quirks.h"
#include "aof/write/log_writer.h"
#include "aof/write/reserve_file.h"
#include "engine/config/config.h"
#include "engine/config/storage_rules.h"
#include "engine/core/core.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/directory/start_choice.h"
#include "engine/persistence/directory/start_findings.h"
#include "engine/persistence/directory/unread_data.h"
#include "engine/persistence/disk/disk_ledger.h"
#include "engine/persistence/disk/disk_usage.h"
#include "engine/support/open_files.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/tier_repair.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/damage_file.h"
#include "snapshot/checkpoint/table_twins.h"
#include "snapshot/rows/damage_ledger.h"

namespace holdfast {
namespace {

constexpr auto kLockRetryInterval = std::chrono::milliseconds(10);

std::string ParentOf(std::string_view path) {
  while (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
  return aof::DirectoryOf(path);
}

aof::HashKey MakeHashKey(uint64_t first, uint64_t second) {
  aof::HashKey key;
  const uint64_t words[] = {first, second};
  std::memcpy(key.data(), words, sizeof(words));
  return key;
}

aof::HashKey RandomHashKey(RandomSource& random) {
  const uint64_t first = random.NextRandom();
  return MakeHashKey(first, random.NextRandom());
}

aof::SyncPolicy SyncPolicyOf(const config::Config& config) {
  switch (config.Enum<config::AppendFsync>("appendfsync")) {
    case config::AppendFsync::kAlways:
      return aof::SyncPolicy::kAlways;
    case config::AppendFsync::kNo:
      return aof::SyncPolicy::kNo;
    case config::AppendFsync::kEverysec:
      return aof::SyncPolicy::kEverysec;
  }
  return aof::SyncPolicy::kEverysec;
}

Result<aof::LogLocation> LocateConfiguredLog(FileSystem& files, const config::Config& config) {
  return aof::LocateLog(files, config.StoreDirectory(), config.Text("appenddirname"),
                        config.Text("appendfilename"));
}

// aof-check --restore works inside its target if that exists, and otherwise beside it. The log
// directory appears only when the restore is complete.
Status RefuseUnfinishedRestore(FileSystem& files, const config::Config& config) {
  std::string directory = config.Text("dir");
  while (directory.size() > 1 && directory.ends_with('/')) directory.pop_back();
  for (const char separator : {'/', '.'}) {
    const std::string workspace = fmt::format("{}{}restore.unfinished", directory, separator);
    if (!files.Exists(workspace).value_or(false) ||
        HF_TRY(files.Exists(config.Path("appenddirname"))))
      continue;
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("a restore to {} has not finished: wait for aof-check --restore "
                                 "or repeat it, or delete {} to start without its data",
                                 directory, workspace));
  }
  return {};
}

// The tier may use half of the file descriptors that are not reserved for clients, because the log
// and the program need some too. Under a high limit, a store that serves leaves them only a
// quarter. It always gets a few, because a program without clients may give its store a server's
// configuration.
int MaxOpenTables(const config::Config& config) {
  constexpr uint64_t kMaximum = uint64_t{1} << 20;
  constexpr uint64_t kEnoughForOthers = 1024;
  constexpr uint64_t kMostOfIoThreads = 512;
  const uint64_t limit = OpenFileLimit();
  const bool serves = config.Integer("port") != 0 || config.Integer("tls-port") != 0 ||
                      !config.Text("unixsocket").empty();
  const uint64_t clients = serves ? static_cast<uint64_t>(config.Integer("maxclients")) : 0;
  const uint64_t left = limit - std::min(limit, clients);
  const uint64_t needed_by_others = FilesOfStore(limit, /*keeps_tier=*/false) +
                                    TemporaryFilesOfTier(limit) +
                                    std::min(limit / 8, kMostOfIoThreads);
  const uint64_t for_others = std::max(
      needed_by_others, serves ? std::clamp(kEnoughForOthers, left / 4, left / 2) : left / 2);
  return static_cast<int>(
      std::clamp(left - std::min(left, for_others), LeastTablesOfTier(limit), kMaximum));
}

// RocksDB would begin a large compaction before the DiskLimit has measured anything. A cache
// without `max-disk` may be near the limit of its volume.
uint64_t FirstRangeBytes(const config::Config& config, const std::string& directory) {
  auto limit = static_cast<uint64_t>(config.Integer("max-disk"));
  if (limit == 0 &&
      config.Enum<config::MaxDiskPolicy>("max-disk-policy") == config::MaxDiskPolicy::kDropColdest)
    limit = aof::VolumeOf(directory).value_or(aof::VolumeFacts()).free_bytes;
  limit = std::min(limit, DiskUsage::kUnlimited);
  return limit == 0 ? 0 : DiskLedger({.max_disk = limit, .usage = {.tier = limit}}).RangeBytes();
}

}  // namespace

DataDirectory::DataDirectory(Core& core)
    : core_(core), reserve_(std::make_unique<aof::ReserveFile>()) {}
DataDirectory::~DataDirectory() = default;

Status DataDirectory::CheckWritable(FileSystem& files, const config::Config& config) {
  // Open refuses such a directory, and a lock file would keep the restore from being repeated.
  if (!RefuseUnfinishedRestore(files, config)) return {};
  const auto locked = files.Lock(aof::JoinPath(config.StoreDirectory(), kLockName));
  if (locked || locked.error().code == ErrorCode::kBusy ||
      locked.error().code == ErrorCode::kNotFound)
    return {};
  const auto found = LocateConfiguredLog(files, config);
  if (!found || found->checkpoint || !found->sources.empty()) return {};
  return std::unexpected(locked.error());
}

Status DataDirectory::Open() {
  HF_CHECK(location_ == nullptr);
  if (!core_.in_memory()) {
    HF_TRY_STATUS(RefuseCheckpointAsDirectory());
    HF_TRY_STATUS(RefuseUnfinishedRestore(core_.file_system(), core_.config()));
  }
  if (!core_.config().Bool("appendonly") && !config::KeepsTier(core_.config())) return {};
  is_private_ =
      core_.parts().may_use_private_folder && config::SpillsToPrivateFolder(core_.config());
  if (is_private_) {
    lock_ = HF_TRY(private_folder_.Open());
  } else {
    HF_TRY_STATUS(Lock(core_.parts().lock_patience));
    if (core_.role() == nullptr) HF_TRY_STATUS(ChooseData());
  }
  return ReadLocation();
}

// ReadLocation reports a log that cannot be found.
Status DataDirectory::ChooseData() {
  HF_CHECK(lock_ != nullptr && !is_private_);
  const Result<aof::LogLocation> log = Locate();
  if (HF_TRY(ChooseDataSet(core_, log)) || !log || log->manifest.cluster) return {};
  if (!log->checkpoint && log->sources.empty()) return CheckFirstStart(core_, *log);
  return CheckForOlderManifest(core_, *log);
}

// Without this check, an empty store would be created next to the data that the user meant to open.
Status DataDirectory::RefuseCheckpointAsDirectory() const {
  const std::string directory = core_.config().StoreDirectory();
  if (!HF_TRY(core_.file_system().Exists(aof::JoinPath(directory, aof::kCheckpointFile))))
    return {};
  return MakeError(
      ErrorCode::kInvalidArgument,
      fmt::format("dir {} is a checkpoint, not a data directory: start with --import {} "
                  "and an empty dir",
                  directory, directory));
}

Status DataDirectory::Lock(std::chrono::milliseconds timeout) {
  HF_CHECK(lock_ == nullptr);
  const std::string directory = core_.config().StoreDirectory();
  FileSystem& files = core_.file_system();
  const bool created = !HF_TRY(files.Exists(directory));
  HF_TRY_STATUS(files.CreateDirectory(directory));
  // Until its parent is synced, a power failure can lose the directory with everything in it. An
  // existing directory may come from a process that was killed before this sync, so it is synced
  // too. A failure is ignored in that case, because its parent may not be readable.
  Status synced = files.SyncDirectory(ParentOf(directory));
  if (created) HF_TRY_STATUS(std::move(synced));
  const std::string path = aof::JoinPath(directory, kLockName);
  Result<std::unique_ptr<FileLock>> lock = files.Lock(path);
  const auto taken = [&] { return !lock && lock.error().code == ErrorCode::kBusy; };
  if (taken() && timeout > kLockRetryInterval)
    core_.Report(LogLevel::kNotice, lock.error().message + ": waiting for it to end");
  for (auto left = timeout; taken() && left > kLockRetryInterval; left -= kLockRetryInterval) {
    std::this_thread::sleep_for(kLockRetryInterval);
    lock = files.Lock(path);
  }
  lock_ = HF_TRY(std::move(lock));
  lock_file_.Hold(path);
  Status installed = private_folder_.InstallKeptData();
  if (!installed) lock_.reset();
  return installed;
}

// If only the files of the log are gone, a save writes them again. A store without a cold tier can
// replace its catalog until its log is open.
Status DataDirectory::CheckOwnership() const {
  if (!has_tier() && core_.log().writer() == nullptr) return {};
  if (catalog_ == nullptr || HF_TRY(catalog_->CheckStoredManifest())) return {};
  const std::string directory = core_.config().StoreDirectory();
  const std::string lock = aof::JoinPath(directory, kLockName);
  if (lock_file_.IsAt(lock).value_or(core_.file_system().Exists(lock).value_or(false))) return {};
  return MakeError(ErrorCode::kIoError,
                   fmt::format("{} has been moved, removed or replaced, so the next start will not "
                               "find the data: move the directory back, or copy the keys away with "
                               "MIGRATE",
                               directory));
}

void DataDirectory::Unlock() {
  reserve_->Close();
  private_folder_.Close();
  lock_file_.Release();
  lock_.reset();
}

// The reserve has to be on the volume of the log, and the log directory may be a mount point. The
// machine has no lock file if the store runs on a file system that the program implements.
void DataDirectory::OpenReserve() {
  const std::string directory = core_.config().StoreDirectory();
  const auto volume = aof::VolumeOf(aof::JoinPath(directory, kLockName));
  const auto of_log = aof::VolumeOf(LogDirectory());
  if (!volume || !of_log) return;
  const std::string place = volume->device == of_log->device ? directory : LogDirectory();
  reserve_->Open(aof::JoinPath(place, kReserveName));
}

Result<aof::LogLocation> DataDirectory::Locate() const {
  return LocateConfiguredLog(core_.file_system(), core_.config());
}

Status DataDirectory::ReadLocation() {
  HF_CHECK(lock_ != nullptr);
  FileSystem& files = core_.file_system();
  FailureCauses& failures = core_.failures();
  failures.set_source(DataSource::kManifest);
  location_ = std::make_unique<aof::LogLocation>(
      HF_TRY(failures.Note(Locate(), FailureCause::kLogVersion)));
  failures.set_source(SourceOf(*location_, core_.config()));
  if (location_->manifest.cluster.has_value() != (core_.role() != nullptr)) {
    return core_.failures().Refuse(
        ErrorCode::kUnsupported,
        fmt::format("{} belongs to a node of a cluster, and cannot be opened as a "
                    "standalone store: open a backup of the node instead",
                    location_->manifest_path),
        FailureCause::kRefusalWithAdvice);
  }
  CheckForBackup(core_, *location_);
  HF_TRY_STATUS(RestoreCheckpointFiles(core_, *location_));
  auto point = snapshot::FindRecoveryPoint(files, *location_);
  if (!point)
    return std::unexpected(RefusalOfCheckpoint(core_, std::move(point).error(), *location_));
  recovery_point_ = *std::move(point);
  HF_TRY_STATUS(files.CreateDirectory(LogDirectory()));
  HF_TRY_STATUS(files.SyncDirectory(core_.config().StoreDirectory()));
  OpenReserve();
  for (const std::string& warning : aof::WarningsOfVolume(LogDirectory()))
    core_.Report(LogLevel::kWarning, warning);
  if (!location_->has_manifest && !location_->sources.empty()) AdoptSingleFile();
  const bool ours = location_->manifest.hash_key.has_value();
  has_redis_log_ = !ours && !location_->sources.empty();
  if (!ours) location_->manifest.hash_key = RandomHashKey(core_.random());
  MakeCatalog(location_->manifest, ours);
  return {};
}

// Redis before version 7 kept its log in a single file, which becomes the base. Nothing changes on
// disk here. FinishRecovery moves the file after it has been read and the manifest lists it.
void DataDirectory::AdoptSingleFile() {
  HF_CHECK(location_->sources.size() == 1);
  location_->manifest.base = aof::LogFileEntry{.name = core_.config().Text("appendfilename"),
                                               .sequence = 1,
                                               .type = aof::LogFileType::kBase,
                                               .id = {}};
  location_->sources.front().base = true;
}

void DataDirectory::MakeCatalog(aof::Manifest manifest, bool written) {
  HF_CHECK(writer_ == nullptr);  // A writer would keep a pointer to the old catalog.
  HF_CHECK(manifest.hash_key.has_value());
  const std::string name = core_.config().Text("appendfilename");
  catalog_ = std::make_unique<LogCatalog>(
      core_.file_system(), aof::JoinPath(LogDirectory(), aof::ManifestFileName(name)), name,
      std::move(manifest), written);
}

// The order of the keys in a checkpoint depends on its hash key, so the store adopts that key.
void DataDirectory::UseImportedCheckpoint(snapshot::RecoveryPoint checkpoint) {
  HF_CHECK(location_ != nullptr && !has_tier());
  recovery_point_ = std::move(checkpoint);
  location_->manifest.hash_key = recovery_point_->metadata.hash_key;
  MakeCatalog(location_->manifest, false);
}

Status DataDirectory::BorrowCheckpoint(const std::string& path) {
  snapshot::CheckpointMetadata metadata =
      HF_TRY(snapshot::ReadCheckpoint(core_.file_system(), path, snapshot::TableChecks::kNone));
  UseImportedCheckpoint({.checkpoint = path, .metadata = std::move(metadata)});
  borrows_checkpoint_ = true;
  return {};
}

Status DataDirectory::UseOwnCheckpoint() {
  HF_CHECK(recovery_point_.has_value());
  const aof::LogLocation own = HF_TRY(Locate());
  recovery_point_ = HF_TRY(snapshot::FindRecoveryPoint(core_.file_system(), own));
  HF_CHECK(recovery_point_ && FirstFrame() == 1);
  return {};
}

memtable::HashSeed DataDirectory::ChooseSeed() {
  seed_ = location_ != nullptr
              ? snapshot::SeedOf(*location_->manifest.hash_key)
              : memtable::HashSeed{core_.random().NextRandom(), core_.random().NextRandom()};
  return seed_;
}

aof::HashKey DataDirectory::HashKey() const { return MakeHashKey(seed_.k0, seed_.k1); }

// Files that an earlier process left in the tier's directory are discarded. Only the checkpoint and
// the log define the data set (R14 in residency.md).
Result<std::unique_ptr<ColdTier>> DataDirectory::OpenTier() {
  HF_CHECK(!has_tier());
  const bool wanted =
      !core_.in_memory() && (config::KeepsTier(core_.config()) || core_.role() != nullptr);
  if (!wanted && !recovery_point_) return nullptr;
  HF_CHECK(lock_ != nullptr);
  const auto codec = core_.config().Enum<config::ColdCompression>("cold-compression");
  const int64_t memory_limit = core_.config().Integer("maxmemory");  // A percentage is negative.
  auto opened = ColdTier::Open(
      core_,
      {.directory = TierDirectory(),
       .checkpoint = recovery_point_ ? recovery_point_->checkpoint : std::string(),
       .open_tables = MaxOpenTables(core_.config()),
       .zstd = codec == config::ColdCompression::kZstd,
       .memory_limit = static_cast<uint64_t>(std::max<int64_t>(memory_limit, 0)),
       .range_bytes = FirstRangeBytes(core_.config(), LogDirectory()),
       .least_listed_bytes = static_cast<uint64_t>(core_.config().Integer("cold-name-lists-from")),
       .repairs_tables = borrows_checkpoint_});
  std::unique_ptr<ColdTier> tier =
      HF_TRY(core_.failures().Note(std::move(opened), FailureCause::kDamagedCheckpoint));
  core_.keyspace().AttachColdStore(*tier);
  if (recovery_point_) {
    HF_TRY_STATUS(RestoreKeyCounts());
    tier->live_tier().ledger().Restore(HF_TRY(snapshot::ReadDamage(
        core_.file_system(), recovery_point_->checkpoint, recovery_point_->metadata)));
    tier->ForgetDeadSpaces();
  }
  tier->SetCompactionRate(core_.config().Integer("compaction-rate-limit"));
  tier->Start();
  if (borrows_checkpoint_) HF_TRY_STATUS(tier->repair().Contain());
  tier_ = tier.get();
  return tier;
}

// Every key of the checkpoint starts out cold.
Status DataDirectory::RestoreKeyCounts() {
  const snapshot::CheckpointMetadata& metadata = recovery_point_->metadata;
  keyspace::Keyspace& keyspace = core_.keyspace();
  if (metadata.shards != keyspace.shards().size())
    return core_.failures().Refuse(
        ErrorCode::kUnsupported,
        fmt::format("{} was written with {} shards, but this store has {}",
                    recovery_point_->checkpoint, metadata.shards, keyspace.shards().size()),
        FailureCause::kRefusalWithAdvice);
  for (const snapshot::CheckpointDatabase& database : metadata.databases) {
    const bool in_use = std::ranges::any_of(
        database.shards, [](const snapshot::CheckpointCounts& count) { return count.keys > 0; });
    if (database.database >= static_cast<uint32_t>(keyspace.databases())) {
      if (!in_use) continue;
      return core_.failures().Refuse(
          ErrorCode::kUnsupported,
          fmt::format("{} holds keys of database {}, but the store has only {} databases: raise "
                      "'databases'",
                      recovery_point_->checkpoint, database.database, keyspace.databases()),
          FailureCause::kRefusalWithAdvice);
    }
    std::vector<keyspace::ColdCount> counts;
    for (const snapshot::CheckpointCounts& count : database.shards)
      counts.push_back({.keys = count.keys, .expiring = count.expiring});
    keyspace.RestoreCold(static_cast<int>(database.database), database.space, counts);
  }
  // Databases that the checkpoint does not know get IDs that it has never used.
  keyspace::SpaceId next_space = metadata.next_space;
  const std::vector<keyspace::ColdCount> none(metadata.shards);
  for (int database = 0; database < keyspace.databases(); ++database) {
    const auto known = std::ranges::find(metadata.databases, static_cast<uint32_t>(database),
                                         &snapshot::CheckpointDatabase::database);
    if (known == metadata.databases.end()) keyspace.RestoreCold(database, next_space++, none);
  }
  keyspace.set_next_space(next_space);
  return {};
}

Status DataDirectory::FinishRecovery() {
  HF_CHECK(catalog_ != nullptr && writer_ == nullptr);
  FileSystem& files = core_.file_system();
  const std::string name = core_.config().Text("appendfilename");
  HF_TRY_STATUS(aof::RemoveTemporaryFiles(files, LogDirectory(), name));
  // The first manifest that Holdfast writes records the hash key and adopts the files of Redis.
  HF_TRY_STATUS(catalog_->Write());
  HF_TRY_STATUS(aof::MoveSingleFile(files, name, *location_));
  for (const std::string& kept : HF_TRY(aof::RemoveSupersededFiles(
           files, LogDirectory(), name, catalog_->manifest(), has_redis_log_))) {
    core_.Report(
        LogLevel::kWarning,
        fmt::format("{} is kept, but is not part of the data set: it belongs to a log whose "
                    "manifest was replaced, or to a new log that was incomplete when the "
                    "process ended",
                    aof::JoinPath(LogDirectory(), kept)));
  }
  return {};
}

Status DataDirectory::OpenLog(const aof::LogEnd& end) {
  HF_CHECK(catalog_ != nullptr);
  HF_TRY_STATUS(catalog_->BeginLog());
  HF_TRY_STATUS(OpenWriter(end));
  core_.log().set_active(writer_.get());
  return {};
}

void DataDirectory::UseLog(aof::LogFront& log) {
  HF_CHECK(writer_ == nullptr);
  core_.SetLogWriter(&log);
  core_.log().set_active(&log);
}

Status DataDirectory::OpenWriter(const aof::LogEnd& end) {
  HF_CHECK(lock_ != nullptr && writer_ == nullptr);
  writer_ =
      HF_TRY(aof::LogWriter::Open({.environment = {.file_system = &core_.file_system(),
                                                   .clock = &core_.clock(),
                                                   .random = &core_.random(),
                                                   .catalog = catalog_.get(),
                                                   .directory = LogDirectory(),
                                                   .reserve_file = reserve_.get()},
                                   .policy = SyncPolicyOf(core_.config()),
                                   .ring_bytes = core_.log().RingBytes(core_.keyspace().budget()),
                                   .base_bytes = end.log_bytes},
                                  aof::StartAt(end, location_->sources)));
  core_.SetLogWriter(writer_.get());
  // A CONFIG SET during the opening has found no writer, and another one may overtake this call.
  while (writer_->policy() != SyncPolicyOf(core_.config())) ApplySyncPolicy();
  return {};
}

Status DataDirectory::OpenLogAtRunTime() {
  HF_CHECK(!core_.in_memory());
  if (lock_ == nullptr) HF_TRY_STATUS(Lock({}));
  Status created = CreateLog();
  if (!created && !has_tier()) Unlock();
  return created;
}

Status DataDirectory::ReplaceCatalog() {
  HF_CHECK(!has_tier());
  HF_TRY_STATUS(ReadLocation());
  // A later start would refuse log files that have no manifest.
  if (!location_->has_manifest) HF_TRY_STATUS(catalog_->Write());
  aof::Manifest manifest = location_->manifest;
  manifest.hash_key = HashKey();
  MakeCatalog(std::move(manifest), false);
  return {};
}

// A log that is already in the directory belongs to another data set. It stays in place until the
// new log is complete.
Status DataDirectory::CreateLog() {
  if (!has_tier()) HF_TRY_STATUS(ReplaceCatalog());
  HF_TRY_STATUS(WithholdLog());
  return OpenWriter({});
}

Status DataDirectory::WithholdLog() {
  HF_CHECK(catalog_ != nullptr);
  catalog_->Withhold(HF_TRY(aof::NewestSequence(core_.file_system(), LogDirectory(),
                                                core_.config().Text("appendfilename"))));
  return {};
}

// The older checkpoints are gone with the directory, so no log leads from them any more.
Status DataDirectory::RecreateLogDirectory() const {
  FileSystem& files = core_.file_system();
  if (catalog_ == nullptr || core_.role() != nullptr || files.Exists(LogDirectory()).value_or(true))
    return {};
  catalog_->NoteUnloggedChange();
  HF_TRY_STATUS(files.CreateDirectory(LogDirectory()));
  return files.SyncDirectory(core_.config().StoreDirectory());
}

// This may run while another thread opens the log, so it uses the pointer that the Core publishes.
void DataDirectory::ApplySyncPolicy() {
  if (auto* writer = dynamic_cast<aof::LogWriter*>(core_.log().writer()))
    writer->SetPolicy(SyncPolicyOf(core_.config()));
}

Status DataDirectory::CloseLog() {
  Status closed = writer_ != nullptr ? writer_->Close() : Status{};
  core_.log().set_active(nullptr);
  core_.SetLogWriter(nullptr);
  writer_.reset();
  return closed;
}

std::string DataDirectory::LogDirectory() const {
  return aof::JoinPath(core_.config().StoreDirectory(), core_.config().Text("appenddirname"));
}

std::string DataDirectory::TierDirectory() const {
  return aof::JoinPath(core_.config().StoreDirectory(), snapshot::kLiveTierName);
}

std::string DataDirectory::UseRecordPath() const {
  return aof::JoinPath(core_.config().StoreDirectory(), kUseRecordName);
}

// A path that cannot be resolved counts as outside. The caller gets the error when it opens it.
bool DataDirectory::Contains(const std::string& path) const {
  namespace fs = std::filesystem;
  std::error_code failed;
  const fs::path resolved = fs::weakly_canonical(path, failed);
  if (failed) return false;
  const std::string ours[] = {core_.config().Text("dir"), LogDirectory()};
  return std::ranges::any_of(ours, [&](const std::string& directory) {
    const fs::path inside = resolved.lexically_relative(fs::weakly_canonical(directory, failed));
    return !failed && !inside.empty() && *inside.begin() != "..";
  });
}

std::string DataDirectory::HotListPath() const {
  if (!recovery_point_ || !snapshot::HasHotList(recovery_point_->metadata)) return "";
  return snapshot::HotListPath(recovery_point_->checkpoint);
}

}  // namespace holdfast
