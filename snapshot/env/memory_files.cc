#include "snapshot/env/memory_files.h"

#include <algorithm>
#include <utility>

#include "engine/support/file_name.h"
#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

using rocksdb::IOStatus;
using Content = MemoryFiles::Content;

std::string_view WithoutSlashes(std::string_view path) {
  while (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
  return path;
}

// Tables are on the disk.
bool IsNote(std::string_view name) {
  return name == "CURRENT" || name == "IDENTITY" || name.starts_with("MANIFEST-") ||
         name.starts_with("OPTIONS-") || name.ends_with(".dbtmp") || name.ends_with(".log");
}

IOStatus Missing(std::string_view path) { return IOStatus::PathNotFound(std::string(path)); }

class SequentialReader final : public rocksdb::FSSequentialFile {
 public:
  explicit SequentialReader(std::shared_ptr<const Content> content)
      : content_(std::move(content)) {}
  IOStatus Read(size_t count, const rocksdb::IOOptions&, rocksdb::Slice* result, char* scratch,
                rocksdb::IODebugContext*) override {
    *result = {scratch, content_->Read(at_, count, scratch)};
    at_ += result->size();
    return IOStatus::OK();
  }
  IOStatus Skip(uint64_t count) override {
    at_ += count;
    return IOStatus::OK();
  }

 private:
  const std::shared_ptr<const Content> content_;
  uint64_t at_ = 0;
};

class RandomReader final : public rocksdb::FSRandomAccessFile {
 public:
  explicit RandomReader(std::shared_ptr<const Content> content) : content_(std::move(content)) {}
  IOStatus Read(uint64_t at, size_t count, const rocksdb::IOOptions&, rocksdb::Slice* result,
                char* scratch, rocksdb::IODebugContext*) const override {
    *result = {scratch, content_->Read(at, count, scratch)};
    return IOStatus::OK();
  }

 private:
  const std::shared_ptr<const Content> content_;
};

}  // namespace

class MemoryFiles::Writer final : public rocksdb::FSWritableFile {
 public:
  explicit Writer(std::shared_ptr<Content> content) : content_(std::move(content)) {}
  using FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions&,
                  rocksdb::IODebugContext*) override {
    content_->Append({data.data(), data.size()});
    return IOStatus::OK();
  }
  IOStatus Close(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return IOStatus::OK();
  }
  IOStatus Flush(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return IOStatus::OK();
  }
  IOStatus Sync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return IOStatus::OK();
  }
  uint64_t GetFileSize(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return content_->size();
  }

 private:
  const std::shared_ptr<Content> content_;
};

void Content::Append(std::string_view bytes) {
  const std::lock_guard lock(mutex_);
  bytes_ += bytes;
}

size_t Content::Read(uint64_t at, size_t count, char* to) const {
  const std::lock_guard lock(mutex_);
  if (at >= bytes_.size()) return 0;
  return bytes_.copy(to, count, at);
}

uint64_t Content::size() const {
  const std::lock_guard lock(mutex_);
  return bytes_.size();
}

uint64_t Content::MemoryBytes() const {
  const std::lock_guard lock(mutex_);
  return bytes_.capacity();
}

MemoryFiles::MemoryFiles(std::string_view directory) : directory_(WithoutSlashes(directory)) {
  HF_CHECK(!directory_.empty());
}

bool MemoryFiles::IsDirectory(std::string_view path) const {
  return WithoutSlashes(path) == directory_;
}

bool MemoryFiles::Own(std::string_view path) const {
  const std::string name = FileNameOf(path);
  return name.size() < path.size() && IsNote(name) &&
         IsDirectory(path.substr(0, path.size() - name.size()));
}

std::shared_ptr<Content> MemoryFiles::Find(std::string_view path) const {
  HF_CHECK(Own(path));
  const std::lock_guard lock(mutex_);
  const auto found = files_.find(FileNameOf(path));
  return found == files_.end() ? nullptr : found->second;
}

std::unique_ptr<rocksdb::FSWritableFile> MemoryFiles::Create(std::string_view path) {
  HF_CHECK(Own(path));
  auto content = std::make_shared<Content>();
  const std::lock_guard lock(mutex_);
  files_.insert_or_assign(FileNameOf(path), content);
  return std::make_unique<Writer>(std::move(content));
}

IOStatus MemoryFiles::Open(std::string_view path,
                           std::unique_ptr<rocksdb::FSSequentialFile>* file) {
  std::shared_ptr<Content> content = Find(path);
  if (content == nullptr) return Missing(path);
  *file = std::make_unique<SequentialReader>(std::move(content));
  return IOStatus::OK();
}

IOStatus MemoryFiles::Open(std::string_view path,
                           std::unique_ptr<rocksdb::FSRandomAccessFile>* file) {
  std::shared_ptr<Content> content = Find(path);
  if (content == nullptr) return Missing(path);
  *file = std::make_unique<RandomReader>(std::move(content));
  return IOStatus::OK();
}

IOStatus MemoryFiles::Size(std::string_view path, uint64_t* bytes) {
  const std::shared_ptr<Content> content = Find(path);
  if (content == nullptr) return Missing(path);
  *bytes = content->size();
  return IOStatus::OK();
}

IOStatus MemoryFiles::Delete(std::string_view path) {
  HF_CHECK(Own(path));
  const std::lock_guard lock(mutex_);
  const auto found = files_.find(FileNameOf(path));
  if (found == files_.end()) return Missing(path);
  files_.erase(found);
  return IOStatus::OK();
}

IOStatus MemoryFiles::Rename(std::string_view from, std::string_view to) {
  HF_CHECK(Own(from) && Own(to));
  const std::lock_guard lock(mutex_);
  const auto found = files_.find(FileNameOf(from));
  if (found == files_.end()) return Missing(from);
  std::shared_ptr<Content> content = std::move(found->second);
  files_.erase(found);
  files_.insert_or_assign(FileNameOf(to), std::move(content));
  return IOStatus::OK();
}

std::vector<std::string> MemoryFiles::Names() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, content] : files_) names.push_back(name);
  return names;
}

uint64_t MemoryFiles::MemoryBytes() const {
  const std::lock_guard lock(mutex_);
  uint64_t bytes = 0;
  for (const auto& [name, content] : files_) bytes += content->MemoryBytes();
  return bytes;
}

}  // namespace holdfast::snapshot
