#include "snapshot/env/unwritten_tables.h"

#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class UnwrittenTables::Writer final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  Writer(UnwrittenTables& tables, std::string path, std::unique_ptr<rocksdb::FSWritableFile> file)
      : FSWritableFileOwnerWrapper(std::move(file)), tables_(tables), path_(std::move(path)) {}
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* context) override {
    if (!met_.ok()) return met_;
    IOStatus written = FSWritableFileOwnerWrapper::Append(data, options, context);
    return std::exchange(begun_, true) ? written : TellLater(written);
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&, IODebugContext* context) override {
    return Append(data, options, context);
  }
  IOStatus Close(const IOOptions& options, IODebugContext* context) override {
    return TellLater(FSWritableFileOwnerWrapper::Close(options, context));
  }

 private:
  IOStatus TellLater(const IOStatus& status) {
    if (status.ok()) return status;
    met_ = status;
    tables_.Note(path_, status);
    return IOStatus::OK();
  }

  UnwrittenTables& tables_;
  const std::string path_;
  bool begun_ = false;
  IOStatus met_;
};

std::unique_ptr<rocksdb::FSWritableFile> UnwrittenTables::Written(
    const std::string& path, std::unique_ptr<rocksdb::FSWritableFile> file) {
  HF_CHECK(Own(path) && file != nullptr);
  return std::make_unique<Writer>(*this, path, std::move(file));
}

IOStatus UnwrittenTables::Met(const std::string& path) const {
  const std::lock_guard lock(mutex_);
  const auto found = met_.find(path);
  return found == met_.end() ? IOStatus::OK() : found->second;
}

void UnwrittenTables::Forget(const std::string& path) {
  const std::lock_guard lock(mutex_);
  met_.erase(path);
}

void UnwrittenTables::Note(const std::string& path, const IOStatus& met) {
  HF_CHECK(!met.ok());
  const std::lock_guard lock(mutex_);
  met_.insert_or_assign(path, met);
}

}  // namespace holdfast::snapshot
