#include "snapshot/sstable/table_survey.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/sstable/table_block_search.h"

namespace holdfast::snapshot {
namespace {

constexpr uint64_t kSurveyReadBytes = uint64_t{1} << 20;

std::string KeyAfter(std::string_view key) { return std::string(key) + '\0'; }

void SurveyByIndex(TableBytes& bytes, const TableFacts& table, TableSurvey& survey) {
  const std::string* previous = nullptr;
  for (const auto& [separator, place] : *survey.layout.index) {
    HF_CHECK(place.end() <= table.bytes);
    const std::string& lowest = previous != nullptr ? *previous : table.smallest_key;
    if (auto block = CheckDataBlock(bytes.Read(place.at, place.stored_bytes()), place.at, lowest,
                                    separator)) {
      survey.blocks.push_back(*std::move(block));
    } else {
      const std::string first = previous != nullptr ? KeyAfter(lowest) : lowest;
      survey.gaps.push_back(
          {place.at, place.end(), {std::min(first, separator), separator}, {place}});
    }
    previous = &separator;
  }
}

// Without the index, the blocks are found by their checksums. A checksum does not prove that a
// block belongs to this table, because a misdirected write can bring whole blocks of an older one.
// So a run of adjacent blocks counts only if it begins or ends the table's data.
class TableBlockScan {
 public:
  TableBlockScan(TableBytes& bytes, const TableFacts& table, const TableLayout& layout)
      : bytes_(bytes),
        table_(table),
        data_end_(layout.data_end),
        limit_(layout.data_end.value_or(layout.data_limit)) {}

  void Run(TableSurvey& survey) {
    std::vector<IntactBlock> front = RunFrom(0, table_.smallest_key);
    std::vector<IntactBlock> back;
    if (EndsData(front) || (front.empty() && data_end_ == 0U)) {
      survey.blocks = std::move(front);
      return;
    }
    if (!BeginsData(front)) front.clear();
    const std::string_view before = LastKeyOf(front);
    const std::string first = before.empty() ? table_.smallest_key : KeyAfter(before);
    const uint64_t gap_at = front.empty() ? 0 : front.back().place.end();
    for (uint64_t at = gap_at; !EndsData(back) && at < std::min(limit_, bytes_.size());) {
      back = RunFrom(at, before.empty() ? table_.smallest_key : before, /*is_guess=*/true);
      at = back.empty() ? at + 1 : back.back().place.end();
    }
    if (!EndsData(back)) back.clear();
    const std::string_view after = FirstKeyOf(back);
    const std::string last = after.empty() ? table_.largest_key : std::string(after);
    const uint64_t gap_end = back.empty() ? data_end_.value_or(gap_at) : back.front().place.at;
    HF_CHECK(gap_at <= gap_end && gap_end <= limit_);
    survey.gaps.push_back({gap_at, gap_end, {std::min(first, last), last}});
    survey.blocks = std::move(front);
    std::ranges::move(back, std::back_inserter(survey.blocks));
  }

 private:
  using Blocks = std::vector<IntactBlock>;

  static std::string_view FirstKeyOf(const Blocks& run) {
    const auto found = std::ranges::find_if(run, [](auto& block) { return block.entries != 0; });
    return found == run.end() ? std::string_view() : WithoutKeySuffix(found->first_key);
  }
  static std::string_view LastKeyOf(const Blocks& run) {
    const auto found =
        std::find_if(run.rbegin(), run.rend(), [](auto& block) { return block.entries != 0; });
    return found == run.rend() ? std::string_view() : WithoutKeySuffix(found->last_key);
  }
  bool BeginsData(const Blocks& run) const {
    return !run.empty() && (run.front().entries == 0 || FirstKeyOf(run) == table_.smallest_key);
  }
  bool EndsData(const Blocks& run) const {
    // A table of pieces has no range deletions, so its largest key is always its last entry.
    if (run.empty() || (!table_.family && LastKeyOf(run) != table_.largest_key)) return false;
    return run.back().place.end() == limit_ || (!data_end_ && LastKeyOf(run) == table_.largest_key);
  }

