#include "snapshot/pieces/piece_marks.h"

#include <algorithm>
#include <bit>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/format/cold_row.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kGroupsPerIndexEntry = 32;
constexpr uint64_t kMarksPerWord = 64;

// A size is stored in one byte: five bits of exponent and three of mantissa.
char SizeCodeOf(uint64_t bytes) {
  bytes = std::clamp<uint64_t>(bytes, 8, UINT32_MAX);
  const auto exponent = static_cast<uint64_t>(std::bit_width(bytes)) - 4;
  return static_cast<char>(exponent << 3 | (bytes >> exponent & 7));
}

uint64_t SizeOfCode(uint64_t code) { return (8 + (code & 7)) << (code >> 3); }

// Nodes are much smaller than pages and die sooner. A range has pieces of similar size, so that the
// marks tell how many bytes are dead.
bool ContinuesRange(const ListedPiece& first, const ListedPiece& piece, uint64_t count) {
  return piece.number == first.number + count && piece.bytes <= 2 * first.bytes &&
         first.bytes <= 2 * piece.bytes;
}

std::string RangesOfValue(uint64_t next, std::span<const ListedPiece> pieces) {
  std::string out;
  while (!pieces.empty()) {
    const ListedPiece& first = pieces.front();
    uint64_t count = 0;
    uint64_t bytes = 0;
    while (count < pieces.size() && ContinuesRange(first, pieces[count], count))
      bytes += pieces[count++].bytes;
    HF_CHECK(count > 0 && first.number >= next);
    AppendVarint(out, (first.number - next) << 1 | (count > 1 ? 1U : 0U));
    if (count > 1) AppendVarint(out, count);
    out.push_back(SizeCodeOf(bytes / count));
    next = first.number + count;
    pieces = pieces.subspan(count);
  }
  return out;
}

}  // namespace

void AppendPieceRanges(std::string& out, uint64_t first, std::vector<ListedPiece> pieces) {
  std::ranges::stable_sort(pieces, {}, &ListedPiece::value_id);
  uint64_t previous_id = 0;
  for (auto from = pieces.begin(); from != pieces.end();) {
    const auto end =
        std::ranges::upper_bound(from, pieces.end(), from->value_id, {}, &ListedPiece::value_id);
    HF_CHECK(from->value_id > previous_id);
    const std::string ranges = RangesOfValue(first, {from, end});
    AppendVarint(out, from->value_id - previous_id);
    AppendVarint(out, static_cast<uint64_t>(end - from));
    AppendVarint(out, ranges.size());
    out += ranges;
    previous_id = from->value_id;
    from = end;
  }
}

// Calls `visit(slot, number, bytes)` until it returns false. Returns true if it has seen them all
// and the ranges are well-formed.
template <typename Visit>
bool PieceMarks::ForEachPiece(const Group& group, const Visit& visit) const {
  ByteParser parser(group.ranges);
  uint64_t number = first_;
  uint64_t seen = 0;
  while (!parser.rest().empty()) {
    uint64_t gap = 0;
    uint64_t count = 1;
    uint64_t code = 0;
    if (!parser.Varint(gap) || ((gap & 1) != 0 && !parser.Varint(count)) ||
        !parser.Fixed(code, 1) || count == 0 || count > group.pieces - seen)
      return false;
    number += gap >> 1;
    for (const uint64_t end = seen + count; seen < end; ++seen, ++number) {
      if (!visit(group.first_slot + seen, number, SizeOfCode(code))) return false;
    }
  }
  return seen == group.pieces;
}

std::unique_ptr<PieceMarks> PieceMarks::Parse(std::string_view bytes, uint64_t first, uint64_t last,
                                              uint64_t most_pieces) {
  std::unique_ptr<PieceMarks> marks(new PieceMarks(bytes, first));
  if (!marks->Index(last, most_pieces)) return nullptr;
  return marks;
}

bool PieceMarks::Index(uint64_t last, uint64_t most_pieces) {
  size_t groups = 0;
  size_t parsed = 0;
  for (Group group = First(); group.value_id != 0; group = After(group)) {
    const auto count = [&](uint64_t, uint64_t number, uint64_t bytes) {
      piece_bytes_ += bytes;
      return number <= last;
    };
    if (group.value_id <= last_listed_id_ || group.value_id > uint64_t{INT64_MAX} ||
        group.pieces == 0 || group.pieces > most_pieces - pieces_ || !ForEachPiece(group, count))
      return false;
    if (groups++ % kGroupsPerIndexEntry == 0) index_.push_back(group);
    last_listed_id_ = group.value_id;
    highest_value_id_ = std::max(highest_value_id_, ValueIdOf(group.value_id));
    pieces_ += group.pieces;
    if (IsChunkOwner(group.value_id) && group.pieces > ChunksOf(kLargeStringBytes))
      lists_large_string_ = true;
    parsed = EndOf(group);
  }
  index_.shrink_to_fit();
  marks_ = std::vector<std::atomic<uint64_t>>((pieces_ + kMarksPerWord - 1) / kMarksPerWord);
  return groups > 0 && parsed == bytes_.size();
}

size_t PieceMarks::EndOf(const Group& group) const {
  return static_cast<size_t>(group.ranges.data() - bytes_.data()) + group.ranges.size();
}

PieceMarks::Group PieceMarks::First() const { return After({.ranges = bytes_.substr(0, 0)}); }

