// Trees whose parts move between memory and a fake tier, against models of their items.
#include "memtable/tree/tree_residency.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "holdfast/random.h"
#include "memtable/tree/page_wants.h"
#include "tests/unit/memtable/backed_trees.h"
#include "tests/unit/memtable/collection_subjects.h"
#include "tests/unit/snapshot/fake_pieces.h"

namespace holdfast::memtable {
namespace {

void ExpectExactTotals(const Collection& collection) {
  for (const PageTree* tree : {&collection.pages, &collection.second}) {
    const TreeTotals counted =
        tree->empty() ? TreeTotals() : TotalsOf(tree->root(), tree->height());
    EXPECT_EQ(tree->allocated_bytes(), counted.bytes);
    EXPECT_EQ(tree->pages(), counted.pages);
    EXPECT_EQ(tree->HasColdParts(), counted.cold != 0);
  }
}

template <typename Subject>
class TreeResidencyTest : public testing::Test {
 protected:
  using Items = subjects::Items;
  // A collection that stays as it is, with the items that it has to keep.
  struct Share {
    std::unique_ptr<Collection> collection;
    Items items;
  };
  struct Write {
    CollectionImage image;
    Items items;
    uint64_t size = 0;
  };

  TreeResidencyTest() {
    for (int i = 0; i < 2600; ++i) Change(/*grow=*/true);
  }

  void Change(bool grow) {
    CollectionEditor editor(*collection_, PageOrder::Of(Subject::kType, subjects::kHashSeed));
    subject_.Change(editor, random_, grow);
    BackTrees(*collection_, Subject::kType, value_);
  }
  Share MakeShare() const {
    return {std::make_unique<Collection>(*collection_), subject_.Expected()};
  }
  Write BeginWrite() const {
    const CollectionView view(*collection_);
    return {ImageOfTrees(*collection_), subject_.Expected(),
            Subject::kType == ValueType::kStream ? HeadOf(view).length : view.size()};
  }
  void FinishWrite(const Write& write) {
    ASSERT_TRUE(pieces_->Land(write.image));
    header_ = {.type = Subject::kType, .size = write.size};
    header_.fields_expire = (write.image.shape & kFieldsExpire) != 0;
    roots_ = snapshot::PieceWriter::Describe(write.image, header_);
    row_items_ = write.items;
    RebaseTrees(*collection_, write.image);
  }
  void MakeCold() {
    FinishWrite(BeginWrite());
    EvictLandedParts(*collection_);
  }
  void EvictSomewhere() {
    PageTree& tree = random_.Below(2) == 0 ? collection_->pages : collection_->second;
    TreeResidency(tree).ForgetFaults();
    EvictedPages result;
    uint64_t hand = tree.empty() ? 0 : random_.Below(tree.items());
    for (int i = 0; i < 8 && hand < tree.items(); ++i) TreeResidency(tree).EvictPages(hand, result);
  }
  // The sweep is allowed few numbers, so it takes several passes.
  uint64_t Sweep() { return pieces_->Sweep(*value_, Subject::kType, roots_, 400); }

  // It reads a copy, so that no fault helps a later read of the original.
  static void ExpectItems(const Collection& collection, const Items& items) {
    ExpectExactTotals(collection);
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): reading loads its pages.
    const Collection copy(collection);
    EXPECT_TRUE(Subject::Read(CollectionView(copy)) == items);
  }
  std::shared_ptr<Collection> OpenRow() { return pieces_->OpenRow(header_, roots_).value(); }

  // Runs a plan until it lacks nothing, as a parked command does. Returns the number of reads.
  int Satisfy(const std::function<bool(PageWants&)>& plan) {
    std::map<uint64_t, TreePart> arrived;
    for (int reads = 0; reads < 20; ++reads) {
      PageWants wants(*collection_, [&](uint64_t number) -> const TreePart* {
        const auto found = arrived.find(number);
        return found != arrived.end() ? &found->second : nullptr;
      });
      if (plan(wants)) return reads;
      for (const MissingPart& part : wants.TakeMissing()) {
        auto read = pieces_->Read(**part.hold, {&part.piece, 1}, part.extent).value();
        arrived.emplace(part.piece.number, std::move(read.front()));
      }
    }
    ADD_FAILURE() << "the plan is never satisfied";
    return -1;
  }

