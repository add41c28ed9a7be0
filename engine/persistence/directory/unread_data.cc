#include "engine/persistence/directory/unread_data.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "aof/format/manifest.h"
#include "aof/read/dump_record.h"
#include "aof/read/log_reader.h"
#include "aof/read/preamble.h"
#include "aof/read/single_file.h"
#include "aof/read/unknown_format.h"
#include "engine/config/config.h"
#include "engine/config/storage_rules.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/file_users.h"
#include "engine/persistence/sync_file.h"
#include "engine/support/file_name.h"
#include "engine/support/whole_file.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/table_twins.h"
#include "snapshot/rdb/rdb_preamble.h"

namespace holdfast {
namespace {

struct UnreadData {
  std::string path;
  std::string advice;   // This says how to load the data.
  std::string to_move;  // These files have to leave the directory otherwise.
  bool may_be_of_redis = false;
};

// What cannot be looked at counts as absent, because `dir` may have folders of other users.
std::vector<std::string> SortedNamesIn(FileSystem& files, const std::string& directory) {
  std::vector<std::string> names = files.List(directory).value_or(std::vector<std::string>());
  std::erase_if(names, [](const std::string& name) { return name.starts_with("temp-"); });
  std::ranges::sort(names);
  return names;
}

bool IsSamePlace(const std::string& first, const std::string& second) {
  std::error_code unknown;
  return first == second || std::filesystem::equivalent(first, second, unknown);
}

// A file that cannot be read may have data.
bool HasDataCommands(FileSystem& files, const std::vector<aof::LogSource>& sources,
                     uint64_t first_frame = 1) {
  aof::LogReader reader(files, sources,
                        {.first_frame = first_frame, .open_preamble = snapshot::RdbPreambles()});
  aof::LogBatch batch;
  Result<bool> has_batch = reader.Next(batch);
  while (has_batch.value_or(false) && batch.commands.empty()) has_batch = reader.Next(batch);
  return has_batch.value_or(true) || reader.verdict().kind == aof::LogVerdict::Kind::kDamage;
}

bool FileHoldsData(FileSystem& files, const std::string& path) {
  return aof::IsRegularFile(files, path).value_or(false) &&
         HasDataCommands(files, {{.path = path, .id = std::nullopt}});
}

bool LogHoldsData(FileSystem& files, const aof::LogLocation& log) {
  if (log.manifest.cluster) return true;
  if (!log.checkpoint) return HasDataCommands(files, log.sources);
  const auto metadata = snapshot::ReadCheckpoint(
      files, aof::JoinPath(log.directory, log.checkpoint->name), snapshot::TableChecks::kNone);
  if (!metadata) return true;
  const auto has_keys = [](const snapshot::CheckpointDatabase& database) {
    return std::ranges::any_of(database.shards, [](const auto& count) { return count.keys > 0; });
  };
  return std::ranges::any_of(metadata->databases, has_keys) ||
         HasDataCommands(files, log.sources, metadata->cut_frame + 1);
}

// Searches a directory. The results leave out the data set that the store loads.
class DataSearch {
 public:
  DataSearch(FileSystem& files, const config::Config& config, const aof::LogLocation* own)
      : files_(files), config_(config), own_(own), directory_(config.Text("dir")) {}

  // With `dump`, it finds only the logs that must be at least as new as that RDB file.
  void FindLogs(const std::string& dump = "") {
    FindLogsIn(".", dump);
    for (const std::string& name : SortedNamesIn(files_, directory_)) {
      if (!name.starts_with(kDiscardedLogPrefix)) FindLogsIn(name, dump);
    }
  }

  void FindSingleFiles(bool with_rdb_files) {
    for (const std::string& name : SortedNamesIn(files_, directory_)) {
      const std::string path = aof::JoinPath(directory_, name);
      if (IsSingleLog(name) && !IsOwnSource(path) && FileHoldsData(files_, path)) {
        AddFile(path, fmt::format("'appendfilename {}'", name));
      } else if (with_rdb_files && IsOtherRdbFile(name) && IsForeignDump(name)) {
        AddFile(path, fmt::format("'dbfilename {}'", name));
      }
    }
  }

  void FindRestoredDump() {
    HF_CHECK(own_ != nullptr);
    const std::string name = config_.Text("dbfilename");
    if (name.empty() || !IsForeignDump(name)) return;
    const std::string path = config_.Path("dbfilename");
    // Earlier versions kept no record of the file that they had imported.
    if (own_->manifest.hash_key && !aof::ReadDumpRecord(files_, RecordPath()) &&
        aof::PredatesDirectory(path, own_->directory))
      return;
    found_.push_back({.path = path,
                      .advice = aof::DumpRestoreAdvice(own_->directory),
                      .to_move = path,
                      .may_be_of_redis = true});
  }

  // The name is that of formats.md, "Backup of a cluster".
  void FindShardedBackup() {
    const std::string path = aof::JoinPath(directory_, "@manifest");
    if (!files_.Exists(path).value_or(false)) return;
    found_.push_back({.path = path,
                      .advice = "The directory is the backup of a sharded cluster. To load it, run "
                                "'holdfast-server cluster import'",
                      .to_move = "the backup"});
  }

