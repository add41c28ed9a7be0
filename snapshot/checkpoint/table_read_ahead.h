// Starts the reads of the tables that a reader is going to open next, so that it does not wait for
// the disk once for each small table. Only a few megabytes are requested ahead of the reader.
//
// One thread owns and uses it. It ignores errors, which the reader meets itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace holdfast::snapshot {

class TableReadAhead {
 public:
  // The reader begins with so many bytes at the start and at the end of a table. The defaults suit
  // one that opens the table and reads all of it.
  struct Table {
    std::string path;
    uint64_t bytes = 0;
    uint64_t head_bytes = uint64_t{256} << 10;
    uint64_t tail_bytes = uint64_t{64} << 10;
  };

  // The tables are in the order in which they are read.
  explicit TableReadAhead(std::vector<Table> tables);

  // The reader is done with the tables before this index, which never decreases.
  void MoveTo(size_t index);

 private:
  const std::vector<Table> tables_;
  // The reads of the tables from `first_` to before `end_` have been started.
  size_t first_ = 0;
  size_t end_ = 0;
  uint64_t started_bytes_ = 0;
};

}  // namespace holdfast::snapshot
