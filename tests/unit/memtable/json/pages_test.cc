// Paths on a document whose pages are cold, against the same document in one buffer.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "memtable/tree/page_wants.h"
#include "memtable/tree/tree_window.h"
#include "tests/unit/memtable/backed_trees.h"
#include "tests/unit/memtable/json/documents.h"
#include "tests/unit/memtable/watched_pieces.h"

namespace holdfast::memtable::json {
namespace {

void FillPages(Collection& document, const Value& value) {
  const PageOrder order = PageOrder::Of(ValueType::kList, {1, 2});
  PageFiller filler(document.pages, order);
  for (std::string_view rest = value.items; !rest.empty(); rest.remove_prefix(RecordBytes(rest)))
    filler.Add(rest.substr(0, RecordBytes(rest)));
  filler.Finish();
}

class JsonPagesTest : public testing::Test {
 protected:
  JsonPagesTest() {
    SeededRandom random(7);
    std::string items;
    for (int i = 0; i < 60; ++i) items += RandomText(random, 3) + ",";
    const std::string words = Repeated('"' + std::string(500, 'w') + "\",", 400);
    value_ = Parsed(R"({"first":"needle","items":[)" + items + R"("needle"],"copy":[)" + items +
                    R"("needle"],"words":[)" + words + R"(5],"last":{"x":"needle"}})");
    FillPages(cold_, value_);
    BackTrees(cold_, ValueType::kList, std::make_shared<StoredValue>(1, pieces_));
    pieces_->Land(ImageOfTrees(cold_));
    EvictLandedParts(cold_);
  }

  // Runs the path as a plan until nothing is missing.
  void Plan(std::string_view path) {
    std::vector<std::pair<uint64_t, TreePart>> arrived;
    while (true) {
      PageWants wants(cold_, [&](uint64_t number) -> const TreePart* {
        for (const auto& [its_number, part] : arrived) {
          if (its_number == number) return &part;
        }
        return nullptr;
      });
      wants.Probe([&] {
        Reader reader((CollectionView(cold_)));
        Selected(reader, path);
      });
      const std::vector<MissingPart> missing = wants.TakeMissing();
      if (missing.empty()) return;
      for (const MissingPart& part : missing) {
        auto parts = pieces_->Read(**part.hold, {&part.piece, 1}, ReadExtent::kPiece).value();
        arrived.emplace_back(part.piece.number, std::move(parts.front()));
      }
    }
  }

  std::shared_ptr<WatchedPieces> pieces_ = std::make_shared<WatchedPieces>();
  Value value_;
  Collection cold_;
};

TEST_F(JsonPagesTest, AWindowThatKeepsNoPageGivesTheSameResults) {
  Reader whole(value_);
  for (const char* path : {"$", "$..a", "$.items[::-7]", "$.words[400,0]", "$.items[?@ == $.first]",
                           "$.items[?$.last.x =~ @]", "$[?@ == $.items]", "$.words[?@ > $.last.x]",
                           "$[?length(value($..x)) == length(@)]"}) {
    Collection copy(cold_);
    const TreeWindow window(copy, {.read_bytes = 1});
    std::string selected;
    ASSERT_TRUE(RunInWindows([&] {
      Reader reader((CollectionView(copy)));
      selected = Selected(reader, path);
    }));
    EXPECT_TRUE(selected.starts_with('[') && selected != "[]") << path << ": " << selected;
    EXPECT_EQ(selected, Selected(whole, path)) << path;
  }
  EXPECT_EQ(pieces_->faults, 0U);
}

TEST_F(JsonPagesTest, APlainPathSkipsThePagesOfOtherSubtrees) {
  Plan("$.words[400]");
  Plan("$.last.x");
  EXPECT_LE(cold_.pages.pages(), 6U);
  Reader reader((CollectionView(cold_)));
  EXPECT_EQ(Selected(reader, "$.last.x"), R"(["needle"])");
  EXPECT_EQ(pieces_->faults, 0U);
}

// The names and values lie on both sides of each size at which a record gets a longer header.
TEST(JsonWideObjectTest, EachMemberIsFoundInOneBufferAndInPages) {
  SeededRandom random(8);
  std::vector<std::pair<std::string, std::string>> members = {{"", "0"}};
  for (size_t i = 0; i < 300; ++i) {
    const std::string number = std::to_string(i);
    members.emplace_back("m" + number, number);
    members.emplace_back(number + "m", '"' + std::string(i, 's') + '"');
    members.emplace_back(std::string(i + 1, 'n'), i % 8 == 0 ? R"({"m299":1,"absent":2})" : "null");
  }
  members.emplace_back("long", '"' + std::string(10'000, 's') + '"');
  for (size_t i = members.size(); i > 1; --i) std::swap(members[i - 1], members[random.Below(i)]);
  std::string text;
  for (const auto& [name, value] : members)
    text.append(",\"").append(name).append("\":").append(value);
  const Value document = Parsed(R"({"wide":{)" + text.substr(1) + R"(},"absent":3})");
  Collection paged;
  FillPages(paged, document);
  for (Reader reader : {Reader(document), Reader(CollectionView(paged))}) {
    for (const auto& [name, value] : members)
      ASSERT_EQ(Selected(reader, "$.wide['" + name + "']"), "[" + value + "]") << name;
    EXPECT_EQ(Selected(reader, "$.wide.absent"), "[]");
  }
}

}  // namespace
}  // namespace holdfast::memtable::json
