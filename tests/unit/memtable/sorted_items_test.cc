// Sorted sets as packs and as trees, against an ordered std::set.
#include "memtable/types/sorted_items.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/random.h"

namespace holdfast::memtable {
namespace {

constexpr HashSeed kSortedSetSeed{3, 4};
constexpr double kInfinity = std::numeric_limits<double>::infinity();

using Member = std::pair<double, std::string>;

// The same sorted set twice: as it is stored, and as the standard library has it.
class Pair {
 public:
  Pair() { table_.SetCollection(key_, nullptr, kType, CollectionValue(EmptyRun()), kNoExpiry); }

  CollectionView view() const { return CollectionView(table_.Find(key_)); }
  const std::set<Member>& members() const { return members_; }
  bool IsTree() const { return view().object() != nullptr; }

  void Put(const std::string& member, double score) {
    const auto old = ScoreOf(view(), kSortedSetSeed, member);
    const auto known = scores_.find(member);
    ASSERT_EQ(old.has_value(), known != scores_.end());
    if (old) {
      ASSERT_EQ(*old, known->second);
      members_.erase({known->second, member});
    }
    if (!old || *old != score) {
      Edit([&](CollectionEditor& editor) { PutScore(editor, member, old, score); });
    }
    scores_[member] = score;
    members_.emplace(score, member);
  }
  void Erase(const std::string& member) {
    const auto old = ScoreOf(view(), kSortedSetSeed, member);
    ASSERT_EQ(old.has_value(), scores_.contains(member));
    if (!old) return;
    // A key never stays without members.
    if (scores_.size() == 1) return;
    Edit([&](CollectionEditor& editor) { EraseMember(editor, member, *old); });
    members_.erase({*old, member});
    scores_.erase(member);
  }
  void EraseFrom(const PositionRange& range) {
    if (range.size() == members_.size()) return;
    Edit([&](CollectionEditor& editor) { EraseRange(editor, range); });
    const auto begin = std::next(members_.begin(), static_cast<ptrdiff_t>(range.first));
    const auto end = std::next(begin, static_cast<ptrdiff_t>(range.size()));
    for (auto at = begin; at != end; ++at) scores_.erase(at->second);
    members_.erase(begin, end);
  }

  void Check() const {
    ASSERT_EQ(view().size(), members_.size());
    auto wanted = members_.begin();
    view().ForEachRun([&](std::string_view run) {
      ASSERT_TRUE(CheckRun(run, KindOf(kType)));
      for (const char* item : ItemsIn(run, KindOf(kType))) {
        ASSERT_EQ(Read(ScoredName::Of(item)), *wanted);
        ++wanted;
      }
    });
    if (const Collection* object = view().object()) {
      ASSERT_EQ(object->second.items(), members_.size());
      ASSERT_TRUE(KeysAreInOrder(object->pages));
    }
  }
  std::vector<Member> In(const PositionRange& range, bool backwards) const {
    std::vector<Member> found;
    ForEachIn(view(), range, backwards,
              [&](const ScoredName& member) { found.push_back(Read(member)); });
    return found;
  }
  // A random bound, and how many stand before it.
  void CheckBound(const SortedBound& bound) const {
    const auto before = [&](const Member& member) {
      if (bound.score && member.first != *bound.score) return member.first < *bound.score;
      if (bound.member && member.second != *bound.member) return member.second < *bound.member;
      return bound.behind;
    };
    ASSERT_EQ(ItemsBefore(view(), bound),
              static_cast<uint64_t>(std::ranges::count_if(members_, before)));
  }

 private:
  static constexpr ValueType kType = ValueType::kSortedSet;

  static Member Read(const ScoredName& member) {
    return {member.score, std::string(ElementText(member.member()).view())};
  }
  static bool KeysAreInOrder(const PageTree& pages) {
    uint64_t last = 0;
    PageTree::Place place = pages.First();
    for (bool more = static_cast<bool>(place); more; more = pages.Next(place)) {
      const uint64_t first = KeyOfScore(ReadScore(pages.page(place).data() + kRunHeaderBytes));
      if (pages.key(place) < last || first < pages.key(place)) return false;
      last = pages.key(place);
    }
    return true;
  }
  template <typename Change>
  void Edit(const Change& change) {
    CollectionEditor editor(table_, key_, table_.Find(key_), kSortedSetSeed);
    change(editor);
    editor.Finish();
    ASSERT_EQ(table_.allocated_bytes() - table_.index_bytes(), table_.Find(key_)->AllocatedBytes());
  }

