#include "memtable/tree/page_tree.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

#include "holdfast/random.h"
#include "memtable/run.h"

namespace holdfast::memtable {
namespace {

// A page of so many items, which are their first one's number.
CountedBlock* Page(uint64_t first, size_t items) {
  std::string run = EmptyRun(kTreeOrder);
  for (size_t i = 0; i < items; ++i) run += static_cast<char>(first % 64);
  PutItemsOfRun(run.data(), items);
  CountedBlock* block = MakeBlock(run.size());
  std::memcpy(block->data(), run.data(), run.size());
  return block;
}

// What a tree is to hold: key and items of each page.
using Pages = std::vector<std::pair<uint64_t, uint64_t>>;

Pages Walk(const PageTree& tree) {
  Pages pages;
  PageTree::Place place = tree.First();
  for (bool more = static_cast<bool>(place); more; more = tree.Next(place))
    pages.emplace_back(tree.key(place), ItemsOfRun(tree.page(place)));
  return pages;
}

Pages WalkBack(const PageTree& tree) {
  Pages pages;
  PageTree::Place place = tree.Last();
  for (bool more = static_cast<bool>(place); more; more = tree.Previous(place))
    pages.emplace(pages.begin(), tree.key(place), ItemsOfRun(tree.page(place)));
  return pages;
}

void ExpectSame(const PageTree& tree, const Pages& wanted) {
  ASSERT_EQ(Walk(tree), wanted);
  ASSERT_EQ(WalkBack(tree), wanted);
  ASSERT_EQ(tree.pages(), wanted.size());
  uint64_t before = 0;
  for (const auto& [key, items] : wanted) {
    uint64_t rank = before + items - 1;
    const PageTree::Place place = tree.AtRank(rank);
    ASSERT_EQ(rank, items - 1);
    ASSERT_EQ(tree.key(place), key);
    ASSERT_EQ(tree.ItemsBefore(place), before);
    ASSERT_EQ(tree.key(tree.FindKey(key)), key);
    before += items;
  }
  ASSERT_EQ(tree.items(), before);
}

// Moves `model` along with the tree: a page more, a page less, or one that changes.
void ChangeSomething(PageTree& tree, Pages& model, SeededRandom& random, uint64_t bias) {
  const uint64_t what = random.Below(10);
  if (model.empty() || what < bias) {
    const uint64_t key = model.empty() ? 0 : random.Next() | 1;
    const PageTree::Place place = tree.FindKey(key);
    if (place && tree.key(place) == key) return;
    const uint64_t items = 1 + random.Below(40);
    tree.InsertAfter(place, key, Page(key, items));
    model.insert(std::ranges::upper_bound(model, std::pair(key, uint64_t{0})), {key, items});
    return;
  }
  const size_t index = random.Below(model.size());
  const uint64_t key = model[index].first;
  PageTree::Place place = tree.FindKey(key);
  if (what == 9) {
    CountedBlock* page = tree.Open(place);
    BlockRef::Adopt(page).Reset();
    model[index].second = 1 + random.Below(40);
    tree.Close(place, Page(key, model[index].second));
    return;
  }
  tree.Remove(place);
  model.erase(model.begin() + static_cast<ptrdiff_t>(index));
  // The range of the first is its follower's then: the tree begins at the lowest key there is.
  if (index == 0 && !model.empty()) model[0].first = key;
}

TEST(PageTree, HoldsWhatAModelHoldsAndItsCopiesStayAsTheyWere) {
  SeededRandom random(7);
  PageTree tree;
  Pages model;
  std::vector<std::pair<PageTree, Pages>> copies;
  for (int phase = 0; phase < 8; ++phase) {
    const uint64_t bias = phase % 2 == 0 ? 8 : 2;  // grows, shrinks
    for (int i = 0; i < 1500; ++i) {
      ChangeSomething(tree, model, random, bias);
      if (random.Below(300) == 0) copies.emplace_back(tree, model);
      if (copies.size() > 6) copies.erase(copies.begin());
    }
    ExpectSame(tree, model);
    for (const auto& [copy, was] : copies) ExpectSame(copy, was);
  }
  while (!model.empty()) ChangeSomething(tree, model, random, 0);
  EXPECT_TRUE(tree.empty());
  EXPECT_EQ(tree.allocated_bytes(), 0u);
}

TEST(PageTree, ManyPagesGoAtOnceAndCopiesKeepThem) {
  SeededRandom random(11);
  for (int round = 0; round < 60; ++round) {
    PageTree tree;
    Pages model;
    for (uint64_t i = 0, pages = 1 + random.Below(3000); i < pages; ++i) {
      model.emplace_back(10 * i, 1 + random.Below(40));
      tree.Append(10 * i, Page(10 * i, model.back().second));
    }
    while (!model.empty()) {
      const PageTree copy = tree;
      const Pages was = model;
      const size_t first = random.Below(3) == 0 ? 0 : random.Below(model.size());
      const size_t count = 1 + random.Below(model.size() - first);
      const auto begin = model.begin() + static_cast<ptrdiff_t>(first);
      uint64_t before = 0;
      uint64_t gone = 0;
      for (size_t i = 0; i < first + count; ++i) (i < first ? before : gone) += model[i].second;
      tree.RemoveItems(before, gone);
      model.erase(begin, begin + static_cast<ptrdiff_t>(count));
      if (first == 0 && !model.empty()) model[0].first = 0;
      ExpectSame(tree, model);
      ExpectSame(copy, was);
      if (testing::Test::HasFatalFailure()) return;
    }
    EXPECT_TRUE(tree.empty());
  }
}

TEST(PageTree, WhatIsWrittenOverIsNoLongerWhatOthersHave) {
  PageTree tree;
  for (uint64_t i = 0; i < 1000; ++i) tree.Append(i, Page(i, 2));
  const uint64_t allocated = tree.allocated_bytes();
  for (const bool shared : {false, true}) {
    const PageTree copy = shared ? tree : PageTree();
    uint64_t rank = 1001;
    PageTree::Place place = tree.AtRank(rank);
    PieceMark(*tree.Block(place)).SetNumber(7);
    const std::string before(tree.page(place));
    char* page = tree.Overwrite(place);
    EXPECT_EQ(PieceMark(*tree.Block(place)).number(), 0U);
    page[kRunHeaderBytes] ^= 1;
    EXPECT_NE(tree.page(place), before);
    if (shared) {
      EXPECT_EQ(copy.page(copy.AtRank(rank = 1001)), before);
      EXPECT_EQ(PieceMark(*copy.Block(copy.AtRank(rank = 1001))).number(), 7U);
    }
    // The allocator may give the copy of a block another usable size than the original has.
    EXPECT_EQ(tree.allocated_bytes(),
              shared ? TotalsOf(tree.root(), tree.height()).bytes : allocated);
    EXPECT_EQ(tree.page(place).size(), before.size());
  }
}

TEST(PageTree, OnlyTheLastOfSharesHasToBeFreed) {
  PageTree tree;
  for (uint64_t i = 0; i < 1000; ++i) tree.Append(i, Page(i, 1));
  PageTree copy = tree;
  EXPECT_TRUE(copy.SameAs(tree));
  EXPECT_TRUE(copy.ForgetShared());
  EXPECT_TRUE(copy.empty());
  EXPECT_FALSE(tree.ForgetShared());
  EXPECT_EQ(tree.items(), 1000U);
}

TEST(PageTree, GrowsAtItsEndWithFullNodes) {
  PageTree tree;
  for (uint64_t i = 0; i < 27 * 27; ++i) tree.Append(i, Page(i, 1));
  uint64_t pages = 0;
  PageTree::Place place = tree.First();
  for (bool more = true; more; more = tree.Next(place))
    pages += tree.Block(place)->AllocatedBytes();
  // 27 nodes of 27 children, and one above them.
  EXPECT_LE(tree.allocated_bytes() - pages, 28u * 1024);
}

}  // namespace
}  // namespace holdfast::memtable
