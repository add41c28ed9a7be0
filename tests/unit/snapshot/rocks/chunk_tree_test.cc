// The tree of implied pieces over the chunks of a long string.
#include "snapshot/pieces/chunk_tree.h"

#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <random>
#include <string>

#include "memtable/tree/paged_string.h"
#include "snapshot/format/cold_row.h"
#include "tests/unit/snapshot/fake_pieces.h"

namespace holdfast::snapshot {
namespace {

using memtable::kStringPageBytes;
using memtable::PieceRef;

std::string RandomString(size_t length) {
  std::mt19937 random(1);
  std::string bytes(length, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random());
  return bytes;
}

TEST(ChunkTreeTest, ThePagesAreTheStringWhateverItsLength) {
  const auto store = std::make_shared<FakePieces>();
  uint64_t value_id = 0;
  for (const size_t border : {kChunkBytes, 16 * kStringPageBytes, 256 * kStringPageBytes}) {
    for (const size_t length : {border - 1, border, border + 1}) {
      const std::string bytes = RandomString(length);
      store->PutChunks(++value_id, bytes);
      const auto string = store->OpenChunks(value_id, length);
      EXPECT_TRUE(memtable::ReadWholeString(string->pages).value()->view() == bytes) << length;
    }
  }
}

// These numbers are in stored rows and nodes.
TEST(ChunkTreeTest, TheRootIsAsTheFormatSays) {
  EXPECT_EQ(
      ImpliedRoot(100'000),
      (PieceRef{.number = 0x2002'0000'0000'0000, .items = 100'000, .bytes = 100'075, .height = 2}));
}

TEST(ChunkTreeTest, AShortChunkIsDamage) {
  const auto store = std::make_shared<FakePieces>();
  store->PutChunks(1, RandomString(99'999));
  const auto read = memtable::ReadWholeString(store->OpenChunks(1, 100'000)->pages);
  ASSERT_FALSE(read);
  EXPECT_EQ(read.error().code, ErrorCode::kCorruption);
}

TEST(ChunkTreeTest, APieceThatContradictsItsNumberIsDamage) {
  ChunkTreeReader reader([](uint64_t) { return std::string(kChunkBytes, 'x'); });
  const PieceRef root = ImpliedRoot(100'000);
  ASSERT_TRUE(reader.Read(root));
  std::array<PieceRef, 4> wrong = {root, root, root, ImpliedRoot(10'000'000)};
  --wrong[0].height;
  ++wrong[1].bytes;
  ++wrong[2].number;
  wrong[3].number = root.number;
  wrong[3].height = root.height;
  for (const PieceRef& piece : wrong) EXPECT_FALSE(reader.Read(piece));
}

}  // namespace
}  // namespace holdfast::snapshot