PieceMarks::Group PieceMarks::After(const Group& group) const {
  const std::string_view rest = bytes_.substr(EndOf(group));
  Group next{.first_slot = group.first_slot + group.pieces};
  // Every read of a separate value passes many groups whose three numbers have one byte each.
  const auto byte = [rest](size_t at) -> uint64_t { return static_cast<uint8_t>(rest[at]); };
  if (rest.size() >= 3 && (byte(0) | byte(1) | byte(2)) < 0x80 && byte(2) <= rest.size() - 3)
    return {group.value_id + byte(0), next.first_slot, byte(1), {rest.data() + 3, byte(2)}};
  ByteParser parser(rest);
  uint64_t length = 0;
  if (!parser.Varint(next.value_id) || !parser.Varint(next.pieces) || !parser.Varint(length) ||
      !parser.Bytes(next.ranges, length))
    return {};
  next.value_id += group.value_id;
  return next;
}

PieceMarks::Group PieceMarks::From(uint64_t value_id) const {
  if (value_id > last_listed_id_) return {};
  HF_DCHECK(!index_.empty());
  const auto above = std::ranges::upper_bound(index_, value_id, {}, &Group::value_id);
  Group group = above == index_.begin() ? *above : *(above - 1);
  while (group.value_id < value_id) {
    group = After(group);
    HF_CHECK(group.value_id != 0);
  }
  return group;
}

bool PieceMarks::IsMarked(uint64_t slot) const {
  const uint64_t word = marks_[slot / kMarksPerWord].load(std::memory_order_relaxed);
  return (word >> (slot % kMarksPerWord) & 1) != 0;
}

void PieceMarks::MarkSlot(uint64_t slot, uint64_t bytes) {
  HF_CHECK(slot < pieces_);
  if (IsMarked(slot)) return;
  marks_[slot / kMarksPerWord].fetch_or(uint64_t{1} << (slot % kMarksPerWord));
  dead_bytes_.fetch_add(bytes);
  dead_pieces_.fetch_add(1);
}

void PieceMarks::AppendLive(uint64_t value_id, std::vector<ListedPiece>& pieces) const {
  const Group group = From(value_id);
  if (group.value_id != value_id) return;
  ForEachPiece(group, [&](uint64_t slot, uint64_t number, uint64_t bytes) {
    if (!IsMarked(slot)) pieces.push_back({number, value_id, bytes});
    return true;
  });
}

void PieceMarks::AppendLiveNumbers(std::vector<uint64_t>& numbers) const {
  for (Group group = First(); group.value_id != 0; group = After(group)) {
    const bool listed = ForEachPiece(group, [&](uint64_t slot, uint64_t number, uint64_t) {
      if (!IsMarked(slot)) numbers.push_back(number);
      return true;
    });
    HF_CHECK(listed);
  }
}

void PieceMarks::ForEachLiveValue(const std::function<void(uint64_t, double)>& take) const {
  for (Group group = First(); group.value_id != 0; group = After(group)) {
    uint64_t live_bytes = 0;
    ForEachPiece(group, [&](uint64_t slot, uint64_t, uint64_t bytes) {
      if (!IsMarked(slot)) live_bytes += bytes;
      return true;
    });
    if (live_bytes == 0) continue;
    take(ValueIdOf(group.value_id),
         static_cast<double>(live_bytes) / static_cast<double>(piece_bytes_));
  }
}

uint64_t PieceMarks::NextLiveValue(uint64_t from, uint64_t end) const {
  if (live_pieces() == 0) return end;
  for (Group group = From(from); group.value_id != 0 && group.value_id < end;
       group = After(group)) {
    for (uint64_t i = 0; i < group.pieces; ++i) {
      if (!IsMarked(group.first_slot + i)) return group.value_id;
    }
  }
  return end;
}

void PieceMarks::Mark(uint64_t value_id, std::span<const uint64_t> numbers) {
  HF_CHECK(value_id != 0 && !numbers.empty());
  const Group group = From(value_id);
  if (group.value_id != value_id) return;
  auto next = numbers.begin();
  ForEachPiece(group, [&](uint64_t slot, uint64_t number, uint64_t bytes) {
    while (next != numbers.end() && *next < number) ++next;
    if (next != numbers.end() && *next == number) MarkSlot(slot, bytes);
    return next != numbers.end();
  });
}

void PieceMarks::MarkValues(uint64_t first_id, uint64_t end_id) {
  for (Group group = From(first_id); group.value_id != 0 && group.value_id < end_id;
       group = After(group)) {
    ForEachPiece(group, [this](uint64_t slot, uint64_t, uint64_t bytes) {
      MarkSlot(slot, bytes);
      return true;
    });
  }
}

void PieceMarks::MarkAllBut(std::span<const uint64_t> numbers) {
  HF_CHECK(std::ranges::is_sorted(numbers));
  for (Group group = First(); group.value_id != 0; group = After(group)) {
    ForEachPiece(group, [&](uint64_t slot, uint64_t number, uint64_t bytes) {
      if (!std::ranges::binary_search(numbers, number)) MarkSlot(slot, bytes);
      return true;
    });
  }
}

double PieceMarks::LiveShare() const {
  const uint64_t dead = dead_bytes_.load();
  HF_CHECK(dead <= piece_bytes_);
  return static_cast<double>(piece_bytes_ - dead) / static_cast<double>(piece_bytes_);
}

uint64_t PieceMarks::MemoryBytes() const {
  return sizeof(*this) + index_.size() * sizeof(Group) + marks_.size() * sizeof(uint64_t);
}

}  // namespace holdfast::snapshot