  Table table_{{0, nullptr}};
  const KeyRef key_ = MakeKeyRef(kSortedSetSeed, "z");
  std::set<Member> members_;
  std::map<std::string, double> scores_;
};

std::string RandomMember(SeededRandom& random, uint64_t names) {
  const uint64_t i = random.Below(names);
  if (i % 3 == 0) return std::to_string(static_cast<int64_t>(i) * 7 - 60);
  if (i % 97 == 0) return std::string(i % 3000, 'l') + std::to_string(i);
  return "m" + std::to_string(i);
}

// Many are alike: what has one score spreads over pages.
double RandomScore(SeededRandom& random) {
  switch (random.Below(5)) {
    case 0:
      return static_cast<double>(random.Below(3));
    case 1:
      return static_cast<double>(random.Below(100'000)) / 7 - 5000;
    case 2:
      return random.Below(30) == 0 ? (random.Below(2) == 0 ? kInfinity : -kInfinity) : 1;
    default:
      return static_cast<double>(static_cast<int64_t>(random.Below(2000))) - 1000;
  }
}

SortedBound RandomBound(SeededRandom& random, const std::string& member) {
  SortedBound bound{.score = std::nullopt, .member = std::nullopt, .behind = random.Below(2) == 0};
  if (random.Below(10) > 0) bound.score = RandomScore(random);
  if (bound.score && random.Below(2) == 0) bound.member = member;
  return bound;
}

void CheckSome(const Pair& pair, SeededRandom& random, uint64_t names) {
  pair.Check();
  for (int i = 0; i < 60; ++i) {
    const std::string member = RandomMember(random, names);
    pair.CheckBound(RandomBound(random, member));
    const uint64_t first = random.Below(pair.members().size());
    const uint64_t count = random.Below(std::min<uint64_t>(pair.members().size() - first, 400) + 1);
    const auto begin = std::next(pair.members().begin(), static_cast<ptrdiff_t>(first));
    std::vector<Member> wanted(begin, std::next(begin, static_cast<ptrdiff_t>(count)));
    ASSERT_EQ(pair.In({first, first + count}, false), wanted);
    std::ranges::reverse(wanted);
    ASSERT_EQ(pair.In({first, first + count}, true), wanted);
  }
}

TEST(SortedItems, AreThoseOfAModelInBothForms) {
  SeededRandom random(5);
  Pair pair;
  bool was_pack = false;
  for (const uint64_t names : {30, 400, 15'000, 3000, 100}) {
    for (const uint64_t adds : {8, 3}) {
      for (int i = 0; i < 5000; ++i) {
        const std::string member = RandomMember(random, names);
        if (random.Below(10) < adds || pair.members().empty()) {
          pair.Put(member, RandomScore(random));
        } else {
          pair.Erase(member);
        }
      }
      was_pack = was_pack || !pair.IsTree();
      CheckSome(pair, random, names);
    }
  }
  EXPECT_TRUE(was_pack && pair.IsTree());
}

TEST(SortedItems, RangesGoAsAWhole) {
  for (const uint64_t members : {300, 9000}) {
    SeededRandom random(members);
    Pair pair;
    for (uint64_t i = 0; i < members; ++i) pair.Put("m" + std::to_string(i), RandomScore(random));
    for (int round = 0; round < 60; ++round) {
      const uint64_t first = random.Below(pair.members().size());
      const uint64_t most = std::min<uint64_t>(pair.members().size() - first, members / 5);
      pair.EraseFrom({first, first + random.Below(most + 1)});
      pair.Check();
      // What is left of a page's range takes in others again.
      for (int i = 0; i < 5; ++i) pair.Put("n" + std::to_string(i), RandomScore(random));
    }
  }
}

TEST(SortedItems, OneScoreForAllIsOrderedByText) {
  Pair pair;
  for (int i = 0; i < 4000; ++i) pair.Put(std::to_string(i * 37 % 4000), 0);
  pair.Check();
  for (const std::string text : {"", "1", "10", "9", "399", "3999", "4", "x"}) {
    for (const bool behind : {false, true})
      pair.CheckBound({.score = std::nullopt, .member = text, .behind = behind});
  }
  pair.CheckBound({.score = -0.0, .member = std::nullopt, .behind = true});
  pair.CheckBound({.score = -0.0, .member = std::nullopt, .behind = false});
}

TEST(SortedItems, TheLastMemberOfATreeGetsAnotherScore) {
  Pair pair;
  for (int i = 0; i < 2000; ++i) pair.Put("m" + std::to_string(i), i);
  pair.EraseFrom({1, 2000});
  ASSERT_TRUE(pair.IsTree());
  pair.Put("m0", 77.5);
  pair.Put("m0", -3);
  pair.Check();
}

TEST(SortedItems, AreMadeAtOnce) {
  const auto score_of = [](int i) { return std::floor(i / 10.0) * 0.5; };
  for (const int count : {1, 200, 5000, 70'000}) {
    std::vector<std::string> codes;
    codes.reserve(static_cast<size_t>(count));
    std::vector<ScoredName> members;
    for (int i = 0; i < count; ++i) {
      const std::string name = "m" + std::to_string(100'000 + i);
      const ElementCode code(name);
      code.CopyTo(codes.emplace_back(code.size(), '\0').data());
      members.push_back({score_of(i), codes.back().data()});
    }
    Table table{{0, nullptr}};
    const KeyRef key = MakeKeyRef(kSortedSetSeed, "z");
    Entry* entry = table.SetCollection(key, nullptr, ValueType::kSortedSet,
                                       MakeSorted(members, kSortedSetSeed, 0), kNoExpiry);
    const CollectionView view(entry);
    ASSERT_EQ(view.size(), static_cast<uint64_t>(count));
    EXPECT_EQ(ScoreOf(view, kSortedSetSeed, "m100000"), 0);
    EXPECT_EQ(ScoreOf(view, kSortedSetSeed, "m" + std::to_string(100'000 + count - 1)),
              score_of(count - 1));
    EXPECT_EQ(ScoreOf(view, kSortedSetSeed, "m"), std::nullopt);
  }
}

}  // namespace
}  // namespace holdfast::memtable
