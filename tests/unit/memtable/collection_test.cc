// Elements, runs, and hashes and sets in both forms, against std::map.
#include "memtable/tree/collection.h"

#include <gtest/gtest.h>

#include <cmath>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "holdfast/random.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::memtable {
namespace {

constexpr HashSeed kCollectionSeed{1, 2};

std::string EncodedElement(const ElementCode& code) {
  std::string bytes(code.size(), '\0');
  EXPECT_EQ(code.CopyTo(bytes.data()), bytes.data() + bytes.size());
  return bytes;
}

TEST(Element, IsReadAsItWasWrittenInTheShortestForm) {
  std::vector<std::string> texts = {"",
                                    "0",
                                    "-0",
                                    "007",
                                    "+7",
                                    "63",
                                    "64",
                                    "-1",
                                    "127",
                                    "128",
                                    "a",
                                    "x ",
                                    " 12",
                                    "-9223372036854775808",
                                    "9223372036854775807",
                                    "9223372036854775808"};
  for (const size_t length : {126, 127, 128, 129, 8318, 8319, 8320, 70'000})
    texts.emplace_back(length, 'q');
  for (int shift = 6; shift < 63; ++shift) {
    for (const int64_t near : {-1, 0, 1}) {
      texts.push_back(std::to_string((int64_t{1} << shift) + near));
      texts.push_back(std::to_string(-(int64_t{1} << shift) + near));
    }
  }
  std::set<std::string> codes;
  for (const std::string& text : texts) {
    const ElementCode code(text);
    const std::string bytes = EncodedElement(code);
    EXPECT_EQ(ElementText(ReadElement(bytes.data())).view(), text);
    EXPECT_EQ(ElementBytes(bytes.data()), bytes.size());
    EXPECT_EQ(CheckElement(bytes), bytes.size()) << text;
    EXPECT_EQ(CheckElement(bytes + "more"), bytes.size());
    EXPECT_EQ(CheckElement(std::string_view(bytes).substr(0, bytes.size() - 1)), 0u);
    EXPECT_TRUE(code.IsAt(bytes.data()));
    codes.insert(bytes);
  }
  EXPECT_EQ(codes.size(), std::set<std::string>(texts.begin(), texts.end()).size());
  EXPECT_EQ(EncodedElement(ElementCode("63")).size(), 1u);
  EXPECT_EQ(EncodedElement(ElementCode("-128")).size(), 2u);
  EXPECT_EQ(EncodedElement(ElementCode("128")).size(), 3u);
}

TEST(Element, OtherWaysToWriteItAreRefused) {
  const auto refused = [](std::initializer_list<int> bytes) {
    std::string code;
    for (const int byte : bytes) code += static_cast<char>(byte);
    return CheckElement(code) == 0;
  };
  EXPECT_TRUE(refused({0xe1, 5}));                             // 5 is one byte
  EXPECT_TRUE(refused({0xe2, 100, 0}));                        // 100 fits one
  EXPECT_FALSE(refused({0xe2, 200, 0}));                       // 200 does not: it has a sign
  EXPECT_TRUE(refused({0x41, '7'}));                           // a string that is an integer
  EXPECT_TRUE(refused({0xe0, 1, 0, 0, 0, 'a'}));               // a short one as a long one
  EXPECT_TRUE(refused({0xe9, 0, 0, 0, 0, 0, 0, 0xe0, 0x3f}));  // a score
  EXPECT_TRUE(refused({0xea}));
  EXPECT_TRUE(refused({}));
}

TEST(Element, ScoresKeepEveryBit) {
  const double inf = std::numeric_limits<double>::infinity();
  for (const double score : {0.0, 1.0, -1.0, 0.1, 1e300, -1e-300, inf, -inf, 9007199254740992.0,
                             9007199254740994.0, 3.5, 1e15, -5e-324}) {
    const std::string bytes = EncodedElement(ElementCode::OfScore(score));
    EXPECT_EQ(ReadScore(bytes.data()), score);
    EXPECT_EQ(CheckScore(bytes), bytes.size()) << score;
  }
  EXPECT_FALSE(std::signbit(ReadScore(EncodedElement(ElementCode::OfScore(-0.0)).data())));
  EXPECT_EQ(CheckScore(std::string_view("\xe9\0\0\0\0\0\0\xf8\x7f", 9)), 0u);  // NaN
  EXPECT_EQ(CheckScore(std::string_view("\xe9\0\0\0\0\0\0\xf0\x3f", 9)), 0u);  // 1, which is whole
  std::vector<double> sorted = {-inf, -1e300, -1, -5e-324, 0, 5e-324, 0.5, 1, 1e300, inf};
  for (size_t i = 1; i < sorted.size(); ++i)
    EXPECT_LT(KeyOfScore(sorted[i - 1]), KeyOfScore(sorted[i]));
}

using Model = std::map<std::string, std::string>;

// A key whose collection is changed as commands would.
struct CollectionHolder {
  explicit CollectionHolder(ValueType of_type)
      : type(of_type), key(MakeKeyRef(kCollectionSeed, "k")) {
    table.SetCollection(key, nullptr, type, CollectionValue(EmptyRun()), kNoExpiry);
  }
  Entry* entry() const { return table.Find(key); }
  CollectionView view() const { return CollectionView(entry()); }
  template <typename Change>
  auto Edit(const Change& change) {
    CollectionEditor editor(table, key, entry(), kCollectionSeed);
    const auto result = change(editor);
    editor.Finish();
    EXPECT_EQ(table.allocated_bytes() - table.index_bytes(), entry()->AllocatedBytes());
    return result;
  }

  Table table{{0, nullptr}};
  ValueType type;
  KeyRef key;
};

Model Contents(const CollectionHolder& holder) {
  Model model;
  const PageOrder order = PageOrder::Of(holder.type, kCollectionSeed);
  holder.view().ForEachItem(order, [&](const char* item) {
    std::string value;
    if (order.kind.elements == 2)
      value = ElementText(ReadElement(item + ElementBytes(item))).view();
    EXPECT_TRUE(model.emplace(ElementText(ReadElement(item)).view(), value).second);
  });
  holder.view().ForEachRun([&](std::string_view run) { EXPECT_TRUE(CheckRun(run, order.kind)); });
  return model;
}

std::string RandomText(SeededRandom& random, uint64_t names) {
  const uint64_t i = random.Below(names);
  if (i % 3 == 0) return std::to_string(static_cast<int64_t>(i) * 977 - 40'000);
  if (i % 101 == 0) return "long " + std::to_string(i) + std::string(i % 5000, 'l');
  return "name:" + std::to_string(i);
}

void ChangeAsTheModel(CollectionHolder& holder, Model& model, SeededRandom& random, uint64_t names,
                      uint64_t adds) {
  const std::string name = RandomText(random, names);
  if (random.Below(10) < adds) {
    const std::string value = holder.type == ValueType::kHash ? RandomText(random, 50'000) : "";
    const bool fresh = holder.Edit([&](CollectionEditor& editor) {
      return holder.type == ValueType::kHash ? PutField(editor, name, value)
                                             : AddMember(editor, name);
    });
    ASSERT_EQ(fresh, !model.contains(name));
    model[name] = value;
  } else {
    const bool erased =
        holder.Edit([&](CollectionEditor& editor) { return EraseName(editor, name); });
    ASSERT_EQ(erased, model.erase(name) == 1);
  }
}

TEST(HashedItems, AreThoseOfAModelInBothForms) {
  for (const ValueType type : {ValueType::kHash, ValueType::kSet}) {
    SeededRandom random(11);
    CollectionHolder holder(type);
    Model model;
    for (const uint64_t names : {20, 700, 20'000, 700, 3}) {
      for (const uint64_t adds : {7, 2}) {
        for (int i = 0; i < 4000; ++i) ChangeAsTheModel(holder, model, random, names, adds);
        ASSERT_EQ(Contents(holder), model);
        ASSERT_EQ(holder.view().size(), model.size());
        for (int i = 0; i < 200; ++i) {
          const std::string name = RandomText(random, names);
          ASSERT_EQ(HasName(holder.view(), PageOrder::Of(type, kCollectionSeed), name),
                    model.contains(name));
        }
      }
    }
    EXPECT_NE(holder.view().object(), nullptr);
  }
}

TEST(HashedItems, ASmallHashShowsItsFieldsInTheOrderTheyCame) {
  CollectionHolder holder(ValueType::kHash);
  std::string wanted;
  for (const std::string name : {"z", "a", "17", "m"}) {
    holder.Edit([&](CollectionEditor& editor) { return PutField(editor, name, "1"); });
    wanted += name;
  }
  holder.Edit([&](CollectionEditor& editor) { return PutField(editor, "a", "22222222222"); });
  std::string shown;
  holder.view().ForEachItem(
      PageOrder::Of(ValueType::kHash, kCollectionSeed),
      [&](const char* item) { shown += ElementText(ReadElement(item)).view(); });
  EXPECT_EQ(shown, wanted);
}

TEST(HashedItems, ASetOfIntegersAscendsUntilSomethingElseComes) {
  CollectionHolder holder(ValueType::kSet);
  const auto shown = [&] {
    std::string text;
    holder.view().ForEachItem(PageOrder::Of(ValueType::kSet, kCollectionSeed),
                              [&](const char* item) {
                                text += std::string(ElementText(ReadElement(item)).view()) + " ";
                              });
    return text;
  };
  for (const std::string name : {"5", "-3", "1000", "70"})
    holder.Edit([&](CollectionEditor& editor) { return AddMember(editor, name); });
  EXPECT_TRUE(holder.view().Has(kAllIntegers));
  EXPECT_EQ(shown(), "-3 5 70 1000 ");
  for (const std::string name : {"b", "a", "6"})
    holder.Edit([&](CollectionEditor& editor) { return AddMember(editor, name); });
  EXPECT_FALSE(holder.view().Has(kAllIntegers));
  EXPECT_EQ(shown(), "-3 5 70 1000 b a 6 ");
}

TEST(HashedItems, RanksAndScansAreTheSameInBothForms) {
  const PageOrder order = PageOrder::Of(ValueType::kSet, kCollectionSeed);
  CollectionHolder pack(ValueType::kSet);
  CollectionHolder tree(ValueType::kSet);
  const auto add = [](CollectionHolder& holder, int i) {
    holder.Edit(
        [&](CollectionEditor& editor) { return AddMember(editor, "m" + std::to_string(i)); });
  };
  for (int i = 0; i < 3000; ++i) add(tree, i);
  for (int i = 3000; i-- > 400;)
    tree.Edit([&](CollectionEditor& editor) { return EraseName(editor, "m" + std::to_string(i)); });
  for (int i = 0; i < 400; ++i) add(pack, i);
  ASSERT_EQ(pack.view().object(), nullptr);
  ASSERT_NE(tree.view().object(), nullptr);
  RankedItems of_pack(pack.view(), order);
  RankedItems of_tree(tree.view(), order);
  for (const uint64_t rank : {0, 399, 17, 200, 18, 398})
    EXPECT_EQ(ReadElement(of_pack.At(rank)).bytes, ReadElement(of_tree.At(rank)).bytes);
  std::set<std::string> seen;
  uint64_t cursor = 0;
  int steps = 0;
  do {
    uint64_t shown = 0;
    cursor = ScanHashed(tree.view(), order, cursor, 10, [&](const char* item) {
      EXPECT_TRUE(seen.emplace(ReadElement(item).bytes).second);
      ++shown;
    });
    EXPECT_TRUE(shown == 10 || cursor == 0);
    EXPECT_LT(cursor, uint64_t{100'000'000'000'000});
    ++steps;
  } while (cursor != 0);
  EXPECT_EQ(steps, 40);
  EXPECT_EQ(seen.size(), 400u);
}

TEST(HashedItems, LongValuesLieInPagesOfTheirOwn) {
  CollectionHolder holder(ValueType::kHash);
  const std::string megabyte(1 << 20, 'v');
  for (int i = 0; i < 40; ++i) {
    holder.Edit([&](CollectionEditor& editor) {
      return PutField(editor, "f" + std::to_string(i), i % 10 == 0 ? megabyte : "short");
    });
  }
  size_t long_pages = 0;
  holder.view().ForEachRun([&](std::string_view run) {
    if (run.size() <= kMostPageBytes) return;
    EXPECT_EQ(ItemsOfRun(run), 1);
    ++long_pages;
  });
  EXPECT_EQ(long_pages, 4u);
  EXPECT_EQ(ValueOfField(holder.view(), kCollectionSeed, "f10", kNoExpiry)->bytes, megabyte);
}

// Or each of them costs as much as the long one. The first may, as it makes room for others of its
// length.
TEST(HashedItems, WhatComesAndGoesBesideALongItemDoesNotCopyIt) {
  CollectionHolder holder(ValueType::kSet);
  const std::string long_member(100'000, 'l');
  const auto add = [&](const std::string& member) {
    holder.Edit([&](CollectionEditor& editor) { return AddMember(editor, member); });
  };
  const auto bytes_of_long = [&] {
    const char* found = nullptr;
    holder.view().ForEachRun([&](std::string_view run) {
      found = run.size() > long_member.size() ? run.data() : found;
    });
    return found;
  };
  add(long_member);
  const char* before = nullptr;
  for (int i = 0; i < 40; ++i) {  // on both sides of its hash
    const std::string member = "m" + std::to_string(10 + i);
    add(member);
    if (i == 0) before = bytes_of_long();
    EXPECT_EQ(bytes_of_long(), before) << i;
    EXPECT_EQ(Contents(holder), (Model{{long_member, ""}, {member, ""}}));
    EXPECT_TRUE(holder.Edit([&](CollectionEditor& editor) { return EraseName(editor, member); }));
    EXPECT_EQ(bytes_of_long(), before) << i;
  }
}

TEST(Collection, ACopySharesUntilOneOfThemChanges) {
  CollectionHolder holder(ValueType::kHash);
  for (int i = 0; i < 2000; ++i) {
    holder.Edit(
        [&](CollectionEditor& editor) { return PutField(editor, std::to_string(i), "old"); });
  }
  const KeyRef other = MakeKeyRef(kCollectionSeed, "other");
  holder.table.CopyValue(other, nullptr, *holder.entry(), 77);
  const CollectionView copy(holder.table.Find(other));
  EXPECT_EQ(copy.object()->pages.Block(copy.object()->pages.First()),
            holder.view().object()->pages.Block(holder.view().object()->pages.First()));
  {
    CollectionEditor editor(holder.table, holder.key, holder.entry(), kCollectionSeed);
    for (int i = 0; i < 2000; i += 7) PutField(editor, std::to_string(i), "new");
    editor.Finish();
  }
  for (int i = 0; i < 2000; ++i) {
    EXPECT_EQ(ValueOfField(copy, kCollectionSeed, std::to_string(i), kNoExpiry)->bytes, "old");
    EXPECT_EQ(ValueOfField(holder.view(), kCollectionSeed, std::to_string(i), kNoExpiry)->bytes,
              i % 7 == 0 ? "new" : "old");
  }
  EXPECT_EQ(holder.table.Find(other)->expiry_ms(), 77);
}

}  // namespace
}  // namespace holdfast::memtable
