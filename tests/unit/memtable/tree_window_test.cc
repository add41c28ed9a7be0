// Searches and changes of cold collections in a window, against a twin in memory.
#include "memtable/tree/tree_window.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "memtable/tree/stored_value.h"
#include "memtable/types/list_items.h"
#include "memtable/types/sorted_items.h"
#include "tests/unit/memtable/backed_trees.h"
#include "tests/unit/memtable/watched_pieces.h"

namespace holdfast::memtable {
namespace {

class TreeWindowTest : public testing::Test {
 protected:
  static constexpr int kItems = 4000;  // They take about 1000 pages.
  static constexpr uint64_t kBytes = 32 << 10;
  static constexpr size_t kFewPages = 100;
  static constexpr HashSeed kWindowSeed{5, 6};

  static std::string Item(int number) { return fmt::format("{:x<450}", number); }

  void Fill(ValueType type) {
    order_ = PageOrder::Of(type, kWindowSeed);
    const auto filled = [&] {
      std::vector<ElementCode> first = {ElementCode("first")};
      if (order_.kind.scored) first.insert(first.begin(), ElementCode::OfScore(-1));
      std::unique_ptr<Collection> items = TreeOfOneItem(order_, first);
      CollectionEditor editor(*items, order_);
      for (int i = 0; i < kItems; ++i) {
        if (order_.kind.scored) {
          PutScore(editor, Item(i), std::nullopt, i % 7);
        } else {
          PushElement(editor, ListEnd::kRight, Item(i % 2 == 0 ? 0 : i));
        }
      }
      return items;
    };
    twin_ = filled();
    cold_ = filled();
    BackTrees(*cold_, type, std::make_shared<StoredValue>(1, pieces_));
    pieces_->Land(ImageOfTrees(*cold_));
    EvictLandedParts(*cold_);
  }

  Status InWindow(Collection& copy, const std::function<void(CollectionEditor&)>& work) {
    const auto land = [&](const CollectionImage& image) -> Status {
      most_changed_pages_ = std::max(most_changed_pages_, copy.pages.pages() + copy.second.pages());
      if (disk_is_full_) return MakeError(ErrorCode::kNoSpace, "the disk is full");
      pieces_->Land(image);
      return {};
    };
    TreeWindow window(copy, {.read_bytes = kBytes, .changed_bytes = kBytes, .land = land});
    CollectionEditor editor(copy, order_);
    return RunInWindows([&] { work(editor); });
  }

  std::vector<std::string> ItemsOf(const Collection& items) const {
    std::vector<std::string> all;
    const auto add = [&all](const PageTree& tree, const PageOrder& order) {
      const auto take = [&](const char* item) {
        all.emplace_back(item, NextItem(item, order.kind));
      };
      EXPECT_TRUE(ForEachPage(tree, [&](std::string_view run) {
        CollectionView(run).ForEachItem(order, take);
        return Status();
      }));
    };
    add(items.pages, order_);
    add(items.second, OrderOfMembers(kWindowSeed));
    return all;
  }

  void ExpectSameChange(const std::function<void(CollectionEditor&)>& change) {
    Collection copy(*cold_);
    pieces_->most_pages = 0;
    ASSERT_TRUE(InWindow(copy, change));
    EXPECT_LT(pieces_->most_pages, kFewPages);
    EXPECT_EQ(pieces_->faults, 0U);
    EXPECT_GT(most_changed_pages_, 0U);
    EXPECT_EQ(most_changed_pages_ < kFewPages, !disk_is_full_);
    Collection expected(*twin_);
    CollectionEditor editor(expected, order_);
    change(editor);
    EXPECT_TRUE(ItemsOf(copy) == ItemsOf(expected));
  }

  static void EraseHalfOfList(CollectionEditor& list) {
    EXPECT_EQ(EraseEqual(list, Item(0), 0, UINT64_MAX, ListEnd::kLeft), kItems / 2);
  }

  const std::shared_ptr<WatchedPieces> pieces_ = std::make_shared<WatchedPieces>();
  PageOrder order_{};
  std::unique_ptr<Collection> cold_;
  std::unique_ptr<Collection> twin_;
  uint64_t most_changed_pages_ = 0;
  bool disk_is_full_ = false;
};

TEST_F(TreeWindowTest, ASearchReadsAheadInBothDirectionsAndHoldsFewPages) {
  Fill(ValueType::kList);
  for (const ListEnd from : {ListEnd::kLeft, ListEnd::kRight}) {
    Collection copy(*cold_);
    pieces_->reads = 0;
    ASSERT_TRUE(InWindow(copy, [&](CollectionEditor& list) {
      EXPECT_EQ(FindElement(list.view(), "absent", from), std::nullopt);
    }));
    EXPECT_LT(pieces_->reads, twin_->pages.pages() / 2);
    EXPECT_LT(pieces_->most_pages, kFewPages);
    EXPECT_TRUE(copy.pages.SameAs(cold_->pages));
  }
}

TEST_F(TreeWindowTest, ChangedPagesLandAndLeave) {
  Fill(ValueType::kList);
  ExpectSameChange(EraseHalfOfList);
}

TEST_F(TreeWindowTest, ChangedPagesStayInMemoryOnAFullDisk) {
  Fill(ValueType::kList);
  disk_is_full_ = true;
  ExpectSameChange(EraseHalfOfList);
}

TEST_F(TreeWindowTest, ARangeLeavesBothTreesOfASortedSet) {
  Fill(ValueType::kSortedSet);
  for (const PositionRange range : {PositionRange{900, 1000}, {0, 1500}, {1, kItems}}) {
    SCOPED_TRACE(range.size());
    ExpectSameChange([&](CollectionEditor& set) { EraseRange(set, range); });
  }
}

TEST_F(TreeWindowTest, AFailedReadLeavesTheOriginalAsItWas) {
  Fill(ValueType::kSortedSet);
  for (const uint64_t good_reads : {0, 1, 2, 7, 30, 150}) {
    Collection copy(*cold_);
    pieces_->good_reads = pieces_->reads + good_reads;
    const Status done = InWindow(copy, [](CollectionEditor& set) { EraseRange(set, {5, 3000}); });
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().message, "a bad sector");
  }
  pieces_->good_reads = UINT64_MAX;
  EXPECT_EQ(pieces_->faults, 0U);
  EXPECT_TRUE(ItemsOf(*cold_) == ItemsOf(*twin_));
}

}  // namespace
}  // namespace holdfast::memtable
