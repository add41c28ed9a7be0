// The input is a table file of RocksDB that may be damaged anywhere. It is read as a table of rows
// and as one of pieces. Its repaired copy must be intact, and have the entries that the survey has
// found. The input is also tried as the contents of each kind of block, which in a file would have
// to match a checksum first.
// Files under test: snapshot/sstable/table_block.cc snapshot/sstable/table_block_search.cc
// snapshot/sstable/table_layout.cc snapshot/sstable/table_survey.cc snapshot/sstable/table_copy.cc
// snapshot/sstable/table_pieces.cc snapshot/format/key_filter.cc
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "holdfast/check.h"
#include "snapshot/format/key_filter.h"
#include "snapshot/pieces/piece_entry.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/sstable/table_block_search.h"
#include "snapshot/sstable/table_copy.h"

namespace {

namespace tier = holdfast::snapshot;

class FileInMemory final : public rocksdb::FSRandomAccessFile {
 public:
  explicit FileInMemory(std::string_view bytes) : bytes_(bytes) {}
  rocksdb::IOStatus Read(uint64_t at, size_t count, const rocksdb::IOOptions&,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext*) const override {
    *result = {scratch, bytes_.copy(scratch, count, std::min<uint64_t>(at, bytes_.size()))};
    return rocksdb::IOStatus::OK();
  }

 private:
  const std::string_view bytes_;
};

uint64_t EntriesOf(const tier::TableSurvey& survey) {
  uint64_t entries = 0;
  for (const tier::IntactBlock& block : survey.blocks) entries += block.entries;
  return entries;
}

void CheckTable(std::string_view input, const tier::TableFacts& table) {
  tier::TableBytes bytes(std::make_shared<FileInMemory>(input), input.size());
  const tier::TableSurvey survey = tier::SurveyTable(bytes, table);
  const auto plan = tier::PlanTableCopy(bytes, table, survey);
  if (!plan) return;  // The input is too short for a table.
  std::string copy(input);
  uint64_t end = 0;
  for (const tier::TableCopyPlan::Patch& patch : plan->patches) {
    HF_CHECK(patch.at >= end);
    end = patch.at + patch.zeros + patch.bytes.size();
    HF_CHECK(end <= copy.size());
    copy.replace(patch.at, end - patch.at, std::string(patch.zeros, '\0') + patch.bytes);
  }
  tier::TableBytes copied(std::make_shared<FileInMemory>(copy), copy.size());
  const tier::TableSurvey again = tier::SurveyTable(copied, table);
  HF_CHECK(again.damage.empty());
  HF_CHECK(table.family ? EntriesOf(again) == EntriesOf(survey)
                        : EntriesOf(again) >= EntriesOf(survey));
}

void CheckBlocks(std::string_view input) {
  constexpr size_t kMostFlippedBytes = 256;
  tier::CheckDataBlock(tier::SealBlock(std::string(input)), 0, {}, "\xff");
  tier::ParseIndexBlock(input, /*has_suffixes=*/input.size() % 2 == 0);
  HF_CHECK(tier::MeasureBlock(input, /*may_be_padded=*/true).stored_bytes <= input.size());
  tier::GuessKeysOfBlock(std::string(input), input.size() <= kMostFlippedBytes);
  tier::FilterMayHave(input, "key");
}

}  // namespace

// The seeds have the pieces 1 to 6 of the value 1.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  tier::TableFacts table{
      .name = "000001.sst",
      .family = tier::kRows,
      .bytes = size,
      .smallest_key = std::string(tier::PieceEntryKey(1, 1).view()),
      .largest_key = std::string(tier::PieceEntryKey(6, tier::PieceEntryKey::kOffsetsId).view())};
  CheckTable(input, table);
  table.family.reset();
  CheckTable(input, table);
  CheckBlocks(input);
  return 0;
}
