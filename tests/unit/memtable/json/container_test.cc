// Edits of wide containers against a simple model, and the pages and steps that they need.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "memtable/json/container_editor.h"
#include "memtable/json/step_budget.h"
#include "memtable/json/stored_document.h"
#include "memtable/rdb/type_codec.h"
#include "memtable/types/item_ranges.h"
#include "tests/sim/test_size.h"
#include "tests/unit/memtable/backed_trees.h"
#include "tests/unit/memtable/json/documents.h"
#include "tests/unit/memtable/watched_pieces.h"

namespace holdfast::memtable::json {
namespace {

// It begins without indexes, like a document of version 0.4.0.
class EditedTree final : public RecordStore {
 public:
  explicit EditedTree(std::string_view text) {
    const Value value = Parsed(text);
    Write(0, 1, value.items);
  }
  Reader& reader() override { return reader_; }
  void Write(uint64_t first, uint64_t count, std::string_view codes) override {
    CollectionEditor editor(*tree_, order_);
    ReplaceItems(editor, first, count, codes);
    reader_ = Reader(editor.view());
    written_bytes += codes.size();
  }
  bool WantsIndexes() override { return true; }
  HashSeed NewHashKey() override { return hash_key; }

  std::shared_ptr<WatchedPieces> Evict() {
    auto pieces = std::make_shared<WatchedPieces>();
    BackTrees(*tree_, ValueType::kJson, std::make_shared<StoredValue>(1, pieces));
    pieces->Land(ImageOfTrees(*tree_));
    EvictLandedParts(*tree_);
    reader_ = Reader(CollectionView(*tree_));
    return pieces;
  }
  std::string DigestedBytes() const {
    std::string bytes;
    EXPECT_TRUE(JsonCodec().digest(CollectionView(*tree_), [&](std::string_view part) {
      bytes += part;
      return Status();
    }));
    return bytes;
  }

  uint64_t written_bytes = 0;
  HashSeed hash_key = {1, 2};  // Zeros give the tables of version 0.5.0.

 private:
  const PageOrder order_ = PageOrder::Of(ValueType::kJson, {});
  std::unique_ptr<Collection> tree_ = TreeOfOneItem(order_, {ElementCode::OfInteger(0)});
  Reader reader_{CollectionView()};
};

// Each child is kept as its text, which begins with its name in an object.
struct ContainerModel {
  std::string TextOf(const std::vector<std::string>& some) const {
    std::string text;
    for (const std::string& child : some) text.append(text.empty() ? "" : ",").append(child);
    return is_object ? "{" + text + "}" : "[" + text + "]";
  }
  std::string NewValue() {
    const std::string number = std::to_string(++values);
    const uint64_t size = random.Below(500) == 0 ? 600 : random.Below(4);
    return size == 0 ? number : "[" + Repeated("[0],", size - 1) + number + "]";
  }
  std::vector<std::string> NewChildTexts(uint64_t count) {
    std::vector<std::string> made(count);
    for (std::string& child : made) {
      if (is_object) child = "\"m" + std::to_string(values) + "\":";
      child += NewValue();
    }
    return made;
  }
  std::string NameAt(size_t index) const {
    return children[index].substr(1, children[index].find(':') - 2);
  }
  void ExpectChild(EditedTree& tree, size_t index) const {
    const std::string path = is_object ? "$." + NameAt(index) : "$[" + std::to_string(index) + "]";
    ASSERT_EQ(Selected(tree.reader(), path),
              "[" + children[index].substr(is_object ? NameAt(index).size() + 3 : 0) + "]");
  }

