// Merges segments of the spill log. It visits their keys in order, and gives the newest record of
// each key, which may be an erasure.
//
// One thread uses it, and the view entries that it was given outlive it. It stops being valid at
// an error, which `status` returns. It is private to snapshot/.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/rows/spill_view.h"

namespace holdfast::snapshot {

class SpillMerge {
 public:
  enum class Records : uint8_t { kAll, kProbes };

  explicit SpillMerge(Records records = Records::kAll) : records_(records) {}

  // Adds the segments from `first` to before `end`. Older segments are added first, and all of them
  // before the first Seek.
  void Add(const SpillView::Entry& entry, size_t first, size_t end);
  void Seek(SpaceId space, memtable::KeyOrder order);
  void Next();
  bool Valid() const { return status_ && current_.has_value(); }
  // The result refers to the merge until it moves.
  const SpilledRow& row() const { return sources_[current_->source].row; }
  const Status& status() const { return status_; }
  // So many records have been passed, including those that newer ones replace.
  size_t passed() const { return passed_; }
  // The positions of the wanted records that were passed over because they had been given up.
  const std::vector<std::pair<SpaceId, uint64_t>>& given_up() const { return given_up_; }

 private:
  struct Source {
    const SpillView::Entry* entry = nullptr;
    size_t segment = 0;
    size_t at = 0;  // It is the number of the current record.
    // The buffer has the records from `first_read` to before `end_read`.
    size_t first_read = 0;
    size_t end_read = 0;
    uint64_t ahead_bytes = 0;  // It doubles with each read, and a Seek resets it.
    std::string buffer = {};
    bool parsed = false;
    SpilledRow row = {};
  };
  struct Head {
    uint64_t order;
    SpaceId space;
    uint32_t source;
  };

  // Moves the source to its next wanted record, and puts it into the heap if there is one.
  void Enter(uint32_t source);
  void Advance(uint32_t source);
  Head Pop();
  void TakeFirst();
  bool IsAfter(const Head& first, const Head& second);
  std::string_view PlaceOf(const Head& head);
  Status Load(Source& source);

  const Records records_;
  std::vector<Source> sources_;
  std::vector<Head> heap_;
  std::optional<Head> current_;  // It is not in the heap.
  size_t passed_ = 0;
  std::vector<std::pair<SpaceId, uint64_t>> given_up_;
  Status status_;
};

}  // namespace holdfast::snapshot
