// The bytes of roots, nodes and pages. They are stored on disk, so the golden bytes never change.
#include "snapshot/format/piece_format.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "memtable/run.h"
#include "memtable/stream/stream_items.h"

namespace holdfast::snapshot {
namespace {

using memtable::PieceRef;
using memtable::TreeKind;
using memtable::ValueType;

std::string BytesOfHex(std::string_view hex) {
  std::string bytes;
  for (size_t at = 0; at < hex.size(); at += hex[at] == ' ' ? 1 : 2) {
    if (hex[at] != ' ')
      bytes += static_cast<char>(std::stoi(std::string(hex.substr(at, 2)), nullptr, 16));
  }
  return bytes;
}

template <typename T>
bool IsCorrupt(const Result<T>& result) {
  return !result && result.error().code == ErrorCode::kCorruption;
}

// Returns the reference with each of its counts one too low or too high.
std::vector<PieceRef> WithWrongCounts(const PieceRef& piece, bool has_tally) {
  std::vector<PieceRef> wrong;
  for (uint64_t PieceRef::* count : {&PieceRef::items, &PieceRef::bytes, &PieceRef::tally}) {
    if (count == &PieceRef::tally && !has_tally) continue;
    --(wrong.emplace_back(piece).*count);
    ++(wrong.emplace_back(piece).*count);
  }
  return wrong;
}

TEST(PieceFormatTest, RootsHaveTheirGoldenBytesAndNoOtherLength) {
  const PieceRef first{.number = 300, .items = 5, .bytes = 128, .tally = 4, .height = 2};
  const PieceRef second{.number = 7, .items = 1, .bytes = 9, .height = 1};
  const std::pair<TreeRoots, std::string> samples[] = {
      {{first, PieceRef()}, BytesOfHex("02 ac02 05 8001 04  00")},
      {{first, second}, BytesOfHex("02 ac02 05 8001 04  01 07 01 09 00")}};
  for (const auto& [roots, bytes] : samples) {
    EXPECT_EQ(EncodeRoots(roots), bytes);
    EXPECT_EQ(DecodeRoots(bytes).value(), roots);
    for (size_t size = 0; size < bytes.size(); ++size)
      EXPECT_TRUE(IsCorrupt(DecodeRoots(bytes.substr(0, size)))) << size;
    EXPECT_TRUE(IsCorrupt(DecodeRoots(bytes + '\0')));
  }
}

TEST(PieceFormatTest, ImpossibleRootsAreRefused) {
  ASSERT_TRUE(DecodeRoots(BytesOfHex("0c 07 01 09 00  00")));
  for (const char* hex : {
           "00  01 07 01 09 00",                  // The first tree is empty.
           "0d 07 01 09 00  00",                  // The tree is too high.
           "01 00 01 09 00  00",                  // The number is 0.
           "01 808080808080808040 01 09 00  00",  // The number is too large.
           "01 07 00 09 00  00",                  // The root has no items.
           "01 07 01 00 00  00",                  // The root has no bytes.
           "01 07 808080808080808001 09 00  00",  // A sum of items could overflow.
           "01 07 01 808080808080808001 00  00",  // A sum of bytes could overflow.
       })
    EXPECT_TRUE(IsCorrupt(DecodeRoots(BytesOfHex(hex)))) << hex;
}

struct NodeSample {
  TreeKind kind;
  std::vector<PieceRef> children;
  std::string fence;  // All children have the same.
  std::string bytes;

