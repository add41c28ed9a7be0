// Sorts more records than fit in memory. It writes sorted runs to a temporary file, and
// merges them in one pass. The runs grow with their number, so memory grows only with the
// square root of the data: about 25 MB for 10 GB. Long records are stored apart from the runs.
//
// One thread uses it. Errors are those of the file system, or kCorruption if the file does not
// return what was written. After an error of Add, all earlier records can still be read.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class ExternalSort {
 public:
  // Records are ordered by key, then by name, and then as they were added.
  struct Record {
    uint64_t key = 0;
    std::string_view name;
    std::string_view rest;
  };
  using TakeRecord = std::function<Status(const Record&)>;
  using CreateFile = std::function<Result<std::unique_ptr<File>>()>;

  // The file is created when it is needed. The first runs take `run_bytes` of memory.
  ExternalSort(CreateFile create_file, uint64_t run_bytes)
      : create_file_(std::move(create_file)), run_bytes_(run_bytes) {}

  Status Add(const Record& record);
  // Shows all records in order, until `take` fails. It may be called again, and writes nothing.
  Status ForEach(const TakeRecord& take);

 private:
  struct Stored;
  struct Cursor;
  struct Slot {
    uint64_t key = 0;
    size_t at = 0;  // The record lies here in the buffer.
  };
  struct Run {
    uint64_t begin = 0;
    uint64_t end = 0;
  };

  Status Append(std::span<const std::string_view> parts);
  void SortBuffer();
  Status WriteRun();
  int Compare(const Stored& one, const Stored& other);
  Result<Record> Load(const Stored& stored, std::string& body);
  Status ReadBlock(Cursor& cursor);
  Result<bool> Advance(Cursor& cursor);

  const CreateFile create_file_;
  const uint64_t run_bytes_;
  std::unique_ptr<File> file_;
  uint64_t file_bytes_ = 0;
  std::vector<Run> runs_;
  std::string buffer_;  // These records are not in a run yet.
  std::vector<Slot> slots_;
  Status comparison_;  // It is the first error of a comparison that had to read long names.
};

}  // namespace holdfast