  bool is_object;
  SeededRandom random;
  std::vector<std::string> children = {};
  uint64_t values = 0;
};

NewChildren ChildrenOfValue(const Value& container) {
  Record first;
  const size_t bytes = DecodeRecord(container.items, first);
  return {std::string_view(container.items).substr(bytes), first.children, first.descendants};
}

// Removes at most `removed` children at random places, and adds `added` new ones.
void EditBoth(EditedTree& tree, ContainerModel& model, uint64_t removed, uint64_t added) {
  std::vector<std::string>& children = model.children;
  removed = std::min<uint64_t>(removed, children.size());
  ContainerEditor editor = ContainerEditor::Open(tree, 0).value();
  const std::vector<std::string> made = model.NewChildTexts(added);
  if (model.is_object) {
    for (; removed > 0; --removed) {
      const size_t index = model.random.Below(children.size());
      ASSERT_TRUE(editor.RemoveMember(editor.FindMember(model.NameAt(index)).value().value()));
      ASSERT_FALSE(editor.FindMember(model.NameAt(index)).value());
      children[index] = children.back();
      children.pop_back();
    }
    for (const std::string& member : made) {
      children.push_back(member);
      ASSERT_TRUE(editor.AddMember(model.NameAt(children.size() - 1),
                                   ChildrenOfValue(Parsed(model.TextOf({member})))));
    }
  } else if (removed + added > 0) {
    const uint64_t index = model.random.Below(children.size() - removed + 1);
    const uint64_t first = editor.container().RankOf(tree.reader(), index).value();
    const uint64_t end = editor.container().RankOf(tree.reader(), index + removed).value();
    ASSERT_TRUE(editor.Replace({index, first, end - first}, removed,
                               ChildrenOfValue(Parsed(model.TextOf(made)))));
    const auto at = children.begin() + static_cast<ptrdiff_t>(index);
    children.insert(children.erase(at, at + static_cast<ptrdiff_t>(removed)), made.begin(),
                    made.end());
  }
  const SizeChange change = editor.Finish().value();
  ASSERT_EQ(change.after, tree.reader().size());
}

// 3,000 children of different sizes need a size tree of three levels.
TEST(JsonContainerTest, RandomEditsAgreeWithTheModel) {
  for (uint64_t seed = 0; seed < 6; seed += kTestStride) {
    SCOPED_TRACE(seed);
    ContainerModel model{seed % 2 == 0, SeededRandom(seed)};
    model.children = model.NewChildTexts(seed / 2 * 1000);
    EditedTree tree(model.TextOf(model.children));
    for (const uint64_t goal : {3000U, 0U, 200U}) {
      while (goal == 0 ? !model.children.empty() : model.children.size() < goal) {
        const uint64_t many = model.random.Below(model.random.Below(40) == 0 ? 400 : 4);
        const uint64_t few = model.random.Below(2);
        ASSERT_NO_FATAL_FAILURE(
            EditBoth(tree, model, goal == 0 ? many : few, goal == 0 ? few : many));
        if (!model.children.empty())
          model.ExpectChild(tree, model.random.Below(model.children.size()));
      }
      const std::string text = model.TextOf(model.children);
      ASSERT_EQ(Selected(tree.reader(), "$"), "[" + text + "]");
      ASSERT_TRUE(tree.DigestedBytes() == Parsed(text).items);
      EXPECT_EQ(Container::At(tree.reader(), 0)->HasIndex(), goal > 0);
      for (size_t i = 0; i < model.children.size(); ++i) model.ExpectChild(tree, i);
    }
  }
}

TEST(JsonContainerTest, AfterItsFirstEditAWideContainerNeedsFewPages) {
  for (const bool is_object : {false, true}) {
    ContainerModel model{is_object, SeededRandom(1)};
    model.children = model.NewChildTexts(30'000);
    EditedTree tree(model.TextOf(model.children));
    EditBoth(tree, model, 0, 1);
    const std::shared_ptr<WatchedPieces> pieces = tree.Evict();
    ASSERT_GT(pieces->NextNumber(), 200U);
    model.ExpectChild(tree, 29'000);
    EXPECT_LE(pieces->faults, 12U);
    tree.written_bytes = 0;
    EditBoth(tree, model, 1, 1);
    EXPECT_LE(pieces->faults, 30U);
    EXPECT_LE(tree.written_bytes, 4000U);
  }
}

TEST(JsonContainerTest, LookupsTakeFewSteps) {
  const CollectionValue stored = StoredDocument(Parsed("[" + Repeated("[0],1,", 1000) + "[1]]"));
  Reader reader((CollectionView(*stored.object)));
  uint64_t steps = 100'000;  // Linear searches would take 4 million.
  EXPECT_EQ(Selected(reader, "$[?@ == $[-1]]", {.spare_steps = &steps}), "[[1]]");
}

TEST(JsonContainerTest, NamesWithOneHashAreToldApart) {
  ContainerModel model{true, SeededRandom(1)};
  ASSERT_EQ(HashOfMember({}, "n37663"), HashOfMember({}, "n45124"));
  model.children = model.NewChildTexts(200);
  model.children.insert(model.children.begin(), {R"("n37663":1)", R"("n45124":2)"});
  EditedTree tree(model.TextOf(model.children));
  tree.hash_key = {};
  ASSERT_TRUE(IndexValue(tree, 0));
  EXPECT_EQ(Selected(tree.reader(), "$['n45124','n37663']"), "[2,1]");
  ContainerEditor editor = ContainerEditor::Open(tree, 0).value();
  ASSERT_TRUE(editor.RemoveMember(editor.FindMember("n45124").value().value()));
  ASSERT_TRUE(editor.Finish());
  EXPECT_EQ(Selected(tree.reader(), "$['n45124','n37663']"), "[1]");
}

// Without a key, the hashes of these names are multiples of the divisor.
ContainerModel ObjectOfChosenNames(uint32_t divisor) {
  ContainerModel model{true, SeededRandom(1)};
  for (int i = 0; model.children.size() < 1500; ++i) {
    const std::string name = "n" + std::to_string(i);
    if (HashOfMember({}, name) % divisor == 0) model.children.push_back('"' + name + "\":0");
  }
  return model;
}

size_t LargestBucketBytes(Reader& reader) {
  const Container object = Container::At(reader, 0).value();
  size_t bytes = 0;
  for (uint64_t bucket = 0; bucket < object.buckets; ++bucket)
    bytes = std::max(bytes, ReadIndexRecord(reader, object.RankOfBucket(bucket)).value().size());
  return bytes;
}

TEST(JsonContainerTest, WithoutAKeyNamesThatShareABucketCostSteps) {
  for (const uint32_t divisor : {1U, 64U}) {
    const ContainerModel model = ObjectOfChosenNames(divisor);
    EditedTree tree(model.TextOf(model.children));
    tree.hash_key = {};
    ASSERT_TRUE(IndexValue(tree, 0));
    model.ExpectChild(tree, 1499);
    uint64_t steps = 100'000;
    EXPECT_EQ(
        Selected(tree.reader(), "$[?$." + model.NameAt(0) + " == 1]", {.spare_steps = &steps}),
        divisor == 1 ? "[]" : TooManySteps().error().message);
  }
}

TEST(JsonContainerTest, ATableWithoutAKeyGetsOneAtItsFirstEdit) {
  ContainerModel model = ObjectOfChosenNames(64);
  EditedTree tree(model.TextOf(model.children));
  tree.hash_key = {};
  ASSERT_TRUE(IndexValue(tree, 0));
  ASSERT_GT(LargestBucketBytes(tree.reader()), 7000U);
  tree.hash_key = {3, 4};
  EditBoth(tree, model, 1, 1);
  EXPECT_LT(LargestBucketBytes(tree.reader()), 500U);
  for (size_t i = 0; i < model.children.size(); ++i) model.ExpectChild(tree, i);
  tree.hash_key = {5, 6};
  EditBoth(tree, model, 1, 1);
  EXPECT_EQ(Container::At(tree.reader(), 0).value().hash_key, (HashSeed{3, 4}));
}

TEST(JsonContainerTest, EachStoredObjectGetsAnotherKey) {
  const ContainerModel model = ObjectOfChosenNames(1);
  const auto new_key = [value = Parsed(model.TextOf(model.children))] {
    const CollectionValue stored = StoredDocument(value);
    Reader reader((CollectionView(*stored.object)));
    return Container::At(reader, 0).value().hash_key;
  };
  const HashSeed first = new_key();
  EXPECT_NE(first, new_key());
}

TEST(JsonContainerTest, StepsDoNotDependOnTheKey) {
  const ContainerModel model = ObjectOfChosenNames(1);
  const auto steps_left = [&model](uint64_t key) {
    EditedTree tree(model.TextOf(model.children));
    tree.hash_key = {key, key};
    EXPECT_TRUE(IndexValue(tree, 0));
    uint64_t steps = 100'000;
    EXPECT_EQ(Selected(tree.reader(), "$[?$.n0 == $.none]", {.spare_steps = &steps}), "[]");
    return steps;
  };
  const uint64_t first = steps_left(1);
  EXPECT_LT(first, 100'000U);
  for (uint64_t key = 2; key < 6; ++key) EXPECT_EQ(steps_left(key), first);
}

TEST(JsonContainerTest, ADamagedIndexNeverGivesAnotherMember) {
  ContainerModel model{true, SeededRandom(4)};
  model.children = model.NewChildTexts(150);
  EditedTree tree(model.TextOf(model.children));
  ASSERT_TRUE(IndexValue(tree, 0));
  std::string items;
  std::vector<size_t> index_offsets;
  Record record;
  for (uint64_t rank = 0; tree.reader().Read(rank, record); ++rank) {
    size_t offset = items.size();
    AppendRecord(items, record);
    while ((rank == 0 || record.is_index) && offset < items.size())
      index_offsets.push_back(offset++);
  }
  int errors = 0;
  for (const size_t offset : index_offsets) {
    std::string damaged = items;
    damaged[offset] = static_cast<char>(model.random.Below(256));
    Reader reader(damaged, tree.reader().size());
    for (size_t i = offset % 30; i < model.children.size(); i += 30) {
      const std::string path = "$." + model.NameAt(i);
      const std::string found = Selected(reader, path);
      if (found == DamagedDocument().error().message) {
        ++errors;
      } else if (found != "[]") {
        ASSERT_EQ(found, Selected(tree.reader(), path)) << offset;
      }
    }
  }
  EXPECT_GT(errors, 0);
}

TEST(JsonContainerTest, PathsGiveTheSameWithAndWithoutIndexes) {
  ContainerModel object{true, SeededRandom(2)};
  ContainerModel array{false, SeededRandom(3)};
  const std::string members = object.TextOf(object.NewChildTexts(300));
  const Value value =
      Parsed("[" + members + "," + array.TextOf(array.NewChildTexts(300)) + "," + members + "]");
  const CollectionValue stored = StoredDocument(value);
  Reader indexed((CollectionView(*stored.object)));
  Reader plain(value);
  ASSERT_GT(indexed.size(), plain.size());
  for (const char* path : {"$..*", "$..m299", "$..[-1]", "$[1][::-7]", "$[1][250:]",
                           "$[1][9,0,1,9]", "$[0]['m7',*,'none']", "$[?@ == $[2]].m1"})
    EXPECT_EQ(Selected(indexed, path), Selected(plain, path)) << path;
}

}  // namespace
}  // namespace holdfast::memtable::json
