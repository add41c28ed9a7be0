#include "snapshot/compaction/table_cuts.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

class TableCutter final : public rocksdb::SstPartitioner {
 public:
  TableCutter(uint64_t table_bytes, std::vector<std::string> keys)
      : table_bytes_(table_bytes), keys_(std::move(keys)) {
    HF_CHECK(table_bytes_ > 0 && std::ranges::is_sorted(keys_));
  }
  const char* Name() const override { return "holdfast.TableCutter"; }

  // Keys arrive in ascending order. All versions of a key have to stay in one table.
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    bool ends = request.current_output_file_size >= table_bytes_ &&
                *request.prev_user_key != *request.current_user_key;
    for (; next_ < keys_.size() && request.current_user_key->compare(keys_[next_]) >= 0; ++next_)
      ends = ends || request.prev_user_key->compare(keys_[next_]) < 0;
    return ends ? rocksdb::kRequired : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice&, const rocksdb::Slice&) override { return true; }

 private:
  const uint64_t table_bytes_;
  const std::vector<std::string> keys_;
  size_t next_ = 0;  // the first of the keys that the compaction has not reached
};

}  // namespace

void TableCuts::SetTableBytes(uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  table_bytes_ = bytes;
}

void TableCuts::SetKeys(std::vector<std::string> keys) {
  std::ranges::sort(keys);
  const std::lock_guard lock(mutex_);
  keys_ = std::move(keys);
}

std::unique_ptr<rocksdb::SstPartitioner> TableCuts::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& context) const {
  const std::lock_guard lock(mutex_);
  if (table_bytes_ == 0 || context.output_level == 0) return nullptr;
  return std::make_unique<TableCutter>(
      table_bytes_, context.output_level == kStagingLevel ? keys_ : std::vector<std::string>());
}

}  // namespace holdfast::snapshot
