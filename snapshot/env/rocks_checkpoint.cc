#include "snapshot/env/rocks_checkpoint.h"

#include <rocksdb/metadata.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/utilities/stackable_db.h>

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {
namespace {

// It fills in only what a checkpoint needs: a file is linked unless it has a size or contents.
class DatabaseWithoutWal final : public rocksdb::StackableDB {
 public:
  explicit DatabaseWithoutWal(rocksdb::DB& database)
      : StackableDB(std::shared_ptr<rocksdb::DB>(&database, [](rocksdb::DB*) {})) {}

  rocksdb::Status GetLiveFilesStorageInfo(
      const rocksdb::LiveFilesStorageInfoOptions&,
      std::vector<rocksdb::LiveFileStorageInfo>* files) override {
    std::vector<std::string> names;
    uint64_t manifest_bytes = 0;
    rocksdb::Status status = ListFiles(names, manifest_bytes);
    if (!status.ok()) return status;
    const auto add = [&](std::string name) -> rocksdb::LiveFileStorageInfo& {
      rocksdb::LiveFileStorageInfo& file = files->emplace_back();
      file.directory = GetName();
      file.relative_filename = std::move(name);
      return file;
    };
    std::string manifest;
    for (const std::string& name : names) {
      HF_CHECK(name.starts_with('/'));
      if (name == "/CURRENT") continue;  // It may name a newer manifest by now.
      rocksdb::LiveFileStorageInfo& file = add(name.substr(1));
      if (!name.starts_with("/MANIFEST-")) continue;
      manifest = file.relative_filename;
      file.size = manifest_bytes;
      file.trim_to_size = true;
    }
    if (manifest.empty()) return rocksdb::Status::IOError("RocksDB lists no manifest");
    rocksdb::LiveFileStorageInfo& current = add("CURRENT");
    current.file_type = rocksdb::kCurrentFile;
    current.replacement_contents = manifest + "\n";
    current.size = current.replacement_contents.size();
    return status;
  }

 private:
  // After a change has failed because a table could not be opened, RocksDB 7.8 reports an empty
  // manifest, possibly under a name that does not exist, until the next change succeeds. Setting an
  // option to its default is such a change, and needs no disk space.
  rocksdb::Status ListFiles(std::vector<std::string>& names, uint64_t& manifest_bytes) {
    constexpr int kAttempts = 3;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
      rocksdb::Status status = GetLiveFiles(names, &manifest_bytes, /*flush_memtable=*/false);
      if (!status.ok() || manifest_bytes > 0) return status;
      SetOptions(DefaultColumnFamily(), {{"max_successive_merges", "0"}}).PermitUncheckedError();
    }
    return rocksdb::Status::IOError("the changes to the list of tables keep failing");
  }
};

}  // namespace

Status CheckpointWithoutWal(rocksdb::DB& database, const std::string& path) {
  DatabaseWithoutWal without_wal(database);
  rocksdb::Checkpoint* made = nullptr;
  HF_TRY_STATUS(
      FromRocks(rocksdb::Checkpoint::Create(&without_wal, &made), "creating a checkpoint"));
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  return FromRocks(checkpoint->CreateCheckpoint(path), "creating a checkpoint in " + path);
}

}  // namespace holdfast::snapshot
