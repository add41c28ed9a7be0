// Trimming a partly cold stream and destroying a group in it, compared with the same in memory.
#include "memtable/stream/stream_parts.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/random.h"
#include "memtable/stream/stream_groups.h"
#include "memtable/tree/page_wants.h"
#include "memtable/tree/stored_value.h"

namespace holdfast::memtable {
namespace {

constexpr TreeKind kStreamTree{.type = ValueType::kStream};

// Keeps the pieces of one tree in memory, and counts what is read.
class StreamPieces : public PieceSource {
 public:
  PieceRef Store(const TreeChild& child, uint8_t height) {
    Piece piece;
    PieceRef ref{.key = child.key, .items = child.items, .bytes = 1, .height = height};
    if (height == 0) {
      piece.run = FirstRunBelow(child, 0);
      ref.tally = EntriesInRun(piece.run);
    } else {
      const auto& node = *static_cast<const TreeNode*>(child.below);
      for (const TreeChild& below : node.all()) {
        piece.children.emplace_back(Store(below, node.level),
                                    FenceOf(below, node.level, kStreamTree));
        ref.tally += piece.children.back().first.tally;
      }
    }
    ref.number = NextNumber();
    pieces_.push_back(std::move(piece));
    return ref;
  }

  uint64_t NextNumber() const override { return pieces_.size() + 1; }
  Result<std::vector<TreePart>> Read(const TreeHold&, std::span<const PieceRef> refs,
                                     ReadExtent) override {
    std::vector<TreePart> parts;
    for (const PieceRef& ref : refs) parts.push_back(PartOf(ref));
    return parts;
  }
  TreePart Fault(const TreeHold&, const PieceRef& ref) override {
    ++faults;
    return PartOf(ref);
  }
  TreePart PartOf(const PieceRef& ref) {
    const Piece& piece = pieces_.at(ref.number - 1);
    if (ref.height == 0) {
      ++pages_read;
      return TreePart::OfPage(ref, piece.run);
    }
    std::vector<TreeChild> children;
    children.reserve(piece.children.size());
    for (const auto& [child, fence] : piece.children) children.push_back(ColdChild(child, fence));
    return TreePart::OfNode(ref, children);
  }

  uint64_t faults = 0;
  uint64_t pages_read = 0;

 private:
  struct Piece {
    std::string run;
    std::vector<std::pair<PieceRef, std::string>> children;  // With their fences.
  };
  std::vector<Piece> pieces_;
};

// The parameter is the number of entries in each millisecond.
class StreamPartsTest : public testing::TestWithParam<uint64_t> {
 protected:
  static constexpr uint64_t kEntries = 6000;
  static constexpr uint64_t kPerBlock = 5;

  StreamPartsTest() {
    CollectionEditor stream(*hot_, order_);
    StreamHead head;
    const std::string value(200, 'v');
    const std::string_view fields[] = {"f", value};
    for (uint64_t i = 0; i < kEntries; ++i)
      AppendEntry(stream, head, IdOf(i), fields, {.entries = kPerBlock});
    SetHead(stream, head);
    for (const std::string_view name : {"a", "b", "c"}) {
      const uint32_t group = AddGroup(stream, name, {}, 0).number;
      for (uint64_t i = 0; i < kEntries / 2; ++i) PutPending(stream, group, {.id = IdOf(i)});
    }
  }

  static StreamId IdOf(uint64_t i) { return {1 + i / GetParam(), i % GetParam()}; }

  // Returns a copy of the stream that has only its root in memory.
  std::unique_ptr<Collection> ColdCopy() {
    if (root_.number == 0) root_ = pieces_->Store(hot_->pages.root(), hot_->pages.height());
    auto cold = std::make_unique<Collection>();
    const auto hold = std::make_shared<const TreeHold>(
        std::make_shared<StoredValue>(1, pieces_), HeldPieces{.kind = kStreamTree, .base = root_});
    EXPECT_TRUE(TreeResidency(cold->pages).Open(hold).has_value());
    pieces_->faults = pieces_->pages_read = 0;
    return cold;
  }

  // Brings in what `read` touches, as a plan and the executor would.
  void Bring(Collection& cold, const std::function<void()>& read) {
    for (TreePart arrived;;) {
      PageWants wants(cold, [&](uint64_t number) {
        const bool is_it = arrived.child().below != nullptr &&
                           PieceMark::Of(arrived.child(), arrived.height()).number() == number;
        return is_it ? &arrived : nullptr;
      });
      if (wants.Probe(read)) return;
      arrived = pieces_->PartOf(wants.TakeMissing().front().piece);
    }
  }

  uint64_t Trim(Collection& collection, const StreamTrim& trim) const {
    CollectionEditor stream(collection, order_);
    StreamHead head = HeadOf(stream.view());
    return TrimEntries(stream, head, trim, PlanTrim(stream.view(), head, trim));
  }

