#include "snapshot/sstable/table_switch.h"

#include <chrono>
#include <cstring>
#include <span>
#include <utility>

#include "aof/posix_file_system.h"
#include "holdfast/check.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {
namespace {

// RocksDB passes a read's timeout on to the file system, so this value marks the reads of
// LearnBlocks. See cached_reads.h for the other values with a meaning.
constexpr std::chrono::microseconds kTimeoutOfLearningRead = std::chrono::hours(25);

std::string WithOneFinalSlash(std::string_view directory) {
  return std::string(directory.substr(0, directory.find_last_not_of('/') + 1)) + '/';
}

rocksdb::IOStatus AnswerReadWith(std::string_view bytes, rocksdb::Slice* result, char* scratch) {
  *result = {scratch, bytes.copy(scratch, bytes.size())};
  return rocksdb::IOStatus::OK();
}

}  // namespace

class TableSwitch::Slot {
 public:
  // The file is a reader of the next slot, so a second repair reaches the first readers too.
  struct Successor {
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    TableRedirection redirection;
  };

  const Successor* successor() const { return successor_.load(std::memory_order_acquire); }
  void SetSuccessor(Successor successor) {
    const MutexLock lock(mutex_);
    HF_CHECK(owned_ == nullptr && successor.file != nullptr);
    owned_ = std::make_unique<Successor>(std::move(successor));
    successor_.store(owned_.get(), std::memory_order_release);
  }

  void NoteFile(const TableBytes::File& file) {
    const MutexLock lock(mutex_);
    if (file_.expired()) file_ = file;
  }
  TableBytes::File file() const {
    const MutexLock lock(mutex_);
    return file_.lock();
  }

  void BeginLearning(uint64_t at, uint64_t end) {
    const MutexLock lock(mutex_);
    HF_CHECK(at < end && learning_end_ == 0 && learned_.empty());
    learning_at_ = at;
    learning_end_ = end;
  }
  // Returns false if the read is not that of a further block in the gap.
  bool Learn(uint64_t at, uint64_t count) {
    const MutexLock lock(mutex_);
    if (at < learning_at_ || at + count > learning_end_ ||
        count < kLeastBlockBytes + kBlockTrailerBytes)
      return false;
    learned_.push_back({at, count - kBlockTrailerBytes});
    learning_at_ = at + count;
    return true;
  }
  std::vector<BlockPlace> EndLearning() {
    const MutexLock lock(mutex_);
    learning_end_ = 0;
    return std::exchange(learned_, {});
  }

 private:
  std::atomic<const Successor*> successor_{nullptr};
  mutable Mutex mutex_;
  std::unique_ptr<Successor> owned_ HF_GUARDED_BY(mutex_);
  std::weak_ptr<rocksdb::FSRandomAccessFile> file_ HF_GUARDED_BY(mutex_);
  uint64_t learning_at_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t learning_end_ HF_GUARDED_BY(mutex_) = 0;
  std::vector<BlockPlace> learned_ HF_GUARDED_BY(mutex_);
};

class TableSwitch::Reader final : public rocksdb::FSRandomAccessFileWrapper {
 public:
  Reader(TableBytes::File file, std::shared_ptr<Slot> slot)
      : FSRandomAccessFileWrapper(file.get()), file_(std::move(file)), slot_(std::move(slot)) {
    HF_CHECK(file_ != nullptr && slot_ != nullptr);
    slot_->NoteFile(file_);
  }

