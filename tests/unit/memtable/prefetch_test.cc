// The searches of a node, a tree and a page, against plain definitions of their results.
#include "memtable/tree/prefetch.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "memtable/run.h"
#include "memtable/tree/child_search.h"
#include "memtable/tree/page_tree.h"

namespace holdfast::memtable {
namespace {

TEST(ChildForKey, FindsTheLastChildThatBeginsAtOrBelowTheKey) {
  TreeNode* node = NewTreeNode(0, kMostTreeChildren);
  for (const size_t equal_keys : {1U, 2U, 7U}) {
    for (size_t i = 0; i < kMostTreeChildren; ++i)
      node->children()[i] = {.key = 2 + i / equal_keys * 2};
    for (node->count = 1; node->count <= kMostTreeChildren; ++node->count) {
      for (uint64_t key = 0; key < 2 * kMostTreeChildren + 3; ++key) {
        size_t expected = node->count - size_t{1};
        while (expected > 0 && node->children()[expected].key > key) --expected;
        EXPECT_EQ(ChildForKey(*node, key), expected) << node->count << " children, key " << key;
      }
      EXPECT_EQ(ChildForKey(*node, UINT64_MAX), node->count - size_t{1});
    }
  }
  node->count = 0;
  FreeTreeNode(node);
}

class LocatePagesTest : public testing::Test {
 protected:
  // The page with the index i begins at the key 10 * i.
  void GrowTo(size_t pages) {
    std::string run = EmptyRun(kTreeOrder) + '\1';
    PutItemsOfRun(run.data(), 1);
    while (blocks_.size() < pages) {
      CountedBlock* block = MakeBlock(run);
      tree_.Append(10 * blocks_.size(), block);
      blocks_.push_back(block);
    }
  }
  std::vector<const void*> LocateAll() const {
    std::vector<uint64_t> keys(blocks_.size());
    for (size_t i = 0; i < keys.size(); ++i) keys[i] = 10 * i + i % 10;
    std::vector<const void*> pages(keys.size());
    LocatePages(tree_, keys, pages);
    return pages;
  }

  PageTree tree_;
  std::vector<const void*> blocks_;
};

TEST_F(LocatePagesTest, FindsThePagesAtEveryHeight) {
  for (const size_t pages : {1U, 20U, 100U, 1000U}) {
    GrowTo(pages);
    EXPECT_EQ(LocateAll(), blocks_);
  }
  EXPECT_EQ(tree_.height(), 3);
}

TEST_F(LocatePagesTest, StopsAtAColdChild) {
  GrowTo(1000);
  TreeChild* child = static_cast<TreeNode*>(tree_.root().below)->children();
  for (uint8_t height = tree_.height(); height-- > 0;) {
    const TreeChild resident = *child;
    *child = ColdChild({.number = 1, .items = resident.items, .bytes = 1, .height = height}, {});
    std::vector<const void*> expected = blocks_;
    for (size_t i = 0; i < resident.items; ++i) expected[i] = nullptr;
    EXPECT_EQ(LocateAll(), expected);
    ReleaseChild(*child, height);
    *child = resident;
    if (height > 0) child = static_cast<TreeNode*>(child->below)->children();
  }
}

TEST(FindItem, TellsApartNamesThatDifferInOneByte) {
  for (const ValueType type : {ValueType::kSet, ValueType::kHash}) {
    for (const size_t length : {1U, 6U, 7U, 8U, 9U, 20U, 126U, 127U, 128U, 129U}) {
      std::vector<std::string> names = {"-9000000000000000001", "9000000000000000001",
                                        "9000000000000001", std::string(length + 1, 'a')};
      for (size_t at = 0; at < length; ++at) names.emplace_back(length, 'a').at(at) = 'b';
      std::string run = EmptyRun();
      const auto append = [&run](const ElementCode& code) {
        run.resize(run.size() + code.size());
        code.CopyTo(&run[run.size() - code.size()]);
      };
      const std::string absent(length, 'a');
      for (const std::string& name : names) {
        const ElementCode code(name);
        EXPECT_EQ(FindItem(run, KindOf(type), code), nullptr) << name;
        const size_t offset = run.size();
        append(code);
        if (type == ValueType::kHash) append(ElementCode(absent));  // A value is not a name.
        EXPECT_EQ(FindItem(run, KindOf(type), code), &run[offset]) << name;
      }
      EXPECT_EQ(FindItem(run, KindOf(type), ElementCode(absent)), nullptr);
    }
  }
}

}  // namespace
}  // namespace holdfast::memtable
