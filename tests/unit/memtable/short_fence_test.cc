// Sorted sets with cold pages and short fences, against a plain model and a twin in memory.
#include "memtable/tree/short_fence.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/random.h"
#include "memtable/tree/page_wants.h"
#include "memtable/types/bound_wants.h"
#include "memtable/types/sorted_items.h"
#include "snapshot/format/piece_format.h"
#include "tests/sim/test_size.h"
#include "tests/unit/memtable/backed_trees.h"

namespace holdfast::memtable {
namespace {

// Stores pieces in their real format. Nodes get short fences, or the whole items that the released
// versions wrote.
class FencedPieces : public PieceSource {
 public:
  void Land(const TreeChild& child, uint8_t height, TreeKind kind, bool whole_fences) {
    if (child.cold() || PieceMark::Of(child, height).landed()) return;
    std::string bytes;
    if (height == 0) {
      bytes = FirstRunBelow(child, 0);
    } else {
      auto& node = *static_cast<TreeNode*>(child.below);
      for (const TreeChild& below : node.all()) Land(below, node.level, kind, whole_fences);
      std::vector<snapshot::StoredChild> children = snapshot::ChildrenToStore(node, kind);
      node.stored_bytes = 0;
      for (size_t i = 0; i < children.size(); ++i) {
        if (whole_fences && kind.ordered())
          children[i] = {children[i].piece, FenceOf(node.children()[i], node.level, kind)};
        snapshot::AppendChild(bytes, children[i], kind);
        node.stored_bytes += children[i].piece.bytes;
      }
      node.stored_bytes += bytes.size();
    }
    PieceMark::Of(child, height).SetNumber(NextNumber());
    PieceMark::Of(child, height).SetLanded();
    pieces_.push_back(std::move(bytes));
  }

  uint64_t NextNumber() const override { return pieces_.size() + 1; }
  Result<std::vector<TreePart>> Read(const TreeHold& hold, std::span<const PieceRef> refs,
                                     ReadExtent) override {
    std::vector<TreePart> parts;
    for (const PieceRef& ref : refs) parts.push_back(PartOf(hold, ref));
    return parts;
  }
  TreePart Fault(const TreeHold& hold, const PieceRef& ref) override {
    ++faults;
    return PartOf(hold, ref);
  }
  TreePart PartOf(const TreeHold& hold, const PieceRef& ref) {
    const std::string& bytes = pieces_.at(ref.number - 1);
    if (ref.height == 0) {
      ++pages_read;
      return TreePart::OfPage(ref, bytes);
    }
    node_bytes_read += bytes.size();
    const auto stored = snapshot::DecodeNode(bytes, ref, hold.kind()).value();
    std::vector<TreeChild> children;
    children.reserve(stored.size());
    for (const auto& child : stored) children.push_back(ColdChild(child.piece, child.fence));
    return TreePart::OfNode(ref, children);
  }

  uint64_t faults = 0;
  uint64_t pages_read = 0;
  uint64_t node_bytes_read = 0;

 private:
  std::vector<std::string> pieces_;
};

// A member is a common prefix, a number, and padding. Without padding some members are integers,
// and some are prefixes of others.
struct FenceScenario {
  const char* name;
  size_t prefix_bytes;
  size_t padding_bytes;
  uint64_t scores;  // So many different ones are drawn.
  int members;
};

class ShortFenceTest : public testing::TestWithParam<FenceScenario> {
 protected:
  using Scored = std::pair<double, std::string>;
  static constexpr HashSeed kFenceSeed{3, 4};

  ShortFenceTest() {
    for (int i = 0; i < GetParam().members; ++i) {
      const Scored added(DrawScore(), DrawMember());
      if (!scores_.contains(added.second)) Put(added);
    }
    BackTrees(*set_, ValueType::kSortedSet, std::make_shared<StoredValue>(1, pieces_));
  }

  double DrawScore() {
    constexpr double kInfinity = std::numeric_limits<double>::infinity();
    constexpr double kSpecial[] = {0.0, -0.0, kInfinity, -kInfinity, 1e300, -0.5};
    const uint64_t number = random_.Below(GetParam().scores);
    return number < std::size(kSpecial) ? kSpecial[number] : static_cast<double>(number) / 4;
  }
  std::string DrawMember() {
    return fmt::format("{}{}{}", std::string(GetParam().prefix_bytes, 'p'),
                       random_.Below(uint64_t{10} << random_.Below(20)),
                       std::string(GetParam().padding_bytes, '.'));
  }
  const Scored& DrawPresent() { return model_[random_.Below(model_.size())]; }
  SortedBound DrawBound(std::string& member) {
    const Scored near = random_.Below(2) == 0 ? DrawPresent() : Scored(DrawScore(), DrawMember());
    member = near.second;
    if (random_.Below(4) == 0) member.resize(random_.Below(member.size() + 1));
    SortedBound bound{.score = near.first, .member = member, .behind = random_.Below(2) == 0};
    if (random_.Below(4) == 0) bound.member = std::nullopt;
    if (bound.member && GetParam().scores == 1 && random_.Below(2) == 0) bound.score = std::nullopt;
    return bound;
  }
  uint64_t ModelRank(const SortedBound& bound) const {
    const auto before = [&bound](const Scored& item) {
      if (bound.score && item.first != *bound.score) return item.first < *bound.score;
      return !bound.member || item.second == *bound.member ? bound.behind
                                                           : item.second < *bound.member;
    };
    return static_cast<uint64_t>(std::ranges::partition_point(model_, before) - model_.begin());
  }

