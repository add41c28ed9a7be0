// Holds back the rows of a checkpoint for a while, so that the values that lie outside them can be
// requested from the disk together. The rows keep their order, and take a few megabytes at most.
//
// One thread owns and uses it. Errors are those of the callback, and end its use.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/format/cold_row.h"

namespace holdfast::snapshot {

class CheckpointValues;

class RowWindow {
 public:
  using Take = std::function<Status(const ColdKey& key, const ColdRow& row, bool reads_value)>;
  RowWindow(CheckpointValues& values, Take take) : values_(values), take_(std::move(take)) {}

  // The key has its whole name. `reads_value` is passed on to the callback.
  Status Add(const ColdKey& key, const ColdRow& row, bool reads_value);
  // Passes on all rows that are held back.
  Status Flush();

 private:
  struct HeldRow {
    SpaceId space = 0;
    memtable::KeyOrder order = 0;
    std::string name;
    ColdHeader header;
    std::string payload;
    bool reads_value = false;
  };

  CheckpointValues& values_;
  const Take take_;
  std::vector<HeldRow> rows_;
  size_t outside_values_ = 0;
  uint64_t bytes_ = 0;  // This counts the rows, and what is going to be requested for them.
};

}  // namespace holdfast::snapshot
