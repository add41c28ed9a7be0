// Hashes whose fields expire, in both forms, against std::map; and when the table says that one is
// to be looked at.
#include "memtable/types/field_expiry.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/random.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::memtable {
namespace {

constexpr HashSeed kExpirySeed{1, 2};
constexpr ItemKind kKind = KindOf(ValueType::kHash);

struct Field {
  std::string value;
  UnixMs expiry_ms = kNoExpiry;
  bool operator==(const Field&) const = default;
};
using FieldModel = std::map<std::string, Field>;

class FieldExpiryTest : public testing::Test {
 protected:
  FieldExpiryTest() : key_(MakeKeyRef(kExpirySeed, "h")) {
    table_.SetCollection(key_, nullptr, ValueType::kHash, CollectionValue(EmptyRun()), kNoExpiry);
  }
  CollectionView view() const { return CollectionView(table_.Find(key_)); }
  template <typename Change>
  void Edit(const Change& change) {
    CollectionEditor editor(table_, key_, table_.Find(key_), kExpirySeed);
    change(editor);
    editor.Finish();
  }
  void Put(const std::string& field, const Field& now) {
    Edit([&](CollectionEditor& hash) { PutField(hash, field, now.value, now.expiry_ms); });
    model_[field] = now;
  }

  // Everything that can be asked, of the hash and of one that is made of what is stored of it.
  void Check(UnixMs due_ms) {
    ASSERT_NO_FATAL_FAILURE(Check(view(), due_ms));
    if (view().object() == nullptr || model_.empty()) return;
    const auto order = PageOrder::Of(ValueType::kHash, kExpirySeed);
    const auto loaded = Collection::Of(view().object()->pages, view().shape(), order);
    ASSERT_NO_FATAL_FAILURE(Check(CollectionView(*loaded), due_ms));
  }
  void Check(const CollectionView& hash, UnixMs due_ms) {
    UnixMs first_ms = kNoExpiry;
    std::vector<std::string> due;
    for (const auto& [name, field] : model_) {
      const bool is_due = field.expiry_ms != kNoExpiry && field.expiry_ms <= due_ms;
      if (is_due) due.push_back(name);
      if (field.expiry_ms != kNoExpiry && (first_ms == kNoExpiry || field.expiry_ms < first_ms))
        first_ms = field.expiry_ms;
      const auto found = FindField(hash, kExpirySeed, name, due_ms);
      ASSERT_EQ(found.has_value(), !is_due) << name;
      if (!found) continue;
      EXPECT_EQ(ElementText(found->value).view(), field.value);
      EXPECT_EQ(found->expiry_ms, field.expiry_ms);
    }
    EXPECT_EQ(FirstExpiry(hash), first_ms);
    EXPECT_EQ(hash.Has(kFieldsExpire), first_ms != kNoExpiry);
    EXPECT_EQ(FieldsDue(hash, due_ms), due.size());
    EXPECT_EQ(FieldsLeft(hash, due_ms), model_.size() - due.size());
    EXPECT_EQ(AllAreDue(hash, due_ms), !model_.empty() && due.size() == model_.size());
    std::vector<std::string> found = DueFields(hash, due_ms, SIZE_MAX);
    std::ranges::sort(found);
    EXPECT_EQ(found, due);
    EXPECT_EQ(DueFields(hash, due_ms, 3).size(), std::min<size_t>(due.size(), 3));
    const PageOrder order = PageOrder::Of(ValueType::kHash, kExpirySeed);
    RankedItems items(hash, order);
    std::vector<std::string> ranked;
    for (const uint64_t rank : RanksDue(hash, order, due_ms))
      ranked.emplace_back(ElementText(ReadElement(items.At(rank))).view());
    std::ranges::sort(ranked);
    EXPECT_EQ(ranked, due);
  }