  // These two change both collections and the model.
  void Put(const Scored& added) {
    const auto known = scores_.find(added.second);
    const auto old = known != scores_.end() ? std::optional(known->second) : std::nullopt;
    if (old == added.first) return;
    for (Collection* each : {set_.get(), twin_.get()}) {
      CollectionEditor editor(*each, order_);
      PutScore(editor, added.second, old, added.first);
    }
    if (old) model_.erase(std::ranges::lower_bound(model_, Scored(*old, added.second)));
    model_.insert(std::ranges::lower_bound(model_, added), added);
    scores_[added.second] = added.first;
  }
  void Erase(const Scored& erased) {
    for (Collection* each : {set_.get(), twin_.get()}) {
      CollectionEditor editor(*each, order_);
      EraseMember(editor, erased.second, erased.first);
    }
    scores_.erase(erased.second);
    model_.erase(std::ranges::lower_bound(model_, erased));
  }

  // Runs a plan until it lacks nothing, as a parked command does.
  void Bring(const std::function<bool(PageWants&)>& plan) {
    std::map<uint64_t, TreePart> arrived;
    for (int round = 0; round < 40; ++round) {
      PageWants wants(*set_, [&](uint64_t number) -> const TreePart* {
        const auto found = arrived.find(number);
        return found != arrived.end() ? &found->second : nullptr;
      });
      if (plan(wants)) return;
      for (const MissingPart& part : wants.TakeMissing())
        arrived.emplace(part.piece.number, pieces_->PartOf(**part.hold, part.piece));
    }
    FAIL() << "the plan is never satisfied";
  }
  void BringBound(const SortedBound& bound) {
    Bring([&](PageWants& wants) {
      return WantPageOfBound(wants, WhichTree::kFirst, set_->pages, bound);
    });
  }
  void BringMember(const Scored& item) {
    BringBound({.score = item.first, .member = item.second, .behind = true});
    Bring([&](PageWants& wants) {
      return wants.Key(WhichTree::kSecond, ElementCode(item.second).Hash(kFenceSeed));
    });
  }

  void Land(bool whole_fences = false) {
    for (const PageTree* tree : {&set_->pages, &set_->second})
      pieces_->Land(tree->root(), tree->height(), tree->hold()->kind(), whole_fences);
  }
  void MakeCold(bool whole_fences = false) {
    Land(whole_fences);
    EvictLandedParts(*set_);
  }

  // Returns the rank of the bound's page, and the rank of the bound.
  static std::pair<uint64_t, uint64_t> Found(const PageTree& pages, const SortedBound& bound) {
    const SortedSpot spot = FindBound(pages, bound);
    const uint64_t first = pages.ItemsBefore(spot.place);
    return {first, first + spot.before};
  }
  // A fault, a plan and the tree in memory all have to find the same page.
  void CheckBound(bool has_shape_of_twin) {
    std::string member;
    const SortedBound bound = DrawBound(member);
    const uint64_t faults = pieces_->faults;
    const auto faulted = Found(PageTree(set_->pages), bound);
    pieces_->faults = faults;
    BringBound(bound);
    const auto planned = Found(set_->pages, bound);
    ASSERT_EQ(planned.second, ModelRank(bound));
    ASSERT_EQ(faulted, planned);
    if (has_shape_of_twin) {
      ASSERT_EQ(planned, Found(twin_->pages, bound));
    }
  }
  void ChangeOne() {
    const Scored present = DrawPresent();
    BringMember(present);
    if (random_.Below(3) == 0) return Erase(present);
    const Scored added(DrawScore(), random_.Below(2) == 0 ? present.second : DrawMember());
    if (scores_.contains(added.second)) BringMember({scores_[added.second], added.second});
    BringMember(added);
    Put(added);
  }
  void ExpectItemsOfModel() {
    EXPECT_EQ(pieces_->faults, 0);
    std::vector<Scored> items;
    ForEachIn(CollectionView(*set_), {0, set_->pages.items()}, false, [&](const ScoredName& item) {
      items.emplace_back(item.score, ElementText(item.member()).view());
    });
    EXPECT_TRUE(items == model_);
  }
  // Looks for present members with only the root in memory. Returns the pages and the bytes of
  // nodes that one search reads on average.
  std::pair<double, double> CostOfColdSearch() {
    constexpr int kSearches = 50;
    pieces_->pages_read = pieces_->node_bytes_read = 0;
    for (int i = 0; i < kSearches; ++i) {
      MakeCold();
      const Scored& item = DrawPresent();
      BringBound({.score = item.first, .member = item.second, .behind = true});
    }
    return {static_cast<double>(pieces_->pages_read) / kSearches,
            static_cast<double>(pieces_->node_bytes_read) / kSearches};
  }
  // A child of a node takes about 30 bytes, and the common prefix is stored about once per node.
  double MostNodeBytes() const {
    return (set_->pages.height() - 1.0) *
           (27 * 60 + 3.0 * static_cast<double>(GetParam().prefix_bytes));
  }

