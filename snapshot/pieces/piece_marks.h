// PieceMarks lists a piece table's pieces by value, and marks the dead ones. The list is stored in
// the table as ranges of numbers (formats.md, "Piece tables"). The marks are not stored.
//
// Any thread may read it, while one thread at a time adds marks. Nothing here uses the disk. It is
// private to snapshot/.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::snapshot {

// Stored on disk: the chunks of a separate string are listed under its value id with this bit. The
// pages that a change of the string adds have the id alone, so a sweep of them meets no chunk.
inline constexpr uint64_t kChunkOwnerBit = uint64_t{1} << 62;
constexpr uint64_t ChunkOwnerOf(uint64_t value_id) { return value_id | kChunkOwnerBit; }
constexpr bool IsChunkOwner(uint64_t listed_id) { return listed_id >= kChunkOwnerBit; }
constexpr uint64_t ValueIdOf(uint64_t listed_id) { return listed_id & ~kChunkOwnerBit; }

struct ListedPiece {
  uint64_t number = 0;
  uint64_t value_id = 0;
  uint64_t bytes = 0;  // This is its size in the table. PieceMarks returns an estimate.
};

// Appends the ranges of a table whose first number is `first`. The numbers of the pieces ascend.
void AppendPieceRanges(std::string& out, uint64_t first, std::vector<ListedPiece> pieces);

class PieceMarks {
 public:
  // The bytes must outlive the result. It is null unless they are the ranges of at most
  // `most_pieces` pieces, whose numbers lie between `first` and `last`.
  static std::unique_ptr<PieceMarks> Parse(std::string_view bytes, uint64_t first, uint64_t last,
                                           uint64_t most_pieces);

  // Returns true if the table has pieces with this id, whether or not they are marked.
  bool Lists(uint64_t value_id) const { return From(value_id).value_id == value_id; }
  bool ListsChunks() const { return IsChunkOwner(last_listed_id_); }
  bool ListsLargeString() const { return lists_large_string_; }
  // Such a table is either alive or dead, so it is never rewritten.
  bool ListsOnlyOneString() const {
    return IsChunkOwner(index_.front().value_id) && index_.front().pieces == pieces_;
  }
  // Appends the pieces of a value that are not marked, in the order of their numbers.
  void AppendLive(uint64_t value_id, std::vector<ListedPiece>& pieces) const;
  // Appends the numbers of all pieces that are not marked, in no particular order.
  void AppendLiveNumbers(std::vector<uint64_t>& numbers) const;
  // Calls `take` with each value that has pieces without a mark, and with their share of the table.
  void ForEachLiveValue(const std::function<void(uint64_t value_id, double share)>& take) const;
  // Returns the lowest id from `from` on that has a piece without a mark, or `end` if no id below
  // `end` has one.
  uint64_t NextLiveValue(uint64_t from, uint64_t end) const;

  // The numbers ascend. Those that the table does not have for this value are ignored.
  void Mark(uint64_t value_id, std::span<const uint64_t> numbers);
  void MarkValues(uint64_t first_id, uint64_t end_id);
  // Marks every piece but those with these numbers, which ascend.
  void MarkAllBut(std::span<const uint64_t> numbers);

  uint64_t highest_value_id() const { return highest_value_id_; }
  uint64_t pieces() const { return pieces_; }
  uint64_t live_pieces() const { return pieces_ - dead_pieces_.load(); }
  // The share of the table's bytes that is not marked, from 0 to 1.
  double LiveShare() const;
  uint64_t MemoryBytes() const;

 private:
  // The pieces of one value. Each piece has a slot, which is the index of its mark.
  struct Group {
    uint64_t value_id = 0;  // It is 0 after the last group.
    uint64_t first_slot = 0;
    uint64_t pieces = 0;
    std::string_view ranges = {};
  };

  PieceMarks(std::string_view bytes, uint64_t first) : bytes_(bytes), first_(first) {}
  bool Index(uint64_t last, uint64_t most_pieces);
  size_t EndOf(const Group& group) const;
  Group First() const;
  Group After(const Group& group) const;
  Group From(uint64_t value_id) const;
  template <typename Visit>
  bool ForEachPiece(const Group& group, const Visit& visit) const;
  bool IsMarked(uint64_t slot) const;
  void MarkSlot(uint64_t slot, uint64_t bytes);

  const std::string_view bytes_;
  const uint64_t first_;
  std::vector<Group> index_;  // It has some of the groups, and searches start from them.
  uint64_t last_listed_id_ = 0;
  uint64_t highest_value_id_ = 0;  // It does not have kChunkOwnerBit.
  uint64_t pieces_ = 0;
  uint64_t piece_bytes_ = 0;
  bool lists_large_string_ = false;
  std::vector<std::atomic<uint64_t>> marks_;
  std::atomic<uint64_t> dead_pieces_{0};
  std::atomic<uint64_t> dead_bytes_{0};
};

}  // namespace holdfast::snapshot
