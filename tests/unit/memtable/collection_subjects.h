// One collection of each kind of tree, with random changes and a model of what it has to hold. The
// items are long, so that a few thousand of them make a tree of three levels.
#pragma once

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/random.h"
#include "memtable/stream/stream_items.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/hashed_items.h"
#include "memtable/types/list_items.h"
#include "memtable/types/sorted_items.h"
#include "tests/unit/memtable/backed_trees.h"

namespace holdfast::memtable::subjects {

using Items = std::vector<std::string>;

inline constexpr HashSeed kHashSeed{5, 6};
inline constexpr uint64_t kNames = 4000;

inline std::string Padded(uint64_t number) {
  return fmt::format("n{:04}", number) + std::string(500 + number * 37 % 400, '.');
}
inline std::string Text(const Element& element) { return std::string(ElementText(element).view()); }

// Each subject has these members:
//   Make      returns the collection that the model starts with.
//   Change    makes one change to both. It never leaves the collection empty.
//   Expected  returns the items of the model.
//   Read      returns the items of a collection, through both of its trees.
//   Look      makes a search, chosen by a number, that needs only a few pages.

class List {
 public:
  static constexpr ValueType kType = ValueType::kList;

  static std::unique_ptr<Collection> Make() {
    return TreeOfOneItem(PageOrder::Of(kType, kHashSeed), {ElementCode("first")});
  }
  void Change(CollectionEditor& list, SeededRandom& random, bool grow) {
    const std::string element = Padded(random.Below(kNames));
    const uint64_t index = random.Below(model_.size());
    const auto at = model_.begin() + static_cast<ptrdiff_t>(index);
    if (grow && random.Below(2) == 0) {
      InsertElement(list, index, element);
      model_.insert(at, element);
    } else if (grow) {
      const bool left = random.Below(2) == 0;
      PushElement(list, left ? ListEnd::kLeft : ListEnd::kRight, element);
      model_.insert(left ? model_.begin() : model_.end(), element);
    } else if (index == 0 || random.Below(2) == 0) {
      SetElement(list, index, element);
      *at = element;
    } else {
      const uint64_t most = random.Below(40) == 0 ? 200 : 2;
      const uint64_t count = 1 + random.Below(std::min(most, model_.size() - index));
      list.EraseItems(index, count);
      model_.erase(at, at + static_cast<ptrdiff_t>(count));
    }
  }
  Items Expected() const { return model_; }
  static Items Read(const CollectionView& list) {
    Items items;
    ListWalk walk(list, list.size() - 1, ListEnd::kLeft);
    while (const char* item = walk.Next()) items.push_back(Text(ReadElement(item)));
    std::ranges::reverse(items);
    return items;
  }
  static std::string Look(const CollectionView& list, uint64_t number) {
    return Text(ReadElement(SpotAt(list, number % list.size()).item()));
  }

 private:
  Items model_ = {"first"};
};

class HashWithExpiries {
 public:
  static constexpr ValueType kType = ValueType::kHash;

  static std::unique_ptr<Collection> Make() {
    return TreeOfOneItem(PageOrder::Of(kType, kHashSeed), {ElementCode("first"), ElementCode("v")});
  }
  void Change(CollectionEditor& hash, SeededRandom& random, bool grow) {
    const std::string field = Padded(random.Below(kNames));
    if (!grow) {
      EXPECT_EQ(EraseName(hash, field), model_.erase(field) == 1);
      return;
    }
    const std::string value = fmt::format("v{}", random.Below(1000));
    const UnixMs expiry_ms = random.Below(3) == 0 ? kNoExpiry : TimeOf(random.Next());
    EXPECT_EQ(PutField(hash, field, value, expiry_ms), !model_.contains(field));
    model_[field] = {value, expiry_ms};
  }
  Items Expected() const {
    Items items;
    for (const auto& [field, stored] : model_) {
      items.push_back(fmt::format("{} {} {}", field, stored.first, stored.second));
      if (stored.second != kNoExpiry) items.push_back(field + " is due");
    }
    std::ranges::sort(items);
    return items;
  }
  static Items Read(const CollectionView& hash) {
    Items items;
    hash.ForEachItem(PageOrder::Of(kType, kHashSeed), [&](const char* item) {
      const std::string field = Text(ReadElement(item));
      items.push_back(field + " " + Shown(hash, field));
    });
    for (const std::string& field : DueFields(hash, 2000, kNames))
      items.push_back(field + " is due");
    std::ranges::sort(items);
    return items;
  }
  static std::string Look(const CollectionView& hash, uint64_t number) {
    return fmt::format("{} {} {}", Shown(hash, Padded(number % kNames)), FirstExpiry(hash),
                       FieldsDue(hash, TimeOf(number)));
  }

 private:
  // Many fields share each time, so fences have to break the ties.
  static UnixMs TimeOf(uint64_t number) { return static_cast<UnixMs>(1000 + number % 5); }
  static std::string Shown(const CollectionView& hash, const std::string& field) {
    const auto found = FindField(hash, kHashSeed, field, kNoExpiry);
    return found ? fmt::format("{} {}", Text(found->value), found->expiry_ms) : "none";
  }

