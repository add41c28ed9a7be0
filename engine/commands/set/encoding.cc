#include "engine/commands/set/encoding.h"

#include <algorithm>
#include <utility>

#include "holdfast/number.h"
#include "memtable/types/set_algebra.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::ElementText;
using memtable::ReadElement;
using memtable::ValueType;

EncodingOfAddition::EncodingOfAddition(const CommandContext& ctx, const CollectionView& before,
                                       std::span<const std::string_view> members)
    : integers_(LimitsOf(ctx, ValueType::kSet, true)),
      others_(LimitsOf(ctx, ValueType::kSet, false)),
      members_(members) {
  const bool many_integers = std::cmp_greater(members.size(), integers_.items);
  from_integers_ = before.size() == 0 ? ParseInteger(members[0]) && !many_integers
                                      : before.Has(memtable::kAllIntegers);
  too_many_ = from_integers_ ? many_integers : std::cmp_greater(members.size(), others_.items);
}

void EncodingOfAddition::Note(memtable::CollectionEditor& editor) const {
  if (editor.view().Has(memtable::kLargeEncoding)) return;
  if (!from_integers_) editor.SetShape(memtable::kAllIntegers, false);
  const CollectionView set = editor.view();
  const bool integers = set.Has(memtable::kAllIntegers);
  const bool large = too_many_ ||
                     std::cmp_greater(set.size(), integers ? integers_.items : others_.items) ||
                     (!integers && HasLong(set, editor.order()));
  if (large) editor.SetShape(memtable::kLargeEncoding, true);
}

// Of integers the length counts only once another member has come.
bool EncodingOfAddition::HasLong(const CollectionView& set,
                                 const memtable::PageOrder& order) const {
  bool found = std::ranges::any_of(
      members_, [this](std::string_view member) { return others_.IsLong(member); });
  if (!from_integers_) return found;
  set.ForEachItem(order, [&](const char* member) {
    found = found || others_.IsLong(ElementText(ReadElement(member)).view());
  });
  return found;
}

uint8_t ShapeOfNewSet(const CommandContext& ctx, const memtable::MemberList& members,
                      bool integers) {
  integers = integers && members.all_integers();
  const EncodingLimits limits = LimitsOf(ctx, ValueType::kSet, integers);
  bool large = std::cmp_greater(members.size(), limits.items);
  for (size_t i = 0; i < members.size() && !integers && !large; ++i)
    large = limits.IsLong(ElementText(ReadElement(members[i])).view());
  return static_cast<uint8_t>((integers ? memtable::kAllIntegers : 0) |
                              (large ? memtable::kLargeEncoding : 0));
}

uint8_t ShapeOfCopiedSet(const CommandContext& ctx, const CollectionView& set) {
  const EncodingLimits others = LimitsOf(ctx, ValueType::kSet, false);
  bool integers = true;
  bool has_long = false;
  memtable::TakeDifference({&set, 1}, OrderIn(ctx, ValueType::kSet), [&](size_t, const char* code) {
    integers = integers && ReadElement(code).is_integer;
    has_long = has_long || others.IsLong(ElementText(ReadElement(code)).view());
    return integers || (!has_long && std::cmp_less_equal(set.size(), others.items));
  });
  const bool large = std::cmp_greater(set.size(), LimitsOf(ctx, ValueType::kSet, integers).items) ||
                     (!integers && has_long);
  return static_cast<uint8_t>((integers ? memtable::kAllIntegers : 0) |
                              (large ? memtable::kLargeEncoding : 0));
}

}  // namespace holdfast::commands
