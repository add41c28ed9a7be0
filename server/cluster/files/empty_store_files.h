// The file system of an empty store, which stands in for a store that cannot be opened because its
// checkpoint is damaged. The node can then forward commands and show its status during the repair.
//
// The store sees a scratch directory in place of the one with the manifest, so it cannot change the
// node's files. The node owns this object, and it outlives the store. Any thread may call it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/core/core.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "server/cluster/files/node_files.h"

namespace holdfast::cluster {

class EmptyStoreFiles final : public FileSystem {
 public:
  explicit EmptyStoreFiles(const StoreParts& parts);

  // Gives the scratch directory the manifest of a node that has not received any data yet.
  Status Prepare(const NodeIdentity& identity);
  // Removes the scratch directory, if there is one.
  Status Remove();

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

 private:
  std::string Redirect(const std::string& path) const;

  FileSystem& files_;
  RandomSource& random_;
  const std::string manifest_path_;
  const std::string hidden_;
  const std::string scratch_;
};

}  // namespace holdfast::cluster
