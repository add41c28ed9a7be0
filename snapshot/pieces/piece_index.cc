#include "snapshot/pieces/piece_index.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"

namespace holdfast::snapshot {
namespace {

// No sum of two numbers below this one overflows.
constexpr uint64_t kSummaryNumberEnd = uint64_t{1} << 61;

bool ParseSummaryNumber(ByteParser& parser, uint64_t& value) {
  return parser.Varint(value) && value < kSummaryNumberEnd;
}

class PieceIndexCollector final : public rocksdb::TablePropertiesCollector {
 public:
  explicit PieceIndexCollector(PieceIndexBuilder& builder) : builder_(builder) {}

  const char* Name() const override { return "holdfast.PieceIndex"; }
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber,
                             uint64_t file_size) override {
    const std::optional<PieceEntryKey> parsed = PieceEntryKey::Parse({key.data(), key.size()});
    if (parsed && type == rocksdb::kEntryPut) builder_.Add(*parsed, value.size(), file_size);
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    properties->insert_or_assign(kPieceSummaryName, builder_.summary());
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  PieceIndexBuilder& builder_;
};

}  // namespace

std::optional<PieceSummary> PieceSummary::Parse(std::string_view bytes) {
  ByteParser parser(bytes);
  PieceSummary summary;
  uint64_t flags = 0;
  uint64_t segments = 0;
  if (!parser.Varint(flags) || flags > 1 || !ParseSummaryNumber(parser, summary.last) ||
      !ParseSummaryNumber(parser, summary.plain_bytes) ||
      !ParseSummaryNumber(parser, summary.offsets_at) || !parser.Varint(segments) ||
      segments == 0 || segments > bytes.size())
    return std::nullopt;
  summary.recompressed = flags == 1;
  summary.segments.reserve(segments);
  for (Segment segment; summary.segments.size() < segments; summary.segments.push_back(segment)) {
    uint64_t step = 0;
    uint64_t length = 0;
    if (!ParseSummaryNumber(parser, step) || !parser.Varint(length) || step == 0 ||
        length > 32 * kPiecesPerSegment)
      return std::nullopt;
    segment = {.first = segment.first + step, .end = segment.end + length};
    if (segment.first > summary.last) return std::nullopt;
  }
  summary.ranges = parser.rest();
  return summary;
}

std::optional<EntryPlace> FindInSegment(std::string_view segment, uint64_t first, uint64_t number) {
  ByteParser parser(segment);
  EntryPlace place;
  if (!parser.Varint(place.at)) return std::nullopt;
  for (uint64_t step = 0; parser.Varint(step) && parser.Varint(place.bytes);
       place.at += place.bytes) {
    first += step;
    if (first == number) return place;
    if (first > number) break;
  }
  return std::nullopt;
}

void PieceIndexBuilder::Add(const PieceEntryKey& key, uint64_t value_bytes, uint64_t block_at) {
  HF_CHECK(summary_.empty());
  HF_CHECK(block_at >= block_at_);
  if (block_at != block_at_) next_at_ = block_at_ = block_at;
  const uint64_t header_bytes = EntryHeaderBytes(value_bytes);
  if (key.value_id() == PieceEntryKey::kOffsetsId) {
    Summarize(key.number(), next_at_ + header_bytes);
    return;
  }
  pieces_.push_back({key.number(), key.value_id(), header_bytes + value_bytes});
  positions_.push_back(next_at_);
  next_at_ += header_bytes + value_bytes;
}

// The place of the last entry of a block includes the end of the block.
std::string PieceIndexBuilder::EncodeOffsets() {
  HF_CHECK(segments_.empty() && positions_.size() == pieces_.size());
  positions_.push_back(next_at_);
  std::string offsets;
  for (size_t from = 0; from < pieces_.size(); from += kPiecesPerSegment) {
    AppendVarint(offsets, positions_[from]);
    for (size_t i = from; i < std::min<size_t>(from + kPiecesPerSegment, pieces_.size()); ++i) {
      AppendVarint(offsets, i == from ? 0 : pieces_[i].number - pieces_[i - 1].number);
      AppendVarint(offsets, positions_[i + 1] - positions_[i]);
    }
    segments_.push_back({.first = pieces_[from].number, .end = offsets.size()});
  }
  return offsets;
}

void PieceIndexBuilder::Summarize(uint64_t last, uint64_t offsets_at) {
  if (segments_.empty()) return;
  HF_CHECK(last >= pieces_.back().number && offsets_at > positions_.front());
  AppendVarint(summary_, recompressed_ ? 1 : 0);
  AppendVarint(summary_, last);
  AppendVarint(summary_, plain_bytes_);
  AppendVarint(summary_, offsets_at);
  AppendVarint(summary_, segments_.size());
  PieceSummary::Segment previous;
  for (const PieceSummary::Segment& segment : segments_) {
    AppendVarint(summary_, segment.first - previous.first);
    AppendVarint(summary_, segment.end - previous.end);
    previous = segment;
  }
  AppendPieceRanges(summary_, segments_.front().first, std::exchange(pieces_, {}));
}

rocksdb::TablePropertiesCollector* PieceIndexFactory::CreateTablePropertiesCollector(Context) {
  HF_CHECK(builder_ != nullptr);
  return std::make_unique<PieceIndexCollector>(*builder_).release();
}

}  // namespace holdfast::snapshot
