#include "memtable/tree/relocator.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>

#include "holdfast/random.h"
#include "memtable/table.h"
#include "tests/unit/memtable/backed_trees.h"
#include "tests/unit/memtable/collection_subjects.h"
#include "tests/unit/snapshot/fake_pieces.h"

namespace holdfast::memtable {
namespace {

Relocator MovingEverything() {
  return Relocator([](const void*, size_t) { return true; });
}

void RelocateWholeTable(Table& table, Relocator& relocator) {
  for (KeyOrder at = 0; at < kOrderEnd;) at = table.RelocateStretch(at, relocator);
}

TEST(Relocator, EntriesKeepTheirValuesFlagsAndTickets) {
  constexpr size_t kKeys = 3000;
  const auto value_of = [](size_t i) { return std::string(i, 'v'); };
  const auto expiry_of = [](size_t i) { return i % 2 == 0 ? kNoExpiry : static_cast<UnixMs>(i); };
  Table table({.shared_order_bits = 0});
  std::map<std::string, const Entry*> addresses;
  for (size_t i = 0; i < kKeys; ++i) {
    const std::string name = std::to_string(i);
    Entry* entry = table.SetString(MakeKeyRef(subjects::kHashSeed, name), nullptr,
                                   {.bytes = value_of(i), .expiry_ms = expiry_of(i)});
    entry->Mark(kDirty, i % 3 == 0);
    entry->set_ticket(static_cast<uint16_t>(i));
    entry->set_eviction_state(static_cast<uint32_t>(i));
    addresses[name] = entry;
  }
  const size_t bytes = table.allocated_bytes();
  Relocator relocator = MovingEverything();
  RelocateWholeTable(table, relocator);
  EXPECT_EQ(relocator.counts().keys_moved, kKeys);
  EXPECT_EQ(table.allocated_bytes(), bytes);
  size_t moved = 0;
  for (size_t i = 0; i < kKeys; ++i) {
    const std::string name = std::to_string(i);
    const KeyRef key = MakeKeyRef(subjects::kHashSeed, name);
    Entry* entry = table.Find(key);
    ASSERT_NE(entry, nullptr);
    moved += entry != addresses[name] ? 1 : 0;
    Entry::Scratch scratch;
    ASSERT_TRUE(entry->StringBytes(scratch) == value_of(i) && entry->expiry_ms() == expiry_of(i));
    ASSERT_TRUE(entry->Has(kDirty) == (i % 3 == 0) && entry->ticket() == i &&
                entry->eviction_state() == i);
    table.Erase(key, entry);  // This merges the segments, which uses their moved infos.
  }
  EXPECT_GT(moved, 0);
}

TEST(Relocator, ASharedBlockStaysWhereItIs) {
  Table table({.shared_order_bits = 0});
  const KeyRef key = MakeKeyRef(subjects::kHashSeed, "key");
  const BlockRef block = BlockRef::CopyOf(std::string(2 * kInlineValueLimit, 'v'));
  table.SetBlock(key, nullptr, block, kNoExpiry, false);
  Relocator relocator = MovingEverything();
  RelocateWholeTable(table, relocator);
  EXPECT_EQ(table.Find(key)->block(), block.get());
}

template <typename Subject>
class TreeRelocationTest : public testing::Test {
 protected:
  TreeRelocationTest() { Change(1800); }

  void Change(int times) {
    for (int i = 0; i < times; ++i) {
      CollectionEditor editor(*collection_, PageOrder::Of(Subject::kType, subjects::kHashSeed));
      subject_.Change(editor, random_, /*grow=*/true);
      BackTrees(*collection_, Subject::kType, value_);
    }
  }
  // Returns the number of bytes that the relocator has visited.
  uint64_t RelocateInSteps() {
    Relocator relocator = MovingEverything();
    collection_.reset(relocator.MoveCollection(collection_.release(), "key"));
    EXPECT_EQ(relocator.TakeLargeKeys().size(), 1);
    const uint64_t before = relocator.counts().visited_bytes;
    for (PageTree* tree : {&collection_->pages, &collection_->second}) {
      for (uint64_t rank = 0; rank < tree->items();) rank = relocator.MoveTree(*tree, rank, 5000);
      if (tree->empty()) continue;
      EXPECT_EQ(TotalsOf(tree->root(), tree->height()).bytes, tree->allocated_bytes());
    }
    return relocator.counts().visited_bytes - before;
  }
  static subjects::Items ItemsOfCopy(const Collection& collection) {
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): reading loads its pages.
    const Collection copy(collection);
    return Subject::Read(CollectionView(copy));
  }

  const std::shared_ptr<snapshot::FakePieces> pieces_ = std::make_shared<snapshot::FakePieces>();
  const std::shared_ptr<StoredValue> value_ = pieces_->Value(1);
  SeededRandom random_{48};
  Subject subject_;
  std::unique_ptr<Collection> collection_ = Subject::Make();
};

using RelocationSubjects = testing::Types<subjects::List, subjects::SortedSetWithEqualScores>;
TYPED_TEST_SUITE(TreeRelocationTest, RelocationSubjects);

TYPED_TEST(TreeRelocationTest, EachPageNodeAndFenceIsVisitedOnce) {
  EXPECT_EQ(this->RelocateInSteps(), this->collection_->TreeBytes());
  {
    const CollectionImage image = ImageOfTrees(*this->collection_);
    ASSERT_TRUE(this->pieces_->Land(image));
    RebaseTrees(*this->collection_, image);
  }
  EvictLandedParts(*this->collection_);
  this->Change(40);
  ASSERT_TRUE(this->collection_->HasColdParts());
  EXPECT_EQ(this->RelocateInSteps(), this->collection_->TreeBytes());
  EXPECT_TRUE(this->ItemsOfCopy(*this->collection_) == this->subject_.Expected());
}

TYPED_TEST(TreeRelocationTest, PartsThatACopySharesAreLeftAlone) {
  const Collection copy(*this->collection_);
  const subjects::Items items = this->subject_.Expected();
  EXPECT_EQ(this->RelocateInSteps(), 0);
  this->Change(10);
  const uint64_t visited = this->RelocateInSteps();
  EXPECT_TRUE(visited > 0 && visited < this->collection_->TreeBytes() / 2) << visited;
  EXPECT_TRUE(this->ItemsOfCopy(copy) == items);
  EXPECT_TRUE(this->ItemsOfCopy(*this->collection_) == this->subject_.Expected());
}

}  // namespace
}  // namespace holdfast::memtable
