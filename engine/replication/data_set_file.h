// Keeps the identity of a standalone store's data set in its log directory (formats.md, "Data set
// identity"). Backups leave the file out, so a restored store is a new data set.
//
// The DataSetGuard owns it and serializes the calls. A failure is written to the server's log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace holdfast {

class Core;
class DataDirectory;

struct DataSetRecord {
  std::string data_set = {};  // It is empty if the data has come from a primary without one.
  std::string primary = {};   // The link has last reached this address.
  bool stopped = false;       // That primary's data was refused.

  friend bool operator==(const DataSetRecord&, const DataSetRecord&) = default;
};

class DataSetFile {
 public:
  DataSetFile(Core& core, const DataDirectory& directory) : core_(core), directory_(directory) {}

  // Returns nothing if the file is missing, is damaged, or belongs to other data.
  std::optional<DataSetRecord> Read();
  bool has_record() const { return stored_ != DataSetRecord{}; }
  // Does nothing if the file has this record already, or if a write has just failed.
  void Write(const DataSetRecord& record);

 private:
  std::string Path() const;
  std::string Format(const DataSetRecord& record) const;

  Core& core_;
  const DataDirectory& directory_;
  DataSetRecord stored_;
  int64_t retry_at_ms_ = 0;  // It is 0 unless the last write has failed.
};

}  // namespace holdfast