  Table table_{{0, nullptr}};
  const KeyRef key_;
  FieldModel model_;
};

// Names and times meet again and again, integers among them; at last nothing is left.
TEST_F(FieldExpiryTest, IsWhatItWasGivenInBothForms) {
  for (const uint64_t names : {12, 3000}) {
    SeededRandom random(names);
    for (uint64_t step = 0; step < 4 * names; ++step) {
      const uint64_t number = random.Below(names);
      const std::string name =
          number % 2 == 0 ? std::to_string(number) : "f" + std::to_string(number);
      const UnixMs expiry_ms =
          random.Below(3) == 0 ? kNoExpiry : static_cast<UnixMs>(random.Below(50)) * 1000;
      const auto known = model_.find(name);
      const uint64_t action = known == model_.end() ? 0 : random.Below(4);
      if (action == 1) {
        Edit([&](CollectionEditor& hash) { SetFieldExpiry(hash, name, expiry_ms); });
        known->second.expiry_ms = expiry_ms;
      } else if (action == 2) {
        Edit([&](CollectionEditor& hash) { EXPECT_TRUE(EraseName(hash, name)); });
        model_.erase(known);
      } else {
        Put(name, {std::string(random.Below(60), 'v'), expiry_ms});
      }
      if (step % (names / 4) == 0) {
        ASSERT_NO_FATAL_FAILURE(Check(25'000)) << step;
      }
    }
    EXPECT_EQ(view().object() != nullptr, names > 512);
    for (const UnixMs due_ms : {kNoExpiry, UnixMs{0}, UnixMs{49'000}})
      ASSERT_NO_FATAL_FAILURE(Check(due_ms));
    while (!model_.empty()) {
      Edit([&](CollectionEditor& hash) { EXPECT_TRUE(EraseName(hash, model_.begin()->first)); });
      model_.erase(model_.begin());
      if (model_.size() % (names / 4) == 0) {
        ASSERT_NO_FATAL_FAILURE(Check(25'000));
      }
    }
    EXPECT_FALSE(view().Has(kFieldsExpire));
  }
}

TEST_F(FieldExpiryTest, TimesPastWhatADoubleHoldsAreKept) {
  for (int i = 0; i < 600; ++i) Put("f" + std::to_string(i), {"v", INT64_MAX - i});
  ASSERT_NE(view().object(), nullptr);
  EXPECT_EQ(FindField(view(), kExpirySeed, "f7", 0)->expiry_ms, INT64_MAX - 7);
  for (int i = 0; i < 600; ++i) Put("f" + std::to_string(i), {"v", kNoExpiry});
  ASSERT_NO_FATAL_FAILURE(Check(INT64_MAX));
}

TEST_F(FieldExpiryTest, RunsThatSayItOtherwiseAreRefused) {
  Put("a", {"1", 77});
  const std::string run(view().pack());
  EXPECT_TRUE(CheckRun(run, kKind));
  EXPECT_FALSE(CheckRun(run, KindOf(ValueType::kSortedSet)));
  std::string other = run;
  other[0] = static_cast<char>(other[0] & ~kFieldsExpire);
  EXPECT_FALSE(CheckRun(other, kKind)) << "no field expires, says the shape";
  EXPECT_TRUE(CheckRun(other, kKind, kFieldsExpire)) << "but of a page another one counts";
  other = run;
  other[other.size() - 2] = '\xff';
  EXPECT_FALSE(CheckRun(other, kKind)) << "before 1970";
  other = run.substr(0, run.size() - 1);
  EXPECT_FALSE(CheckRun(other, kKind)) << "a time without a value";
}

// Whatever becomes of the segments in between.
TEST_F(FieldExpiryTest, TheTableTellsWhichHashIsDue) {
  const auto due = [&](UnixMs now_ms) {
    std::vector<std::string> found;
    table_.CollectExpired(now_ms, 10'000, 100,
                          [&](const Entry& entry) { found.emplace_back(entry.key()); });
    return found;
  };
  EXPECT_FALSE(table_.MayExpire());
  Put("stays", {"v", kNoExpiry});
  Put("first", {"v", 5000});
  Put("second", {"v", 90'000});
  EXPECT_TRUE(table_.MayExpire());
  EXPECT_EQ(table_.expiring(), 0u) << "the key itself does not";
  for (int i = 0; i < 5000; ++i) {
    const std::string name = "k" + std::to_string(i);
    table_.SetString(MakeKeyRef(kExpirySeed, name), nullptr, {.bytes = "v"});
  }
  EXPECT_EQ(due(4999), std::vector<std::string>{});
  EXPECT_EQ(due(7000), std::vector<std::string>{"h"});
  Edit([](CollectionEditor& hash) { EraseName(hash, "first"); });
  EXPECT_EQ(due(9000), std::vector<std::string>{});
  EXPECT_EQ(due(92'000), std::vector<std::string>{"h"});
  Edit([](CollectionEditor& hash) { SetFieldExpiry(hash, "second", kNoExpiry); });
  EXPECT_EQ(due(99'000), std::vector<std::string>{});
  EXPECT_FALSE(table_.MayExpire());
}

}  // namespace
}  // namespace holdfast::memtable
