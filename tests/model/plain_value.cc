#include "tests/model/plain_value.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <optional>
#include <utility>

#include "memtable/tree/tree_residency.h"
#include "memtable/types/hashed_items.h"
#include "memtable/types/list_items.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::model {

using memtable::CollectionEditor;
using memtable::CollectionView;
using memtable::ValueType;

namespace {

constexpr uint64_t kDistinctNames = 110;
constexpr uint64_t kRestlessNames = 12;
constexpr uint64_t kTexts = 400;
constexpr uint64_t kScores = 30;

std::string FieldOf(int number) { return fmt::format("f{}", number); }

// Only a few fields expire, so that the second tree of a hash comes and goes. None is ever due.
UnixMs ExpiryOf(int name, int text) {
  constexpr UnixMs kFarFuture = UnixMs{1} << 40;
  return name < static_cast<int>(kRestlessNames) && text % 8 == 0 ? kFarFuture + text % 3
                                                                  : memtable::kNoExpiry;
}

std::string NameIn(ValueType type, int number) {
  return type == ValueType::kHash ? FieldOf(number) : TextOf(number);
}

int Below(SeededRandom& random, size_t bound) { return static_cast<int>(random.Below(bound)); }

int NewText(ValueType type, SeededRandom& random) {
  if (type == ValueType::kSet) return 0;
  return Below(random, type == ValueType::kSortedSet ? kScores : kTexts);
}

Edit EditOfList(size_t size, SeededRandom& random) {
  const int text = Below(random, kTexts);
  const int last = static_cast<int>(size);
  const size_t what = random.Below(size == 0 ? 2 : 7);
  if (what == 0) return {Edit::What::kInsert, 0, text};
  if (what == 1) return {Edit::What::kInsert, last, text};
  if (what == 2) return {Edit::What::kInsert, Below(random, size + 1), text};
  if (what == 3) return {Edit::What::kSet, Below(random, size), text};
  if (what == 4) return {Edit::What::kCut, 0, 0};
  return {Edit::What::kCut, what == 5 ? last - 1 : Below(random, size), 0};
}

Edit EditOfNames(const PlainValue& value, SeededRandom& random) {
  // Some come and go, and their pages with them.
  const int name = Below(random, random.Below(2) == 0 ? kRestlessNames : kDistinctNames);
  // One that is there, or the next.
  const auto found = value.named.lower_bound(name);
  if (found != value.named.end() && random.Below(2) == 0)
    return {Edit::What::kErase, found->first, 0};
  return {Edit::What::kPut, name, NewText(value.type, random)};
}

Edit EditToGrow(const PlainValue& value, int near, SeededRandom& random) {
  if (value.type != ValueType::kList)
    return {Edit::What::kPut, Below(random, kDistinctNames), NewText(value.type, random)};
  // All go to one place, so that its nodes split.
  const int at = std::min(near, static_cast<int>(value.listed.size()));
  return {Edit::What::kInsert, at, Below(random, kTexts)};
}

Edit EditToShrink(const PlainValue& value, SeededRandom& random) {
  if (value.type == ValueType::kList)
    return {Edit::What::kCut, Below(random, value.listed.size()), 0};
  auto found = value.named.lower_bound(Below(random, kDistinctNames));
  if (found == value.named.end()) found = value.named.begin();
  return {Edit::What::kErase, found->first, 0};
}

Edit EditToTrim(size_t size, SeededRandom& random) {
  const int count = 1 + Below(random, size);
  const int last = static_cast<int>(size) - count;
  const int starts[] = {0, last, Below(random, static_cast<size_t>(last) + 1)};
  return {Edit::What::kTrim, starts[random.Below(std::size(starts))], count};
}

void TrimSortedSet(const Edit& edit, PlainValue& value) {
  std::vector<std::pair<int, int>> members(value.named.begin(), value.named.end());
  std::ranges::sort(members, {}, [](const std::pair<int, int>& member) {
    return std::pair(member.second, std::string_view(TextOf(member.first)));
  });
  for (int rank = edit.at; rank < edit.at + edit.text; ++rank)
    value.named.erase(members.at(static_cast<size_t>(rank)).first);
}

void EditList(const Edit& edit, CollectionEditor& list) {
  const auto at = static_cast<uint64_t>(edit.at);
  if (edit.what == Edit::What::kTrim) return list.EraseItems(at, static_cast<uint64_t>(edit.text));
  if (edit.what == Edit::What::kSet) return memtable::SetElement(list, at, TextOf(edit.text));
  if (edit.what == Edit::What::kCut) return list.EraseItems(at, 1);
  const uint64_t size = list.view().size();
  if (at == 0 || at == size) {
    const auto end = at == 0 ? memtable::ListEnd::kLeft : memtable::ListEnd::kRight;
    return memtable::PushElement(list, end, TextOf(edit.text));
  }
  memtable::InsertElement(list, at, TextOf(edit.text));
}

void EditSortedSet(const Edit& edit, CollectionEditor& editor) {
  if (edit.what == Edit::What::kTrim) {
    const auto first = static_cast<uint64_t>(edit.at);
    return memtable::EraseRange(editor, {first, first + static_cast<uint64_t>(edit.text)});
  }
  const std::string& member = TextOf(edit.at);
  const auto old = memtable::ScoreOf(editor.view(), editor.order().seed, member);
  if (edit.what == Edit::What::kErase) {
    if (old) memtable::EraseMember(editor, member, *old);
  } else if (old != edit.text) {
    memtable::PutScore(editor, member, old, edit.text);
  }
}

// Its number, if it is the text that this stands for; else -1.
int NumberOf(const memtable::Element& found, bool field) {
  const memtable::ElementText element(found);
  const std::string_view text = element.view();
  int number = -1;
  if (text.size() < 2) return -1;
  std::from_chars(text.data() + 1, text.data() + text.size(), number);
  if (number < 0 || static_cast<uint64_t>(number) >= std::max(kDistinctNames, kTexts)) return -1;
  return text == (field ? FieldOf(number) : TextOf(number)) ? number : -1;
}

int NumberOf(const char* code, bool field) { return NumberOf(memtable::ReadElement(code), field); }

// Returns an error message, or an empty string.
std::string ForEachItemOf(const memtable::PageTree& tree, memtable::ItemKind kind,
                          const std::function<void(const char* item)>& take) {
  const Status walked = memtable::ForEachPage(tree, [&](std::string_view run) -> Status {
    for (const char* item : memtable::ItemsIn(run, kind)) take(item);
    return {};
  });
  return walked ? "" : walked.error().message;
}

std::string DifferenceOfSecond(const memtable::PageTree& tree, const PlainValue& value) {
  const bool of_hash = value.type == ValueType::kHash;
  std::map<int, double> expected;
  for (const auto& [name, text] : value.named) {
    if (value.type == ValueType::kSortedSet) expected[name] = text;
    if (of_hash && ExpiryOf(name, text) != memtable::kNoExpiry)
      expected[name] = static_cast<double>(ExpiryOf(name, text));
  }
  std::map<int, double> found;
  const auto kind = memtable::KindOf(of_hash ? ValueType::kSortedSet : ValueType::kHash);
  std::string error = ForEachItemOf(tree, kind, [&](const char* item) {
    const char* behind = item + memtable::ElementBytes(item);
    found[NumberOf(of_hash ? behind : item, of_hash)] =
        memtable::ReadScore(of_hash ? item : behind);
  });
  if (!error.empty()) return error;
  return found == expected && tree.items() == found.size() ? "" : "other items in its second tree";
}

// Returns the text, the score or 0 of the item, or nothing if there is no such item.
std::optional<int> ReadItem(const CollectionView& view, const memtable::PageOrder& order,
                            ValueType type, int item) {
  if (type == ValueType::kList)
    return NumberOf(memtable::SpotAt(view, static_cast<uint64_t>(item) % view.size()).item(),
                    false);
  const std::string name = NameIn(type, item % static_cast<int>(kDistinctNames));
  if (type == ValueType::kSet)
    return memtable::HasName(view, order, name) ? std::optional(0) : std::nullopt;
  if (type == ValueType::kHash) {
    const auto found = memtable::ValueOfField(view, order.seed, name, memtable::kNoExpiry);
    return found ? std::optional(NumberOf(*found, false)) : std::nullopt;
  }
  const std::optional<double> score = memtable::ScoreOf(view, order.seed, name);
  return score ? std::optional(static_cast<int>(*score)) : std::nullopt;
}

}  // namespace

