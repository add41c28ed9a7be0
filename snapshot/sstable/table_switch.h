// A file system in which the file of a table can be replaced while RocksDB has it open. RocksDB
// cannot be made to open a table again, so its readers are redirected to the new file. That costs
// each read one atomic load.
//
// It lies between the tier's file system and the disk. Any thread may use it as a file system, and
// one thread at a time calls the other functions. Errors are the disk's. It is private to
// snapshot/.
#pragma once

#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/sstable/table_copy.h"

namespace holdfast::snapshot {

class TableSwitch final : public rocksdb::FileSystemWrapper {
 public:
  TableSwitch(const std::shared_ptr<rocksdb::FileSystem>& disk, const std::string& directory);

  const char* Name() const override { return "holdfast::TableSwitch"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override;

  rocksdb::FileSystem& disk() const { return *target(); }
  std::string PathOf(const std::string& name) const { return directory_ + name; }
  // While this is set, no table can be opened.
  void SetRefusesTables(bool refuses) { refuses_tables_.store(refuses); }

  // Returns the file that a reader of the table has open, or null. It may have lost its name.
  TableBytes::File OpenFileOf(const std::string& name) const;
  // Returns the places of the data blocks in a gap, as the index in an open reader's memory has
  // them. `seek` makes RocksDB seek the gap's first key with the options. Only that seek finds the
  // blocks empty, and so it asks for one after the other.
  std::vector<BlockPlace> LearnBlocks(const std::string& name, const TableGap& gap,
                                      const std::function<void(rocksdb::ReadOptions)>& seek);

  // From now on, it is noted if RocksDB deletes this table.
  void Watch(const std::string& name);
  // Gives the copy the name of the watched table, and redirects the readers. If the table has been
  // deleted, it removes the copy instead. It may be called again after an error.
  Status Replace(const std::string& name, const std::string& copy_path,
                 const TableRedirection& redirection);

 private:
  class Slot;
  class Reader;

  // Returns the name of the file if it is a table in the directory, and otherwise nothing.
  std::string TableAt(const std::string& path) const;
  std::shared_ptr<Slot> FindSlot(const std::string& name) const;

  const std::string directory_;  // It ends with a slash.
  std::atomic<bool> refuses_tables_{false};
  mutable Mutex mutex_;
  // The readers of one file share its slot.
  std::map<std::string, std::weak_ptr<Slot>> slots_ HF_GUARDED_BY(mutex_);
  Mutex renaming_;  // It is held while the disk is used, and is taken before `mutex_`.
  std::string watched_ HF_GUARDED_BY(renaming_);
  bool renamed_ HF_GUARDED_BY(renaming_) = false;
};

}  // namespace holdfast::snapshot