  std::map<std::string, std::pair<std::string, UnixMs>> model_ = {{"first", {"v", kNoExpiry}}};
};

class SortedSetWithEqualScores {
 public:
  static constexpr ValueType kType = ValueType::kSortedSet;

  static std::unique_ptr<Collection> Make() {
    return TreeOfOneItem(PageOrder::Of(kType, kHashSeed),
                         {ElementCode::OfScore(0), ElementCode("first")});
  }
  void Change(CollectionEditor& set, SeededRandom& random, bool grow) {
    if (!grow && model_.size() > 1 && random.Below(10) == 0) return EraseSome(set, random);
    const std::string member = Padded(random.Below(kNames));
    const std::optional<double> old = ScoreOf(set.view(), kHashSeed, member);
    const auto known = std::ranges::find(model_, member, &Member::second);
    ASSERT_EQ(old.has_value(), known != model_.end());
    if (old) model_.erase(known);
    if (grow) {
      const Member added(static_cast<double>(random.Below(2)), member);
      if (old != added.first) PutScore(set, member, old, added.first);
      model_.insert(std::ranges::lower_bound(model_, added), added);
    } else if (old) {
      EraseMember(set, member, *old);
    }
  }
  Items Expected() const {
    Items items;
    for (const auto& [score, member] : model_)
      items.push_back(fmt::format("{0} {1} {1}", member, score));
    return items;
  }
  static Items Read(const CollectionView& set) {
    Items items;
    ForEachIn(set, {0, set.size()}, false, [&](const ScoredName& scored) {
      const std::string member = Text(scored.member());
      items.push_back(fmt::format("{} {} {}", member, scored.score,
                                  ScoreOf(set, kHashSeed, member).value_or(-1)));
    });
    EXPECT_EQ(set.object()->second.items(), items.size());
    return items;
  }
  static std::string Look(const CollectionView& set, uint64_t number) {
    const std::string member = Padded(number % kNames);
    const double score = ScoreOf(set, kHashSeed, member).value_or(0);
    return fmt::format("{} {}", score, ItemsBefore(set, {.score = score, .member = member}));
  }

 private:
  using Member = std::pair<double, std::string>;

  // The member "first" has the lowest rank, and stays.
  void EraseSome(CollectionEditor& set, SeededRandom& random) {
    const uint64_t first = 1 + random.Below(model_.size() - 1);
    const uint64_t end = std::min<uint64_t>(first + 1 + random.Below(30), model_.size());
    EraseRange(set, {first, end});
    model_.erase(model_.begin() + static_cast<ptrdiff_t>(first),
                 model_.begin() + static_cast<ptrdiff_t>(end));
  }

  std::vector<Member> model_ = {{0, "first"}};
};

// All entries have the same millisecond, so fences have to break the ties.
class StreamOfOneMillisecond {
 public:
  static constexpr ValueType kType = ValueType::kStream;

  static std::unique_ptr<Collection> Make() {
    return Collection::Of(EmptyStreamRun(), PageOrder::Of(kType, kHashSeed));
  }
  void Change(CollectionEditor& stream, SeededRandom& random, bool grow) {
    StreamHead head = HeadOf(stream.view());
    ASSERT_EQ(head.length, model_.size());
    if (grow) {
      const std::string value = Padded(random.Below(kNames));
      const std::string_view fields[] = {"f", value};
      AppendEntry(stream, head, {kMs, ++last_}, fields, {.entries = 2});
      model_.push_back(last_);
    } else if (random.Below(40) == 0) {
      const uint64_t count = std::min<uint64_t>(random.Below(150), model_.size());
      const StreamTrim trim{.max_length = model_.size() - count, .min_id = {}};
      EXPECT_EQ(TrimEntries(stream, head, trim, PlanTrim(stream.view(), head, trim)), count);
      model_.erase(model_.begin(), model_.begin() + static_cast<ptrdiff_t>(count));
    } else {
      const uint64_t sequence = 1 + random.Below(last_);
      EXPECT_EQ(EraseEntry(stream, head, {kMs, sequence}), std::erase(model_, sequence) == 1);
    }
    SetHead(stream, head);
  }
  Items Expected() const {
    Items items;
    for (const uint64_t sequence : model_) items.push_back(std::to_string(sequence));
    return items;
  }
  static Items Read(const CollectionView& stream) {
    Items items;
    EntryWalk walk(stream, {}, {UINT64_MAX, UINT64_MAX});
    for (StreamEntry entry; walk.Next(entry);) items.push_back(std::to_string(entry.id.seq));
    return items;
  }
  static std::string Look(const CollectionView& stream, uint64_t number) {
    return fmt::format("{} {}", HeadOf(stream).length, HasEntry(stream, {kMs, number % kNames}));
  }

 private:
  static constexpr uint64_t kMs = 7;
  uint64_t last_ = 0;
  std::vector<uint64_t> model_;
};

}  // namespace holdfast::memtable::subjects
