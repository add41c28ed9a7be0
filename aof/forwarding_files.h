// A file system that passes every call on to another one. A subclass changes the paths, or wraps
// the files. The other file system outlives it. Any thread may call it, and errors are passed on.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::aof {

// Wraps a file that writes under a policy. `around(bytes, write)` calls `write`, which writes that
// many bytes, and returns its status. Allocate is not offered, so all space is taken under the
// policy. Other calls are only passed on: in particular, a sync that has failed must not be
// repeated.
template <typename Around>
class FileWithWritePolicy final : public File {
 public:
  FileWithWritePolicy(std::unique_ptr<File> file, Around around)
      : file_(std::move(file)), around_(std::move(around)) {
    HF_CHECK(file_ != nullptr);
  }

  Status WriteAt(uint64_t offset, std::span<const std::string_view> parts) override {
    uint64_t bytes = 0;
    for (const std::string_view part : parts) bytes += part.size();
    return around_(bytes, [&] { return file_->WriteAt(offset, parts); });
  }
  Result<size_t> ReadAt(uint64_t offset, std::span<char> buffer) override {
    return file_->ReadAt(offset, buffer);
  }
  Status Sync() override { return file_->Sync(); }
  Status Truncate(uint64_t size) override { return file_->Truncate(size); }
  Result<uint64_t> Size() override { return file_->Size(); }

 private:
  const std::unique_ptr<File> file_;
  const Around around_;
};

class ForwardingFiles : public FileSystem {
 public:
  explicit ForwardingFiles(FileSystem& files) : files_(files) {}

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    return files_.Open(Redirect(path), mode);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return files_.Rename(Redirect(from), Redirect(to));
  }
  Status Unlink(const std::string& path) override { return files_.Unlink(Redirect(path)); }
  Status RemoveDirectory(const std::string& path) override {
    return files_.RemoveDirectory(Redirect(path));
  }
  Status SyncDirectory(const std::string& directory) override {
    return files_.SyncDirectory(Redirect(directory));
  }
  Status CreateDirectory(const std::string& path) override {
    return files_.CreateDirectory(Redirect(path));
  }
  Result<std::vector<std::string>> List(const std::string& directory) override {
    return files_.List(Redirect(directory));
  }
  Result<bool> Exists(const std::string& path) override { return files_.Exists(Redirect(path)); }
  Result<bool> IsDirectory(const std::string& path) override {
    return files_.IsDirectory(Redirect(path));
  }
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return files_.Lock(Redirect(path));
  }
  Result<uint64_t> FreeBytes(const std::string& directory) override {
    return files_.FreeBytes(Redirect(directory));
  }

 protected:
  virtual std::string Redirect(const std::string& path) const { return path; }

  FileSystem& files_;
};

}  // namespace holdfast::aof
