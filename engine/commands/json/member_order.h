// Removes members from an object and adds others, with the order that Redis gives them: a new
// member goes to the end, and the last member takes the place of one that is removed.
//
// The changes are collected first, so that any number of them needs one pass over the members. An
// order belongs to the thread of its editor. It fails only if the document is damaged.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "engine/commands/json/editor.h"
#include "holdfast/result.h"

namespace holdfast::commands::documents {

class MemberOrder {
 public:
  explicit MemberOrder(uint64_t members)
      : first_size_(members), size_(members), least_size_(members) {}

  // The index is the member's before any change. Each member is removed at most once.
  void Remove(uint64_t index);
  void Append(std::string_view codes, uint64_t records);
  // Changes the object and its record, but not its ancestors. Returns how many records it has
  // gained.
  Result<int64_t> Apply(Editor& editor, uint64_t object) const;

 private:
  struct Extent {
    uint64_t first = 0;
    uint64_t count = 0;
  };
  using Extents = std::map<uint64_t, Extent>;

  Result<Extents> FindMembers(Editor& editor, uint64_t object) const;
  Result<uint64_t> Rearrange(Editor& editor, const Extents& extents) const;

  // The new members get the numbers that follow the indexes of the old ones. The maps leave out the
  // old members that have not moved.
  std::map<uint64_t, uint64_t> member_at_;
  std::map<uint64_t, uint64_t> place_of_;
  const uint64_t first_size_;
  uint64_t size_;
  // The members that have moved come from this place or a later one, and are now before it.
  uint64_t least_size_;
  std::string new_codes_;
  uint64_t new_records_ = 0;
  uint64_t new_members_ = 0;
};

}  // namespace holdfast::commands::documents
