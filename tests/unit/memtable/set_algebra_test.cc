// Intersections, unions and differences of sets in both forms and of all proportions, against
// std::set; and the sets that are made of what they find.
#include "memtable/types/set_algebra.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "holdfast/random.h"
#include "memtable/table.h"
#include "memtable/types/hashed_items.h"
#include "memtable/types/member_list.h"

namespace holdfast::memtable {
namespace {

constexpr HashSeed kSetSeed{3, 4};
const PageOrder kSetOrder = PageOrder::Of(ValueType::kSet, kSetSeed);

using Names = std::set<std::string>;

// A key that holds a set.
class Holder {
 public:
  Holder() { Hold(CollectionValue(EmptyRun())); }
  explicit Holder(const Names& names) : Holder() {
    for (const std::string& name : names) Add(name);
  }
  void Hold(CollectionValue value) {
    table_.SetCollection(key_, table_.Find(key_), ValueType::kSet, std::move(value), kNoExpiry);
  }
  bool Add(const std::string& name) {
    return Edit([&](CollectionEditor& editor) { return AddMember(editor, name); });
  }
  bool Erase(const std::string& name) {
    return Edit([&](CollectionEditor& editor) { return EraseName(editor, name); });
  }
  CollectionView view() const { return CollectionView(table_.Find(key_)); }
  std::vector<std::string> Shown() const {
    std::vector<std::string> names;
    view().ForEachRun([](std::string_view run) { EXPECT_TRUE(CheckRun(run, kSetOrder.kind)); });
    view().ForEachItem(kSetOrder, [&](const char* item) {
      names.emplace_back(ElementText(ReadElement(item)).view());
    });
    return names;
  }

 private:
  template <typename Change>
  bool Edit(const Change& change) {
    CollectionEditor editor(table_, key_, table_.Find(key_), kSetSeed);
    const bool result = change(editor);
    editor.Finish();
    return result;
  }

  Table table_{{0, nullptr}};
  KeyRef key_ = MakeKeyRef(kSetSeed, "k");
};

std::string RandomName(SeededRandom& random, uint64_t names) {
  const uint64_t i = random.Below(names);
  if (i % 3 == 0) return std::to_string(static_cast<int64_t>(i) * 977 - 40'000);
  if (i % 97 == 0) return std::to_string(i) + std::string(i % 3000, 'l');
  return "name:" + std::to_string(i);
}

Names RandomNames(SeededRandom& random, uint64_t names, uint64_t count) {
  Names picked;
  for (uint64_t i = 0; i < count; ++i) picked.insert(RandomName(random, names));
  return picked;
}

std::vector<std::string> Texts(const MemberList& members) {
  std::vector<std::string> texts;
  for (size_t i = 0; i < members.size(); ++i)
    texts.emplace_back(ElementText(ReadElement(members[i])).view());
  return texts;
}

Names ByModel(Combination combination, const std::vector<Names>& sets) {
  Names result = sets[0];
  for (const Names& other : std::span(sets).subspan(1)) {
    if (combination == TakeUnion) result.insert(other.begin(), other.end());
    if (combination == TakeUnion) continue;
    std::erase_if(result, [&](const std::string& name) {
      return other.contains(name) == (combination == TakeDifference);
    });
  }
  return result;
}

void ExpectAsTheModel(const std::vector<Names>& model, const std::vector<CollectionView>& sets) {
  for (const Combination combination : {TakeIntersection, TakeUnion, TakeDifference}) {
    const Names wanted = ByModel(combination, model);
    const auto members = MemberList::Of(sets, kSetOrder, combination);
    const auto texts = Texts(members);
    ASSERT_EQ(texts.size(), wanted.size());
    ASSERT_EQ(Names(texts.begin(), texts.end()), wanted);
    if (members.size() == 0) continue;
    Holder made;
    made.Hold(members.MakeSet(kSetOrder, members.all_integers() ? kAllIntegers : 0));
    const auto shown = made.Shown();
    ASSERT_EQ(Names(shown.begin(), shown.end()), wanted);
    for (const std::string& name : wanted) ASSERT_FALSE(made.Add(name)) << "found again";
    ASSERT_TRUE(made.Add("another"));
    ASSERT_TRUE(made.Erase(*wanted.begin()));
    ASSERT_EQ(made.Shown().size(), wanted.size());
  }
}

TEST(SetAlgebra, IsThatOfAModelInAllProportions) {
  SeededRandom random(5);
  const uint64_t sizes[] = {0, 1, 12, 300, 3000, 20'000};
  for (int round = 0; round < 60; ++round) {
    const uint64_t names = round % 2 == 0 ? 1000 : 30'000;
    std::vector<Names> model;
    std::vector<std::unique_ptr<Holder>> holders;
    std::vector<CollectionView> sets;
    for (uint64_t i = 1 + random.Below(4); i > 0; --i) {
      model.push_back(RandomNames(random, names, sizes[random.Below(round < 40 ? 5 : 6)]));
      holders.push_back(std::make_unique<Holder>(model.back()));
      sets.push_back(holders.back()->view());
    }
    if (round % 7 == 0) {  // the same key twice
      model.push_back(model[0]);
      sets.push_back(sets[0]);
    }
    ASSERT_NO_FATAL_FAILURE(ExpectAsTheModel(model, sets)) << "round " << round;
  }
}

TEST(SetAlgebra, EndsWhenNoMoreIsWanted) {
  const Holder one({"a", "b", "c", "d"});
  const std::vector<CollectionView> sets = {one.view(), one.view()};
  for (const Combination combination : {TakeIntersection, TakeUnion}) {
    int taken = 0;
    combination(sets, kSetOrder, [&](size_t, const char*) { return ++taken < 3; });
    EXPECT_EQ(taken, 3);
  }
}

TEST(MemberList, ShowsFewMembersAsASetThatGotThemOneByOne) {
  const auto arranged = [](const Holder& one, const Holder& other) {
    const std::vector<CollectionView> sets = {one.view(), other.view()};
    return Texts(MemberList::Of(sets, kSetOrder, TakeUnion));
  };
  Holder one;
  for (const std::string name : {"zebra", "7", "ant"}) one.Add(name);
  Holder other;
  for (const std::string name : {"mouse", "ant", "3"}) other.Add(name);
  EXPECT_EQ(arranged(one, other), (std::vector<std::string>{"zebra", "7", "ant", "mouse", "3"}));
  EXPECT_EQ(arranged(Holder({"30", "4"}), Holder({"5", "-1"})),
            (std::vector<std::string>{"-1", "4", "5", "30"}));
}

}  // namespace
}  // namespace holdfast::memtable