const std::string& TextOf(int number) {
  static const std::vector<std::string> kAll = [] {
    constexpr size_t kLengths[] = {20, 800, 1300, 1700};
    std::vector<std::string> texts;
    for (size_t i = 0; i < std::max(kDistinctNames, kTexts); ++i) {
      texts.push_back(fmt::format("t{}-", i));
      texts.back().resize(kLengths[i % std::size(kLengths)], static_cast<char>('a' + i % 26));
    }
    return texts;
  }();
  return kAll.at(static_cast<size_t>(number));
}

std::vector<Edit> RandomEdits(const PlainValue& value, SeededRandom& random) {
  std::vector<Edit> edits;
  PlainValue then = value;
  const auto add = [&](const Edit& edit) {
    Apply(edit, then);
    edits.push_back(edit);
  };
  const size_t style = random.Below(18);
  const int near = Below(random, value.size() + 1);
  if (style == 0) {
    for (size_t more = random.Below(70); more > 0; --more) add(EditToGrow(then, near, random));
  } else if (style == 1) {
    for (size_t left = random.Below(60); then.size() > left;) add(EditToShrink(then, random));
  } else if (style == 2 && value.size() > 0 &&
             (value.type == ValueType::kList || value.type == ValueType::kSortedSet)) {
    add(EditToTrim(value.size(), random));
  } else {
    for (size_t more = 1 + random.Below(3); more > 0; --more) {
      if (!edits.empty() && then.size() == 0) break;  // the key is gone
      add(value.type == ValueType::kList ? EditOfList(then.size(), random)
                                         : EditOfNames(then, random));
    }
  }
  return edits;
}