  StreamTrim RandomTrim() {
    StreamTrim trim{.max_length = {}, .min_id = IdOf(random_.Below(kEntries + 100))};
    if (random_.Below(2) == 0) trim.max_length = random_.Below(kEntries);
    trim.whole_blocks = random_.Below(2) == 0;
    if (trim.whole_blocks && random_.Below(2) == 0) trim.limit = random_.Below(kEntries);
    return trim;
  }

  static std::string Records(const Collection& collection) {
    return JoinedRun(collection.pages, collection.shape);
  }

  const PageOrder order_ = PageOrder::Of(ValueType::kStream, {3, 4});
  const std::unique_ptr<Collection> hot_ = Collection::Of(EmptyStreamRun(), order_);
  const std::shared_ptr<StreamPieces> pieces_ = std::make_shared<StreamPieces>();
  PieceRef root_;
  SeededRandom random_{7};
};

TEST_P(StreamPartsTest, TrimReadsOnlyThePagesAtItsCuts) {
  for (int round = 0; round < 60; ++round) {
    const StreamTrim trim = RandomTrim();
    Collection expected(*hot_);
    const auto cold = ColdCopy();
    const CollectionView view(*cold);
    Bring(*cold, [&] { PlanTrim(view, HeadOf(view), trim); });
    ASSERT_EQ(Trim(*cold, trim), Trim(expected, trim));
    ASSERT_EQ(pieces_->faults, 0u);
    ASSERT_LE(pieces_->pages_read, 3u);
    ASSERT_TRUE(Records(*cold) == Records(expected));
  }
}

TEST_P(StreamPartsTest, TrimWithoutAPlanHasTheSameResult) {
  for (int round = 0; round < 20; ++round) {
    const StreamTrim trim = RandomTrim();
    Collection expected(*hot_);
    const auto cold = ColdCopy();
    ASSERT_EQ(Trim(*cold, trim), Trim(expected, trim));
    ASSERT_TRUE(Records(*cold) == Records(expected));
  }
}

// XSETID can lower the last ID below deleted entries, so that a block's IDs overlap the next one's.
TEST_P(StreamPartsTest, MinIdPassesABlockWhoseLastEntriesWereDeleted) {
  CollectionEditor stream(*hot_, order_);
  StreamHead head = HeadOf(stream.view());
  const std::string_view fields[] = {"f", "v"};
  for (const uint64_t ms : {10'000, 20'000}) AppendEntry(stream, head, {ms, 0}, fields, {});
  ASSERT_TRUE(EraseEntry(stream, head, {20'000, 0}));
  head.last_id = {10'000, 0};
  for (const uint64_t ms : {11'000, 12'000}) AppendEntry(stream, head, {ms, 0}, fields, {});
  SetHead(stream, head);
  EXPECT_EQ(Trim(*hot_, {.max_length = {}, .min_id = {12'000, 0}}), kEntries + 2);
}

TEST_P(StreamPartsTest, ErasingAGroupReadsOnlyThePagesAtItsCuts) {
  const auto cold = ColdCopy();
  const CollectionView view(*cold);
  Bring(*cold, [&] {
    for (const auto& [from, to] : RecordsOfGroup(FindGroup(view, "b")->number)) {
      BoundAt(view, from, false);
      BoundAt(view, to, false);
    }
  });
  for (Collection* collection : {cold.get(), hot_.get()}) {
    CollectionEditor stream(*collection, order_);
    EraseGroup(stream, *FindGroup(stream.view(), "b"));
  }
  EXPECT_EQ(pieces_->faults, 0u);
  EXPECT_LE(pieces_->pages_read, 5u);
  EXPECT_TRUE(Records(*cold) == Records(*hot_));
}

TEST_P(StreamPartsTest, AConsumersEntriesAreFoundWithoutTheGroupsList) {
  const StreamConsumer consumer{.group = 1, .number = 1, .pending = 3, .name = {}};
  const std::vector<StreamId> own = {IdOf(5), IdOf(kEntries / 4), IdOf(kEntries - 1)};
  {
    CollectionEditor stream(*hot_, order_);
    for (const StreamId& id : own)
      PutPending(stream, consumer.group, {.id = id, .consumer = consumer.number});
  }
  const auto cold = ColdCopy();
  std::vector<StreamId> found;
  Bring(*cold, [&] {
    found.clear();
    ConsumerPendingWalk walk(CollectionView(*cold), consumer);
    for (PendingEntry entry; walk.Next(entry);) found.push_back(entry.id);
  });
  EXPECT_EQ(found, own);
  EXPECT_LE(pieces_->pages_read, 3u);
}

INSTANTIATE_TEST_SUITE_P(Ids, StreamPartsTest, testing::Values(1, 1'000'000));

}  // namespace
}  // namespace holdfast::memtable
