#include "snapshot/sstable/table_pieces.h"

#include <algorithm>
#include <memory>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/pieces/piece_index.h"

namespace holdfast::snapshot {
namespace {

// The checksum of a piece does not cover its sequence number. No other table has the key, so 0
// does.
std::string PieceKeyWithSuffix(std::string_view key) {
  std::string whole(key);
  AppendFixed(whole, 1, kKeySuffixBytes);
  return whole;
}

// Each entry begins with the lengths of its shared prefix and of its key, which are 0 and 24.
void AddIntactPieces(std::string_view damaged, const LostSpan& span, TableBlockBuilder& block) {
  constexpr std::string_view kEntryStart("\0\x18", 2);
  std::string lowest = span.first;
  for (size_t at = 0; (at = damaged.find(kEntryStart)) != std::string_view::npos;) {
    ByteParser parser(damaged.substr(at + kEntryStart.size()));
    damaged.remove_prefix(at + 1);
    uint64_t value_bytes = 0;
    std::string_view whole_key;
    std::string_view value;
    if (!parser.Varint(value_bytes) ||
        !parser.Bytes(whole_key, PieceEntryKey::kBytes + kKeySuffixBytes) ||
        !parser.Bytes(value, value_bytes))
      continue;
    const std::string_view key = WithoutKeySuffix(whole_key);
    if (key < lowest || key > span.last) continue;
    const PieceEntryKey piece = *PieceEntryKey::Parse(key);
    if (piece.value_id() == PieceEntryKey::kOffsetsId || !CheckedRecord(piece, value)) continue;
    block.Add(PieceKeyWithSuffix(key), value);
    lowest = std::string(key) + '\0';
    damaged = parser.rest();
  }
}

bool IsListablePiece(const std::optional<PieceEntryKey>& key) {
  return key && key->number() != 0 && key->value_id() != 0 &&
         key->value_id() <= uint64_t{INT64_MAX};
}

}  // namespace

// The offsets are only hints, so the last entry is restored without them.
std::vector<RebuiltBlock> RebuildPieceBlocks(TableBytes& bytes, const TableFacts& table,
                                             const TableSurvey& survey) {
  std::vector<RebuiltBlock> rebuilt;
  const bool has_last_entry = std::ranges::any_of(survey.blocks, [&](const IntactBlock& block) {
    return WithoutKeySuffix(block.last_key) == table.largest_key;
  });
  for (const TableGap& gap : survey.gaps) {
    const bool needs_last_entry = !has_last_entry && &gap == &survey.gaps.back() &&
                                  (survey.blocks.empty() || survey.blocks.back().place.at < gap.at);
    HF_CHECK(gap.at <= gap.end && (!survey.layout.index || gap.blocks.size() == 1));
    TableBlockBuilder block(1);
    // With an index, each gap is one block.
    if (survey.layout.index) AddIntactPieces(bytes.Read(gap.at, gap.end - gap.at), gap.span, block);
    if (needs_last_entry) block.Add(PieceKeyWithSuffix(table.largest_key), {});
    if (block.bytes() == kLeastBlockBytes) continue;
    const BlockPlace place =
        gap.blocks.empty() ? BlockPlace{gap.at, block.bytes()} : gap.blocks.back();
    if (block.bytes() <= place.bytes)
      rebuilt.push_back({place.at, SealBlock(block.Finish(place.bytes))});
  }
  return rebuilt;
}

KeptPieces::KeptPieces(TableBytes& bytes, const TableSurvey& survey,
                       const std::vector<RebuiltBlock>& rebuilt) {
  uint64_t block_at = 0;
  const auto take = [&](std::string_view whole_key, std::string_view value) {
    const std::optional<PieceEntryKey> key = PieceEntryKey::Parse(WithoutKeySuffix(whole_key));
    last_block_at_ = std::max(last_block_at_, block_at);
    if (IsListablePiece(key) && !value.empty())
      pieces_.push_back({key->number(), key->value_id(), value.size(), block_at});
  };
  for (const IntactBlock& block : survey.blocks) {
    block_at = block.place.at;
    ReadDataBlock(bytes, block.place, take);
  }
  for (const RebuiltBlock& block : rebuilt) {
    block_at = block.at;
    HF_CHECK(ParseBlock(UnpackBlock(block.stored).value(), take));
  }
  std::ranges::stable_sort(pieces_, {}, &Piece::number);
  pieces_.erase(std::ranges::unique(pieces_, {}, &Piece::number).begin(), pieces_.end());
}

// A summary cannot be empty, so it lists the first piece even if all are lost.
std::string KeptPieces::Summary(const TableFacts& table) const {
  const std::optional<PieceEntryKey> first = PieceEntryKey::Parse(table.smallest_key);
  const std::optional<PieceEntryKey> last = PieceEntryKey::Parse(table.largest_key);
  if (!IsListablePiece(first) || !last || last->value_id() != PieceEntryKey::kOffsetsId) return {};
  HF_CHECK(pieces_.empty() || pieces_.back().block_at <= last_block_at_);
  uint64_t plain_bytes = 1;
  for (const Piece& piece : pieces_) plain_bytes += piece.value_bytes;
  PieceIndexBuilder index(plain_bytes, /*recompressed=*/false);
  if (pieces_.empty()) index.Add(*first, 1, 0);
  for (const Piece& piece : pieces_)
    index.Add(PieceEntryKey(piece.number, piece.value_id), piece.value_bytes, piece.block_at);
  index.Add(*last, index.EncodeOffsets().size(), last_block_at_);
  return index.summary();
}

std::optional<std::vector<uint64_t>> KeptPieces::LostValues(
    std::string_view summary, const std::vector<TableGap>& gaps) const {
  const std::optional<PieceSummary> parsed = PieceSummary::Parse(summary);
  if (!parsed) return std::nullopt;
  const std::unique_ptr<PieceMarks> marks =
      PieceMarks::Parse(parsed->ranges, parsed->segments.front().first, parsed->last,
                        parsed->segments.size() * kPiecesPerSegment);
  if (marks == nullptr) return std::nullopt;
  const auto is_lost = [&](const ListedPiece& piece) {
    if (std::ranges::binary_search(pieces_, piece.number, {}, &Piece::number)) return false;
    const PieceEntryKey key(piece.number, piece.value_id);
    return std::ranges::any_of(gaps, [&](const TableGap& gap) {
      return key.view() >= gap.span.first && key.view() <= gap.span.last;
    });
  };
  std::vector<uint64_t> ids;
  for (uint64_t id = 0; (id = marks->NextLiveValue(id + 1, UINT64_MAX)) != UINT64_MAX;) {
    std::vector<ListedPiece> listed;
    marks->AppendLive(id, listed);
    if (std::ranges::any_of(listed, is_lost)) ids.push_back(ValueIdOf(id));
  }
  return ids;
}

}  // namespace holdfast::snapshot