  std::unique_ptr<Collection> MakeSet() const {
    return TreeOfOneItem(order_, {ElementCode::OfScore(0), ElementCode("first")});
  }

  const PageOrder order_ = PageOrder::Of(ValueType::kSortedSet, kFenceSeed);
  const std::shared_ptr<FencedPieces> pieces_ = std::make_shared<FencedPieces>();
  SeededRandom random_{47};
  const std::unique_ptr<Collection> set_ = MakeSet();
  const std::unique_ptr<Collection> twin_ = MakeSet();
  std::vector<Scored> model_ = {{0, "first"}};
  std::map<std::string, double> scores_ = {{"first", 0}};
};

INSTANTIATE_TEST_SUITE_P(Scenarios, ShortFenceTest,
                         testing::Values(FenceScenario{"DistinctScores", 0, 250, 1000000, 1500},
                                         FenceScenario{"FewScores", 0, 250, 8, 1500},
                                         FenceScenario{"ShortMembersOfOneScore", 0, 0, 1, 2000},
                                         FenceScenario{"LongMembers", 0, 2100, 300, 1200},
                                         FenceScenario{"LongMembersOfOneScore", 0, 2100, 1, 1200},
                                         FenceScenario{"LongPrefixAndOneScore", 900, 0, 1, 1500},
                                         FenceScenario{"LongPrefixAndFewScores", 2100, 0, 8, 600}),
                         [](const auto& scenario) { return scenario.param.name; });

TEST_P(ShortFenceTest, AdditionsToColdPagesGiveTheShapeThatTheyGiveInMemory) {
  for (int step = 0; step < TestRounds(400) && !HasFatalFailure(); ++step) {
    if (step % 20 == 0) MakeCold();
    const Scored added(DrawScore(), DrawMember());
    if (scores_.contains(added.second)) continue;
    BringMember(added);
    Put(added);
    CheckBound(/*has_shape_of_twin=*/true);
  }
  ExpectItemsOfModel();
}

TEST_P(ShortFenceTest, RandomChangesAndEvictionsKeepTheItemsWithoutAFault) {
  MakeCold(/*whole_fences=*/true);
  for (int step = 0; step < TestRounds(800) && !HasFatalFailure(); ++step) {
    if (random_.Below(10) == 0) Land();
    if (random_.Below(5) == 0) EvictLap(*set_);
    ChangeOne();
    CheckBound(/*has_shape_of_twin=*/false);
  }
  ExpectItemsOfModel();
}

TEST_P(ShortFenceTest, ASearchReadsAboutOnePageAndSmallNodes) {
  MakeCold();
  for (int step = 0; step < TestRounds(300); ++step) {
    ChangeOne();
    if (step % 10 == 0) MakeCold();
  }
  const auto [pages, node_bytes] = CostOfColdSearch();
  EXPECT_LE(pages, 1.5);
  EXPECT_LE(node_bytes, MostNodeBytes());
}

TEST_P(ShortFenceTest, NodesWithWholeFencesBecomeSmallAsTheyAreTouched) {
  MakeCold(/*whole_fences=*/true);
  const auto [old_pages, old_node_bytes] = CostOfColdSearch();
  EXPECT_LE(old_pages, 1.1);
  if (GetParam().prefix_bytes + GetParam().padding_bytes > 0) {
    EXPECT_GT(old_node_bytes, MostNodeBytes());
  }
  // Most pages stay cold, so their fences are shortened without being read.
  for (size_t rank = 0; rank < model_.size(); rank += model_.size() / 150) {
    const Scored item = model_[rank];
    BringMember(item);
    Erase(item);
    BringMember(item);
    Put(item);
  }
  const auto [pages, node_bytes] = CostOfColdSearch();
  EXPECT_LE(pages, 1.5);
  EXPECT_LE(node_bytes, MostNodeBytes());
  ExpectItemsOfModel();
}

}  // namespace
}  // namespace holdfast::memtable