  const std::shared_ptr<snapshot::FakePieces> pieces_ = std::make_shared<snapshot::FakePieces>();
  const std::shared_ptr<StoredValue> value_ = pieces_->Value(1);
  SeededRandom random_{28};
  Subject subject_;
  std::unique_ptr<Collection> collection_ = Subject::Make();
  // These describe the row that has landed last.
  snapshot::ColdHeader header_;
  std::string roots_;
  Items row_items_;
};

using ResidencySubjects =
    testing::Types<subjects::List, subjects::HashWithExpiries, subjects::SortedSetWithEqualScores,
                   subjects::StreamOfOneMillisecond>;
TYPED_TEST_SUITE(TreeResidencyTest, ResidencySubjects);

TYPED_TEST(TreeResidencyTest, RandomChangesSharesLandingsAndEvictionsKeepTheItems) {
  this->MakeCold();
  ASSERT_GE(this->collection_->pages.height(), 3);
  std::deque<typename TestFixture::Share> shares;
  std::optional<typename TestFixture::Write> write;
  uint64_t swept = 0;
  for (int step = 1; step <= 2400 && !this->HasFailure(); ++step) {
    const uint64_t choice = this->random_.Below(100);
    if (choice < 70) {
      this->Change(/*grow=*/this->random_.Below(10) < (step <= 1600 ? 2U : 8U));
    } else if (choice < 94) {
      this->EvictSomewhere();
    } else if (choice < 95) {
      shares.push_back(this->MakeShare());
      if (shares.size() > 2) shares.pop_front();
    } else if (!write) {
      write = this->BeginWrite();
    } else if (choice < 98) {
      this->pieces_->Land(write->image, 5000);
      TreeResidency(write->image.pages).EvictUnshared();
      TreeResidency(write->image.second).EvictUnshared();
    } else {
      this->FinishWrite(*std::exchange(write, std::nullopt));
    }
    if (step % 10 == 0) ExpectExactTotals(*this->collection_);
    if (step % 200 == 0) swept += this->Sweep();
    if (step % 800 != 0) continue;
    SCOPED_TRACE(step);
    this->ExpectItems(*this->collection_, this->subject_.Expected());
    this->ExpectItems(*this->OpenRow(), this->row_items_);
    for (const auto& share : shares) this->ExpectItems(*share.collection, share.items);
  }
  EXPECT_GT(swept, 0U);
}

TYPED_TEST(TreeResidencyTest, AnImageDoesNotKeepWhatItsCollectionHasEvicted) {
  auto write = this->BeginWrite();
  PageTree& image = write.image.pages;
  const uint64_t pages = image.pages();
  this->pieces_->Land(write.image, 20'000);
  TreeResidency(image).EvictUnshared();
  EXPECT_EQ(image.pages(), pages);
  for (bool complete = false; !complete;) {
    complete = this->pieces_->Land(write.image, 20'000);
    EvictLandedParts(*this->collection_);
    TreeResidency(image).EvictUnshared();
    EXPECT_EQ(image.pages(), this->collection_->pages.pages());
  }
  EXPECT_EQ(image.pages(), 0U);
  this->FinishWrite(write);
  this->ExpectItems(*this->OpenRow(), this->subject_.Expected());
}

TYPED_TEST(TreeResidencyTest, OnlyPartsThatHaveLandedAreEvicted) {
  Collection& collection = *this->collection_;
  const uint64_t pages = collection.pages.pages();
  EXPECT_EQ(EvictLap(collection).freed_bytes, 0U);
  EXPECT_FALSE(collection.HasColdParts());
  this->FinishWrite(this->BeginWrite());
  EXPECT_EQ(UnstoredBytes(collection.pages, UINT64_MAX), 0U);
  const Collection share(collection);
  EvictLandedParts(collection);
  EXPECT_EQ(collection.pages.pages() + collection.second.pages(), 0U);
  // Only the roots are left. glibc may hand out a few bytes more for the same request.
  constexpr size_t kAllocatorSlackBytes = 128;
  EXPECT_LE(collection.TreeBytes(), this->OpenRow()->TreeBytes() + kAllocatorSlackBytes);
  EXPECT_GE(collection.TreeBytes() + kAllocatorSlackBytes, this->OpenRow()->TreeBytes());
  EXPECT_EQ(share.pages.pages(), pages);
  ASSERT_TRUE(ReadRest(collection));
  EXPECT_EQ(collection.pages.pages(), pages);
  EXPECT_TRUE(collection.pages.IsStored() && collection.second.IsStored());
  this->ExpectItems(collection, this->subject_.Expected());
  EXPECT_EQ(this->pieces_->faults(), 0U);
}

// Counts the lowest nodes that are in memory although none of their pages is, and that lie within
// the last `items` items below the child.
uint64_t NodesWithoutPages(const TreeChild& child, uint64_t items) {
  if (child.cold()) return 0;
  const auto& node = *static_cast<const TreeNode*>(child.below);
  if (node.level == 0)
    return child.items <= items && std::ranges::all_of(node.all(), &TreeChild::cold) ? 1 : 0;
  uint64_t nodes = 0;
  for (size_t i = node.count; i-- > 0; items -= std::min(items, node.children()[i].items))
    nodes += NodesWithoutPages(node.children()[i], items);
  return nodes;
}

TYPED_TEST(TreeResidencyTest, UnusedNodesStayLongerThanTheirPagesButLeaveInTheEnd) {
  this->FinishWrite(this->BeginWrite());
  const PageTree& pages = this->collection_->pages;
  // The used part varies, as it does under any load that makes the hand move.
  const auto lap_with_a_used_part = [&] {
    const uint64_t end = pages.items() / 8 + this->random_.Below(pages.items() / 4);
    this->Satisfy([&](PageWants& wants) { return wants.Ranks(WhichTree::kFirst, 0, end); });
    for (auto place = pages.First(); place && pages.ItemsBefore(place) < end;
         pages.NextInMemory(place))
      pages.page(place);
    EvictLap(*this->collection_);
  };
  lap_with_a_used_part();
  EXPECT_GE(NodesWithoutPages(pages.root(), pages.items() / 2), 5);
  for (int lap = 0; lap < 250; ++lap) lap_with_a_used_part();
  EXPECT_LE(NodesWithoutPages(pages.root(), pages.items() / 2), 1);
}

TYPED_TEST(TreeResidencyTest, AProbeGivesWhatAFaultGivesAndWhatMemoryGives) {
  const Collection hot(*this->collection_);
  this->MakeCold();
  for (int i = 0; i < 40; ++i) {
    const uint64_t number = this->random_.Next();
    const auto look = [&](const Collection& at) {
      return TypeParam::Look(CollectionView(at), number);
    };
    EvictLandedParts(*this->collection_);
    const uint64_t before = this->pieces_->faults();
    EXPECT_EQ(look(Collection(*this->collection_)), look(hot));
    const uint64_t faults = this->pieces_->faults();
    EXPECT_GT(faults, before);
    const int reads = this->Satisfy(
        [&](PageWants& wants) { return wants.Probe([&] { look(*this->collection_); }); });
    EXPECT_EQ(static_cast<uint64_t>(reads), faults - before);
    EXPECT_EQ(look(*this->collection_), look(hot));
    EXPECT_EQ(this->pieces_->faults(), faults);
    EXPECT_LE(this->collection_->pages.pages(), 2U);
    ExpectExactTotals(*this->collection_);
  }
}

TYPED_TEST(TreeResidencyTest, WantedRanksAndKeysAreReadWithoutAFault) {
  const PageTree hot = this->collection_->pages;
  this->MakeCold();
  const PageTree& tree = this->collection_->pages;
  for (const ReadAhead ahead : {ReadAhead::kNone, ReadAhead::kForward, ReadAhead::kBackward}) {
    EvictLandedParts(*this->collection_);
    const uint64_t first = this->random_.Below(tree.items() - 200);
    const uint64_t key = hot.key(hot.Last()) - this->random_.Below(hot.key(hot.Last()) + 1);
    this->Satisfy([&](PageWants& wants) {
      const bool has_key = wants.Key(WhichTree::kFirst, key);
      return wants.Ranks(WhichTree::kFirst, first, first + 200, ahead) && has_key;
    });
    EXPECT_EQ(tree.page(tree.FindKey(key)), hot.page(hot.FindKey(key)));
    for (uint64_t rank = first; rank < first + 200; ++rank) {
      uint64_t in_tree = rank;
      uint64_t in_hot = rank;
      ASSERT_EQ(tree.page(tree.AtRank(in_tree)), hot.page(hot.AtRank(in_hot)));
    }
    EXPECT_LT(tree.pages(), hot.pages() / 2);
  }
  this->Satisfy([](PageWants& wants) { return wants.All(); });
  EXPECT_FALSE(this->collection_->HasColdParts());
  this->ExpectItems(*this->collection_, this->subject_.Expected());
  EXPECT_EQ(this->pieces_->faults(), 0U);
}

// The share has parts of all three kinds: cold, landed and changed.
TYPED_TEST(TreeResidencyTest, AShareIsReadOnAnotherThreadWhileTheOriginalChanges) {
  this->FinishWrite(this->BeginWrite());
  for (int i = 0; i < 10; ++i) this->EvictSomewhere();
  for (int i = 0; i < 30; ++i) this->Change(/*grow=*/true);
  ASSERT_TRUE(this->collection_->HasColdParts());
  std::atomic<bool> changed{false};
  std::thread reader([&changed, share = this->MakeShare()] {
    for (bool last = false; !last;) {
      last = changed;
      TestFixture::ExpectItems(*share.collection, share.items);
    }
  });
  for (int round = 0; round < 6; ++round) {
    for (int i = 0; i < 60; ++i) this->Change(/*grow=*/i % 2 == 0);
    this->MakeCold();
    this->Sweep();
  }
  changed = true;
  reader.join();
  this->ExpectItems(*this->collection_, this->subject_.Expected());
}

}  // namespace
}  // namespace holdfast::memtable
