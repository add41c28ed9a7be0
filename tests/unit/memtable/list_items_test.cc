// Lists in both forms, against std::deque, and their length as Redis's listpack.
#include "memtable/types/list_items.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "holdfast/random.h"
#include "memtable/codec/listpack.h"
#include "memtable/types/listpack_size.h"

namespace holdfast::memtable {
namespace {

constexpr HashSeed kListSeed{3, 4};

// A key whose list is changed as commands would, beside its model.
struct ListHolder {
  ListHolder() {
    table.SetCollection(key, nullptr, ValueType::kList, CollectionValue(EmptyRun()), kNoExpiry);
  }
  Entry* entry() const { return table.Find(key); }
  CollectionView view() const { return CollectionView(entry()); }
  template <typename Change>
  void Edit(const Change& change) {
    CollectionEditor editor(table, key, entry(), kListSeed);
    change(editor);
    editor.Finish();
    ASSERT_EQ(table.allocated_bytes() - table.index_bytes(), entry()->AllocatedBytes());
  }
  void Push(ListEnd end, const std::string& element) {
    Edit([&](CollectionEditor& list) { PushElement(list, end, element); });
    end == ListEnd::kLeft ? model.push_front(element) : model.push_back(element);
  }
  void Pop(ListEnd end) {
    const std::string wanted = end == ListEnd::kLeft ? model.front() : model.back();
    Edit([&](CollectionEditor& list) {
      ListSpot spot = SpotToPop(list, end);
      EXPECT_EQ(ElementText(ReadElement(spot.item())).view(), wanted);
      PopElement(list, spot);
    });
    end == ListEnd::kLeft ? model.pop_front() : model.pop_back();
  }