  std::string Encode() const {
    std::string node;
    for (const PieceRef& child : children) AppendChild(node, {child, fence}, kind);
    return node;
  }
  // Returns what the parent of a node of that size says about it.
  PieceRef Ref(size_t node_bytes) const {
    PieceRef piece{.number = 999, .bytes = node_bytes, .height = 1};
    for (const PieceRef& child : children) {
      piece.items += child.items;
      piece.bytes += child.bytes;
      piece.tally += child.tally;
    }
    return piece;
  }
  Result<std::vector<StoredChild>> Decode(std::string_view node) const {
    return DecodeNode(node, Ref(node.size()), kind);
  }
};

std::vector<NodeSample> NodeSamples() {
  const PieceRef low{.number = 1, .items = 2, .bytes = 200};
  const PieceRef high{.number = 300, .key = 0x0102, .items = 3, .bytes = 40};
  const PieceRef with_tally{.number = 5, .key = 1, .items = 2, .bytes = 90, .tally = 17};
  const std::string plain = "01 02 c801 0000000000000000  ac02 03 28 0201000000000000";
  const std::string fence = "01 0100 07 416d";  // The score or time is 7, and the name is "m".
  const std::string fenced =
      "01 02 c801 0000000000000000 06" + fence + "ac02 03 28 0201000000000000 06" + fence;
  const std::string head = "01 0100 79 01" + std::string(2 * (memtable::kHeadBytes - 1), '0');
  return {{{ValueType::kList}, {low, low}, "", BytesOfHex("01 02 c801  01 02 c801")},
          {{ValueType::kSet}, {low, high}, "", BytesOfHex(plain)},
          {{ValueType::kHash}, {low, high}, "", BytesOfHex(plain)},
          {{ValueType::kSortedSet, true}, {low, high}, "", BytesOfHex(plain)},
          {{ValueType::kSortedSet}, {low, high}, BytesOfHex(fence), BytesOfHex(fenced)},
          {{ValueType::kHash, true}, {low, high}, BytesOfHex(fence), BytesOfHex(fenced)},
          {{ValueType::kStream},
           {with_tally},
           BytesOfHex(head),
           BytesOfHex("05 02 5a 0100000000000000 11 3d" + head)}};
}

TEST(PieceFormatTest, NodesHaveTheirGoldenBytes) {
  for (const NodeSample& sample : NodeSamples()) {
    EXPECT_EQ(sample.Encode(), sample.bytes);
    const auto decoded = sample.Decode(sample.bytes);
    ASSERT_TRUE(decoded) << decoded.error().message;
    ASSERT_EQ(decoded->size(), sample.children.size());
    for (size_t i = 0; i < decoded->size(); ++i) {
      EXPECT_EQ((*decoded)[i].piece, sample.children[i]);
      EXPECT_EQ((*decoded)[i].fence, sample.fence);
    }
  }
}

// The parent agrees with the wrong length, so the length alone does not give it away.
TEST(PieceFormatTest, ANodeOfAnyOtherLengthIsRefused) {
  for (const NodeSample& sample : NodeSamples()) {
    for (size_t size = 0; size < sample.bytes.size(); ++size)
      EXPECT_TRUE(IsCorrupt(sample.Decode(sample.bytes.substr(0, size)))) << size;
    EXPECT_TRUE(IsCorrupt(sample.Decode(sample.bytes + '\1')));
  }
}

TEST(PieceFormatTest, ANodeThatDoesNotMatchItsParentIsRefused) {
  for (const NodeSample& sample : NodeSamples()) {
    for (const PieceRef& wrong : WithWrongCounts(sample.Ref(sample.bytes.size()), true))
      EXPECT_TRUE(IsCorrupt(DecodeNode(sample.bytes, wrong, sample.kind)));
  }
}

TEST(PieceFormatTest, ANodeWithTooManyChildrenOrDescendingKeysIsRefused) {
  for (NodeSample sample : NodeSamples()) {
    sample.children.resize(memtable::kMostTreeChildren, sample.children.back());
    EXPECT_TRUE(sample.Decode(sample.Encode()));
    NodeSample descending = sample;
    --descending.children.back().key;
    if (sample.kind.type != ValueType::kList) {
      EXPECT_TRUE(IsCorrupt(descending.Decode(descending.Encode())));
    }
    sample.children.push_back(sample.children.back());
    EXPECT_TRUE(IsCorrupt(sample.Decode(sample.Encode())));
  }
}

TEST(PieceFormatTest, AFenceThatIsNotOneWholeItemIsRefused) {
  for (const NodeSample& sample : NodeSamples()) {
    if (!sample.kind.ordered()) continue;
    std::vector<std::string> fences = {sample.fence +
                                       sample.fence.substr(memtable::kRunHeaderBytes)};
    memtable::PutItemsOfRun(fences[0].data(), 2);
    for (size_t size = 1; size < sample.fence.size(); ++size)
      fences.push_back(sample.fence.substr(0, size));
    for (const std::string& fence : fences) {
      NodeSample wrong = sample;
      wrong.fence = fence;
      EXPECT_TRUE(IsCorrupt(wrong.Decode(wrong.Encode()))) << fence.size();
    }
  }
}

TEST(PieceFormatTest, OnlyASortedSetHasChildrenWithoutFences) {
  const NodeSample set{{ValueType::kSortedSet}, {{.number = 1, .items = 2, .bytes = 9}}, "", ""};
  EXPECT_EQ(set.Encode(), BytesOfHex("01 02 09 0000000000000000 00"));
  EXPECT_TRUE(set.Decode(set.Encode()).value().front().fence.empty());
  NodeSample hash = set;
  hash.kind = {ValueType::kHash, true};
  EXPECT_TRUE(IsCorrupt(hash.Decode(set.Encode())));
  hash.kind = {ValueType::kStream};
  EXPECT_TRUE(IsCorrupt(hash.Decode(BytesOfHex("01 02 09 0000000000000000 00 00"))));
}

TEST(PieceFormatTest, AFenceSharesTheStartOfItsNameWithThePreviousOne) {
  const PieceRef piece{.number = 1, .items = 2, .bytes = 9};
  const std::string counts = " 01 02 09 0000000000000000 ";
  const std::string first = counts + "08 01 0100 07 43616263";  // The name is "abc".
  for (const TreeKind kind : {TreeKind{ValueType::kSortedSet}, TreeKind{ValueType::kHash, true}}) {
    const NodeSample sample{kind, {piece, piece}, "", ""};
    // The rest of the name "ab5" is stored as an integer.
    const std::string bytes = BytesOfHex(first + counts + "07 00 02 01 0100 07 05");
    const std::vector<StoredChild> children = sample.Decode(bytes).value();
    EXPECT_EQ(children.back().fence, BytesOfHex("01 0100 07 43616235"));
    std::string again;
    for (const StoredChild& child : children) AppendChild(again, child, kind);
    EXPECT_EQ(again, bytes);
    const std::string shared = counts + "07 00 02 01 0100 07 05";
    const std::string without_fence = counts + "00";
    for (const std::string& wrong : {
             first + counts + "07 00 04 01 0100 07 05",  // The previous name is shorter.
             first + counts + "07 00 00 01 0100 07 05",
             first + counts + "06 00 02 01 0100 07",
             first + counts + "01 00",
             shared + first,
             without_fence + shared,
         })
      EXPECT_TRUE(IsCorrupt(sample.Decode(BytesOfHex(wrong)))) << wrong;
  }
}

TEST(PieceFormatTest, APageIsCheckedAgainstItsParent) {
  const std::pair<TreeKind, std::string> pages[] = {
      {{ValueType::kList}, BytesOfHex("01 0200 4161 07")},
      {{ValueType::kSet}, BytesOfHex("01 0200 4161 07")},
      {{ValueType::kHash}, BytesOfHex("01 0200 4161 07  4162 ea 0100000000000000 4176")},
      {{ValueType::kHash, true}, BytesOfHex("01 0200 07 4161  08 4162")},
      {{ValueType::kSortedSet}, BytesOfHex("01 0200 07 4161  08 4162")},
      {{ValueType::kSortedSet, true}, BytesOfHex("01 0100 4161 e9 000000000000e03f")},
      {{ValueType::kStream}, memtable::EmptyStreamRun()}};
  for (const auto& [kind, page] : pages) {
    PieceRef piece{.number = 1, .items = memtable::ItemsOfRun(page), .bytes = page.size()};
    EXPECT_TRUE(CheckPage(page, piece, kind));
    for (const PieceRef& wrong : WithWrongCounts(piece, kind.type == ValueType::kStream))
      EXPECT_TRUE(IsCorrupt(CheckPage(page, wrong, kind)));
    for (piece.bytes = 0; piece.bytes < page.size(); ++piece.bytes)
      EXPECT_TRUE(IsCorrupt(CheckPage(page.substr(0, piece.bytes), piece, kind))) << piece.bytes;
  }
}

}  // namespace
}  // namespace holdfast::snapshot
