#include "snapshot/compaction/paged_layout.h"

#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/version.h>

#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// A block of this size describes more than a hundred data blocks.
constexpr uint64_t kIndexPartitionBytes = uint64_t{2} << 10;

rocksdb::BlockBasedTableOptions TableOptionsOfFactory(const rocksdb::TableFactory& factory) {
  const auto* options = factory.GetOptions<rocksdb::BlockBasedTableOptions>();
  HF_CHECK(options != nullptr);
  return *options;
}

class UpperLevelFilters final : public rocksdb::FilterPolicy {
 public:
  UpperLevelFilters(std::shared_ptr<const FilterPolicy> ordinary,
                    std::shared_ptr<const FirstUnfilteredLevel> first)
      : ordinary_(std::move(ordinary)), first_(std::move(first)) {
    HF_CHECK(ordinary_ != nullptr);
  }

  const char* Name() const override { return ordinary_->Name(); }
  const char* CompatibilityName() const override { return ordinary_->CompatibilityName(); }
  rocksdb::FilterBitsBuilder* GetBuilderWithContext(
      const rocksdb::FilterBuildingContext& context) const override {
    if (context.level_at_creation >= first_->load()) return nullptr;
    return ordinary_->GetBuilderWithContext(context);
  }
  rocksdb::FilterBitsReader* GetFilterBitsReader(const rocksdb::Slice& contents) const override {
    return ordinary_->GetFilterBitsReader(contents);
  }

 private:
  const std::shared_ptr<const FilterPolicy> ordinary_;
  const std::shared_ptr<const FirstUnfilteredLevel> first_;
};

// A table says which layout it has, so the ordinary factory opens both.
class PagedLayoutFactory final : public rocksdb::TableFactory {
 public:
  PagedLayoutFactory(std::shared_ptr<TableFactory> ordinary,
                     std::shared_ptr<const FirstUnfilteredLevel> first)
      : ordinary_(std::move(ordinary)), first_(std::move(first)) {
    rocksdb::BlockBasedTableOptions paged = TableOptionsOfFactory(*ordinary_);
    paged.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    paged.metadata_block_size = kIndexPartitionBytes;
    if (paged.filter_policy != nullptr)
      paged.filter_policy = std::make_shared<UpperLevelFilters>(paged.filter_policy, first_);
    paged_.reset(rocksdb::NewBlockBasedTableFactory(paged));
  }

  const char* Name() const override { return "HoldfastPagedLayout"; }
  const Customizable* Inner() const override { return ordinary_.get(); }
  bool IsDeleteRangeSupported() const override { return ordinary_->IsDeleteRangeSupported(); }
#if ROCKSDB_MAJOR > 9 || (ROCKSDB_MAJOR == 9 && ROCKSDB_MINOR >= 8)
  std::unique_ptr<TableFactory> Clone() const override {
    return std::make_unique<PagedLayoutFactory>(ordinary_->Clone(), first_);
  }
#endif

  using TableFactory::NewTableReader;
  rocksdb::Status NewTableReader(const rocksdb::ReadOptions& read,
                                 const rocksdb::TableReaderOptions& options,
                                 std::unique_ptr<rocksdb::RandomAccessFileReader>&& file,
                                 uint64_t file_bytes, std::unique_ptr<rocksdb::TableReader>* reader,
                                 bool prefetch) const override {
    return ordinary_->NewTableReader(read, options, std::move(file), file_bytes, reader, prefetch);
  }
  rocksdb::TableBuilder* NewTableBuilder(const rocksdb::TableBuilderOptions& options,
                                         rocksdb::WritableFileWriter* file) const override {
    const TableFactory& factory = first_->load() == kAllLevelsFiltered ? *ordinary_ : *paged_;
    return factory.NewTableBuilder(options, file);
  }

 private:
  const std::shared_ptr<TableFactory> ordinary_;
  const std::shared_ptr<const FirstUnfilteredLevel> first_;
  std::unique_ptr<TableFactory> paged_;
};

}  // namespace

std::shared_ptr<rocksdb::TableFactory> WithPagedLayout(
    std::shared_ptr<rocksdb::TableFactory> ordinary,
    std::shared_ptr<const FirstUnfilteredLevel> first) {
  return std::make_shared<PagedLayoutFactory>(std::move(ordinary), std::move(first));
}

std::shared_ptr<rocksdb::TableFactory> WithoutFilters(const rocksdb::TableFactory& ordinary) {
  rocksdb::BlockBasedTableOptions options = TableOptionsOfFactory(ordinary);
  options.filter_policy.reset();
  return std::shared_ptr<rocksdb::TableFactory>(rocksdb::NewBlockBasedTableFactory(options));
}

// A cache without capacity keeps a block only while a reader uses it.
std::shared_ptr<rocksdb::TableFactory> WithIndexOnDemand(const rocksdb::TableFactory& ordinary) {
  rocksdb::BlockBasedTableOptions options = TableOptionsOfFactory(ordinary);
  options.no_block_cache = false;
  options.block_cache = rocksdb::NewLRUCache(/*capacity=*/0, /*num_shard_bits=*/0);
  options.cache_index_and_filter_blocks = true;
  return std::shared_ptr<rocksdb::TableFactory>(rocksdb::NewBlockBasedTableFactory(options));
}

}  // namespace holdfast::snapshot