  Blocks RunFrom(uint64_t at, std::string_view lowest, bool is_guess = false) {
    Blocks run;
    while (at < limit_ && !EndsData(run)) {
      const uint64_t stored = Measure(at, is_guess && run.empty());
      if (stored == 0) break;
      HF_CHECK(stored <= limit_ - at);
      const std::string_view last = LastKeyOf(run);
      auto block = CheckDataBlock(bytes_.Read(at, stored), at, last.empty() ? lowest : last,
                                  table_.largest_key);
      if (!block) break;
      run.push_back(*std::move(block));
      at += stored;
    }
    return run;
  }

  // Where a block is only guessed, long blocks are not looked for. That would read too much.
  uint64_t Measure(uint64_t at, bool is_guess) {
    HF_CHECK(at < limit_);
    const uint64_t rest = limit_ - at;
    uint64_t wanted = std::min(rest, kSurveyReadBytes / 4);
    while (true) {
      const MeasuredBlock found = MeasureBlock(bytes_.Read(at, wanted), !is_guess);
      if (found.stored_bytes != 0 || is_guess || found.needed_bytes <= wanted || wanted == rest)
        return found.stored_bytes;
      wanted = std::min(rest, 4 * wanted);
    }
  }

  TableBytes& bytes_;
  const TableFacts& table_;
  const std::optional<uint64_t> data_end_;
  const uint64_t limit_;
};

}  // namespace

uint64_t TableSurvey::IntactBytes() const {
  uint64_t bytes = 0;
  for (const IntactBlock& block : blocks) bytes += block.place.stored_bytes();
  return bytes;
}

std::optional<IntactBlock> CheckDataBlock(std::string_view stored, uint64_t at,
                                          std::string_view lowest, std::string_view highest) {
  constexpr uint64_t kDeletionType = 0;
  constexpr uint64_t kValueType = 1;
  const std::optional<std::string> contents = UnpackBlock(stored);
  if (!contents) return std::nullopt;
  IntactBlock block{.place = {at, stored.size() - kBlockTrailerBytes}};
  bool valid = true;
  const auto take = [&](std::string_view key, std::string_view value) {
    const std::string_view plain = WithoutKeySuffix(key);
    uint64_t suffix = 0;
    valid = valid && !plain.empty() && ByteParser(key.substr(plain.size())).Fixed(suffix) &&
            (suffix & 0xff) <= kValueType && plain <= highest &&
            plain >= (block.entries == 0 ? lowest : WithoutKeySuffix(block.last_key));
    if (block.entries++ == 0) block.first_key = key;
    block.last_key = key;
    if ((suffix & 0xff) == kDeletionType) ++block.deletions;
    block.key_bytes += key.size();
    block.value_bytes += value.size();
    block.has_sequence_numbers = block.has_sequence_numbers || suffix >> 8 != 0;
  };
  if (!ParseBlock(*contents, take) || !valid) return std::nullopt;
  return block;
}

TableSurvey SurveyTable(TableBytes& bytes, const TableFacts& table,
                        std::optional<uint64_t> data_end) {
  TableSurvey survey;
  bytes.SetReadAhead(kSurveyReadBytes);
  TableLayout& layout = survey.layout = ReadTableLayout(bytes, table);
  survey.damage = layout.damage;
  if (!layout.data_end && data_end && *data_end < table.bytes) layout.data_end = data_end;
  if (layout.is_foreign) {
    survey.gaps.push_back(
        {0, layout.data_end.value_or(0), {table.smallest_key, table.largest_key}});
  } else if (layout.index) {
    SurveyByIndex(bytes, table, survey);
  } else {
    TableBlockScan(bytes, table, layout).Run(survey);
  }
  if (survey.damage.empty() && !survey.gaps.empty()) {
    HF_CHECK(layout.index);
    survey.damage = fmt::format("{} of its {} data blocks failed the check, the first at offset {}",
                                survey.gaps.size(), layout.index->size(), survey.gaps.front().at);
  }
  HF_CHECK(survey.blocks.empty() || survey.blocks.back().place.end() <= table.bytes);
  if (!survey.damage.empty() && bytes.has_bad_sectors())
    survey.damage = "the disk cannot read parts of it, and " + survey.damage;
  return survey;
}

bool ReadDataBlock(TableBytes& bytes, const BlockPlace& place, const TakeBlockEntry& take) {
  const auto contents = UnpackBlock(bytes.Read(place.at, place.stored_bytes()));
  return contents && ParseBlock(*contents, take);
}

}  // namespace holdfast::snapshot