  Table table{{0, nullptr}};
  KeyRef key = MakeKeyRef(kListSeed, "k");
  std::deque<std::string> model;
};

std::deque<std::string> WalkedList(const CollectionView& list, ListEnd towards) {
  std::deque<std::string> elements;
  const bool right = towards == ListEnd::kRight;
  ListWalk walk(list, right ? 0 : list.size() - 1, towards);
  while (const char* item = walk.Next()) {
    const std::string text(ElementText(ReadElement(item)).view());
    right ? elements.push_back(text) : elements.push_front(text);
  }
  return elements;
}

void ExpectModel(const ListHolder& holder) {
  const CollectionView view = holder.view();
  ASSERT_EQ(view.size(), holder.model.size());
  ASSERT_EQ(WalkedList(view, ListEnd::kRight), holder.model);
  ASSERT_EQ(WalkedList(view, ListEnd::kLeft), holder.model);
  ListpackWriter listpack;
  for (const std::string& element : holder.model) listpack.Append(element);
  for (const int64_t more : {-1, 0, 1, 300}) {
    const auto bytes = static_cast<uint64_t>(static_cast<int64_t>(listpack.size()) + more);
    ASSERT_EQ(ListpackExceeds(view, bytes), more < 0) << listpack.size();
  }
  if (holder.model.empty()) return;
  view.ForEachRun([&](std::string_view run) {
    ASSERT_TRUE(CheckRun(run, KindOf(ValueType::kList)));
    ASSERT_TRUE(view.object() == nullptr || ItemsOfRun(run) > 0);
  });
}

std::string SomeElement(SeededRandom& random) {
  const uint64_t i = random.Below(60);
  if (i % 3 == 0) return std::to_string(static_cast<int64_t>(i * i * i * i * i) - 400'000);
  if (i == 1 && random.Below(8) == 0) return std::string(random.Below(6000), 'l');
  return "e" + std::string(i % 7, '-') + std::to_string(i);
}

uint64_t IndexIn(const ListHolder& holder, SeededRandom& random) {
  return random.Below(holder.model.size());
}

void EraseAsTheModel(ListHolder& holder, SeededRandom& random) {
  std::deque<std::string>& model = holder.model;
  const std::string element = SomeElement(random);
  const ListEnd from = random.Below(2) == 0 ? ListEnd::kLeft : ListEnd::kRight;
  const uint64_t most = random.Below(3) == 0 ? UINT64_MAX : 1 + random.Below(5);
  std::vector<size_t> equal;
  for (size_t i = 0; i < model.size(); ++i) {
    if (model[i] == element) equal.push_back(i);
  }
  const bool left = from == ListEnd::kLeft;
  const auto found = FindElement(holder.view(), element, from);
  ASSERT_EQ(found.has_value(), !equal.empty());
  if (!found) return;
  ASSERT_EQ(*found, left ? equal.front() : equal.back());
  const size_t gone = std::min<uint64_t>(most, equal.size());
  holder.Edit([&](CollectionEditor& list) {
    EXPECT_EQ(EraseEqual(list, element, *found, most, from), gone);
  });
  if (left) equal.resize(gone);
  equal.erase(equal.begin(), equal.end() - static_cast<ptrdiff_t>(gone));
  for (size_t i = equal.size(); i-- > 0;)
    model.erase(model.begin() + static_cast<ptrdiff_t>(equal[i]));
}

void ChangeInTheMiddle(ListHolder& holder, SeededRandom& random) {
  std::deque<std::string>& model = holder.model;
  const std::string element = SomeElement(random);
  const uint64_t index = IndexIn(holder, random);
  const auto place = model.begin() + static_cast<ptrdiff_t>(index);
  switch (random.Below(4)) {
    case 0:
      holder.Edit([&](CollectionEditor& list) { SetElement(list, index, element); });
      *place = element;
      return;
    case 1:
      holder.Edit([&](CollectionEditor& list) { InsertElement(list, index, element); });
      model.insert(place, element);
      return;
    case 2:
      return EraseAsTheModel(holder, random);
    default: {
      const uint64_t count = std::min(model.size() - index, random.Below(12));
      holder.Edit([&](CollectionEditor& list) { list.EraseItems(index, count); });
      model.erase(place, place + static_cast<ptrdiff_t>(count));
    }
  }
}

TEST(ListItems, AreThoseOfAModelInBothForms) {
  SeededRandom random(5);
  ListHolder holder;
  for (const uint64_t pushes : {52, 80, 20, 70, 10, 60, 90, 30}) {  // of 100 changes at an end
    for (int i = 0; i < 3000; ++i) {
      const ListEnd end = random.Below(2) == 0 ? ListEnd::kLeft : ListEnd::kRight;
      if (random.Below(100) < pushes || holder.model.empty()) {
        holder.Push(end, SomeElement(random));
      } else {
        holder.Pop(end);
      }
      if (!holder.model.empty() && random.Below(5) == 0) ChangeInTheMiddle(holder, random);
      if (i % 100 == 0) {
        ASSERT_NO_FATAL_FAILURE(ExpectModel(holder));
      }
    }
    ASSERT_NO_FATAL_FAILURE(ExpectModel(holder));
  }
  EXPECT_NE(holder.view().object(), nullptr);
  while (!holder.model.empty()) holder.Pop(ListEnd::kRight);
  holder.Push(ListEnd::kLeft, "again");
  ExpectModel(holder);
}

TEST(ListItems, AQueueLeavesNothingBehind) {
  for (const ListEnd in : {ListEnd::kLeft, ListEnd::kRight}) {
    const ListEnd out = in == ListEnd::kLeft ? ListEnd::kRight : ListEnd::kLeft;
    ListHolder holder;
    for (int i = 0; i < 5000; ++i) holder.Push(in, "job:" + std::to_string(1'000'000 + i));
    const size_t filled = holder.entry()->AllocatedBytes();
    EXPECT_LT(filled, 5000u * 12 * 13 / 10);  // an element and its first byte take 12
    for (int i = 0; i < 20'000; ++i) {
      holder.Push(in, "job:" + std::to_string(2'000'000 + i));
      holder.Pop(out);
    }
    EXPECT_LT(holder.entry()->AllocatedBytes(), filled + 10'000);
    while (holder.model.size() > 1) holder.Pop(out);
    // A page and a node of the tree are left, and malloc may round each block up.
    EXPECT_LT(holder.entry()->AllocatedBytes(), 1300u);
  }
}

// What comes and goes at one end fills pages there, too.
TEST(ListItems, AStackKeepsItsPagesFilled) {
  for (const ListEnd end : {ListEnd::kLeft, ListEnd::kRight}) {
    for (const int pushes : {3, 30, 100}) {
      ListHolder holder;
      for (int i = 0; i < 9000; i += pushes - 1) {
        for (int j = 0; j < pushes; ++j) holder.Push(end, std::to_string(1000 + i % 50));
        holder.Pop(end);
      }
      EXPECT_LT(holder.entry()->AllocatedBytes(), 9000u * 3 * 2) << pushes;
    }
  }
}

// Or a queue of short elements beside a long one costs as much as the long one each time.
TEST(ListItems, WhatIsPushedBesideALongElementDoesNotCopyIt) {
  for (const ListEnd end : {ListEnd::kLeft, ListEnd::kRight}) {
    ListHolder holder;
    holder.Push(end, std::string(100'000, 'l'));
    const auto bytes_of_long = [&] {
      const uint64_t index = end == ListEnd::kLeft ? holder.model.size() - 1 : 0;
      return SpotAt(holder.view(), index).run.data();
    };
    const char* const before = bytes_of_long();
    for (int i = 0; i < 3; ++i) {
      holder.Push(end, "short");
      EXPECT_EQ(bytes_of_long(), before);
      holder.Push(end, "shorter");
      ExpectModel(holder);
      holder.Pop(end);
      holder.Pop(end);
      EXPECT_EQ(bytes_of_long(), before);
    }
  }
}

TEST(ListItems, ACopyKeepsWhatItWas) {
  ListHolder holder;
  for (int i = 0; i < 3000; ++i) holder.Push(ListEnd::kRight, "e" + std::to_string(i));
  const std::deque<std::string> before = holder.model;
  const KeyRef other = MakeKeyRef(kListSeed, "other");
  holder.table.CopyValue(other, nullptr, *holder.entry(), kNoExpiry);
  CollectionEditor list(holder.table, holder.key, holder.entry(), kListSeed);
  for (int i = 0; i < 700; ++i) {
    for (const ListEnd end : {ListEnd::kLeft, ListEnd::kRight}) {
      ListSpot spot = SpotToPop(list, end);
      PopElement(list, spot);
    }
  }
  SetElement(list, 800, "changed");
  list.EraseItems(100, 500);
  list.Finish();
  EXPECT_EQ(WalkedList(CollectionView(holder.table.Find(other)), ListEnd::kRight), before);
  EXPECT_EQ(holder.view().size(), 1100u);
}

}  // namespace
}  // namespace holdfast::memtable
