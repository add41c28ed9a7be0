#include "engine/commands/json/member_order.h"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "holdfast/check.h"

namespace holdfast::commands::documents {
namespace {

// Removes the entry of a key and returns its value. A key without an entry is its own value.
uint64_t TakeMapped(std::map<uint64_t, uint64_t>& map, uint64_t key) {
  const auto entry = map.extract(key);
  return entry ? entry.mapped() : key;
}

}  // namespace

void MemberOrder::Remove(uint64_t index) {
  HF_CHECK(index < first_size_ && size_ > 0);
  const uint64_t place = TakeMapped(place_of_, index);
  const uint64_t last = TakeMapped(member_at_, --size_);
  least_size_ = std::min(least_size_, size_);
  HF_CHECK(place <= size_);
  if (place == size_) return;
  member_at_[place] = last;
  place_of_[last] = place;
}

void MemberOrder::Append(std::string_view codes, uint64_t records) {
  const uint64_t member = first_size_ + new_members_++;
  member_at_[size_] = member;
  place_of_[member] = size_++;
  new_codes_ += codes;
  new_records_ += records;
}

// Finds the members that are replaced, and all from `least_size_` on.
Result<MemberOrder::Extents> MemberOrder::FindMembers(Editor& editor, uint64_t object) const {
  Extents extents;
  json::Children members = HF_TRY(editor.ChildrenOf(object));
  for (Record member; !members.AtEnd();) {
    if (!members.Next(editor.reader(), member)) return json::DamagedDocument();
    if (members.index() >= least_size_ || member_at_.contains(members.index()))
      extents[members.index()] = {members.position().rank, 1 + member.descendants};
  }
  return extents;
}

// Returns the number of records that have gone.
Result<uint64_t> MemberOrder::Rearrange(Editor& editor, const Extents& extents) const {
  if (extents.size() == 2 && member_at_.size() == 1 && member_at_.begin()->first < least_size_) {
    // One member is removed. It may be cheaper to move its successors behind the last member.
    const Extent gone = extents.begin()->second;
    const Extent last = extents.rbegin()->second;
    const uint64_t between = last.first - gone.first - gone.count;
    if (between < last.count) {
      HF_TRY_STATUS(editor.Copy(gone.first + gone.count, between, last.first + last.count));
      editor.Splice(gone.first, gone.count + between, {});
      return gone.count;
    }
  }
  uint64_t shift = 0;  // It is added to the ranks from `least_size_` on, and may wrap around.
  for (auto moved = std::make_reverse_iterator(member_at_.lower_bound(least_size_));
       moved != member_at_.rend(); ++moved) {
    HF_CHECK(moved->second >= least_size_);
    const Extent gone = extents.at(moved->first);
    const Extent source = extents.at(moved->second);
    editor.Splice(gone.first, gone.count, {});
    shift -= gone.count;
    HF_TRY_STATUS(editor.Copy(source.first + shift, source.count, gone.first));
    shift += source.count;
  }
  uint64_t erased = 0;
  for (const auto& [index, extent] : std::views::reverse(extents)) {
    if (index < least_size_) break;
    const auto place = place_of_.find(index);
    if (place != place_of_.end() && place->second >= least_size_) continue;
    editor.Splice(extent.first + shift, extent.count, {});
    erased += extent.count;
  }
  return erased - shift;
}

Result<int64_t> MemberOrder::Apply(Editor& editor, uint64_t object) const {
  const auto added = static_cast<int64_t>(new_records_);
  if (new_members_ > 0) {
    editor.Splice(HF_TRY(editor.RankOfChild(object, first_size_)), 0, new_codes_);
    HF_TRY_STATUS(editor.Recount(object, static_cast<int64_t>(new_members_), added));
  }
  const auto removed = static_cast<int64_t>(first_size_ + new_members_ - size_);
  if (removed == 0) return added;
  const Extents extents = HF_TRY(FindMembers(editor, object));
  const auto erased = static_cast<int64_t>(HF_TRY(Rearrange(editor, extents)));
  HF_CHECK(erased >= removed);
  HF_TRY_STATUS(editor.Recount(object, -removed, -erased));
  return added - erased;
}

}  // namespace holdfast::commands::documents
