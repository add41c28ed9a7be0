#include "memtable/types/item_ranges.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "holdfast/random.h"

namespace holdfast::memtable {
namespace {

std::string CodesOfTexts(const std::vector<std::string>& texts) {
  std::string codes;
  for (const std::string& text : texts) {
    const ElementCode code(text);
    codes.resize(codes.size() + code.size());
    code.CopyTo(codes.data() + codes.size() - code.size());
  }
  return codes;
}

// Most texts are short, and a few are longer than a page.
std::vector<std::string> RandomItemTexts(SeededRandom& random, uint64_t count) {
  std::vector<std::string> texts;
  for (; count > 0; --count) {
    const uint64_t length = random.Next() % (random.Next() % 100 == 0 ? 6000 : 30);
    texts.push_back(std::string(length, 'x') + std::to_string(random.Next() % 1000));
  }
  return texts;
}

TEST(ReplaceItems, AgreesWithAVectorFromPackToTree) {
  SeededRandom random(52);
  for (const uint64_t most : {4, 60, 900}) {
    Table table({});
    const KeyRef key;
    Entry* entry =
        table.SetCollection(key, nullptr, ValueType::kJson, CollectionValue(EmptyRun()), kNoExpiry);
    CollectionEditor editor(table, key, entry, {});
    std::vector<std::string> model;
    for (int round = 0; round < 60 && !HasFailure(); ++round) {
      const uint64_t first = random.Next() % (model.size() + 1);
      const uint64_t count = random.Next() % (std::min(model.size() - first, most / 2) + 1);
      const bool erases_all = count == model.size();
      const auto added = RandomItemTexts(random, random.Next() % most + (erases_all ? 1 : 0));
      ReplaceItems(editor, first, count, CodesOfTexts(added));
      const auto begin = model.begin() + static_cast<ptrdiff_t>(first);
      model.insert(model.erase(begin, begin + static_cast<ptrdiff_t>(count)), added.begin(),
                   added.end());
      std::string stored;
      editor.view().ForEachRun([&](std::string_view run) {
        EXPECT_TRUE(CheckRun(run, KindOf(ValueType::kJson)));
        const bool is_page = editor.object() != nullptr;
        EXPECT_TRUE(!is_page || ItemsOfRun(run) == 1 || run.size() <= kMostPageBytes);
        stored += run.substr(kRunHeaderBytes);
      });
      EXPECT_EQ(editor.view().size(), model.size());
      EXPECT_TRUE(stored == CodesOfTexts(model)) << most << ", round " << round;
    }
    EXPECT_TRUE(most < 60 || editor.object() != nullptr);
    ReplaceItems(editor, 0, model.size(), {});
    EXPECT_EQ(editor.view().size(), 0U);
    editor.Finish();
  }
}

}  // namespace
}  // namespace holdfast::memtable