std::vector<Edit> EditsToFill(ValueType type, SeededRandom& random) {
  constexpr size_t kItemsOfThreeLevels = 1100;

  std::vector<Edit> edits;
  // Some are small, and some are about to outgrow their row.
  size_t size = random.Below(3) == 0 ? 1 + random.Below(60) : kDistinctNames - random.Below(40);
  if (type == ValueType::kList && random.Below(8) == 0) size += kItemsOfThreeLevels;
  for (int name = 0; std::cmp_less(name, size); ++name) {
    edits.push_back({type == ValueType::kList ? Edit::What::kInsert : Edit::What::kPut, name,
                     NewText(type, random)});
  }
  return edits;
}

void Apply(const Edit& edit, PlainValue& value) {
  const auto at = value.listed.begin() + (value.type == ValueType::kList ? edit.at : 0);
  switch (edit.what) {
    case Edit::What::kPut:
      value.named[edit.at] = edit.text;
      return;
    case Edit::What::kErase:
      value.named.erase(edit.at);
      return;
    case Edit::What::kInsert:
      value.listed.insert(at, edit.text);
      return;
    case Edit::What::kSet:
      *at = edit.text;
      return;
    case Edit::What::kCut:
      value.listed.erase(at);
      return;
    case Edit::What::kTrim:
      if (value.type != ValueType::kList) return TrimSortedSet(edit, value);
      value.listed.erase(at, at + edit.text);
      return;
  }
}

void Apply(const Edit& edit, CollectionEditor& editor, ValueType type) {
  if (type == ValueType::kList) return EditList(edit, editor);
  if (type == ValueType::kSortedSet) return EditSortedSet(edit, editor);
  const std::string name = NameIn(type, edit.at);
  const bool there = memtable::HasName(editor.view(), editor.order(), name);
  if (edit.what == Edit::What::kErase) {
    if (there) memtable::EraseName(editor, name);
  } else if (type == ValueType::kHash) {
    memtable::PutField(editor, name, TextOf(edit.text), ExpiryOf(edit.at, edit.text));
  } else if (!there) {
    memtable::AddMember(editor, name);
  }
}

int RandomItem(SeededRandom& random) { return Below(random, 20 * kDistinctNames); }

void WantItem(memtable::PageWants& wants, const memtable::Entry& entry,
              const memtable::HashSeed& seed, int item) {
  using memtable::WhichTree;
  const CollectionView view(&entry);
  const auto ahead = static_cast<memtable::ReadAhead>(item % 3);
  if (item / 3 % 3 == 0) {
    const auto order = memtable::PageOrder::Of(entry.type(), seed);
    wants.Probe([&] { static_cast<void>(ReadItem(view, order, entry.type(), item)); }, ahead);
  } else if (entry.type() == ValueType::kList) {
    const uint64_t rank = static_cast<uint64_t>(item) % view.size();
    wants.Ranks(WhichTree::kFirst, rank, rank + 1, ahead);
  } else {
    const std::string name = NameIn(entry.type(), item % static_cast<int>(kDistinctNames));
    wants.Key(entry.type() == ValueType::kSortedSet ? WhichTree::kSecond : WhichTree::kFirst,
              memtable::HashOfElement(seed, {.bytes = name}));
  }
}

std::string DifferenceAt(const CollectionView& view, const memtable::HashSeed& seed,
                         const PlainValue& value, int item) {
  std::optional<int> expected;
  if (value.type == ValueType::kList) {
    expected = value.listed[static_cast<size_t>(item) % value.size()];
  } else if (const auto found = value.named.find(item % static_cast<int>(kDistinctNames));
             found != value.named.end()) {
    expected = found->second;
  }
  const auto order = memtable::PageOrder::Of(value.type, seed);
  return ReadItem(view, order, value.type, item) == expected ? "" : "another item";
}

std::string DifferenceOf(const CollectionView& view, const PlainValue& value, Walk walk) {
  if (view.size() != value.size()) return fmt::format("{} items for {}", view.size(), value.size());
  const memtable::ItemKind kind = memtable::KindOf(value.type);
  std::vector<int> listed;
  std::map<int, int> named;
  const auto take = [&](const char* item) {
    const int number = NumberOf(memtable::NameOfItem(item, kind), value.type == ValueType::kHash);
    if (value.type == ValueType::kList) {
      listed.push_back(number);
    } else if (value.type == ValueType::kHash) {
      named[number] = NumberOf(item + memtable::ElementBytes(item), false);
    } else {
      named[number] = kind.scored ? static_cast<int>(memtable::ReadScore(item)) : 0;
    }
  };
  if (const memtable::Collection* object = view.object(); object && walk == Walk::kUnnoticed) {
    std::string wrong = ForEachItemOf(object->pages, kind, take);
    if (wrong.empty()) wrong = DifferenceOfSecond(object->second, value);
    if (!wrong.empty()) return wrong;
  } else {
    view.ForEachRun([&](std::string_view run) {
      for (const char* item : memtable::ItemsIn(run, kind)) take(item);
    });
  }
  return listed == value.listed && named == value.named ? "" : "other items";
}

}  // namespace holdfast::model