  void FindTables() {
    HF_CHECK(own_ != nullptr);
    const std::string tier = aof::JoinPath(directory_, snapshot::kLiveTierName);
    const auto is_table = [](const std::string& name) { return name.ends_with(".sst"); };
    if (own_->has_manifest || std::ranges::none_of(SortedNamesIn(files_, tier), is_table)) return;
    found_.push_back(
        {.path = tier,
         .advice = fmt::format("An earlier process has left tables there, which are of no use "
                               "without the files of its log directory. If {} is missing or is not "
                               "mounted, put it back, or restore a backup with --import",
                               own_->directory),
         .to_move = tier});
  }

  // Docker creates a directory if the source of a bind mount does not exist.
  void FindUnreachableDump() {
    if (config_.Text("dbfilename").empty()) return;
    const std::string path = config_.Path("dbfilename");
    std::error_code unknown;
    const bool is_directory = files_.IsDirectory(path).value_or(false);
    if (!is_directory &&
        (!std::filesystem::is_symlink(path, unknown) || std::filesystem::exists(path, unknown)))
      return;
    found_.push_back({.path = path,
                      .advice = fmt::format("It is {}. If it is a mount or a link, correct the "
                                            "path of its source",
                                            is_directory ? "a directory" : "a link to no file"),
                      .to_move = path});
  }

  // Returns a sentence about each finding, or an empty text.
  std::string Describe() {
    if (std::ranges::any_of(found_, &UnreadData::may_be_of_redis) && RedisRunsIn(directory_))
      std::erase_if(found_, [](const UnreadData& data) { return data.may_be_of_redis; });
    std::string text;
    std::string to_move;
    for (const UnreadData& data : found_) {
      text += fmt::format("{} is not read. {}. ", data.path, data.advice);
      to_move += (to_move.empty() ? "" : " and ") + data.to_move;
    }
    if (text.empty()) return text;
    return text + fmt::format(
                      "If that data is not needed, move {} out of {}, or choose another "
                      "'dir'",
                      to_move, directory_);
  }

 private:
  // Another setting loads a file only if the store has no data set of its own yet.
  void AddFile(const std::string& path, const std::string& setting) {
    const bool has_own = own_ != nullptr && (own_->checkpoint || !own_->sources.empty());
    found_.push_back({.path = path,
                      .advice = has_own ? "To load it, start with --import and an empty dir"
                                        : "To load it, start with " + setting,
                      .to_move = path,
                      .may_be_of_redis = true});
  }

  void FindLogsIn(const std::string& folder, const std::string& dump) {
    constexpr std::string_view kEnding = ".manifest";
    const std::string place = folder == "." ? directory_ : aof::JoinPath(directory_, folder);
    if (!files_.IsDirectory(place).value_or(false)) return;
    for (const std::string& name : SortedNamesIn(files_, place)) {
      const std::string path = aof::JoinPath(place, name);
      if (!name.ends_with(kEnding) || name == kEnding ||
          (own_ != nullptr && IsSamePlace(path, own_->manifest_path)))
        continue;
      const std::string stem = name.substr(0, name.size() - kEnding.size());
      const auto log = aof::LocateLog(files_, aof::DirectoryOf(place), FileNameOf(place), stem);
      // Other programs have manifests too.
      if (log ? !LogHoldsData(files_, *log) : !stem.ends_with(".aof")) continue;
      if (!dump.empty() && !IsNewerThanDump(folder, stem, dump)) continue;
      found_.push_back({.path = path,
                        .advice = AdviceForLog(folder, stem),
                        .to_move = folder == "." || folder == config_.Text("appenddirname")
                                       ? aof::JoinPath(place, stem + ".*")
                                       : place,
                        .may_be_of_redis = log && !log->manifest.hash_key});
    }
  }

  std::string AdviceForLog(const std::string& folder, const std::string& stem) const {
    std::string settings = fmt::format("'appenddirname {}' and 'appendfilename {}'", folder, stem);
    if (folder == ".") {
      std::error_code unknown;
      const std::filesystem::path place = std::filesystem::canonical(directory_, unknown);
      if (!unknown) {
        settings = fmt::format("'dir {}', 'appenddirname {}' and 'appendfilename {}'",
                               place.parent_path().string(), place.filename().string(), stem);
      }
    }
    return fmt::format("To load it, start with {}{}",
                       config::PersistsByItself(config_) ? "" : "'appendonly yes', ", settings);
  }

  // An operator who restores an RDB file may have renamed the log directory for that purpose.
  bool IsNewerThanDump(const std::string& folder, const std::string& stem,
                       const std::string& dump) const {
    if (folder == "appendonlydir" || folder == config_.Text("appenddirname")) return true;
    return IsOwnDump(aof::DumpRecordPath(aof::JoinPath(directory_, folder), stem), dump);
  }

