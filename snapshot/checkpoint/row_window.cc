#include "snapshot/checkpoint/row_window.h"

#include <algorithm>

#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint_values.h"
#include "snapshot/env/read_batch.h"

namespace holdfast::snapshot {
namespace {

constexpr uint64_t kMostRowWindowBytes = uint64_t{2} << 20;

}  // namespace

Status RowWindow::Add(const ColdKey& key, const ColdRow& row, bool reads_value) {
  const bool reads_outside = reads_value && row.header.value_id != 0;
  if (rows_.empty() && !reads_outside) return take_(key, row, reads_value);
  rows_.push_back({key.space, key.order, std::string(key.name), row.header,
                   std::string(row.payload), reads_value});
  bytes_ += sizeof(HeldRow) + key.name.size() + row.payload.size();
  if (reads_outside) {
    bytes_ += std::min(row.header.payload_bytes, CheckpointValues::kMostRequestedBytes);
    ++outside_values_;
  }
  HF_DCHECK(outside_values_ > 0);
  const bool is_full = bytes_ >= kMostRowWindowBytes || outside_values_ == ReadBatch::kMostItems;
  return is_full ? Flush() : Status();
}

Status RowWindow::Flush() {
  std::vector<ColdRow> outside;
  for (const HeldRow& row : rows_) {
    if (row.reads_value && row.header.value_id != 0) outside.push_back({row.header, row.payload});
  }
  HF_CHECK(outside.size() == outside_values_);
  values_.Request(outside);
  for (const HeldRow& row : rows_) {
    HF_TRY_STATUS(
        take_({row.space, row.order, row.name}, {row.header, row.payload}, row.reads_value));
  }
  rows_.clear();
  outside_values_ = 0;
  bytes_ = 0;
  return {};
}

}  // namespace holdfast::snapshot
