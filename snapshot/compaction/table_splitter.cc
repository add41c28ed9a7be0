#include "snapshot/compaction/table_splitter.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

class FencePartitioner final : public rocksdb::SstPartitioner {
 public:
  FencePartitioner(uint64_t table_bytes, std::vector<std::string> fences)
      : table_bytes_(table_bytes), fences_(std::move(fences)) {
    HF_CHECK(table_bytes_ > 0 && std::ranges::is_sorted(fences_));
  }
  const char* Name() const override { return "holdfast.FencePartitioner"; }

  // Keys arrive in ascending order. All versions of a key have to stay in one table.
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    bool ends = request.current_output_file_size >= table_bytes_ &&
                *request.prev_user_key != *request.current_user_key;
    for (; next_ < fences_.size() && request.current_user_key->compare(fences_[next_]) > 0; ++next_)
      ends = ends || request.prev_user_key->compare(fences_[next_]) <= 0;
    return ends ? rocksdb::kRequired : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice&, const rocksdb::Slice&) override { return true; }

 private:
  const uint64_t table_bytes_;
  const std::vector<std::string> fences_;
  size_t next_ = 0;  // This is the first fence that the compaction has not passed.
};

}  // namespace

void TableSplitter::SetTableBytes(uint64_t bytes) {
  const MutexLock lock(mutex_);
  table_bytes_ = bytes;
}

void TableSplitter::SetFences(std::vector<std::string> fences) {
  const MutexLock lock(mutex_);
  fences_ = std::move(fences);
}

std::unique_ptr<rocksdb::SstPartitioner> TableSplitter::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& context) const {
  const MutexLock lock(mutex_);
  if (table_bytes_ == 0 || context.output_level == 0) return nullptr;
  return std::make_unique<FencePartitioner>(table_bytes_, fences_);
}

}  // namespace holdfast::snapshot