  bool IsOwnDump(const std::string& record_path, const std::string& dump) const {
    const auto record = aof::ReadDumpRecord(files_, record_path);
    return record && aof::IsKnownDump(*record, aof::FingerprintDump(files_, dump).value_or("")) &&
           !aof::WasDumpPutBack(files_, record_path, dump);
  }

  std::string RecordPath() const {
    return aof::DumpRecordPath(config_.Path("appenddirname"), config_.Text("appendfilename"));
  }

  bool IsForeignDump(const std::string& name) const {
    const std::string path = aof::JoinPath(directory_, name);
    return aof::IsRegularFile(files_, path).value_or(false) && !IsOwnDump(RecordPath(), path) &&
           !IsNameClaimed(directory_, name) && FileHoldsData(files_, path);
  }

  // The numbered files of a log are found through its manifest.
  bool IsSingleLog(const std::string& name) const {
    return name == config_.Text("appendfilename") ||
           (name.ends_with(".aof") && !name.ends_with(".incr.aof") && !name.ends_with(".base.aof"));
  }

  // With `dbfilename ""`, the operator has asked the store to ignore RDB files.
  bool IsOtherRdbFile(const std::string& name) const {
    const std::string configured = config_.Text("dbfilename");
    if (configured.empty() || name == configured || name == SyncFile::kName ||
        !name.ends_with(".rdb") || name.ends_with(".base.rdb"))
      return false;
    const auto start =
        ReadStartOfFile(files_, aof::JoinPath(directory_, name), aof::kFormatHeadBytes);
    return start && (aof::BeginsPreamble(*start) || !aof::RefuseWrappedFile(name, *start));
  }

  bool IsOwnSource(const std::string& path) const {
    return own_ != nullptr && std::ranges::any_of(own_->sources, [&](const aof::LogSource& source) {
             return IsSamePlace(source.path, path);
           });
  }

  FileSystem& files_;
  const config::Config& config_;
  const aof::LogLocation* const own_;
  const std::string directory_;
  std::vector<UnreadData> found_;
};

Status RefuseOrWarn(Core& core, std::string_view consequence, DataSearch& search) {
  const std::string findings = search.Describe();
  if (findings.empty()) return {};
  if (config::PersistsByItself(core.config())) {
    return core.failures().Refuse(ErrorCode::kInvalidArgument,
                                  fmt::format("the store would {}: {}", consequence, findings),
                                  FailureCause::kRefusalWithAdvice);
  }
  core.Report(LogLevel::kWarning, findings);
  return {};
}

// The start removes this file with the other temporary ones.
std::string FirstLoadMark(const config::Config& config, const aof::LogLocation& location) {
  return aof::JoinPath(location.directory, "temp-" + config.Text("appendfilename") + ".first-load");
}

}  // namespace

Status CheckFirstStart(Core& core, const aof::LogLocation& location) {
  HF_CHECK(!location.checkpoint && location.sources.empty());
  FileSystem& files = core.file_system();
  const config::Config& config = core.config();
  if (!config.Text("import").empty()) return {};
  DataSearch search(files, config, &location);
  const std::string dump = config.Path("dbfilename");
  if (!config.Text("dbfilename").empty() && HF_TRY(aof::IsRegularFile(files, dump))) {
    search.FindLogs(dump);
    return RefuseOrWarn(core, fmt::format("load {}, which may be outdated", dump), search);
  }
  search.FindLogs();
  search.FindSingleFiles(/*with_rdb_files=*/true);
  search.FindShardedBackup();
  search.FindUnreachableDump();
  if (!files.Exists(FirstLoadMark(config, location)).value_or(false)) search.FindTables();
  return RefuseOrWarn(core, "be empty", search);
}

// A store that is empty now and then may share its directory with a cache that starts later. So an
// RDB file of another name stops only a store that has never had data.
Status CheckEmptyStart(Core& core, const aof::LogLocation* location, bool is_emptied) {
  HF_CHECK(!core.in_memory());
  DataSearch search(core.file_system(), core.config(), location);
  search.FindLogs();
  search.FindSingleFiles(/*with_rdb_files=*/!is_emptied);
  if (location == nullptr) {
    search.FindUnreachableDump();
  } else if (!config::PrefersDump(core.config())) {  // Otherwise ChooseDataSet has decided.
    search.FindRestoredDump();
  }
  return RefuseOrWarn(core, "be empty", search);
}

Status RefuseLogsOfOtherNames(FileSystem& files, const config::Config& config) {
  aof::LogLocation own;
  own.manifest_path = aof::JoinPath(config.Path("appenddirname"),
                                    aof::ManifestFileName(config.Text("appendfilename")));
  DataSearch search(files, config, &own);
  search.FindLogs();
  const std::string findings = search.Describe();
  if (findings.empty()) return {};
  return MakeError(ErrorCode::kInvalidArgument, "the node would be empty: " + findings);
}

void MarkFirstLoad(Core& core, const aof::LogLocation& location) {
  HF_CHECK(!location.has_manifest);
  FileSystem& files = core.file_system();
  if (WriteWholeFile(files, FirstLoadMark(core.config(), location), ""))
    static_cast<void>(files.SyncDirectory(location.directory));
}

}  // namespace holdfast