  rocksdb::IOStatus Read(uint64_t at, size_t count, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* context) const override {
    if (const Slot::Successor* next = slot_->successor()) [[unlikely]] {
      const auto& blocks = next->redirection.index_blocks;
      if (const auto found = blocks.find(at);
          found != blocks.end() && found->second.size() == count)
        return AnswerReadWith(found->second, result, scratch);
      return FileFor(at).Read(at, count, options, result, scratch, context);
    }
    // An iterator takes any number of zeros for a block without entries.
    if (options.timeout == kTimeoutOfLearningRead && slot_->Learn(at, count)) [[unlikely]]
      return AnswerReadWith(SealBlock(std::string(count - kBlockTrailerBytes, '\0')), result,
                            scratch);
    return file_->Read(at, count, options, result, scratch, context);
  }
  rocksdb::IOStatus MultiRead(rocksdb::FSReadRequest* requests, size_t count,
                              const rocksdb::IOOptions& options,
                              rocksdb::IODebugContext* context) override {
    if (slot_->successor() == nullptr) return file_->MultiRead(requests, count, options, context);
    for (rocksdb::FSReadRequest& request : std::span(requests, count)) {
      request.status =
          Read(request.offset, request.len, options, &request.result, request.scratch, context);
    }
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus Prefetch(uint64_t at, size_t count, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* context) override {
    return FileFor(at).Prefetch(at, count, options, context);
  }

 private:
  rocksdb::FSRandomAccessFile& FileFor(uint64_t at) const {
    const Slot::Successor* next = slot_->successor();
    return next != nullptr && at < next->redirection.shared_end ? *next->file : *file_;
  }

  const TableBytes::File file_;
  const std::shared_ptr<Slot> slot_;
};

TableSwitch::TableSwitch(const std::shared_ptr<rocksdb::FileSystem>& disk,
                         const std::string& directory)
    : FileSystemWrapper(disk), directory_(WithOneFinalSlash(directory)) {}

std::string TableSwitch::TableAt(const std::string& path) const {
  const size_t name_at = path.rfind('/') + 1;
  if (!path.ends_with(".sst") ||
      WithOneFinalSlash(std::string_view(path).substr(0, name_at)) != directory_)
    return {};
  return path.substr(name_at);
}

// The slot is taken first. A reader that still gets the old file then has the old slot.
rocksdb::IOStatus TableSwitch::NewRandomAccessFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext* context) {
  const std::string name = TableAt(path);
  if (name.empty()) return target()->NewRandomAccessFile(path, options, file, context);
  if (refuses_tables_.load()) return rocksdb::IOStatus::IOError(path, "tables are being listed");
  std::shared_ptr<Slot> slot;
  {
    const MutexLock lock(mutex_);
    std::weak_ptr<Slot>& known = slots_[name];
    slot = known.lock();
    if (slot == nullptr) known = slot = std::make_shared<Slot>();
  }
  rocksdb::IOStatus opened = target()->NewRandomAccessFile(path, options, file, context);
  if (opened.ok()) *file = std::make_unique<Reader>(std::move(*file), std::move(slot));
  return opened;
}

rocksdb::IOStatus TableSwitch::DeleteFile(const std::string& path,
                                          const rocksdb::IOOptions& options,
                                          rocksdb::IODebugContext* context) {
  if (const std::string name = TableAt(path); !name.empty()) {
    const MutexLock renaming(renaming_);
    if (watched_ == name) watched_.clear();
    const MutexLock lock(mutex_);
    slots_.erase(name);
  }
  return target()->DeleteFile(path, options, context);
}

std::shared_ptr<TableSwitch::Slot> TableSwitch::FindSlot(const std::string& name) const {
  const MutexLock lock(mutex_);
  const auto found = slots_.find(name);
  return found == slots_.end() ? nullptr : found->second.lock();
}

TableBytes::File TableSwitch::OpenFileOf(const std::string& name) const {
  const std::shared_ptr<Slot> slot = FindSlot(name);
  return slot == nullptr ? nullptr : slot->file();
}

std::vector<BlockPlace> TableSwitch::LearnBlocks(
    const std::string& name, const TableGap& gap,
    const std::function<void(rocksdb::ReadOptions)>& seek) {
  const std::shared_ptr<Slot> slot = FindSlot(name);
  if (slot == nullptr || gap.at == gap.end) return {};
  rocksdb::ReadOptions options;
  options.io_timeout = kTimeoutOfLearningRead;
  options.fill_cache = false;
  slot->BeginLearning(gap.at, gap.end);
  seek(options);
  return slot->EndLearning();
}

void TableSwitch::Watch(const std::string& name) {
  HF_CHECK(!name.empty());
  const MutexLock lock(renaming_);
  watched_ = name;
  renamed_ = false;
}

Status TableSwitch::Replace(const std::string& name, const std::string& copy_path,
                            const TableRedirection& redirection) {
  const std::string path = PathOf(name);
  const MutexLock renaming(renaming_);
  if (watched_ != name) {
    target()->DeleteFile(copy_path, {}, nullptr).PermitUncheckedError();
    return {};
  }
  if (!renamed_)
    HF_TRY_STATUS(FromRocks(target()->RenameFile(copy_path, path, {}, nullptr), "repairing"));
  renamed_ = true;
  aof::KeepStandardDescriptors();
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  HF_TRY_STATUS(FromRocks(target()->NewRandomAccessFile(path, {}, &file, nullptr), "repairing"));
  file->Hint(rocksdb::FSRandomAccessFile::kRandom);
  const auto next = std::make_shared<Slot>();
  std::shared_ptr<Slot> previous;
  {
    const MutexLock lock(mutex_);
    previous = std::exchange(slots_[name], next).lock();
  }
  HF_CHECK(previous != next);
  if (previous != nullptr)
    previous->SetSuccessor({std::make_unique<Reader>(std::move(file), next), redirection});
  watched_.clear();
  return {};
}

}  // namespace holdfast::snapshot
