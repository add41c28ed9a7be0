// The name lists of the tables of rows that were in use at one moment, and the two ways to read
// them. Both give what RocksDB would have given at that moment, but they ignore range deletions.
// Those hide only spaces that were dropped.
//
// A view never changes, and any thread may use it. One thread uses a cursor. Where a list is
// missing or broken, the caller has to ask RocksDB. It is private to snapshot/.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "snapshot/names/name_list.h"

namespace holdfast::snapshot {

struct NameView {
  struct Table {
    std::string name;
    std::string smallest_key;
    std::string largest_key;
    std::shared_ptr<const NameList> list;  // It is null if the table has none.

    bool IsListed() const { return list != nullptr && !list->is_broken(); }
  };
  using Run = std::vector<Table>;  // Its tables ascend.

  // Calls `take` with the newest entry of each of the ascending places that has one, in any order.
  // Returns the indexes of the places for which the lists have no answer, in ascending order.
  std::vector<size_t> Find(std::span<const std::string_view> places,
                           const NameList::TakeFound& take) const;

  std::vector<Run> runs;  // The newest comes first.
};

// Visits the newest entry of each place in order, unless that is a deletion.
class NameCursor {
 public:
  // It visits the places from `from` to before `end`.
  NameCursor(std::shared_ptr<const NameView> view, std::string_view from, std::string_view end);

  bool Valid() const { return !has_failed_ && !order_.empty() && entry().place < end_; }
  const NameEntry& entry() const { return order_.front()->entry; }
  void Next();
  // A list was missing or broken. The cursor has then visited the places before `resumption`.
  bool has_failed() const { return has_failed_; }
  std::string resumption() const { return has_passed_ ? passed_ + '\0' : passed_; }

 private:
  struct Source {
    std::span<const NameView::Table> tables;  // The first is being read.
    size_t next_block = 0;
    size_t blocks_per_read = 1;
    std::string buffer = {};
    std::string_view rest = {};
    NameEntry entry = {};
  };

  bool Advance(Source& source);
  bool ReadBlocks(Source& source);
  void PassPlace();
  static bool ComesFirst(const Source* first, const Source* second);

  const std::shared_ptr<const NameView> view_;
  const std::string end_;
  std::vector<Source> sources_;  // They are in the order of the runs, and never move.
  std::vector<Source*> order_;   // These have an entry, and are sorted by ComesFirst.
  std::string passed_;           // It is the start until a place has been passed.
  bool has_passed_ = false;
  bool has_failed_ = false;
};

}  // namespace holdfast::snapshot
